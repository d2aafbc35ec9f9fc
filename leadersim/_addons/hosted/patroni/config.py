"""Reads a patroni.yml, and writes the one that each simulated member gets.

The file is untrusted and holds passwords. Only the settings in the tables below are taken from it, each as a
number, a flag or one of a few words. So is any other number or flag directly under bootstrap.dcs, where new
releases add the settings of a failover. Patroni never sees the rest, so no script can run, no path is opened
and no secret can appear in a trace. The names of the other settings are listed in a notice, and those that
`dropped` does not know to be harmless make a pass inconclusive.
"""

import re
from collections.abc import Callable, Container, Mapping
from itertools import product
from typing import Any

import yaml

from leadersim._addons.hosted.patroni.dropped import BLOCKING_SCRIPTS, DroppedSetting, find_harmful
from leadersim._addons.hosted.patroni.parameters import (
    POSTGRESQL_SECTIONS,
    ROLE_SECTIONS,
    STORE_SECTIONS,
    TIMERS,
    PatroniConfig,
    PatroniParameters,
    store_section,
)
from protocols.api import SECOND, Group

HOME = "/simulated"
"""The folder of a member's files, which exist only in its overlay."""
DATA = f"{HOME}/data"
CONFIG_FILE = f"{HOME}/patroni.yml"
WATCHDOG = f"{HOME}/watchdog"
API_PORT = 8008
_STORES = {"etcd3": "etcd", "etcd": "etcd", "zookeeper": "zookeeper"}
SCOPE = "simulated"
LEADER_KEY = f"/service/{SCOPE}/leader"
"""The lock of the primary, in Patroni's default namespace."""
_REQUIRED = ("scope", "restapi.listen", "postgresql.listen", "postgresql.data_dir")
_SECONDS_MAX = 86_400
_PRIORITIES = {"nofailover": "failover_priority", "nosync": "sync_priority"}
_QUOTED = re.compile(r""" *('(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*")""")
_SYNTAX = re.compile(r"'([-,:?\[\]{}]|\\t|<(scalar|(block|stream|document) [a-z ]+)>)'")
_SECRET = re.compile("password|token|secret|auth$", re.IGNORECASE)
_MILLISECONDS = {"": 1, "ms": 1, "s": 1000, "min": 60_000, "h": 3_600_000}


class Rejected(ValueError):
    """Patroni itself would not accept the file."""


# Values ---------------------------------------------------------------------------------------------
# Each reader returns what Patroni makes of a value. None means that it ignores the value.


def _seconds(value: Any) -> int:
    try:
        seconds = int(value)  # as in `Config._safe_copy_dynamic_configuration`
    except (TypeError, ValueError, OverflowError) as error:
        reason = str(error) if re.fullmatch(r"[\d. ]*[a-z]{0,3}", str(value)) else str(error).split(":")[0]
        raise Rejected(f"Patroni rejects it: {reason}") from None
    if abs(seconds) > _SECONDS_MAX:
        raise ValueError(f"found more than the limit of {_SECONDS_MAX} seconds")
    return seconds


def _integer(value: Any) -> int | None:
    return round(float(value)) if re.fullmatch(r"-?\d{1,18}(\.\d*)?", str(value).strip()) else None


def _flag(value: Any) -> bool | None:
    word = str(value).lower()  # as in `patroni.utils.parse_bool`
    if word in ("on", "true", "yes", "1"):
        return True
    if word in ("off", "false", "no", "0"):
        return False
    return None


def _tag(value: Any) -> bool | None:
    return None if value is None else bool(value)  # as in `Tags._bool_tag`, so "false" is true


def _synchronous_mode(value: Any) -> str | bool | None:
    return "quorum" if str(value).lower() == "quorum" else _flag(value)


def _synchronous_commit(value: Any) -> str | bool | None:
    word = str(value).lower()
    return word if word in ("local", "remote_write", "remote_apply") else _flag(value)


def _standby_names(value: Any) -> str:
    """Accept any standby. The names of the real members mean nothing in the simulation."""
    text = str(value or "").strip()
    is_any = re.fullmatch(r"""(?i)|"?\*"?|((ANY|FIRST) +)?\d{1,3} *\( *"?\*"? *\)""", text)
    return text if is_any else "named"


