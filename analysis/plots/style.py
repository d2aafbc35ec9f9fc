"""The style and the drawing helpers that all plots share.

The colours come from lanes.css, so they match the HTML pages: colour identifies a leadership, pattern shows a
node's condition, and red marks an anomaly. In plots without leaderships, colours distinguish series. Series
also differ in their dashes, so that they remain readable in print and for colour-blind readers.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import wraps
from os import PathLike
from textwrap import fill
from typing import IO, Any, ParamSpec

import matplotlib
import numpy as np
import pandas as pd
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.container import Container
from matplotlib.figure import Figure
from matplotlib.legend_handler import HandlerTuple
from matplotlib.patches import Patch
from matplotlib.ticker import MultipleLocator
from matplotlib.transforms import ScaledTranslation

from analysis.formatting import format_time_of_day, format_value, round_steps
from analysis.measures.columns import Row
from analysis.render.lanes import Strike, strikes
from analysis.render.lanes.element import asset
from analysis.sweep import Sweep
from protocols.api import SECOND
from sim.errors import UserError
from sim.trace.records import Record, get_start

COLORS: dict[str, str] = dict(re.findall(r"--([\w-]+): light-dark\((#[0-9a-f]{6})", asset("lanes.css")))
"""The colours of the light theme, by name."""
INK, SOFT, QUIET, FAINT, ANOMALY = (COLORS[name] for name in ("ink", "soft", "quiet", "faint", "anomaly"))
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


def apply_style(draw: Callable[P, Axes]) -> Callable[P, Axes]:
    """Decorate a plot function so that it draws with `STYLE`."""

    @wraps(draw)
    def wrapper(*args: P.args, **options: P.kwargs) -> Axes:
        if _is_inline():
            import matplotlib.pyplot as plt

            # The inline backend configures itself on first use. If that happened inside `rc_context`, its
            # settings would be reverted on exit and the notebook would display no figure.
            plt.draw_if_interactive()  # type: ignore[no-untyped-call]
        with matplotlib.rc_context(STYLE):
            return draw(*args, **options)

    return wrapper


def axes_or_new(ax: Axes | None, height: float = 3.6) -> Axes:
    """Return `ax`, or the axes of a new figure that is `height` inches high."""
    if isinstance(ax, Axes):
        return ax
    if ax is not None:
        raise UserError(f"ax: expected matplotlib axes, found {type(ax).__name__}")
    return new_figure(7.0, height).add_subplot()


def new_figure(width: float, height: float) -> Figure:
    """Return a figure of this size in inches.

    In a notebook it is created through pyplot, so that it is displayed at the end of the cell. Elsewhere
    pyplot is avoided, so that the caller does not have to close the figure.
    """
    if _is_inline():
        import matplotlib.pyplot as plt

        return plt.figure(figsize=(width, height))
    return Figure(figsize=(width, height))


def _is_inline() -> bool:
    return os.environ.get("MPLBACKEND", "").startswith("module://matplotlib_inline")


def save(ax: Axes, path: str | PathLike[str] | IO[bytes], kind: str | None = None) -> None:
    """Write the figure of a plot to a file. A PNG or SVG of the same plot always has the same bytes.

    Args:
        ax: The axes that a plot function returned.
        path: A path or a binary file object.
        kind: The format, such as "png", "svg" or "pdf". The default is the extension of `path`.

    Raises:
        UserError: `ax` is something else.
        OSError: The file cannot be written.
        ValueError: matplotlib does not support the format.

    Example:
        >>> import io
        >>> from leadersim import examples, plots
        >>> file = io.BytesIO()
        >>> plots.save(plots.lanes(examples.split_brain()), file, kind="svg")
        >>> b"<svg" in file.getvalue()
        True
    """
    metadata = {"Date": None} if str(kind or path).endswith("svg") else None
    with matplotlib.rc_context(STYLE):
        figure_of(ax).savefig(path, format=kind, metadata=metadata)


def figure_of(ax: Axes) -> Figure:
    """Return the figure of `ax`."""
    figure = ax.get_figure() if isinstance(ax, Axes) else None
    if not isinstance(figure, Figure):
        raise UserError(f"expected the axes of a plot, found {type(ax).__name__}")
    return figure


def placeholder(ax: Axes, what: str) -> Axes:
    """Replace an empty plot with a text that explains why it is empty, and return the axes."""
    ax.text(0.5, 0.5, what, transform=ax.transAxes, ha="center", va="center", color=QUIET, fontsize=11)
    ax.set_xticks([])
    ax.set_yticks([])
    ax.grid(False)
    ax.spines[:].set_visible(False)
    return ax


def rows_of(table: pd.DataFrame) -> list[Row]:
    """Return the rows of a data frame."""
    return [{str(column): cell for column, cell in row.items()} for row in table.to_dict("records")]


# Labels ------------------------------------------------------------------------------------------


def title(records: Sequence[Record]) -> str:
    """Return the title for a run: the title or name of its scenario, its protocol and its seed."""
    start = get_start(records)
    return f"{truncate(start.title or start.scenario, 60)}, {truncate(start.protocol)}, seed {start.seed}"


def truncate(text: str, max_length: int = 28) -> str:
    """Return the text, cut to `max_length` characters with an ellipsis."""
    return text if len(text) <= max_length else text[: max_length - 1] + "…"


def footnote(ax: Axes, sentences: Iterable[str]) -> Axes:
    """Write each distinct sentence below the finished plot and its legend, and return the axes."""
    if text := "\n".join(fill(sentence, 90) for sentence in dict.fromkeys(sentences)):
        below = ("axes fraction", ax.get_legend() or ax.xaxis.label)
        ax.annotate(text, (0, 0), (0, -6), below, "offset points", va="top", fontsize=8, color=SOFT)
    return ax


# Drawing helpers ---------------------------------------------------------------------------------


def line_style(number: int) -> dict[str, Any]:
    """Return the colour and dashes for the series with this index."""
    return {"color": SERIES[number % len(SERIES)], "linestyle": DASHES[number % len(DASHES)]}


def bar(ax: Axes, y: int, left: float, width: float, style: tuple[str, str]) -> None:
    """Draw one segment of a horizontal bar. `style` is (fill, hatch)."""
    color, hatch = style
    ax.barh(y, width, 0.65, left=left, color=color, hatch=hatch, edgecolor="white", linewidth=0.4)


def label_rows(ax: Axes, names: Sequence[str]) -> None:
    """Label the rows of a plot from top to bottom."""
    ax.set_yticks(range(len(names)), [fill(name, 32) for name in names])
    ax.set_ylim(len(names) - 0.5, -0.5)
    ax.grid(axis="y", visible=False)


def annotate_row(ax: Axes, y: float, text: str) -> None:
    """Write a text to the right of a row."""
    ax.text(1.01, y, text, transform=ax.get_yaxis_transform(), va="center", fontsize=8)


def swatch(name: str, color: str, hatch: str = "") -> Patch:
    """Return an entry of a legend. Its edge is as in `bar`, since an SVG stores a pattern per colour."""
    return Patch(facecolor=color, hatch=hatch, edgecolor="white", linewidth=0.4, label=name)


def legend_below(ax: Axes, handles: Sequence[Artist | Container], columns: int = 1, title: str = "") -> None:
    """Add a legend below the label of the x axis, where it covers no data.

    The artists of a container stand side by side in one entry.
    """
    if not handles:
        return
    for handle in handles:
        handle.set_label(fill(str(handle.get_label()), 100))
    figure = figure_of(ax)
    below = ax.transAxes + ScaledTranslation(0, -0.45, figure.dpi_scale_trans)
    ax.legend(
        handles=handles, ncols=columns, title=fill(title, 100) or None, title_fontsize=8, alignment="left",
        borderaxespad=0, loc="upper left", bbox_to_anchor=(0, 0), bbox_transform=below,
        handler_map={Container: HandlerTuple(ndivide=None, pad=0)},
    )  # fmt: skip


MAX_CLOCK_TICKS = 7


def start_of(sweeps: Sequence[Sweep]) -> int | None:
    """Return the time of day at which all runs start, in ns, or None if they have none in common."""
    starts = {summary.setting("time_of_day") for sweep in sweeps for summary in sweep.summaries}
    if len(starts) != 1 or None in starts:
        return None
    return round(float(starts.pop()) * SECOND)


def time_axis(ax: Axes, end_s: float, time_of_day_ns: int | None) -> None:
    """Set up the x axis, whose data are seconds since the start. A run with a `start` gets times of day."""
    ax.set(xlim=(0, max(0, end_s) or 1), xlabel="time (s)")
    if time_of_day_ns is None:
        return
    step_ns = next(step for step in round_steps(on_clock=True) if step * MAX_CLOCK_TICKS >= end_s * SECOND)
    ax.xaxis.set_major_locator(MultipleLocator(step_ns / SECOND, offset=-time_of_day_ns % step_ns / SECOND))
    ax.xaxis.set_major_formatter(
        lambda at_s, _: format_time_of_day(time_of_day_ns + at_s * SECOND, decimals=0)
    )
    ax.set_xlabel("time of day")


MAX_LABEL_ROWS = 4
_LABEL_ROW_POINTS = 9
_CHARACTERS_ACROSS = 100
"""About how many characters of a fault's label fit across a plot."""


