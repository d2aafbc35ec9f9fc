"""Removes the crashes and pauses that a failure does not need from a shrunk test case.

The shrinker keeps or removes an entry of `faults:` as a whole. One that recurs, or hits several nodes, would
fill the causal chain with restarts that do not matter. It is therefore replaced by one entry for each node
and occurrence, and the case is shrunk again.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from leadersim._cases.editing import Case, without_faults
from leadersim._cases.oracle import run_case
from leadersim._cases.shrink import shrink
from leadersim._diagnosis.failure import FailureSignature
from sim.faults import Fault, fault_type
from sim.invariants import PROPERTIES
from sim.schema.quantities import written_duration
from sim.trace.records import Crashed, FaultStarted, Record, Resumed, Started

_US = 1000
_ENDS = {"crash": ("restart_after", (Started,)), "pause": ("for", (Resumed, Crashed))}
"""For each category of fault: the key of its duration, and the trace events that end it."""


def with_fewer_occurrences(case: Case, signature: FailureSignature, budget_s: float) -> Case:
    """Return a test case that fails with fewer crashes and pauses, or else `case` itself."""
    kinds = [fault_type(fault) for fault in case.get("faults", ())]
    indexes = [
        index
        for index, (kind, fault) in enumerate(zip(kinds, case.get("faults", ()), strict=True))
        if kind.category in _ENDS and kind.main_key() in fault and "process" not in fault
    ]
    if not indexes:
        return case
    records = run_case(case, loops=signature.loops, ignore=tuple(PROPERTIES)).run.records
    singles = list(_occurrences(case, indexes, records))
    if len(singles) <= len(indexes):
        return case
    others = without_faults(case, *indexes)["faults"]
    expanded = {**case, "faults": [*others, *singles]}
    shrunk = shrink(expanded, signature.occurs_at, budget_s)  # which leaves it as it is if it does not fail
    return shrunk if len(shrunk["faults"]) < len(expanded["faults"]) else case


def _occurrences(case: Case, indexes: Sequence[int], records: Sequence[Record]) -> Iterator[Case]:
    """Yield an entry of `faults:` for each time that one of these faults stopped a node."""
    timing = {field.alias or name for name, field in Fault.model_fields.items()} | {"restart_after"}
    timing.remove("description")
    until_ns: dict[tuple[str, str], int] = {}
    for position, record in enumerate(records):
        if type(record) is not FaultStarted or record.fault not in indexes:
            continue
        fault, (key, ends) = case["faults"][record.fault], _ENDS[record.category]
        # A fault with a time precedes the events of its instant, but one with a trigger follows that event.
        at_ns = -(-(record.at_ns + ("when" in fault)) // _US) * _US
        for node in record.targets:
            if at_ns <= until_ns.get((node, key), -1):  # the node is still down or paused
                continue
            later = (each for each in records[position:] if isinstance(each, ends) and each.node == node)
            end = next(later, records[-1])
            end_ns = until_ns[node, key] = max(at_ns + _US, end.at_ns)
            options = {name: value for name, value in fault.items() if name not in timing}
            if isinstance(end, ends) or key == "for":  # otherwise the node stays down
                options[key] = written_duration(end_ns - at_ns, None, _US)
            yield {"at": written_duration(at_ns), **options, fault_type(fault).main_key(): node}
