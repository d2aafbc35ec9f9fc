"""The summary of a sweep as text."""

from __future__ import annotations

from collections.abc import Iterator

import click

from analysis.formatting import format_duration
from analysis.summary.comparison import Comparison
from analysis.summary.summary import LABELS, Summary, aligned
from leadersim._cli.output.console import current_look
from leadersim._sweeps import SweepPlan
from protocols.api import SECOND
from sim.schema.quantities import written_duration

_COLORS = {"pass": "green", "inconclusive": "yellow"}
_ASCII_BARS = str.maketrans("▁▂▃▄▅▆▇█", "..::||##")


def screen(summary: Summary | Comparison, plan: SweepPlan, verbose: bool, is_stopped: bool) -> str:
    """Return the findings, the table and the verdict. `verbose` adds confidence intervals and each run."""
    look = current_look()
    head, *rows = aligned(summary.table)
    verdict = summary.verdict_line
    if is_stopped:
        verdict = f"NOT FINISHED  {summary.runs:,} of {plan.planned:,} planned runs. So far: {verdict}"
    elif look.color and verdict.startswith(label := LABELS[summary.status]):
        verdict = click.style(label, _COLORS.get(summary.status, "red"), bold=True) + verdict.removeprefix(
            label
        )
    table = [click.style(head, dim=True) if look.color else head, *rows]
    notes = [*summary.notes, *_fixed_times(plan)]
    summaries = summary.summaries if isinstance(summary, Comparison) else [summary]
    details = [line for one in summaries for line in _details(one, len(summaries) > 1)] if verbose else []
    tracebacks = [finding.detail for one in summaries[:1] for finding in one.findings if finding.detail]
    blocks = [summary.lines, table, tracebacks, details, [verdict, *notes]]
    text = "\n\n".join("\n".join(block) for block in blocks if block) + "\n"
    return text if look.unicode else text.translate(_ASCII_BARS)


def _details(summary: Summary, is_among_several: bool) -> Iterator[str]:
    if is_among_several:
        yield from ("", " ".join([summary.scenario, summary.protocol, *summary.varied.values()]) + ":")
        yield from (*summary.lines, *aligned(summary.table))
    for row in summary.by_fault:
        if (median := row.median) and median.low is not None and median.high is not None:
            low, high = (format_duration(limit * SECOND) for limit in (median.low, median.high))
            yield f"95 % confidence interval of the median {row.label}: {low} to {high}"
    longest = summary.distribution("longest_outage")
    for run in summary.rows("runs"):
        outage = longest.format(next(iter(longest.by_seed.get(run["seed"], ())), None))
        yield f"{run['verdict']:<12}  seed {run['seed']}  longest outage {outage}"


def _fixed_times(plan: SweepPlan) -> Iterator[str]:
    """Yield a caution if a fault strikes at the same phase of the protocol's timers in every run."""
    fixed = next((at for fault in plan.configurations[0].load().faults if (at := fault.fixed_at)), 0)
    if fixed and len(plan.seeds) > 1:
        window = "..".join(map(written_duration, (fixed, fixed + min(fixed, 5 * SECOND))))
        yield f"Faults strike at the same time in each run. Better: at: {window}"
