"""The faults of a scenario as the page edits them (`FaultSetup` in setup.ts), and as entries of `faults:`."""

from collections.abc import Mapping, Sequence
from typing import Any

from protocols.api import MS, SECOND
from sim.scenario import Fault, Scenario
from sim.syntax.quantities import write_duration
from sim.syntax.times import is_time_of_day, write_time_of_day
from sim.trace.node_names import NodeNames

EDITABLE = ("partition", "pause", "crash", "drift", "cut")
"""The faults that the user can add, and move to other nodes."""
SLOW = "-25%"
"""The rate error of a clock fault that is added on the page."""


def list_faults(scenario: Scenario) -> list[dict[str, Any]]:
    """Return the faults of a scenario in the page's format."""
    entries = NodeNames(scenario.names).in_value(scenario.written.get("faults", ()))  # as on the lanes
    faults = zip(scenario.faults, entries, strict=True)
    return [_for_page(index, fault, entry) for index, (fault, entry) in enumerate(faults)]


def write_faults(scenario: Scenario, edits: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return the entries of `faults:` for the page's faults, which are new or come from the scenario."""
    shown = list_faults(scenario)
    written = scenario.as_dict().get("faults", ())
    entries = []
    for edit in edits:
        index = edit["of"]
        if index is None:
            if edit["kind"] not in EDITABLE:
                raise ValueError(f"{edit['kind']} cannot be added by hand")
            entries.append(_edit_entry(scenario, edit["kind"], {}, edit))
        else:
            # What the user has not changed stays as the file has it, and is not rounded to milliseconds.
            changes = {key: edit[key] for key in ("at", "for", "who") if edit[key] != shown[index][key]}
            entries.append(_edit_entry(scenario, shown[index]["kind"], written[index], changes))
    return entries


def _edit_entry(
    scenario: Scenario, kind: str, before: Mapping[str, Any], changes: Mapping[str, Any]
) -> dict[str, Any]:
    """Return an entry of `faults:` with another time, duration or nodes."""
    entry = dict(before)
    if changes.get("at") is not None:
        entry["at"] = _write_time(scenario, float(changes["at"]), like=entry.get("at"))
    if changes.get("who") is not None:
        if kind not in EDITABLE:
            raise ValueError(f"{kind} cannot be moved to other nodes")
        entry |= _targeting(kind, entry.get(kind), [str(name) for name in changes["who"]])
    if changes.get("for") is not None:
        entry["for"] = write_duration(float(changes["for"]) * SECOND, "s", MS)
    return entry


def _write_time(scenario: Scenario, at_s: float, like: object) -> str:
    """Return a point in time for the scenario: as a time of day if the file had one in its place."""
    if scenario.start_ns is not None and is_time_of_day(like):
        return write_time_of_day(scenario.start_ns + round(at_s * 1000) * MS)
    return write_duration(at_s * SECOND, "s", MS)


def _targeting(kind: str, before: Any, who: list[str]) -> dict[str, Any]:
    """Return the keys of a fault that make it act on the nodes `who`."""
    if kind == "partition":
        return {kind: [who, ["others"]]}
    if kind == "cut":  # in both directions
        return {kind: {"from": who, "to": who}}
    target = who if len(who) != 1 else who[0]
    return {kind: before or SLOW, "node": target} if kind == "drift" else {kind: target}


def _for_page(index: int, fault: Fault, entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return a fault of the file in the page's format. Values that the page cannot express are null."""
    moves = fault.at is not None and fault.every is None
    length = fault.duration_ns
    return {
        "of": index,
        "kind": fault.name,
        "moves": moves,
        "at": None if fault.fixed_at is None else fault.fixed_at / 1e9,
        "for": length / 1e9 if moves and isinstance(length, int) else None,
        "who": _who(fault.name, entry) if fault.name in EDITABLE else None,
    }


def _who(kind: str, entry: Mapping[str, Any]) -> list[str] | None:
    """Return the nodes of a fault, or None if the page cannot express its selector."""
    selector: Any = entry.get("node" if kind == "drift" else kind)
    if kind == "partition":  # the page can only separate some nodes from all others
        if len(selector) != 2 or selector[1] not in ("others", ("others",)):
            return None
        selector = selector[0]
    if isinstance(selector, str):
        return [selector]
    if isinstance(selector, tuple | list) and all(isinstance(node, str) for node in selector):
        return list(selector)
    return None
