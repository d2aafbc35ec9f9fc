"""Small hand-made runs, for the examples in docstrings."""

from __future__ import annotations

from analysis.result import Result
from protocols.api import MS
from sim.trace.client_stats import Costs, OperationTally
from sim.trace.records import (
    Answered,
    Campaigned,
    Crashed,
    EffectJudged,
    FaultEnded,
    FaultStarted,
    Followed,
    LeaderKnown,
    Led,
    LinksCut,
    LinksHealed,
    Message,
    Record,
    RunEnded,
    RunStarted,
    Served,
    Started,
)

NODES = ("n1", "n2", "n3")


def three_elections() -> Result:
    """Return a run of 30 s: a start, a crash at 10 s, and one at 25 s that leaves no majority."""
    return _run(
        *_reign("n1", 1, 100), *_crash(10_000, 0, "n1", 1), *_reign("n2", 2, 10_200),
        *_crash(25_000, 1, "n2", 2), end=30_000,
    )  # fmt: skip


def two_leaders() -> Result:
    """Return a run of 10 s: n1 is cut off from 5 s to 8 s, leads on, and makes one stale write."""
    cut = tuple((a, b) for a in NODES for b in NODES if a != b and "n1" in (a, b))
    events = [
        *_reign("n1", 1, 100),
        FaultStarted(
            5000 * MS,
            0,
            "partition",
            ("n1", "n2", "n3"),
            "n1 | n2, n3",
            "partition",
            "was partitioned",
            "partition",
        ),
        LinksCut(5000 * MS, cut),
        *_reign("n2", 2, 5200),
        EffectJudged(7000 * MS, "store", "n1", 1, True, 2),
        FaultEnded(8000 * MS, 0, "partition", ("n1", "n2", "n3")),
        LinksHealed(8000 * MS, cut),
        Followed(8010 * MS, "n1", 1, "higher term"),
    ]
    accepted = [EffectJudged(at * MS, "store", "n2", 2, True, 2) for at in (6000, 6500)]
    sent = [
        Message(8010 * MS, 8005 * MS, "n2", "n1", "AppendEntries", "delivered", {"term": 2}),
        Message(5300 * MS, 5300 * MS, "n2", "n1", "AppendEntries", "cut", {"term": 2}),
    ]
    run = _run(*events, end=10_000)
    run.details, run.level, run.effects_accepted = [*accepted, *sent], "full", 3
    return run


def nothing_happened() -> Result:
    """Return a run of 1 s in which three nodes start, and no more."""
    return _run(end=1000)


def _run(*events: Record, end: int) -> Result:
    begun = RunStarted(0, "example", "raft", 1, end * MS, NODES, NODES, ("c1",), ("store",), 1000 * MS)
    records = [begun, *(Started(0, node, 0) for node in NODES), *events, RunEnded(end * MS, "duration")]
    return Result(records, [], OperationTally(1000 * MS), Costs(), 0, level="summary")


def _reign(node: str, term: int, at: int) -> list[Record]:
    """Return how a node is elected: candidate at `at` ms, leader 50 ms later, in service after 30 more."""
    others = [other for other in NODES if other != node]
    return [
        Campaigned(at * MS, node, term),
        Led((at + 50) * MS, node, term),
        LeaderKnown((at + 60) * MS, others[0], node, term),
        Served((at + 80) * MS, node, term),
        Answered((at + 100) * MS, "c1", node, term),
    ]


def _crash(at: int, number: int, node: str, term: int) -> list[Record]:
    return [
        FaultStarted(at * MS, number, "crash", (node,), f"crash {node}", "crash", "crashed", "crash"),
        Followed(at * MS, node, term, "crashed"),
        Crashed(at * MS, node, "crash", True),
    ]
