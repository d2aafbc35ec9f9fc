"""The timeline of one run as text: a lane per node, with the faults and a time axis above."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise

from analysis.formatting import fill_lines, format_duration, format_tick, format_time_of_day, round_steps
from analysis.grouping import group_by
from analysis.measures.facts import Facts
from analysis.measures.fault_history import FaultSpan
from analysis.measures.leaderships import find_leaderships
from analysis.measures.state_history import nodes_of
from analysis.render.faults import is_told_by
from analysis.render.finding import violation_code
from analysis.render.lanes import NOBODY, LaneSegment, find_shown_end_ns, parts, roles
from analysis.render.lanes.data import leadership_numbers
from sim.trace.records import FaultStarted, LinksCut, Record, Violated


@dataclass(frozen=True, slots=True)
class NodeSymbol:
    """A node state and its symbol in a lane. `plain` is the ASCII fallback.

    The states follow `analysis.measures.state_history`, plus separate ones for a paused leader and for a
    leadership that is shorter than a column.
    """

    name: str
    symbol: str
    plain: str

    def draw(self, unicode: bool) -> str:
        """Return the character for a terminal that can or cannot show Unicode."""
        return self.symbol if unicode else self.plain


STATES = (
    NodeSymbol("down", "\u00d7", "x"),
    NodeSymbol("leader, paused", "▚", "&"),
    NodeSymbol("paused", "=", "="),
    NodeSymbol("leader, partitioned", "▓", "%"),
    NodeSymbol("partitioned", "╌", "~"),
    NodeSymbol("candidate", "?", "?"),
    NodeSymbol("leader", "█", "#"),
    NodeSymbol("leader for only a moment", "░", "+"),
    NodeSymbol("service leader", "▒", "*"),
    NodeSymbol("follower", "─", "-"),
    NodeSymbol("not started", " ", " "),
)
"""In order of precedence: if a node has several states within one column, the first one is shown."""
_RANK = {state.name: rank for rank, state in enumerate(STATES)}

HUES = ("blue", "yellow", "green", "magenta", "cyan", "bright_black")
"""The colours of successive leaders. Followers take their leader's colour. Red is reserved for violations."""


@dataclass(frozen=True, slots=True)
class Cell:
    """One column of a lane: the state of the node, and the leadership that it belongs to (negative: none)."""

    state: NodeSymbol
    leadership: int

    @property
    def style(self) -> str:
        """The rich style of the cell."""
        if self.leadership < 0:
            return "" if self.state.name in ("down", "candidate") else "dim"
        hue = HUES[self.leadership % len(HUES)]
        return hue if self.state.name.startswith("leader") else f"dim {hue}"


