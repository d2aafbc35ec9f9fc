"""The panels of a comparison's plot, and how they are drawn as bars if no setting is on the x axis."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from textwrap import fill
from typing import NamedTuple

from matplotlib.axes import Axes
from matplotlib.figure import Figure

from analysis.compare.cases import NOT_RUN, Case, add_settings
from analysis.compare.three_results import (
    Spread,
    election_time,
    format_availability,
    format_election_time,
    format_rejections,
    format_split_brain,
    measure_service_in_split_brain,
    per_run,
    split_brain_time,
)
from analysis.measures.distribution import Observed
from analysis.plots.style import ANOMALY, FAINT, INK, SOFT, em, grey, literal, series_color, truncate
from analysis.render import LABELS
from analysis.summary.figures import (
    availability_title,
    count_runs_with_rejections,
    has_several_elections,
    is_split_only_on_waking,
)
from analysis.summary.summary import Summary
from sim.escaping import escape

SPLIT_BRAIN_HATCH = "//////"
BAR_EM = 1.5
_FEWEST_ROWS = 4
"""The height that the title of a case needs, in bars."""


class Panel(NamedTuple):
    """One result. It is in seconds unless it `is_fraction`, and `tainted` is its part in split brain."""

    title: str
    axis_label: str
    spread: Callable[[Summary], Spread | None]
    format: Callable[[Summary], str]  # as in the table
    is_fraction: bool = False
    tainted: Callable[[Summary], float] = lambda _: 0
    is_on_waking: Callable[[Summary], bool] = lambda _: False


def choose_panels(summaries: Sequence[Summary]) -> list[Panel]:
    """Return the three results, and the writes that fencing rejected if there were any."""
    has_several = any(map(has_several_elections, summaries))
    title = "Longest election" if has_several else "Election time"
    panels = [
        Panel(title, "median (s)", election_time, format_election_time),
        Panel(
            "Split brain",
            "median, if any (s)",
            split_brain_time,
            format_split_brain,
            is_on_waking=is_split_only_on_waking,
        ),
        Panel(
            availability_title(summaries).capitalize(),
            "mean",
            partial(per_run, metric="availability"),
            format_availability,
            is_fraction=True,
            tainted=measure_service_in_split_brain,
        ),
    ]
    if any(map(count_runs_with_rejections, summaries)):
        panels.append(
            Panel(
                "Fencing rejected a write",
                "fraction of runs",
                _measure_rejections,
                format_rejections,
                is_fraction=True,
            )
        )
    return panels


def _measure_rejections(summary: Summary) -> Spread | None:
    count = count_runs_with_rejections(summary)
    if count is None:
        return None
    share = count / summary.runs
    return Spread(Observed(share), share, Observed(share))


def count_rows(case: Case) -> int:
    """Return the height of a case in bars, with the gap to the next."""
    return max(_FEWEST_ROWS, len(case.by_protocol) + 1)


def draw_bars(figure: Figure, panels: Sequence[Panel], cases: Sequence[Case]) -> None:
    """Draw a group of bars for each case in each panel, with a bar for each protocol."""
    axes = figure.subplots(1, len(panels), sharey=True)
    height = count_rows(cases[0])
    middles = [(index + 0.5) * height for index in range(len(cases))]
    labels = {}
    for middle, case in zip(middles, cases, strict=True):
        for number, (protocol, summary) in enumerate(case.by_protocol.items()):
            y = middle + number - (len(case.by_protocol) - 1) / 2
            labels[y] = _label_bar(protocol, summary)
            for ax, panel in zip(axes, panels, strict=True):
                _draw_bar(ax, y, panel, summary, series_color(number))
    for ax, panel in zip(axes, panels, strict=True):
        for middle in middles[::2]:
            ax.axhspan(middle - height / 2, middle + height / 2, color=grey(FAINT / 2), lw=0, zorder=0)
        ax.set(title=panel.title, xlabel=panel.axis_label, ylim=(height * len(cases), 0))
        _leave_room_for_values(ax, panel)
        ax.grid(False)
        ax.yaxis.set_visible(ax is axes[0])
    axes[0].set_yticks(list(labels), list(labels.values()))
    axes[0].tick_params(axis="y", length=0)
    _name_cases(axes[0], cases, middles)


def _leave_room_for_values(ax: Axes, panel: Panel) -> None:
    """Extend the x axis, because the values stand to the right of the bars."""
    if panel.is_fraction:
        ax.set(xlim=(0, 1.45), xticks=[0, 0.5, 1])
        ax.xaxis.set_major_formatter("{x:.0%}")
    else:
        room = 2.1 if panel.spread is split_brain_time else 1.35
        ax.set_xlim(0, room * max(ax.dataLim.x1, 0) or 1)
        ax.locator_params(axis="x", nbins=4)


def _name_cases(ax: Axes, cases: Sequence[Case], middles: Sequence[float]) -> None:
    """Write the name of each case to the left of the labels of its bars."""
    widest_px = max(label.get_window_extent().width for label in ax.get_yticklabels())
    indent = em(1.5) + widest_px * 72 / ax.figure.dpi
    for middle, case in zip(middles, cases, strict=True):
        is_ambiguous = any(other.title == case.title and other.scenario != case.scenario for other in cases)
        name = truncate(case.scenario if is_ambiguous else case.title, 100)
        text = literal(fill(escape(add_settings(name, case.settings)), 27, max_lines=count_rows(case)))
        ax.annotate(
            text, (0, middle), (-indent, 0), textcoords="offset points",
            ha="right", va="center", weight="bold",
        )  # fmt: skip


def _label_bar(protocol: str, summary: Summary | None) -> str:
    label = literal(truncate(escape(protocol)))
    if summary is None or summary.status == "pass":
        return label
    return f"{label} (UNSAFE)" if summary.unsafe else f"{label} ({LABELS[summary.status]})"


def _draw_bar(ax: Axes, y: float, panel: Panel, summary: Summary | None, color: str) -> None:
    write = partial(ax.annotate, xytext=(em(0.3), 0), textcoords="offset points", va="center", size="small")
    text = NOT_RUN if summary is None else panel.format(summary)
    if summary is None or (spread := panel.spread(summary)) is None:
        write(text, (0, y), color=grey(SOFT)).set_in_layout(False)
        return
    if panel.is_on_waking(summary):  # a bar of nanoseconds would decide the scale
        write(text, (0, y), color=grey(INK)).set_in_layout(False)
        return
    value = spread.typical.value
    tainted = panel.tainted(summary)
    if panel.spread is split_brain_time:  # it is red in every plot and timeline
        color = ANOMALY
    if value:
        ax.barh(y, value - tainted, color=color)
    if tainted:
        ax.barh(y, tainted, left=value - tainted, fill=False, hatch=SPLIT_BRAIN_HATCH, ec=ANOMALY, lw=0.6)
    if value and spread.interval:  # along the lower edge, so that the label can stand at the bar
        ax.plot(spread.interval, [y + 0.4] * 2, color=grey(INK), linewidth=0.8)
    write(text, (value, y), color=grey(INK if value else SOFT)).set_in_layout(False)
