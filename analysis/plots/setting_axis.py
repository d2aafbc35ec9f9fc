"""An axis that shows the values of a varied setting."""

from collections.abc import Sequence
from itertools import pairwise
from textwrap import fill

import numpy as np
from matplotlib.axes import Axes
from matplotlib.axis import Axis, XAxis
from matplotlib.scale import LinearScale, LogScale, ScaleBase, SymmetricalLogScale
from matplotlib.ticker import Locator, NullLocator
from numpy.typing import NDArray

from analysis.formatting import format_value
from analysis.plots.style import lay_out, literal, truncate

_LONGEST_NUMBER = 7
"""A number that was written with more characters than this, as computed ones are, is rounded on the axis."""


class SettingAxis:
    """The positions and labels of the values of a setting.

    Numbers are placed at their values, in the units of the tables, so that users can add their own curves.
    Any other values are placed at 0, 1, 2 and so on.

    Args:
        name: The name of the setting.
        texts: Its values, as the user wrote them.
        numbers: The same values as numbers, which must not fall. It is empty if they are not numbers.
        unit: The unit of the numbers, such as "seconds", or "".
    """

    def __init__(self, name: str, texts: Sequence[str], numbers: Sequence[float], unit: str) -> None:
        self.is_numeric = bool(numbers)
        self.positions = [float(position) for position in numbers or range(len(texts))]
        self._name = name
        self._unit = unit
        self._texts = dict(zip(self.positions, texts, strict=True))
        self._scale = _choose_scale(self.positions)
        self.edges = self._find_edges()

    def _find_edges(self) -> NDArray[np.float64]:
        """Return the borders of cells around the positions, which are halfway between them on the screen."""
        if len(self.positions) == 1:
            (only,) = self.positions
            half = abs(only) / 2 or 0.5
            return np.array([only - half, only + half])
        transform = self._scale.get_transform()
        shown = transform.transform(np.array(self.positions))
        padded = np.pad(shown, 1, "reflect", reflect_type="odd")
        return transform.inverted().transform((padded[:-1] + padded[1:]) / 2)

    def apply(self, axis: Axis) -> None:
        """Set the scale, the ticks and the label of a matplotlib axis."""
        is_linear = isinstance(self._scale, LinearScale)
        axis.set_label_text(literal(self._name if is_linear else f"{self._name} (log scale)"))
        if not self.is_numeric:
            axis.set_ticks(self.positions, [literal(fill(text, 20)) for text in self._list_names()])
            return
        axis.axes.set(**{"xscale" if isinstance(axis, XAxis) else "yscale": self._scale})
        longest = max(len(self._format(position)) for position in self.positions)
        axis.set_major_locator(_SpacedLocator(self.positions, longest))
        axis.set_major_formatter(lambda value, _: literal(self._format(value)))
        axis.set_minor_locator(NullLocator())

    def slant_if_crowded(self, axes: Sequence[Axes]) -> None:
        """Slant the names on the x axes of these equally wide plots, if they would run into each other."""
        if self.is_numeric:
            return
        lay_out(axes[0])
        boxes = [label.get_window_extent().padded(2) for label in axes[0].get_xticklabels()]
        if any(left.overlaps(right) for left, right in pairwise(boxes)):
            names = [literal(name) for name in self._list_names()]
            for ax in axes:
                ax.set_xticks(self.positions, names, rotation=40, ha="right", rotation_mode="anchor")

    def _list_names(self) -> list[str]:
        return [truncate(text, 40) for text in self._texts.values()]

    def _format(self, value: float) -> str:
        """Return the label of a number. The user may have put a tick where nothing was measured."""
        text = self._texts.get(value, "")
        if 0 < len(text) <= _LONGEST_NUMBER:
            return text
        if self._unit in ("seconds", "fraction", "bytes"):
            return format_value(value, self._unit)
        return text if text and self._unit else f"{value:.4g}"


def _choose_scale(values: Sequence[float]) -> ScaleBase:
    """Return a linear scale, unless the values crowd together on it and a logarithmic one spreads them out.

    >>> [_choose_scale(values).name for values in ([2, 4, 8], [1, 10, 100], [0, 1, 10, 100], [1, 99, 100])]
    ['linear', 'log', 'symlog', 'linear']
    """
    linear = LinearScale(None)
    if len(values) < 3 or _measure_evenness(values, linear) >= 0.5:
        return linear
    logarithmic: ScaleBase = LogScale(None)
    if values[0] <= 0:  # this scale is linear between zero and the nearest other value
        logarithmic = SymmetricalLogScale(None, linthresh=min(abs(value) for value in values if value))
    return max(linear, logarithmic, key=lambda scale: _measure_evenness(values, scale))


def _measure_evenness(values: Sequence[float], scale: ScaleBase) -> float:
    """Return the smallest gap between the values on a scale, as a fraction of the mean gap."""
    gaps = np.diff(scale.get_transform().transform(np.array(values, dtype=float)))
    return float(gaps.min() / gaps.mean())


class _SpacedLocator(Locator):
    """Puts a tick at each value whose label has room, at the size at which the figure is drawn."""

    def __init__(self, values: Sequence[float], characters: int) -> None:
        self._values = values
        self._characters = characters

    def __call__(self) -> Sequence[float]:
        axis = self.axis
        assert isinstance(axis, Axis)
        font_px = float(axis.majorTicks[0].label1.get_fontsize()) * axis.figure.dpi / 72
        points_px = axis.axes.transData.transform([(value, value) for value in self._values])
        if isinstance(axis, XAxis):
            places_px = points_px[:, 0]
            room_px = font_px * (0.65 * self._characters + 0.5)  # few characters are wider than 0.65 em
        else:
            places_px = points_px[:, 1]
            room_px = font_px * 1.4
        ticks = []
        last_px = -np.inf
        for value, place_px in zip(self._values, places_px, strict=True):
            if abs(place_px - last_px) >= room_px:
                ticks.append(value)
                last_px = place_px
        return ticks
