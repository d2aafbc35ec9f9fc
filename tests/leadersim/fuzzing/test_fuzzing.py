"""The hunter finds a slip in a protocol that it has never seen, and makes its world small."""

from __future__ import annotations

import json
import re
from collections.abc import Container
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim import fuzzing
from leadersim.cli import status
from leadersim.fuzzing import search
from leadersim.fuzzing.generate import Worlds
from leadersim.fuzzing.oracle import Finding, hunted, patient, steps_of, trial
from leadersim.fuzzing.probe import rehearse
from leadersim.fuzzing.random_parameters import times_of
from leadersim.fuzzing.shrink import places, put, smallest, spared, without
from protocols import registry
from protocols.lease import lock_server
from protocols.lease.base import contenders
from protocols.raft import make_spec
from protocols.raft.server import Raft
from sim.errors import UserError
from sim.scenario import from_dict
from sim.schema.quantities import duration
from sim.trace.records import Crashed
from tests.support.faults import scenario
from tests.tools.corpus.alarms import FIRST, hunt_on
from tests.tools.corpus.bugs import corpus
from tests.tools.corpus.chance import ByChance


class HoldsOn(lock_server.LockContender):
    """The slip: a holder believes in its lease for a second more."""

    def _valid_until(self, sent: int) -> int:
        return super()._valid_until(sent) + 1_000_000_000


SLIP = replace(
    lock_server.SPEC, name="lock-with-a-slip", roles=(contenders(HoldsOn), lock_server.SPEC.roles[1])
)


def test_hunt_finds_a_slip_and_leaves_a_scenario_that_fails(tmp_path: Path) -> None:
    """Two hold the lock at once; the right lock server is not to blame."""
    found = leadersim.hunt("lock-with-a-slip", worlds=200)

    assert found
    assert "exclusive_leadership" in repr(found)
    assert len(found.scenario["faults"]) <= 2
    found.write(tmp_path / "slip.yaml")
    again = leadersim.run(tmp_path / "slip.yaml")
    assert {each.property for each in again.violations} == {"exclusive_leadership"}
    assert again.verdict.status == "fail"


class FailsAtStart(lock_server.LockContender):
    """A protocol that is not finished."""

    def start(self) -> None:
        raise ValueError("not written yet")


NOT_FINISHED = replace(
    SLIP, name="lock-not-finished", roles=(contenders(FailsAtStart), lock_server.SPEC.roles[1])
)


