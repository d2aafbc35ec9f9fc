"""The rules of a lock that is never renewed, each in a small run."""

from __future__ import annotations

from typing import Any

import pytest

import leadersim
from leadersim._loading import from_dict
from sim.run import simulate
from sim.trace.records import Led

LONG_JOB = {"name": "shedlock", "lock_at_most_for": "90s"}


def starts(*faults: dict[str, Any], **settings: Any) -> list[int]:
    """Return the seconds of the first five minutes at which a node began the job."""
    values = {"duration": "299s", "protocol": {"name": "shedlock", **settings}, "faults": [*faults]}
    records = simulate(from_dict(values), 1).records
    return [round(r.at_ns / 1e9) for r in records if type(r) is Led and r.at_ns < 299e9]


def test_one_node_runs_a_short_job_at_each_scheduled_time() -> None:
    assert starts(job_duration="10s") == [0, 60, 120, 180, 240]


@pytest.mark.parametrize(
    "job",
    [
        {"protocol": LONG_JOB | {"job_duration": "5min"}},
        {"protocol": LONG_JOB, "workload": {"name": "distributed-lock", "hold": ["5min", "5min"]}},
    ],
)
def test_a_job_that_outlasts_its_lock_runs_on_several_nodes(job: dict[str, Any]) -> None:
    """The second node starts at 2 min, and the third at 4 min."""
    result = leadersim.run(from_dict({"duration": "6min", **job}))

    assert result.summary.findings[0].text.startswith("The job ran on several nodes at once.")
    assert result.metrics["split_brain_time"] == pytest.approx(240, abs=0.1)


def test_lock_at_least_for_keeps_a_late_node_from_repeating_the_run() -> None:
    behind = {"at": "30s", "clock": {"of": "n1", "step": "-5s"}}
    settings: dict[str, Any] = {"nodes": 2, "job_duration": "1s", "time": "database"}

    assert starts(behind, **settings)[2:4] == [120, 125]
    assert starts(behind, lock_at_least_for="10s", **settings)[2:] == [120, 180, 240]


def test_a_plain_del_releases_the_lock_of_a_later_run() -> None:
    """The first job ends at 130 s, while the second has the lock from 120 s to 210 s."""
    settings: dict[str, Any] = {"lock_at_most_for": "90s", "job_duration": "130s"}

    assert starts(**settings) == [0, 120, 240]
    assert starts(preset="redis", **settings)[:3] == [0, 120, 180]


def test_a_clock_that_is_ahead_takes_the_lock_only_with_client_time() -> None:
    ahead = {"at": "10s", "clock": {"of": "followers", "step": "10min"}}

    assert starts(ahead, nodes=2) == [0, 60]
    assert starts(ahead, nodes=2, time="database") == [0]
