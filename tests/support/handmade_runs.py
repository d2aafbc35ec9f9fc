"""Hand-made runs for the tests of the analysis.

Times are small integers: one unit is one nanosecond, and a command must commit within `BOUND`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from analysis.result import Result
from protocols.api import Quorum
from sim.faults import FAULTS
from sim.trace.client_stats import Costs, OperationTally
from sim.trace.records import (
    Crashed,
    FaultStarted,
    Followed,
    Record,
    RunEnded,
    RunStarted,
    Started,
)

BOUND = 5
END = 100
RECOVERY = 50
"""The recovery bound. A fault is remembered as a cause for a fifth of it plus `BOUND`."""


def run(records: list[Record], details: Sequence[Record] = (), **others: Any) -> Result:
    """Return the result of a run with these records; without clients, unless `others` say so."""
    usual: dict[str, Any] = {
        "tally": OperationTally(BOUND),
        "costs": Costs(),
        "writes_accepted": 0,
        "level": "full",
    }
    return Result(records, list(details), **(usual | others))


def recorded(
    *events: Record,
    servers: Sequence[str] = ("a", "b", "c"),
    contenders: Sequence[str] = (),
    resources: Sequence[str] = (),
    independent: bool = False,
    end: int = END,
    quorum: Quorum = "to_serve",
    fenced: bool = False,
) -> list[Record]:
    """Return the records of a run in which all nodes start at 0 and `events` happen."""
    candidates = tuple(contenders or servers)
    first = RunStarted(
        0,
        "test",
        "raft",
        1,
        end,
        candidates,
        tuple(servers),
        (),
        tuple(resources),
        BOUND,
        independent,
        quorum=quorum,
        fenced=fenced,
        recovery_bound_ns=RECOVERY,
        acquire_bound_ns=BOUND,
    )
    nodes = dict.fromkeys([*servers, *candidates, *resources])
    return [first, *(Started(0, node, 0) for node in nodes), *events, RunEnded(end, "duration")]


def crash(at: int, node: str, term: int | None = None) -> list[Record]:
    """Return the records of a crash; of a leader of `term` in the order in which they are written."""
    fall = [] if term is None else [Followed(at, node, term, "crashed")]
    return [*fall, Crashed(at, node, "crash", True)]


def isolation(node: str, others: str = "abc") -> tuple[tuple[str, str], ...]:
    """Return the links between `node` and each of `others`, both ways."""
    return tuple(link for peer in others if peer != node for link in ((node, peer), (peer, node)))


def fault(at: int, number: int, action: str, *targets: str) -> FaultStarted:
    """Return the start of a fault."""
    if action in FAULTS:
        return FAULTS[action].start_record(at, number, targets)
    return FaultStarted(at, number, action, targets, "")
