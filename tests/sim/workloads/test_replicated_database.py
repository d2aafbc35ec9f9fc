"""Outages and lost writes of a primary with replicas. The faults strike at 10 s, at ten writes a second."""

from typing import Any

import pytest

import leadersim
from analysis.formatting import format_seconds
from leadersim._run.single import run_as_written
from protocols.common.replication import Branch, Position
from tests.support.answers import codes, figures_of, finding_of, serious_codes

CUT_FROM_REPLICA = {"at": "10s", "partition": [["n1"], ["others"]]}
CLIENTS_ON_BOTH_SIDES = {"at": "10s", "partition": [["n1", "c1"], ["others", "c2"]], "for": "11s"}


def database_scenario(
    *faults: dict[str, Any], synchronous: bool = False, **workload: Any
) -> leadersim.Scenario:
    return leadersim.load(
        {
            "warm_up": "0s",
            "name": "database",
            "duration": "25s",
            "protocol": {"name": "tests.support.scripted_database:SPEC", "synchronous": synchronous},
            "network": {"latency": "1ms"},
            "workload": {"name": "database-primary", "rate": "10/s", "arrival": "steady", **workload},
            "faults": list(faults),
        }
    )


def test_clients_that_stay_with_the_old_primary_lose_all_its_writes() -> None:
    result = leadersim.run(database_scenario(CUT_FROM_REPLICA))
    writes = figures_of(result._summary)["writes"]
    assert result.metrics["lost_writes"] == pytest.approx(100, abs=2)  # from the partition to the demotion
    assert result.metrics["lost_write_period"] == pytest.approx(10, abs=0.25)
    assert result.metrics["split_brain_time"] == pytest.approx(5)
    assert result.verdict.status == "fail"
    assert result._summary.main_finding == finding_of(result._summary, "lost-write")
    assert result.metrics["election_time"] == 5
    assert result.metrics["failover_time"] == pytest.approx(10.1, abs=0.1)  # the first write after 20 s
    assert result.metrics["downtime"] == pytest.approx(0.1, abs=0.1)
    assert format_seconds(result.metrics["lost_write_period"] or 0) in writes[1]


def test_a_health_check_moves_the_clients_at_the_promotion() -> None:
    result = leadersim.run(database_scenario(CUT_FROM_REPLICA, health_check="100ms"))
    assert result.metrics["lost_writes"] == pytest.approx(50, abs=2)


def test_clients_stop_writing_after_three_unanswered_health_checks() -> None:
    result = leadersim.run(database_scenario({"at": "5s", "pause": "s1", "for": "8s"}, health_check="1s"))
    first = result.outages.iloc[0]
    assert first.cause == "pause"
    assert 8 <= first.start <= 9.2


def test_clients_on_the_majority_side_have_an_outage_until_the_promotion() -> None:
    metrics = leadersim.run(database_scenario(CLIENTS_ON_BOTH_SIDES)).metrics
    assert metrics["failover_time"] == pytest.approx(
        5, abs=0.35
    )  # and one attempt_timeout at the old primary
    assert metrics["lost_writes"] == pytest.approx(50, abs=1)  # half of the writes


def test_a_synchronous_primary_loses_nothing_and_is_down_while_it_waits() -> None:
    metrics = leadersim.run(database_scenario(CUT_FROM_REPLICA, synchronous=True)).metrics
    assert (metrics["lost_writes"], metrics["lost_write_period"]) == (0, 0)
    assert metrics["downtime"] == pytest.approx(5, abs=0.35)


def test_a_crash_loses_the_replication_lag() -> None:
    lag = {"at": "1s", "degrade": {"from": "n1", "to": "n2", "latency": "8s"}, "for": "20s"}
    metrics = leadersim.run(database_scenario(lag, {"at": "10s", "power_off": "n1"})).metrics
    assert metrics["lost_writes"] == pytest.approx(30, abs=2)  # those after 7 s arrive after the promotion
    assert metrics["failover_time"] == pytest.approx(5, abs=0.35)


def test_an_isolated_primary_loses_nothing_and_the_user_is_told_why() -> None:
    isolated = database_scenario({"at": "10.1s", "isolate": "n1"})
    result = leadersim.run(isolated)
    assert result.metrics["lost_writes"] == 0
    assert result.metrics["failover_time"] == pytest.approx(4.9, abs=0.35)
    assert "fault-effect" in codes(result._summary)