def _watchdog_mode(value: Any) -> str:
    word = str(value).lower()  # as in `patroni.watchdog.base.parse_mode`
    if word in ("require", "required"):
        return "required"
    if word in ("auto", "automatic"):
        return "automatic"
    return "off"


def milliseconds(value: Any) -> int | None:
    """Return a duration of postgresql.conf in milliseconds, its default unit, or None if it is invalid."""
    found = re.fullmatch(r"(\d{1,9}) *([a-z]*)", str(value).strip())
    return int(found[1]) * _MILLISECONDS[found[2]] if found and found[2] in _MILLISECONDS else None


def _is_number_or_flag(value: Any) -> bool:
    """Return whether a value is a flag or a number, which may have a unit, as in `30min`."""
    is_number = re.fullmatch(r"-?\d{1,18}(\.\d{0,18})? ?(us|ms|s|min|h|d|[kMGT]?B)?", str(value))
    return bool(is_number) or _flag(value) is not None


def _checksums(options: Any) -> tuple[str, ...] | None:
    return ("data-checksums",) if isinstance(options, list | tuple) and "data-checksums" in options else None


def _setting_names(names: Any) -> list[str] | None:
    if not isinstance(names, list | tuple):
        return None
    return [name for name in names if isinstance(name, str) and name.isprintable()]


Table = Mapping[str, "Callable[[Any], Any] | Table"]
_PARAMETERS: Table = {
    "synchronous_commit": _synchronous_commit,
    "synchronous_standby_names": _standby_names,
    "wal_log_hints": _flag,
    **dict.fromkeys(
        ("wal_sender_timeout", "wal_receiver_timeout", "wal_retrieve_retry_interval"), milliseconds
    ),
}
_POSTGRESQL: Table = {
    "use_pg_rewind": bool,
    "remove_data_directory_on_rewind_failure": bool,
    "remove_data_directory_on_diverged_timelines": bool,
    "use_slots": _flag,
    "pg_ctl_timeout": _integer,
    # Patroni itself merges these sections, and rewrites postgresql.conf when a member's role changes.
    **dict.fromkeys(("parameters", *ROLE_SECTIONS), _PARAMETERS),
}
_DYNAMIC: Table = {
    **dict.fromkeys(TIMERS, _seconds),
    **dict.fromkeys(("failsafe_mode", "synchronous_mode_strict", "check_timeline"), _flag),
    **dict.fromkeys(
        ("maximum_lag_on_failover", "maximum_lag_on_syncnode", "synchronous_node_count"), _integer
    ),
    **{f"{role}_{step}_timeout": _integer for role in ("primary", "master") for step in ("start", "stop")},
    "synchronous_mode": _synchronous_mode,
    "postgresql": _POSTGRESQL,
}
_FILE: Table = {
    **{store: {} for store in STORE_SECTIONS},
    "bootstrap": {"dcs": _DYNAMIC, "initdb": _checksums},
    "postgresql": {key: read for key, read in _POSTGRESQL.items() if key != "use_slots"},
    "watchdog": {"mode": _watchdog_mode, "safety_margin": _integer},
    "blocking_scripts": _flag,  # only a saved scenario has this, in place of the scripts themselves
    "dropped_settings": _setting_names,  # likewise
    "tags": dict.fromkeys(_PRIORITIES, _tag) | dict.fromkeys(_PRIORITIES.values(), _integer),
}

# Reading --------------------------------------------------------------------------------------------


