"""`leadersim compare`: run several protocols under the same faults and seeds, and rank them by downtime."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from typing import Any

import click

from analysis.confidence import FEWEST_FOR_A_MEAN
from analysis.formatting import format_duration
from leadersim.cli.options import Request, need_paths, request_options
from leadersim.cli.output.console import Exit, json_of
from leadersim.cli.output.sweep_summary import (
    comparison_table,
    interval,
    is_slower,
    mean_goal,
    why_not_comparable,
)
from leadersim.cli.output.wording import wrapped
from leadersim.cli.sweep_runner import measure
from leadersim.sweeps.summary import AVERAGED, DAMAGE, Summary, as_dict
from protocols.api import SECOND


@click.command()
@request_options
def compare(**flags: Any) -> Exit:
    """Compare protocols under the same faults and seeds, and rank them by downtime.

    \b
    leadersim compare answer-leader-crash --protocol raft,etcd-cluster,kubernetes
    leadersim compare leader-crash --protocol raft,mine:SPEC --seeds 1000

    Settings that a protocol does not have are ignored. Each protocol is checked against its own guarantees;
    the scenario's `expect:` and `preconditions:` are not applied.
    """
    request = Request.of(**flags, safety=True)
    need_paths(request)
    if len(request.protocols) < 2:
        raise click.UsageError("expected --protocol with two or more names", click.get_current_context())
    outcome = measure(request)
    if request.as_json:
        sys.stdout.write(json_of(outcome.as_dict() | {"differences": [*_differences(outcome.summaries)]}))
    elif outcome.is_shown:
        answer = "".join(f"{wrapped(line)}\n" for line in _conclusions(outcome.summaries))
        kept = outcome.sweep.code is Exit.PASS
        verdict = f"Each protocol kept its guarantees.\n{outcome.notes()}" if kept else outcome.verdict()
        table = comparison_table(outcome.summaries)
        # Few runs give no interval, and a narrow terminal may drop the column that has it.
        intervals = (interval(mean) for summary in outcome.summaries if (mean := summary.mean()))
        has_brackets = any(limits and limits in table for limits in intervals)
        legend = "; in brackets: 95 % confidence interval of the mean" if has_brackets else ""
        sys.stdout.write(f"{answer}\n{table}\n{verdict}Same faults and seeds{legend}.\n")
    return outcome.close()


def _conclusions(summaries: Sequence[Summary]) -> Iterator[str]:
    """Yield the conclusion for each scenario and combination of varied values."""
    groups: dict[tuple[str, ...], list[Summary]] = {}
    for summary in summaries:
        groups.setdefault(
            (summary.configuration.scenario, *summary.configuration.varied.values()), []
        ).append(summary)
    for key, group in groups.items():
        prefix = f"{' '.join(key)}: " if len(groups) > 1 else ""
        yield from (f"{prefix}{line}" for line in _group_conclusions(group))


def _group_conclusions(group: Sequence[Summary]) -> Iterator[str]:
    """Yield which protocol of a group has the least downtime, and which cannot be compared."""
    ranked = sorted((summary for summary in group if summary.is_comparable), key=mean_goal)
    if ranked:
        best, *others = ranked
        name, runs = best.configuration.protocol, best.runs
        downtime = f"{format_duration(mean_goal(best) * SECOND)} per run without a leader"
        if anomaly := next((summary for summary in DAMAGE if best.affected[summary]), ""):
            downtime += f", but {anomaly.replace('_', ' ')} in {best.affected[anomaly]} of {runs} runs"
        tied = [summary.configuration.protocol for summary in others if not is_slower(summary, best)]
        if runs < FEWEST_FOR_A_MEAN:
            yield f"{name} was back first: {downtime}. To be sure: --seeds {FEWEST_FOR_A_MEAN}"
        elif tied:
            yield f"{name} and {', '.join(tied)} are equally fast: {downtime}."
        else:
            yield f"{name} is back first: {downtime}."
    yield from (
        why_not_comparable(summary, summary.configuration.protocol)
        for summary in group
        if not summary.is_comparable
    )


def _differences(summaries: Sequence[Summary]) -> Iterator[dict[str, Any]]:
    """Yield the paired differences between each protocol and the first one, for JSON."""
    firsts: dict[tuple[str, ...], Summary] = {}
    for summary in summaries:
        scenario, protocol, *varied = summary.configuration.key
        first = firsts.setdefault((scenario, *varied), summary)
        if first is not summary:
            means = {name: as_dict(summary.minus(first, name)) for name in AVERAGED}
            yield {"scenario": scenario, "protocol": protocol, "to": first.configuration.protocol,
                   "vary": summary.configuration.varied, "means": means}  # fmt: skip
