"""The plot of the number of messages."""

from collections.abc import Hashable

from matplotlib.axes import Axes

from analysis.plots.captions import Captions
from analysis.plots.style import (
    HATCHES,
    SOFT,
    annotate_row,
    apply_style,
    axes_or_new,
    bar,
    footnote,
    grey,
    label_rows,
    legend_below,
    measure_rows_em,
    placeholder,
    series_color,
    swatch,
)
from analysis.tables import per_run
from analysis.tables.across_runs import By, group_columns, group_rows
from analysis.tables.per_run import Source, require
from sim.errors import UserError

MAX_MESSAGE_TYPES = 8


@apply_style
def message_cost(source: Source, *, by: By = None, ax: Axes | None = None) -> Axes:
    """Plot the mean number of messages per simulated second, with a bar for each group of runs.

    The x coordinate is in messages per second. The bars are at y = 0, 1, 2 and so on, from the top.

    If the runs have trace level `full`, each bar is divided by message type. The eight most frequent types
    get a segment each, and the other types share one.

    Args:
        source: A `Result`, a `Sweep`, the path of saved results, or a list of these.
        by: The column or columns that group the runs. By default each configuration gets a bar.
        ax: The axes to draw on. By default a new figure is created.

    Returns:
        The axes.

    Raises:
        TraceError: A file is missing, corrupt or from a newer version.

    Example:
        >>> from leadersim import examples, plots
        >>> plots.message_cost(examples.split_brain()).get_xlabel()
        'messages per simulated second'
    """
    captions = Captions(source)
    table = per_run.runs(captions.source)
    require(table, ["messages_per_second"])
    notes = list(captions.describe_omissions(table, "messages_per_second"))
    table = table.dropna(subset="messages_per_second")
    if not len(table):
        return footnote(placeholder(axes_or_new(ax), "no runs"), notes)
    keys = group_columns(table, by)
    groups = list(group_rows(table, keys))
    labels = [captions.label(keys, key) for key, _ in groups]
    ax = axes_or_new(ax, 10 + measure_rows_em(labels, gap_em=1.8) + 1.5 * len(notes))
    try:
        fractions = _measure_fractions_by_type(captions.source, keys)
    except UserError:  # the runs have no full traces
        fractions = {}
    names = dict.fromkeys(kind for by_type in fractions.values() for kind in by_type)
    styles = {kind: (series_color(i), HATCHES[i % len(HATCHES)]) for i, kind in enumerate(names)}
    for y, (key, rows) in enumerate(groups):
        mean = rows["messages_per_second"].astype("float64").mean()
        left = 0.0
        for kind, fraction in fractions.get(key, {"": 1.0}).items():
            bar(ax, y, left, mean * fraction, styles.get(kind, (grey(SOFT), "")))
            left += mean * fraction
        annotate_row(ax, y, f"{mean:.4g}/s (n = {len(rows):,})")
    label_rows(ax, labels)
    ax.set_xlabel("messages per simulated second")
    legend_below(ax, [swatch(str(kind), *style) for kind, style in styles.items()])
    return footnote(ax, notes)


def _measure_fractions_by_type(source: Source, keys: list[str]) -> dict[object, dict[Hashable, float]]:
    """Return for each group of runs which fraction of its messages had each type."""
    sent = per_run.table(source, "messages")
    types = sent["type"]
    most_frequent = types.value_counts().index[:MAX_MESSAGE_TYPES]
    shown_types = types.where(types.isin(most_frequent), "others")
    groups = group_rows(sent.assign(type=shown_types), group_columns(sent, keys))
    return {key: rows["type"].value_counts(normalize=True).to_dict() for key, rows in groups}
