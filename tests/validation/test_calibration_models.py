"""Measured fail-overs and their models: set up as the trials were, by mechanism, whatever the settings."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from statistics import median
from typing import Any

import pytest

from leadersim import load, run
from protocols.api import MS
from sim.cluster.topology import Topology
from sim.errors import UserError
from sim.run import build
from sim.trace.records import FaultStarted
from tests.mutants.raft import MUTANTS
from tests.support.scenarios import scenario_file
from tests.support.verdicts import list_expected
from validation.calibration import models
from validation.calibration.experiments import Series, Settings, calibrate, overrides
from validation.calibration.measured import CONSUL, KEYS, OWN, UNSEEN, Group, Hit, column, hit_of, read
from validation.calibration.measures import acknowledged_writes
from validation.calibration.models import MODELS, experiment

# The table ------------------------------------------------------------------------------------------

HEADER = ",".join((*KEYS, "trial", "leader_ms", "campaigns"))
ROW = "etcd,3.4.23,a,3,kill -9 leader,heartbeat_ms=100 other=x,0,170.5,1"


def table(tmp_path: Path, *lines: str) -> Path:
    """Write a table and return its path."""
    path = tmp_path / "measured.csv"
    path.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
    return path


def test_the_own_table_has_ten_experiments() -> None:
    """Of three real systems and three uses of them; settings are told apart."""
    groups = read(OWN)

    assert len(groups) == 10
    assert {group.members for group in groups} == {3}
    assert groups[0].settings["heartbeat_ms"] == "100"
    assert column("leader_ms", groups[0].trials[0]) == 1122.180
    assert column("old_leader_step_down_ms", groups[0].trials[0]) is None


@pytest.mark.parametrize(
    ("lines", "said"),
    [
        (["system,version", "a,b"], ":1: found no column experiment, members, fault, settings"),
        ([HEADER], "found no trials"),
        ([], ":1: found no column"),
        ([HEADER, "toy,1.0"], ":2: found another number of columns"),
        ([HEADER, ROW + ",7"], ":2: found another number of columns"),
        ([HEADER, ROW.replace("170.5", "soon")], ":2: leader_ms: found 'soon', expected milliseconds"),
        ([HEADER, ROW.replace("170.5", "nan")], ":2: leader_ms: found 'nan', expected milliseconds"),
        ([HEADER, ROW.replace(",3,kill", ",three,kill")], ":2: members: found 'three'"),
    ],
)
def test_a_wrong_table_is_refused(tmp_path: Path, lines: list[str], said: str) -> None:
    path = table(tmp_path, *lines)

    with pytest.raises(UserError) as refused:
        read(path)
    assert said in str(refused.value)
    assert str(path) in str(refused.value)


def test_a_missing_or_binary_table_is_refused(tmp_path: Path) -> None:
    with pytest.raises(UserError, match="No such file"):
        read(tmp_path / "none.csv")
    binary = tmp_path / "binary.csv"
    binary.write_bytes(b"\xff\xfe\x00")
    with pytest.raises(UserError, match="no table"):
        read(binary)


@pytest.mark.parametrize(
    ("text", "hit"),
    [
        ("kill -9 leader", Hit("kill")),
        ("SIGKILL leader", Hit("kill")),
        ("SIGSTOP leader", Hit("pause")),
        ("leader paused for 10 s", Hit("pause")),
        ("SIGTERM leader (graceful transfer)", Hit("stop")),
        ("leader cut off, both directions", Hit("cut")),
        ("leader partitioned", Hit("cut")),
        ("leader cut off, incoming", Hit("cut", "in")),
        ("leader cut off, inbound only", Hit("cut", "in")),
        ("leader cut off: it can send but not receive", Hit("cut", "in")),
        ("leader cut off, followers -> leader", Hit("cut", "in")),
        ("leader cut off, receives nothing", Hit("cut", "in")),
        ("leader cut off, incoming payload dropped", Hit("cut", "in", acknowledged=True)),
        ("deaf leader, ACKs pass", Hit("cut", "in", acknowledged=True)),
        ("leader cut off, incoming, ACKs lost too", Hit("cut", "in", acknowledged=False)),
        ("leader cut off, outgoing direction", Hit("cut", "out")),
        ("leader cut off: it can receive but not send", Hit("cut", "out")),
        ("leader cut off, leader → followers", Hit("cut", "out")),
        ("leader cut off, not heard by the others", Hit("cut", "out")),
        ("outgoing packets of the leader dropped", Hit("cut", "out")),
        ("kill -9 lock holder", Hit("kill")),
        ("kill -9 lock holder and etcd leader", Hit("kill", service_too=True)),
        ("kill -9 leading client", Hit("kill")),
        ("kill -9 follower", None),
        ("disk of the leader full", None),
    ],
)
def test_faults_are_read_as_they_are_written(text: str, hit: Hit | None) -> None:
    assert hit_of(text) == hit


def test_a_cut_that_does_not_say_which_way_is_refused() -> None:
    """To guess would be to simulate something else."""
    with pytest.raises(ValueError, match="does not say which way"):
        hit_of("leader cut off, one way")


# Which model ----------------------------------------------------------------------------------------


def test_every_measured_group_has_a_model() -> None:
    """Each of its settings is one that the model knows."""
    found = [experiment(group) for group in (*read(OWN), *read(UNSEEN), *read(CONSUL))]

    assert [each.reason for each in found] == [""] * 22
    assert sum(len(each.series) for each in found) == 30  # some compare more than the time to a leader


def test_models_are_of_different_faults() -> None:
    """The first that fits is taken."""
    faults = [(model.system, hit_of(model.fault)) for model in MODELS]

    assert len(set(faults)) == len(faults)


@pytest.mark.parametrize(
    ("row", "reason"),
    [
        (ROW.replace("etcd,", "other,"), "other: nobody models the fault 'kill -9 leader'"),
        (ROW.replace("leader,", "follower,"), "etcd: nobody models the fault 'kill -9 follower'"),
        (ROW, "etcd: the setting other is not modelled, only heartbeat_ms"),
        (ROW.replace(" other=x", "").replace("170.5,1", ","), "nothing was measured"),
    ],
)
def test_groups_without_a_model_say_why(tmp_path: Path, row: str, reason: str) -> None:
    (group,) = read(table(tmp_path, HEADER, row))
    found = experiment(group)

    assert found.series == ()
    assert found.reason.startswith(reason)


# Settings -------------------------------------------------------------------------------------------


def group(fault: str, members: int = 3, version: str = "3.4.23", **settings: str) -> Group:
    """Return a group without trials."""
    return Group("any", version, "e", members, fault, settings, ())


def settings_of(model: Callable[[Group, Hit], Settings], trials: Group) -> Settings:
    """Return how a model is set for a group."""
    hit = hit_of(trials.fault)
    assert hit is not None
    return model(trials, hit)


CASES: list[tuple[Callable[[Group, Hit], Settings], str, Group]] = [
    (models.etcd_members, "etcd-kill", group("kill -9 leader", 5, heartbeat_ms="50", election_ms="500")),
    (models.etcd_members, "etcd-pause", group("SIGSTOP leader", heartbeat_ms="500", election_ms="5000")),
    (models.etcd_members, "etcd-cut", group("leader cut off", pre_vote="on", one_way_delay_ms="25")),
    (models.etcd_members, "etcd-cut-in", group("leader cut off, incoming", 5, "3.5.9", heartbeat_ms="50")),
    (models.etcd_members, "etcd-cut-out", group("leader cut off, outgoing", election_ms="3000")),
    (models.etcd_lock, "etcd-lock", group("SIGSTOP lock holder", 5, ttl_s="10", contenders="4")),
    (models.etcd_lock, "etcd-lock", group("kill -9 lock holder and etcd leader", ttl_s="5")),
    (models.zookeeper_killed, "zk-kill", group("kill -9 leader", 5, tick_ms="500", syncLimit="2")),
    (models.zookeeper_cut, "zk-cut", group("leader cut off, incoming", tick_ms="6000")),
    (models.zookeeper_cut, "zk-cut", group("leader cut off, outgoing", one_way_delay_ms="10")),
    (models.zookeeper_paused, "zk-pause", group("SIGSTOP leader", tick_ms="200", initLimit="20")),
    (models.zookeeper_recipe, "zk-kazoo", group("SIGSTOP leading client", tick_ms="500", session_s="6")),
    (models.row_lease, "row-lease-kill", group("SIGSTOP holder", ttl_s="10", renew_s="2", poll_s="0.5")),
]


@pytest.mark.parametrize(("model", "scenario", "trials"), CASES)
def test_settings_make_a_scenario(model: Any, scenario: str, trials: Group) -> None:
    """Every override names something that there is, and breaks no rule of the protocol."""
    load(scenario_file(f"calibration/{scenario}"), overrides(settings_of(model, trials)))


@pytest.mark.parametrize(("model", "scenario", "trials"), CASES)
def test_settings_that_nobody_knows_or_that_are_no_numbers_are_refused(
    model: Any, scenario: str, trials: Group
) -> None:
    """A model that ignored one would simulate something else."""
    with pytest.raises(ValueError, match="the setting weather is not modelled, only "):
        settings_of(model, replace(trials, settings={**trials.settings, "weather": "bad"}))
    name = next(iter(trials.settings))
    with pytest.raises(ValueError, match=f"{name} is 'many', expected"):
        settings_of(model, replace(trials, settings={**trials.settings, name: "many"}))


def test_etcd_takes_its_timers_as_they_were_measured() -> None:
    """Delays come on top of loopback; the rest is the product's."""
    trials = group(
        "kill -9 leader", 5, heartbeat_ms="50", election_ms="2000", one_way_delay_ms="5", pre_vote="on"
    )

    assert {
        "protocol.nodes": 5, "protocol.preset": "etcd-3.4", "protocol.heartbeat_interval": "50000us",
        "protocol.election_timeout": "2000000us", "protocol.pre_vote": True,
        "network.latency": {"uniform": ["5050us", "5250us"]}, "faults.0.for": "10000000us",
    }.items() <= dict(settings_of(models.etcd_members, trials)).items()  # fmt: skip


