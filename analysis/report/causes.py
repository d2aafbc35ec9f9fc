"""The table that divides the downtime of each design's year by cause."""

from collections.abc import Callable, Sequence
from textwrap import fill

from analysis.compare.dimensions import dimensions
from analysis.compare.year.table import choose_downtime_format, format_downtime
from analysis.compare.year.totals import Year
from analysis.render import Block, Column, Paragraph, Section, Table
from analysis.render.blocks import Bar


def describe_causes(years: Sequence[Year], target: float | None) -> Section:
    """Return a row for each design, with its total and a bar for each cause of any downtime."""
    names = dimensions([year.first for year in years])[1:]
    causes = list(
        dict.fromkeys(cause for year in years for cause, time_s in year.downtimes.items() if time_s)
    )
    columns = [Column(name.name, names_row=True) for name in names]
    columns += [Column("total", "number"), Column("at most", "number")]
    first = len(columns)
    columns += [Column(fill(cause, 12, break_long_words=False), "number") for cause in causes]

    # One unit for the whole table, so that the causes can be compared with each other and with the total.
    write = choose_downtime_format(years, target)
    rows = []
    bars = {}
    for number, year in enumerate(years):
        row = [name.text_of[year.first] for name in names]
        row.append(format_downtime(year, write))
        row.append("unknown" if year.gaps else write(year.downtime_high))
        for column, cause in enumerate(causes, start=first):
            row.append(_format_cause(cause, year, write))
            bars[number, column] = Bar(year.downtimes.get(cause, 0))
        rows.append(row)
    note = "“At most” is the upper 95% confidence limit of the total. It does not cover the rates."
    blocks: list[Block] = [Table(columns, rows, bars=lambda: bars), Paragraph(note, minor=True)]
    return Section("Downtime by cause", blocks)


def _format_cause(cause: str, year: Year, write: Callable[[float], str]) -> str:
    time_s = year.downtimes.get(cause, 0)
    is_lower_bound = year.gaps or any(each.fields["incident"] == cause for each in year.reasons_for_range)
    if not time_s:
        return f"≥ {write(0)}" if is_lower_bound else "-"
    return "≥ " + write(time_s).replace("<0.01", "0") if is_lower_bound else write(time_s)
