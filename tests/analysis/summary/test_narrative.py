"""What happened in a run, in sentences that a person would say."""

from __future__ import annotations

from analysis.summary.narrative import answer, events
from sim.faults import FAULTS
from sim.trace.records import (
    Crashed,
    Followed,
    Led,
    Paused,
    Record,
    Resumed,
    RunEnded,
    Served,
    WriteJudged,
)
from tests.support.cli_fakes import S, all_started, begun, leader_crash, result


def told(*happened: Record) -> tuple[list[str], list[tuple[str, str]]]:
    """Return the answer and the events of ten seconds in which n1 leads from 1 s."""
    records = [begun(), *all_started(), Led(1 * S, "n1", 1), Served(1 * S, "n1", 1), *happened]
    found = result([*records, RunEnded(10 * S, "duration")])
    return answer(found.metrics), [(event.what, event.effect) for event in events(found.metrics)]


def test_nothing_happened() -> None:
    """One sentence says it, and there is no event."""
    assert told() == (["The cluster had a leader after 1.0 s and never lost it."], [])


def test_no_leader_ever_worked() -> None:
    """Nothing was lost that never was."""
    assert answer(result([begun(), RunEnded(10 * S, "duration")]).metrics) == [
        "The cluster never had a working leader."
    ]


def test_leader_that_crashes_and_nobody_follows() -> None:
    """It crashed at 6 s; the run ended at 10 s."""
    crash = FAULTS["crash"].start_record(6 * S, 0, ("n1",))

    assert told(crash, Crashed(6 * S, "n1", "fault 0", True)) == (
        ["The cluster lost its leader once and had no leader again."],
        [("n1 was killed", "no working leader for 4.0 s, to the end of the run")],
    )


def test_same_leader_comes_back() -> None:
    """It was paused for 2 s, and nobody else led."""
    pause = FAULTS["pause"].start_record(6 * S, 0, ("n1",))

    assert told(pause, Paused(6 * S, "n1"), Resumed(8 * S, "n1")) == (
        ["The cluster lost its leader once and was back after 2.0 s."],
        [("n1 was paused", "no leader for 2.0 s, then n1 again")],
    )


def test_hand_over_is_no_loss() -> None:
    """It was ordered, and took 20 ms."""
    order = FAULTS["transfer"].start_record(6 * S, 0, ("n1",))
    new = 6 * S + 20_000_000

    assert told(order, Followed(6 * S, "n1", 1, "transfer"), Led(new, "n2", 2), Served(new, "n2", 2)) == (
        ["The leader handed over once, in 20 ms."],
        [("n1 handed over", "no leader for 20 ms, then n2")],
    )


def test_stale_writes_come_before_the_loss() -> None:
    """n1 wakes up at 5 s, after n2 took over, and writes from 5.1 s to 5.6 s."""
    pause = FAULTS["pause"].start_record(2 * S, 0, ("n1",))
    stale = [WriteJudged(at * S // 10, "r1", "n1", 1, True, 2) for at in (51, 56)]
    sentences, found = told(
        pause, Paused(2 * S, "n1"), Led(4 * S, "n2", 2), Served(4 * S, "n2", 2), Resumed(5 * S, "n1"), *stale
    )

    assert sentences == [
        "Split brain: two leaders wrote at the same time for 0.50 s, with 2 stale writes.",
        "The cluster lost its leader once and was back after 2.0 s.",
    ]
    assert found == [
        ("n1 was paused", "no leader for 2.0 s, then n2"),
        ("n1 resumed", "kept writing for 0.50 s beside n2"),
    ]


def test_process_that_dies_without_a_fault_is_named() -> None:
    """A disk that is full kills a process, for example."""
    assert [event.what for event in events(result(leader_crash()).metrics)] == ["n1 was killed"]
