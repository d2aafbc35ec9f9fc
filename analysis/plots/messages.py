"""Plots of the number and the latency of messages."""

from __future__ import annotations

from matplotlib.axes import Axes

from analysis import tables
from analysis.plots.captions import Captions
from analysis.plots.style import (
    SERIES,
    SOFT,
    annotate_row,
    axes_or_new,
    bar,
    draw_heat_map,
    footnote,
    label_rows,
    legend_below,
    placeholder,
    styled,
    swatch,
)
from analysis.tables.across_runs import By, group_columns, grouped
from analysis.tables.per_run import Source, require
from sim.errors import UserError

_HATCHES = ("", "///", "...", "\\\\\\", "xxx", "++")
MAX_MESSAGE_TYPES = 8


@styled
def message_cost(source: Source, by: By = None, ax: Axes | None = None) -> Axes:
    """Plot the mean number of messages per simulated second, with a bar for each group of runs.

    If the runs have trace level `full`, the bars are divided into the eight most frequent message types and
    the rest.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these.
        by: The column or columns that group the runs. By default each configuration gets a bar.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> plots.message_cost(examples.split_brain()).get_xlabel()
        'messages per simulated second'
    """
    captions = Captions(source)
    table = tables.runs(captions.source)
    require(table, ["messages_per_second"])
    notes = list(captions.left_out(table, "messages_per_second"))
    table = table.dropna(subset="messages_per_second")
    if not len(table):
        return footnote(placeholder(axes_or_new(ax, 3), "no runs"), notes)
    keys = group_columns(table, by)
    groups = list(grouped(table, keys))
    ax = axes_or_new(ax, 1.4 + 0.45 * len(groups))
    try:
        sent = tables.messages(captions.source)
        kinds = sent["type"].where(
            sent["type"].isin(sent["type"].value_counts().index[:MAX_MESSAGE_TYPES]), "others"
        )
        by_group = grouped(sent.assign(type=kinds), group_columns(sent, keys))
        fractions = {key: rows["type"].value_counts(normalize=True).to_dict() for key, rows in by_group}
    except UserError:  # the runs have no full traces
        fractions = {}
    names = dict.fromkeys(kind for by_type in fractions.values() for kind in by_type)
    styles = {kind: (SERIES[i % len(SERIES)], _HATCHES[i % len(_HATCHES)]) for i, kind in enumerate(names)}
    for y, (key, rows) in enumerate(groups):
        mean, left = rows["messages_per_second"].astype("float64").mean(), 0.0
        for kind, fraction in fractions.get(key, {"": 1.0}).items():
            bar(ax, y, left, mean * fraction, styles.get(kind, (SOFT, "")))
            left += mean * fraction
        annotate_row(ax, y, f"{mean:.4g}/s (n = {len(rows):,})")
    label_rows(ax, [captions.label(keys, key) for key, _ in groups])
    ax.set_xlabel("messages per simulated second")
    legend_below(ax, [swatch(str(kind), *style) for kind, style in styles.items()], 3)
    return footnote(ax, notes)


@styled
def latency_matrix(source: Source, ax: Axes | None = None) -> Axes:
    """Plot the median latency of delivered messages, with senders as rows and receivers as columns.

    Args:
        source: A `Result`, a `Sweep`, a path for `read`, or a list of these.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        UserError: A run does not have trace level `full`.
        TraceError: A file is missing, corrupt or from another version.

    Example:
        >>> from leadersim import examples, plots
        >>> ax = plots.latency_matrix(examples.split_brain())
        >>> ax.get_ylabel(), ax.get_xlabel()
        ('sender', 'receiver')
    """
    sent = tables.messages(source)
    arrived = sent[sent["outcome"] == "delivered"]
    if not len(arrived):
        return placeholder(axes_or_new(ax), "no messages were delivered")
    table = arrived.pivot_table(index="source", columns="target", values="latency_s", aggfunc="median")
    nodes = sorted({*table.index, *table.columns}, key=_natural_sort_key)
    ax = axes_or_new(ax, 1.2 + 0.42 * len(nodes))
    draw_heat_map(ax, table.reindex(index=nodes, columns=nodes), "seconds", "median latency")
    ax.set(xlabel="receiver", ylabel="sender")
    return ax


def _natural_sort_key(name: str) -> tuple[str, int]:
    digits = name[len(name.rstrip("0123456789")) :]
    return name.removesuffix(digits), int(digits or 0)
