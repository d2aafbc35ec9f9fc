"""An average year of each design: what each scenario costs, times how often it `occurs`.

A *design* is a protocol with one value for each varied setting. Incidents are assumed never to overlap.
`analysis.measures.lasting_harm` has what each run contributes.
"""

from collections.abc import Iterator, Mapping, Sequence
from math import floor
from statistics import fmean
from textwrap import fill
from typing import Any, NamedTuple

from analysis.compare.cases import Scenarios
from analysis.compare.dimensions import describe_configurations, dimensions, find_varied_dimensions
from analysis.confidence import bound_share
from analysis.formatting import format_value
from analysis.grouping import group_by
from analysis.measures.columns import Row
from analysis.render import Alarming, Block, Column, Finding, Paragraph, Section, Table, format_verdict
from analysis.render.catalogue import catalogue
from analysis.summary.figures import availability_title
from analysis.summary.summary import Summary, format_fix
from analysis.summary.varied import flatten_settings
from analysis.verdict.check import check_notice, decide, judge_notice
from analysis.verdict.doubt import Doubt
from analysis.verdict.phase_doubts import SHARED_TIMING, UNTESTED_PHASE
from sim.trace.records import YEAR_S
from sim.trace.wording import join_words

QUIET = "time without faults"
_SURROUNDINGS = ("network", "clocks", "disk", "nodes")
"""The keys of a scenario that can cause an outage without any fault."""


class Gap(NamedTuple):
    """Why a design may cost more than its runs show."""

    reason: str  # a clause
    doubt: str = ""  # the code of the doubt behind it, unless it concerns only a year


class Year(NamedTuple):
    """The totals of one design, in seconds. They are only lower bounds if there are `gaps`."""

    first: Summary  # of its configurations
    verdict: str  # the worst of them
    downtimes: Mapping[str, float]  # by scenario, and for `QUIET`
    downtime: float
    downtime_high: float  # its upper confidence limit, which covers only the choice of seeds
    split_brain_time: float
    gaps: Sequence[Gap]

    def as_row(self) -> Row:
        """Return its columns in `Sweep.year`. A lower bound must not pass for a total."""
        largest = max(self.downtimes, key=self.downtimes.__getitem__)
        totals = {
            "downtime": self.downtime,
            "availability": 1 - self.downtime / YEAR_S,
            "availability_low": 1 - self.downtime_high / YEAR_S,
            "split_brain_time": self.split_brain_time,
        }
        return {
            "verdict": self.verdict,
            **(dict.fromkeys(totals) if self.gaps else totals),
            "largest_cause": largest if self.downtime and not self.gaps else "",
            "gaps": "; ".join(gap.reason for gap in self.gaps),
            "causes": dict(self.downtimes),
        }


def has_year(scenarios: Scenarios) -> bool:
    """Return whether any scenario says how often it occurs."""
    return any(values.get("occurs") for values in scenarios.values())


def list_years(summaries: Sequence[Summary], scenarios: Scenarios, notices: Sequence[Finding]) -> list[Year]:
    """Return the year of each design, or nothing if no scenario says how often it occurs."""
    if not has_year(scenarios):
        return []
    names = dict.fromkeys(summary.scenario for summary in summaries)
    years = []
    for design in group_by(summaries, lambda summary: (summary.protocol, *summary.varied.items())).values():
        values = {summary: scenarios.get(summary, {}) for summary in design}
        missing = [notice for notice in notices if _lacks_runs(design[0], notice)]
        gaps = [Gap(f"{name} was not run") for name in names if all(each.scenario != name for each in design)]
        if missing:
            gaps.append(Gap("some runs are missing"))
        gaps += _find_gaps(values)
        verdicts = [summary.status for summary in design] + [judge_notice(each.code) for each in missing]
        years.append(_add_up(values, decide(verdicts), list(dict.fromkeys(gaps))))
    return years


def _lacks_runs(summary: Summary, notice: Finding) -> bool:
    """Return whether a notice on the sweep says that runs of this configuration's design are missing."""
    has_settings = notice.fields.get("vary", {}).items() <= summary.varied.items()
    has_protocol = notice.fields.get("protocol") in (None, "", summary.protocol)
    return has_settings and has_protocol and bool(check_notice(notice.code, notice.fields))


