"""Silence is downtime for the scheduler, the limiter and the subscribers, and is judged in true time."""

from pathlib import Path

import pytest

from leadersim import Result, run
from protocols.api import SECOND
from sim.trace.records import SaveStarted
from tests.support import black_box

CASES = Path(__file__).parents[2] / "data" / "results"
LEASE = {"name": "lock-server", "ttl": "10s"}
RAFT = {"name": "raft", "nodes": 5, "election_timeout": ["1s", "2s"], "heartbeat_interval": "300ms"}
PROTOCOLS = pytest.mark.parametrize("protocol", [LEASE, RAFT], ids=["lease", "raft"])
WORKLOADS = pytest.mark.parametrize("workload", ["job-scheduler", "rate-limiter", "config-updates"])


def simulate(workload: object, *faults: object, **settings: object) -> Result:
    defaults = {"warm_up": "0s", "duration": "30s", "protocol": LEASE, "network": {"latency": "2ms"}}
    return run({**defaults, "workload": workload, "faults": list(faults), **settings}, seed=1)


def change_clock(at: str = "10s", **change: str) -> dict[str, object]:
    return {"at": at, "clock": {"of": "leader", **change}}


# Silence -----------------------------------------------------------------------------------------


def test_a_scheduler_is_down_until_true_time_has_caught_up_with_the_jobs_that_ran_early() -> None:
    """The leader crashes between 60 s and 62 s, and has started the jobs up to that of 180 s."""
    metrics = run(CASES / "scheduler-idle-two-minutes.yaml").metrics

    assert metrics["downtime"] == pytest.approx(190 - 61, abs=1)
    assert metrics["anomalies.early_starts"] == len(range(40, 181, 10))


def test_subscribers_that_receive_nothing_are_not_served() -> None:
    assert run(CASES / "subscribers-get-nothing.yaml").metrics["downtime"] == pytest.approx(17.5, abs=2.5)


@PROTOCOLS
@pytest.mark.parametrize("workload", ["job-scheduler", "rate-limiter"])
def test_the_time_that_a_clock_repeats_is_downtime(workload: str, protocol: object) -> None:
    metrics = simulate(workload, change_clock(step="-6s"), protocol=protocol).metrics

    assert metrics["leader_changes"] == 0
    assert metrics["downtime"] == pytest.approx(6, abs=1)


@pytest.mark.parametrize("workload", ["job-scheduler", "rate-limiter"])
def test_silence_at_the_end_extends_the_run(workload: str) -> None:
    metrics = simulate(workload, change_clock("25s", step="-15s")).metrics

    assert metrics["downtime"] == pytest.approx(5, abs=1)
    assert metrics["longest_outage"] == pytest.approx(15, abs=1)


def test_silence_that_outlasts_the_extension_is_an_open_outage() -> None:
    assert list(simulate("job-scheduler", change_clock(step="-1h")).outages.recovered) == [False]


def test_the_extension_waits_for_a_delivery_that_is_rarer_than_the_recovery_bound() -> None:
    """The bound is 20 s. The configuration of about 60 s is lost, and the next comes a minute later."""
    workload = {"name": "config-updates", "interval": "60s"}
    loss = {"at": "59s", "degrade": {"to": "clients", "latency": "10min"}, "for": "20s"}

    assert all(simulate(workload, loss, protocol=RAFT, duration="65s").outages.recovered)


def test_a_step_of_a_clock_is_the_cause_of_a_silence_that_begins_much_later() -> None:
    workload = {"name": "job-scheduler", "interval": "60s"}
    result = simulate(workload, change_clock("70s", step="-30s"), protocol=RAFT, duration="160s")

    assert list(result.outages.cause) == ["clock"]


@pytest.mark.parametrize("name", ["job-scheduler", "config-updates"])
def test_a_failover_between_two_deliveries_costs_its_own_length(name: str) -> None:
    crash = {"at": "15s", "crash": "leader"}
    metrics = simulate({"name": name, "interval": "10s"}, crash, protocol=RAFT).metrics

    assert metrics["downtime"] == pytest.approx(metrics["failover_time"])


