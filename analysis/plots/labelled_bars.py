"""Horizontal bars with labels that are shown wherever they fit."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.backend_bases import RendererBase
from matplotlib.text import Text

from analysis.plots.style import INK, em, grey, literal, text_color_on

Extent = tuple[float, float]
"""A left and a right edge, in pixels."""
_MAX_LABELS = 40
"""At most this many bars of a row are considered for a label, because measuring text is slow."""


@dataclass(frozen=True)
class Bar:
    """A period in one row of a timeline.

    Attributes:
        color: Its fill, or "" if something else is drawn there and the bar only places the label.
        labels: The ways to label it, from the longest to the shortest, such as "outage 2.1 s" and "2.1 s".
        is_background: Whether it shows the normal state, which other bars and their labels may cover.
    """

    from_s: float
    to_s: float
    color: str
    labels: Sequence[str]
    is_background: bool = False


def draw_row(ax: Axes, y: int, bars: Sequence[Bar], label_color: str = "") -> None:
    """Draw bars in one row. `label_color` is for the labels that stand beside their bars."""
    for bar in bars:
        if bar.color:
            # The outline keeps the shortest incident visible, without changing its coordinates.
            outline = 0 if bar.is_background else 1
            width = bar.to_s - bar.from_s
            ax.barh(y, width, 0.7, bar.from_s, color=bar.color, ec=bar.color, linewidth=outline, zorder=2)
    ax.add_artist(_Labeller(ax, y, bars, label_color or grey(INK)))


class _Labeller(Artist):
    """Places the labels of a row each time it is drawn, so that they follow a zoom or a new figure size.

    The longest bars are labelled first. A label goes inside its bar, or else to its right, or else to its
    left. If all three places are too small or taken, the next shorter label is tried, and at last it is
    hidden. The background is labelled last, inside its right end.
    """

    zorder = 0  # so that it is drawn before its texts

    def __init__(self, ax: Axes, y: int, bars: Sequence[Bar], color: str) -> None:
        super().__init__()
        self.set_in_layout(False)
        self._ax = ax
        self._color = color
        self._padding = em(0.6)
        self._bars = sorted(bars, key=lambda bar: (bar.is_background, bar.from_s - bar.to_s))
        self._texts = [
            ax.text(
                bar.from_s,
                y,
                literal(bar.labels[0]),
                ha="center",
                va="center_baseline",
                size="small",
                in_layout=False,
            )
            for bar in self._bars[:_MAX_LABELS]
        ]

    def draw(self, renderer: RendererBase) -> None:
        """Move each label to its place, or hide it."""
        in_view = [bar for bar in self._bars if self._is_in_view(bar)]
        incidents = [self._find_extent(bar) for bar in in_view if not bar.is_background]
        labels: list[Extent] = []
        for text in self._texts:
            text.set_visible(False)
        for bar, text in zip(in_view, self._texts, strict=False):  # the texts are not tied to their bars
            text.set_visible(True)  # a hidden text cannot be measured
            for left, right, is_inside in self._try_places(bar, text, renderer):
                # Bars can overlap, and then a label in one of them need not avoid the other.
                taken = labels if is_inside and not bar.is_background else labels + incidents
                if self._is_free(left, right, taken):
                    x, _ = self._ax.transData.inverted().transform(((left + right) / 2, 0))
                    text.set(x=x, color=text_color_on(bar.color) if is_inside else self._color)
                    labels.append((left, right))
                    break
            else:
                text.set_visible(False)

    def _try_places(
        self, bar: Bar, text: Text, renderer: RendererBase
    ) -> Iterator[tuple[float, float, bool]]:
        """Word the text for each place in turn, and yield its edges there and whether that is in the bar."""
        left, right = self._find_extent(bar)

        def measure(words: str) -> float:
            text.set_text(literal(words))
            return text.get_window_extent(renderer).width + self._padding * self._ax.figure.dpi / 72

        for label in filter(None, bar.labels):
            width = measure(label)
            if bar.color and width <= right - left:
                start = right - width if bar.is_background else (left + right - width) / 2
                yield start, start + width, True
            if not bar.is_background:
                yield right, right + measure(f"← {label}"), False
                yield left - measure(f"{label} →"), left, False

    def _is_in_view(self, bar: Bar) -> bool:
        from_s, to_s = self._ax.get_xlim()
        return bar.from_s <= to_s and from_s <= bar.to_s

    def _find_extent(self, bar: Bar) -> Extent:
        """Return the edges of a bar, cut off at those of the axes."""
        (left, _), (right, _) = self._ax.transData.transform([(bar.from_s, 0), (bar.to_s, 0)])
        return max(left, self._ax.bbox.x0), min(right, self._ax.bbox.x1)

    def _is_free(self, left: float, right: float, taken: Sequence[Extent]) -> bool:
        # Half a pixel is spared at each end, so that a label may touch its own bar despite rounding.
        left += 0.5
        right -= 0.5
        if left < self._ax.bbox.x0 or right > self._ax.bbox.x1:
            return False
        return not any(left < other_right and other_left < right for other_left, other_right in taken)
