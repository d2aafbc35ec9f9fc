"""Each leadership invariant fires on histories that violate it, and not on legal ones that look similar."""

import pytest

from sim.invariants.base import RETAINED_MAX, Invariant
from sim.invariants.leadership import (
    AnswerOrder,
    AnswerOrigin,
    ElectionSafety,
    ExclusiveLeadership,
    Fencing,
    MajorityVote,
    MonotoneTerm,
    ReadLease,
    StaleWrite,
    TermOrigin,
    TokenOrder,
)
from tests.support.invariant_replay import Event, Replay, replay


def effects(*terms: tuple[str, int], fenced: bool) -> list[Event]:
    """Return effects of these nodes and terms that a resource accepted."""
    return [("store_write", "r1", node, term, True, fenced) for node, term in terms]


STALE, FENCED = (effects(("n1", 2), ("n2", 1), fenced=fenced) for fenced in (False, True))

BROKEN: dict[str, tuple[type[Invariant], list[Event], tuple[str, ...], str]] = {
    "two leaders in one term, one after the other (Raft §5.2)": (
        ElectionSafety,
        [
            ("led", "n1", 3),
            ("followed", "n1", "crashed"),
            ("crashed", "n1"),
            ("led", "n2", 3),
            ("led", "n2", 3),
        ],
        ("n1", "n2"),
        "term 3: led by n1 and by n2",
    ),
    "two members of a service in one term; a contender's token may be equal": (
        ElectionSafety,
        [("led", "n1", 3), ("service_led", "n2", 3), ("service_led", "n3", 3)],
        ("n2", "n3"),
        "term 3: led by n2 and by n3",
    ),
    "a server votes twice in a term; the first vote is on its disk (Raft §5.2)": (
        MajorityVote,
        [("vote", "n3", 2, "n1"), ("vote_granted", "n3", "n1", 2), ("vote_granted", "n3", "n2", 2)],
        ("n3",),
        "n3 votes for n2 in term 2, in which it voted for n1",
    ),
    "a vote of an earlier term elects a leader (Raft §5.2)": (
        MajorityVote,
        [("vote", "n1", 3, "n1"), ("vote", "n2", 2, "n1"), ("vote", "n3", 3, None), ("led", "n1", 3)],
        ("n1",),
        "n1 leads in term 3 with 1 of 3 votes on disk",
    ),
    "no disk shows votes, and those that were noted are for another one or another term": (
        MajorityVote,
        [
            *(("vote_granted", "n1", "n1", 3), ("vote_granted", "n2", "n1", 2)),
            *(("vote_granted", "n3", "n2", 3), ("led", "n1", 3)),
        ],
        ("n1",),
        "n1 leads in term 3 with 1 of 3 votes",
    ),
    "a term spreads in which nobody campaigned": (
        TermOrigin,
        [("term_seen", node, term) for term in (1, 2) for node in ("n1", "n2")],
        ("n1", "n2"),
        "n1 and n2 are in term 2, in which no server campaigned",
    ),
    "a deposed leader answers in the term of the next; its earlier answer was only late": (
        AnswerOrigin,
        [
            ("led", "n1", 1),
            ("led", "n2", 2),
            ("answered_client", "n1", 1, 0),
            ("answered_client", "n1", 2, 0),
        ],
        ("n1",),
        "n1 replied in term 2, which it never led",
    ),
    "a learner is elected": (
        MajorityVote,
        [
            ("membership", "n1", ("n2",), (), ("n1",)),
            ("vote", "n1", 3, "n1"),
            ("vote", "n2", 3, "n1"),
            ("led", "n1", 3),
        ],
        ("n1",),
        "n1 leads in term 3, but was never a voter",
    ),
    "half of the votes are no majority": (
        MajorityVote,
        [("membership", "n1", ("n1", "n2"), (), ()), ("vote", "n1", 3, "n1"), ("led", "n1", 3)],
        ("n1",),
        "n1 leads in term 3 with 1 of 2 votes on disk",
    ),
    "a majority of the new members votes, and none of the old ones (Raft §6)": (
        MajorityVote,
        [
            ("membership", "n1", ("n1",), ("n2", "n3"), ()),
            ("vote", "n1", 3, "n1"),
            ("service_led", "n1", 3),
        ],
        ("n1",),
        "n1 leads in term 3 with 0 of 2 votes on disk",
    ),
    "a process goes back to an earlier term (Raft §5.1)": (
        MonotoneTerm,
        [("term_seen", "n1", 4), ("term_seen", "n2", 1), ("term_seen", "n1", 3)],
        ("n1",),
        "n1 was in term 4, and then term 3",
    ),
    "a node leads a lower term, even after a restart: its majority accepts none (Raft §5.1, §5.2)": (
        MonotoneTerm,
        [("led", "n1", 4), ("crashed", "n1"), ("started", "n1", 1), ("led", "n1", 2)],
        ("n1",),
        "n1 led term 4, and then term 2",
    ),
    "a member of a service leads a lower term": (
        MonotoneTerm,
        [("service_led", "n2", 3), ("service_led", "n2", 2)],
        ("n2",),
        "n2 led term 3, and then term 2",
    ),
    "two holders of one lease (Gray and Cheriton, Leases, SOSP 1989)": (
        ExclusiveLeadership,
        [("led", "n1", 1), ("led", "n2", 2), ("followed", "n1", "expired")],
        ("n1", "n2"),
        "n1 (term 1) and n2 (term 2) both consider themselves leader",
    ),
    "a new holder gets a lower token than the one before (Chubby)": (
        TokenOrder,
        [("led", "n1", 7), ("followed", "n1", "expired"), ("led", "n2", 3)],
        ("n2", "n1"),
        "n2 leads with token 3 after n1 led with token 7",
    ),
    "a deposed leader still reads: n2 had answered in term 2 before n1 was asked (Raft §8)": (
        AnswerOrder,
        [("answered_client", "n2", 2, 1), ("answered_client", "n1", 1, 2)],
        ("n1",),
        "n1 replied in term 1 to a request made after a reply from term 2",
    ),
    "n2 is elected while n1 may still read without asking anybody (Ongaro 2014, §6.4.1)": (
        ReadLease,
        [("led", "n1", 1), ("lease", "n1", True), ("led", "n1", 1), ("led", "n2", 2)],
        ("n1", "n2"),
        "n2 can lead in term 2 during the read lease of n1 (term 1)",
    ),
    "n2 has a majority of the votes while n1 may still read: it may hear of them at once": (
        ReadLease,
        [
            *(("led", "n1", 1), ("lease", "n1", True)),
            *(("vote", "n2", 2, "n2"), ("vote_granted", "n3", "n2", 2)),
        ],
        ("n1", "n2"),
        "n2 can lead in term 2 during the read lease of n1 (term 1)",
    ),
    "an old leader still writes (Kleppmann); its further writes are the same incident": (
        StaleWrite,
        STALE + STALE[1:] * 5,
        ("r1", "n2", "n1"),
        "r1 accepted a write from n2 (term 1) after serving n1 (term 2)",
    ),
    "it does so in spite of a fence": (
        StaleWrite,
        FENCED,
        ("r1", "n2", "n1"),
        "r1 accepted a write from n2 (term 1) after serving n1 (term 2)",
    ),
    "a fence lets a lower token through (Kleppmann)": (
        Fencing,
        FENCED,
        ("r1", "n2"),
        "r1 is fenced at token 2 but accepted token 1 from n2",
    ),
    "a fenced resource forgot its term in a restart": (
        Fencing,
        [FENCED[0], ("crashed", "r1"), ("started", "r1", 1), FENCED[1]],
        ("r1", "n2"),
        "r1 is fenced at token 2 but accepted token 1 from n2",
    ),
}


