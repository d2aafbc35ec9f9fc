"""Decides which of the settings that the simulation drops could change a failover or lose writes.

A key of the dynamic configuration, or of either section `postgresql`, is harmless only if it is listed here.
PostgreSQL has hundreds of parameters, and its extensions add more, so of those the harmful ones are listed.

Sources: `global_config.py`, `config.py` and the package `postgresql` of Patroni 5.0.
"""

import re
from collections.abc import Container, Iterator, Mapping
from itertools import product
from typing import Any, NamedTuple

from leadersim._addons.hosted.patroni.parameters import POSTGRESQL_SECTIONS, ROLES

BLOCKING_SCRIPTS = ("pre_promote", "before_stop")

# Each table has the pattern of the values with which a setting is harmless.
_ANY = "(?s).*"
_ON = "on|true|yes|1"
_OFF = "off|false|no|0"
_ZERO = "0 *[a-z]*"
_EMPTY = ""

# Patroni's other keys are numbers and flags, which are passed on to it.
_DYNAMIC = {
    # Slots keep WAL for other consumers. They have no part in a commit or in the choice of a new primary.
    **dict.fromkeys(("slots", "permanent_slots", "permanent_replication_slots", "ignore_slots"), _ANY),
    # Without a host, port or restore_command, Patroni ignores this section. With one, the file is refused.
    "standby_cluster": _ANY,
    # Zalando's operator writes this here, where Patroni does not read it.
    "pg_hba": _ANY,
    # These are the defaults, with which the simulation runs.
    "pause": _OFF,
    "synchronous_cross_site": "any",
}

_ACCESS_FILES = ("pg_hba", "pg_ident", "pg_hosts")
_POSTGRESQL = {
    # These say where a member is, and how to log in. The simulation assumes that the cluster is set up well.
    *("name", "scope", "listen", "connect_address", "proxy_address", "database"),
    *("use_unix_socket", "use_unix_socket_repl"),
    *("data_dir", "config_dir", "config_base_name", "bin_dir", "bin_name"),
    *("authentication", "superuser", "replication", "pgpass", "krbsrvname"),
    *_ACCESS_FILES,
    *map("_".join, product(_ACCESS_FILES, ROLES)),
    # These say how a standby is copied or rewound, for which a scenario has `rewind_time`.
    *("create_replica_methods", "create_replica_method", "basebackup", "rewind"),
    # Patroni does not wait for callbacks. The scripts for which it waits have a limitation of their own.
    "callbacks",
    *BLOCKING_SCRIPTS,
    # Only a standby cluster has this role, and such a file is refused.
    "parameters_standby_leader",
}

_PARAMETERS = {
    # Without these, a power failure loses or corrupts commits.
    "fsync": _ON,
    "full_page_writes": _ON,
    # These delay a promotion.
    "recovery_min_apply_delay": _ZERO,
    "recovery_end_command": _EMPTY,
    # A primary refuses writes, or never hears that its synchronous standby has them.
    "default_transaction_read_only": _OFF,
    "wal_receiver_status_interval": "[1-9].*",
    # These change when a primary gives up a standby, or how long its shutdown waits for one.
    "tcp_user_timeout": _ZERO,
    "wal_sender_shutdown_timeout": "-1",
    "synchronized_standby_slots": _EMPTY,
}


class DroppedSetting(NamedTuple):
    """A setting that Patroni does not get. Its value may be a secret, so only its name is ever shown.

    Attributes:
        section: The path of its section, such as "bootstrap.dcs", or "" at the top of the file.
        key: Its key, or "?" if that may be part of a secret.
        value: Its value in the file.
        is_invalid: Whether it is a setting that the simulation uses, but with a value that cannot be read.
    """

    section: str
    key: str
    value: Any
    is_invalid: bool = False

    @property
    def name(self) -> str:
        """Its full path."""
        return f"{self.section}.{self.key}" if self.section else self.key


def find_harmful(
    setting: DroppedSetting, simulated_parameters: Container[str], harmless_keys: Container[str]
) -> Iterator[str]:
    """Yield the name of a setting, or of its parts, unless dropping it is known to be harmless.

    `harmless_keys` are further keys under `postgresql` that are harmless in this file.
    """
    section, key, value, is_invalid = setting
    parent, _, subsection = section.rpartition(".")
    if section == "bootstrap.dcs":
        if not _matches(_DYNAMIC.get(key), value):
            yield setting.name
    elif section in POSTGRESQL_SECTIONS and key == "recovery_conf" and isinstance(value or {}, Mapping):
        for name, part in (value or {}).items():
            if not _matches(_PARAMETERS.get(str(name).lower(), _ANY), part):
                yield f"{setting.name}.{name}"
    elif section in POSTGRESQL_SECTIONS:
        is_replica_method = isinstance(value, Mapping) and "command" in value
        is_harmless = key in _POSTGRESQL or is_replica_method or (key in harmless_keys and not is_invalid)
        if not is_harmless:
            yield setting.name
    elif parent in POSTGRESQL_SECTIONS and subsection not in _POSTGRESQL:
        name = key.lower()  # PostgreSQL ignores the case
        if name in simulated_parameters or not _matches(_PARAMETERS.get(name, _ANY), value):
            yield setting.name


def _matches(pattern: str | None, value: Any) -> bool:
    if pattern is None:
        return False
    text = str(value).strip().lower() if isinstance(value, str | int | float) else "?"
    return bool(re.fullmatch(pattern, text))
