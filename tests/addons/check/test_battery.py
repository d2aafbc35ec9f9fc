"""The limits of the battery agree with closed forms, hold on fresh seeds, and replay."""

import math
from pathlib import Path

import pytest

import leadersim
from leadersim._addons.check import battery, replays
from leadersim._addons.check.measurements import measure
from leadersim._addons.check.requirements import Requirement, recommend
from leadersim._addons.check.runner import ExperimentRunner
from leadersim._addons.check.systems.base import FaultCase, FigureName, LimitKind, System
from leadersim._addons.check.systems.coordination import LIMIT_RUNS, LeaseSystem
from leadersim._addons.check.systems.hashicorp import VaultOnConsul
from leadersim._addons.check.systems.registry import SYSTEMS
from leadersim._addons.check.systems.zookeeper import ZooKeeperClients
from protocols.api import MS, SECOND


def system(name: str, members: int = 3, variant: str = "", **values: int) -> System:
    return SYSTEMS[name](tuple(values.items()), variant, members)


def kubernetes(lease: int, deadline: int, retry: int, members: int = 2) -> System:
    timers = dict(zip(SYSTEMS["kubernetes"].timers, (lease, deadline, retry), strict=True))
    return system("kubernetes", members, "controller-runtime", **{k: s * SECOND for k, s in timers.items()})


def zookeeper(session: int) -> System:
    values = {
        "tick_time": 2 * SECOND,
        "max_session_timeout": 40 * SECOND,
        "session_timeout": session * SECOND,
    }
    return ZooKeeperClients(tuple(values.items()), "", 3)


DEFAULTS = {
    "kubernetes": kubernetes(15, 10, 2),
    "etcd": system("etcd", heartbeat_interval=100 * MS, election_timeout=SECOND),
    "zookeeper": zookeeper(60),
    "ensemble": system("zookeeper", tick_time=2 * SECOND, sync_limit=5),
    "consul": system("consul", raft_multiplier=5),
}
NOMAD = system("nomad", raft_multiplier=1)


def found(configuration: System, fault: str, kind: LimitKind, seeds: int = LIMIT_RUNS) -> float:
    size = battery.LimitSearch(configuration, fault, kind, tuple(range(seeds))).run().size
    return size if fault == "clock_drift" else size / SECOND


@pytest.mark.parametrize(
    ("name", "fault", "metric"),
    [
        ("kubernetes", "machine_dead", "failover_time"),
        ("kubernetes", "graceful_stop", "failover_time"),  # it does not release its Lease
        ("etcd", "process_killed", "failover_time"),
        ("etcd", "graceful_stop", "handover_time"),
        ("zookeeper", "graceful_stop", "handover_time"),
        ("ensemble", "machine_dead", "failover_time"),
    ],
)
def test_a_failover_figure_is_the_metric_of_its_replay(name: str, fault: str, metric: str) -> None:
    """The battery ends its runs early, and the replay does not."""
    outcomes = battery.Trials(DEFAULTS[name], FaultCase(fault), range(2)).run()
    replay = DEFAULTS[name].scenario(FaultCase(fault), 0)

    assert [each.failover for each in outcomes] == [
        (leadersim.run(replay, seed=seed).metrics[metric], False) for seed in (0, 1)
    ]


