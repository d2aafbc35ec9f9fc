"""The outages, the downtime and the availability of simulated runs."""

from pathlib import Path

import pytest

import leadersim
from tests.support.files import write_scenario
from tests.support.reference_values import load_completed, p50, swept
from tests.support.result_cases import case, digits, run_case
from tests.support.runs import run, run_without_warm_up

LOCK = {"name": "distributed-lock", "hold": ["1s", "1s"]}
RAFT = {"name": "raft", "nodes": 3}
CLIENTS = {"name": "database-primary", "rate": "20/s"}
ISOLATED = {
    "duration": "2min",
    "protocol": {"name": "kubernetes", "nodes": 3},
    "faults": [{"at": "30s..35s", "isolate": "leader", "for": "60s"}],
}


@pytest.mark.parametrize("ttl", ["5s", "20s"])
def test_a_released_lock_that_nobody_can_acquire_is_down_whatever_its_ttl(ttl: str) -> None:
    """Every reply takes longer than a contender waits for it, for 50 s."""
    slow = {"at": "5s", "degrade": {"from": "servers", "latency": "100ms"}, "for": "50s"}

    protocol = {
        "name": "lease",
        "ttl": ttl,
        "renew_interval": "1s",
        "poll_interval": "100ms",
        "request_timeout": "50ms",
    }

    metrics = run_without_warm_up(protocol, "60s", slow, workload=LOCK).metrics

    assert 45 < (metrics["downtime"] or 0) < 55


@pytest.mark.parametrize("protocol", ["etcd", "consul-lock"])
def test_ordinary_acquisitions_over_a_slow_network_are_not_downtime(protocol: str) -> None:
    workload, network = {"name": "distributed-lock", "retry": "1s"}, {"latency": "110ms"}
    harmless = {"at": "20s", "pause": "a follower", "for": "10ms"}

    result = run_without_warm_up(protocol, "40s", harmless, workload=workload, network=network)

    assert result.metrics["downtime"] == 0


def test_a_run_does_not_end_before_hanging_requests_are_overdue() -> None:
    stall = {"at": "7s", "disk": {"of": "all", "stall": True}}
    result = run(RAFT, "10s", stall, workload=CLIENTS | {"deadline": "5s"}, client_timeout="5s")

    assert result.metrics["downtime"] == pytest.approx(3, abs=0.2)


def test_stalled_writes_with_short_pauses_between_them_are_one_outage() -> None:
    slow = {"at": "10s", "degrade": {"latency": "700ms"}, "for": "15s"}

    assert run("kubernetes", "30s", slow, workload="distributed-lock").metrics["outages"] == 1


def test_seconds_of_failed_requests_are_listed_however_long_the_client_timeout() -> None:
    slow = {"at": "2s", "degrade": {"latency": "2s", "to": "clients"}, "for": "4s"}

    assert run(RAFT, "10s", slow, workload=CLIENTS, client_timeout="10s").metrics["outages"] == 1


@pytest.mark.parametrize("seed", range(5))
def test_broken_clock_raises_availability_and_the_share_of_split_brain(seed: int) -> None:
    sound = run_case("drift-availability", seed=seed).metrics
    broken = run_case("drift-availability", {"faults.0.clock.rate": "-50%"}, seed).metrics

    assert digits(broken["availability"]) >= digits(sound["availability"])
    assert digits(broken["split_brain_share"]) > digits(sound["split_brain_share"]) == 0


def test_outage_lasts_until_the_first_answer_of_the_new_master() -> None:
    metrics = run_case("sentinel-tail").metrics

    assert digits(metrics["failover_time"]) == 3.34
    assert digits(metrics["downtime"]) == 4.16
    assert metrics["outages"] == 1


def test_failover_is_downtime_even_if_no_request_fails() -> None:
    metrics = run_case("short-failover-rare-requests").metrics

    assert metrics["failed_writes"] == 0
    assert digits(metrics["downtime"]) == digits(metrics["failover_time"]) == 0.169


def test_network_too_slow_for_any_request_is_an_outage() -> None:
    result = run_case("slow-network")

    # The fault lasts 20 s. TCP keeps the order, so its last slow packet holds up the others for up to 0.4 s.
    assert 20 <= digits(result.metrics["downtime"]) <= 20.4
    assert result.metrics["availability"] == pytest.approx(1 - 20.2 / 58.85, abs=0.2 / 58.85)  # from 1.15 s
    assert list(result.outages.reason) == ["no service"]


