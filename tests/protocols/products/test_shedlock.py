"""The rules of a lock that is never renewed, each in a small run."""

from __future__ import annotations

from typing import Any

import pytest

import leadersim
from leadersim._run.loading import from_dict
from leadersim.errors import ScenarioError
from sim.run import simulate
from sim.trace.records import BecameLeader
from tests.support.answers import codes, finding_of, serious_codes
from tests.support.runs import run_without_warm_up

LONG_JOB = {"name": "shedlock", "lock_at_most_for": "90s"}


def starts(*faults: dict[str, Any], **settings: Any) -> list[int]:
    """Return the seconds of the first five minutes at which a node began the job."""
    values = {
        "warm_up": "0s",
        "duration": "299s",
        "protocol": {"name": "shedlock", **settings},
        "faults": [*faults],
    }
    records = simulate(from_dict(values), 1).records
    return [round(r.at_ns / 1e9) for r in records if type(r) is BecameLeader and r.at_ns < 299e9]


def test_one_node_runs_a_short_job_at_each_scheduled_time() -> None:
    assert starts(job_duration="10s") == [0, 60, 120, 180, 240]


@pytest.mark.parametrize(
    "job",
    [
        {"protocol": LONG_JOB | {"job_duration": "5min"}},
        {
            "protocol": LONG_JOB | {"job_duration": "10min"},
            "workload": {"name": "distributed-lock", "hold": ["5min", "5min"]},
        },
    ],
)
def test_a_job_that_outlasts_its_lock_runs_on_several_nodes(job: dict[str, Any]) -> None:
    """The second node starts at 2 min, and the third at 4 min."""
    result = leadersim.run(from_dict({"duration": "6min", **job}))

    assert "split-brain" in serious_codes(result.summary)
    assert result.metrics["split_brain_time"] == pytest.approx(240, abs=0.1)


def test_lock_at_least_for_keeps_a_late_node_from_repeating_the_run() -> None:
    behind = {"at": "30s", "clock": {"of": "n1", "step": "-5s"}}
    settings: dict[str, Any] = {"nodes": 2, "job_duration": "1s", "time": "database"}

    assert starts(behind, **settings)[2:4] == [120, 125]
    assert starts(behind, lock_at_least_for="10s", **settings)[2:] == [120, 180, 240]


@pytest.mark.parametrize(("at_least", "duplicates"), [("0s", 3), ("10s", 0)])
def test_a_repeated_run_is_a_duplicate_job(at_least: str, duplicates: int) -> None:
    """From 30 s on, n1 is 5 s late. It wakes for the run at 1 min by its old clock, and repeats three."""
    protocol = {"name": "shedlock", "nodes": 2, "job_duration": "1s", "time": "database"}
    result = leadersim.run(
        {
            "duration": "270s",
            "protocol": protocol | {"lock_at_least_for": at_least},
            "faults": [{"at": "30s", "clock": {"of": "n1", "step": "-5s"}}],
        }
    )

    assert result.metrics["anomalies.jobs_run_twice"] == duplicates


def test_a_redis_that_restarts_lets_the_next_run_overlap() -> None:
    crash = {"at": "10s", "crash": "s1", "restart_after": "1s"}

    assert starts(crash, preset="redis", job_duration="5min") == [0, 60]
    assert starts(crash, preset="redis", job_duration="5min", durable=True) == [0]


def test_a_plain_del_releases_the_lock_of_a_later_run() -> None:
    """The first job ends at 130 s, while the second has the lock from 120 s to 210 s."""
    settings: dict[str, Any] = {"lock_at_most_for": "90s", "job_duration": "130s"}

    assert starts(**settings) == [0, 120, 240]
    assert starts(preset="redis", **settings)[:3] == [0, 120, 180]


def test_a_clock_that_is_ahead_takes_the_lock_only_with_client_time() -> None:
    ahead = {"at": "10s", "clock": {"of": "followers", "step": "10min"}}

    assert starts(ahead, nodes=2, job_duration="5min") == [0, 60]
    assert starts(ahead, nodes=2, job_duration="5min", time="database") == [0]