def test_etcd_refuses_an_election_timeout_of_few_heartbeats() -> None:
    with pytest.raises(ValueError, match="wants 5 heartbeats"):
        settings_of(models.etcd_members, group("kill -9 leader", heartbeat_ms="500"))


def test_a_lock_is_lost_at_any_age_of_its_last_renewal() -> None:
    found = settings_of(models.etcd_lock, group("kill -9 lock holder", 5, "etcdctl 3.5.1", ttl_s="10"))

    when = {"when": {"event": "leader_elected"}, "delay": "13s", "jitter": "10s"}
    assert {
        "protocol.preset": "etcd-3.5", "protocol.ttl": "10s", "protocol.servers": 5, "protocol.nodes": 3,
        "faults.0": when | {"crash": "leader"},
    }.items() <= dict(found).items()  # fmt: skip


def test_zookeeper_counts_in_ticks() -> None:
    """A stopped leader comes back two ticks after its followers gave it up; the new one has four more."""
    killed = settings_of(
        models.zookeeper_killed, group("kill -9 leader", tick_ms="500", initLimit="20", syncLimit="8")
    )
    paused = settings_of(models.zookeeper_paused, group("SIGSTOP leader", tick_ms="500", syncLimit="8"))

    assert (killed["protocol.tick_time"], killed["protocol.init_limit"]) == ("500000us", 20)
    assert (killed["protocol.sync_limit"], killed["faults.0.jitter"]) == (8, "500000us")
    assert (paused["faults.0.for"], paused["faults.0.delay"]) == ("6000000us", "3000000us")


