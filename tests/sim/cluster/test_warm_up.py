"""A warm-up moves the time 0 of a run, and changes nothing that happens in it."""

from pathlib import Path

import pytest
from scipy.stats import kstest

import leadersim
from analysis.render.lanes.data import parts
from protocols import registry
from protocols.api import SECOND
from sim.cluster.topology import Topology
from sim.errors import ScenarioError
from sim.rng.streams import Seed
from sim.trace.records import FaultEnded, FaultStarted
from tests.support.short_scenarios import list_codes, run_with_short_timeout

MODELS = [name for name in registry.BUILT_IN if name != "patroni"]
WORKLOADS = ["database-primary", "job-scheduler", "rate-limiter", "config-updates", "distributed-lock"]
SLOW_RAFT = {"name": "raft", "nodes": 3, "timeout": "2s"}


def run_warmed_up(**keys: object) -> leadersim.Result:
    defaults = {"warm_up": "auto", "duration": "5s", "protocol": SLOW_RAFT}
    network = {"latency": {"uniform": ["1ms", "5ms"]}}
    return leadersim.run(leadersim.from_dict({**defaults, "network": network, **keys}))


@pytest.mark.parametrize(
    "keys",
    [
        *({"protocol": name} for name in ("raft", "zookeeper", "lease")),
        *({"protocol": {"name": "lease", "timeout": "2s"}, "workload": name} for name in WORKLOADS),
        {"protocol": "raft", "nodes": {"start": "1s"}, "clocks": {"drift": "1%", "ntp": {"every": "1s"}}},
    ],
    ids=str,
)
def test_the_run_is_that_without_a_warm_up_with_later_faults(keys: dict[str, object]) -> None:
    warm = run_warmed_up(
        **keys, warm_up="2.5s", duration="2s", faults=[{"at": "1s", "pause": "n1", "for": "0.5s"}]
    )
    cold = run_warmed_up(
        **keys, warm_up="0s", duration="4.5s", faults=[{"at": "3.5s", "pause": "n1", "for": "0.5s"}]
    )
    shifted = [(type(record), record.at_ns + 5 * SECOND // 2) for record in warm.records]
    assert shifted == [(type(record), record.at_ns) for record in cold.records]
    assert warm.metrics["startup_time"] == cold.metrics["startup_time"]


@pytest.mark.parametrize("protocol", MODELS)
def test_auto_suffices(protocol: str) -> None:
    # This recipe puts keys without a pause, so it gets a short lease, and with it a short warm-up.
    settings = {"ttl": "2s"} if protocol == "etcd-naive-key-per-node" else {}
    first_ns = run_warmed_up(
        protocol={"name": protocol, **settings}, duration="1ms"
    ).metrics.facts.first_leader_ns
    assert first_ns is not None
    assert first_ns < 0


def test_auto_lets_a_fixed_time_meet_every_phase_of_the_renewals() -> None:
    lease, crash = (
        {"name": "lease", "timeout": "6s", "poll_interval": "200ms"},
        {"at": "1s", "crash": "leader"},
    )
    times = [
        run_warmed_up(protocol=lease, faults=[crash], seed=seed).metrics["election_time"] or 0
        for seed in range(12)
    ]
    assert max(times) - min(times) > 1  # the last renewal was between 0 and 2 s before the crash


def test_figures_and_lanes_leave_out_the_warm_up() -> None:
    result = run_warmed_up(
        workload={"name": "database-primary", "rate": "2/s", "clients": 1, "arrival": "steady"}
    )
    assert result.metrics.facts.availability.period_ns == 5 * SECOND
    assert result.tally.ended == 10
    assert min(part.from_ns for part in parts(result.records)) == 0
    # Two followers each get and answer 20 heartbeats in a second.
    assert run_warmed_up(protocol={"name": "raft", "nodes": 3}).metrics[
        "messages_per_second"
    ] == pytest.approx(80, abs=1)


def test_the_wait_for_a_leader_after_the_warm_up_is_an_outage() -> None:
    result = run_warmed_up(warm_up="0.5s", workload="database-primary")
    (outage,) = result.metrics.facts.outages
    assert outage.from_ns == 0
    assert outage.downtime_ns == result.metrics.facts.availability.downtime_ns >= 1.5 * SECOND
    assert result.metrics["failed_writes"]
    assert "warm-up-too-short" in list_codes(result)


def test_leader_changes_in_the_warm_up_are_left_out() -> None:
    metrics = run_warmed_up(protocol="raft", network={"loss": "40%"}, warm_up="20s", duration="1ms").metrics
    assert len(metrics.facts.leaderships) > 5
    assert metrics["leader_changes"] in (0, 1)  # one may be under way at the time 0


def test_triggers_ignore_the_warm_up() -> None:
    faults = [{"at": "1s", "stop": "leader"}, {"when": {"event": "leader_elected"}, "crash": "that node"}]
    first, second = run_warmed_up(protocol={"name": "raft", "nodes": 5}, faults=faults).metrics.facts.of(
        FaultStarted
    )
    assert SECOND == first.at_ns < second.at_ns


def test_split_brain_in_the_warm_up_counts_also_in_a_saved_run(tmp_path: Path) -> None:
    # Each node declares itself the leader long before it hears of the others.
    result = run_warmed_up(protocol="bully", network={"latency": "2s"}, warm_up="30s")
    assert result.metrics.facts.split_brain[0].to_ns < 0
    result.write(tmp_path / "run")
    assert leadersim.read(tmp_path / "run").findings == result.findings


@pytest.mark.parametrize("written", [True, "-1s", "automatic"])
def test_other_values_are_refused(written: object) -> None:
    with pytest.raises(ScenarioError, match="expected auto or a duration"):
        run_warmed_up(warm_up=written)


CRASH = {"duration": "5s", "protocol": SLOW_RAFT, "faults": [{"at": "1s", "crash": "leader"}]}


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({}, "auto"),
        ({"schema": 3, "nodes": {"service_time": "1ms"}, "expect": "safety"}, "auto"),
        ({"warm_up": "0s"}, 0),
        ({"faults": []}, 0),
        ({"start": "14:00"}, "auto"),
    ],
    ids=str,
)
def test_the_default(keys: dict[str, object], expected: object) -> None:
    scenario = leadersim.load(CRASH | keys)

    assert scenario.warm_up == expected
    assert leadersim.loads(scenario.to_yaml()).warm_up == expected


