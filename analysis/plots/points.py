"""The points of a curve: an estimate with its whiskers, a range, or a lower bound."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from itertools import combinations
from math import inf, isfinite, nan
from typing import Any, NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.markers import CARETDOWN, CARETUP
from matplotlib.transforms import offset_copy

from analysis.compare.year.table import BEST
from analysis.plots.style import INK, darken, em, figure_of, grey, tint
from analysis.render import LABELS

_ARROW = [(0, -1), (0, 1), (-0.5, 0.4), (0, 1), (0.5, 0.4), (0, 1), (0, -1)]
_ARROW_EM = 1.3
_OUTLINES = {
    LABELS["crashed"]: "D",
    LABELS["fail"]: "o",
    LABELS["inconclusive"]: "s",
    LABELS["unsafe_as_expected"]: "h",
    "undecided": "s",
    "unsafe": "x",
    BEST: "*",
}


class Point(NamedTuple):
    """A result of one configuration. Without any values, it is a gap in its line."""

    y: float = nan  # where the line passes
    limits: tuple[float, float] = (nan, nan)  # of 95% confidence
    bounds: tuple[float, float] = (nan, nan)  # the ends of a range; a lower bound has `inf` as the second
    outlines: Sequence[str] = ()  # keys of `_OUTLINES`, which the legend shows
    note: str = ""  # written above the point
    is_filled: bool = False  # other markers are hollow, so that those which coincide all show

    @property
    def values(self) -> list[float]:
        """The estimate and the bounds, which the axis must show."""
        return list(filter(isfinite, [self.y, *self.bounds]))

    @property
    def top(self) -> float:
        """The highest of the `values`, at which the whiskers begin."""
        return max(self.values, default=nan)


def hide_each_other(points: Sequence[Point]) -> bool:
    """Return whether any of these points at one x overlap, with their whiskers, ranges or arrows."""
    extents = [[each.top, *each.limits, *each.bounds] for each in points if each.values]
    return any(
        np.nanmin(one) <= np.nanmax(other) and np.nanmin(other) <= np.nanmax(one)
        for one, other in combinations(extents, 2)
    )


def draw_line(ax: Axes, points: Mapping[float, Point], label: str, style: Mapping[str, Any]) -> None:
    """Draw a line through the points, which are given by their x. `style` includes the transform."""
    style = {**style, "markerfacecolor": "none", "markeredgewidth": em(0.12), "clip_on": False, "zorder": 3}
    xs = list(points)
    ax.plot(xs, [point.y for point in points.values()], label=label, **style)
    tops = np.array([point.top for point in points.values()])
    whiskers = np.abs(np.transpose([point.limits for point in points.values()]) - tops)
    ax.errorbar(
        xs, tops, whiskers, fmt="none", color=style["color"], transform=style["transform"], linewidth=0.8,
        capsize=em(0.2), zorder=2.5,
    )  # fmt: skip
    for x, point in points.items():
        if point.values:
            _mark_point(ax, x, point, style | {"linestyle": ""})


def _mark_point(ax: Axes, x: float, point: Point, style: dict[str, Any]) -> None:
    """Draw all that a point has besides its estimate and its whiskers."""
    low, high = point.bounds
    transform = style["transform"]
    mark = partial(ax.plot, color=grey(INK), mfc="none", ls="", clip_on=False, transform=transform, zorder=4)
    note_em = 0.9
    if isfinite(high):  # the wide ends keep the shortest range from looking like an estimate
        mark(
            [x, x], [low, high], label="range", color=tint(style["color"], 0.4), zorder=2, ls="-", lw=em(0.9),
            solid_capstyle="butt", marker="_", markersize=em(1.4), mew=em(0.2),
        )  # fmt: skip
        ax.plot([x, x], [low, high], **style)
    elif high == inf:
        above = offset_copy(transform, figure_of(ax), y=em(_ARROW_EM / 2), units="points")
        mark(x, low, label="lower bound", marker=_ARROW, markersize=em(_ARROW_EM), transform=above)
        ax.plot(x, low, **style)
        note_em = _ARROW_EM + 0.4
    for outline in point.outlines:
        mark(
            x,
            point.top,
            label=outline,
            marker=_OUTLINES[outline],
            markersize=em(1.6 if outline == BEST else 1.35),
        )
    if point.is_filled:
        ax.plot(x, point.top, **style | {"markerfacecolor": style["color"]})
    if point.note:
        backdrop = {"color": grey(0), "alpha": 0.8, "pad": 0}  # a whisker or the target may pass behind it
        ax.annotate(
            point.note, (x, point.top), (0, em(note_em)), transform, "offset points", ha="center",
            bbox=backdrop, zorder=3.5,
        )  # fmt: skip


def mark_cut_limits(
    ax: Axes, x: float, points: Sequence[tuple[Point, Mapping[str, Any]]], write: Callable[[float], str]
) -> None:
    """Give an arrowhead and its value to each whisker at this x that leaves the axes.

    Each point comes with the style of its line. The values are stacked upwards from the arrowheads.
    """
    for end, outwards, head, side in ((0, -1, CARETDOWN, "left"), (1, 1, CARETUP, "center")):
        edge = ax.get_ylim()[end]
        limits = [(point.limits[end], style) for point, style in points]
        cut = [(limit, style) for limit, style in limits if outwards * (limit - edge) > 0]
        for row, (limit, style) in enumerate(cut):
            ax.plot(x, edge, marker=head, color=style["color"], transform=style["transform"], clip_on=False)
            offset = 0 if side == "center" else em(0.5), em(0.3 + row)
            ax.annotate(
                write(limit), (x, edge), offset, style["transform"], "offset points", ha=side, size="small",
                color=darken(style["color"]),
            )  # fmt: skip
