"""The demo's trials on real systems support what the accuracy page says, and the models agree with them."""

import math
from dataclasses import replace
from statistics import mean

import numpy as np
import pytest

import leadersim
from tests.support.paths import ROOT
from validation.calibration import demo
from validation.calibration.experiments import calibrate
from validation.real.data import PREDICTIONS, TRIALS, Case, list_cases, read_table, summarise
from validation.real.timeline import RoleChange, Timeline, Write

PAGE = " ".join((ROOT / "docs/reference/accuracy.md").read_text("utf-8").split())
DEMO_SEEDS = range(1, 16)


def test_the_accuracy_page_quotes_the_differences_in_the_tables() -> None:
    trials = read_table(TRIALS)
    predictions = read_table(PREDICTIONS)
    points = {}
    percentages = []
    faults = []
    for case in list_cases():
        measured = summarise(trials[case])
        predicted = summarise(predictions[case])
        points[case] = 100 * (predicted.availability - measured.availability)
        percentages.append(100 * abs(predicted.election_s / measured.election_s - 1))
        faults.append(len({row["fault_instant"] for row in trials[case]}))
    miss = points.pop(Case("lease", "server-down"))
    largest = max(map(abs, points.values()))

    assert f"In {len(points)} of {len(points) + 1} combinations" in PAGE
    assert f"availability was within {largest:.1f} percentage points" in PAGE
    assert f"was {miss:.1f} points too high" in PAGE
    assert f"median election time was within {math.ceil(max(percentages))} %" in PAGE
    assert f"only {min(faults)} to {max(faults)} separate faults" in PAGE


@pytest.mark.slow
def test_the_accuracy_page_says_how_far_the_demos_raft_is_from_etcd() -> None:
    trials = read_table(TRIALS)
    points = []
    for case in list_cases():
        if case.system == "etcd":
            runs = [leadersim.run(case.fault, seed=seed, trace="off") for seed in DEMO_SEEDS]
            simulated = mean(run.metrics["availability"] or 0 for run in runs)
            points.append(100 * abs(simulated - summarise(trials[case]).availability))

    assert f"whose availability is within {max(points):.1f} points of real etcd" in PAGE


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "case", "runs", "verdict"),
    [
        ("demo-overlap", "curator-266 paused-leader", 3, "pass"),
        ("demo-availability", "curator-266 partitioned-leader", 10, "pass"),
        ("demo-availability", "lease server-down", 15, "explained"),
    ],
)
def test_calibration_judges_the_models_by_the_trials(name: str, case: str, runs: int, verdict: str) -> None:
    """These results vary so little that a few runs decide them. `calibrate` checks the others too."""
    (experiment,) = (each for each in demo.experiments() if each.name == name)
    series = [replace(each, trials=runs) for each in experiment.series if each.name == case]
    (found,) = calibrate([replace(experiment, series=series)], jobs=1)

    assert [row.verdict for row in found.rows] == [verdict]


def test_trials_that_share_a_fault_do_not_narrow_the_margin_of_error() -> None:
    """The 100 faults have a standard deviation of 1, and Student's t for a 99 % interval is 2.63."""
    faults = [[-1.0] * 4, [1.0] * 4] * 50

    assert demo.find_margin_of_error(faults, np.mean) == pytest.approx(2.63 / math.sqrt(100), rel=0.05)


def test_a_paused_leader_counts_only_while_it_runs() -> None:
    """Host 1 pauses from 101 s to 113 s, and steps down at 113.2 s. Host 2 leads from 104 s."""
    changes = [RoleChange(90, 1, True), RoleChange(104, 2, True), RoleChange(113.2, 1, False)]
    # The second write is too late, and the deadline of the last one is after the end of the trial.
    writes = [Write(100.7, 100.8), Write(100.95, 104.1), Write(104.4, 104.5), Write(114.5)]
    timeline = Timeline(fault_s=101, old_leader=1, disabled_until_s=113, changes=changes, writes=writes)

    assert timeline.was_healthy_before()
    assert not replace(timeline, writes=writes[1:]).was_healthy_before()
    assert timeline.election_s() == 3
    assert timeline.overlap_s() == pytest.approx(0.2, abs=0.001)
    assert timeline.availability() == pytest.approx(1 - (104.5 - 100.95) / 15, abs=0.0001)


@pytest.mark.soak
def test_the_models_agree_with_all_trials_except_for_the_slow_restart() -> None:
    failed = []
    for found in calibrate(demo.experiments(), jobs=1):
        failed += [(row.series, row.statistic, row.verdict) for row in found.rows if row.verdict != "pass"]

    assert failed == [("lease server-down", "mean", "explained")]