# What comes of it -----------------------------------------------------------------------------------


def simulated(system: str, fault: str, trials: int, **settings: str) -> list[float]:
    """Return the times until the next leader that a model gives."""
    measured = ({"leader_ms": "1000"},)
    found = experiment(Group(system, "3.4.23", "e", 3, fault, settings, measured))
    series: Series = replace(found.series[0], trials=trials)
    (part,) = calibrate([replace(found, series=[series])], jobs=1)
    return part.values


@pytest.mark.slow
def test_kills_scale_with_the_timeouts_of_etcd() -> None:
    """Everything that takes time is counted in ticks: with half the tick all is over in half the time."""
    usual = simulated("etcd", "kill -9 leader", 10, heartbeat_ms="100", election_ms="1000")
    half = simulated("etcd", "kill -9 leader", 10, heartbeat_ms="50", election_ms="500")

    assert [round(value / 2) for value in usual] == pytest.approx(half, abs=3)


@pytest.mark.slow
def test_one_way_cuts_of_etcd() -> None:
    """A leader that receives nothing is heard for three heartbeats, then missed like one that was killed.

    Heartbeats are 100 ms apart. TCP times out just over 200 ms after the first unacknowledged one, and then
    sends nothing new.
    """
    killed, deaf, mute = (
        median(simulated("etcd", fault, 40))
        for fault in ("kill -9 leader", "leader cut off, incoming", "leader cut off, outgoing")
    )

    assert deaf - killed == pytest.approx(300, abs=120)
    assert mute == pytest.approx(killed, abs=120)


