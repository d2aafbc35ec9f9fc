"""Each log invariant fires on histories that violate it, and not on legal ones that look similar."""

import pytest

from protocols.api import Entry
from sim.invariants.base import Invariant
from sim.invariants.log import (
    CommitOnQuorum,
    CommittedImmutable,
    DurableAcknowledgement,
    DurableTerm,
    LeaderAppendOnly,
    LeaderCompleteness,
    LogMatching,
    MonotoneCommit,
    NeedlessTruncation,
    SameMembers,
    StateMachineSafety,
)
from tests.support.invariant_replay import Event, Replay, replay

A1, B1, C1, D2, E2, F3 = (
    Entry(term, name) for term, name in ((1, "a"), (1, "b"), (1, "c"), (2, "d"), (2, "e"), (3, "f"))
)
COPY = Entry(1, "a"), Entry(1, "b")
COMMITTED: list[Event] = [
    ("led", "n1", 1),
    ("appended", "n1", 0, 0, (A1, B1)),
    ("appended", "n2", 0, 0, (A1, B1)),
    ("committed", "n1", 2, 1),
]

Broken = tuple[type[Invariant], list[Event], tuple[str, ...], str]
INHERITED: list[Event] = [
    *(("appended", node, 0, 0, (A1,)) for node in ("n1", "n2", "n3")),
    ("led", "n1", 2),
    ("committed", "n1", 1, 2),
]
VOTERS = ("n1", "n2", "n3")
OVERWRITABLE = (
    "n1, leader of term 2, committed index 1 of the earlier term 1, which can still be overwritten because"
)


def commit_inherited(*differences: Event) -> list[Event]:
    """Let n1 commit an entry of term 1 in term 2. But for the differences, all servers have saved both."""
    votes = [("vote", node, 2, "n1") for node in VOTERS]
    return [*INHERITED[:-1], *votes, *differences, INHERITED[-1]]


SAVED: list[Event] = [
    ("term_seen", "n2", 1),
    ("appended", "n2", 0, 0, (A1, B1, C1)),
    ("disk", "n2", (A1, B1)),
]
LEADING: list[Event] = [("led", "n1", 1), ("appended", "n1", 0, 0, (A1, B1, C1))]