def read_config(
    source: str | Mapping[str, Any], overridden: Container[str] = (), is_parsed_file: bool = False
) -> dict[str, Any]:
    """Return the parameters that a patroni.yml or the output of `patronictl show-config` sets.

    Args:
        source: The text of the file, or some settings as a mapping with the same structure.
        overridden: The names of the parameters that the scenario sets itself.
        is_parsed_file: Whether a mapping is a whole file, and so should have all that Patroni needs to start.

    Raises:
        ValueError: Patroni rejects the file, or it describes a cluster that cannot be simulated. The message
            quotes nothing that could be a secret.
    """
    document = dict(parse(source) if isinstance(source, str) else source)
    # A saved scenario has only the settings that were used, and the notices on the original file.
    saved_notices = document.pop("notices", None)
    is_saved = saved_notices is not None
    # The output of `patronictl show-config` is only the section bootstrap.dcs of a patroni.yml.
    is_dynamic = document.keys().isdisjoint({"scope", "restapi", *_FILE} - {"postgresql"})
    if is_dynamic and not is_saved:
        is_inline_setting = not isinstance(source, str) and any(map(_is_passed_on, document.items()))
        if document.keys().isdisjoint(_DYNAMIC) and not is_inline_setting:
            raise ValueError("found none of Patroni's settings, expected a patroni.yml")
        document = {"bootstrap": {"dcs": document}}

    unused: list[DroppedSetting] = []
    used = _select(document, _FILE, "", unused)
    _refuse_other_clusters(document, used, overridden)
    standby_names = _drop_standby_names(used, overridden)
    harmful = _list_harmful(document, used, unused, overridden)
    if not _replaces_standby_names(used, overridden):
        harmful += [setting.name for setting in standby_names]
    if harmful:  # a saved scenario also has the names from the original file
        used["dropped_settings"] = list(dict.fromkeys([*used.get("dropped_settings", ()), *harmful]))
    unused += standby_names
    tags = _find_effective_tags(used.pop("tags", {}))
    if tags:
        used["tags"] = tags
    if any(setting.section in POSTGRESQL_SECTIONS and setting.key in BLOCKING_SCRIPTS for setting in unused):
        used["blocking_scripts"] = True

    notices = []
    if not is_saved:
        is_file = is_parsed_file or isinstance(source, str)
        if is_file and not is_dynamic:
            notices += _remarks_on_file(document)
        notices += _remarks_on_settings(document, used)
    elif isinstance(saved_notices, list | tuple):
        notices += [line for line in saved_notices if str(line).isprintable()]
    notices += _remarks_on_unused(unused, is_dynamic)
    return _parameters(used) | {"config": PatroniConfig(used | {"notices": tuple(notices)})}


def parse(text: str) -> Mapping[str, Any]:
    """Return the content of a file as Patroni reads it, or raise ValueError with a reason without secrets."""
    try:
        document = yaml.safe_load(text)
    except yaml.MarkedYAMLError as error:
        # PyYAML quotes the offending text, which may be part of a password.
        problem = _QUOTED.sub(
            lambda found: found[0] if _SYNTAX.fullmatch(found[1]) else "", error.problem or ""
        )
        line = f" in line {error.problem_mark.line + 1}" if error.problem_mark else ""
        raise Rejected(f"Patroni rejects the file: invalid YAML{line}: {problem}") from None
    except yaml.YAMLError, ValueError, RecursionError, AttributeError, KeyError:
        raise Rejected("Patroni rejects the file: invalid YAML") from None
    if not isinstance(document, dict):
        raise Rejected("Patroni rejects the file: it does not contain a dict")
    if not document:
        raise Rejected("Patroni rejects the file: Config is empty.")
    return document


def _abridge(value: Any) -> Any:
    """Return a value for a reader of scalars, which needs to know of a collection only whether it is empty.

    A collection may be huge through aliases.
    """
    if not isinstance(value, list | tuple | Mapping):
        return value
    return [None] if value else []


def _is_passed_on(setting: tuple[Any, Any]) -> bool:
    """Return whether Patroni gets a setting of bootstrap.dcs that `_DYNAMIC` does not list."""
    key, value = setting
    # A paused cluster would never fail over, so it is simulated as if it were resumed.
    is_allowed = _is_name(key) and key != "pause" and not _SECRET.search(key)
    return is_allowed and _is_number_or_flag(_abridge(value))


def _is_name(key: Any) -> bool:
    return isinstance(key, str) and bool(re.fullmatch(r"[\w.-]{1,63}", key))


