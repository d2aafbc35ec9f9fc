"""What the page of a sweep shows of a run that it cannot replay: the rows that were saved."""

from collections.abc import Iterator

from analysis.formatting import format_count, format_seconds
from analysis.measures.columns import AT_LEAST, Row
from analysis.render import Block, Column, Paragraph, Section, Table
from analysis.summary.summary import Summary

_TABLES = {
    "leader_changes": ("Leader changes", ("onset", "cause", "old_leader", "new_leader", "election_time")),
    "split_brain": ("Split brain", ("start", "length", "leaders", "stale_writes")),
    "outages": ("Outages", ("start", "length", "cause")),
}
"""The title and the columns of each table."""


def tabulate_saved_run(summary: Summary, seed: int, rows_max: int) -> Iterator[Section]:
    """Yield the leader changes, the split brain and the outages of one run, as far as it had any."""
    for table, (title, names) in _TABLES.items():
        rows = list(summary.tables.select_run(table, seed))
        if not rows:
            continue
        columns = [Column("start" if name == "onset" else name.replace("_", " ")) for name in names]
        cells = []
        for row in rows[:rows_max]:
            cells.append([_format_cell(row, name) for name in names])
        blocks: list[Block] = [Table(columns, cells)]
        if len(rows) > rows_max:
            blocks.append(
                Paragraph(f"The run has {format_count(len(rows) - rows_max, 'more row')}.", minor=True)
            )
        yield Section(title, blocks)


def _format_cell(row: Row, name: str) -> str:
    value = row[name]
    if row.get(name + AT_LEAST) is not None:
        return f"> {format_seconds(row[name + AT_LEAST])}"
    if name == "length" and not row["recovered"]:
        return f"> {format_seconds(value)}"
    if isinstance(value, float):
        return format_seconds(value)
    if isinstance(value, tuple):
        return ", ".join(value)
    return "-" if value is None else str(value)
