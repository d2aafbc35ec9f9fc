"""Gives a year that 7.3 or 7.4 saved the numbers that it had, and the reasons why it was unknown.

A sweep saves only its runs, so its year is added up whenever it is read. Those releases saved fewer columns,
and had other confidence limits.
"""

from collections.abc import Iterator, Sequence
from statistics import fmean

from analysis.compare.year.gaps import TAIL_UNTRIED
from analysis.compare.year.rows import select_counted
from analysis.compare.year.totals import Year, find_incident_margins, list_incidents
from analysis.confidence import bound_share
from analysis.grouping import group_by
from analysis.render import Finding
from analysis.summary.summary import Summary
from sim.trace.records import YEAR_S


def restore_year(year: Year) -> Year:
    """Return a year as the release that saved its runs would show it."""
    counted = select_counted(year.rows)
    earlier = [row for row in counted if all(row.has_finished) and not row.values("year_findings")]
    if not earlier:
        return year
    year = year._replace(gaps=[*_find_saved_gaps(earlier, year), *year.gaps])
    incidents = list_incidents(counted)
    quiet = year.margins[len(incidents) :]
    # The allowance for the seeds that were not run was made for each row.
    margins = [margin for row in incidents for margin in find_incident_margins([row])]
    year = year._replace(margins=[*margins, *quiet])
    if all(row.values("yearly_incidents") for row in incidents):
        return year

    # 7.3 had no bands, and counted neither leader changes nor unsafe incidents.
    quiet_high_s = year.downtime - _add_means(incidents) + sum(margin.above for margin in quiet)
    gaps = [gap for gap in year.gaps if gap.code != TAIL_UNTRIED]
    return year._replace(
        gaps=gaps,
        lacks_bands=len(gaps) < len(year.gaps),
        saved_high=min(YEAR_S, _bound_as_saved(incidents) + quiet_high_s),
        leader_changes=None,
        unsafe_incidents=None,
    )


def _find_saved_gaps(rows: Sequence[Summary], year: Year) -> Iterator[Finding]:
    """Yield the first reason that the runs of each incident have saved as a sentence, or that they lack."""
    for name, bands in group_by(rows, lambda row: row.incident).items():
        values = year.rows[bands[0]]
        sentences = [sentence for row in bands for sentence in row.above_zero("year_gap").values()]
        if sentences:
            yield Finding("year-gap-saved", {"incident": name, "reason": sentences[0]})
        elif not values.get("faults") and not bands[0].values("year_gap"):
            yield Finding("year-not-measured", {"incident": name})
        elif all(len(row.above_zero("misses_leader")) == row.runs for row in bands):
            fields = {"incident": name, "doubt": "named-node-never-led", "name": "", "advice": ""}
            yield Finding("year-in-doubt", fields)


def _add_means(incidents: Sequence[Summary]) -> float:
    return sum(fmean(row.values("yearly_downtime").values()) for row in incidents)


def _bound_as_saved(incidents: Sequence[Summary]) -> float:
    """Return the upper limit of their downtime that 7.3 gave, whose rows all had the same seeds."""
    exposure_s = sum(max(row.values("yearly_exposure").values()) for row in incidents)
    runs = min(row.runs for row in incidents)
    return exposure_s and exposure_s * bound_share(_add_means(incidents) / exposure_s, runs)
