"""The table of a year: its figures in the order, and with the names, that they have for runs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from analysis.findings import ANOMALY_CODES
from analysis.formatting import format_estimate, format_percent
from analysis.measures.metrics import HEADLINE_ANOMALIES
from analysis.render import Block, Column, Paragraph, Table
from analysis.summary.runs import anomaly_title
from leadersim._year.arrivals import YEAR_S
from leadersim._year.estimator import Yearly
from leadersim._year.strata import AFTER_ANOMALIES, metric_of

_DURATIONS = ("downtime", "split_brain_time")
_OTHER_LABELS = {
    "violations": "incidents with a violation",
    "not_recovered": "failures to recover",
    "recovery_timeouts": "overdue recoveries",
}
_COLUMNS = (
    Column("in a year"),
    Column("mean", "number"),
    Column("95% confidence\ninterval", "number"),
    Column("in 90%\nof years", "number"),
    Column("main cause"),
)


def table(
    figures: Mapping[str, Yearly], predictions: Mapping[str, tuple[float, float]], is_fenced: bool
) -> list[Block]:
    """Return the table of the figures with their prediction intervals, and its legend."""
    rows = [
        [label, *_cells(figure, predictions[figure.name])] for label, figure in _lines(figures, is_fenced)
    ]
    has_workload = "stale_writes" in figures or "lost_writes" in figures
    legend = []
    if not figures["downtime"].censored:
        availability = format_percent(max(0.0, 1 - figures["downtime"].mean / YEAR_S))
        if has_workload:
            legend.append(f"The mean availability is {availability}.")
        else:
            legend.append(
                f"The mean time with a leader is {availability}. "
                "Only a workload shows whether requests succeed."
            )
    if figures["split_brain_incidents"].hits and not is_fenced:
        legend.append("Split brain by itself does not count as downtime.")
    if not has_workload:
        legend.append("Stale and lost writes were not checked, since no workload writes.")
    if any(figure.censored for figure in figures.values()):
        legend.append('Some incidents did not end, so a total is unknown or has only a lower bound (">").')
    return [Table(_COLUMNS, rows), Paragraph(" ".join(legend), minor=True)]


def _lines(figures: Mapping[str, Yearly], is_fenced: bool) -> Iterator[tuple[str, Yearly]]:
    """Yield the label and the figure of each row. A year counts its elections, and does not time them."""
    yield "leader changes", figures["leader_changes"]
    if figures["split_brain_incidents"].hits:
        yield "split brain, fenced" if is_fenced else "split brain, unfenced", figures["split_brain_time"]
        yield "  incidents", figures["split_brain_incidents"]
    else:
        yield "split brain", figures["split_brain_time"]
    yield "downtime", figures["downtime"]
    if figures["outages"].hits:
        yield "  outages", figures["outages"]
    for name, figure in figures.items():
        is_anomaly = name not in (*AFTER_ANOMALIES, *_OTHER_LABELS)
        if is_anomaly and (figure.hits or name in HEADLINE_ANOMALIES.values()):
            yield _anomaly_label(name), figure
    yield from ((label, figures[name]) for name, label in _OTHER_LABELS.items() if figures[name].hits)


def _anomaly_label(name: str) -> str:
    metric = metric_of(name)
    return anomaly_title(metric) if metric in ANOMALY_CODES else name.replace("_", " ")


def _cells(figure: Yearly, prediction: tuple[float, float]) -> list[str]:
    if figure.censored:
        return [f"> {_amounts(figure, figure.low)}" if figure.low else "unknown", "", "", ""]
    if not figure.hits:
        return ["none", "", "", ""]
    return [
        _amounts(figure, figure.mean),
        _amounts(figure, figure.low, figure.high),
        _amounts(figure, *prediction),
        next(iter(figure.causes)),
    ]


def _amounts(figure: Yearly, *values: float) -> str:
    """Format an estimate, or the limits of an interval, with one unit: `160`, `5.9 to 6.5 min`."""
    size, unit = 1, ""
    if figure.name in _DURATIONS:
        size, unit = _unit(max(values))
    return " to ".join(format_estimate(value / size) for value in values) + unit


def _unit(seconds: float) -> tuple[int, str]:
    for size, unit in ((3600, " h"), (60, " min")):
        if seconds >= 2 * size:
            return size, unit
    return 1, " s"