# What is not silence -----------------------------------------------------------------------------


@pytest.mark.parametrize(("offset", "anomaly"), [("5s", "early"), ("-5s", "late"), ("-1h", "late")])
def test_jobs_with_a_steady_offset_are_only_anomalies(offset: str, anomaly: str) -> None:
    metrics = simulate("job-scheduler", clocks={"offset": offset}).metrics

    assert metrics["downtime"] == 0
    assert metrics["anomalies.jobs_missed"] == 0
    assert metrics[f"anomalies.{anomaly}_start.max"] == pytest.approx(
        3600 if offset == "-1h" else 5, abs=0.01
    )
    assert metrics[f"anomalies.{anomaly}_starts"]


@pytest.mark.parametrize("rate", ["-20%", "-50%"])
def test_jobs_at_a_steady_slower_pace_are_only_late(rate: str) -> None:
    workload = {"name": "job-scheduler", "interval": "10s"}
    metrics = simulate(workload, change_clock("15s", rate=rate), duration="100s").metrics

    assert metrics["downtime"] == 0
    assert metrics["anomalies.late_starts"]


def test_jobs_at_less_than_half_the_pace_leave_downtime() -> None:
    """From 10 s on, a job starts every 5 s, and the next is due 2 s later."""
    metrics = simulate({"name": "job-scheduler", "interval": "2s"}, change_clock(rate="-60%")).metrics

    assert metrics["downtime"] == pytest.approx(4 * 3, abs=0.1)


@pytest.mark.parametrize("settings", [{"window": "10s", "limit": 1}, {"rate": "10/min"}])
def test_neither_correct_refusals_nor_a_lack_of_requests_are_silence(settings: dict[str, object]) -> None:
    assert simulate({"name": "rate-limiter", **settings}).metrics["downtime"] == 0


def test_a_subscriber_that_is_down_costs_no_availability() -> None:
    crash = {"at": "7s", "crash": "c3", "for": "10s"}

    assert simulate({"name": "config-updates", "interval": "5s"}, crash).metrics["downtime"] == 0


@PROTOCOLS
@pytest.mark.parametrize("workload", ["job-scheduler", "config-updates"])
def test_a_latency_of_100_ms_does_no_harm(workload: str, protocol: object) -> None:
    metrics = simulate(workload, protocol=protocol, network={"latency": "100ms"}).metrics

    assert metrics["downtime"] == 0
    assert metrics["anomalies"] == 0


@WORKLOADS
def test_ordinary_clocks_do_no_harm(workload: str) -> None:
    metrics = simulate(workload, change_clock(rate="100ppm"), clocks={"offset": "5ms"}).metrics

    assert metrics["downtime"] == 0
    assert metrics["anomalies"] == 0


# The limit, in true time -------------------------------------------------------------------------


@pytest.mark.slow
def test_two_leaders_exceed_the_limit_although_their_clocks_show_different_windows() -> None:
    result = run(CASES / "limiter-over-limit-unseen.yaml", trace="full")
    box = black_box.BlackBox([*result.records, *result.details], 0, "rate-limiter", SECOND, limit=10)
    least, most = black_box.bound_admissions_over_limit(box)

    assert 0 < least <= (result.metrics["anomalies.admitted_over_limit"] or 0) <= most


def test_a_retry_does_not_spend_the_budget_again() -> None:
    """A reply takes 400 ms, and the client retries after 300 ms."""
    workload = {"name": "rate-limiter", "limit": 100}
    protocol = {"name": "lock-server", "nodes": 1}
    scenario = {"duration": "5s", "protocol": protocol, "workload": workload, "network": {"latency": "100ms"}}
    result = run(scenario, trace="full")
    admissions = [
        record for record in result.details if isinstance(record, SaveStarted) and record.type == "Spent"
    ]

    assert 0 < len(admissions) <= len(result.operations)


