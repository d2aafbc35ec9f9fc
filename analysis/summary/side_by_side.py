"""The table and the findings of several configurations, side by side."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from statistics import median
from textwrap import wrap

from analysis.answers import LABELS, Block, Column, Finding, Paragraph, Table, by_severity
from analysis.formatting import format_duration, format_seconds, format_share
from analysis.measures.distribution import Distribution
from analysis.summary.figures import has_partial_outages, has_slow_failover
from analysis.summary.goal import Goal
from analysis.summary.runs import ANOMALY_CODES, anomaly_title
from analysis.summary.summary import Summary
from protocols.api import SECOND
from sim.trace.expectation import PERCENTILES

Names = Mapping[Summary, str]
"""The configurations, each with what distinguishes it from the others."""
_Cell = Callable[[Summary], str]
_SEPARATE_MAX = 3
"""A finding is repeated with the figures of up to this many configurations."""
_NAMED_MAX = 4
_SUBJECTS = ("name", "property", "fault", "notice")
"""The fields that tell apart findings which share a code, but are each about something else."""
_TITLE_WIDTH = 12


def table(names: Names, goals: Sequence[Goal], marks: Mapping[Summary, str]) -> list[Block]:
    """Return a row for each configuration, and the legend.

    Args:
        names: The configurations.
        goals: Figures that must be shown, because the ranking uses them.
        marks: The result of the ranking for each configuration that has one, such as "best".
    """
    summaries = list(names)
    cells = dict(_columns(summaries, goals))
    columns = [Column(), *(Column(title, "number") for title in cells), Column("verdict")]
    rows = [
        [name, *(cell(summary) for cell in cells.values()), _verdict(summary, marks.get(summary, ""))]
        for summary, name in names.items()
    ]
    return [Table(columns, rows), Paragraph(" ".join(_legend(summaries)), minor=True)]


def _legend(summaries: Sequence[Summary]) -> Iterator[str]:
    periods = [period for summary in summaries for period in summary.values("period_s").values()]
    if periods:
        yield (
            f"Downtime and availability are means over runs of up to "
            f"{format_seconds(max(periods))}, from their first leader on. Downtime adds up all outages of a run."
        )
    if any(map(has_partial_outages, summaries)):
        yield "Downtime is that of the average client; some were not served for longer."
    if any(len(summary.times("election_time")) > 1 for summary in summaries):
        yield "Several faults caused elections; the times are those of the slowest."
    if any(row["blocked_s"] for summary in summaries for row in summary.rows("leader_changes")):
        yield "Some election times include time in which no election was possible."
    if any(s.runs_with("split_brain_time") and s.setting("fencing") != "fenced" for s in summaries):
        yield "Split brain by itself does not count as downtime."
    if not any(summary.checks_writes for summary in summaries):
        yield "Stale and lost writes were not checked, since no workload writes."


def _columns(summaries: Sequence[Summary], goals: Sequence[Goal]) -> Iterator[tuple[str, _Cell]]:
    """Yield the title of each column of figures, and the function that gives its cells."""
    fewest = min(summary.runs for summary in summaries)
    tail = "p99" if fewest >= PERCENTILES["p99"][1] else "max"
    shown = {Goal("downtime"), Goal("election_time", "p50"), Goal("election_time", tail)}
    for name in ("p50", tail):
        yield f"election\ntime {name}", partial(_time, "election_time", name)
    yield "runs with\nsplit brain", _split_brain
    yield "downtime", Goal("downtime").text
    yield availability_title(summaries), Goal("availability").text
    if any(summary.runs_with("split_brain_time") for summary in summaries):
        shown.add(Goal("one_leader_share"))
        yield "exactly\none leader", Goal("one_leader_share").text

    if any(map(has_slow_failover, summaries)):
        shown.add(Goal("failover_time", "p50"))
        yield "failover\ntime p50", partial(_time, "failover_time", "p50")
    if any(summary.times("handover_time") for summary in summaries):
        shown.add(Goal("handover_time", "p50"))
        yield "handover\ntime p50", partial(_time, "handover_time", "p50")
    yield "longest\noutage", partial(_time, "longest_outage", "max")
    if any(summary.values("failed_writes") for summary in summaries):
        shown.add(Goal("failed_writes"))
        yield "failed\nrequests", Goal("failed_writes").text
    if any(summary.values("detail.latency.p50") for summary in summaries):
        yield "write\nlatency p50", _latency
    for goal in goals:
        if goal not in shown:
            yield "\n".join(wrap(goal.label, _TITLE_WIDTH, break_long_words=False)), goal.text
    yield from _counted_columns(summaries)


def availability_title(summaries: Sequence[Summary]) -> str:
    """Return the title of the column of availability. Without a workload, only leadership was measured."""
    has_workload = any(summary.setting("has_workload") for summary in summaries)
    return "availability" if has_workload else "time with\na leader"


def _counted_columns(summaries: Sequence[Summary]) -> Iterator[tuple[str, _Cell]]:
    """Yield a column for each harm that any run had."""
    counted = {"not_recovered": "no recovery"} | {metric: anomaly_title(metric) for metric in ANOMALY_CODES}
    for metric, title in counted.items():
        if any(summary.runs_with(metric) for summary in summaries):
            yield f"runs with\n{title}", partial(_runs_with, metric)


def _time(metric: str, percentile: str, summary: Summary) -> str:
    return Distribution("", "seconds").format(summary.percentile(metric, percentile))


def _runs_with(metric: str, summary: Summary) -> str:
    count = summary.runs_with(metric)
    if count is None:
        return "-"
    return f"{format_share(count / summary.runs)}" if count else "none"


def _split_brain(summary: Summary) -> str:
    count = summary.runs_with("split_brain_time")
    if not count:
        return _runs_with("split_brain_time", summary)
    share = format_share(count / summary.runs)
    return f"{share}, fenced" if summary.setting("fencing") == "fenced" else f"{share}, unfenced"


def _latency(summary: Summary) -> str:
    medians = summary.values("detail.latency.p50").values()
    return format_duration(median(medians) * SECOND) if medians else "-"


def _verdict(summary: Summary, mark: str) -> str:
    return ", ".join(filter(None, (LABELS[summary.status], mark)))


def merged(names: Names) -> list[Finding]:
    """Return the findings of all configurations, the most severe first, each with those that have it.

    No code is lost. A finding whose figures differ is repeated, or else shown for the first configuration.
    """
    by_code: dict[tuple[str | None, ...], list[tuple[Summary, Finding]]] = {}
    for summary in names:
        for finding in summary.findings:
            key = finding.code, *(finding.fields.get(name) for name in _SUBJECTS)
            by_code.setdefault(key, []).append((summary, finding))
    found = [finding for alike in by_code.values() for finding in _merged(alike, names)]
    return by_severity(found)


def _merged(alike: Sequence[tuple[Summary, Finding]], names: Names) -> Iterator[Finding]:
    variants: list[tuple[Finding, list[Summary]]] = []
    for summary, finding in alike:
        same = next((owners for first, owners in variants if first.fields == finding.fields), None)
        if same is None:
            variants.append((finding, [summary]))
        else:
            same.append(summary)
    for finding, owners in variants[:_SEPARATE_MAX]:
        yield _placed(finding, owners, names)
    if others := [summary for _, owners in variants[_SEPARATE_MAX:] for summary in owners]:
        finding = variants[0][0]
        if finding.is_serious:
            yield _placed(Finding("also-found", {"code": finding.code}), others, names)


def _placed(finding: Finding, owners: Sequence[Summary], names: Names) -> Finding:
    distinct = [names[summary] for summary in dict.fromkeys(owners)]
    short = ""
    if len(distinct) == len(names) > 1:
        short = "every configuration"
    elif len(distinct) > _NAMED_MAX:
        short = f"{len(distinct):,} of {len(names):,} configurations"
    return replace(finding, place=", ".join(distinct), short_place=short)