@pytest.mark.slow
def test_a_p99_comes_from_300_different_runs(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """The last renewal is up to a retry period old, and a standby is up to 2.2 periods late twice."""
    monkeypatch.setenv("LEADERSIM_CACHE_DIR", str(tmp_path))
    names = [FigureName("failover_time", statistic) for statistic in ("p50", "p99", "max")]
    measured = measure(ExperimentRunner(1), DEFAULTS["kubernetes"], dict.fromkeys(names, ()))
    (sample,) = measured.samples.values()
    p50, p99, longest = (measured.figures[name].value for name in names)

    assert [each.number for each in sample.outcomes] == list(range(300))
    assert 15 - 2 < p50 < p99 < longest < 15 + 4.4 * 2


@pytest.mark.parametrize("thresholds", [[7, 3, 9], [1, 5], [20, 30], [10]])
def test_the_search_finds_the_least_threshold_and_its_seed(thresholds: list[int]) -> None:
    least = min(thresholds)
    expected = (least - 1, thresholds.index(least)) if least <= 10 else (10, None)

    assert (
        battery.highest_passed(lambda level, seed: level >= thresholds[seed], 10, range(len(thresholds)))
        == expected
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lease", "deadline", "retry"), [(15, 10, 2), pytest.param(30, 22, 5, marks=pytest.mark.soak)]
)
def test_kubernetes_limits_that_depend_on_one_timer(lease: int, deadline: int, retry: int) -> None:
    """A renewal begins up to one retry period after the fault, and must succeed by the deadline."""
    controller, step = kubernetes(lease, deadline, retry), 0.1001
    last_try = (math.ceil(deadline / retry) - 1) * retry
    # HTTP/2 keeps its connection, whose timeout of 200 ms doubles with each retransmission but the first.
    last_retransmission = max(at for k in range(9) if (at := 0.2 * 2**k) < deadline)

    assert found(controller, "coordinator_outage", "survives") == pytest.approx(last_try, abs=step)
    assert found(controller, "coordinator_outage", "always") == pytest.approx(last_try + retry, abs=step)
    assert found(controller, "coordinator_hang", "survives") == pytest.approx(deadline, abs=step)
    assert found(controller, "coordinator_latency", "survives") == pytest.approx(deadline / 2, abs=step)
    assert found(controller, "partition", "survives") == pytest.approx(last_retransmission, abs=step)


@pytest.mark.parametrize(
    ("configuration", "fault", "kind", "least", "most"),
    [
        # The last renewal is up to a retry period old. A standby is up to 2.2 periods late twice.
        (DEFAULTS["kubernetes"], "pause", "stale", 15 - 2, 15),
        (DEFAULTS["kubernetes"], "pause", "always", 15, 15 + 4.4 * 2),
        # The leader acts for 12 s of its own clock; a standby takes over after 15 s to 23.8 s.
        (DEFAULTS["kubernetes"], "clock_drift", "stale", 100 * (1 - 12 / 15), 100 * (1 - 12 / 23.8)),
        # Ten ticks take at least nine intervals, and the last heartbeat is up to one interval old.
        pytest.param(DEFAULTS["etcd"], "pause", "survives", 0.8, 1.0, marks=pytest.mark.slow),
        pytest.param(DEFAULTS["etcd"], "disk_stall", "survives", 0.8, 1.0, marks=pytest.mark.slow),
        # The replies pause for a round trip and a heartbeat, and must not miss a whole check of the quorum.
        pytest.param(
            DEFAULTS["etcd"], "peer_latency", "survives", (1 - 0.1) / 2, 1 / 2, marks=pytest.mark.slow
        ),
        # The lease of 0.5 s runs from the last reply, which is up to 0.1 s old. Checks are 10 ms apart.
        pytest.param(NOMAD, "partition", "always", 0.5 - 0.1, 0.5 + 0.01, marks=pytest.mark.slow),
        pytest.param(NOMAD, "peer_latency", "survives", (0.5 - 0.1) / 2, 0.5 / 2, marks=pytest.mark.slow),
        # A client gives up after 2/3 of its session, and pings after 1/3. The step is 0.1 s.
        pytest.param(zookeeper(6), "pause", "survives", 6 / 3 - 0.1, 6 / 3 + 0.1, marks=pytest.mark.slow),
        (zookeeper(6), "coordinator_outage", "survives", 0, 0),
    ],
)
def test_limits_lie_within_their_bounds(
    configuration: System, fault: str, kind: LimitKind, least: float, most: float
) -> None:
    assert least <= found(configuration, fault, kind, seeds=30) <= most


def test_a_run_whose_fault_meets_no_leader_does_not_count_as_survived(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(battery, "is_valid", lambda _: False)

    with pytest.raises(leadersim.errors.UserError, match="no stable leader"):
        found(DEFAULTS["etcd"], "pause", "survives")


@pytest.mark.parametrize(
    ("configuration", "case", "seed"),
    [
        pytest.param(DEFAULTS["etcd"], FaultCase("peer_latency", 1600 * MS), 20_006, id="delayed messages"),
        pytest.param(zookeeper(6), FaultCase("zone_partition", 7200 * MS), 0, id="timers of the servers"),
    ],
)
def test_a_trial_sees_a_leader_that_is_lost_long_after_the_fault(
    configuration: System, case: FaultCase, seed: int
) -> None:
    whole = leadersim.run(configuration.scenario(case, seed), seed=seed)

    assert whole.metrics["leadership_lost"]
    assert battery.trial(configuration, case, seed)["leadership_lost"]


@pytest.mark.parametrize("releases", [False, True])
def test_every_recommendable_kubernetes_timer_is_safe(releases: bool) -> None:
    """A release that gets no reply adds the request timeout, which is half of the deadline."""
    for series in kubernetes(15, 14, 5).changed({"release_on_cancel": releases}).candidates(0):
        assert len(series) > 20
        for lease, deadline, retry, _ in (each.values.values() for each in series):
            assert retry + deadline * (1.5 if releases else 1) < lease


@pytest.mark.slow
def test_the_guaranteed_pause_is_safe_for_a_partitioned_leader_and_the_observed_limit_is_not() -> None:
    controller = kubernetes(15, 10, 2, members=5)
    assert isinstance(controller, LeaseSystem)

    def is_stale(pause_ns: int | None) -> bool:
        faults = [
            {"at": "20s", "partition": [["leader"], ["others"]], "for": "40s"},
            {"at": "20s..32s", "pause": "leader", "for": f"{pause_ns}ns"},
        ]
        scenario = leadersim.from_dict({"duration": "60s", **controller.environment(), "faults": faults})
        return any(leadersim.run(scenario, seed=seed).metrics["stale_leader_time"] for seed in range(60))

    assert (is_stale(controller.margin_ns), is_stale(8 * SECOND)) == (False, True)


@pytest.mark.slow
def test_a_recommended_deadline_is_longer_than_the_hang_that_it_must_survive(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """An equal one passes 100 runs, but fails if the hang begins just after a renewal has."""
    monkeypatch.setenv("LEADERSIM_CACHE_DIR", str(tmp_path))
    monkeypatch.setattr("leadersim._addons.check.systems.coordination.FAILOVER_RUNS", 5)
    required = [Requirement.parse("survives.coordinator_hang >= 20s")]
    recommended = recommend(ExperimentRunner(1), DEFAULTS["kubernetes"], required)

    assert recommended
    assert recommended.values["renew_deadline"] > 20 * SECOND


def test_longer_etcd_timeouts_keep_the_heartbeat_and_are_not_rounded() -> None:
    series = next(system("etcd", heartbeat_interval=150 * MS, election_timeout=1500 * MS).candidates(0))

    assert {each.period_ns for each in series if each.timeout_ns >= 1500 * MS} == {150 * MS}
    assert all(each.timeout_ns % each.period_ns == 0 and each.timeout_ns <= 50 * SECOND for each in series)


@pytest.mark.soak
@pytest.mark.parametrize("name", DEFAULTS)
def test_nine_limits_in_ten_hold_on_fresh_seeds_and_all_replay(name: str) -> None:
    configuration, shares = DEFAULTS[name], {}
    limits = [(fault, kind) for fault in configuration.faults for kind in configuration.limit_kinds(fault)]
    measured = measure(ExperimentRunner(1), configuration, {}, configuration.cases(), limits)
    for values in replays.scenarios(measured):
        assert leadersim.run(values).verdict.status != "inconclusive", values["name"]
    for (fault, kind), (size, _, witness, _) in measured.limits.items():
        if witness is None or not size:
            continue
        metric = "stale_leader_time" if kind == "stale" else "leadership_lost"
        trials = {s: battery.trial(configuration, FaultCase(fault, size), s) for s in range(20_000, 21_000)}
        seen = {seed: bool(trial[metric]) for seed, trial in trials.items() if battery.is_valid(trial)}
        shares[fault, kind] = [*seen.values()].count(kind == "always") / len(seen)
        # Ending a run early must not change its outcome.
        whole = leadersim.from_dict(configuration.scenario(FaultCase(fault, size), 0))
        for seed in [*seen][:20]:
            assert bool(leadersim.run(whole, seed=seed, trace="off").metrics[metric]) == seen[seed]

    assert sum(share >= 0.97 for share in shares.values()) >= 0.9 * len(shares), shares


def test_vault_on_consul_is_judged_by_its_slowest_failover() -> None:
    """A killed process costs 1.5 to 2 TTLs and the lock-delay, which is far longer than a dead machine."""
    vault = VaultOnConsul((("session_ttl", 20 * SECOND),), "vault", 2)
    metrics = battery.trial(vault, vault.cases()[0], 1)

    assert 30 + 15 <= (metrics["longest_outage"] or 0) <= 40 + 15.1


@pytest.mark.slow
def test_the_sessions_that_a_hang_of_zookeeper_expires_leave_no_requirement_undecided():
    """A trial ends when the leader gives up, which a few do just after a session could have expired."""
    hang = FaultCase("coordinator_hang", 12 * SECOND)

    ends = [battery.trial(zookeeper(6), hang, seed).facts.end for seed in range(30)]

    assert {(met.name, met.hides) for end in ends for met in end.deviations} == {("paused-quorum", None)}
