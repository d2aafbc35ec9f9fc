"""The bars in the table of a comparison, which pages and plots both draw."""

from statistics import fmean

from analysis.measures.distribution import Observed
from analysis.render.blocks import Bar
from analysis.summary.summary import Summary

WHOLE_DOWNTIME = "whole_downtime"
METRICS_WITH_BARS = {
    "election_time": "election_time",
    "split_brain_time.p50": "split_brain_time",
    "downtime": "downtime",
    WHOLE_DOWNTIME: WHOLE_DOWNTIME,
}
"""The keys of the quantities that get bars, and their metrics."""


def measure_bar(metric: str, summary: Summary, hue: int = 0) -> Bar:
    """Return the mean downtime of a configuration, or the median of another time."""
    is_split_brain = metric == "split_brain_time"
    is_whole = metric == WHOLE_DOWNTIME
    times = summary.whole_downtime if is_whole else summary.distribution(metric, affected=is_split_brain)
    runs = list(times.by_seed.values())
    if metric not in ("downtime", WHOLE_DOWNTIME) or not runs:
        median = times.percentile("p50") or Observed(0)
        return Bar(median.value, runs, hue=None if is_split_brain else hue)
    # A second leader can hide downtime, so the time in which clients were served in split brain follows.
    periods = summary.values("period")
    shares = summary.values("served_in_split_brain")
    hatched_s = sum(share * periods[seed] for seed, share in shares.items()) / len(runs)
    return Bar(fmean(run.value for run in runs), runs, hatched_s, hue)
