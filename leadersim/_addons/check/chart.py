"""The chart of an HTML page: how the failover times of each fault are distributed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from analysis.measures.distribution import Distribution
from analysis.plots.style import apply_style, axes_or_new, legend_below, line_style, render
from analysis.render import Plot
from leadersim._addons.check.assessment import Assessment

if TYPE_CHECKING:
    from matplotlib.axes import Axes


def charts(found: Assessment) -> list[Plot]:
    """Return one chart of the present and the proposed configuration, or none without failovers."""
    samples = {}
    for when, measured in (("now", found.measured), ("proposed", found.proposal)):
        if not measured:
            continue
        for case, sample in measured.samples.items():
            if not case.size and any(outcome.failover for outcome in sample.outcomes):
                label = f"{measured.system.label(case)} ({when}, {sample.runs} runs)"
                samples[label] = sample.distribution(measured.system.measure_of(case))
    if not samples:
        return []
    return [Plot("Failover time", lambda: render(lambda: _draw(samples)))]


@apply_style
def _draw(samples: dict[str, Distribution]) -> Axes:
    ax = axes_or_new(None)
    lines = []
    for index, (label, sample) in enumerate(samples.items()):
        # A failover that did not finish keeps its line below 100 %.
        times = [value for value, censored in sample.observations if not censored]
        shares = [100 * count / len(sample.observations) for count in range(len(times) + 1)]
        lines += ax.step([0, *times], shares, where="post", label=label, **line_style(index))
    ax.set(xlabel="time since the fault (s)", ylabel="failovers finished (%)", xlim=(0, None), ylim=(0, 102))
    legend_below(ax, lines)
    return ax
