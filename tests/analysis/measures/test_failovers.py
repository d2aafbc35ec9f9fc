"""Every loss of the leader, on hand-made runs: which there are, what they are blamed on, and how they end."""

from __future__ import annotations

from analysis.measures.failovers import Failover, failovers
from sim.faults import FAULTS
from sim.trace.records import (
    FaultEnded,
    FaultStarted,
    Followed,
    Led,
    Paused,
    Record,
    Resumed,
    Served,
    Stalled,
    Started,
)
from tests.support.handmade_runs import BOUND, END, crash, recorded

SERVICE: list[Record] = [Led(5, "a", 1), Served(8, "a", 1)]
SUCCESSOR: list[Record] = [Led(25, "b", 2), Served(27, "b", 2)]


def struck(at_ns: int, action: str, *targets: str, number: int = 0) -> FaultStarted:
    """Return the beginning of a fault."""
    return FAULTS[action].start_record(at_ns, number, targets)


def lost(*events: Record) -> list[Failover]:
    """Return the losses after a came into service at 8."""
    return failovers(recorded(*SERVICE, *events))


def test_a_loss_lasts_from_the_last_working_leader_to_the_next() -> None:
    """Its election is over when the next leader thinks that it leads."""
    fault = struck(20, "crash", "a")

    assert lost(fault, *crash(20, "a", 1), *SUCCESSOR) == [
        Failover(20, 27, False, fault, "a", "b", election_ns=5, down_ns=7, recovery_ns=7)
    ]


def test_the_start_of_a_run_is_no_loss() -> None:
    """Nor is a run that never had a leader."""
    assert lost() == []
    assert failovers(recorded()) == []


def test_the_old_leader_may_come_back() -> None:
    """That is a loss like any other, without an election unless it had to win one."""
    (kept,) = lost(Paused(20, "a"), Resumed(30, "a"))
    (won,) = lost(*crash(20, "a", 1), Started(21, "a", 1), Led(24, "a", 2), Served(26, "a", 2))

    assert (kept.duration_ns, kept.same_leader, kept.election_ns) == (10, True, None)
    assert (won.old_leader, won.new_leader) == ("a", "a")


def test_a_loss_may_last_to_the_end_of_the_run() -> None:
    """Then no leader worked again. One may have been elected, which is what some runs are stopped at."""
    (nobody,) = lost(*crash(20, "a", 1))
    (elected,) = lost(*crash(20, "a", 1), Led(99, "b", 2))

    assert (nobody.to_ns, nobody.new_leader, nobody.election_ns, nobody.same_leader) == (
        END,
        None,
        None,
        False,
    )
    assert (elected.new_leader, elected.election_ns) == (None, 79)


def test_failovers_with_a_moment_of_service_between_them_are_one() -> None:
    """So a protocol whose leaders fail at once does not look fast. It is named after the first fault."""
    first, second = struck(20, "crash", "a"), struck(27 + BOUND - 1, "crash", "b", number=1)
    once = [first, *crash(20, "a", 1), Started(21, "a", 1), *SUCCESSOR]
    third: list[Record] = [Led(40, "c", 3), Served(41, "c", 3)]
    (loss,) = lost(*once, second, *crash(second.at_ns, "b", 2), *third)
    apart = lost(*once, *crash(27 + BOUND, "b", 2), *third)

    assert (loss.from_ns, loss.to_ns, loss.fault, loss.new_leader) == (20, 41, first, "c")
    assert (loss.election_ns, loss.down_ns) == (20, 7 + 10)
    assert [(each.from_ns, each.to_ns) for each in apart] == [(20, 27), (32, 41)]


def test_a_leader_that_gives_up_by_itself_or_on_order_is_a_planned_loss() -> None:
    """An order to somebody else, or one long ago, plans nothing."""
    steps_down = Followed(20, "a", 1, "higher_term")

    assert lost(Followed(20, "a", 1, "released"), *SUCCESSOR)[0].planned
    assert lost(struck(20 - BOUND, "transfer", "a"), steps_down, *SUCCESSOR)[0].planned
    assert not lost(struck(20 - BOUND, "transfer", "b"), steps_down, *SUCCESSOR)[0].planned
    assert not lost(struck(19 - BOUND, "transfer", "a"), steps_down, *SUCCESSOR)[0].planned
    assert not lost(steps_down, *SUCCESSOR)[0].planned


def test_only_a_fault_that_hit_the_leader_or_its_majority_is_blamed() -> None:
    """The newest of them; a follower that fails alone takes nothing from a leader."""
    steps_down = Followed(20, "a", 1, "no majority")
    disk, one, other = struck(12, "disk", "a"), struck(13, "crash", "b", number=1), struck(14, "crash", "c")

    assert lost(one, steps_down, *SUCCESSOR)[0].fault is None
    assert lost(disk, steps_down, *SUCCESSOR)[0].fault is disk
    assert lost(disk, one, other, steps_down, *SUCCESSOR)[0].fault is other
    assert lost(disk, FaultEnded(13, 0, "disk", ("a",)), steps_down, *SUCCESSOR)[0].fault is None


def test_a_write_may_be_under_way_when_the_fault_strikes() -> None:
    """Then the leader has not worked since a moment before the fault."""
    disk = struck(22, "disk", "a")
    (loss,) = lost(disk, Stalled(40, "a", 1, 20))

    assert (loss.from_ns, loss.to_ns, loss.fault) == (20, 40, disk)
