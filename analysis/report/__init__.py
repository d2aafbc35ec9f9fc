"""The HTML report: a single file that needs no network, server or other files."""

from __future__ import annotations

import base64
import math
from collections.abc import Iterator, Mapping, Sequence
from io import BytesIO
from pathlib import Path
from typing import Any

from analysis import plots, tables
from analysis.formatting import format_duration, format_value
from analysis.measures.metrics import METRICS, format_metric
from analysis.measures.state_history import bands
from analysis.result import Result
from analysis.summary.lanes.element import asset, element
from analysis.summary.narrative import answer, events
from analysis.summary.notebook_card import template
from sim.trace.expectation import DETAIL
from sim.trace.records import Message

MAX_RUNS = 12
"""The maximum number of runs that get their own section."""
MAX_ROWS = 40
MAX_EVENTS = 12


def report(runs: Sequence[Result], sweeps: Sequence[Any] = ()) -> str:
    """Return a self-contained HTML report on runs and sweeps.

    The section on a run has its summary, lanes, verdict, metrics, plots, faults and incidents, and the
    messages of its most notable election or stale write. With trace level `full` it also has the messages of
    its first 20 elections, and those that precede the first violation of each invariant. Several runs, and
    each sweep, are first summarised in tables and plots. All text from a scenario or trace is escaped.

    Args:
        runs: The results. At most 12 get their own section; those that did not pass have priority.
        sweeps: The directories of saved sweeps.

    Returns:
        The text of the HTML file. The same results always give the same text.

    Raises:
        TraceError: A file of a sweep is missing, corrupt or from another version.

    Example:
        >>> import leadersim
        >>> html = leadersim.report([leadersim.examples.split_brain()])
        >>> "Split brain" in html
        True
    """
    summaries = [_summary_section(sweep) for sweep in (*([list(runs)] if len(runs) > 1 else []), *sweeps)]
    selected = sorted(range(len(runs)), key=lambda index: runs[index].verdict.status == "pass")[:MAX_RUNS]
    shown = [runs[index] for index in sorted(selected)]
    return template(Path(__file__).with_name("report.html")).render(
        title=shown[0].name if len(shown) == 1 else "leadersim report",
        runs=[(run, _run_section(run)) for run in shown],
        left_out=len(runs) - len(shown),
        summaries=summaries,
        style=asset("lanes.css") + Path(__file__).with_name("report.css").read_text("utf-8"),
        lanes=asset("lanes.js"),
        time=lambda at_ns: f"{at_ns / 1e9:.6f} s",
        max_events=MAX_EVENTS,
        duration=lambda duration_ns: format_duration(duration_ns, compact=True),
    )


# One run -----------------------------------------------------------------------------------------


def _run_section(run: Result) -> dict[str, Any]:
    """Return the template variables for the section on one run."""
    return {
        "answer": answer(run.metrics),
        "events": events(run.metrics),
        "element": element(run.metrics, run.close_up, every_excerpt=_has_messages(run)),
        "expectations": run.as_dict()["expectations"],
        "incidents": run.metrics.facts.incidents,
        "faults": bands(run.records),
        "groups": _metric_groups(run.metrics),
        "plots": [_image(title, ax) for title, ax in _plots(run)],
    }


def _has_messages(run: Result) -> bool:
    return any(type(record) is Message for record in run.details)


def _metric_groups(metrics: Mapping[str, Any]) -> dict[str, list[tuple[str, str, str]]]:
    """Return (name, value, description) for each metric that has a value, grouped by heading."""
    groups: dict[str, list[tuple[str, str, str]]] = {}
    for name, value in metrics.items():
        if value is not None:
            doc = METRICS[name].doc if name in METRICS else ""
            groups.setdefault("Detailed metrics" if name.startswith(DETAIL) else "Metrics", []).append(
                (name, format_metric(name, value), doc)
            )
    return groups


def _plots(run: Result) -> Iterator[tuple[str, Any]]:
    yield "Availability", plots.availability_over_time(run)
    if run.metrics.facts.unplanned_failovers:
        yield "Phases of each failover", plots.failover_phases(run, by=None)
    if _has_messages(run):
        yield "Messages by type", plots.message_cost(run)


def _image(title: str, ax: Any) -> dict[str, str]:
    file = BytesIO()
    plots.save(ax, file, kind="svg")
    encoded = base64.b64encode(file.getvalue()).decode()
    return {"title": title, "source": f"data:image/svg+xml;base64,{encoded}"}


# Many runs ---------------------------------------------------------------------------------------

MEANS = (
    "failover_time",
    "downtime",
    "split_brain_time",
    "stale_writes",
    "failed_writes",
    "messages_per_second",
)
_HEADINGS = {"low": "95% confidence interval: low", "high": "high"}


def _summary_section(source: Any) -> dict[str, Any]:
    """Return the template variables for the summary of several runs or of a sweep."""
    runs = tables.runs(source)
    names = ["scenario", "protocol", *(name for name in runs.columns if name.startswith("vary."))]
    by = [name for name in names if runs[name].nunique() > 1] or ["protocol"]
    columns = ["runs", "period_s", "availability", "low", "high", "nines", "downtime_s"]
    numbers = runs.astype(dict.fromkeys(MEANS, "float64"))
    means = numbers.groupby(by, sort=False, dropna=False)[list(MEANS)].mean()
    times = tables.failover_times(source, by=by)
    figures = [
        ("Distribution of failover times", plots.failover_cdf(source, by=by)),
        ("Mean duration of the failover phases", plots.failover_phases(source, by=by)),
    ]
    if len(by) == 1 and runs[by[0]].nunique() > 1 and by[0] != "scenario":
        figures.append((f"Differences by {by[0]}, paired by seed", plots.comparison_forest(runs, by=by[0])))
    return {
        "runs": len(runs),
        "verdicts": [(str(name), int(count)) for name, count in runs["verdict"].value_counts().items()],
        "tables": [
            _table("Failover times, by fault", times, [*by, *times.columns[len(by) + 1 :]]),
            _table("Availability", tables.availability(runs, by=by), [*by, *columns]),
            _table("Metrics, means over runs", means.reset_index(), [*by, *MEANS]),
        ],
        "plots": [_image(title, ax) for title, ax in figures],
    }


def _table(title: str, table: Any, columns: Sequence[str]) -> dict[str, Any]:
    rows = [[_cell(name, row[name]) for name in columns] for row in table.head(MAX_ROWS).to_dict("records")]
    headings = [_HEADINGS.get(name, name) for name in columns]
    return {"title": title, "columns": headings, "rows": rows, "more": max(0, len(table) - MAX_ROWS)}


def _cell(name: str, value: Any) -> str:
    if not isinstance(value, float):
        return str(value)
    if math.isnan(value):
        return "-"
    if name.endswith("_s"):
        return format_value(value, "seconds")
    if name in ("availability", "low", "high"):
        return f"{value:.3%}"
    return format_metric(name, value) if name in METRICS else f"{value:.4g}"