def _add_up(design: Scenarios, verdict: str, gaps: Sequence[Gap]) -> Year:
    incidents = [summary for summary in design if summary.values("yearly_downtime")]
    downtimes = dict.fromkeys([*(summary.scenario for summary in incidents), QUIET], 0.0)
    split_s = 0.0
    exposure_s = 0.0
    for summary in incidents:
        downtimes[summary.scenario] += fmean(summary.values("yearly_downtime").values())
        split_s += fmean(summary.values("yearly_split_brain").values())
        exposure_s += max(summary.values("yearly_exposure").values())
    high_s = 0.0
    if exposure_s:
        # A seed that no run had could lose all of every incident, for example if the leader is elsewhere.
        runs = min(summary.runs for summary in incidents)
        high_s = exposure_s * bound_share(sum(downtimes.values()) / exposure_s, runs)

    # The worst counts. Pooling would dilute it, and would count twice what a seed does before its faults.
    quiet = [summary for summary in _select_quiet(design) if _sum(summary, "quiet_time")]
    downtimes[QUIET] += YEAR_S * max((_share(each, "quiet_downtime") for each in quiet), default=0)
    split_s += YEAR_S * max((_share(each, "quiet_split_brain") for each in quiet), default=0)
    high_s += YEAR_S * max(map(_bound_quiet_downtime, quiet), default=0)
    totals = [min(total, YEAR_S) for total in (sum(downtimes.values()), high_s, split_s)]
    return Year(next(iter(design)), verdict, downtimes, totals[0], totals[1], totals[2], gaps)


def _select_quiet(design: Scenarios) -> list[Summary]:
    """Return the scenarios that stand for the time without faults.

    A scenario without faults replaces the few seconds before the faults of those in the same surroundings.
    """
    surroundings = {summary: [values.get(key) for key in _SURROUNDINGS] for summary, values in design.items()}
    measured = [summary for summary in design if summary.values("quiet_time")]
    faultless = [summary for summary in measured if not design[summary].get("occurs")]
    covered = [surroundings[summary] for summary in faultless]
    return faultless + [summary for summary in measured if surroundings[summary] not in covered]


def _sum(summary: Summary, column: str) -> float:
    return float(sum(summary.values(column).values()))


def _share(summary: Summary, column: str) -> float:
    return _sum(summary, column) / _sum(summary, "quiet_time")


def _bound_quiet_downtime(summary: Summary) -> float:
    """Return the upper limit of the share of downtime. Each stretch that could hold an outage is a trial."""
    share = _share(summary, "quiet_downtime")
    if not (share or summary.setting("may_fail_by_chance")):
        return 0
    return bound_share(share, _sum(summary, "quiet_time") / (summary.setting("watch_length") or 1))


def _find_gaps(design: Scenarios) -> Iterator[Gap]:
    """Yield why a design may cost more than its runs show."""
    for summary, values in design.items():
        if gap := _find_gap_of_scenario(summary, values):
            yield gap._replace(reason=f"{summary.scenario} {gap.reason}")

    (first, settings), *others = [(each, _list_protocol_settings(design[each])) for each in design]
    for other, own in others:
        if paths := sorted({path for path, _ in settings ^ own}):
            yield Gap(f"{first.scenario} and {other.scenario} differ in {join_words(paths)}")
            break

    quiet = _select_quiet(design)
    chancy = [
        each.scenario for each in quiet if each.setting("may_fail_by_chance") and design[each].get("occurs")
    ]
    if chancy:
        yield Gap(
            f"{chancy[0]} can have outages in the {QUIET}; add a long copy of it without `faults`, `occurs` "
            "and `lasts`"
        )
    elif not any(_sum(summary, "quiet_time") for summary in quiet):
        yield Gap(
            f"no {QUIET} was seen; start the faults later, or add a scenario without `faults` and `occurs`"
        )


def _find_gap_of_scenario(summary: Summary, values: Mapping[str, object]) -> Gap | None:
    if values.get("faults") and not values.get("occurs"):
        return Gap("has no `occurs`")
    if not all(summary.has_finished):
        return Gap("has runs that raised an exception")
    if gaps := summary.above_zero("year_gap"):
        return Gap(gaps[min(gaps)])
    for metric in ("downtime", "split_brain_time"):
        for doubts in summary.list_doubts(metric).values():
            if standing := [
                doubt for doubt in doubts if doubt.code != "startup-not-counted"
            ]:  # a year does count it
                return _describe_doubt(standing[0])
    if 0 < len(summary.above_zero("misses_leader")) == summary.runs:
        return Gap("names a node that led in no seed", "named-node-never-led")
    # A failure hides from the verdict that other checks are unknown.
    unknown = [check for check in summary.checks if check.outcome == "unknown" and check.kind != "expect"]
    if unknown or summary.status == "inconclusive":
        return Gap("is inconclusive", unknown[0].reason if unknown else "")
    if len(summary.values("year_gap")) < summary.runs:
        return Gap("was saved by an earlier version, which did not measure a year")
    return None