@pytest.mark.slow
def test_compare_measures_an_isolated_holder_by_the_wait_for_its_successor() -> None:
    """A node that reaches nobody cannot serve, so a long lease is not an advantage."""
    protocols = ["kubernetes", "zookeeper", "lease", "lock-server"]
    sweep = leadersim.compare(load_completed(ISOLATED), protocols, seeds=10, jobs=1)
    by_protocol = {summary.protocol: summary for summary in sweep._summaries}

    # ZooKeeper's session lasts 10 s, Kubernetes' lease 15 s, and the others 30 s.
    assert sweep.configurations.set_index("protocol")["downtime"].idxmin() == "zookeeper"
    # The lock was renewed up to 10 s before the fault, and the others poll every second.
    assert all(20 < downtime < 31 for downtime in by_protocol["lock-server"].values("downtime").values())
    assert p50(swept(ISOLATED, 20).values("failover_time").values()) == 17.1


@pytest.mark.slow
def test_compare_charges_a_long_lease_in_full() -> None:
    """The successor waits for two thirds to all of the TTL, and for up to one poll of a second."""
    written = ISOLATED | {"protocol": "lock-server"}
    sweep = leadersim.compare(load_completed(written), vary={"protocol.ttl": ["60s", "6s"]}, seeds=20, jobs=1)

    for summary, ttl_s in zip(sweep._summaries, (60, 6), strict=True):
        downtimes = summary.values("downtime").values()
        assert 2 / 3 * ttl_s - 0.1 < min(downtimes) <= max(downtimes) < ttl_s + 1.1


@pytest.mark.slow
def test_a_lock_that_is_released_on_purpose_causes_no_downtime() -> None:
    """The lock is idle between its holders, which is no outage."""
    result = leadersim.run(case("lock-released-on-purpose"))

    assert (result.metrics["downtime"], result.metrics["availability"]) == (0, 1)
    assert result.metrics["failover_time"] is None
    assert result.verdict.status == "pass"


@pytest.mark.slow
def test_a_leader_whose_clock_stands_still_does_not_serve(tmp_path: Path) -> None:
    """The timer for the next write never fires. A write is overdue after two intervals of 1 s."""
    text = (
        "duration: 30s\nprotocol: {name: raft, nodes: 1}\nworkload: {name: external-store, rate: 1/s}\n"
        "faults: [{at: 5s, clock: {of: servers, freeze: true}, for: 20s}]"
    )

    assert 18 <= (leadersim.run(write_scenario(tmp_path, text)).metrics["downtime"] or 0) <= 20


def test_an_outage_within_a_counted_leader_change_counts_although_it_begins_after_the_duration() -> None:
    """The client gives up after two thirds of its session, and the servers after all of it."""
    partition = {"at": "9s", "partition": ["leader", "others"]}
    result = run({"name": "zookeeper", "timeout": "12s"}, "10s", partition, expect={"longest_outage": "< 2s"})

    assert result.metrics["downtime"] == 0
    assert result.status == "fail"


@pytest.mark.parametrize(("metric", "exceeded"), [("availability", "failed"), ("failed_writes", "unknown")])
@pytest.mark.parametrize(
    ("ending", "is_met"), [({"for": "1500ms"}, True), ({"for": "6s"}, False), ({}, False)], ids=str
)
def test_a_limit_on_a_share_allows_for_the_rest_of_the_last_outage(
    metric: str, exceeded: str, ending: dict[str, str], is_met: bool
) -> None:
    """Only 1 s of the outage lies within the 20 s, and the limit allows 3.8 s.

    The writes that would have failed later are only estimated, so they cannot fail the run.
    """
    outcome = "ok" if is_met else exceeded
    limit = ">= 81%" if metric == "availability" else "<= 19%"
    crash = {"at": "19s", "crash": "all", **ending}
    workload = {"name": "database-primary", "rate": "10/s"}

    result = run("raft", "20s", crash, workload=workload, expect={metric: limit})

    assert [check.outcome for check in result.verdict.checks if check.name == metric] == [outcome]


def test_an_earlier_fault_decides_a_limit_on_an_outage_that_never_ends() -> None:
    expect = {"availability": ">= 50%", "not_recovered": 1}

    assert run("raft", "20s", {"at": "19s", "crash": "all"}, expect=expect).status == "inconclusive"
    assert run("raft", "20s", {"at": "9s", "crash": "all"}, expect=expect).status == "fail"