def missed(*faults: dict[str, Any], workload: str | None = None, **settings: Any) -> float | None:
    """Return the missed jobs of ten minutes."""
    values = {
        "warm_up": "0s",
        "duration": "10min",
        "protocol": {"name": "shedlock", **settings},
        "faults": [*faults],
    }
    if workload is not None:
        values["workload"] = workload
    return leadersim.run(values).metrics["anomalies.jobs_missed"]


@pytest.mark.parametrize("workload", [None, "external-store"])
def test_the_runs_that_a_dead_holder_blocks_are_missed(workload: str | None) -> None:
    """The lock is taken at 1 min and expires at 4.5 min, so the runs at 2, 3 and 4 min are skipped."""
    crash = {"at": "65s", "crash": "leader"}

    assert missed(crash, workload=workload, job_duration="10s", lock_at_most_for="210s") == 3
    assert missed(workload=workload, job_duration="10s", lock_at_most_for="210s") == 0


def test_the_summary_shows_missed_jobs_and_no_lost_writes() -> None:
    summary = leadersim.run("shedlock-node-killed").summary

    assert finding_of(summary, "missed-job").fields["count"] == 9
    assert {"lost-write", "asynchronous-replication"}.isdisjoint(codes(summary))


def test_a_job_that_outlasts_the_interval_misses_every_other_run_with_a_notice() -> None:
    scenario = from_dict({"duration": "1min", "protocol": {"name": "shedlock", "job_duration": "90s"}})

    assert missed(job_duration="90s") == 5
    assert any("missed even without a fault" in notice for notice in scenario.notices)


@pytest.mark.parametrize("step", ["-20s", "20s"])
def test_a_run_on_a_wrong_clock_is_not_missed(step: str) -> None:
    assert missed({"at": "5s", "clock": {"of": "n1", "step": step}}, nodes=1, job_duration="10s") == 0


def test_a_job_without_a_duration_ends_in_time_for_the_next_run() -> None:
    assert starts() == [0, 60, 120, 180, 240]


@pytest.mark.parametrize("workload", ["config-updates", "database-primary", "job-scheduler", "rate-limiter"])
def test_a_workload_that_needs_a_leader_between_runs_is_refused(workload: str) -> None:
    with pytest.raises(ScenarioError, match=f"{workload} needs a leader at all times.* external-store"):
        missed(workload=workload, job_duration="20s")


def test_a_critical_section_that_outlasts_the_job_has_a_notice() -> None:
    lock = {"name": "distributed-lock", "hold": ["5min", "5min"]}
    scenario = from_dict({"duration": "1min", "protocol": "shedlock", "workload": lock})

    assert any("set protocol.job_duration above hold" in notice for notice in scenario.notices)


@pytest.mark.parametrize(("lock_at_most_for", "missed"), [("30s", 0), ("150s", 2)])
def test_a_lost_unlock_costs_only_the_runs_that_it_blocks(lock_at_most_for: str, missed: int) -> None:
    """The run at 60 s ends at 70 s, while its node is cut off. The next runs are due at 120 s and 180 s."""
    protocol = {"name": "shedlock", "job_duration": "10s", "lock_at_most_for": lock_at_most_for}
    cut = {"at": "69s", "partition": [["leader"], ["s1"]], "for": "200s"}

    metrics = run_without_warm_up(protocol, "300s", cut).metrics

    assert metrics["anomalies.jobs_missed"] == missed
    assert metrics["leader_changes"] == (1 if missed else 0)
    assert bool(metrics["downtime"]) == bool(missed)


def test_a_database_that_is_down_between_two_runs_of_a_job_costs_nothing() -> None:
    down = {"at": "20s", "crash": "s1", "restart_after": "20s"}

    assert (
        run_without_warm_up({"name": "shedlock", "job_duration": "10s"}, "130s", down).metrics["downtime"]
        == 0
    )


@pytest.mark.slow
def test_an_hourly_job_misses_the_runs_at_which_its_database_is_down() -> None:
    """An outage of two hours meets two of the hourly runs."""
    protocol = {"name": "shedlock", "interval": "1h", "job_duration": "1min"}
    faults = [{"at": "90min", "crash": "s1", "restart_after": "2h"}]

    result = leadersim.run({"duration": "5h", "protocol": protocol, "faults": faults})

    assert result.metrics["anomalies.jobs_missed"] == 2
