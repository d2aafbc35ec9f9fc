"""Adds up the rows of each design to a `Year`."""

from collections.abc import Mapping, Sequence
from statistics import fmean
from typing import NamedTuple

from analysis.compare.cases import Scenarios, has_year
from analysis.compare.dimensions import Dimension, find_varied_dimensions
from analysis.compare.year.gaps import Gap, find_gaps
from analysis.compare.year.rows import (
    QUIET,
    add_column,
    is_from_before_bands,
    select_counted,
    select_quiet,
)
from analysis.confidence import bound_share, find_margins
from analysis.grouping import group_by
from analysis.measures.columns import Row
from analysis.render import Finding
from analysis.summary.summary import Summary
from analysis.verdict.check import check_notice, decide, judge_notice
from sim.trace.records import YEAR_S


class Margin(NamedTuple):
    """By how many seconds the true downtime of a row may differ from that of its seeds."""

    row: Summary
    below: float
    above: float


class Year(NamedTuple):
    """The totals of one design, with times in seconds. They are only lower bounds if there are `gaps`."""

    rows: Scenarios  # all those of the design, whether or not they count
    verdict: str  # the worst of them
    downtimes: Mapping[str, float]  # by incident, and for `QUIET`
    downtime_high: float  # the upper confidence limit of their sum, which covers only the choice of seeds
    margins: Sequence[Margin]  # they add up, since rows that share their seeds may err alike
    split_brain_time: float
    leader_changes: float | None
    unsafe_incidents: float | None
    gaps: Sequence[Gap]

    @property
    def first(self) -> Summary:
        """A row that has the protocol and the settings of the design."""
        return next(iter(self.rows))

    @property
    def downtime(self) -> float:
        """The downtime of all causes together."""
        return min(YEAR_S, sum(self.downtimes.values()))

    def as_row(self) -> Row:
        """Return its columns in `Sweep.year`. A lower bound must not pass for a total."""
        largest = max(self.downtimes, key=self.downtimes.__getitem__)
        totals = {
            "downtime": self.downtime,
            "availability": 1 - self.downtime / YEAR_S,
            "availability_low": 1 - self.downtime_high / YEAR_S,
            "split_brain_time": self.split_brain_time,
            "leader_changes": self.leader_changes,
            "unsafe_incidents": self.unsafe_incidents,
        }
        return {
            "verdict": self.verdict,
            **(dict.fromkeys(totals) if self.gaps else totals),
            "largest_cause": largest if self.downtime and not self.gaps else "",
            "gaps": "; ".join(gap.reason for gap in self.gaps),
            "causes": dict(self.downtimes),
        }


def list_years(summaries: Sequence[Summary], scenarios: Scenarios, notices: Sequence[Finding]) -> list[Year]:
    """Return the year of each design, or nothing if no scenario says how often it occurs."""
    if not has_year(scenarios):
        return []
    names = dict.fromkeys(summary.incident for summary in summaries)
    years = []
    for design in group_by(summaries, lambda summary: (summary.protocol, *summary.varied.items())).values():
        rows = {summary: scenarios.get(summary, {}) for summary in design}
        missing = [notice for notice in notices if _lacks_runs(design[0], notice)]
        gaps = [Gap(f"{name} was not run") for name in names if all(each.incident != name for each in design)]
        if missing:
            gaps.append(Gap("some runs are missing"))
        gaps += find_gaps(select_counted(rows))
        verdicts = [summary.status for summary in design] + [judge_notice(each.code) for each in missing]
        years.append(_add_up(rows, decide(verdicts), list(dict.fromkeys(gaps))))
    return years


def find_axis(years: Sequence[Year]) -> Dimension | None:
    """Return the first setting for which the designs have different numbers, such as the timeout."""
    varied = find_varied_dimensions([year.first for year in years])
    return next((dimension for dimension in varied if dimension.numbers), None)


