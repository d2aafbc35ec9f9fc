"""An average year of each design: what each scenario costs, times how often it `occurs`.

A *design* is a protocol with one value for each varied setting. If a scenario `lasts` longer than its faults
were simulated, their steady harm goes on for the rest. Incidents are assumed never to overlap.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from math import ceil, floor
from statistics import fmean
from textwrap import fill
from typing import Any, NamedTuple

from analysis.checks import check_notice, decide
from analysis.compare.cases import Scenarios
from analysis.compare.dimensions import dimensions
from analysis.confidence import bound_share
from analysis.formatting import format_value
from analysis.grouping import group_by
from analysis.measures.columns import Row
from analysis.render import LABELS, Block, Column, Finding, Paragraph, Table
from analysis.summary.figures import availability_title
from analysis.summary.summary import Summary
from protocols.api import SECOND
from sim.syntax import quantities

YEAR_S = 365 * 86_400
QUIET = "time without faults"


class Year(NamedTuple):
    """The totals of one design, in seconds. They are only lower bounds if there are `gaps`."""

    first: Summary  # of its configurations
    verdict: str  # the worst of them
    downtimes: Mapping[str, float]  # by scenario, and for `QUIET`
    downtime: float
    downtime_high: float  # its upper confidence limit, which covers only the choice of seeds
    split_brain_time: float
    gaps: Sequence[str]

    def as_row(self) -> Row:
        """Return its columns in `Sweep.year`. A lower bound must not pass for a total."""
        totals = {
            "downtime": self.downtime,
            "availability": 1 - self.downtime / YEAR_S,
            "availability_low": 1 - self.downtime_high / YEAR_S,
            "split_brain_time": self.split_brain_time,
        }
        return {
            "verdict": self.verdict,
            **(dict.fromkeys(totals) if self.gaps else totals),
            "largest_cause": max(self.downtimes, key=self.downtimes.__getitem__) if self.downtime else "",
            "gaps": "; ".join(self.gaps),
            "causes": dict(self.downtimes),
        }


def list_years(summaries: Sequence[Summary], scenarios: Scenarios, notices: Sequence[Finding]) -> list[Year]:
    """Return the year of each design, or nothing if no scenario says how often it occurs."""
    if not any(values.get("occurs") for values in scenarios.values()):
        return []
    names = dict.fromkeys(summary.scenario for summary in summaries)
    years = []
    for design in group_by(summaries, lambda summary: (summary.protocol, *summary.varied.items())).values():
        gaps = [f"{name} was not run" for name in names if all(each.scenario != name for each in design)]
        if any(
            _concerns(notice, design[0]) and check_notice(notice.code, notice.fields) for notice in notices
        ):
            gaps.append("some runs are missing")
        years.append(_add_up(design, scenarios, gaps))
    return years


def _concerns(notice: Finding, summary: Summary) -> bool:
    has_settings = notice.fields.get("vary", {}).items() <= summary.varied.items()
    return has_settings and notice.fields.get("protocol") in (None, "", summary.protocol)


def _add_up(design: Sequence[Summary], scenarios: Scenarios, gaps: list[str]) -> Year:
    downtimes = {}
    split_s = most_s = 0.0
    quiet = []
    for summary in design:
        values: Mapping[str, Any] = scenarios.get(summary, {})
        gaps += [f"{summary.scenario} {gap}" for gap in _find_gaps(summary, values)]
        if values.get("faults") or not values.get("occurs"):  # otherwise its settings are the incident
            quiet.append(summary)
        if values.get("occurs") and summary.values("fault_length"):
            times = quantities.rate(values["occurs"]).per_second * YEAR_S
            lasts_s = quantities.duration(values.get("lasts") or "0s") / SECOND
            costs = _extend(summary, lasts_s, "downtime", "downtime_after_end", "startup_delay")
            downtimes[summary.scenario] = times * fmean(costs)
            split_s += times * fmean(_extend(summary, lasts_s, "split_brain_time"))
            most_s += times * max(lasts_s, *costs, *summary.values("fault_length").values())
    # A seed that no run had could lose all of every incident, for example if the leader is elsewhere.
    runs = min(summary.runs for summary in design)
    high_s = most_s and most_s * bound_share(sum(downtimes.values()) / most_s, runs)

    quiet_s = _sum(quiet, "quiet_time")
    is_rough = _sum(quiet, "has_background_faults")
    if not quiet_s or (is_rough and all(scenarios.get(each, {}).get("faults") for each in quiet)):
        gaps.append("too little time without faults ran; add a scenario without `faults` and `occurs`")
    share = highest_share = quiet_s and _sum(quiet, "quiet_downtime") / quiet_s
    if share or is_rough:  # each stretch that could hold an outage is one trial
        highest_share = bound_share(
            share, quiet_s / max(each.setting("settling_time") or 0 for each in quiet)
        )
    downtimes[QUIET] = share * YEAR_S
    totals = (sum(downtimes.values()), high_s + highest_share * YEAR_S, split_s)
    downtime_s, high_s, split_s = (min(total, YEAR_S) for total in totals)
    verdict = decide([summary.status for summary in design])
    return Year(design[0], verdict, downtimes, downtime_s, high_s, split_s, list(dict.fromkeys(gaps)))


def _sum(summaries: Sequence[Summary], column: str) -> float:
    return sum(sum(summary.values(column).values()) for summary in summaries)


def _extend(summary: Summary, lasts_s: float, *parts: str) -> list[float]:
    """Return what each run would have cost if its faults had lasted that long. `parts` add up to it."""
    columns = [summary.values(part) for part in parts]
    shares = summary.values(f"steady_{parts[0]}")
    needed_s = 2 * summary.setting("settling_time")
    costs = []
    for seed, length_s in summary.values("fault_length").items():
        further_s = max(0, lasts_s - length_s) if length_s >= needed_s else 0
        costs.append(sum(column.get(seed, 0) for column in columns) + shares[seed] * further_s)
    return costs


def _find_gaps(summary: Summary, values: Mapping[str, Any]) -> Iterator[str]:
    """Yield why a scenario may cost more than its runs show, as words that follow its name."""
    needed_s = 2 * (summary.setting("settling_time") or 0)
    is_harming = values.get("occurs") and not values.get("lasts") and summary.above_zero("harms_at_end")
    is_unknown = any(check.outcome == "unknown" and check.kind != "expect" for check in summary.checks)
    if values.get("faults") and not values.get("occurs"):
        yield "has no `occurs`"
    elif values.get("lasts") and min(summary.values("fault_length").values(), default=0) < needed_s:
        yield f"needs all its faults in effect for {ceil(needed_s)}s, to show their lasting harm"
    elif is_harming or summary.above_zero("is_cut_short"):
        yield "still does harm when a run ends; end its faults sooner, and state their real length in `lasts`"
    elif summary.above_zero("may_miss_outages"):
        yield "needs a workload with enough requests to show its harm"
    elif is_unknown or not all(summary.has_finished):
        yield "is inconclusive"


def describe_years(years: Sequence[Year], scenarios: Scenarios) -> Iterator[Block]:
    """Yield the table of the designs, what it assumes, and why any total is unknown."""
    if not years:
        return
    by = dimensions([year.first for year in years])[1:]
    columns = [Column(each.name, names_row=True) for each in by]
    titles = (
        "downtime",
        fill(availability_title(list(scenarios)), 12),
        "at least,\n95% sure",
        "split\nbrain",
    )
    columns += [*(Column(title, "number") for title in titles), Column("largest cause")]
    yield Paragraph("An average year, if no two incidents overlap:")
    yield Table(columns, [[each.text_of[year.first] for each in by] + _format(year) for year in years])
    counted = {
        _describe(each.scenario, values): None for each, values in scenarios.items() if values.get("occurs")
    }
    yield Paragraph(f"It counts {', '.join(counted)}.", minor=True)
    for gap in dict.fromkeys(gap for year in years for gap in year.gaps):
        yield Paragraph(f"Unknown, because {gap}.")


def _describe(name: str, values: Mapping[str, Any]) -> str:
    """Return words such as "link-cut 4/year for 30s", so that a forgotten `lasts` is seen."""
    written = [fault["for"] for fault in values.get("faults", ()) if isinstance(fault.get("for"), str)]
    length = values.get("lasts") or " and ".join(dict.fromkeys(written))
    return f"{name} {values['occurs']}" + (length and f" for {length}")


def _format(year: Year) -> list[str]:
    row = year.as_row()
    more = "> " if year.gaps else ""
    shares = [row["availability"], row["availability_low"]]
    split = "<1ms" if 0 < year.split_brain_time < 0.001 else format_value(year.split_brain_time, "seconds")
    return [
        more + format_value(year.downtime, "seconds"),
        # Rounded down, so that a design which misses a target never seems to meet it.
        *("unknown" if share is None else f"{floor(share * 1e5) / 1e5:.3%}" for share in shares),
        more + split,
        row["largest_cause"] if year.verdict in ("pass", "inconclusive") else LABELS[year.verdict],
    ]