@pytest.mark.parametrize("history", BROKEN)
def test_property_fires_on(history: str) -> None:
    """The violation is reported once, with the nodes involved and the evidence."""
    cls, events, nodes, evidence = BROKEN[history]

    assert replay((cls,), events) == [(cls.name, nodes, evidence)]


IN_ORDER: list[Event] = [
    ("store_write", "r1", "n3", 9, False, True),  # rejected: no damage, and not a term that was accepted
    ("store_write", "r1", "n1", 2, True, True),
    ("store_write", "r1", "n2", 1, False, True),
    ("store_write", "r1", "n1", 2, True, True),
    ("store_write", "r1", "n3", 2, True, True),  # the same term is not a lower one
    ("store_write", "r2", "n2", 1, True, True),  # another resource has its own history
]
LEGAL: dict[str, tuple[type[Invariant], list[Event]]] = {
    "two lead at once in different terms (Raft §5.2 bounds leaders per term only)": (
        ElectionSafety,
        [("led", "n1", 1), ("led", "n2", 2), ("followed", "n2", "x"), ("led", "n2", 2)],
    ),
    "a candidate that has lost records the winner as its vote": (
        MajorityVote,
        [
            *(("vote", "n1", 2, "n1"), ("vote", "n2", 2, "n1"), ("vote", "n3", 2, "n3")),
            *(("led", "n1", 2), ("vote_granted", "n3", "n1", 2)),
        ],
    ),
    "a leader did not note its own vote": (MajorityVote, [("vote_granted", "n2", "n1", 3), ("led", "n1", 3)]),
    "a term is from before the run, and the next one from a campaign": (
        TermOrigin,
        [
            *(("term_seen", "n1", 4), ("term_seen", "n2", 0), ("term_seen", "n2", 4)),
            *(("term_seen", "n2", 5), ("campaigned", "n2", 5), ("term_seen", "n1", 5)),
        ],
    ),
    "a restart forgets a term that was not durable (Raft Figure 2)": (
        MonotoneTerm,
        [
            ("term_seen", "n1", 4),
            ("crashed", "n1"),
            ("started", "n1", 1),
            ("term_seen", "n1", 3),
            ("term_seen", "n1", 3),
        ],
    ),
    "n1 had been asked before n2 answered: its answer may come from the time before": (
        AnswerOrder,
        [("answered_client", "n2", 2, 1), ("answered_client", "n1", 1, 1)],
    ),
    "the first holder had given up its lease": (
        ExclusiveLeadership,
        [("led", "n1", 1), ("led", "n1", 1), ("followed", "n1", "expired"), ("led", "n2", 2)],
    ),
    "a voter has gone on to a later term, and another one repeats its vote": (
        MajorityVote,
        [
            ("vote", "n1", 3, "n1"),
            ("vote", "n2", 4, "n3"),
            ("vote_granted", "n2", "n3", 4),
            ("vote", "n3", 4, None),
            ("vote_granted", "n3", "n3", 4),
            ("led", "n1", 3),
        ],
    ),
    "a server votes in a new term, and its disk has the vote of the last one": (
        MajorityVote,
        [("vote", "n3", 2, "n1"), ("vote_granted", "n3", "n2", 3)],
    ),
    "who leads keeps no votes": (MajorityVote, [("led", "c1", 3)]),
    "the read lease of the old leader was over, or it had died": (
        ReadLease,
        [
            ("led", "n1", 1),
            ("lease", "n1", True),
            ("lease", "n1", False),
            ("led", "n2", 2),
            ("lease", "n2", True),
            ("crashed", "n2"),
            ("led", "n3", 3),
        ],
    ),
    "n2 has one vote more, and no majority": (
        ReadLease,
        [("led", "n1", 1), ("lease", "n1", True), ("vote", "n2", 1, "n2"), ("vote_granted", "n3", "n2", 2)],
    ),
    "n2 is elected late, in a term that is over": (
        ReadLease,
        [("led", "n1", 3), ("lease", "n1", True), ("led", "n2", 2)],
    ),
    "who leads is no server: the lease is that of the service": (
        ReadLease,
        [("service_led", "n1", 1), ("lease", "n1", True), ("led", "c1", 2)],
    ),
    "the first holder had died": (
        ExclusiveLeadership,
        [("led", "n1", 1), ("led", "n1", 1), ("crashed", "n1"), ("led", "n2", 2)],
    ),
    "no stale effect was accepted": (StaleWrite, IN_ORDER),
    "a fence did its work": (Fencing, IN_ORDER),
    "a resource does not fence": (Fencing, STALE),
}


@pytest.mark.parametrize("history", LEGAL)
def test_property_stays_quiet_when(history: str) -> None:
    """What looks wrong and is legal must not be reported."""
    cls, events = LEGAL[history]

    assert replay((cls,), events) == []


def test_election_safety_remembers_a_bounded_number_of_terms() -> None:
    """Memory does not grow with the number of elections, and the newest terms are the ones kept."""
    run = Replay((ElectionSafety,))

    for term in range(RETAINED_MAX + 500):
        run.event("led", "n1", term)
    run.event("led", "n2", RETAINED_MAX + 499)

    (invariant,) = run.invariants
    assert isinstance(invariant, ElectionSafety)
    assert len(invariant.leaders) == RETAINED_MAX
    assert [nodes for _, nodes, _ in run.violations] == [("n1", "n2")]


def test_a_leader_that_resumes_its_term_needs_no_votes_of_the_new_members() -> None:
    events: list[Event] = [
        *(("vote", "n1", 3, "n1"), ("vote", "n2", 3, "n1"), ("led", "n1", 3)),
        *(("membership", "n1", ("n1", "n3"), (), ()), ("followed", "n1", "stepped down"), ("led", "n1", 3)),
    ]

    assert replay((MajorityVote,), events) == []
