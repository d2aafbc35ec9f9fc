"""Plots of a calibration, with the simulated results over the published ones."""

import math
import textwrap
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from matplotlib.figure import Figure

from sim.errors import UserError
from validation.calibration.experiments import Found, Row


def draw(found: Sequence[Found], folder: Path) -> None:
    """Write `<experiment>.png`: times as cumulative distributions, fractions and counts as numbers.

    Raises:
        UserError: the folder cannot be written.
    """
    experiment = found[0].experiment
    title = f"{experiment.name}: {experiment.about}"
    figure = _distributions(title, found) if found[0].series.unit == "ms" else _numbers(title, found)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        figure.savefig(folder / f"{experiment.name}.png", dpi=110)
    except OSError as error:
        raise UserError(f"{folder}: {error.strerror or error}") from None


def _distributions(title: str, found: Sequence[Found]) -> Figure:
    columns = min(3, len(found))
    rows = math.ceil(len(found) / columns)
    figure = Figure(figsize=(4.5 * columns, 3.2 * rows), layout="constrained")
    panels = figure.subplots(rows, columns, squeeze=False).ravel()
    for panel, part in zip(panels, found, strict=False):
        _steps(panel, part.values, f"simulated, n={len(part.values)}", "tab:blue")
        if part.series.sample:
            _steps(panel, part.series.sample, f"measured, n={len(part.series.sample)}", "tab:orange")
        if part.series.curve:
            fractions = [percent / 100 for percent in part.series.curve]
            panel.plot(
                part.series.curve.values(),
                fractions,
                "o",
                label="published",
                color="tab:orange",
                markersize=4,
            )
        panel.set_title(part.series.name, fontsize=9)
        panel.set_xlabel(part.series.unit)
        panel.set_ylim(0, 1.02)
        panel.legend(fontsize=7, loc="lower right")
        panel.grid(alpha=0.3)
    for panel in panels[len(found) :]:
        panel.set_axis_off()
    figure.suptitle(textwrap.fill(title, 45 * columns))
    return figure


def _steps(panel: Any, values: Sequence[float], label: str, color: str) -> None:
    finite = sorted(value for value in values if not math.isinf(value))
    fractions = [(rank + 1) / len(values) for rank in range(len(finite))]
    panel.step(finite, fractions, where="post", label=label, color=color)


def _numbers(title: str, found: Sequence[Found]) -> Figure:
    rows = [row for part in found for row in part.rows]
    units = list(dict.fromkeys(row.unit for row in rows))
    panels = [[row for row in rows if row.unit == unit] for unit in units]
    figure = Figure(figsize=(10, 1.5 + sum(0.8 + 0.3 * len(each) for each in panels)), layout="constrained")
    heights = [2 + len(each) for each in panels]
    axes = figure.subplots(len(panels), 1, squeeze=False, height_ratios=heights).ravel()
    for panel, unit, each in zip(axes, units, panels, strict=True):
        _bars(panel, each)
        panel.set_xlabel(unit, fontsize=9)
    figure.suptitle(textwrap.fill(title, 100), fontsize=11)
    labels = [panel.get_legend_handles_labels() for panel in axes]
    legend = {
        label: handle for handles, names in labels for handle, label in zip(handles, names, strict=True)
    }
    figure.legend(legend.values(), legend.keys(), loc="outside lower center", ncols=4, fontsize=8)
    return figure


_MARKERS = {"at least": ">", "above": ">", "at most": "<", "below": "<"}


def _bars(panel: Any, rows: Sequence[Row]) -> None:
    for place, row in enumerate(rows):
        found = row.simulated
        low, high = (found.value if end is None else end for end in (found.low, found.high))
        panel.errorbar(
            found.value, place, xerr=[[found.value - low], [high - found.value]], fmt="s",
            color="tab:blue", capsize=3, label="simulated, with its 95 % interval",
        )  # fmt: skip
        if row.known is not None:
            bound = next((words for words in _MARKERS if row.accepted.startswith(words)), "")
            panel.plot(
                row.known, place, _MARKERS.get(bound, "o"), color="tab:orange", fillstyle="none",
                markersize=9, linestyle="none", label=f"others: {bound}" if bound else "others",
            )  # fmt: skip
    panel.set_yticks(range(len(rows)), [f"{row.series} ({row.statistic})" for row in rows], fontsize=8)
    panel.set_ylim(len(rows) - 0.5, -0.5)
    panel.grid(alpha=0.3)
