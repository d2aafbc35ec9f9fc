"""What `Sweep.plot` calls. A sweep belongs to a lower layer than the plots, so it is given this function."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from matplotlib.axes import Axes

    from analysis.results.sweep import Sweep


def draw(sweep: Sweep, path: Path | str | None, x: str | None, metric: str | None) -> Axes:
    """Draw the results of a sweep, and save the figure if there is a path."""
    from analysis import plots  # imported late, since matplotlib takes long to load

    if sweep._is_review and x is None and metric is None:
        ax = plots.review(sweep)
    else:
        ax = plots.draw_comparison(sweep, x=x, metric=metric)
    if path is not None:
        plots.save(ax, path)
    return ax
