"""The script that users can copy gets the same results from `Result.timeline` as the metrics do."""

import runpy
import shutil
import sys
from pathlib import Path
from typing import Any

import pytest

import leadersim
from analysis.examples import three_elections
from analysis.results.result import Result
from analysis.scripts import recompute

CRASH = {"at": "2s", "crash": "leader"}
PAUSE = {"at": "2s", "pause": "leader", "for": "5s"}
PARTITION = {"at": "2s", "partition": ["leader", "others"], "for": "6s"}
CLIENTS = {"name": "database-primary", "rate": "5/s"}

# Each case has a protocol, further keys of its scenario, and a query for the rows that it is meant to have.
CASES: dict[str, tuple[str, dict[str, Any], str]] = {
    "no fault": ("raft", {}, "start > 0 and not in_period"),
    "crash after a warm-up": ("raft", {"faults": [CRASH], "warm_up": "auto"}, "start < 0"),
    "crashes with clients": (
        "raft",
        {"faults": [{"first": "2s", "every": "3s", "crash": "leader", "for": "1s"}], "workload": CLIENTS},
        "change == 1",
    ),
    "only some clients are served": (
        "raft",
        {"faults": [{"at": "2s", "isolate": "c1", "for": "3s"}], "workload": CLIENTS},
        "0 < served < 1",
    ),
    "timed from the last contact": (
        "raft",
        {"faults": [{"at": "2s", "loss": "70%", "for": "6s"}]},
        "event == 'successor elected'",
    ),
    "unfinished election": (
        "raft",
        {"faults": [{"at": "2s", "crash": "all"}]},
        "event == 'leader failed' and end >= 10",
    ),
    "run is extended": ("lease", {"faults": [CRASH | {"at": "9900ms"}]}, "start > 10"),
    "graceful stop, then a crash": (
        "etcd-cluster",
        {"faults": [{"at": "3s", "stop": "leader", "for": "1s"}, CRASH | {"at": "6s"}]},
        "event == 'handover began'",
    ),
    "instant of split brain": (
        "etcd",
        {"protocol": {"name": "etcd", "nodes": 3, "timeout": "2s"}, "faults": [PAUSE], "workload": CLIENTS},
        "split_brain and length == 0",
    ),
    "drift": (
        "lease",
        {"faults": [PARTITION, {"at": "1s", "drift": "-60%", "node": "leader"}], "workload": CLIENTS},
        "split_brain and length > 0",
    ),
    "two incidents": (
        "bully",
        {"faults": [PARTITION | {"for": "3s"}, PARTITION | {"at": "7s", "for": "2500ms"}]},
        "split_brain and start > 6",
    ),
    "unfinished split brain": (
        "bully",
        {"faults": [{"at": "2s", "partition": ["leader", "others"]}]},
        "split_brain and end >= 10",
    ),
    "never a leader": ("raft", {"faults": [{"at": "0s", "crash": "all"}]}, "length >= 10 and served == 0"),
    "stopped before the first leader": (
        "raft",
        {"stop_when": {"event": "leader_elected"}},
        "not in_period",
    ),
}


def assert_agreement(result: Result) -> None:
    """Compare what the script calculates with the metrics, to within the rounding of floats."""
    timeline = result.timeline
    metrics = result.metrics

    elections = recompute.compute_elections(timeline)
    election_time = metrics.observe("election_time")
    if election_time is None:
        assert elections.empty
    else:
        assert elections["election_time"].max() == pytest.approx(election_time.value, abs=1e-10)
        assert elections["censored"].any() == election_time.censored

    incidents = recompute.compute_split_brain(timeline)
    assert len(incidents) == metrics["split_brain_incidents"]
    assert incidents["length"].sum() == pytest.approx(metrics["split_brain_time"], abs=1e-10)

    # The metric also rounds the downtime of each moment to nanoseconds.
    assert recompute.compute_availability(timeline) == pytest.approx(metrics["availability"], abs=1e-8)


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
def test_script_agrees_with_the_metrics(case: str, tmp_path: Path) -> None:
    protocol, keys, query = CASES[case]
    usual = {"duration": "10s", "warm_up": "0s", "protocol": {"name": protocol, "nodes": 3, "timeout": "1s"}}
    leadersim.run(usual | keys).write(tmp_path)
    result = leadersim.read(tmp_path)

    assert isinstance(result, Result)
    assert not result.timeline.query(query).empty
    assert_agreement(result)


def test_a_copy_of_the_script_prints_the_results_of_a_saved_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Leaders crash at 10 s and 25 s of 30 s. The first has a successor after 0.25 s, the second has none."""
    three_elections().write(tmp_path / "run")
    copy = shutil.copy(recompute.__file__, tmp_path)
    monkeypatch.setattr(sys, "argv", ["recompute.py", str(tmp_path / "run")])

    runpy.run_path(str(copy), run_name="__main__")

    lines = [line.split() for line in capsys.readouterr().out.splitlines()]
    assert ["10.0", "10.25", "False", "0.25"] in lines
    assert ["25.0", "NaN", "True", "5.00"] in lines
    # The first leader serves from 0.18 s on, and the second 0.28 s after the crash.
    assert float(lines[-1][-1]) == pytest.approx(1 - (0.28 + 5) / (30 - 0.18))