@dataclass(frozen=True, slots=True)
class Scale:
    """Maps the time range [0, end_ns] to columns of about equal duration."""

    end_ns: int
    columns: int
    time_of_day_ns: int | None = None  # of the start of the run

    def column(self, at_ns: int) -> int:
        """Return the column of a time. The end of the run falls into the last, and a warm-up the first."""
        return min(self.columns - 1, max(0, at_ns) * self.columns // max(1, self.end_ns))


def lanes(records: Sequence[Record], scale: Scale) -> dict[str, list[Cell]]:
    """Return the cells of each contender and server, one per column."""
    empty = len(STATES) - 1, NOBODY
    by_node = {node: [empty] * scale.columns for node in nodes_of(records)}
    lasting = _find_lasting_leaderships(records, scale)
    for part in parts(records, scale.end_ns):
        cells = by_node[part.node]
        rank = _rank(part)
        # Nodes that take a lock in quick turns would otherwise all seem to lead at once.
        if rank == _RANK["leader"] and part.leadership not in lasting:
            rank = _RANK["leader for only a moment"]
        cell = (rank, part.leadership)
        for column in range(scale.column(part.from_ns), scale.column(part.to_ns - 1) + 1):
            if cell[0] <= cells[column][0]:
                cells[column] = cell
    return {
        node: [Cell(STATES[rank], leadership) for rank, leadership in cells]
        for node, cells in by_node.items()
    }


def _find_lasting_leaderships(records: Sequence[Record], scale: Scale) -> set[int]:
    """Return the numbers of the leaderships that lasted for at least one column, or had not ended."""
    leaderships = find_leaderships(records)
    numbers = leadership_numbers(leaderships)
    column_ns = scale.end_ns // scale.columns
    lasting = [led for led in leaderships if led.ended_by == "end" or led.to_ns - led.from_ns >= column_ns]
    return {numbers[led.node, led.term] for led in lasting}


def _rank(part: LaneSegment) -> int:
    if part.role == "leads":
        return _RANK[f"leader, {part.condition}" if part.condition else "leader"]
    names = {"serves": "service leader", "campaigns": "candidate", "follows": "follower"}
    state = part.condition or part.role
    return _RANK[names.get(state, state)]


def violations(records: Sequence[Record], scale: Scale) -> list[int]:
    """Return the distinct columns in which an invariant was violated, in order."""
    violated = (record for record in records if isinstance(record, Violated))
    reported = (violation for violation in violated if violation_code(violation))
    return list(dict.fromkeys(scale.column(violation.at_ns) for violation in reported))


# Faults ---------------------------------------------------------------------------------------------

ROWS_MAX = 4
KEYS_MAX = 12
LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"


def _fit_to_interruptions(span: FaultSpan, facts: Facts) -> FaultSpan:
    """Return a crash or a pause with the time for which its targets were interrupted, if they share one."""
    fault = span.start
    if fault.category not in ("crash", "pause"):
        return span
    interruptions = facts.interruptions_by(fault)
    if is_told_by(fault, interruptions) and (to_ns := interruptions[0].to_ns) is not None:
        return FaultSpan(fault, to_ns, was_undone=True)
    return FaultSpan(fault, span.to_ns)


def _letter(span: FaultSpan) -> str:
    """Return the letter of a fault, which all its occurrences share."""
    return LETTERS[span.start.fault] if span.start.fault < len(LETTERS) else "*"


def _action(fault: FaultStarted, records: Sequence[Record]) -> str:
    """Return what a fault did to which nodes, such as `partition n2 | n1 n3`, and its description."""
    following = next((after for record, after in pairwise(records) if record is fault), None)
    cut = following.links if isinstance(following, LinksCut) and following.at_ns == fault.at_ns else ()
    action = f"{fault.action} {sides(fault.targets, cut)}".rstrip()
    return action if fault.description in ("", action) else f"{action} ({fault.description})"


def sides(nodes: Sequence[str], cut: Sequence[tuple[str, str]]) -> str:
    """Return the connected components that remain after links are cut, such as `n2 | n1 n3`."""
    groups: list[list[str]] = []
    lost = set(cut)
    for node in nodes:
        # The node joins all groups of which it can reach a member, in either direction.
        joined = []
        apart = []
        for group in groups:
            if all((node, member) in lost and (member, node) in lost for member in group):
                apart.append(group)
            else:
                joined += group
        groups = [*apart, [*joined, node]]
    return " | ".join(map(" ".join, groups))


def fault_rows(occurrences: Sequence[FaultSpan], scale: Scale, filler: str) -> list[str]:
    """Return rows that mark the start of each fault with its letter, and its duration with `filler`.

    Overlapping faults go to further rows. Beyond `ROWS_MAX` rows, they overwrite each other in the last one.
    """
    rows: list[list[str]] = []
    for span in occurrences:
        first = scale.column(span.from_ns)
        last = scale.column(max(span.from_ns, span.to_ns - 1)) if span.was_undone else first
        row = next((row for row in rows if set(row[first : last + 1]) == {" "}), None)
        if row is None:
            if len(rows) < ROWS_MAX:
                rows.append([" "] * scale.columns)
            row = rows[-1]
        row[first : last + 1] = [_letter(span), *filler * (last - first)]
    return ["".join(row) for row in rows]


def fault_keys(occurrences: Sequence[FaultSpan], records: Sequence[Record]) -> list[str]:
    """Return the legend: a line per fault of the scenario, with its letter, time, duration and action."""
    by_fault = group_by(occurrences, lambda span: span.start.fault)
    keys = [_key(by_fault[fault], records) for fault in sorted(by_fault)]
    hidden = len(keys) - KEYS_MAX
    return keys if hidden <= 0 else [*keys[:KEYS_MAX], f"and {hidden} more faults"]


def _key(occurrences: Sequence[FaultSpan], records: Sequence[Record]) -> str:
    first = occurrences[0]
    when = f"at {format_duration(first.from_ns, compact=True)}"
    if first.was_undone:
        when += f" for {format_duration(first.to_ns - first.from_ns, compact=True)}"
    times = f"{len(occurrences)} times, first " if len(occurrences) > 1 else ""
    return f"{_letter(first)}  {times}{when}: {_action(first.start, records)}"


# Time -----------------------------------------------------------------------------------------------


def time_axis(scale: Scale) -> str:
    """Return the time axis: labelled ticks at round times."""
    step = next(step for step in round_steps(scale.time_of_day_ns is not None) if _labels_fit(step, scale))
    ruler = [" "] * scale.columns
    for at_ns in range(0, scale.end_ns + 1, step):
        label = _label(at_ns, scale)
        start = scale.column(at_ns)
        if start + len(label) <= scale.columns:
            ruler[start : start + len(label)] = label
    return "".join(ruler).rstrip()


def _mark_end(axis: str, scale: Scale, duration_ns: int) -> str:
    """Write the end of the scenario into an axis that goes past it, in place of the ticks that are too close.

    >>> _mark_end("|0s  |5s  |10s |15s |20s", Scale(25, 25), 12)
    '|0s  |5s    |end    |20s'
    """
    if scale.end_ns <= duration_ns:
        return axis
    label = "|end"
    start = scale.column(duration_ns)
    width = len(label)
    if start + width > scale.columns:
        label = "end|"
        start -= width - 1
    before = axis[:start].rpartition(" ")[0]
    after = axis[start + width :].partition(" ")[2]
    marked = before.ljust(start) + label
    return (marked + after.rjust(len(axis) - len(marked))).rstrip()


def _label(at_ns: int, scale: Scale) -> str:
    if scale.time_of_day_ns is None:
        return "|" + format_tick(at_ns, scale.end_ns)
    return "|" + format_time_of_day(scale.time_of_day_ns + at_ns, decimals=0)


def _labels_fit(step: int, scale: Scale) -> bool:
    """Return whether tick labels that are `step` ns apart do not touch."""
    ticks = scale.end_ns // step
    if ticks > scale.columns:
        return False
    widest = max(len(_label(tick * step, scale)) for tick in range(ticks + 1)) + 1
    return step * scale.columns >= widest * scale.end_ns


# The whole picture ----------------------------------------------------------------------------------

LANES_MAX = 40
_MARKS = {"^": "split brain", "!": "invariant violated"}
COLUMNS_MIN = 20
COLUMNS_MAX = 400
Line = list[tuple[str, str]]
"""The stretches of a line of text, each with its rich style."""


def picture(facts: Facts, width: int, unicode: bool, with_faults: bool) -> Iterator[Line]:
    """Yield the lines of the lanes, their time axis and their legend, within `width` columns."""
    from rich.cells import cell_len, set_cell_size  # a letter of Chinese takes two columns

    records = facts.run.records
    names = nodes_of(records)
    faults = []
    if with_faults:
        names.append("faults")
        faults = [_fit_to_interruptions(span, facts) for span in facts.faults]
    margin = max(map(cell_len, names)) + 2
    columns = min(COLUMNS_MAX, max(COLUMNS_MIN, width - margin - 1))
    scale = Scale(find_shown_end_ns(facts), columns, facts.start.time_of_day_ns)
    by_node = lanes(records, scale)
    marks = _mark_problems(facts, scale)

    label = "faults"
    for row in fault_rows(faults, scale, "─" if unicode else "-"):
        yield [(label.ljust(margin), ""), (row, "yellow")]
        label = ""
    yield [(" " * margin + _mark_end(time_axis(scale), scale, facts.start.duration_ns), "dim")]
    for node, lane in list(by_node.items())[:LANES_MAX]:
        yield [(set_cell_size(node, margin), ""), *_draw_lane(lane, unicode)]
    if len(by_node) > LANES_MAX:
        yield [(f"and {len(by_node) - LANES_MAX} more nodes", "")]
    if marks.strip():
        yield [(" " * margin, ""), (marks, "bold red")]

    yield from _legend(_explain_symbols(by_node, marks, unicode), width)
    if len(named := roles(records)) > 1:
        yield from _legend(named, width)
    for key in fault_keys(faults, records):
        yield [(key, "")]


def _draw_lane(lane: Sequence[Cell], unicode: bool) -> Line:
    return [(cell.state.draw(unicode) * len(list(alike)), cell.style) for cell, alike in groupby(lane)]


def _mark_problems(facts: Facts, scale: Scale) -> str:
    """Return the row below the lanes, with one of `_MARKS` in each column that had a problem."""
    row = [" "] * scale.columns
    for incident in facts.split_brain:
        for column in range(scale.column(incident.from_ns), scale.column(incident.to_ns) + 1):
            row[column] = "^"
    for column in violations(facts.run.records, scale):
        row[column] = "!"
    return "".join(row)


def _explain_symbols(by_node: Mapping[str, Sequence[Cell]], marks: str, unicode: bool) -> list[str]:
    """Return an entry of the legend for each symbol that occurs, except the blank for "not started"."""
    states = {cell.state for lane in by_node.values() for cell in lane}
    keys = [f"{state.draw(unicode)} {state.name}" for state in STATES[:-1] if state in states]
    keys += [f"{mark} {meaning}" for mark, meaning in _MARKS.items() if mark in marks]
    return keys


def plain_picture(facts: Facts, width: int = 100) -> str:
    """Return the lanes as text without colours, for a document that cannot draw them."""
    lines = picture(facts, width, unicode=False, with_faults=False)
    return "\n".join("".join(text for text, _ in line).rstrip() for line in lines)


def _legend(entries: Sequence[str], width: int) -> list[Line]:
    """Return the entries side by side, in as few lines as keep each of them whole."""
    return [[(line, "dim")] for line in fill_lines(entries, width, gap="   ") if line]
