"""What is measured of a run, on synthetic records."""

from collections.abc import Sequence
from typing import Any, Literal

import pytest

from analysis.measures.linearizability import NotLinearizable, check
from leadersim import Result, run
from protocols.api import MS
from sim.trace.client_stats import Costs, OperationTally
from sim.trace.records import (
    BecameLeader,
    Campaigned,
    Crashed,
    FaultEnded,
    FaultStarted,
    LeaderKnown,
    LostLeadership,
    Operation,
    Paused,
    Resumed,
    RunEnded,
    RunStarted,
    Started,
)
from tests.support.scenarios import scenario_file
from tests.support.synthetic_runs import assessed
from validation.calibration import measures

NODES = ("n1", "n2", "n3")


def result(*records: Any, reason: str = "stop_when", operations: Sequence[Operation] = ()) -> Result:
    """Return the result of a run with these trace events, which ends at one second."""
    ended = RunEnded(1000 * MS, reason)
    return Result([*records, ended], list(operations), OperationTally(MS), Costs(weigh=False), 0)


FIRST = BecameLeader(100 * MS, "n1", 1)
CRASH = Crashed(300 * MS, "n1", "crash", False)


@pytest.mark.parametrize(
    ("records", "expected"),
    [((), 1.0), ((FIRST,), 0.0), ((BecameLeader(5 * MS, "n2", 2),), 1.0)],
)
def test_a_split_vote_is_a_first_term_without_a_leader(records: tuple[Any, ...], expected: float) -> None:
    assert measures.split_vote_share(result(*records)) == expected


def test_the_elected_share_is_one_if_any_node_has_led() -> None:
    assert (measures.elected_share(result()), measures.elected_share(result(FIRST))) == (0.0, 1.0)


def test_the_stable_leader_is_the_last_one() -> None:
    """One that was deposed before does not count, nor does any that the end of the run cut off."""
    deposed = (FIRST, LostLeadership(110 * MS, "n1", 1, "higher_term"), BecameLeader(250 * MS, "n2", 2))

    assert measures.stable_leader_ms(result(*deposed)) == 250.0
    assert measures.stable_leader_ms(result(*deposed, reason="duration")) is None
    assert measures.stable_leader_ms(result()) is None


def test_heard_is_the_first_news_of_a_later_leader() -> None:
    """News of the old leader, which may still be in flight, and the new leader's own record do not count."""
    late = LeaderKnown(301 * MS, "n3", "n1", 1)
    own = LeaderKnown(400 * MS, "n2", "n2", 2)
    news = LeaderKnown(403 * MS, "n3", "n2", 2)

    assert measures.heard_ms(result(FIRST, CRASH, late, own, news)) == 103.0
    assert measures.heard_ms(result(FIRST, CRASH, late, own)) is None
    assert measures.heard_ms(result(FIRST, news)) is None


def test_two_leaders_are_measured_by_their_longest_overlap() -> None:
    started = RunStarted(0, "x", "raft", 1, 1000 * MS, NODES, NODES, (), (), MS)
    led = BecameLeader(10 * MS, "n1", 1), BecameLeader(100 * MS, "n2", 2)

    assert (
        measures.leader_overlap_ms(result(started, *led, LostLeadership(130 * MS, "n1", 1, "quorum_lost")))
        == 30.0
    )


# While links are cut ---------------------------------------------------------------------------------

CUT = FaultStarted(400 * MS, 0, "partition", ("n1", "n2"), "")
HEALED = FaultEnded(800 * MS, 0, "partition", ("n1", "n2"))


def test_elections_count_within_the_partition() -> None:
    """From the beginning to before the end; late ones are those of its second half."""
    leaders = [BecameLeader(at * MS, "n2", at) for at in (399, 400, 599, 600, 799, 800)]
    records = [*leaders[:1], CUT, *leaders[1:5], HEALED, leaders[5]]

    assert measures.elections(result(*records)) == 4.0
    assert measures.late_elections(result(*records)) == 2.0


def test_a_partition_for_good_ends_with_the_run() -> None:
    assert measures.elections(result(CUT, BecameLeader(900 * MS, "n2", 9))) == 1.0


@pytest.mark.parametrize(
    ("variant", "down"), [("plain", False), ("pre-vote", True), ("check-quorum", False), ("both", False)]
)
def test_outage_is_that_of_the_partition(variant: str, down: bool) -> None:
    """Quorum loss for 20 s."""
    share = measures.outage_share(run(scenario_file(f"partial/quorum-loss-{variant}")))

    assert 0 < share <= 1
    assert (share > 0.95) == down


def test_outages_at_the_start_and_after_the_heal_do_not_count() -> None:
    assert measures.outage_share(run(scenario_file("partial/chain-pre-vote"))) == 0.0
    assert measures.outage_share(run(scenario_file("partial/chain-check-quorum"))) == 0.0


# After each fault ------------------------------------------------------------------------------------

EACH = (measures.leader_ms, measures.step_down_ms, measures.overlap_ms, measures.several_campaigns_share)
FAULT = FaultStarted(100 * MS, 0, "pause", ("n1",), "")
PAUSE = FAULT, Paused(100 * MS, "n1")


def cluster(*records: Any, operations: Sequence[Operation] = ()) -> Result:
    """Return the result of three nodes that start at once, with these further trace events."""
    start = RunStarted(0, "trial", "raft", 0, 1000 * MS, NODES, NODES, (), (), 1000 * MS)
    return result(
        *assessed([start, *(Started(0, node, 0) for node in NODES), *records]), operations=operations
    )


