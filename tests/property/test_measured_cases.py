"""Cases in which a result that is inferred from faults, and not observed, is wrong or missing.

Some are guards instead: a simpler definition would give them an absurd answer.
"""

from __future__ import annotations

from typing import Any

import pytest
import yaml

import leadersim
from tests.support.result_cases import MEASURES, digits, run_case


def test_earlier_crash_does_not_hide_the_failover_of_a_slow_network() -> None:
    result = run_case("crash-then-slow-network")

    assert [digits(each) for each in result.leader_changes.failover_time] == [1.39, 20.5]
    assert result.verdict.status == "fail"


@pytest.mark.parametrize("seed", range(5))
def test_broken_clock_raises_availability_but_lowers_the_share_with_one_leader(seed: int) -> None:
    sound = run_case("drift-availability", seed=seed).metrics
    broken = run_case("drift-availability", {"faults.0.clock.rate": "-50%"}, seed).metrics

    assert digits(broken["availability"]) >= digits(sound["availability"])
    assert digits(broken["split_brain_share"]) > digits(sound["split_brain_share"]) == 0
    assert digits(broken["one_leader_share"]) < digits(sound["one_leader_share"])


def test_shares_are_columns_of_a_sweep() -> None:
    runs = leadersim.sweep(MEASURES / "drift-availability.yaml", seeds=2).runs

    assert {"no_leader_share", "one_leader_share", "split_brain_share"} <= set(runs.columns)


def test_change_at_the_end_of_the_only_fault_has_a_time_and_that_cause() -> None:
    (change,) = run_case("etcd-one-link").leader_changes.to_dict("records")

    assert change["onset"] == pytest.approx(70, abs=1)  # within an election timeout of the end
    assert change["failover_time"] > 0
    assert change["cause"] == "partition"


def test_returning_follower_does_not_date_the_change_back_to_its_isolation() -> None:
    assert digits(run_case("follower-returns").metrics["failover_time"], 2) == 0.13


def test_failover_of_a_holder_that_writes_on_begins_with_the_fault() -> None:
    metrics = run_case("holder-writes-on").metrics

    assert digits(metrics["failover_time"]) == 10.5  # its lease of 15 s was last renewed 4.9 s before
    assert digits(metrics["downtime"], 2) == 0.47


@pytest.mark.slow
@pytest.mark.parametrize("overrides", [{}, {"protocol.quorum": 2, "liveness.crash": ["n1", "s1", "s2"]}])
def test_too_few_sentinels_for_a_failover_violate_nothing(overrides: dict[str, Any]) -> None:
    result = run_case("sentinel-quorum-out-of-reach", {"protocol.failover_timeout": "30s", **overrides})

    assert not result.violations
    assert result.verdict.status == "inconclusive"


def test_outage_lasts_until_the_first_answer_of_the_new_master() -> None:
    metrics = run_case("sentinel-tail").metrics

    assert digits(metrics["failover_time"]) == 3.34
    assert digits(metrics["downtime"]) == 4.16
    assert metrics["outages"] == 1


def test_failover_is_downtime_even_if_no_request_fails() -> None:
    metrics = run_case("short-failover-rare-requests").metrics

    assert metrics["failed_writes"] == 0
    assert digits(metrics["downtime"]) == digits(metrics["failover_time"]) == 0.169


def test_slow_and_dead_api_server_give_alike_election_times() -> None:
    """Either lasts a minute. Then the successor waits for at most a lease of 15 s, and a few retries."""
    dead = {"faults": [{"at": "60s", "crash": "s1", "restart_after": "60s"}]}

    assert 60 < digits(run_case("slow-api-or-dead-api").metrics["election_time"]) < 85
    assert 60 < digits(run_case("slow-api-or-dead-api", dead).metrics["election_time"]) < 85


def test_network_too_slow_for_any_request_is_an_outage() -> None:
    result = run_case("slow-network")

    assert digits(result.metrics["downtime"]) == 20.0
    assert digits(result.metrics["availability"]) == 0.661
    assert list(result.outages.reason) == ["no service"]


@pytest.mark.parametrize(("limit", "status"), [("< 30s", "inconclusive"), ("< 100ms", "fail")])
def test_slow_network_without_a_workload_cannot_meet_a_limit_on_downtime(limit: str, status: str) -> None:
    """Only the downtime of the crash can be seen, which is about a second."""
    written = yaml.safe_load((MEASURES / "slow-network.yaml").read_text("utf-8"))
    del written["workload"]
    written["faults"].append({"at": "50s", "crash": "leader"})

    assert leadersim.run(written | {"expect": {"downtime": limit}}).verdict.status == status


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 5))])
def test_tiny_loss_leaves_the_election_time_after_a_stalled_disk(seed: int) -> None:
    """The loss draws other latencies, which move the election by a millisecond. The onset stays."""
    lossy = run_case("stalled-disk-and-tiny-loss", seed=seed).leader_changes
    lossless = run_case("stalled-disk-and-tiny-loss", {"network.loss": "0%"}, seed).leader_changes

    assert list(lossy.cause) == list(lossless.cause) == ["disk"]
    assert list(lossy.onset) == list(lossless.onset)
    assert list(lossy.election_time) == pytest.approx(list(lossy.elected_at - lossless.onset))