@pytest.fixture(autouse=True)
def _registered(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make both known, for these tests only."""
    for spec in (SLIP, NOT_FINISHED):
        monkeypatch.setitem(registry._registered, spec.name, spec)


def test_an_exception_in_the_protocol_is_a_find(
    capsys: pytest.CaptureFixture[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Hunt tells it, and explain too."""
    monkeypatch.chdir(tmp_path)

    assert status(["hunt", "lock-not-finished", "--jobs", "1"]) == 1
    assert "An exception in world 0:\n  ValueError: not written yet\n" in capsys.readouterr().out
    assert status(["explain", "hunt-lock-not-finished.yaml"]) == 0
    assert "this is a bug in lock-not-finished" in " ".join(capsys.readouterr().out.split())


class NeedsEverybody(Raft):
    """The slip: all voters must agree, and not only a majority."""

    def is_quorum(self, acks: Container[str]) -> bool:
        return all(voter in acks for voter in self.configuration.voters)


def test_a_cluster_that_misses_one_server_is_found_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """The first worlds of a hunt have the default settings, and one or two servers die for good."""
    spec = make_spec("needs-everybody", process=NeedsEverybody)
    monkeypatch.setitem(registry._registered, spec.name, spec)
    found = leadersim.hunt(spec.name, worlds=3)

    assert found.find is not None
    assert found.find.finding.property == "convergence"
    assert found.scenario["protocol"]["nodes"] == 3  # with fewer, nobody could be missed
    assert not leadersim.hunt("raft", worlds=3)


def test_same_seed_finds_the_same(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    """On the command line too, and with two processes, which take twenty worlds at a time."""
    code = status(["hunt", "lock-server", "--worlds", "21", "--jobs", "2", "--json"])
    side_by_side = json.loads(capsys.readouterr().out)
    alone = leadersim.hunt("lock-server", worlds=21)

    assert (code, side_by_side["found"], bool(alone)) == (0, None, False)
    assert (side_by_side["worlds"], side_by_side["elections"]) == (21, alone.tally.elections)


@pytest.mark.parametrize("protocol", ["raft", "kubernetes", "etcd", "zookeeper", "viewstamped-replication"])
def test_worlds_are_valid_and_follow_from_their_number(protocol: str) -> None:
    """Plain values that a file could hold; the same number draws the same world."""
    worlds, others = Worlds(protocol), Worlds(protocol)
    for number in range(12):
        world = json.loads(json.dumps(worlds.world(number)))
        assert from_dict(world).protocol.broken_rules == ()
        assert world == others.world(number)
    assert worlds.world(1) != worlds.world(2)


def test_some_worlds_are_left_to_chance() -> None:
    """In the others faults strike when something happens. Plain chance has none of these aids."""
    aimed, plain = Worlds("raft"), ByChance("raft").worlds()
    special = re.compile("'when'|'hold'|'bridge'|'ring'|'reorder'|'duplicate'|'steady'|'snapshot_")

    assert 10 < sum("'when'" in str(aimed.world(number)) for number in range(60)) < 50
    drawn = [plain.world(number) for number in range(60)]
    assert all(from_dict(world).protocol.broken_rules == () for world in drawn)
    assert not [world for world in drawn if special.search(str(world))]


def test_a_cluster_that_must_recover_has_a_network_and_disks_to_do_so() -> None:
    """Votes are saved long before an election is given up, and commands before the next ones come."""
    worlds = Worlds("raft")
    recovering = [world for world in map(worlds.world, range(200)) if "liveness" in world]
    assert {world["network"].get("loss", "0%") for world in recovering} == {"0%", "1%"}
    slow = [world for world in recovering if world["disk"] and "workload" in world]
    assert len(slow) > 10
    for world in slow:
        fsync = world["disk"]["fsync"]
        fsync_ns = duration(fsync if isinstance(fsync, str) else fsync["lognormal"]["median"])
        parameters = from_dict(world).protocol.parameters
        assert fsync_ns <= 0.1 * min(times_of(worlds.spec, parameters)) + 1000
        assert 60e9 / int(world["workload"]["rate"].removesuffix("/min")) > 4.5 * fsync_ns


def test_faults_are_aimed_at_what_the_settings_of_their_world_bring() -> None:
    """Nobody asks for pre-votes where that switch is off."""
    worlds = map(Worlds("raft").world, range(200))
    switched = [w["protocol"].get("pre_vote") for w in worlds if "'message': 'pre_vote" in str(w["faults"])]

    assert set(switched) == {True}


def test_a_world_is_the_same_without_those_before_it() -> None:
    """Though five share a census: a worker may begin in the middle of them."""
    in_order = list(map(Worlds("raft").world, range(5, 14)))

    assert Worlds("raft").world(13) == in_order[-1]


def test_a_hunt_that_runs_out_of_time_leaves_no_gap(monkeypatch: pytest.MonkeyPatch) -> None:
    """Else `--from` would pass over worlds: a later block may get further than one that was cut short."""
    parts = [(None, search.Tally(worlds=count)) for count in (search.BLOCK, 3, 9)]
    monkeypatch.setattr(search, "_side_by_side", lambda work, jobs: iter(parts))

    assert leadersim.hunt("raft", seconds=1, jobs=2).tally.worlds == search.BLOCK + 3


def test_minutes_without_an_alarm_add_up_and_stop_at_one(tmp_path: Path) -> None:
    """The protocol that is not finished fails in every world."""
    table = tmp_path / "alarms.md"
    table.write_text("| bully | 2.0 | 70 | 0 |\n| lock-not-finished | 0.0 | 7 | 0 |\n")

    assert hunt_on(table, "bully", 0.5, 1) == ""
    assert hunt_on(table, "lock-not-finished", 5, 1).endswith(f"--from {FIRST + 7}")
    clean, stopped = (int(row.split("|")[3]) for row in table.read_text().splitlines())
    assert clean > 70
    assert stopped == 7


def test_settings_that_are_kept_do_not_change() -> None:
    """And one that does not exist is refused."""
    worlds = Worlds("raft", keep=("nodes", "reads"))
    drawn = [worlds.world(number)["protocol"] for number in range(40)]

    assert not any({"nodes", "reads"} & protocol.keys() for protocol in drawn)
    assert any("pre_vote" in protocol for protocol in drawn)
    with pytest.raises(UserError, match="raft has no setting 'nods'"):
        leadersim.hunt("raft", worlds=1, keep=["nods"])


def test_a_hunt_goes_on_with_the_options_that_it_had(capsys: pytest.CaptureFixture[str]) -> None:
    options = ["--keep", "nodes,ttl", "--ignore", "token_order"]

    assert status(["hunt", "lock-server", "--worlds", "2", "--jobs", "1", *options]) == 0
    assert capsys.readouterr().out.endswith(f"leadersim hunt lock-server {' '.join(options)} --from 2\n")


def test_a_property_to_ignore_must_exist() -> None:
    """Else a slip of the keyboard would be found out after the whole hunt."""
    with pytest.raises(UserError, match="no property 'majorityvote'; did you mean 'majority_vote'"):
        leadersim.hunt("raft", worlds=1, ignore=["majorityvote"])
    assert not leadersim.hunt("raft", worlds=1, ignore=["majority_vote", "exception"])


def test_a_node_that_is_there_once_or_not_at_all_is_tried() -> None:
    """The database of `database-row` has one standby at most, and by default none."""
    worlds = Worlds("database-row")
    drawn = {worlds.world(number)["protocol"].get("replicas", 0) for number in range(20)}

    assert drawn == {0, 1}


def test_order_of_commands_is_checked_where_a_scenario_speaks_of_it() -> None:
    """etcd's lease reads: a leader that is cut off answers with what others have replaced."""
    expected = "detail.violations.linearizability"
    stale = leadersim.run("stale-lease-read", overrides=[f"expect={{{expected}: 0}}"])
    safe = leadersim.run("stale-lease-read", overrides=[f"expect={{{expected}: 0}}", "protocol.reads=log"])

    assert (stale.verdict.status, safe.verdict.status) == ("fail", "pass")
    assert "fits no order" in stale.verdict.reasons[0]
    assert leadersim.run("stale-lease-read").violations == []


# Making small ---------------------------------------------------------------------------------------

LARGE: dict[str, Any] = {
    "seed": 9,
    "duration": "90s",
    "protocol": {"name": "raft", "nodes": 5, "pre_vote": True, "snapshot_entries": 3},
    "network": {"latency": {"uniform": ["1234us", "5678us"]}, "loss": "5%"},
    "clocks": {"drift": "90ppm"},
    "faults": [
        {"at": "1s", "heal": True},
        {"at": "12345ms", "pause": "leader", "for": "2s"},
        {"every": "3s", "crash": "a follower", "restart_after": "1s"},
    ],
}


def test_smallest_world_keeps_only_what_the_failure_needs() -> None:
    """Here: a pause, and pre-vote; it happens at 13 s."""

    def fails(world: dict[str, Any]) -> int | None:
        paused = any("pause" in fault for fault in world["faults"])
        return 13_000_000_000 if paused and world["protocol"].get("pre_vote") else None

    small = smallest(LARGE, fails, budget_s=5)

    assert small["faults"] == [{"at": "10s", "pause": "leader", "for": "2s"}]
    assert small["protocol"] == {"name": "raft", "nodes": 1, "pre_vote": True}
    assert small["network"] == {"latency": "6ms"}
    assert (small["duration"], "clocks" in small) == ("13135ms", False)


def test_a_rare_failure_gets_more_seeds_while_its_world_is_large() -> None:
    """With three nodes it shows under one seed of fifty."""

    def fails(world: dict[str, Any]) -> int | None:
        nodes = world["protocol"]["nodes"]
        return 1 if nodes == 5 or (nodes, world["seed"]) == (3, 50) else None

    assert smallest(LARGE, fails, budget_s=5)["protocol"]["nodes"] == 3


def test_settings_that_need_more_nodes_go_with_the_nodes() -> None:
    """Priorities and voters are for five, and the failure needs them as long as there are five."""
    five = {"priorities": "1 2 2 1 2", "voters": 5}

    def fails(world: dict[str, Any]) -> int | None:
        settings = world["protocol"]
        return 1 if (settings["nodes"], five.keys() & settings) in ((5, five.keys()), (3, set())) else None

    world = put(LARGE, ("protocol",), {"name": "raft", "nodes": 5, "membership": "single", **five})

    assert smallest(world, fails, budget_s=5)["protocol"] == {"name": "raft", "nodes": 3}


def test_a_minority_that_crashes_gets_smaller_with_the_cluster() -> None:
    """Where two of three are down, the protocol promises nothing."""

    def fails(world: dict[str, Any]) -> int | None:
        down = sum(len(fault["crash"]) for fault in world["faults"])
        return 1 if 0 < 2 * down < world["protocol"]["nodes"] else None

    small = smallest({**LARGE, "faults": [{"at": "1s", "crash": ["n1", "n2"]}]}, fails, budget_s=5)

    assert (small["protocol"]["nodes"], small["faults"][0]["crash"]) == (3, ["n1"])


def test_faults_draw_what_they_drew_when_another_one_is_taken_away() -> None:
    """Else a rare failure would vanish with a fault that has no part in it."""
    crash = {"rate": "5/s", "crash": "a server", "restart_after": {"uniform": ["1ms", "900ms"]}}
    world = {**LARGE, "schema": 2, "name": "a", "description": "b", "duration": "5s"}
    world["faults"] = [{"at": "1s", "heal": True}, {"at": "2s", "heal": True}, crash]

    def crashes(world: dict[str, Any]) -> list[Any]:
        return [each for each in leadersim.run(world).records if type(each) is Crashed]

    assert crashes(spared(spared(world, 0), 0)) == crashes(world) != crashes({**world, "faults": [crash]})


def test_a_healed_cluster_without_a_leader_gets_more_steps() -> None:
    """Its contenders poll in vain, and that uses the steps up."""
    world = {
        "schema": 2, "name": "busy", "description": "The leader dies, and no lease ever ends.", "seed": 1,
        "duration": "601s", "protocol": {"name": corpus()["K09"].protocol},
        "liveness": {"heal_at": "10s", "within": "590s", "without": "leader"},
    }  # fmt: skip

    # Two contenders ask every 3.2 s on average, in three steps or four: 1,100 to 1,500 in all.
    assert getattr(trial(world, steps=600), "property", None) == "convergence"
    assert trial(world, steps=200) is None


def test_places_can_be_changed_and_taken_away() -> None:
    """What was there stays as it was."""
    paths = dict(places(LARGE))

    assert paths["faults", 1, "for"] == "2s"
    assert put(LARGE, ("faults", 1, "for"), "1s")["faults"][1]["for"] == "1s"
    assert len(without(LARGE, ("faults", 0))["faults"]) == 2
    assert LARGE["faults"][1]["for"] == "2s"


def test_a_cluster_that_never_recovers_is_found_in_a_busy_world() -> None:
    """It gets much longer before that counts, and as many more steps as that takes."""
    world = {
        "schema": 2, "name": "stuck", "description": "The leader dies, and no lease ever ends.", "seed": 1,
        "duration": "2500s", "protocol": {"name": corpus()["K09"].protocol},
        "faults": [{"at": "20s..21s", "crash": "leader"}],
        "workload": {"name": "external-store", "rate": "60/min", "fenced": True},
        "liveness": {"heal_at": "60000000us", "within": "2400s"},
    }  # fmt: skip
    right = {**world, "protocol": {"name": "kubernetes"}}

    found, _ = hunted(world)

    assert found is not None
    assert found.property == "convergence"
    assert trial(patient(world), steps_of(world)) is None  # a run of the usual length would not have shown it
    assert hunted(right)[0] is None


def test_a_cluster_that_waits_for_its_longest_timer_is_no_find() -> None:
    """ZooKeeper: a leader whose only follower dies while it connects waits for initLimit, here 20 s."""
    world = {
        "schema": 2, "name": "init-limit", "description": "A follower dies just before its leader leads.",
        "seed": 1000123, "duration": "2010000us", "protocol": {"name": "zookeeper-ensemble", "nodes": 2},
        "network": {"latency": "2ms"}, "disk": {"fsync": "7ms"},
        "faults": [{"when": {"event": "saving", "nth": 2, "record": "current_epoch"}, "times": 1,
                    "crash": "that node", "restart_after": "300ms"}],
        "liveness": {"heal_at": "1000000us", "within": "1000000us"},
    }  # fmt: skip

    assert trial(world) is not None
    assert hunted(world)[0] is None


def test_rehearsal_tells_how_long_a_leader_takes_to_replace() -> None:
    """Here as long as the lease; nobody takes over where there is one contender."""
    lease = {"name": "lock-server", "ttl": "2s", "poll_interval": "100ms"}
    seen = rehearse(lease, 1e6, 60_000_000_000)

    # A message before and after the lease, and up to one interval of polls.
    assert 1.99e9 < seen.replaced_ns < 2.11e9
    assert rehearse({**lease, "nodes": 1}, 1e6, 60_000_000_000).replaced_ns == 0


def test_a_quick_guess_that_does_not_hold_is_dropped(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without its fault this world only seems to fail: with patience it recovers."""
    fault, slow = {"at": "1s", "crash": "leader"}, Finding("convergence", "no leader", duration("7s"))
    world = scenario([fault], seed=1, liveness={"heal_at": "3s", "within": "4s"})
    monkeypatch.setattr(fuzzing, "trial", lambda world, steps: slow)

    def judged(world: dict[str, Any], surely: bool) -> tuple[Finding | None, None]:
        return slow if not surely or (world["faults"] and "liveness" in world) else None, None

    monkeypatch.setattr(fuzzing, "hunted", judged)

    assert fuzzing.shortened(search.Counterexample(1, world, slow))["faults"] == [fault]


def test_a_quick_guess_takes_no_hopeless_world_for_a_find() -> None:
    """No election fits into a millisecond, with faults or without. Such a guess would be dropped whole."""
    world = scenario([], seed=1, liveness={"heal_at": "1ms", "within": "1ms"})

    assert trial(world) is not None
    assert hunted(world, surely=False)[0] is None
