"""A figure on which a table is set column by column. Positions are in em from its upper left corner."""

from collections.abc import Sequence
from textwrap import wrap

from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.text import Text
from matplotlib.transforms import Affine2D, Bbox, ScaledTranslation

from analysis.plots.style import SOFT, collect_handles, em, grey, literal, new_figure

MARGIN = 1.5
GAP = 2
LINE = 1.25
ROW = 1.6


class Sheet:
    """A figure that is filled from its upper left corner, before its size is known.

    Attributes:
        x: Where the next column begins.
        y: Where the next line begins.
    """

    def __init__(self) -> None:
        self.figure = new_figure(1, 1)
        self.figure.set_layout_engine(None)  # "none" alone leaves a placeholder, so saving would draw twice
        self.figure.set_layout_engine("none")
        self.x = MARGIN
        self.y = MARGIN
        self._inches_per_em = em(1) / 72
        to_inches = Affine2D().scale(self._inches_per_em, -self._inches_per_em)
        upper_left = ScaledTranslation(0, 1, self.figure.transFigure)  # type: ignore[arg-type]
        self._transform = to_inches + self.figure.dpi_scale_trans + upper_left

    def write(self, y: float, text: str, **style: object) -> Text:
        """Write a text in the present column, with its top at y."""
        return self.figure.text(self.x, y, literal(text), {"va": "top", **style}, transform=self._transform)

    def write_paragraph(self, text: str, characters: int = 110, **style: object) -> None:
        """Write a text in lines of at most this length, and move below it."""
        for line in wrap(text, characters):
            written = self.write(self.y, line, **style)
            self.y += LINE * float(written.get_fontsize()) / em(1)

    def find_right_edge(self) -> float:
        """Return where the text ends that reaches furthest to the right."""
        right_px = max(text.get_window_extent().x1 for text in (*self.figure.texts, *self.figure.legends))
        return float(right_px / self.figure.dpi / self._inches_per_em)

    def align(self, texts: Sequence[Text], side: str) -> None:
        """Make the texts the present column, aligned "left" or "right", and move on to the next column."""
        width = max(text.get_window_extent().width for text in texts) / self.figure.dpi / self._inches_per_em
        for text in texts:
            text.set(x=self.x + width if side == "right" else self.x, ha=side)
        self.x += width + GAP

    def add_axes(self, top: float, width: float) -> Axes:
        """Add bare axes next to the last column, down to the present line. Their y is that of the sheet."""
        box = Bbox.from_bounds(self.x - 0.6 * GAP, self.y, width, top - self.y)
        self.x = box.x1 + GAP
        ax = self.figure.add_axes((0, 0, 1, 1), ylim=(self.y, top))
        ax.set_axis_off()
        ax.set_axes_locator(lambda *_: box.transformed(self._transform - self.figure.transFigure))
        return ax

    def draw_rule(self, left: float, y: float, strength: float) -> None:
        """Draw a grey line to the end of the last column."""
        ends = [left, self.x - GAP]
        self.figure.add_artist(Line2D(ends, [y, y], color=grey(strength), lw=0.9, transform=self._transform))

    def finish(self, notes: Sequence[str]) -> None:
        """Add the legend and the notes below the table, and give the figure the size of its contents."""
        right = self.x - GAP
        self.x = MARGIN
        self.y += 1
        if handles := collect_handles(self.figure):
            self.figure.legend(
                handles.values(), handles, loc="upper left", ncols=2, borderaxespad=0, borderpad=0,
                bbox_to_anchor=(self.x, self.y), bbox_transform=self._transform, fontsize="medium",
            )  # fmt: skip
            self.y += ROW
        for note in notes:
            self.write_paragraph(note, color=grey(SOFT))
        width = max(right, self.find_right_edge()) + MARGIN
        self.figure.set_size_inches(width * self._inches_per_em, (self.y + 1) * self._inches_per_em)