def _lacks_runs(summary: Summary, notice: Finding) -> bool:
    """Return whether a notice on the sweep says that runs of this configuration's design are missing."""
    has_settings = notice.fields.get("vary", {}).items() <= summary.varied.items()
    has_protocol = notice.fields.get("protocol") in (None, "", summary.protocol)
    return has_settings and has_protocol and bool(check_notice(notice.code, notice.fields))


def _add_up(rows: Scenarios, verdict: str, gaps: Sequence[Gap]) -> Year:
    counted = select_counted(rows)
    incidents = [summary for summary in counted if summary.values("yearly_downtime")]
    quiet = [summary for summary in select_quiet(counted) if add_column(summary, "quiet_time")]

    def add(metric: str) -> float:
        return sum(_mean(each, f"yearly_{metric}") for each in incidents) + _add_quiet(quiet, metric)

    downtimes = {}
    for name, bands in group_by(incidents, lambda summary: summary.incident).items():
        downtimes[name] = sum(_mean(summary, "yearly_downtime") for summary in bands)
    downtimes[QUIET] = _add_quiet(quiet, "downtime")
    margins = [_find_margin(summary) for summary in incidents]
    if quiet:
        margins.append(_find_quiet_margin(quiet))

    if any(map(is_from_before_bands, incidents)):
        high_s = _bound_as_saved(incidents) + YEAR_S * max(map(_bound_quiet_share, quiet), default=0)
        changes = unsafe = None
    else:
        high_s = sum(downtimes.values()) + sum(margin.above for margin in margins)
        changes = add("leader_changes")
        unsafe = sum(_mean(each, "yearly_incidents") * _mean(each, "unsafe") for each in incidents)
    if not unsafe and any(summary.above_zero("unsafe") for summary in rows):  # a row that has no rate
        unsafe = None
    split_s = min(YEAR_S, add("split_brain"))
    return Year(rows, verdict, downtimes, min(YEAR_S, high_s), margins, split_s, changes, unsafe, gaps)


def _mean(summary: Summary, column: str) -> float:
    return fmean(summary.values(column).values())


def _find_margin(summary: Summary) -> Margin:
    # A seed that no run had could lose all of the incident, for example if the leader is elsewhere.
    most_s = max(summary.values("yearly_exposure").values())
    return Margin(summary, *find_margins(list(summary.values("yearly_downtime").values()), most_s))


def _bound_as_saved(incidents: Sequence[Summary]) -> float:
    """Return the upper limit of their downtime that 7.3 gave, whose rows all had the same seeds."""
    exposure_s = sum(max(summary.values("yearly_exposure").values()) for summary in incidents)
    downtime_s = sum(_mean(summary, "yearly_downtime") for summary in incidents)
    runs = min(summary.runs for summary in incidents)
    return exposure_s and exposure_s * bound_share(downtime_s / exposure_s, runs)


def _add_quiet(quiet: Sequence[Summary], metric: str) -> float:
    """Return how much of a metric a year without faults has, according to the worst row.

    Pooling would dilute that row, and would count twice what a seed does before its faults.
    """
    return YEAR_S * max((_share(summary, f"quiet_{metric}") for summary in quiet), default=0)


def _share(summary: Summary, column: str) -> float:
    return add_column(summary, column) / add_column(summary, "quiet_time")


def _find_quiet_margin(quiet: Sequence[Summary]) -> Margin:
    worst = max(quiet, key=_bound_quiet_share)
    times_s = worst.values("quiet_time")
    shares = [down_s / (times_s[seed] or 1) for seed, down_s in worst.values("quiet_downtime").items()]
    low_s = YEAR_S * (fmean(shares) - find_margins(shares, 1)[0])
    downtime_s = _add_quiet(quiet, "downtime")
    return Margin(worst, downtime_s - low_s, YEAR_S * _bound_quiet_share(worst) - downtime_s)


def _bound_quiet_share(summary: Summary) -> float:
    """Return the upper limit of the share of downtime. Each stretch that could hold an outage is a trial."""
    share = _share(summary, "quiet_downtime")
    if not (share or summary.setting("may_fail_by_chance")):
        return 0
    return bound_share(share, add_column(summary, "quiet_time") / (summary.setting("watch_length") or 1))