def draw_faults(ax: Axes, records: Sequence[Record]) -> float:
    """Shade the interval of each fault, and label it above the axes if there is room.

    A fault that the user has described may go into a further row. Returns the height of the rows in points.
    """
    free_at = [0.0] * MAX_LABEL_ROWS
    end_s, rows = max(1, records[-1].at_ns) / SECOND, 1
    for band in strikes(records):
        since, to = band.from_ns / SECOND, band.to_ns / SECOND
        ax.axvspan(since, to, color=FAINT, alpha=0.6, linewidth=0, zorder=0)
        ax.axvline(since, color=QUIET, linewidth=0.8, linestyle=":", zorder=0)
        allowed = range(MAX_LABEL_ROWS if band.description else 1)
        row = next((row for row in allowed if free_at[row] <= since), None)
        if row is None:
            continue
        text = truncate(_fault_label(band), 50)
        ax.annotate(
            text, (since, 1), (0, 2 + row * _LABEL_ROW_POINTS), xycoords=ax.get_xaxis_transform(),
            textcoords="offset points", fontsize=7, color=SOFT, va="bottom",
        )  # fmt: skip
        free_at[row] = since + end_s * (len(text) + 2) / _CHARACTERS_ACROSS
        rows = max(rows, row + 1)
    return rows * _LABEL_ROW_POINTS


