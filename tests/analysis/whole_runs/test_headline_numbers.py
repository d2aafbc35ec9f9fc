"""Every headline number of a sweep follows from `Sweep.runs` with one line of pandas."""

import pandas as pd
import pytest

import leadersim
from analysis.formatting import format_seconds, format_time_share
from leadersim import plots
from tests.support.answers import main_table

SCENARIO = {
    "duration": "4s",
    "protocol": {"name": "lease", "nodes": 3, "timeout": "300ms"},
    "workload": {"name": "external-store", "fenced": True},
    "faults": [
        {"at": "500ms", "stop": "leader", "for": "100ms"},
        {"at": "1s", "crash": "leader", "for": "500ms"},
        {"at": "2s", "clock": {"of": "leader", "rate": "-50%"}},
        {"at": "2s..2.3s", "partition": ["leader", "servers"], "for": "100ms..1s"},
    ],
    "expect": {"election_time.p50": "< 9s", "handover_time.p90": "< 9s", "availability.p90": "> 1%"},
}


@pytest.fixture(scope="module")
def sweep() -> leadersim.Sweep:
    return leadersim.sweep(SCENARIO, seeds=32, jobs=1)


def median(values: pd.Series[float]) -> float:
    return float(values.quantile(0.5, interpolation="lower"))


def test_the_row_of_a_configuration_sums_up_its_runs(sweep: leadersim.Sweep) -> None:
    runs = sweep.runs
    expected = {
        "election_time": median(runs["election_time"]),
        "split_brain_time": runs["split_brain_time"].mean(),
        "availability": runs["availability"].mean(),
        "downtime": runs["downtime"].mean(),
        "split_brain_runs": (runs["split_brain_time"] > 0).sum(),
        "split_brain_median": median(runs.query("split_brain_time > 0")["split_brain_time"]),
        "rejected_write_runs": (runs["rejected_writes"] > 0).sum(),
    }
    for name in ("election_time", "split_brain_time", "availability", "downtime"):
        expected |= {f"{name}_min": runs[name].min(), f"{name}_max": runs[name].max()}

    assert 0 < expected["split_brain_runs"] < len(runs) < len(sweep.leader_changes)
    assert sweep.configurations.iloc[0][list(expected)].to_dict() == pytest.approx(expected)


def test_a_percentile_in_expect_is_that_of_the_runs(sweep: leadersim.Sweep) -> None:
    """90 % of 32 runs are 29, counted from the best."""
    runs = sweep.runs

    assert sweep.checks.query("kind == 'expect'").set_index("name")["observed"].to_dict() == {
        "election_time.p50": median(runs["election_time"]),
        "handover_time.p90": runs["handover_time"].nsmallest(29).max(),
        "availability.p90": runs["availability"].nlargest(29).min(),
    }


def test_the_screen_and_the_plot_show_the_same_numbers(sweep: leadersim.Sweep) -> None:
    runs = sweep.runs
    times = runs["election_time"]
    p50, p90, longest = map(format_seconds, (median(times), times.nsmallest(29).max(), times.max()))
    (summary,) = sweep._summaries
    legend = plots.failover_cdf(sweep, "election_time").get_legend()

    assert main_table(summary).rows[0][1:5] == ["32/32", p50, p90, longest]
    assert f"was {format_time_share(runs['availability'].mean())}." in str(sweep)
    assert legend is not None
    assert f"median {p50}, max {longest}" in legend.get_texts()[0].get_text()