@pytest.mark.parametrize("system", ["etcd", "zookeeper"])
def test_a_cut_that_lets_acknowledgements_pass_is_not_simulated(system: str) -> None:
    fault = "leader cut off, incoming payload dropped"
    found = experiment(Group(system, "3.4.23", "e", 3, fault, {}, ({"leader_ms": "1000"},)))

    assert found.series == ()
    assert "acknowledgements pass" in found.reason


def test_rows_of_one_event_count_once(tmp_path: Path) -> None:
    """Two locks whose holders died in one crash are one observation."""
    rows = [f"{ROW},{event}" for event in ("crash-1", "crash-1", "crash-2")]
    (group,) = read(table(tmp_path, f"{HEADER},event", *rows))

    assert len(group.trials) == 2


@pytest.mark.slow
def test_zookeeper_waits_sync_limit_ticks_for_a_leader_that_is_silent() -> None:
    """Less the age of the last ping, half a tick at most, and an election on top."""
    cut, fewer = (
        median(simulated("zookeeper", "leader cut off, outgoing", 20, tick_ms="1000", syncLimit=limit))
        for limit in ("5", "2")
    )
    assert cut - fewer == pytest.approx(3000, abs=200)
    for tick in (500, 2000):
        paused = median(simulated("zookeeper", "SIGSTOP leader", 5, tick_ms=str(tick), syncLimit="5"))
        assert 4.5 * tick + 200 < paused < 5 * tick + 500


@pytest.mark.slow
def test_a_kill_costs_the_same_whatever_the_tick() -> None:
    """The reset is seen at once; finalizeWait, a retry of 100 ms, and steps of a cold leader follow."""
    fast, slow = (
        median(simulated("zookeeper", "kill -9 leader", 20, tick_ms=tick)) for tick in ("500", "4000")
    )

    assert 300 < fast < 420
    assert fast == pytest.approx(slow, abs=20)