def _fault_label(band: Strike) -> str:
    if band.description or not band.nodes:
        return band.description or band.noun
    return f"{band.noun} ({', '.join(band.nodes)})"


HARMS = {"split_brain_time": "split brain", "lost_writes": "lost writes"}
"""The metrics that are shown beside availability, because they can raise it, and their names in a plot."""


def draw_heat_map(
    ax: Axes,
    cells: pd.DataFrame,
    unit: str,
    scale_label: str,
    remarks: Mapping[tuple[object, object], str] | None = None,
) -> Axes:
    """Draw a table of numbers as coloured cells, with a colour bar. Infinity marks a censored value.

    `remarks` has further text for some cells, by their row and column labels.
    """
    values = cells.to_numpy(dtype="float64")
    image = ax.imshow(values, cmap="cividis", aspect="auto")
    finite = values[np.isfinite(values)]
    middle = (finite.min() + finite.max()) / 2 if len(finite) else 0.0
    for row, column in np.ndindex(values.shape):
        value = float(values[row, column])
        if np.isnan(value):
            text, color = "-", "black"
        elif np.isinf(value):
            text, color = "unfinished", ANOMALY
        else:
            text, color = format_value(value, unit), "white" if value <= middle else "black"
        if remark := (remarks or {}).get((cells.index[row], cells.columns[column])):
            text += f"\n{remark}"
        ax.text(column, row, text, ha="center", va="center", fontsize=8, color=color)
    ax.set_xticks(range(len(cells.columns)), map(str, cells.columns))
    ax.set_yticks(range(len(cells.index)), map(str, cells.index))
    ax.grid(False)
    colors = figure_of(ax).colorbar(image, ax=ax, label=scale_label)
    colors.ax.yaxis.set_major_formatter(lambda value, _: format_value(value, unit))
    colors.ax.set_visible(len(set(finite)) > 1)
    return ax