@pytest.mark.parametrize(
    ("keys", "path"),
    [
        ({"initial": {"log_lengths": [1, 1, 1]}}, "initial"),
        ({"nodes": {"start": "1s"}}, "nodes.start"),
        (
            {"faults": [*CRASH["faults"], {"when": {"event": "leader_elected"}, "stop": "leader"}]},
            "faults.1.when",
        ),
        ({"stop_when": {"event": "leader_lost"}}, "stop_when"),
        ({"expect": {"startup_time.p50": "< 5s"}}, "expect.startup_time.p50"),
        ({"expect": {"split_votes": 0}}, "expect.split_votes"),
        ({"expect": {"leaderships": "<= 2"}}, "expect.leaderships"),
        ({"expect": {"gaps.claimed.longest": "< 1s"}}, "expect.gaps.claimed.longest"),
        ({"preconditions": ["startup_time < 5s"]}, "preconditions"),
    ],
    ids=str,
)
def test_a_scenario_that_may_be_about_the_first_election_must_state_its_warm_up(
    keys: dict[str, object], path: str
) -> None:
    with pytest.raises(ScenarioError, match=r"warm_up: auto.*warm_up: 0s") as error:
        leadersim.load(CRASH | keys)

    assert [problem.path for problem in error.value.problems] == [path]
    assert leadersim.load(CRASH | keys | {"warm_up": "auto"}).warm_up == "auto"
    assert leadersim.load(CRASH | keys | {"warm_up": "0s"}).warm_up == 0
    assert leadersim.load(CRASH | keys | {"faults": []}).warm_up == 0


@pytest.mark.slow
def test_explain_keeps_the_default_when_it_removes_the_last_fault() -> None:
    harmless = {"at": "1s", "pause": "a follower", "for": "1ms"}
    scenario = {"duration": "2s", "protocol": "raft", "faults": [harmless], "expect": {"messages": 0}}

    minimal = leadersim.load(leadersim.explain(scenario, jobs=1).as_dict()["minimal"])

    assert (len(minimal.faults), minimal.warm_up) == (0, "auto")


@pytest.mark.parametrize("period_s", [10, 37])
def test_auto_favours_no_phase_of_renewals_or_jobs(period_s: int) -> None:
    protocol = {"name": "lease", "ttl": "15s", "renew_interval": "10s"}
    jobs = {"workload": {"name": "job-scheduler", "interval": "37s"}} if period_s == 37 else {}
    warm_up = Topology(leadersim.load({**CRASH, "protocol": protocol, **jobs})).warm_up

    phases = [warm_up.draw_ns(Seed(seed)) / SECOND / period_s % 1 for seed in range(2000)]

    assert kstest(phases, "uniform").pvalue > 0.001


def test_the_liveness_check_heals_at_its_stated_time() -> None:
    result = run_warmed_up(
        protocol="raft", faults=[{"at": "1s", "isolate": "n1"}], liveness={"heal_at": "2s", "within": "2s"}
    )

    assert [record.at_ns for record in result.records if type(record) is FaultEnded] == [2 * SECOND]


def test_nothing_of_the_first_election_counts_after_a_warm_up() -> None:
    protocol = {"name": "raft", "election_timeout": "150ms..160ms"}
    scenario = {"duration": "20s", "protocol": protocol, "network": {"latency": "15ms"}}
    names = "split_votes", "gaps.claimed", "gaps.claimed.total"

    cold, warm = leadersim.run(scenario), leadersim.run(scenario | {"warm_up": "20s"})

    assert all(cold.metrics[name] for name in names)
    assert not any(warm.metrics[name] for name in names)


def test_the_hand_overs_of_the_warm_up_do_not_dilute_their_mean() -> None:
    keys = "workload: distributed-lock, faults: [{at: 1s, power_off: leader}], duration: 6s, warm_up: "
    short, long = (run_with_short_timeout("zookeeper", keys + warm_up).metrics for warm_up in ("2s", "30s"))

    name = "anomalies.hand_over.mean"
    assert long[name] == pytest.approx(short[name], rel=0.3)
