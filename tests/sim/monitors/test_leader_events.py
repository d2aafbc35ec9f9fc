"""A protocol's events are translated into the trace events that the analysis needs."""

from dataclasses import replace
from functools import partial
from typing import Any

import pytest

from protocols.api import MS, Entry
from sim.monitors.leader_events import LeaderEvents
from sim.nodes.terms import Terms
from sim.trace.records import Campaigned, FirstAnswerReceived, LeaderKnown, ReadyToServe, WriteStalled
from tests.support.invariant_replay import ListLog
from tests.support.world import S, World

BOUND = 100 * MS
KINDS = (Campaigned, LeaderKnown, ReadyToServe, FirstAnswerReceived, WriteStalled)


class Play:
    """Nodes that say what a protocol would say, at a millisecond."""

    def __init__(self) -> None:
        self.world = World(3, client_timeout_ns=BOUND)
        self.world.on_start = lambda probe: setattr(probe, "log", ListLog())

    def at(self, ms: int, node: str, kind: str, *values: object) -> None:
        """Let a node report something."""
        self.world.at(ms * MS, lambda: self._say(node, kind, *values))

    def _say(self, node: str, kind: str, *values: object) -> None:
        host = self.world.probes[node].host
        if kind in ("lead", "follow"):
            getattr(host, kind)(*values)
        elif kind == "append":
            host.note("appended", values[0], 1, (Entry(1, None),))
        else:
            host.note(kind, *values)

    def trace_events(self) -> list[object]:
        """Return what the watch wrote, after the end of the run."""
        self.world.run(S)
        self.world.cluster.leader_events.finish()
        return self.world.trace_events(*KINDS)


def test_candidacies_and_known_leaders_become_trace_events() -> None:
    play = Play()
    play.at(1, "n1", "campaigned", 4)
    play.at(2, "n2", "leader_known", "n1", 4)

    assert [Campaigned(MS, "n1", 4), LeaderKnown(2 * MS, "n2", "n1", 4)] == play.trace_events()


def test_the_first_commit_of_a_leader_is_its_service() -> None:
    """One for each term; a follower's commit is none, nor one of a leader of the past or another term."""
    play = Play()
    play.at(1, "n1", "lead", 1)
    play.at(2, "n2", "committed", 1, 1)
    play.at(2, "n1", "committed", 1, 7)
    play.at(3, "n1", "committed", 1, 1)
    play.at(4, "n1", "committed", 2, 1)
    play.at(5, "n2", "lead", 2)
    play.at(6, "n1", "committed", 3, 1)
    play.at(7, "n2", "committed", 3, 2)

    assert [ReadyToServe(3 * MS, "n1", 1), ReadyToServe(7 * MS, "n2", 2)] == play.trace_events()


def test_a_command_that_commits_late_is_a_stall() -> None:
    """Later than the bound, not at it; written when it commits, with its beginning."""
    play = Play()
    play.at(0, "n1", "lead", 1)
    play.at(0, "n1", "append", 0)
    play.at(100, "n1", "committed", 1, 1)
    play.at(200, "n1", "append", 1)
    play.at(250, "n1", "append", 2)
    play.at(301, "n1", "committed", 2, 1)
    play.at(351, "n1", "committed", 3, 1)

    stalls = [
        WriteStalled(301 * MS, "n1", 1, 200 * MS, 301 * MS),
        WriteStalled(351 * MS, "n1", 1, 250 * MS, 351 * MS),
    ]
    assert [ReadyToServe(100 * MS, "n1", 1), *stalls] == play.trace_events()