def _describe_doubt(doubt: Doubt) -> Gap:
    """Return words such as "has a failover that could take longer; try `at: 40s..45s`"."""
    fields = doubt.fields or {}
    reason = f"has {catalogue()[doubt.code].title}"
    if "name" in fields:
        reason += f" ({fields['name']})"
    if doubt.fix:
        reason += f"; try {format_fix(doubt.fix)}"
    elif doubt.code in (UNTESTED_PHASE, SHARED_TIMING):
        reason += f"; try {fields['advice']}"
    return Gap(reason, doubt.code)


def _list_protocol_settings(values: Mapping[str, object]) -> set[tuple[str, str]]:
    return set(flatten_settings(values.get("protocol"), "protocol"))


def describe_years(years: Sequence[Year], scenarios: Scenarios, verbose: bool = False) -> Section:
    """Return the table of the designs, and what it counts."""
    incidents = [
        _describe(each.scenario, values) for each, values in scenarios.items() if values.get("occurs")
    ]
    blocks: list[Block] = [
        _tabulate(years, availability_title(list(scenarios)), verbose),
        Paragraph(f"It counts {'; '.join(dict.fromkeys(incidents))}.", minor=True),
    ]
    return Section("An average year, if no two incidents overlap", blocks)


def report_gaps(years: Sequence[Year]) -> Iterator[Finding]:
    """Yield a warning for each reason why a year is unknown, with the designs that it concerns."""
    firsts = [year.first for year in years]
    varied = [each for each in find_varied_dimensions(firsts) if each.path != "scenario"] if years else []
    for gap in dict.fromkeys(gap for year in years for gap in year.gaps):
        designs = describe_configurations([year.first for year in years if gap in year.gaps], firsts, varied)
        yield Finding("year-unknown", gap._asdict(), place=designs)


def _tabulate(years: Sequence[Year], availability: str, verbose: bool) -> Table:
    by = dimensions([year.first for year in years])[1:]
    columns = [Column(fill(each.name, 10, break_long_words=False), names_row=True) for each in by]
    rows = [[each.text_of[year.first] for each in by] for year in years]
    if any(year.verdict != "pass" for year in years):
        columns.append(Column("verdict", "number"))
        for row, year in zip(rows, years, strict=True):
            row.append(format_verdict(year.verdict))
    short_title = fill(availability.replace("availability", "avail."), 7)
    columns += [
        Column("downtime", "number"),
        Column(fill(availability, 12), "number", short_title=short_title),
        Column("at least,\n95% sure", "number"),
        Column("split\nbrain", "number"),
        Column("largest\ncause", importance=None if verbose else 0),
    ]
    return Table(columns, [row + _format(year) for row, year in zip(rows, years, strict=True)])


def _describe(name: str, values: Mapping[str, Any]) -> str:
    """Return words such as "link-cut 4/year for 30s", so that a forgotten `lasts` is seen."""
    lengths = [values.get("lasts") or fault.get("for") for fault in values.get("faults") or [{}]]
    is_stated = all(isinstance(length, str) for length in lengths)
    length = f"for {' and '.join(dict.fromkeys(lengths))}" if is_stated else "as simulated"
    return f"{name} {values['occurs']} {length}"


def _format(year: Year) -> list[str]:
    row = year.as_row()
    split = _format_total(year.split_brain_time, year)
    return [
        _format_total(year.downtime, year),
        _format_share(row["availability"]),
        _format_share(row["availability_low"]),
        Alarming(split) if year.split_brain_time else split,
        row["largest_cause"],
    ]


def _format_total(total_s: float, year: Year) -> str:
    text = "<1ms" if 0 < total_s < 0.001 else format_value(total_s, "seconds")
    if not year.gaps:
        return text
    return f"> {text}" if total_s >= 0.001 else "unknown"


def _format_share(share: float | None) -> str:
    """Round down, so that a design which misses a target never seems to meet it."""
    return "unknown" if share is None else f"{floor(share * 1e5) / 1e5:.3%}"
