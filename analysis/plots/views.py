"""Sorts the configurations of a sweep into panels and lines, once a setting has taken the x axis."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from analysis.compare.dimensions import Dimension, join_dimensions
from analysis.grouping import group_by
from analysis.plots.series import Series
from analysis.summary.summary import Summary


class Line(NamedTuple):
    """A line, with its configuration at each value of the setting, or None if that was refused."""

    series: Series
    points: dict[str, Summary | None]


class View(NamedTuple):
    """The lines of one panel, by their labels. The heading says which configurations they are."""

    heading: str
    lines: Mapping[str, Line]


def drop_dependent(across: Dimension, others: Sequence[Dimension]) -> tuple[list[Dimension], list[str]]:
    """Return those of `others` that need panels or lines, and a note on each setting that does not."""
    # In a list of points, the heartbeat interval may always be half the timeout. If it had panels of its own,
    # each of them would show a single point.
    kept: list[Dimension] = []
    notes = []
    for dimension in others:
        leading = [other for other in (across, *kept) if _changes_with(dimension, other)]
        if leading:
            notes.append(f"The points differ in {dimension.name} as well as in {leading[0].name}.")
        else:
            kept.append(dimension)
    return kept, notes


def _changes_with(dimension: Dimension, other: Dimension) -> bool:
    """Return whether both are named settings, and the value of `other` decides that of `dimension`."""
    pairs = {(text, dimension.text_of[summary]) for summary, text in other.text_of.items()}
    return bool(dimension.name and other.name) and len(pairs) == len(other.values)


def arrange_views(
    summaries: Sequence[Summary], across: Dimension, others: Sequence[Dimension], scenario: str = ""
) -> list[View]:
    """Return a view for each value of a second setting, with a line for each combination of the rest.

    Without a second setting there is one view. Each heading begins with `scenario`, if that is given.
    """
    second = next((each for each in others if each.is_setting and across.is_setting), None)
    by = sorted((each for each in others if each is not second), key=lambda each: each.is_setting)
    if second is None:
        return [View(scenario, _arrange_lines(summaries, across, by))]
    by_value = group_by(summaries, second.text_of.__getitem__)
    views = []
    for text in filter(by_value.__contains__, second.values):
        heading = ", ".join(filter(None, [scenario, second.label(text)]))
        views.append(View(heading, _arrange_lines(by_value[text], across, by)))
    return views


def _arrange_lines(
    summaries: Sequence[Summary], across: Dimension, by: Sequence[Dimension]
) -> dict[str, Line]:
    # A protocol that refused a value leaves a gap there. A point that is not in the sweep leaves none.
    has_gaps = not any(dimension.is_setting for dimension in by)
    planned = [across.text_of[summary] for summary in summaries] if has_gaps else []
    lines: dict[str, Line] = {}
    for summary in summaries:
        label = (
            join_dimensions([(each, each.label(each.text_of[summary])) for each in by]) or summary.protocol
        )
        variant = tuple(each.text_of[summary] for each in by if each.path != "protocol")
        line = Line(Series(summary.protocol, variant), dict.fromkeys(planned))
        line = lines.setdefault(label, line)
        if line.series.protocol != summary.protocol:  # the protocols are along the x axis
            lines[label] = line._replace(series=Series("", variant))
        line.points[across.text_of[summary]] = summary
    return lines
