"""A plot of predicted against measured results, from the tables in validation/real."""

import io

import matplotlib
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from validation.real.data import PREDICTIONS, TRIALS, Case, list_cases, read_table, summarise

# The colours are Okabe and Ito's, which colour-blind readers can tell apart.
STYLES = {
    "etcd": ("etcd", "#0072b2", "o"),
    "lease": ("lease in PostgreSQL", "#d55e00", "s"),
    "curator-266": ("ZooKeeper, 266 ms tick", "#009e73", "^"),
    "curator-2000": ("ZooKeeper, 2 s tick", "#cc79a7", "D"),
}
"""The label, colour and marker of each system."""
GREY = "#5d616b"
LARGEST_MISS = Case("lease", "server-down")


def draw() -> str:
    """Return the plot as SVG, with one point for each combination of system and scenario."""
    trials = read_table(TRIALS)
    predictions = read_table(PREDICTIONS)
    figure = Figure(figsize=(8.4, 4.9), layout="constrained")
    availability, election = figure.subplots(1, 2)
    _draw_frame(availability, "Mean availability", "%", 30, 103)
    _draw_frame(election, "Median election time", "s", 0, 14)

    handles = {}
    for case in list_cases():
        measured = summarise(trials[case])
        predicted = summarise(predictions[case])
        label, color, marker = STYLES[case.system]
        percentages = (100 * measured.availability, 100 * predicted.availability)
        times_s = (measured.election_s, predicted.election_s)
        for axes, point in ((availability, percentages), (election, times_s)):
            (handles[label],) = axes.plot(*point, marker, color=color, fillstyle="none", markeredgewidth=1.5)
        if case == LARGEST_MISS:
            availability.annotate(
                "database down: the real one\ntakes 0.6 s to restart",
                percentages,
                xytext=(52, 35),
                color=GREY,
                arrowprops={"arrowstyle": "-", "color": GREY, "linewidth": 0.6, "shrinkB": 6},
            )
    figure.suptitle("The demo's scenarios on real systems: predictions of leadersim 6.1", weight="bold")
    figure.legend(handles.values(), handles.keys(), loc="outside lower center", ncols=4, frameon=False)

    svg = io.StringIO()
    # Without a fixed salt and date, the file would change each time it is drawn.
    with matplotlib.rc_context({"svg.hashsalt": "accuracy"}):
        figure.savefig(svg, format="svg", metadata={"Date": None, "Creator": None})
    return svg.getvalue()


def _draw_frame(axes: Axes, title: str, unit: str, low: float, high: float) -> None:
    axes.set(title=title, xlabel=f"measured ({unit})", ylabel=f"predicted ({unit})")
    axes.set(xlim=(low, high), ylim=(low, high), aspect="equal")
    axes.spines[["top", "right"]].set_visible(False)
    axes.grid(color="#e3e1db", linewidth=0.6)
    axes.plot([low, high], [low, high], color=GREY, linewidth=0.8, label="predicted = measured")
    axes.legend(loc="upper left", frameon=False, labelcolor=GREY)
