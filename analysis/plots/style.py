"""One style for all pictures, readable in print and by colour-blind people, and what several of them draw.

As everywhere: colour is whose leadership it is, pattern is the condition of a node, red is damage. Where
nobody leads, colours tell series apart, which differ in their dashes too. They are those of lanes.css.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from functools import wraps
from typing import Any, ParamSpec

import matplotlib
import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.patches import Patch
from matplotlib.ticker import FuncFormatter

from analysis.formatting import format_value
from analysis.measures.state_history import bands, started
from analysis.summary.lanes.element import asset
from sim.trace.records import Record

COLORS = dict(re.findall(r"--([\w-]+): light-dark\((#[0-9a-f]{6})", asset("lanes.css")))
"""Every colour of the light theme by its name."""
INK, SOFT, QUIET, FAINT, DAMAGE = (COLORS[name] for name in ("ink", "soft", "quiet", "faint", "damage"))
HUES = tuple(COLORS[f"hue{i}"] for i in range(6))
SERIES = (*HUES, INK, SOFT)
DASHES = ("-", "--", "-.", ":")

STYLE: Any = {
    "figure.figsize": (7.0, 3.6),
    "figure.dpi": 110,
    "savefig.dpi": 160,
    "savefig.bbox": "tight",
    "figure.constrained_layout.use": True,
    "font.size": 9,
    "axes.titlesize": 10,
    "axes.titlelocation": "left",
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.grid": True,
    "axes.axisbelow": True,
    "grid.color": FAINT,
    "grid.linewidth": 0.6,
    "hatch.linewidth": 0.6,
    "legend.frameon": False,
    "legend.fontsize": 8,
    "lines.linewidth": 1.6,
    "svg.fonttype": "none",
    "text.parse_math": False,
    "svg.hashsalt": "leadersim",
}

P = ParamSpec("P")


def picture(draw: Callable[P, Axes]) -> Callable[P, Axes]:
    """Let a function draw in the style of this module."""

    @wraps(draw)
    def drawn(*args: P.args, **options: P.kwargs) -> Axes:
        if _is_inline():
            import matplotlib.pyplot as plt

            # The notebook's backend sets itself up when it is first used. Inside the context below its
            # settings would be undone, and no figure would show.
            plt.draw_if_interactive()  # type: ignore[no-untyped-call]
        with matplotlib.rc_context(STYLE):
            return draw(*args, **options)

    return drawn


def axes(ax: Axes | None, height: float = 3.6) -> Axes:
    """Return `ax`, or axes of a new figure that need not be closed.

    In a notebook pyplot makes the figure, so that it shows itself at the end of its cell.
    """
    if ax is not None:
        return ax
    if _is_inline():
        import matplotlib.pyplot as plt

        return plt.figure(figsize=(7.0, height)).add_subplot()
    return Figure(figsize=(7.0, height)).add_subplot()


def _is_inline() -> bool:
    return os.environ.get("MPLBACKEND", "").startswith("module://matplotlib_inline")


def save(ax: Axes, path: Any, kind: str | None = None) -> None:
    """Write the figure of `ax` to a path or file; the bytes are the same every time."""
    metadata = {"Date": None} if str(kind or path).endswith("svg") else None
    with matplotlib.rc_context(STYLE):
        figure_of(ax).savefig(path, format=kind, metadata=metadata)


def figure_of(ax: Axes) -> Figure:
    """Return the figure of `ax`."""
    figure = ax.get_figure()
    assert isinstance(figure, Figure)
    return figure


def nothing(ax: Axes, what: str) -> Axes:
    """Write on the axes that there is nothing to show, and return them."""
    ax.text(0.5, 0.5, what, transform=ax.transAxes, ha="center", va="center", color=QUIET, fontsize=11)
    ax.set_xticks([])
    ax.set_yticks([])
    ax.grid(False)
    ax.spines[:].set_visible(False)
    return ax


def rows_of(table: pd.DataFrame) -> list[dict[str, Any]]:
    """Return the rows of a data frame."""
    found: Any = table.to_dict("records")
    return list(found)


# Words -------------------------------------------------------------------------------------------


def title(records: Sequence[Record]) -> str:
    """Return the name of a run: scenario, protocol, seed."""
    begun = started(records)
    return f"{shortened(begun.scenario)}, {shortened(begun.protocol)}, seed {begun.seed}"


def shortened(text: str, most: int = 28) -> str:
    """Return a text that leaves room for the picture."""
    return text if len(text) <= most else text[: most - 1] + "…"


def label(values: Sequence[Any]) -> str:
    """Return the label of a group: its values, or "all" if it is the only one."""
    return shortened(" ".join(str(value) for value in values) or "all", 40)


def seconds(axis: Any) -> None:
    """Label an axis of lengths with ms, s or min."""
    axis.set_major_formatter(FuncFormatter(lambda value, _: format_value(value, "seconds")))


# Parts of pictures -------------------------------------------------------------------------------


def line_style(number: int) -> dict[str, Any]:
    """Return colour and dashes of the line of that number."""
    return {"color": SERIES[number % len(SERIES)], "linestyle": DASHES[number % len(DASHES)]}


def bar(ax: Axes, place: int, since: float, length: float, look: tuple[str, str]) -> None:
    """Draw a part of a horizontal bar; `look` is its fill and hatching."""
    fill, hatch = look
    ax.barh(place, length, 0.65, left=since, color=fill, hatch=hatch, edgecolor="white", linewidth=0.4)


def name_rows(ax: Axes, names: Sequence[str]) -> None:
    """Name the rows of a picture from top to bottom."""
    ax.set_yticks(range(len(names)), names)
    ax.set_ylim(len(names) - 0.5, -0.5)
    ax.grid(axis="y", visible=False)


def beside(ax: Axes, place: float, text: str) -> None:
    """Write a remark to the right of a row."""
    ax.text(1.01, place, text, transform=ax.get_yaxis_transform(), va="center", fontsize=8)


def legend_below(ax: Axes, columns: int, looks: dict[str, tuple[str, str]], edge: str = "white") -> None:
    """Explain fill and hatching under the axes, or within them if the figure has other axes.

    `edge` is the colour of the hatching in the picture: an SVG has a large pattern for each.
    """
    if not looks:
        return
    handles = [
        Patch(facecolor=fill, hatch=hatch, edgecolor=edge, linewidth=0.4, label=name)
        for name, (fill, hatch) in looks.items()
    ]
    columns = min(columns, len(handles))
    if len(figure_of(ax).axes) == 1:
        figure_of(ax).legend(handles=handles, ncols=columns, loc="outside lower center")
    else:
        ax.legend(handles=handles, ncols=columns)


def draw_faults(ax: Axes, records: Sequence[Record]) -> None:
    """Shade the time in which each fault was on, and write what it did above the axes."""
    free_at = -1.0
    width = max(1, records[-1].at_ns - records[0].at_ns) / 1e9
    for band in bands(records):
        since, to = band.from_ns / 1e9, band.to_ns / 1e9
        ax.axvspan(since, to, color=QUIET, alpha=0.25, linewidth=0, zorder=0)
        ax.axvline(since, color=QUIET, linewidth=0.8, linestyle=":", zorder=0)
        if since >= free_at:
            text, above = shortened(band.about), ax.get_xaxis_transform()
            ax.text(since, 1.01, text, transform=above, fontsize=7, color=SOFT, va="bottom")
            free_at = since + width * (len(text) + 2) / 110


def draw_cells(
    ax: Axes, cells: pd.DataFrame, told: Callable[[float], str], scale: str, in_seconds: bool
) -> Axes:
    """Draw a table of numbers, each in a cell with a colour, and the scale of the colours beside it."""
    values = cells.to_numpy(dtype="float64")
    image = ax.imshow(values, cmap="cividis", aspect="auto")
    middle = (np.nanmin(values) + np.nanmax(values)) / 2 if np.isfinite(values).any() else 0.0
    for row, column in np.ndindex(values.shape):
        value = float(values[row, column])
        text, color = (
            ("-", "black") if np.isnan(value) else (told(value), "black" if value > middle else "white")
        )
        ax.text(column, row, text, ha="center", va="center", fontsize=8, color=color)
    ax.set_xticks(range(len(cells.columns)), map(str, cells.columns))
    ax.set_yticks(range(len(cells.index)), map(str, cells.index))
    ax.grid(False)
    colors = figure_of(ax).colorbar(image, ax=ax, label=scale)
    if in_seconds:
        seconds(colors.ax.yaxis)
    return ax
