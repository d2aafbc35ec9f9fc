"""The HTML report: a single file that needs no network, server or other files."""

from __future__ import annotations

import base64
from collections.abc import Iterator, Mapping
from io import BytesIO
from pathlib import Path
from typing import Any

import yaml

from analysis import plots
from analysis.formatting import format_duration
from analysis.measures.metrics import METRICS, format_metric
from analysis.result import Result
from analysis.summary.comparison import Comparison
from analysis.summary.events import events
from analysis.summary.lanes.element import asset, element
from analysis.summary.summary import LABELS, Summary
from analysis.summary.templates import template
from analysis.sweep import Sweep
from analysis.tables.per_run import Source, sweeps
from sim.errors import UserError
from sim.trace.expectation import DETAIL
from sim.trace.records import Message

MAX_CONFIGURATIONS = 12
"""The maximum number of configurations that get their own section. Those with the worst verdicts do."""
MAX_CURVES = 12


def report(source: Source, appendix: Mapping[str, Result] | None = None) -> str:
    """Return the page that `leadersim.report` describes. `appendix` has further runs by their headings."""
    sections = [_section(sweep) for sweep in sweeps(source)]
    if not sections:
        raise UserError("there are no runs to report on")
    return template(Path(__file__).with_name("report.html")).render(
        sections=sections,
        appendix={heading: _run(run) for heading, run in (appendix or {}).items()},
        style=asset("lanes.css") + Path(__file__).with_name("report.css").read_text("utf-8"),
        lanes=asset("lanes.js"),
    )


def _section(sweep: Sweep) -> dict[str, Any]:
    """Return the template variables for one run, the runs of one configuration, or a comparison."""
    whole = sweep.summary
    names = {s: whole.name(s) if isinstance(whole, Comparison) else "" for s in sweep.summaries}
    worst = sorted(names, key=lambda summary: list(LABELS).index(summary.status))[:MAX_CONFIGURATIONS]
    parts: list[dict[str, Any]] = [
        _configuration(sweep, summary) | {"name": names[summary]} for summary in names if summary in worst
    ]
    by_faults = sorted(parts, key=lambda part: len(part["faults"]))  # a run that crashed lists none
    return {
        "summary": whole,
        "is_comparison": isinstance(whole, Comparison),
        "unfinished": sweep.unfinished,
        "scenarios": list({part["summary"].scenario: part for part in by_faults}.values()),
        "figures": list(_distributions(names)) if whole.runs > 1 else [],
        "configurations": parts,
        "left_out": len(names) - len(parts),
    }


def _configuration(sweep: Sweep, summary: Summary) -> dict[str, Any]:
    values, run, problem = sweep.scenarios.get(summary, {}), None, ""
    try:
        run = sweep.result(summary=summary)
    except UserError as error:
        problem = str(error)
    return {
        "summary": summary,
        "description": values.get("description") or (run.description if run else ""),
        "faults": list({row["fault"]: row["name"] for row in summary.rows("faults")}.values()),
        "yaml": values
        and yaml.safe_dump(dict(values), sort_keys=False, default_flow_style=None, allow_unicode=True),
        "worst": run and _run(run),
        "problem": problem,
    }


def _distributions(names: Mapping[Summary, str]) -> Iterator[dict[str, str]]:
    """Yield the CDFs of the rows of `by_fault`: one figure for each quantity, or in a comparison each row."""
    figures: dict[str, dict[str, Any]] = {}
    for summary, name in names.items():
        for row in summary.by_fault:
            title = row.label if name else row.metric.replace("_", " ") or "outages"
            figures.setdefault(title[:1].upper() + title[1:], {})[name or row.label] = row
    for title, curves in figures.items():
        if any(not observed.censored for row in curves.values() for observed in row.observations):
            if len(curves) > MAX_CURVES:
                title += f" (the first {MAX_CURVES} of {len(curves)})"
            yield _image(title, plots.cdf(dict([*curves.items()][:MAX_CURVES]), "duration"))


def _run(run: Result) -> dict[str, Any]:
    has_messages, facts = any(type(record) is Message for record in run.details), run.metrics.facts
    groups: dict[str, list[tuple[str, str, str]]] = {"Metrics": [], "Detailed metrics": []}
    for name, value in run.metrics.items():
        bound = run.metrics.at_least(name) if value is None else None
        if value is not None or bound is not None:
            text = format_metric(name, value) if bound is None else f"> {format_duration(bound * 1e9)}"
            row = name, text, METRICS[name].doc if name in METRICS else ""
            groups["Detailed metrics" if name.startswith(DETAIL) else "Metrics"].append(row)
    figures = []
    if any(change.onset and change.recovered for change in facts.leader_changes):
        figures.append(_image("Phases of each failover", plots.failover_phases(run)))
    if has_messages:
        figures.append(_image("Messages by type", plots.message_cost(run)))
    return {
        "result": run,
        "element": element(run.metrics, run.close_up, every_excerpt=has_messages),
        "events": events(facts),
        "groups": groups,
        "figures": figures,
    }


def _image(title: str, ax: Any) -> dict[str, str]:
    file = BytesIO()
    plots.save(ax, file, kind="svg")
    return {
        "title": title,
        "source": f"data:image/svg+xml;base64,{base64.b64encode(file.getvalue()).decode()}",
    }
