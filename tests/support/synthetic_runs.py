"""Synthetic runs for the tests of the analysis.

Times are small integers: one unit is one nanosecond, and a command must commit within `BOUND`.
"""

from collections.abc import Sequence
from typing import Any

from analysis.results.result import Result
from protocols.quorum_rules import QuorumRules
from sim.faults import FAULTS
from sim.monitors.assessment import QuorumAssessor
from sim.trace.client_stats import Costs, OperationTally
from sim.trace.records import (
    BecameLeader,
    Crashed,
    FaultEnded,
    FaultStarted,
    LinksCut,
    LinksHealed,
    LostLeadership,
    Paused,
    ReadyToServe,
    Record,
    Resumed,
    RunEnded,
    RunStarted,
    Started,
    get_start,
)

BOUND = 5
END = 100
RECOVERY = 50
"""The recovery bound."""
TO_SERVE, TO_ELECT = QuorumRules(needed_to_serve=True), QuorumRules()
"""The rules of a leader that needs its majority for every write, and of one that acts alone."""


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
    end: int = END,
    rules: QuorumRules = TO_SERVE,
    clients: Sequence[str] = (),
    **start: Any,
) -> list[Record]:
    """Return a run in which all nodes start at 0 and `events` happen. `start` are fields of `RunStarted`."""
    candidates = tuple(contenders or servers)
    first = RunStarted(
        0,
        "test",
        "raft",
        1,
        end,
        candidates,
        tuple(servers),
        tuple(clients),
        tuple(resources),
        BOUND,
        needs_quorum_to_serve=rules.needed_to_serve and candidates == tuple(servers),
        recovery_bound_ns=RECOVERY,
        acquire_bound_ns=BOUND,
        **start,
    )
    nodes = dict.fromkeys([*servers, *candidates, *resources, *clients])
    last = RunEnded(end, "duration", checked=("election_safety",))
    return assessed([first, *(Started(0, node, 0) for node in nodes), *events, last], rules)


def assessed(records: Sequence[Record], rules: QuorumRules = TO_SERVE) -> list[Record]:
    """Return trace events with the answers of the `rules` among them, as a run would have recorded them."""
    assessor, result = QuorumAssessor(get_start(records), rules), []
    for record in records:
        result.append(record)
        if assessor.apply(record):
            result += assessor.changes(record.at_ns)
    return result


def elected(at: int, node: str, term: int) -> list[Record]:
    """Return the records of a leader that is ready as soon as it is elected."""
    return [BecameLeader(at, node, term), ReadyToServe(at, node, term)]


def crash(at: int, node: str, term: int | None = None) -> list[Record]:
    """Return the records of a crash; of a leader of `term` in the order in which they are written."""
    fall = [] if term is None else [LostLeadership(at, node, term, "crashed")]
    return [*fall, Crashed(at, node, "crash", True)]


def isolation(node: str, others: str = "abc") -> tuple[tuple[str, str], ...]:
    """Return the links between `node` and each of `others`, both ways."""
    return tuple(link for peer in others if peer != node for link in ((node, peer), (peer, node)))


def fault(at: int, number: int, action: str, *targets: str) -> FaultStarted:
    """Return the start of a fault."""
    if action in FAULTS:
        return FAULTS[action].start_record(at, number, targets, f"{action} hit {' '.join(targets)}")
    return FaultStarted(at, number, action, targets, "")


# Faults together with their effects. `number` is the index in `faults:`.


def crash_fault(at: int, node: str, term: int | None = None, number: int = 0) -> list[Record]:
    """Return the records of a fault that crashes a node, which leads in `term` unless that is None."""
    return [fault(at, number, "crash", node), *crash(at, node, term)]


def pause_fault(at: int, until: int, node: str, number: int = 0) -> list[Record]:
    """Return the records of a pause that ends."""
    ended = FaultEnded(until, number, "pause", (node,))
    return [fault(at, number, "pause", node), Paused(at, node), ended, Resumed(until, node)]


def isolate_fault(at: int, node: str, others: str = "abc", number: int = 0) -> list[Record]:
    """Return the records of a fault that cuts a node off from `others`."""
    return [fault(at, number, "isolate", node), LinksCut(at, isolation(node, others))]


def isolation_ends(at: int, node: str, others: str = "abc", number: int = 0) -> list[Record]:
    """Return the records of the end of an `isolate_fault`."""
    return [FaultEnded(at, number, "isolate", (node,)), LinksHealed(at, isolation(node, others))]