def _select(section: Any, table: Table, path: str, unused: list[DroppedSetting]) -> dict[str, Any]:
    """Return the settings of `section` that `table` lists, and add the others to `unused`."""
    if not isinstance(section or {}, Mapping):
        raise Rejected(f"Patroni rejects the file: {path} is not a dictionary")
    selected: dict[str, Any] = {}
    follows_secret = False
    for key, value in (section or {}).items():
        read = table.get(key)
        # In `{password: a,b}`, the rest of the password is a key without a value.
        is_rest = follows_secret and value is None and read is None
        follows_secret = is_rest or bool(_SECRET.search(str(key)))
        setting = DroppedSetting(path, key if _is_name(key) and not is_rest else "?", value)
        if read is _PARAMETERS and key in ROLE_SECTIONS and not isinstance(value or {}, Mapping):
            selected[key] = {}  # Patroni ignores the value, but a local one still hides the dynamic section
            unused.append(setting._replace(is_invalid=True))
        elif isinstance(read, Mapping):
            selected[key] = _select(value, read, setting.name, unused)
        elif read is None and table is _DYNAMIC and _is_passed_on((key, value)):
            selected[key] = value
        elif read is None:
            unused.append(setting)
        else:
            try:
                selected[key] = read(value if read in (_checksums, _setting_names) else _abridge(value))
            except ValueError as error:
                raise type(error)(f"{setting.name}: {error}") from None
            if selected[key] is None:
                del selected[key]
                unused.append(setting._replace(is_invalid=read is not _checksums))
    return selected


def _at(settings: Any, path: str) -> Any:
    for key in path.split("."):
        settings = settings.get(key) if isinstance(settings, Mapping) else None
    return settings


def _postgresql(used: Mapping[str, Any], path: str) -> Any:
    """Return a setting of PostgreSQL. The member's own section overrides the dynamic configuration."""
    local = _at(used, f"postgresql.{path}")
    return _at(used, f"bootstrap.dcs.postgresql.{path}") if local is None else local


def find_primary_parameter(settings: Mapping[str, Any], name: str) -> str:
    """Return the path of the value that a parameter of PostgreSQL has on the primary, or "" if it has none.

    The order is that of `Config.build_effective_postgresql_configuration`. A member's own `parameters` are
    merged with the dynamic ones, whereas its own `parameters_primary` replace the dynamic ones as a whole.
    """
    has_own_role_section = "parameters_primary" in (settings.get("postgresql") or ())
    role_parent = "postgresql" if has_own_role_section else "bootstrap.dcs.postgresql"
    paths = (
        f"{role_parent}.parameters_primary.{name}",
        f"postgresql.parameters.{name}",
        f"bootstrap.dcs.postgresql.parameters.{name}",
    )
    return next((path for path in paths if _at(settings, path) is not None), "")


def _refuse_other_clusters(
    document: Mapping[str, Any], used: dict[str, Any], overridden: Container[str]
) -> None:
    sources = "host", "port", "restore_command"  # as in `GlobalConfig.is_standby_cluster`
    if document.get("citus"):
        raise ValueError("Citus is not simulated")
    if any(_at(document, f"bootstrap.dcs.standby_cluster.{key}") for key in sources):
        raise ValueError("a standby cluster is not simulated")
    if (store := store_section(used)) and store not in _STORES and "store" not in overridden:
        raise ValueError(
            f"Patroni on {store} is not simulated; to try the same settings on another DCS, set "
            "protocol.store to etcd or zookeeper"
        )


def _replaces_standby_names(used: Mapping[str, Any], overridden: Container[str]) -> bool:
    return bool(_at(used, "bootstrap.dcs.synchronous_mode")) or "synchronous_mode" in overridden


def _drop_standby_names(used: Mapping[str, Any], overridden: Container[str]) -> list[DroppedSetting]:
    """Remove and return the settings that name real members. Only `synchronous_mode` can stand for them."""
    name = "synchronous_standby_names"
    sections = map(".".join, product(POSTGRESQL_SECTIONS, ("parameters", *ROLE_SECTIONS)))
    named = [section for section in sections if _at(used, f"{section}.{name}") == "named"]
    # Files that name members only for a role have always loaded, so they are inconclusive instead.
    is_for_all_roles = any(section.endswith(".parameters") for section in named)
    if is_for_all_roles and not _replaces_standby_names(used, overridden):
        raise ValueError(
            f"{name} with the names of members is not simulated; use * for the names, or set "
            "protocol.synchronous_mode"
        )
    return [DroppedSetting(section, name, _at(used, section).pop(name)) for section in named]


