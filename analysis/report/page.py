"""The HTML report: the answer of a command, with the timeline, the plots and the details of its worst run."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from io import BytesIO
from typing import TYPE_CHECKING

import yaml

from analysis import plots
from analysis.compare.comparison import Comparison
from analysis.formatting import format_count
from analysis.measures.election_time import TIMES
from analysis.render import (
    Answer,
    Block,
    Code,
    Column,
    Lanes,
    NextStep,
    Paragraph,
    Plot,
    Section,
    Table,
    html,
    rank_of,
)
from analysis.render.lanes.element import ANIMATED_MESSAGES, close_up_of
from analysis.report.incident import IncidentAnalysis, incident_page
from analysis.result import Result
from analysis.summary.details import of_one_run
from analysis.summary.events import events_table
from analysis.summary.figures import has_slow_failover, name_time
from analysis.summary.summary import Summary
from analysis.sweep import Sweep
from analysis.tables.per_run import Source, sweeps
from sim.errors import UserError
from sim.trace.records import Message

if TYPE_CHECKING:
    from matplotlib.axes import Axes

MAX_CONFIGURATIONS = 36
"""So many configurations, those with the worst verdicts, show a run. The others say how to replay one."""
MAX_CURVES = 12
MAX_EVENTS = 30


def report(source: Source, is_saved: bool = False) -> str:
    """Return the page that `leadersim.report` describes.

    `is_saved` says that the results were read from files.
    """
    answers: list[Answer] = []
    for sweep in sweeps(source):
        if isinstance(sweep._summary, Comparison):
            answer = _comparison(sweep, sweep._summary)
        elif incident := of_only_run(sweep):
            answer = incident
        else:
            answer = _configuration(sweep, sweep._summaries[0], sweep._answer())
        answers.append(note_saved(answer, sweep) if is_saved else answer)
    if not answers:
        raise UserError("there are no runs to report on")
    return html.page(answers)


def note_saved(answer: Answer, sweep: Sweep) -> Answer:
    """Add a note that a replay may differ from saved results. A report does not read the scenario file."""
    commands = [summary._command for summary in sweep._summaries if summary._command]
    if not commands:
        return answer
    text = (
        "This report shows saved results. A replay command runs the scenario file as it is now, "
        "so its result can differ if the file has changed."
    )
    if any(command.modules for command in commands):
        text += (
            " A command that names a module, in the form module:NAME, imports Python code. "
            "Run it only if you trust these results and the files in your working directory."
        )
    return replace(answer, steps=[*answer.steps, NextStep("note", text)])


def of_only_run(sweep: Sweep, analysis: IncidentAnalysis | None = None) -> Answer | None:
    """Return the page of a sweep's only run, or None if it has several or that run cannot be repeated."""
    summary = sweep._summaries[0]  # `sweep._summary` may be a copy, for which the sweep has no scenario
    if len(sweep._summaries) > 1 or summary.runs != 1:
        return None
    try:
        run = sweep.result()
    except UserError:
        return None
    steps = analysis.steps if analysis else run._answer().steps
    answer = replace(sweep._answer(), steps=_with_replay(steps, run.replay))
    if analysis is None:
        close_up = run.close_up
    elif analysis.traced is None:
        close_up = {}
    else:  # it has its own lanes with all excerpts, and the run need not be repeated for the cluster
        close_up = close_up_of(analysis.traced, None) | {"excerpts": []}
    picture = Lanes(run.metrics, close_up)
    details = [*_details(run), *_settings(sweep, summary)]
    return incident_page(picture, answer, details, analysis, command=run._command)


def _comparison(sweep: Sweep, comparison: Comparison) -> Answer:
    """Return the plot and the table, followed by a folded section for each row."""
    names = {summary: comparison.name(summary) for summary in sweep._summaries}
    worst = sorted(names, key=lambda summary: rank_of(summary.status))[:MAX_CONFIGURATIONS]
    rows = []
    for summary, name in names.items():
        if summary.runs:
            rows.append(Section(name, list(_describe_row(sweep, summary, summary in worst)), folded=True))

    answer = sweep._answer()
    subject = list(answer.subject)
    blocks = list(answer.blocks)
    if len({summary.scenario for summary in names}) == 1:
        subject += _faults(sweep._summaries)
        for block in _distributions(names):
            blocks.append(block if isinstance(block, Section) else _fold(block))
    else:
        described = {summary.scenario: summary.description for summary in names if summary.description}
        if described:
            blocks.insert(0, Section("The scenarios", [Table([Column(), Column()], list(described.items()))]))
    blocks.append(Section("Watch or replay a run of each configuration", rows))
    plot = _plot(answer.title, plots.draw_comparison(sweep, has_title=False))
    return replace(answer, title=comparison._cases.title, picture=plot, subject=subject, blocks=blocks)


def _describe_row(sweep: Sweep, summary: Summary, shows_run: bool) -> Iterator[Block]:
    """Yield the worst run of one configuration of a comparison, and then the figures of all its runs."""
    answer = summary._answer()
    yield from answer.subject
    if summary._main_finding is not None and summary._main_finding.seed is not None:
        yield Paragraph(f"The run with the seed {summary.worst_seed} shows the reason for the verdict.")
    else:
        yield Paragraph(f"The run with the seed {summary.worst_seed} has the most downtime.")
    if command := summary.replay(summary.worst_seed):
        yield Code(command)
    if shows_run:
        try:
            run = sweep._repeat(summary, trace=_choose_trace_level(summary))
        except UserError as error:
            yield Paragraph(f"This run cannot be shown: {error}")
        else:
            # With the details of a full trace, the page would grow by the messages of every election.
            yield Lanes(replace(run, details=[]).metrics, run.close_up)
            yield from _results(run)
            yield from events_table(run.metrics.facts, MAX_EVENTS)
    findings = [Paragraph(str(finding)) for finding in summary.findings if finding.is_serious]
    yield Section("All runs", [*answer.figures, *findings], folded=True)
    yield from _settings(sweep, summary)


