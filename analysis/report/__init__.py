"""Results as one HTML file, which needs no network, no server and no other file."""

from __future__ import annotations

import base64
from collections.abc import Iterator, Mapping, Sequence
from io import BytesIO
from pathlib import Path
from typing import Any

from analysis import plots, tables
from analysis.formatting import format_duration, format_value
from analysis.measures.metrics import METRICS, format_metric
from analysis.measures.state_history import bands
from analysis.report.timeline import packed, timeline
from analysis.result import Result
from analysis.summary.lanes.element import asset, element
from analysis.summary.narrative import answer, events
from analysis.summary.notebook_card import template
from sim.trace.expectation import DETAIL
from sim.trace.records import Message

MOST_RUNS = 12
"""So many runs get a section of their own."""
MOST_ROWS = 40
MOST_EVENTS = 12


def report(runs: Sequence[Result], sweeps: Sequence[Any] = ()) -> str:
    """Return the HTML of a report on runs, and on the directories of sweeps.

    With several runs a summary comes first. Of more than `MOST_RUNS`, those that did not pass are shown
    first. Everything that comes from a scenario or a trace is escaped.
    """
    many = [_together(sweep) for sweep in (*([list(runs)] if len(runs) > 1 else []), *sweeps)]
    first = sorted(range(len(runs)), key=lambda number: runs[number].verdict.status == "pass")[:MOST_RUNS]
    chosen = [runs[number] for number in sorted(first)]
    return template(Path(__file__).with_name("report.html")).render(
        title=chosen[0].name if len(chosen) == 1 else "leadersim report",
        runs=[(run, _of_run(run)) for run in chosen],
        left_out=len(runs) - len(chosen),
        many=many,
        style=asset("lanes.css") + _text("report.css"),
        lanes=asset("lanes.js"),
        script=_text("timeline.js") if any(map(_has_messages, chosen)) else "",
        moment=moment,
        most_events=MOST_EVENTS,
        duration=lambda duration_ns: format_duration(duration_ns, compact=True),
    )


def _text(name: str) -> str:
    return Path(__file__).with_name(name).read_text("utf-8")


# One run -----------------------------------------------------------------------------------------


def _of_run(run: Result) -> dict[str, Any]:
    """Return what the template shows of a run beside the result itself."""
    return {
        "answer": answer(run.metrics),
        "events": events(run.metrics),
        "element": element(run.metrics, run.close_up),
        "expectations": run.as_dict()["expectations"],
        "incidents": run.metrics.facts.incidents,
        "faults": bands(run.records),
        "groups": _groups(run.metrics),
        "plots": [_image(title, ax) for title, ax in _plots(run)],
        "timeline": packed(timeline(run)) if _has_messages(run) else "",
    }


def _has_messages(run: Result) -> bool:
    return any(type(record) is Message for record in run.details)


def moment(number: int, at_ns: int) -> str:
    """Return the fragment of a link to an instant of a run's diagram."""
    return f"r{number}-t{at_ns / 1e9:.9f}".rstrip("0").rstrip(".")


def _groups(metrics: Mapping[str, Any]) -> dict[str, list[tuple[str, str, str]]]:
    """Return (name, value, meaning) of what was measured: what people ask for, and the details."""
    found: dict[str, list[tuple[str, str, str]]] = {}
    for name, value in metrics.items():
        if value is not None:
            doc = METRICS[name].doc if name in METRICS else ""
            found.setdefault("details" if name.startswith(DETAIL) else "metrics", []).append(
                (name, format_metric(name, value), doc)
            )
    return found


def _plots(run: Result) -> Iterator[tuple[str, Any]]:
    yield "When there was service", plots.availability_over_time(run)
    if run.metrics.facts.unplanned_failovers:
        yield "Where each fail-over spent its time", plots.failover_phases(run, by=None)
    if _has_messages(run):
        yield "Messages by type", plots.message_cost(run)


def _image(title: str, ax: Any) -> dict[str, str]:
    into = BytesIO()
    plots.save(ax, into, kind="svg")
    encoded = base64.b64encode(into.getvalue()).decode()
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


def _together(source: Any) -> dict[str, Any]:
    """Return what the template shows of several runs, or of a sweep, together."""
    runs = tables.runs(source)
    names = ["scenario", "protocol", *(name for name in runs.columns if name.startswith("vary."))]
    by = [name for name in names if runs[name].nunique() > 1] or ["protocol"]
    shares = ["runs", "period_s", "availability", "low", "high", "nines", "downtime_s"]
    numbers = runs.astype(dict.fromkeys(MEANS, "float64"))
    means = numbers.groupby(by, sort=False, dropna=False)[list(MEANS)].mean()
    times = tables.failover_times(source, by=by)
    found = [
        ("How long there was no leader", plots.failover_cdf(source, by=by)),
        ("Where fail-overs spent their time", plots.failover_phases(source, by=by)),
    ]
    if len(by) == 1 and runs[by[0]].nunique() > 1 and by[0] != "scenario":
        found.append((f"Differences by {by[0]}, on the same seeds", plots.comparison_forest(runs, by=by[0])))
    return {
        "runs": len(runs),
        "verdicts": [(str(name), int(count)) for name, count in runs["verdict"].value_counts().items()],
        "tables": [
            _table("Time without a leader, by fault", times, [*by, *times.columns[len(by) + 1 :]]),
            _table("Availability", tables.availability(runs, by=by), [*by, *shares]),
            _table("Metrics, means over runs", means.reset_index(), [*by, *MEANS]),
        ],
        "plots": [_image(title, ax) for title, ax in found],
    }


def _table(title: str, table: Any, columns: Sequence[str]) -> dict[str, Any]:
    rows = [[_cell(name, row[name]) for name in columns] for row in table.head(MOST_ROWS).to_dict("records")]
    return {"title": title, "columns": list(columns), "rows": rows, "more": max(0, len(table) - MOST_ROWS)}


def _cell(name: str, value: Any) -> str:
    if not isinstance(value, float):
        return str(value)
    if value != value:
        return "-"
    if name.endswith("_s"):
        return format_value(value, "seconds")
    if name in ("availability", "low", "high"):
        return f"{value:.3%}"
    return format_metric(name, value) if name in METRICS else f"{value:.4g}"