def _list_harmful(
    document: Mapping[str, Any],
    used: Mapping[str, Any],
    unused: list[DroppedSetting],
    overridden: Container[str],
) -> list[str]:
    """Return the names of the settings whose absence from the simulation could hide a problem."""
    # Under `postgresql`, Patroni itself ignores the keys of the dynamic configuration, and a local use_slots.
    harmless_keys = {*_DYNAMIC, "use_slots", *_list_replica_methods(document)}
    # Beside `tags` or `watchdog`, a dynamic configuration is read as a member's file, and so is dropped.
    has_dynamic_keys = not document.keys().isdisjoint(_DYNAMIC.keys() - {"postgresql"})
    is_mixed = has_dynamic_keys and document.keys().isdisjoint({"scope", "restapi", "bootstrap"})
    names: list[str] = []
    for setting in unused:
        if setting.section == "bootstrap.dcs" and setting.is_invalid and setting.key in overridden:
            continue
        if is_mixed and not setting.section:
            names.append(setting.name)
        names += find_harmful(setting, _PARAMETERS, harmless_keys)
    # The model keeps the value, but not its risk: a crash loses the commits that were not yet flushed.
    synchronous_commit = find_primary_parameter(used, "synchronous_commit")
    if _at(used, synchronous_commit) is False:
        names.append(synchronous_commit)
    return names


def _list_replica_methods(document: Mapping[str, Any]) -> list[str]:
    """Return the user's ways to copy a standby, each of which may have a section under `postgresql`."""
    methods: list[str] = []
    for section, key in product(POSTGRESQL_SECTIONS, ("create_replica_methods", "create_replica_method")):
        methods += _setting_names(_at(document, f"{section}.{key}")) or ()
    return methods


def _find_effective_tags(tags: Mapping[str, Any]) -> dict[str, Any]:
    """Leave out a tag that is false, unless it overrides a priority."""
    return {name: tag for name, tag in tags.items() if tag is not False or _PRIORITIES[name] in tags}


def _remarks_on_file(document: Mapping[str, Any]) -> list[str]:
    missing = [path for path in _REQUIRED if _at(document, path) is None]
    if not store_section(document):
        missing.append("a DCS")
    remarks = []
    if missing:
        remarks.append(
            f"the file lacks {', '.join(missing)}; Patroni does not start unless its environment has them"
        )
    if not _at(document, "bootstrap.dcs"):
        remarks.append("there is no bootstrap.dcs; the settings in effect are in `patronictl show-config`")
    return remarks


def _remarks_on_settings(document: Mapping[str, Any], used: Mapping[str, Any]) -> list[str]:
    remarks = []
    if _flag(_at(document, "bootstrap.dcs.pause")):
        remarks.append("the cluster is paused and would not fail over; it is simulated as if it were resumed")
    if others := [key for key in _at(used, "bootstrap.dcs") or () if key not in _DYNAMIC]:
        remarks.append(
            f"passed on to Patroni unchecked, so a misspelt name would have no effect: {', '.join(others)}"
        )
    mode = _at(document, "watchdog.mode")
    is_off = not isinstance(mode, str | bool) or str(mode).lower() in ("off", "disable", "disabled", "false")
    if _at(used, "watchdog.mode") == "off" and not is_off:
        remarks.append("Patroni does not recognise watchdog.mode, and disables the watchdog")
    for name in _PRIORITIES:
        if isinstance(tag := _at(document, f"tags.{name}"), str) and _flag(tag) is False:
            remarks.append(f"tags.{name} is a string, which Patroni takes as true; remove its quotes")
    if _at(used, find_primary_parameter(used, "synchronous_commit")) is False:
        remarks.append("synchronous_commit off is simulated as local; a real crash loses more commits")
    return remarks


def _remarks_on_unused(unused: list[DroppedSetting], is_dynamic: bool) -> list[str]:
    if not unused:
        return []
    names = [f"{setting.name} (invalid)" if setting.is_invalid else setting.name for setting in unused]
    place = "directly under bootstrap.dcs"
    if is_dynamic:
        place = "at the top level"
        names = [name.removeprefix("bootstrap.dcs.") for name in names]
    remarks = []
    dynamic_keys = {*_DYNAMIC, "dcs"} - {"postgresql"}
    misplaced = [name for name in names if name.rpartition(".")[2] in dynamic_keys]
    if misplaced:
        remarks.append(f"Patroni ignores {', '.join(misplaced)}: such settings belong {place}")
    return [*remarks, f"not used: {_group_names(names)}"]


