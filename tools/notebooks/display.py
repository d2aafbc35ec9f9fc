"""How the kernel displays results, so that a repository viewer can show them and a test can compare them."""

import gc
from collections.abc import Iterator
from hashlib import blake2b
from io import BytesIO
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.colors import to_rgba
from matplotlib.figure import Figure
from matplotlib.ticker import FixedLocator
from PIL import Image

from analysis.render.displayable import Displayable
from analysis.results.result import Result
from leadersim._run import notebook_progress
from leadersim._sweep import pools


def configure(shell: Any) -> None:
    """Set up an IPython shell."""
    gc.freeze()  # so that the collections after each run do not visit the libraries
    pools.cores = lambda: 1  # other tests use the other cores
    notebook_progress.in_notebook = lambda: False
    shell.run_line_magic("matplotlib", "inline")
    formatters = shell.display_formatter.formatters
    formatters["image/png"].for_type(Figure, _draw)
    formatters["text/plain"].for_type(Figure, lambda figure, page, _: page.text(describe(figure)))
    # A viewer removes the styles and scripts of a result's card, so its text is kept instead.
    formatters["text/html"].for_type(Displayable, lambda result: None)
    formatters["text/plain"].for_type(Result, lambda result, page, _: page.text(str(result)))


def _draw(figure: Figure) -> bytes:
    """Return a PNG with a palette, which is less than half the size."""
    full, small = BytesIO(), BytesIO()
    figure.savefig(full, format="png", dpi=100, bbox_inches="tight", facecolor="white")
    Image.open(full).convert("RGB").quantize(256, Image.Quantize.MAXCOVERAGE).save(
        small, "png", optimize=True
    )
    return small.getvalue()


def describe(figure: Figure) -> str:
    """Return a line with a hash of a figure's words, data and colours. Fonts and layout do not affect it."""
    words = [text.get_text() for text in figure.texts]
    words += [text.get_text() for legend in figure.legends for text in legend.texts]
    for ax in figure.axes:
        words += _list_words(ax)
        for values in _list_data(ax):
            words += [f"{value:z.5f}" for value in np.ravel(np.asarray(values, dtype=float))]
    unwrapped = " ".join(words).replace("\n", " ")
    return f"<Figure {blake2b(unwrapped.encode(), digest_size=8).hexdigest()}>"


def _list_words(ax: Axes) -> Iterator[str]:
    yield from (ax.get_title("left"), ax.get_title(), ax.get_title("right"))
    legend = ax.get_legend()
    yield from (text.get_text() for text in (*ax.texts, *(legend.texts if legend else ())))
    for axis in ax.xaxis, ax.yaxis:
        yield from (axis.get_label_text(), axis.get_scale())
        if isinstance(axis.get_major_locator(), FixedLocator):  # other ticks depend on the space for them
            yield from (label.get_text() for label in axis.get_ticklabels())


def _list_data(ax: Axes) -> Iterator[object]:
    for line in ax.lines:
        yield from (line.get_xydata(), to_rgba(line.get_color()))
    for patch in ax.patches:
        yield patch.get_patch_transform().transform(patch.get_path().vertices)
        yield patch.get_facecolor()
    for collection in ax.collections:
        yield from (collection.get_offsets(), collection.get_array())
        yield from (path.vertices for path in collection.get_paths())
        if collection.get_array() is None:  # otherwise the colours follow from it when it is drawn
            yield collection.get_facecolor()
    yield from (image.get_array() for image in ax.images)
