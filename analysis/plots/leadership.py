"""The plot of one run: the state of each node over time."""

from __future__ import annotations

from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.container import Container
from matplotlib.lines import Line2D

from analysis.formatting import format_count
from analysis.measures.state_history import nodes_of
from analysis.plots.style import (
    ANOMALY,
    FAINT,
    HUES,
    INK,
    QUIET,
    SOFT,
    apply_style,
    axes_or_new,
    draw_faults,
    footnote,
    label_rows,
    legend_below,
    swatch,
    time_axis,
    title,
)
from analysis.render.lanes import LaneSegment, first_anomalies, outages, parts, roles, strikes
from analysis.render.lanes.data import Period
from analysis.tables.per_run import Source, sweeps
from sim.errors import UserError

CONDITIONS: dict[str, str] = {"partitioned": "////", "paused": "||||", "down": "xxx"}
"""The hatch pattern for each node condition."""
_ROLES = {
    # The name in the legend, and the height of the bar.
    "leads": ("leader", 0.7), "serves": ("leader of the servers", 0.3), "follows": ("follower", 0.14),
    "campaigns": ("candidate", 0.14), "none": ("", 0.3),
}  # fmt: skip


def _color(part: LaneSegment) -> str:
    if part.role == "campaigns":
        return INK
    if part.leadership < 0:
        return QUIET
    return HUES[part.leadership % len(HUES)]


@apply_style
def lanes(source: Source, ax: Axes | None = None) -> Axes:
    """Plot the state of each node over one run, with time in seconds on the x axis.

    If the scenario has a `start`, the axis is labelled with times of day.

    Each leadership has its own colour: the leader's bar is thick, and its followers' bars are thin. Hatching
    marks a node that is partitioned, paused or down, and faults are grey bands. The top row shows the
    outages, split brain and stale writes, and the first lost write, other anomaly or violation of each kind.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these. Of several runs of one
            configuration, the worst is shown.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: The source has several configurations, or its worst run cannot be repeated.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.lanes(examples.split_brain())
        >>> [label.get_text() for label in ax.get_yticklabels()]
        ['cluster', 'n1', 'n2', 'n3']
    """
    found = sweeps(source)
    if [len(sweep.summaries) for sweep in found] != [1]:
        raise UserError("lanes shows one run: pass a single run, or the runs of one configuration")
    run = found[0].result()
    rows, facts = ["cluster", *nodes_of(run.records)], run.metrics.facts
    ax = axes_or_new(ax, 1.9 + 0.3 * len(rows))
    legend: dict[str, Artist | Container | None] = dict.fromkeys(("leader", "follower", "candidate"))

    def span(row: float, interval: Period, height: float, fill: str, hatch: str = "") -> None:
        from_ns = max(0, interval.from_ns)  # what happened in the warm-up is drawn at the left edge
        width_ns: float = interval.to_ns - from_ns
        if row < 1:  # a short outage must stay visible in a long run
            width_ns = max(width_ns, facts.duration_ns / 400)
        left, width = from_ns / 1e9, width_ns / 1e9
        ax.barh(row, width, height, left, color=fill, hatch=hatch, edgecolor="white", linewidth=0, zorder=2)

    # Leaders and followers have several colours, and their entries in the legend show them all.
    samples: dict[str, dict[str, Line2D]] = {}
    for part in (part for part in parts(run.records) if part.condition != "not started"):
        (name, height), hatch = _ROLES[part.role], CONDITIONS.get(part.condition, "")
        color = _color(part)
        span(rows.index(part.node), part, height, color, hatch)
        name = "not leading" if part.role == "follows" and part.leadership < 0 else name
        by_color = samples.setdefault(name, {})
        by_color[color] = Line2D([], [], color=color, linewidth=12 * height, solid_capstyle="butt")
        legend[name] = Container([by_color[each] for each in (*HUES, INK, QUIET) if each in by_color])
        legend[part.condition] = swatch("", QUIET, hatch)
    for outage in outages(facts):
        hatch = "" if outage.recovered else "\\\\\\"
        span(-0.17, outage, 0.3, SOFT, hatch)
        legend[outage.what] = swatch("", SOFT, hatch)
    for incident in facts.split_brain:
        span(0.17, incident, 0.3, INK)
        legend["split brain"] = swatch("", INK)
    anomalies = first_anomalies(run.records)
    for name, marker, times_ns in (
        ("stale write", "|", [record.at_ns for record in facts.stale_writes]),
        ("lost writes", ">", [mark.at_ns for mark in anomalies if mark.code == "lost-write"]),
        ("anomaly or violation", "x", [mark.at_ns for mark in anomalies if mark.code != "lost-write"]),
    ):
        if times_s := [max(0, at_ns) / 1e9 for at_ns in times_ns]:
            (legend[name],) = ax.plot(times_s, [0.17] * len(times_s), marker, color=ANOMALY, markersize=5)
    legend["fault"] = swatch("", FAINT) if strikes(run.records) else None
    handles = {name: handle for name, handle in legend.items() if name and handle}
    for name, handle in handles.items():
        handle.set_label(name)
    label_rows(ax, rows)
    legend_below(
        ax, list(handles.values()), 4, f"{'; '.join(roles(run.records))}. Each leadership has its own colour."
    )
    ax.set_title(title(run.records), pad=7 + draw_faults(ax, run.records))
    time_axis(ax, facts.duration_ns / 1e9, facts.start.time_of_day_ns)
    total = found[0].summary.runs
    return footnote(ax, [f"Only the worst of {format_count(total, 'run')} is shown."] if total > 1 else [])