def _group_names(names: list[str]) -> str:
    """Return names without repeating their section: `a, b.{c, d}`."""
    sections: dict[str, list[str]] = {}
    for name in names:
        section, key = re.findall(r"^(.*parameters\.|.*\.|)(.*)", name)[0]
        sections.setdefault(section, []).append(key)
    groups = []
    for section, keys in sections.items():
        listed = ", ".join(keys)
        if section and len(keys) > 1:
            listed = f"{{{listed}}}"
        groups.append(section + listed)
    return ", ".join(groups)


def _parameters(used: Mapping[str, Any]) -> dict[str, Any]:
    dynamic = dict(_at(used, "bootstrap.dcs") or {})
    if "master_start_timeout" in dynamic:
        dynamic.setdefault("primary_start_timeout", dynamic["master_start_timeout"])
    values = {name: dynamic[name] * SECOND for name in (*TIMERS, "primary_start_timeout") if name in dynamic}
    for name in ("failsafe_mode", "synchronous_mode_strict", "maximum_lag_on_failover"):
        if name in dynamic:
            values[name] = dynamic[name]
    if dynamic.get("synchronous_mode") and "synchronous_node_count" in dynamic:
        values["synchronous_node_count"] = max(1, dynamic["synchronous_node_count"])
    return values | {
        "store": next((store for name, store in _STORES.items() if name in used), "etcd"),
        "synchronous_mode": str(dynamic.get("synchronous_mode", False)).lower(),
        "use_pg_rewind": bool(_postgresql(used, "use_pg_rewind")),
        "watchdog": _at(used, "watchdog.mode") == "required",
    }


# Writing --------------------------------------------------------------------------------------------


def member_config(parameters: PatroniParameters, name: str, group: Group) -> dict[str, Any]:
    """Return the patroni.yml of the member `name`."""
    used = parameters.config.written if parameters.config else {}
    store, port = ("zookeeper", 2181) if parameters.store == "zookeeper" else ("etcd3", 2379)
    if not parameters.watchdog:
        watchdog_mode = "off"
    elif _at(used, "watchdog.mode") == "required":
        watchdog_mode = "required"
    else:
        watchdog_mode = "automatic"
    tags = {}
    if name == group.contenders[-1]:  # the file describes one member, and the last stands for it
        tags = dict(used.get("tags", {}))
    return {
        "scope": SCOPE,
        "name": name,
        store: {"hosts": [f"{server}:{port}" for server in group.servers]},
        "restapi": {"listen": f"0.0.0.0:{API_PORT}", "connect_address": f"{name}:{API_PORT}"},
        "bootstrap": {"dcs": _dynamic_config(parameters, used)},
        "postgresql": {
            **used.get("postgresql", {}),
            "use_pg_rewind": parameters.use_pg_rewind,
            "listen": "0.0.0.0:5432",
            "connect_address": f"{name}:5432",
            "data_dir": DATA,
            "pgpass": f"{HOME}/pgpass",
            "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "standby"}},
        },
        "watchdog": {
            **used.get("watchdog", {}),
            "mode": watchdog_mode,
            "device": WATCHDOG,
        },
        "tags": tags,
    }


def _dynamic_config(parameters: PatroniParameters, used: Mapping[str, Any]) -> dict[str, Any]:
    """Return the section bootstrap.dcs, in which the parameters of the scenario override the file."""
    dynamic = dict(_at(used, "bootstrap.dcs") or {})
    for key in (*TIMERS, "primary_start_timeout"):
        dynamic[key] = getattr(parameters, key) // SECOND
    for key in ("failsafe_mode", "synchronous_mode", "synchronous_mode_strict", "maximum_lag_on_failover"):
        dynamic[key] = getattr(parameters, key)
    if parameters.synchronous_node_count != dynamic.get("synchronous_node_count", 1):
        dynamic["synchronous_node_count"] = parameters.synchronous_node_count
    return dynamic


def has_checksums(parameters: PatroniParameters) -> bool:
    """Return whether the cluster was created with data checksums, which pg_rewind can use."""
    return bool(parameters.config and _at(parameters.config.written, "bootstrap.initdb"))
