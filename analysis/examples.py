"""Small synthetic results for examples and tests. They are public as `leadersim.examples`."""

from analysis.results.result import Result
from protocols.api import MS
from sim.trace.client_stats import Costs, OperationTally
from sim.trace.records import (
    BecameLeader,
    Campaigned,
    Crashed,
    ElectionAssessed,
    FaultEnded,
    FaultStarted,
    FirstAnswerReceived,
    LeaderKnown,
    LinksCut,
    LinksHealed,
    LostLeadership,
    Message,
    NodeAssessed,
    ReadyToServe,
    Record,
    RunEnded,
    RunStarted,
    Started,
    TokenSeen,
    WriteReachedStore,
)

NODES = ("n1", "n2", "n3")


def three_elections() -> Result:
    """Return a 30 s run of three nodes with two leader crashes.

    n1 is elected at the start and crashes at 10 s. n2 takes over 0.28 s later and crashes at 25 s. That
    leaves no majority, so the third election never finishes.

    Returns:
        A `Result` at trace level `summary`.

    Example:
        >>> from leadersim import examples
        >>> examples.three_elections().leader_changes["old_leader"].tolist()
        ['n1', 'n2']
    """
    return _run(
        *_election("n1", 1, 100), *_crash(10_000, 0, "n1", 1), *_election("n2", 2, 10_200),
        *_crash(25_000, 1, "n2", 2), NodeAssessed(25_000 * MS, "n3", True, False, False),
        ElectionAssessed(25_000 * MS, "no quorum", ""), end=30_000,
    )  # fmt: skip


def split_brain() -> Result:
    """Return a 10 s run in which a partitioned leader makes a stale write.

    n1 is isolated from 5 s to 8 s and still considers itself leader after n2 is elected. The store accepts a
    write from n1 at 7 s, after two from n2.

    Returns:
        A `Result` at trace level `full`, with two messages.

    Example:
        >>> from leadersim import examples
        >>> examples.split_brain().metrics["stale_writes"]
        1
    """
    cut = tuple((a, b) for a in NODES for b in NODES if a != b and "n1" in (a, b))
    events = [
        *_election("n1", 1, 100),
        FaultStarted(
            5000 * MS,
            0,
            "partition",
            ("n1", "n2", "n3"),
            "",
            "partition",
            "n1 was partitioned from n2 and n3",
            "partition",
        ),
        LinksCut(5000 * MS, cut),
        NodeAssessed(5000 * MS, "n1", True, False, True),
        *_election("n2", 2, 5200),
        TokenSeen(6000 * MS, "store", "n2", 2),
        WriteReachedStore(7000 * MS, "store", "n1", 1, True, 2),
        FaultEnded(8000 * MS, 0, "partition", ("n1", "n2", "n3")),
        LinksHealed(8000 * MS, cut),
        NodeAssessed(8000 * MS, "n1", False, True, False),
        LostLeadership(8010 * MS, "n1", 1, "higher term"),
    ]
    accepted = [WriteReachedStore(at * MS, "store", "n2", 2, True, 2) for at in (6000, 6500)]
    sent = [
        Message(
            8010 * MS, 8005 * MS, "n2", "n1", "AppendEntries", "delivered", {"term": 2}, "append entries"
        ),
        Message(5300 * MS, 5300 * MS, "n2", "n1", "AppendEntries", "cut", {"term": 2}, "append entries"),
    ]
    run = _run(*events, end=10_000, stores=("store",))
    run.details = [*accepted, *sent]
    run.level = "full"
    run.writes_accepted = 3
    return run


def nothing_happened() -> Result:
    """Return a 1 s run in which three nodes start and no leader is elected.

    Returns:
        A `Result` at trace level `summary`.

    Example:
        >>> from leadersim import examples
        >>> examples.nothing_happened().metrics["availability"]
        0.0
    """
    return _run(end=1000)


def _run(*events: Record, end: int, stores: tuple[str, ...] = ()) -> Result:
    start = RunStarted(0, "example", "raft", 1, end * MS, NODES, NODES, ("c1",), stores, 1000 * MS)
    records = [
        start,
        *(Started(0, node, 0) for node in (*NODES, *stores, "c1")),
        *(NodeAssessed(0, node, False, True, False) for node in NODES),
        *events,
        RunEnded(end * MS, "duration"),
    ]
    return Result(records, [], OperationTally(1000 * MS), Costs(), 0, level="summary")


def _election(node: str, term: int, at: int) -> list[Record]:
    """Return the events of an election: candidacy at `at` ms, win at +50 ms, first commit at +80 ms."""
    others = [other for other in NODES if other != node]
    return [
        Campaigned(at * MS, node, term),
        BecameLeader((at + 50) * MS, node, term),
        LeaderKnown((at + 60) * MS, others[0], node, term),
        ReadyToServe((at + 80) * MS, node, term),
        FirstAnswerReceived((at + 100) * MS, "c1", node, term),
    ]


def _crash(at: int, number: int, node: str, term: int) -> list[Record]:
    return [
        FaultStarted(at * MS, number, "crash", (node,), "", "crash", f"{node} crashed", "crash"),
        LostLeadership(at * MS, node, term, "crashed"),
        Crashed(at * MS, node, "crash", True),
        NodeAssessed(at * MS, node, True, False, False),
    ]
