"""Holds the models to the trials of the demo's scenarios on real systems, in validation/real/trials.csv.

The tolerances come from the trials alone. A result may differ by the usual tolerance of the calibration, or
by the 99 % margin of error of the measurement if that is larger. 99 % is also the level of the calibration's
other statistical tests.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from statistics import median

import numpy as np
from scipy.stats import t as student_t

import leadersim
from tests.support.scenarios import scenario_file
from validation.calibration import measures
from validation.calibration.experiments import Experiment, Series, overrides
from validation.real.data import (
    PROTOCOLS,
    TRIALS,
    Case,
    Row,
    Summary,
    list_cases,
    read_column,
    read_table,
    summarise,
)

RUNS = 100
QUICK_RUNS = 10
PREDICTION_SEEDS = range(1, 61)
"""The seeds of validation/real/predictions.csv."""

# The usual tolerances: that of a fraction in published.yaml, and those of a median time in models.py.
AVAILABILITY_POINTS = 1.0
ETCD_PERCENT = 12.0
OTHER_PERCENT = 10.0

SLOW_RESTART = Case("lease", "server-down")
SLOW_RESTART_REASON = (
    "real PostgreSQL needed about 0.6 s to restart, whereas the simulated database answers at once"
)


def experiments() -> list[Experiment]:
    """Return an experiment for each of the demo's results."""
    table = read_table(TRIALS)
    availability = []
    election = []
    split_brain = []
    overlap = []
    for case in list_cases():
        rows = table[case]
        availability.append(_compare_availability(case, rows))
        election.append(_compare_median(case, rows, "election", measures.election_ms))
        # A deposed etcd leader cannot commit, so its trials have no split brain by definition.
        if case.system != "etcd":
            split_brain.append(_compare_split_brain(case, rows))
        if summarise(rows).overlap_s > 0:
            overlap.append(_compare_median(case, rows, "overlap", measures.split_brain_ms))
    source = "real etcd, PostgreSQL, ZooKeeper and Curator; see validation/real/README.md"
    return [
        Experiment("demo-availability", "availability in the demo's scenarios", source, availability),
        Experiment("demo-election", "election time in the demo's scenarios", source, election),
        Experiment("demo-split-brain", "how often two nodes led at once", source, split_brain),
        Experiment("demo-overlap", "for how long two nodes led at once", source, overlap),
    ]


def predict(case: Case) -> Summary:
    """Return what the current model predicts."""
    scenario = leadersim.load(scenario_file(case.fault), overrides({"protocol": PROTOCOLS[case.system]}))
    results = [leadersim.run(scenario, seed=seed, trace="off") for seed in PREDICTION_SEEDS]
    elections_ms = [measures.election_ms(result) for result in results]
    return Summary(
        availability=float(np.mean([measures.availability_share(result) for result in results])),
        election_s=median(elections_ms) / 1000,
        overlap_s=median(measures.split_brain_ms(result) for result in results) / 1000,
    )


def _series(
    case: Case,
    measure: Callable[[leadersim.Result], float],
    sample: Sequence[float],
    expect: Mapping[str, str],
) -> Series:
    return Series(
        name=str(case),
        scenario=case.fault,
        set={"protocol": PROTOCOLS[case.system]},
        measure=measure,
        trials=RUNS,
        quick=QUICK_RUNS,
        sample=sample,
        expect=expect,
    )


def _compare_availability(case: Case, rows: Sequence[Row]) -> Series:
    margin = find_margin_of_error(_group_by_fault(rows, "availability"), np.mean)
    expect = {"mean": f"+- {max(AVAILABILITY_POINTS, 100 * margin):.1f} points"}
    series = _series(case, measures.availability_share, read_column(rows, "availability"), expect)
    if case == SLOW_RESTART:
        return replace(series, expect={}, claims=expect, reason=SLOW_RESTART_REASON)
    return series


def _compare_median(
    case: Case, rows: Sequence[Row], column: str, measure: Callable[[leadersim.Result], float]
) -> Series:
    times_s = read_column(rows, column)
    margin_s = find_margin_of_error(_group_by_fault(rows, column), np.median)
    usual_percent = ETCD_PERCENT if case.system == "etcd" else OTHER_PERCENT
    percent = max(usual_percent, 100 * margin_s / median(times_s))
    return _series(case, measure, [1000 * time_s for time_s in times_s], {"p50": f"+- {percent:.0f}%"})


def _compare_split_brain(case: Case, rows: Sequence[Row]) -> Series:
    # Fisher's test needs independent trials, so each fault counts once, as in measured.py.
    sample = [trials[0] for trials in _group_by_fault(rows, "split")]
    return _series(case, measures.split_brain_share, sample, {"share p": "above 0.01"})


def _group_by_fault(rows: Sequence[Row], column: str) -> list[list[float]]:
    faults: dict[str, list[Row]] = {}
    for row in rows:
        faults.setdefault(row["fault_instant"], []).append(row)
    return [read_column(trials, column) for trials in faults.values()]


def find_margin_of_error(faults: Sequence[Sequence[float]], statistic: Callable[..., object]) -> float:
    """Return half the width of the 99 % confidence interval of `np.mean` or `np.median` over all trials.

    Each element of `faults` has the same number of trials. These are not independent, because they shared
    one fault, so the standard error comes from a bootstrap that draws whole faults.
    """
    count = len(faults)
    drawn = np.random.default_rng(0).choice(np.array(faults), size=(2000, count))
    standard_error = np.std(np.asarray(statistic(drawn, axis=(1, 2))))
    return float(student_t.ppf(0.995, count - 1) * standard_error)