def _choose_trace_level(summary: Summary) -> str:
    """Return the trace level at which it is cheapest to show the worst run.

    Without a full trace, `Result.close_up` simulates the run once more, and keeps only the messages that the
    page shows. That saves memory in a long run, but the page shows much of a short one anyway.
    """
    seed = summary.worst_seed
    rate = summary._read_values("messages_per_second").get(seed)
    if rate is None:
        return "digest"
    traced_s = summary._read_values("warm_up_length")[seed] + summary._read_values("simulated_time")[seed]
    is_short = rate * traced_s <= 3 * ANIMATED_MESSAGES
    return "full" if is_short else "digest"


def _faults(summaries: Sequence[Summary]) -> list[Paragraph]:
    """Name the faults, which the table of many runs does not."""
    names = dict.fromkeys(row["name"] for summary in summaries for row in summary._faults)
    return [Paragraph(f"Faults: {'; '.join(names)}", minor=True)] if names else []


def _configuration(sweep: Sweep, summary: Summary, answer: Answer) -> Answer:
    """Add the only or the worst run of a configuration to its answer, and its settings."""
    if not summary.runs:
        return answer
    subject = list(answer.subject)
    steps = answer.steps
    blocks: list[Block] = []
    if summary.runs > 1:
        subject += _faults([summary])
        blocks += _distributions({summary: ""})
    settings = _settings(sweep, summary)
    try:
        run = sweep._repeat(summary)
    except UserError as error:
        blocks += [Paragraph(f"This run cannot be shown: {error}"), *settings]
    else:
        if summary.runs > 1:
            heading = f"The worst run: seed {run.seed}"
            blocks += [Section(heading, [*_results(run), *_run(run)]), *settings]
        else:
            blocks += _run(run, settings)
            steps = run._answer().steps
    steps = _with_replay(steps, summary.replay(summary.worst_seed))
    return replace(answer, subject=subject, blocks=blocks, steps=steps)


def _settings(sweep: Sweep, summary: Summary) -> list[Block]:
    values = sweep._scenarios.get(summary)
    if not values:
        return []
    written = yaml.safe_dump(dict(values), sort_keys=False, default_flow_style=None, allow_unicode=True)
    return [Section("Settings", [Code(written)], folded=True)]


def _with_replay(steps: Sequence[NextStep], command: str) -> list[NextStep]:
    """Add the command that repeats the run. Pages are passed on, so they have it even if the run passed."""
    if not command or any(step.command == command for step in steps):
        return list(steps)
    return [NextStep("replay", command=command), *steps]


def _distributions(names: Mapping[Summary, str]) -> Iterator[Plot | Section]:
    """Yield the CDF of each of `TIMES`. That of failover times is folded away if it adds little."""
    shown = list(names)[:MAX_CURVES]
    for metric in TIMES:
        if not any(summary.runs > 1 and summary._read_values(metric) for summary in shown):
            continue
        curves = {}
        notes = []
        for summary in shown:
            name = names[summary] or summary.protocol
            curves[name] = summary.distribution(metric)
            absent = summary.runs - curves[name].runs
            if 0 < absent < summary.runs:
                notes.append(f"{name}: left out {format_count(absent, 'run')} without such a leader change")
        title = name_time(metric, shown).capitalize()
        if len(names) > MAX_CURVES:
            title = f"{title} (the first {MAX_CURVES} of {len(names):,})"
        plot = _plot(title, plots.cdf(curves, "duration", notes=notes))
        adds_little = metric == "failover_time" and not any(map(has_slow_failover, shown))
        yield _fold(plot) if adds_little else plot


def _results(run: Result) -> list[Block]:
    """Return the verdict and the main results of one of many runs."""
    answer = run._summary._answer()
    assert answer.conclusion is not None  # every run has a verdict
    verdict = f"{answer.conclusion.label}: {answer.conclusion.sentences}"
    return [Paragraph(verdict), *answer.figures]


def _run(run: Result, settings: Sequence[Block] = ()) -> list[Block]:
    """Return what happened in a run and who led when, followed by folded details."""
    blocks: list[Block] = []
    if events := events_table(run.metrics.facts, MAX_EVENTS):
        blocks.append(Section("What happened", events))
    blocks.append(Section("Who led when", [Lanes(run.metrics, run.close_up)]))
    return [*blocks, Section("Details", [*_details(run), *settings])]


def _details(run: Result) -> list[Block]:
    """Return the plots and tables of a run that are folded away."""
    details: list[Block] = []
    if any(change.recovered for change in run.metrics.facts.leader_changes):
        details.append(_fold(_plot("Phases of each failover", plots.failover_phases(run))))
    if any(type(record) is Message for record in run.details):
        details.append(_fold(_plot("Messages by type", plots.message_cost(run))))
    details += of_one_run(run.metrics, run.verdict, with_definitions=True)
    return details


def _fold(plot: Plot) -> Section:
    return Section(plot.title, [plot], folded=True)


def _plot(title: str, ax: Axes) -> Plot:
    return Plot(title, _render_svg(ax))


def _render_svg(ax: Axes) -> bytes:
    file = BytesIO()
    plots.save(ax, file, kind="svg")
    return file.getvalue()