def test_a_refusal_after_a_quiet_time_is_service_while_an_admission_is_on_its_way() -> None:
    workload = {"name": "rate-limiter", "limit": 1, "rate": "1/s", "work": "250ms"}

    assert run({"duration": "5min", "protocol": "lock-server", "workload": workload}).metrics["downtime"] == 0


def test_a_fast_clock_admits_too_much() -> None:
    """It has 24 windows in 20 s. The position of the windows may account for one of them."""
    metrics = simulate("rate-limiter", change_clock(rate="+20%")).metrics

    assert metrics["anomalies.admitted_over_limit"] == pytest.approx(35, abs=5)


def test_a_slow_clock_only_refuses_needlessly() -> None:
    metrics = simulate("rate-limiter", change_clock(rate="-30%")).metrics

    assert metrics["anomalies.refused_below_limit"]
    assert metrics["anomalies.admitted_over_limit"] == 0
    assert metrics["downtime"] == 0


@pytest.mark.parametrize(
    "trouble",
    [
        {"faults": [{"at": "10s", "isolate": "c1", "for": "8s"}]},
        {"network": {"latency": {"uniform": ["1ms", "100ms"]}}},
    ],
    ids=["retransmission", "jitter"],
)
def test_the_configurations_of_one_leader_are_applied_in_order(trouble: dict[str, object]) -> None:
    metrics = simulate({"name": "config-updates", "interval": "50ms"}, **trouble).metrics

    assert metrics["leader_changes"] == 0
    assert metrics["anomalies.older_after_newer"] == 0


def test_refusals_in_the_extension_of_a_run_are_not_counted() -> None:
    """After the crash, the two seconds that are measured have room for twenty admissions."""
    scenario = {"duration": "4s", "protocol": LEASE | {"ttl": "2s"}, "workload": "rate-limiter"}
    result = run(scenario | {"faults": [{"at": "2s", "crash": "r1"}]})

    assert 0 < (result.metrics["anomalies.refused_below_limit"] or 0) <= 20


# Long intervals ----------------------------------------------------------------------------------

LONG_WINDOW = {"name": "rate-limiter", "window": "10s", "limit": 100}


@pytest.mark.parametrize(("at", "step_s"), [("20s", 20), ("27s", 10)])
def test_windows_that_a_clock_repeats_are_downtime_in_full(at: str, step_s: int) -> None:
    """The budget is spent in the first half of each window, and the refusals in the second are correct."""
    result = simulate(LONG_WINDOW, change_clock(at, step=f"-{step_s}s"), duration="45s")

    assert result.metrics["downtime"] == pytest.approx(step_s, abs=0.2)


def test_requests_are_not_over_the_limit_before_the_clock_steps() -> None:
    anomalies = simulate(LONG_WINDOW, change_clock("55s", step="-1h"), duration="60s").anomalies

    assert anomalies[anomalies.anomaly == "admitted_over_limit"].time.min() > 55


def test_a_clock_step_after_the_last_job_decides_no_limit() -> None:
    workload, step = {"name": "job-scheduler", "interval": "1min"}, change_clock("130s", step="-1h")
    result = simulate(workload, step, duration="150s", expect={"longest_outage": "< 10s"})

    assert result.verdict.status == "inconclusive"


def test_configurations_at_a_slightly_slower_pace_are_no_outage() -> None:
    result = simulate(
        {"name": "config-updates", "interval": "2min"},
        duration="7min",
        clocks={"drift": {"all": "-1%", "clients": "-1%"}},
    )

    assert result.metrics["downtime"] == 0


def test_the_verdict_names_anomalies_that_came_without_downtime() -> None:
    summary = simulate("job-scheduler", clocks={"offset": "400ms"})._summary

    assert "early jobs" in summary.as_dict()["text"]["conclusion"]["text"]
