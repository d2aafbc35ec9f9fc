"""When there was an effective leader, a stale leader or split brain, on synthetic runs."""

import pytest

from analysis.measures.facts import Facts
from analysis.measures.timeline import build_timeline, overlap_ns, total_ns
from protocols.quorum_rules import QuorumRules
from sim.trace.records import (
    BecameLeader,
    LinksCut,
    LinksHealed,
    LostLeadership,
    Paused,
    ReadyToServe,
    Record,
    Resumed,
    RunEnded,
    Started,
    WriteStalled,
)
from tests.support.synthetic_runs import END, TO_ELECT, crash, isolation, recorded, run

SERVICE: list[Record] = [BecameLeader(5, "a", 1), ReadyToServe(8, "a", 1)]


def split(records: list[Record]) -> list[tuple[int, int]]:
    return [(incident.from_ns, incident.to_ns) for incident in Facts(run(records)).split_brain]


def gaps(*events: Record) -> list[tuple[int, int]]:
    """Return when the system was missing after a came into service at 8."""
    first, *others = build_timeline(recorded(*SERVICE, *events)).gaps
    assert first == (0, 8)
    return others


def test_service_begins_with_the_first_commit_and_leadership_with_belief() -> None:
    """A node leads from 5 and serves from 8 to the end, so the only gaps are at the start."""
    line = build_timeline(recorded(*SERVICE))

    assert (line.gaps, line.unclaimed, line.intervals(lambda moment: moment.can_elect)) == (
        [(0, 8)],
        [(0, 5)],
        [(0, END)],
    )


def test_a_run_without_a_leader_is_one_outage() -> None:
    """From the start to the end, no leader is effective and no node considers itself leader."""
    line = build_timeline(recorded())

    assert (line.gaps, line.unclaimed) == ([(0, END)], [(0, END)])


def test_a_new_term_has_to_serve_first() -> None:
    """Having served in a term before does not help."""
    assert gaps(BecameLeader(20, "a", 2), ReadyToServe(23, "a", 2)) == [(20, 23)]


def test_crash_pause_and_partition_of_the_leader_end_service() -> None:
    """The gap lasts until the leader is back, or another one serves."""
    successor: list[Record] = [BecameLeader(25, "b", 2), ReadyToServe(27, "b", 2)]

    assert gaps(*crash(20, "a", 1), *successor) == [(20, 27)]
    assert gaps(Paused(20, "a"), Resumed(24, "a")) == [(20, 24)]
    assert gaps(LinksCut(20, isolation("a")), LinksHealed(24, isolation("a"))) == [(20, 24)]
    assert gaps(LinksCut(20, isolation("a")), *successor, LinksHealed(40, isolation("a"))) == [(20, 27)]


def test_a_paused_leader_leaves_the_leadership_unclaimed() -> None:
    """Only a running node counts as claiming the leadership."""
    line = build_timeline(recorded(*SERVICE, Paused(20, "a"), Resumed(24, "a")))

    assert line.unclaimed == [(0, 5), (20, 24)]


def test_a_leader_without_a_majority_of_running_servers_does_not_serve() -> None:
    """It leads, but nothing commits; and no quorum exists anywhere."""
    line = build_timeline(recorded(*SERVICE, *crash(20, "b"), *crash(21, "c"), Started(30, "c", 1)))

    assert line.gaps == [(0, 8), (21, 30)]
    assert line.unclaimed == [(0, 5)]
    assert line.intervals(lambda moment: moment.can_elect) == [(0, 21), (30, END)]


def test_a_stall_counts_from_when_the_command_was_issued() -> None:
    """Two overlapping stalls are one outage."""
    assert gaps(WriteStalled(30, "a", 1, 22, 30)) == [(22, 30)]
    assert gaps(WriteStalled(30, "a", 1, 22, 30), WriteStalled(34, "a", 1, 28, 34)) == [(22, 34)]


def test_a_stall_counts_against_its_leader_only() -> None:
    """a, cut off, hangs on a command while b serves."""
    events: list[Record] = [LinksCut(20, isolation("a")), BecameLeader(25, "b", 2), ReadyToServe(27, "b", 2)]

    assert gaps(*events, WriteStalled(END, "a", 1, 21, END)) == [(20, 27)]


def test_a_stall_ends_when_its_client_gives_up() -> None:
    """It is recorded only at 60, when a later write is confirmed."""
    stall = WriteStalled(60, "a", 1, 22, 30)
    stopped = [*recorded(*SERVICE, stall)[:-1], RunEnded(70, "stop_when")]

    assert gaps(stall) == build_timeline(stopped).gaps[1:] == [(22, 30)]