def test_a_commit_of_several_commands_is_one_stall() -> None:
    """The stall begins when the oldest of the commands was issued."""
    play = Play()
    play.at(0, "n1", "lead", 1)
    for ms in (10, 20, 30):
        play.at(ms, "n1", "append", ms // 10 - 1)
    play.at(500, "n1", "committed", 3, 1)

    assert [
        ReadyToServe(500 * MS, "n1", 1),
        WriteStalled(500 * MS, "n1", 1, 10 * MS, 500 * MS),
    ] == play.trace_events()


def test_what_waits_at_the_end_of_the_run_is_a_stall_if_it_waited_long_enough() -> None:
    """The run ends at 1 s."""
    for issued_ms, expected in ((899, [WriteStalled(S, "n1", 1, 899 * MS, S)]), (900, []), (950, [])):
        play = Play()
        play.at(0, "n1", "lead", 1)
        play.at(issued_ms, "n1", "append", 0)
        assert expected == play.trace_events()


def test_what_an_old_leader_never_committed_is_a_stall() -> None:
    """Even a short wait counts, from the oldest pending write on. The next leader is watched afresh."""
    play = Play()
    play.at(0, "n1", "lead", 1)
    play.at(10, "n1", "append", 0)
    play.at(20, "n1", "follow", "higher term")
    play.at(500, "n1", "committed", 1, 1)
    play.at(600, "n2", "lead", 2)
    play.at(610, "n2", "append", 1)
    play.at(800, "n2", "committed", 2, 2)

    stalls = [
        WriteStalled(20 * MS, "n1", 1, 10 * MS, 20 * MS),
        WriteStalled(800 * MS, "n2", 2, 610 * MS, 800 * MS),
    ]
    assert [stalls[0], ReadyToServe(800 * MS, "n2", 2), stalls[1]] == play.trace_events()


def test_what_a_crashed_leader_had_not_committed_is_no_stall() -> None:
    """Service ends with the crash, and not before."""
    play = Play()
    play.at(0, "n1", "lead", 1)
    play.at(10, "n1", "append", 0)
    play.world.at(20 * MS, play.world.node("n1").crash)

    assert play.trace_events() == []


def test_a_leader_of_a_higher_term_takes_the_place_of_one_that_does_not_know_yet() -> None:
    """The writes of the old leader, which still thinks it leads, wait until it steps down."""
    play = Play()
    play.at(0, "n1", "lead", 1)
    play.at(10, "n1", "append", 0)
    play.at(20, "n2", "lead", 2)
    play.at(30, "n1", "append", 1)
    play.at(40, "n2", "append", 0)
    play.at(50, "n2", "committed", 1, 2)
    play.at(900, "n1", "follow", "higher term")

    assert [
        ReadyToServe(50 * MS, "n2", 2),
        WriteStalled(900 * MS, "n1", 1, 10 * MS, 900 * MS),
    ] == play.trace_events()


def test_a_leader_of_a_lower_term_takes_nobodys_place() -> None:
    """One that wakes up late and believes: the newer one is watched still."""
    play = Play()
    play.at(0, "n2", "lead", 2)
    play.at(10, "n2", "append", 0)
    play.at(20, "n1", "lead", 1)
    play.at(300, "n2", "committed", 1, 2)

    assert play.trace_events() == [
        ReadyToServe(300 * MS, "n2", 2),
        WriteStalled(300 * MS, "n2", 2, 10 * MS, 300 * MS),
    ]


def test_a_replaced_leader_that_never_steps_down_stalls_until_the_end() -> None:
    """The run ends at 1 s."""
    play = Play()
    play.at(0, "n1", "lead", 1)
    play.at(10, "n1", "append", 0)
    play.at(20, "n2", "lead", 2)

    assert play.trace_events() == [WriteStalled(S, "n1", 1, 10 * MS, S)]


def test_a_lease_holder_serves_in_a_term_that_came_before() -> None:
    """A lock service that lost its table counts from 1 again: each node serves once in each term."""
    play = Play()
    play.world.on_start = lambda probe: None
    for ms, node, term in ((1, "n1", 2), (2, "n2", 1), (3, "n3", 1)):
        play.at(ms, node, "lead", term)

    served = [ReadyToServe(1 * MS, "n1", 2), ReadyToServe(2 * MS, "n2", 1), ReadyToServe(3 * MS, "n3", 1)]
    assert served == play.trace_events()


def test_the_first_success_of_any_client_from_a_term_is_an_answer() -> None:
    """One for each term, and none for a term that is over."""
    play = Play()
    watch = play.world.cluster.leader_events
    for ms, client, term in ((1, "c1", 1), (2, "c2", 1), (3, "c2", 3), (4, "c1", 2)):
        answer = (client, f"n{term}", term)
        play.world.at(ms * MS, lambda answer=answer: watch.on_answered(*answer))  # type: ignore[misc]

    assert [
        FirstAnswerReceived(MS, "c1", "n1", 1),
        FirstAnswerReceived(3 * MS, "c2", "n3", 3),
    ] == play.trace_events()


# Requests to a store -----------------------------------------------------------------------------


def stalls_ms(*steps: tuple[Any, ...]) -> list[tuple[int, int]]:
    """Return the stalls of n1, which leads from 0 to the end at 1 s and has a store.

    Each step is a time in milliseconds, a method of `LeaderEvents`, and its arguments after the node.
    """
    world = World(3)
    group = replace(world.cluster.group, resources=("r1",))
    watch = LeaderEvents(world.cluster.trace, world.cluster.nodes, BOUND, group, Terms())
    for ms, method, *values in ((0, "led", 1), *steps):
        world.at(ms * MS, partial(getattr(watch, f"on_{method}"), "n1", *values))
    world.run(S)
    watch.finish()
    return [(stall.since_ns // MS, stall.until_ns // MS) for stall in world.trace_events(WriteStalled)]


def request(ms: int, number: int, patience_ms: int | None = None) -> tuple[Any, ...]:
    """Return the step of a request whose sender gives up after `patience_ms`."""
    return ms, "store_requested", number, 0, None if patience_ms is None else patience_ms * MS


def confirm(ms: int, number: int) -> tuple[Any, ...]:
    """Return the step of a confirmation."""
    return ms, "store_confirmed", number


STEP_DOWN = (700, "followed", "lease lost")


@pytest.mark.parametrize(
    ("steps", "stalls"),
    [
        pytest.param([request(10, 1), confirm(110, 1)], [], id="confirmed in time"),
        pytest.param([request(10, 1), confirm(111, 1)], [(10, 111)], id="confirmed late"),
        pytest.param([request(10, 1), request(600, 2), confirm(610, 2)], [(10, 610)], id="never given up"),
        pytest.param([request(10, 1, 200), request(600, 2), confirm(610, 2)], [(10, 210)], id="given up"),
        pytest.param([request(10, 1, 100), request(600, 2), confirm(610, 2)], [], id="given up early"),
        pytest.param(
            [request(10, 1, 200), request(150, 2, 200), request(600, 3), confirm(610, 3)],
            [(10, 350)],
            id="the last of two gives up",
        ),
        pytest.param(
            [request(10, 1, 200), request(200, 2, 200), confirm(250, 2)], [(10, 250)], id="overlapping waits"
        ),
        pytest.param(
            [request(10, 1, 200), request(600, 2), confirm(750, 2)], [(10, 210), (600, 750)], id="two stalls"
        ),
        pytest.param(
            [(10, "store_requested_once", 1), request(600, 2), confirm(610, 2)], [(10, 110)], id="not retried"
        ),
        pytest.param([request(10, 1), request(20, 2), confirm(30, 1)], [(20, 1000)], id="a later one waits"),
        pytest.param([request(10, 1), confirm(20, 1), confirm(500, 1)], [], id="confirmed twice"),
        pytest.param([request(10, 1, 200), STEP_DOWN], [(10, 210)], id="given up before stepping down"),
        pytest.param([request(550, 1, 200), STEP_DOWN], [(550, 700)], id="waiting when stepping down"),
        pytest.param([request(650, 1, 200), STEP_DOWN], [], id="not overdue when stepping down"),
        pytest.param([request(10, 1, 200)], [(10, 1000)], id="nothing confirmed until the end"),
    ],
)
def test_a_stall_lasts_while_somebody_waits_for_the_store(
    steps: list[tuple[Any, ...]], stalls: list[tuple[int, int]]
) -> None:
    """The client timeout is 100 ms."""
    assert stalls_ms(*steps) == stalls
