"""Conversion of a scenario that declares `schema: 1` to the current format."""

from __future__ import annotations

import logging
import operator
import re
from collections.abc import Callable
from typing import Any

from sim.renames import current_name
from sim.schema.quantities import duration, written_duration
from sim.schema.yaml_document import Document, Path

VERSION = 2
"""The current version of the scenario format."""

_POWER_OFF = {"crash": "power_off"}
_ETCD_TIMERS = {"tick": "heartbeat_interval", "election_ticks": "election_timeout"}
_log = logging.getLogger("leadersim.upgrade")


def upgrade(document: Document) -> bool:
    """Convert a schema 1 document to schema 2 in place, and return whether it was one.

    Values keep their positions in the file, so errors still point at the right line and column. A notice is
    logged at level INFO: the command line prints it, and a Python program sees it only if it asks to.
    """
    values = document.values
    if type(values.get("schema")) is not int or values["schema"] != 1:
        return False
    changes: dict[str, str] = {}

    def convert(kind: str, name: str) -> str:
        new = current_name(kind, name)
        if new != name:
            changes[name] = new
        return new

    values["schema"] = VERSION
    _rename_keys(document, (), values, lambda key: convert("key", key))
    _rename_keys(document, ("expect",), values.get("expect"), lambda key: convert("metric", key))
    if isinstance(faults := values.get("faults"), tuple):
        for index, fault in enumerate(faults):
            # A user-defined fault may have a key of its own named `bound`, for example.
            _rename_keys(
                document, ("faults", index), fault, lambda key: convert("key", key) if key == "about" else key
            )
    if isinstance(lines := values.get("preconditions"), tuple):
        values["preconditions"] = tuple(
            re.sub(r"[\w.]+", lambda match: convert("metric", match[0]), line, count=1)
            if isinstance(line, str)
            else line
            for line in lines
        )
    protocol = values.get("protocol")
    block, key = (protocol, "name") if isinstance(protocol, dict) else (values, "protocol")
    if isinstance(block.get(key), str):
        block[key] = convert("protocol", block[key])
    if isinstance(protocol, dict) and isinstance(protocol.get("preset"), str):
        protocol["preset"] = convert("preset", protocol["preset"])
    if isinstance(protocol, dict) and str(protocol.get("name")).startswith("etcd-"):
        changes |= _convert_etcd_ticks(document, protocol)
    renames = "".join(f", {old} -> {new}" for old, new in changes.items())
    _log.info("%s: read as schema 1; to update it: schema: %d%s", document.name, VERSION, renames)
    return True


def _convert_etcd_ticks(document: Document, protocol: dict[str, Any]) -> dict[str, str]:
    """Replace etcd's timers in ticks by the durations of its flags, and return the renamed keys."""
    renamed = {old: new for old, new in _ETCD_TIMERS.items() if old in protocol}
    if not renamed or any(new in protocol for new in _ETCD_TIMERS.values()):
        return {}
    ticks = protocol.get("election_ticks", 10)
    try:
        timeout = written_duration(duration(protocol.get("tick", "100ms")) * operator.index(ticks))
    except (ValueError, TypeError):
        return {}  # validation reports the old keys
    _rename_keys(document, ("protocol",), protocol, lambda key: renamed.get(key, key))
    protocol["election_timeout"] = timeout
    if protocol.get("heartbeat_ticks") == 1:
        del protocol["heartbeat_ticks"]
    return renamed


def upgrade_machine_crashes(document: Document) -> None:
    """Read `crash` with `host: down`, the earlier way to write `power_off`, in a file of any schema."""
    faults = document.values.get("faults")
    for index, fault in enumerate(faults if isinstance(faults, tuple) else ()):
        has_host = isinstance(fault, dict) and "crash" in fault and fault.get("host") in ("up", "down")
        if has_host and fault.pop("host") == "down":
            _rename_keys(document, ("faults", index), fault, lambda key: _POWER_OFF.get(key, key))


def _rename_keys(document: Document, path: Path, mapping: Any, convert: Callable[[str], str]) -> None:
    """Rename the keys of the mapping at `path` in place, keeping their order and their positions."""
    if not isinstance(mapping, dict):
        return
    # If both names are present the old one stays, so that validation reports it instead of dropping a value.
    renamed = {key: new for key in mapping if (new := convert(key)) not in mapping}
    items = [(renamed.get(key, key), value) for key, value in mapping.items()]
    mapping.clear()
    mapping.update(items)
    depth = len(path)

    def moved(old: Path) -> Path:
        key = old[depth] if len(old) > depth and old[:depth] == path else None
        return (*path, renamed[key], *old[depth + 1 :]) if isinstance(key, str) and key in renamed else old

    if renamed:
        document.places = {moved(old): place for old, place in document.places.items()}
        document.refused = set(map(moved, document.refused))