BROKEN: dict[str, Broken] = {
    "a leader counts an entry that is only in a follower's memory": (
        DurableAcknowledgement,
        [*LEADING, *SAVED, ("vote", "n2", 1, None), ("acknowledged", "n1", "n2", 3)],
        ("n1", "n2"),
        "n1, leader of term 1, counts index 3 as saved by n2, which has saved its log only up to index 2",
    ),
    "a leader counts a reply that was sent before its term": (
        DurableAcknowledgement,
        [*LEADING, *SAVED, ("vote", "n2", 0, None), ("acknowledged", "n1", "n2", 2)],
        ("n1", "n2"),
        "n1, leader of term 1, counts index 2 as saved by n2, which is still in term 0",
    ),
    "a leader counts a conflicting entry": (
        DurableAcknowledgement,
        [*LEADING, ("disk", "n2", (A1, C1)), ("vote", "n2", 1, None), ("acknowledged", "n1", "n2", 2)],
        ("n1", "n2"),
        "n1, leader of term 1, counts index 2 as saved by n2, which has another entry there",
    ),
    "a follower removes what it has acknowledged to its present leader": (
        NeedlessTruncation,
        [*SAVED, ("truncated", "n2", 2)],
        ("n2",),
        "n2 removed index 2, which its current leader created in term 1",
    ),
    "two servers read other voters from one log; a third one has a longer log": (
        SameMembers,
        [
            ("appended", "n1", 0, 0, (A1,)),
            ("appended", "n2", 0, 0, (A1,)),
            ("appended", "n3", 0, 0, (A1, B1)),
            *(("membership", node, (node,), (), ()) for node in ("n1", "n2", "n3")),
            ("campaigned", "n1", 2),
        ],
        ("n1", "n2"),
        "n1 and n2 have the same log up to index 1, but voters n1 versus n2",
    ),
    # Leader Append-Only: a leader never overwrites or deletes entries in its log (Raft §5.3).
    "a leader truncates": (
        LeaderAppendOnly,
        [("appended", "n1", 0, 0, (A1, B1)), ("led", "n1", 2), ("truncated", "n1", 2)],
        ("n1",),
        "n1, leader of term 2, truncated its log from index 2 on",
    ),
    "a leader overwrites, if only with the entry of another node": (
        LeaderAppendOnly,
        [
            ("appended", "n2", 0, 0, (A1, D2)),
            ("appended", "n1", 0, 0, (A1, B1)),
            ("led", "n1", 2),
            ("appended", "n1", 1, 1, (D2,)),
        ],
        ("n1",),
        "n1, leader of term 2, overwrote its log, which ended at index 2, from index 2 on",
    ),
    "a leader overwrites what its disk had before a restart": (
        LeaderAppendOnly,
        [
            ("disk", "n1", [A1, B1, C1]),
            ("crashed", "n1"),
            ("started", "n1", 1),
            ("led", "n1", 2),
            ("appended", "n1", 1, 1, (D2,)),
        ],
        ("n1",),
        "n1, leader of term 2, overwrote its log, which ended at index 3, from index 2 on",
    ),
    # Log Matching: entries with the same index and term store the same command, and the logs are identical in
    # all preceding entries (Raft §5.3).
    "two commands at one index and term": (
        LogMatching,
        [("appended", "n1", 0, 0, (A1, B1)), ("appended", "n2", 0, 0, (A1, C1))],
        ("n1", "n2"),
        "index 2, term 1: 'b' after term 1 on n1, 'c' after term 1 on n2",
    ),
    "two predecessors of one entry": (
        LogMatching,
        [("appended", "n1", 0, 0, (A1, E2)), ("appended", "n2", 0, 0, (D2, E2))],
        ("n1", "n2"),
        "index 2, term 2: 'e' after term 1 on n1, 'e' after term 2 on n2",
    ),
    "another predecessor, which was appended before": (
        LogMatching,
        [
            ("appended", "n1", 0, 0, (A1, E2)),
            ("appended", "n2", 0, 0, (D2,)),
            ("appended", "n2", 1, 2, (E2,)),
        ],
        ("n1", "n2"),
        "index 2, term 2: 'e' after term 1 on n1, 'e' after term 2 on n2",
    ),
    "an entry after another one than claimed": (
        LogMatching,
        [
            ("appended", "n1", 0, 0, (D2, E2)),
            ("appended", "n2", 0, 0, (A1,)),
            ("appended", "n2", 1, 2, (E2,)),
        ],
        ("n2",),
        "n2 appended after index 1 of term 2, but has term 1 there",
    ),
    "another command than an old leader's, after the servers went on without that": (
        LogMatching,
        [
            ("appended", "n1", 0, 0, (A1, B1)),
            ("appended", "n2", 0, 0, (A1, D2)),
            ("truncated", "n1", 2),
            ("appended", "n1", 1, 1, (D2,)),
            ("appended", "n3", 0, 0, (A1, C1)),
        ],
        ("n1", "n3"),
        "index 2, term 1: 'b' after term 1 on n1, 'c' after term 1 on n3",
    ),
    "one conflict on two nodes is reported once": (
        LogMatching,
        [("appended", node, 0, 0, (entry,)) for node, entry in (("n1", A1), ("n2", B1), ("n3", B1))],
        ("n1", "n2"),
        "index 1, term 1: 'a' after term 0 on n1, 'b' after term 0 on n2",
    ),
    # Leader Completeness: an entry committed in a term is in the logs of the leaders of all higher terms.
    "a leader whose log is too short": (
        LeaderCompleteness,
        [*COMMITTED, ("appended", "n3", 0, 0, (A1,)), ("led", "n3", 2)],
        ("n3", "n1"),
        "n3 leads in term 2 without index 2 (Entry(term=1, command='b'), committed in term 1 by n1): "
        "its log ends at index 1",
    ),
    "a leader of a service's members whose log is too short": (
        LeaderCompleteness,
        [*COMMITTED, ("service_led", "n3", 2)],
        ("n3", "n1"),
        "n3 leads in term 2 without index 1 (Entry(term=1, command='a'), committed in term 1 by n1): "
        "its log ends at index 0",
    ),
    "a leader with a longer log and another entry there (§5.4.1)": (
        LeaderCompleteness,
        [*COMMITTED, ("appended", "n3", 0, 0, (A1, Entry(0, "x"), Entry(0, "y"))), ("led", "n3", 2)],
        ("n3", "n1"),
        "n3 leads in term 2 without index 2 (Entry(term=1, command='b'), committed in term 1 by n1): "
        "it has Entry(term=0, command='x')",
    ),
    # State Machine Safety: no server applies another entry at an index, and each applies in order (§5.4.3).
    "two entries applied at one index": (
        StateMachineSafety,
        [("applied", "n1", 1, (A1, B1)), ("applied", "n2", 1, (A1, D2))],
        ("n1", "n2"),
        "index 2: n1 applied Entry(term=1, command='b'), n2 applied Entry(term=2, command='d')",
    ),
    "a gap in what is applied": (
        StateMachineSafety,
        [("applied", "n1", 1, (A1,)), ("applied", "n1", 3, (C1,))],
        ("n1",),
        "n1 applied index 3 when 2 was next",
    ),
    "an entry applied twice": (
        StateMachineSafety,
        [("applied", "n1", 1, (A1,)), ("applied", "n1", 1, (A1,))],
        ("n1",),
        "n1 applied index 1 when 2 was next",
    ),
    "a restart that does not begin at the beginning (the state machine is volatile, Figure 2)": (
        StateMachineSafety,
        [("applied", "n1", 1, (A1,)), ("crashed", "n1"), ("started", "n1", 1), ("applied", "n1", 2, (B1,))],
        ("n1",),
        "n1 applied index 2 when 1 was next",
    ),
    # Committed entries are durable (§5.3).
    "a truncation at the commit index": (
        CommittedImmutable,
        [*COMMITTED, ("followed", "n1", "higher_term"), ("truncated", "n1", 2)],
        ("n1",),
        "n1 truncated from index 2 on, but had committed up to 2",
    ),
    "a truncation of what a snapshot covered, into which only committed entries go (§7)": (
        CommittedImmutable,
        [("restored", "n1", 7, 1), ("truncated", "n1", 7)],
        ("n1",),
        "n1 truncated from index 7 on, but had committed up to 7",
    ),
    "another entry at a committed index": (
        CommittedImmutable,
        [
            *COMMITTED,
            ("appended", "n3", 0, 0, (A1, C1)),
            ("committed", "n3", 1, 1),
            ("committed", "n3", 2, 1),
        ],
        ("n1", "n3"),
        "index 2: n1 committed Entry(term=1, command='b'), n3 committed Entry(term=1, command='c')",
    ),
    "another entry in the first commit of a node": (
        CommittedImmutable,
        [*COMMITTED, ("appended", "n3", 0, 0, (A1, C1)), ("committed", "n3", 2, 1)],
        ("n1", "n3"),
        "index 2: n1 committed Entry(term=1, command='b'), n3 committed Entry(term=1, command='c')",
    ),
    "another entry amid those that a jump of the commit index commits": (
        CommittedImmutable,
        [
            ("appended", "n1", 0, 0, (A1, B1, D2)),
            ("appended", "n3", 0, 0, (A1, C1, D2)),
            ("committed", "n1", 3, 2),
            ("committed", "n3", 1, 2),
            ("committed", "n3", 3, 2),
        ],
        ("n1", "n3"),
        "index 2: n1 committed Entry(term=1, command='b'), n3 committed Entry(term=1, command='c')",
    ),
    "another entry in the log that a lying disk gives back": (
        CommittedImmutable,
        [
            ("appended", "n1", 0, 0, (A1, B1)),
            ("committed", "n1", 1, 1),
            ("committed", "n1", 2, 1),
            ("disk", "n1", [C1, B1]),
            ("crashed", "n1"),
            ("started", "n1", 1),
            ("committed", "n1", 1, 1),
        ],
        ("n1", "n1"),
        "index 1: n1 committed Entry(term=1, command='a'), n1 committed Entry(term=1, command='c')",
    ),
    # An entry is committed once the leader has replicated it on a majority of the servers (§5.3).
    # Their memory does not count: they update stable storage before they respond (Figure 2).
    "a commit that only the leader has": (
        CommitOnQuorum,
        [
            ("led", "n1", 1),
            ("appended", "n1", 0, 0, (A1,)),
            ("appended", "n2", 0, 0, (B1,)),
            ("committed", "n1", 1, 1),
        ],
        ("n1",),
        "n1, leader of term 1, committed index 1 (Entry(term=1, command='a')), durable on 1 of 3: n1",
    ),
    "copies of an entry of an earlier term are counted (Raft §5.4.2, Figure 8)": (
        CommitOnQuorum,
        commit_inherited(("disk", "n3", [])),
        ("n1",),
        f"{OVERWRITABLE} n3 has not saved it",
    ),
    "all have an entry of an earlier term, but one would still obey an earlier leader": (
        CommitOnQuorum,
        commit_inherited(("vote", "n3", 1, None)),
        ("n1",),
        f"{OVERWRITABLE} n3 has not saved term 2",
    ),
    "an outgoing voter of a joint configuration lacks an entry of an earlier term": (
        CommitOnQuorum,
        commit_inherited(
            ("disk", "n3", []), *(("membership", node, ("n1", "n2"), VOTERS, ()) for node in VOTERS)
        ),
        ("n1",),
        f"{OVERWRITABLE} n3 has not saved it",
    ),
    "all voters have an entry of an earlier term, but not a server that has noted no membership": (
        CommitOnQuorum,
        commit_inherited(
            ("disk", "n3", []), *(("membership", node, ("n1", "n2"), (), ()) for node in ("n1", "n2"))
        ),
        ("n1",),
        f"{OVERWRITABLE} n3 has not saved it",
    ),
    "all voters have an entry of an earlier term, but not a server that does not know of its removal": (
        CommitOnQuorum,
        commit_inherited(
            ("disk", "n3", []),
            ("membership", "n1", ("n1", "n2"), (), ()),
            ("membership", "n2", ("n1", "n2"), (), ()),
            ("membership", "n3", VOTERS, (), ()),
        ),
        ("n1",),
        f"{OVERWRITABLE} n3 has not saved it",
    ),
    "a commit before the followers' fsync": (
        CommitOnQuorum,
        [
            *(("appended", node, 0, 0, (A1, B1)) for node in ("n1", "n2", "n3")),
            ("disk", "n2", []),
            ("disk", "n3", []),
            ("led", "n1", 1),
            ("committed", "n1", 1, 1),
        ],
        ("n1",),
        "n1, leader of term 1, committed index 1 (Entry(term=1, command='a')), durable on 1 of 3: n1",
    ),
    "a second commit before the fsync, after one that was in order": (
        CommitOnQuorum,
        [
            *(("appended", node, 0, 0, (A1, B1)) for node in ("n1", "n2", "n3")),
            ("led", "n1", 1),
            ("committed", "n1", 1, 1),
            ("disk", "n2", [A1]),
            ("disk", "n3", [A1]),
            ("committed", "n1", 2, 1),
        ],
        ("n1",),
        "n1, leader of term 1, committed index 2 (Entry(term=1, command='b')), durable on 1 of 3: n1",
    ),
    "a follower commits its own suffix, which no leader did": (
        CommitOnQuorum,
        [*COMMITTED, ("appended", "n2", 2, 1, (C1,)), ("committed", "n2", 3, 1)],
        ("n2",),
        "n2, which is not a leader, committed index 3 (Entry(term=1, command='c')), durable on 1 of 3: n2",
    ),
    # currentTerm is on stable storage before a server answers (Figure 2).
    "a term that a crash forgets, with an entry that it keeps": (
        DurableTerm,
        [("appended", "n2", 0, 0, (A1, D2)), ("vote", "n2", 1, "n1"), ("crashed", "n2")],
        ("n2",),
        "the disk of n2 has an entry of term 2, but its saved term is 1",
    ),
    # The commit index increases monotonically, to min(leaderCommit, index of last new entry) (Figure 2).
    "a commit index that goes back": (
        MonotoneCommit,
        [*COMMITTED, ("committed", "n1", 1, 1)],
        ("n1",),
        "n1 had committed up to index 2, and then up to 1",
    ),
    "a commit beyond the own log": (
        MonotoneCommit,
        [*COMMITTED, ("committed", "n1", 3, 1)],
        ("n1",),
        "n1 committed up to index 3, but its log ends at 2",
    ),
    "a first commit beyond the own log": (
        MonotoneCommit,
        [*COMMITTED[1:3], ("committed", "n1", 3, 1)],
        ("n1",),
        "n1 committed up to index 3, but its log ends at 2",
    ),
}


