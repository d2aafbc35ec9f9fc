"""How faults of a process differ from faults of its machine, as the peers of its connections see them."""

from typing import Any

import pytest

from leadersim.errors import ScenarioError
from protocols.api import MS
from protocols.common.tcp import Connection, Connections
from sim.cluster.cluster import Cluster
from sim.trace.records import Crashed, FaultStarted, Paused
from tests.support.faults import at, of, world
from tests.support.short_scenarios import run_with_short_timeout


class Ends:
    """An extra program on each of n1 and n2, beside ZooKeeper servers that are never addressed."""

    def __init__(self, faults: list[dict[str, Any]]) -> None:
        self.cluster = cluster = world(faults, protocol="zookeeper")
        self.seen: list[tuple[int, str, Any]] = []
        self.first, self.second = cluster.contenders[:2]
        self.stacks = {name: self._stack(name) for name in (self.first, self.second)}

    def _stack(self, name: str) -> Connections:
        node = self.cluster.nodes[name]
        assert node.host is not None
        for timer in node.host._timers.values():  # silence the process that was there
            timer.cancel()
        node.tcp.power_off()
        return Connections(
            node.host, lambda _, payload: self._note(name, payload), lambda _: self._note(name, "closed")
        )

    def _note(self, name: str, what: Any) -> None:
        self.seen.append((self.cluster.now // MS, name, what))

    def at(self, time_ms: int) -> Cluster:
        return at(self.cluster, time_ms)

    def open(self) -> Connection:
        return self.stacks[self.first].open(self.second)


FIRST, SECOND = world(protocol="zookeeper").contenders[:2]


@pytest.mark.parametrize(("fault", "answers"), [("pause", True), ("freeze", False)])
def test_only_the_kernel_of_a_paused_process_accepts_and_acknowledges(fault: str, answers: bool) -> None:
    ends = Ends([{"at": "1s", fault: SECOND, "for": "5s"}])
    ends.at(1100)
    connection = ends.open()
    connection.send("a")
    connection.send("b")

    ends.at(5999)
    assert connection.opened == answers
    assert (not connection.unacknowledged) == answers
    assert ends.seen == []
    assert [record.frozen for record in of(ends.cluster, Paused)] == [not answers]
    ends.at(9000)
    assert [(name, what) for _, name, what in ends.seen] == [(SECOND, "a"), (SECOND, "b")]


@pytest.mark.parametrize(
    ("fault", "arrives_ms"), [("pause", range(1200, 1210)), ("freeze", range(6000, 6010))]
)
def test_only_the_kernel_of_a_paused_process_retransmits(fault: str, arrives_ms: range) -> None:
    """The segment is lost at 1000 ms, and Linux retransmits it after 200 ms."""
    cut = {"at": "900ms", "isolate": FIRST, "for": "150ms"}
    ends = Ends([cut, {"at": "1001ms", fault: FIRST, "for": "4999ms"}])
    connection = ends.open()
    ends.at(1000)
    connection.send("a")

    ends.at(9000)
    assert [(time_ms in arrives_ms, what) for time_ms, _, what in ends.seen] == [(True, "a")]


def test_the_kernel_answers_again_when_a_freeze_ends_during_a_pause() -> None:
    once = {"every": "1h", "first": "1s"}
    ends = Ends([{**once, "pause": SECOND, "for": "8s"}, {**once, "freeze": SECOND, "for": "2s"}])
    connection = ends.open()
    ends.at(1100)
    connection.send("a")

    ends.at(2999)
    assert len(connection.unacknowledged) == 1
    ends.at(3010)
    assert len(connection.unacknowledged) == 0
    assert ends.seen == []


@pytest.mark.parametrize(("fault", "noticed"), [("crash", True), ("power_off", False)])
def test_only_a_killed_process_closes_its_connections(fault: str, noticed: bool) -> None:
    ends = Ends([{"at": "1s", fault: SECOND}])
    connection = ends.open()

    ends.at(9000)
    assert connection.is_open is not noticed


@pytest.mark.parametrize(
    ("faults", "partition_s", "seen"),
    [
        ([{"at": "2s", "crash": FIRST}], 45, ["late", "closed"]),
        ([{"at": "2s", "crash": FIRST}], 60, []),
        ([], 60, ["late"]),
        ([{"at": "2s", "power_off": FIRST}], 8, []),
        ([{"at": "2s", "crash": FIRST}, {"at": "3s", "power_off": FIRST}], 8, []),
        (
            [{"at": "2s", "freeze": FIRST, "for": "9s"}, {"every": "1h", "first": "5s", "crash": FIRST}],
            8,
            ["late", "closed"],
        ),
    ],
)
def test_a_write_outlives_its_process_but_not_its_machine(
    faults: list[dict[str, Any]], partition_s: int, seen: list[str]
) -> None:
    """On Linux, the write of a dead process arrived after a partition of 45 s, but not after one of 60 s."""
    ends = Ends([{"at": "900ms", "isolate": FIRST, "for": f"{partition_s}s"}, *faults])
    connection = ends.open()
    ends.at(1000)
    connection.send("late")

    ends.at(120_000)
    assert [what for _, _, what in ends.seen] == seen


def test_a_process_that_dies_with_unread_data_discards_its_own() -> None:
    cut = {"at": "900ms", "isolate": FIRST, "for": "5s"}
    ends = Ends(
        [cut, {"at": "500ms", "pause": FIRST, "for": "9s"}, {"every": "1h", "first": "2s", "crash": FIRST}]
    )
    connection = ends.open()
    ends.at(600)
    next(iter(ends.stacks[SECOND])).send("unread")
    ends.at(1000)
    connection.send("late")

    ends.at(9000)
    assert ends.seen == []


@pytest.mark.parametrize(("dies", "seen"), [(False, ["saved", "closed"]), (True, ["closed"])])
def test_a_message_waits_for_the_disk_but_an_acknowledgement_does_not(dies: bool, seen: list[str]) -> None:
    """A message that did not wait could deliver a reply whose save was lost in the crash."""
    crash = [{"at": "2s", "crash": FIRST}] if dies else []
    ends = Ends([{"at": "500ms", "disk": {"of": FIRST, "stall": True}, "for": "3s"}, *crash])
    connection = ends.open()
    host = ends.at(1000).nodes[FIRST].host
    assert host is not None
    host.save("a record")
    connection.send("saved")
    (accepted,) = ends.stacks[SECOND]
    accepted.send("request")
    ends.at(1010)
    ends.stacks[FIRST].close(connection)

    assert not accepted.unacknowledged
    ends.at(9000)
    assert [what for _, name, what in ends.seen if name == SECOND] == seen


def test_a_machine_can_die_after_its_process() -> None:
    faults = [{"at": "1s", "crash": "n1"}, {"at": "2s", "power_off": "n1"}]

    assert not at(world(faults), 2001).nodes["n1"].host_up


def test_the_four_faults_are_named_differently() -> None:
    faults: list[dict[str, Any]] = [
        {"at": "1s", "crash": "n1"},
        {"at": "2s", "power_off": "n2"},
        {"at": "3s", "pause": "n3", "for": "1s"},
        {"at": "5s", "freeze": "n3", "for": "1s"},
    ]

    assert [(start.action, start.noun.split()[0]) for start in of(at(world(faults), 9000), FaultStarted)] == [
        ("crash", "process"),
        ("power_off", "machine"),
        ("pause", "process"),
        ("freeze", "machine"),
    ]


def test_a_reset_ends_a_connection_at_both_ends_and_no_process() -> None:
    ends = Ends([{"at": "1s", "reset_connections": FIRST}])
    ends.open()
    ends.at(1100)
    ends.open().send("again")

    ends.at(2000)
    assert [event[1:] for event in ends.seen] == [(FIRST, "closed"), (SECOND, "closed"), (SECOND, "again")]
    assert of(ends.cluster, Crashed) == []


def test_a_reset_that_finds_no_connection_says_so() -> None:
    ends = Ends([{"at": "1s", "reset_connections": FIRST, "to": "servers"}])
    connection = ends.open()

    assert [start.event for start in of(ends.at(2000), FaultStarted)] == [
        "n1 had no connection to s1, s2 and s3 to reset"
    ]
    assert connection.is_open


def test_a_reset_is_refused_for_a_model_without_connections() -> None:
    with pytest.raises(ScenarioError, match="no TCP connections in the model of bully"):
        world([{"at": "1s", "reset_connections": "leader"}], protocol="bully")


def test_the_connections_of_plain_raft_to_its_store_can_be_reset() -> None:
    result = run_with_short_timeout(
        "raft", "workload: external-store, faults: [{at: 1s, reset_connections: leader}]"
    )

    assert "were reset" in result.metrics.facts.of(FaultStarted)[0].event


@pytest.mark.parametrize(("clocks", "counted_s"), [({}, 9), ({"clocks": "run"}, 9), ({"clocks": "stop"}, 4)])
def test_a_frozen_machine_loses_time_only_if_its_clocks_stop(clocks: dict[str, str], counted_s: int) -> None:
    cluster = world([{"at": "1s", "freeze": "n1", "for": "5s", **clocks}])
    clock = at(cluster, 500).nodes["n1"].clock
    monotonic_ns = clock.now()
    wall_ns = clock.wall()

    at(cluster, 9500)

    assert clock.now() - monotonic_ns == clock.wall() - wall_ns == counted_s * 1000 * MS


def test_the_clocks_of_a_frozen_machine_start_again_when_it_is_reset() -> None:
    """They stand from 1 s to 3 s. The battery keeps the wall clock running from then on."""
    freeze = {"every": "1h", "first": "1s", "freeze": "n1", "clocks": "stop", "for": "7s"}
    cluster = world([freeze, {"every": "1h", "first": "3s", "power_off": "n1", "for": "1s"}])

    assert at(cluster, 6000).nodes["n1"].clock.error_ns() == -2000 * MS