@pytest.mark.slow
@pytest.mark.parametrize(("scenario", "fault"), [("pause", "SIGSTOP leader"), ("kill", "kill -9 leader")])
def test_processes_that_live_on_keep_the_phases_of_their_ticks(scenario: str, fault: str) -> None:
    """In all trials of a run; one that was started again has another phase, as a new process has."""
    measured = replace(group(fault, heartbeat_ms="100"), trials=({"leader_ms": "1000"},) * 5)
    settings = overrides(settings_of(models.etcd_members, measured))
    cluster = build(Topology(load(scenario_file(f"calibration/etcd-{scenario}"), settings)), 1)
    phases: dict[str, list[int]] = {name: [] for name in cluster.contenders}

    def look(_: Any) -> None:
        for name, seen in phases.items():
            process: Any = cluster.nodes[name].process
            if process is not None and seen[-1:] != [process.ready_loop.ticks.phase_ns]:
                seen.append(process.ready_loop.ticks.phase_ns)

    for second in range(1, 60):
        cluster.kernel.call_at(second * 1000 * MS, look)
    cluster.kernel.call_at(60_000 * MS, lambda _: cluster.stop("duration"))
    cluster.start()
    cluster.kernel.run()

    hit = [name for r in cluster.trace.events if type(r) is FaultStarted for name in r.targets]
    again = {name: hit.count(name) if scenario == "kill" else 0 for name in phases}
    assert len(hit) == 5
    assert {name: len(seen) - 1 for name, seen in phases.items()} == again


ALONE = MUTANTS["R12"]
"""Of three servers one is enough to commit: a leader acknowledges before it has heard from anybody."""


def test_a_leader_that_acknowledges_before_it_commits_is_found_out() -> None:
    """By the row of the calibration, and by the scenario that writes on the leader's side alone.

    The cut leader writes until CheckQuorum, for 1 to 2 s, at 4 writes per second. A correct one: never.
    """
    alone = f"{__name__}:ALONE"
    like_etcd = [
        "protocol.election_timeout=1s..1900ms",
        "protocol.heartbeat_interval=100ms",
        "protocol.check_quorum=true",
        "protocol.voter_stickiness=true",
    ]
    cut = load(scenario_file("calibration/etcd-cut"), like_etcd, protocol=alone)
    (found,) = acknowledged_writes(run(cut, seed=1, trace="summary"))
    assert 2 <= (found or 0) <= 12

    alone_with_client = load(scenario_file("etcd-cut-off-acknowledges-nothing"), like_etcd, protocol=alone)
    verdict = run(alone_with_client, seed=1).verdict
    assert verdict.status == "fail"
    assert "operations.ok" in [each.name for each in list_expected(verdict) if each.outcome == "failed"]


@pytest.mark.soak
def test_models_agree_with_what_was_measured() -> None:
    found = calibrate([experiment(group) for group in (*read(OWN), *read(UNSEEN), *read(CONSUL))])

    assert [(part.series.name, row) for part in found for row in part.rows if row.verdict == "miss"] == []


@pytest.mark.parametrize(
    ("settings", "said"),
    [
        ("default raftMinTimeout_s 0.8", "the setting 0.8 is not modelled"),
        ("journal", "the setting journal is not modelled"),
        ("tick_s=0.3", "polling is not modelled"),
        ("raftMinTimeout_s=0.2 raftMaxTimeout_s=0.5", "polling is not modelled"),
    ],
)
def test_no_setting_of_a_table_is_passed_over(tmp_path: Path, settings: str, said: str) -> None:
    """A word without `=` is reported, and so is a value for which the model is known to be wrong."""
    header = "system,version,experiment,members,fault,settings,leader_ms"
    (trials,) = read(table(tmp_path, header, f"pysyncobj,0.3.17,mine,3,kill -9 leader,{settings},900"))

    assert said in experiment(trials).reason


def test_a_setting_may_not_be_given_twice(tmp_path: Path) -> None:
    """One of the values would be ignored."""
    header = "system,version,experiment,members,fault,settings"
    with pytest.raises(UserError, match="a name twice"):
        read(table(tmp_path, header, "etcd,3.4,mine,3,kill -9 leader,election_ms=500 election_ms=900"))