@pytest.mark.parametrize("setting", [{"reads": "50%"}, {"fenced": True}])
def test_settings_without_effect_are_named(setting: dict[str, Any]) -> None:
    (notice,) = database_scenario(**setting).notices
    assert f"workload.{next(iter(setting))} has no effect" in notice


def test_a_position_includes_only_what_precedes_the_point_of_its_promotion() -> None:
    first, second, rival = Branch(1, 0, "n1", 0), Branch(2, 100, "n2", 0), Branch(2, 80, "n3", 0)
    promoted = Position((first, second), 500)
    assert promoted.includes(Position((first,), 100))
    assert not promoted.includes(Position((first,), 101))
    assert not promoted.includes(Position((first, second), 501))
    assert promoted.common_offset(Position((first, rival), 900)) == 80
    assert not Position((Branch(1, 0, "n1", 7),), 500).includes(Position((first,), 1))  # restarted empty


def test_a_client_that_is_cut_off_alone_does_not_stall_the_primary() -> None:
    """The other client is served throughout, however long the gaps between its writes are.

    The first is idle when the partition ends, and its next write succeeds, so its outage ends at 13 s.
    """
    alone = {"at": "1s", "partition": [["c1"], ["n1", "n2", "s1"]], "for": "12s"}
    result = leadersim.run(database_scenario(alone, rate="0.5/s", arrival="poisson"), trace="full")
    (early,) = result.outages.query("start < 13")[["start", "end", "downtime"]].values.tolist()
    assert early == pytest.approx([1, 13, 12 / 2], abs=1e-9)  # times are whole nanoseconds


def with_late_discovery(deadline: str) -> leadersim.Result:
    """Return a run with a write every 12 s, whose client learns of the promotion at 15 s only at 18 s."""
    faults = [{"at": "10s", "power_off": "n1"}, {"at": "11s", "pause": "s1", "for": "7s"}]
    return leadersim.run(
        database_scenario(*faults, rate="5/min", clients=1, health_check="100ms", deadline=deadline)
    )


def test_a_failover_lasts_while_an_earlier_write_waits_for_the_new_primary() -> None:
    """The write is confirmed after at most one more health check and one retry."""
    assert with_late_discovery("10s").metrics["failover_time"] == pytest.approx(8.1, abs=0.1)


@pytest.mark.parametrize(("deadline", "failover_s"), [("2s", 5), ("3500ms", 5), ("5s", 7)])
def test_a_write_waits_for_the_new_primary_only_until_its_own_deadline(
    deadline: str, failover_s: int
) -> None:
    """The write was issued at 12 s. A wait of less than the client timeout of 1 s is no stall."""
    assert with_late_discovery(deadline).metrics["failover_time"] == failover_s


def test_a_write_that_is_being_retried_waits_for_the_new_primary() -> None:
    """The write of 12 s is retried until 17 s, and no answer of n2 arrives in that time."""
    slow = {"at": "11s", "degrade": {"from": "n2", "to": "c1", "latency": "8s"}, "for": "10s"}
    result = leadersim.run(
        database_scenario({"at": "10s", "power_off": "n1"}, slow, rate="5/min", clients=1, deadline="5s")
    )
    assert result.metrics["failover_time"] == 7


def test_a_failover_does_not_last_until_a_rare_write() -> None:
    metrics = leadersim.run(
        database_scenario({"at": "10.5s", "power_off": "n1"}, rate="6/min", clients=1)
    ).metrics
    assert metrics["failover_time"] == pytest.approx(4.5)  # the writes are at 10 s and 20 s


def test_the_first_primary_does_not_wait_for_a_rare_write() -> None:
    metrics = leadersim.run(
        database_scenario({"at": "5s", "power_off": "n1"}, rate="3/min", clients=1)
    ).metrics
    assert (metrics["startup_time"], metrics["failover_time"]) == (0, 10)  # the first write is at 20 s


@pytest.mark.parametrize("seed", range(8))
def test_a_request_that_happens_to_meet_the_failover_is_no_finding(seed: int) -> None:
    """With about five requests in a run, each that fails is a fifth of them."""
    rare = database_scenario({"at": "12s", "power_off": "n1"}, rate="12/min", arrival="poisson", clients=1)
    # The scripted failover comes at a fixed time, so the fault must not be moved.
    assert serious_codes(run_as_written(rare, seed)._summary) == []
