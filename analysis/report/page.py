"""The HTML report: the answer of a command, with the timeline, the plots and the details of its worst run."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from io import BytesIO
from typing import Any

import yaml

from analysis import plots
from analysis.answers import LABELS, Answer, Block, Code, Lanes, Paragraph, Plot, Section, Step, html, say
from analysis.measures.distribution import Distribution
from analysis.result import Result
from analysis.summary.comparison import Comparison
from analysis.summary.details import of_one_run
from analysis.summary.events import events_table
from analysis.summary.summary import Summary
from analysis.sweep import Sweep
from analysis.tables.per_run import Source, sweeps
from sim.errors import UserError
from sim.trace.records import Message

MAX_CONFIGURATIONS = 12
"""The maximum number of configurations that get their own section. Those with the worst verdicts do."""
MAX_CURVES = 12
MAX_EVENTS = 30


def report(source: Source, appendix: Mapping[str, Result] | None = None) -> str:
    """Return the page that `leadersim.report` describes. `appendix` has further runs by their headings."""
    answers: list[Answer] = []
    configurations: list[Answer] = []
    for sweep in sweeps(source):
        if isinstance(sweep.summary, Comparison):
            whole, *parts = _comparison(sweep, sweep.summary)
            answers.append(whole)
            configurations += parts
        else:
            answers.append(_configuration(sweep, sweep.summary, sweep._answer(), with_plots=True))
    if not answers:
        raise UserError("there are no runs to report on")
    further = [
        replace(run.summary._answer(), title=heading, blocks=_run(run), steps=_replay(run.replay))
        for heading, run in (appendix or {}).items()
    ]
    return html.page(answers, [*configurations, *further])


def _comparison(sweep: Sweep, comparison: Comparison) -> Iterator[Answer]:
    """Yield the answer for the whole comparison, and then one for each configuration."""
    names = {summary: comparison.name(summary) for summary in sweep.summaries}
    worst = sorted(names, key=lambda summary: list(LABELS).index(summary.status))[:MAX_CONFIGURATIONS]
    answer = sweep._answer()
    blocks = [*answer.blocks, *_distributions(names)]
    if len(worst) < len(names):
        blocks.append(Paragraph(say("configurations-left-out", count=len(names) - len(worst))))
    yield replace(answer, blocks=blocks, steps=())
    is_one_scenario = len({summary.scenario for summary in names}) == 1
    for summary, name in names.items():
        if summary in worst:
            own = summary._answer()
            own = replace(own, title=name, subject=own.subject[-1:] if is_one_scenario else own.subject)
            yield _configuration(sweep, summary, own, with_plots=False)


def _configuration(sweep: Sweep, summary: Summary, answer: Answer, with_plots: bool) -> Answer:
    """Add the only or the worst run of a configuration to its answer, and its settings."""
    if not summary.runs:
        return answer
    blocks: list[Block]
    try:
        run = sweep.result(summary=summary)
    except UserError as error:
        blocks = [Paragraph(say("run-not-shown", problem=str(error)))]
    else:
        blocks = _run(run)
        if summary.runs > 1:
            worst = Section(
                say("heading-worst-run", seed=run.seed), [*run.summary._answer().figures, *blocks]
            )
            blocks = [*_distributions({summary: ""}), worst] if with_plots else [worst]
    if values := sweep.scenarios.get(summary):
        written = yaml.safe_dump(dict(values), sort_keys=False, default_flow_style=None, allow_unicode=True)
        blocks.append(Section(say("heading-settings"), [Code(written)], folded=True))
    return replace(answer, blocks=blocks, steps=_replay(summary.replay(summary.worst_seed)))


def _replay(command: str) -> list[Step]:
    return [Step("replay", command=command)] if command else []


def _distributions(names: Mapping[Summary, str]) -> Iterator[Plot]:
    """Yield the CDFs of the rows of `by_fault`: one figure for each quantity, or in a comparison each row."""
    figures: dict[str, dict[str, Distribution]] = {}
    for summary, name in names.items():
        for row in summary.by_fault if summary.runs > 1 else ():
            title = f"{row.label}: {row.cause}" if name else row.label
            figures.setdefault(title[:1].upper() + title[1:], {})[name or row.cause] = row
    for title, curves in figures.items():
        if any(not observed.censored for row in curves.values() for observed in row.observations):
            if len(curves) > MAX_CURVES:
                title = say("first-curves", title=title, shown=MAX_CURVES, count=len(curves))
            yield _plot(title, plots.cdf(dict([*curves.items()][:MAX_CURVES]), "duration"))


def _run(run: Result) -> list[Block]:
    """Return what happened in a run and who led when, followed by folded details."""
    facts = run.metrics.facts
    blocks: list[Block] = []
    if events := events_table(facts, MAX_EVENTS):
        blocks.append(Section(say("heading-events"), events))
    blocks.append(Section(say("heading-lanes"), [Lanes(run.metrics, run.close_up)]))
    if any(change.onset and change.recovered for change in facts.leader_changes):
        blocks.append(_folded(_plot(say("heading-phases"), plots.failover_phases(run))))
    if any(type(record) is Message for record in run.details):
        blocks.append(_folded(_plot(say("heading-messages"), plots.message_cost(run))))
    return [*blocks, *of_one_run(run.metrics, run.summary, with_definitions=True)]


def _folded(plot: Plot) -> Section:
    return Section(plot.title, [plot], folded=True)


def _plot(title: str, ax: Any) -> Plot:
    file = BytesIO()
    plots.save(ax, file, kind="svg")
    return Plot(title, file.getvalue())
