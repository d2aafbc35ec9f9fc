"""The bars of a table in a page, as SVG that takes its size and its colours from `page.css`."""

from analysis.render.blocks import Bar, Table

_HUES = 6
_DOTS_MAX = 100
"""Of more runs, a bar shows this many at equal steps of rank, including the shortest and the longest."""


class Bars:
    """The bars of one table. They all have the same scale, and each column is as wide as it needs to be."""

    def __init__(self, table: Table) -> None:
        self._bars = {cell: bar for cell, bar in table.bars().items() if bar.end_s > 0}
        self._ends_s: dict[int, float] = {}  # by column
        for (_, column), bar in self._bars.items():
            self._ends_s[column] = max(bar.end_s, self._ends_s.get(column, 0))

    def measure_column(self, column: int) -> float:
        """Return the room for the bars of a column, as a fraction of the widest. It is 0 without bars."""
        if column not in self._ends_s:
            return 0
        return max(0.001, round(self._ends_s[column] / max(self._ends_s.values()), 3))

    def draw(self, row: int, column: int) -> str:
        """Return the bar of a cell. A cell without one keeps its room, so that the numbers stay in line."""
        bar = self._bars.get((row, column))
        if bar is None:
            return '<svg class="bar" aria-hidden="true"></svg>'
        color = "anomaly" if bar.hue is None else f"hue{bar.hue % _HUES}"
        shapes = _draw_shapes(bar, self._ends_s[column])
        return f'<svg class="bar" aria-hidden="true" style="color: var(--{color})">{shapes}</svg>'

    def explain(self) -> str:
        """Return the sentences that say how to read the bars, or "" if there are none."""
        bars = self._bars.values()
        sentences = ["All bars have the same scale."] if bars else []
        if any(bar.runs for bar in bars):
            is_sampled = any(len(bar.runs) > _DOTS_MAX for bar in bars)
            sentences.append(f"The dots are {_DOTS_MAX} of the runs." if is_sampled else "Each dot is a run.")
        if any(run.censored for bar in bars for run in bar.runs):
            sentences.append("A hollow dot is only a lower bound.")
        if any(bar.hatched_s for bar in bars):
            sentences.append("A dashed red outline is time in which clients were served, but in split brain.")
        return " ".join(sentences)


def _draw_shapes(bar: Bar, end_s: float) -> str:
    def place(time_s: float) -> str:
        return f"{100 * time_s / end_s:.1f}%"

    shapes = f'<rect width="{place(bar.length_s)}" height="100%"/>'
    if bar.hatched_s:
        shapes += (
            f'<rect class="split" x="{place(bar.length_s)}" width="{place(bar.hatched_s)}" height="100%"/>'
        )
    runs = sorted(bar.runs)
    if len(runs) > _DOTS_MAX:
        runs = [runs[step * (len(runs) - 1) // (_DOTS_MAX - 1)] for step in range(_DOTS_MAX)]
    for number, run in enumerate(runs):
        # Multiples of the golden ratio spread the dots evenly over the height of the bar.
        y = 15 + 70 * ((0.5 + 0.618034 * number) % 1)
        look = 'class="bound" r="2.5"' if run.censored else 'r="1.5"'
        shapes += f'<circle cx="{place(run.value)}" cy="{y:.0f}%" {look}/>'
    return shapes