@pytest.mark.parametrize(("reason", "served"), [("duration", 1), ("no leader", 0)])
def test_the_end_of_the_run_does_not_end_a_stall_unless_a_leader_was_effective(
    reason: str, served: int
) -> None:
    records = recorded(*SERVICE, WriteStalled(END, "a", 1, 90, END))[:-1]

    assert build_timeline([*records, RunEnded(END, reason)]).moments[-1].served == served


def test_a_fenced_store_shuts_out_the_old_leader_once_its_successor_is_effective() -> None:
    """a leads from 5 on, and b from 25 to its crash at 40. With a store, neither waits for a commit."""
    events = [*SERVICE, BecameLeader(25, "b", 2), ReadyToServe(27, "b", 2), *crash(40, "b", 2)]

    assert build_timeline(recorded(*events, resources="r")).gaps == [(0, 5)]
    assert build_timeline(recorded(*events, resources="r", fenced=True)).gaps == [(0, 5), (40, END)]


def test_what_is_over_within_an_instant_takes_no_time() -> None:
    """A hand-over and a healed-and-cut link at one instant."""
    assert gaps(LostLeadership(20, "a", 1, "x"), BecameLeader(20, "b", 2), ReadyToServe(20, "b", 2)) == []
    assert gaps(LinksCut(20, isolation("a")), LinksHealed(20, isolation("a"))) == []


def test_a_leader_that_is_no_server_needs_a_resource_and_nobody_else() -> None:
    """x holds a lease, and is cut off from every server. Without a resource, that leaves it all alone."""
    events = [
        BecameLeader(5, "x", 1),
        ReadyToServe(8, "x", 1),
        LinksCut(20, isolation("x", "abc")),
        LinksCut(30, isolation("x", "r")),
        LinksHealed(40, isolation("x", "r")),
        *crash(50, "r"),
    ]

    def missing(*resources: str) -> list[tuple[int, int]]:
        return build_timeline(recorded(*events, contenders=("x",), resources=resources)).gaps

    assert missing() == [(0, 8), (20, END)]
    assert missing("r") == [(0, 5), (30, 40), (50, END)]


def test_a_contender_could_lead_while_it_reaches_a_service_with_a_quorum() -> None:
    """x reaches one server of three, which has a quorum until c is gone too."""
    events = [LinksCut(20, isolation("x", "bc")), *crash(30, "b"), *crash(40, "c"), Paused(50, "x")]

    def quorum(rules: QuorumRules) -> list[tuple[int, int]]:
        return build_timeline(recorded(*events, contenders=("x",), rules=rules)).intervals(
            lambda moment: moment.can_elect
        )

    assert quorum(TO_ELECT) == [(0, 40)]


def test_intervals_are_summed_and_clipped() -> None:
    """Overlaps of each gap with several intervals; ends that touch do not overlap."""
    intervals = [(2, 4), (6, 12), (15, 35), (40, 50)]

    assert [overlap_ns(intervals, *gap) for gap in [(0, 10), (10, 20), (30, 40), (30, 20)]] == [6, 7, 5, 0]
    assert overlap_ns([], 0, 10) == 0
    assert total_ns([(0, 3), (5, 9)]) == 7


OVERLAP: list[Record] = [
    Paused(20, "a"),
    BecameLeader(25, "b", 2),
    ReadyToServe(27, "b", 2),
    Resumed(40, "a"),
    LostLeadership(60, "a", 1, "lost"),
]


def test_split_brain_needs_two_running_leaders_that_act_alone() -> None:
    """A leader that needs a quorum is only stale, unless the workload writes to a store."""
    consensus = build_timeline(recorded(*SERVICE, *OVERLAP))

    assert (split(recorded(*SERVICE, *OVERLAP)), consensus.stale_leader) == ([], [(25, 60)])
    assert split(recorded(*SERVICE, *OVERLAP, resources=["r"])) == [(40, 60)]
    assert split(recorded(*SERVICE, *OVERLAP, rules=TO_ELECT)) == [(40, 60)]


def test_two_leaders_in_one_term_are_split_brain_in_any_protocol() -> None:
    """Both can commit."""
    assert split(recorded(*SERVICE, BecameLeader(20, "b", 1))) == [(20, END)]


def test_a_leader_stays_stale_when_its_successor_fails() -> None:
    """It was replaced all the same."""
    assert build_timeline(recorded(*SERVICE, BecameLeader(20, "b", 2), *crash(30, "b", 2))).stale_leader == [
        (20, END)
    ]


def test_a_leader_loses_its_quorum_to_its_successor() -> None:
    """No link of a is cut, but a majority has voted for b."""
    assert gaps(BecameLeader(20, "b", 2), ReadyToServe(23, "b", 2)) == [(20, 23)]