def test_measures_begin_with_the_fault() -> None:
    """What was before it does not count, nor what the old leader does."""
    found = cluster(
        Campaigned(0, "n2", 1), BecameLeader(1, "n1", 1), *PAUSE, Campaigned(150 * MS, "n1", 2),
        Campaigned(160 * MS, "n2", 2), Campaigned(170 * MS, "n3", 3), BecameLeader(200 * MS, "n3", 3),
        LostLeadership(230 * MS, "n1", 1, "quorum_lost"), Campaigned(300 * MS, "n2", 4),
    )  # fmt: skip

    assert [each(found) for each in EACH] == [(100.0,), (130.0,), (30.0,), (1.0,)]


def test_trials_in_a_row_are_told_apart() -> None:
    """Each from its fault to the next one; who leads is carried on, and a fault without a leader is none."""
    early = FaultStarted(5, 0, "pause", (), "", missed=True)
    second = FaultStarted(900 * MS, 0, "pause", ("n3",), ""), Paused(900 * MS, "n3")
    found = cluster(
        early,
        BecameLeader(10, "n1", 1),
        *PAUSE,
        Campaigned(150 * MS, "n3", 2),
        BecameLeader(200 * MS, "n3", 2),
        Resumed(230 * MS, "n1"),
        LostLeadership(230 * MS, "n1", 1, "quorum_lost"),
        *second,
        LostLeadership(905 * MS, "n3", 2, "quorum_lost"),
        BecameLeader(950 * MS, "n2", 3),
    )

    assert [each(found) for each in EACH] == [(100.0, 50.0), (130.0, 5.0), (30.0, 0.0), (0.0, 0.0)]
    assert measures.last_leader_ms(found) == 50.0


def test_the_time_to_a_leader_is_none_if_no_leader_follows_the_fault() -> None:
    """No fault, nobody who led, nobody who leads after it."""
    assert measures.leader_ms(cluster(FIRST)) == ()
    assert measures.leader_ms(cluster(*PAUSE, BecameLeader(101 * MS, "n2", 1))) == ()
    stuck = cluster(BecameLeader(1, "n1", 1), *PAUSE)
    assert [each(stuck) for each in EACH] == [(None,)] * 4
    assert measures.last_leader_ms(stuck) is None


def put(node: str, at_ms: int = 110, command: tuple[Any, ...] = ("put", "k", 1)) -> Operation:
    """Return a command that a node acknowledged; "": nobody did."""
    outcome: Any = "ok" if node else "info"
    return Operation(at_ms * MS, at_ms * MS + 1, "c1", at_ms, command, outcome, None, 1, node, 1)


def test_writes_during_a_cut_count_if_the_old_leader_acknowledged_them() -> None:
    """Reads do not count, nor do writes begun outside the cut. Without any write the measure is undefined."""
    healed = FaultEnded(300 * MS, 0, "partition", ("n1",))
    records = [
        BecameLeader(1, "n1", 1),
        FAULT,
        BecameLeader(200 * MS, "n2", 2),
        healed,
        BecameLeader(400 * MS, "n1", 3),
    ]

    def writes(*operations: Operation) -> Any:
        return measures.acknowledged_writes(cluster(*records, operations=operations))

    others = put("n1", at_ms=99), put("n2"), put("n1", command=("get", "k")), put("n1", at_ms=450)
    assert writes(put(""), *others) == (0.0,)
    assert writes(put("n1"), put("n1", at_ms=120), *others) == (2.0,)
    assert writes(*others) == (None,)


# Stale reads -----------------------------------------------------------------------------------------


def write(value: int, begun: int, done: int, outcome: Literal["ok", "fail", "info"] = "ok") -> Operation:
    """Return a write of one key by the first client."""
    return Operation(begun, done, "c1", value, ("put", "k", value), outcome, None, 1, "n1", 1)


def read(value: int | None, begun: int, done: int) -> Operation:
    """Return a read of it by the other one."""
    return Operation(begun, done, "c2", begun, ("get", "k"), "ok", value, 1, "n1", 1)


def stale(*operations: Operation) -> bool:
    """Return whether any read is stale; such a history must not pass as linearizable."""
    found = bool(measures.stale_read_share(result(operations=operations)))
    if found:
        assert isinstance(check(operations), NotLinearizable)
    return found


def test_a_value_that_was_overwritten_is_stale() -> None:
    assert stale(write(1, 0, 10), write(2, 20, 30), read(1, 40, 50))
    assert stale(write(2, 20, 30), read(None, 40, 50))


def test_a_value_that_may_have_been_written_later_is_not_stale() -> None:
    """The writes overlap, the newer one was not acknowledged yet, or the older one may still take effect."""
    assert not stale(write(1, 0, 25), write(2, 20, 30), read(1, 40, 50))
    assert not stale(write(1, 0, 10), write(2, 20, 45), read(1, 40, 50))
    assert not stale(write(1, 0, -1, "info"), write(2, 20, 30), read(1, 40, 50))
    assert not stale(write(1, 0, 10), write(2, 20, 30, "info"), read(1, 40, 50))
    assert not stale(write(1, 0, 10), write(2, 20, 30), read(2, 40, 50))


def test_a_value_that_was_written_twice_is_as_new_as_the_later_write() -> None:
    assert not stale(write(1, 0, 10), write(2, 20, 30), write(1, 32, 36), read(1, 40, 50))