@pytest.mark.parametrize("history", BROKEN)
def test_property_fires_on(history: str) -> None:
    """The violation is reported once, with the nodes involved and the evidence."""
    cls, events, nodes, evidence = BROKEN[history]

    assert replay((cls,), events) == [(cls.name, nodes, evidence)]


def former_leader(*end: str) -> list[Event]:
    """Return a history in which a leader ends its leadership so, and then replaces entries."""
    return [
        ("started", "n1", 0),
        ("led", "n1", 1),
        ("appended", "n1", 0, 0, (A1,)),
        ("appended", "n1", 1, 1, (B1, C1)),
        end,
        ("truncated", "n1", 2),
        ("appended", "n1", 1, 1, (D2,)),
        ("led", "n1", 3),
        ("appended", "n1", 2, 2, (F3,)),
    ]


def follower(*event: object) -> list[Event]:
    """Return a history in which n1 leads until that event, and n2 commits what no other disk has any more."""
    return [
        *COMMITTED,
        *(("disk", node, []) for node in ("n1", "n3")),
        event,
        ("committed", "n2", 2, 1),
    ]


LEGAL: dict[str, tuple[type[Invariant], list[Event]]] = {
    "a former leader deletes what conflicts with its leader (§5.3)": (
        LeaderAppendOnly,
        former_leader("followed", "n1", "higher_term"),
    ),
    "a follower does in a later term": (
        NeedlessTruncation,
        [*SAVED, ("term_seen", "n2", 2), ("truncated", "n2", 2)],
    ),
    "a leader counts what is saved": (
        DurableAcknowledgement,
        [*LEADING, *SAVED, ("vote", "n2", 1, None), ("acknowledged", "n1", "n2", 2)],
    ),
    "a reply arrives after its sender has followed a newer leader": (
        DurableAcknowledgement,
        [*LEADING, *SAVED, ("vote", "n2", 2, None), ("acknowledged", "n1", "n2", 3)],
    ),
    "a follower drops what it has not saved": (NeedlessTruncation, [*SAVED, ("truncated", "n2", 3)]),
    "a leader that crashed does": (LeaderAppendOnly, former_leader("crashed", "n1")),
    "a new leader appends where truncations and snapshots left its log": (
        LeaderAppendOnly,
        [
            ("appended", "n1", 0, 0, (A1, B1, C1)),
            ("truncated", "n1", 2),
            ("led", "n1", 2),
            ("appended", "n1", 1, 1, (D2,)),
            ("appended", "n2", 0, 0, (A1, B1, C1)),
            ("truncated", "n2", 1),
            ("appended", "n2", 0, 0, (A1, B1)),
            ("restored", "n2", 1, 1),
            ("led", "n2", 3),
            ("appended", "n2", 1, 1, (F3,)),
        ],
    ),
    "copies are the same entry, and terms may differ at one index until that is resolved": (
        LogMatching,
        [
            ("appended", "n1", 0, 0, (A1, B1)),
            ("appended", "n2", 0, 0, COPY[:1]),
            ("appended", "n2", 1, 1, (D2, E2)),
            ("truncated", "n1", 2),
            ("appended", "n1", 1, 1, (D2, E2)),
            ("appended", "n3", 0, 0, (A1, B1)),
            ("crashed", "n1"),
            ("started", "n1", 1),
            ("appended", "n1", 3, 2, (F3,)),
            ("restored", "n3", 3, 2),
            ("appended", "n3", 3, 2, (F3,)),
        ],
    ),
    "a leader may have a copy or a snapshot, and lack what is not committed": (
        LeaderCompleteness,
        [
            ("appended", "n1", 0, 0, (A1, B1, C1)),
            ("led", "n1", 1),
            ("committed", "n1", 2, 1),
            ("appended", "n2", 0, 0, COPY),
            ("led", "n2", 2),
            ("restored", "n3", 2, 1),
            ("led", "n3", 3),
        ],
    ),
    "a late leader of the same or a lower term may lack what a newer one commits": (
        LeaderCompleteness,
        [
            ("led", "n1", 5),
            ("appended", "n1", 0, 0, (A1,)),
            ("committed", "n1", 1, 5),
            ("led", "n2", 4),
            ("led", "n3", 5),
        ],
    ),
    "copies are applied, again after a restart, and behind a snapshot": (
        StateMachineSafety,
        [
            ("applied", "n1", 1, (A1, B1)),
            ("applied", "n2", 1, COPY[:1]),
            ("crashed", "n1"),
            ("applied", "n1", 1, (A1, B1)),
            ("restored", "n3", 2, 1),
            ("applied", "n3", 3, (C1,)),
        ],
    ),
    "the commit index is volatile (Figure 2): after a restart a node truncates, and commits the same": (
        CommittedImmutable,
        [
            *COMMITTED,
            ("appended", "n2", 2, 1, (C1,)),
            ("committed", "n2", 1, 1),
            ("committed", "n2", 2, 1),
            ("truncated", "n2", 3),
            ("crashed", "n1"),
            ("truncated", "n1", 2),
            ("appended", "n3", 0, 0, COPY),
            ("committed", "n3", 1, 1),
            ("committed", "n3", 2, 1),
            ("started", "n1", 1),
            ("appended", "n1", 1, 1, (B1,)),
            ("committed", "n1", 2, 2),
        ],
    ),
    "a leader commits before its own fsync (Dissertation §10.2.1), and what is in a snapshot is durable": (
        CommitOnQuorum,
        [
            ("disk", "n1", []),
            ("disk", "n2", COPY[:1]),
            ("disk", "n3", [], 2),
            ("led", "n1", 1),
            ("appended", "n1", 0, 0, (A1,)),
            ("committed", "n1", 1, 1),
        ],
    ),
    "a leader of ZooKeeper commits the history that it has brought to a quorum": (CommitOnQuorum, INHERITED),
    "an entry of an earlier term is stored on every server (Raft §5.4.2), and one has a later term": (
        CommitOnQuorum,
        commit_inherited(("vote", "n3", 3, None)),
    ),
    "the servers disagree about the voters, but all of them have that entry": (
        CommitOnQuorum,
        commit_inherited(("membership", "n1", ("n1", "n2"), (), ()), ("membership", "n3", VOTERS, (), ())),
    ),
    "only a server that never heard of its committed removal lacks that entry": (
        CommitOnQuorum,
        [
            ("membership", "n3", VOTERS, (), ()),
            *(("membership", node, ("n1", "n2"), (), ()) for node in ("n1", "n2")),
            *COMMITTED[:-1],
            ("committed", "n1", 1, 1),
            *(("vote", node, 2, "n2") for node in ("n1", "n2")),
            ("led", "n2", 2),
            ("committed", "n2", 2, 2),
        ],
    ),
    "only a learner lacks that entry": (
        CommitOnQuorum,
        commit_inherited(
            ("disk", "n3", []), *(("membership", node, ("n1", "n2"), (), ("n3",)) for node in VOTERS)
        ),
    ),
    "a follower repeats what its leader decided": (CommitOnQuorum, follower("committed", "n2", 0, 1)),
    "it does so after the leader stepped down": (CommitOnQuorum, follower("followed", "n1", "higher_term")),
    "it does so after the leader crashed": (CommitOnQuorum, follower("crashed", "n1")),
    "a server that knows of a later term than its last entry, or of none": (
        DurableTerm,
        [
            *(("appended", node, 0, 0, (A1, D2)) for node in ("n1", "n2")),
            ("vote", "n1", 2, None),
            ("vote", "n3", 1, None),
            *(("crashed", node) for node in ("n1", "n2", "n3")),
        ],
    ),
    "a new incarnation begins to commit at 0, or at its snapshot": (
        MonotoneCommit,
        [
            *COMMITTED,
            ("committed", "n2", 1, 1),
            ("committed", "n2", 2, 1),
            ("crashed", "n2"),
            ("started", "n2", 1),
            ("committed", "n2", 1, 1),
            ("restored", "n3", 2, 1),
            ("appended", "n3", 2, 1, (C1,)),
            ("committed", "n3", 3, 2),
        ],
    ),
}


@pytest.mark.parametrize("history", LEGAL)
def test_property_stays_quiet_when(history: str) -> None:
    """What looks wrong and is legal must not be reported."""
    cls, events = LEGAL[history]

    assert replay((cls,), events) == []


def test_what_was_compacted_is_neither_compared_nor_remembered_as_committed() -> None:
    """A node whose log begins at index 3 commits 1 and 2 first, of which it no longer has the entries."""
    run = Replay((CommittedImmutable,))
    for node in ("n1", "n2"):
        run.event("appended", node, 0, 0, (A1, B1, C1, D2))
    run.event("compacted", "n2", 3)
    for node, index in (("n2", 0), ("n2", 1), ("n1", 2), ("n1", 4), ("n2", 4)):
        run.event("committed", node, index, 2)

    assert run.violations == []
    assert [entry for entry, _, _ in run.invariants[0].history.commits.items.values()] == [A1, B1, C1, D2]
