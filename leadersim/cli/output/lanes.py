"""The chart of one run as text: a lane for each node over time, with the faults and a ruler above.

Pure: no terminal is touched.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import count

from analysis.formatting import format_duration
from analysis.measures.state_history import end_ns, nodes_of
from analysis.summary.lanes import NOBODY, Part, parts
from sim.trace.records import FaultEnded, FaultStarted, LinksCut, Record, Violated


@dataclass(frozen=True, slots=True)
class State:
    """How lanes show what a node was; `plain` is the symbol where only ASCII can be shown.

    The names are those of `analysis.measures.state_history`. But a paused leader has a state of its own here.
    """

    name: str
    symbol: str
    plain: str


STATES = (
    State("crashed", "\u00d7", "x"),
    State("leader, paused", "▚", "&"),
    State("paused", "=", "="),
    State("leader, partitioned", "▓", "%"),
    State("partitioned", "╌", "~"),
    State("candidate", "?", "?"),
    State("leader", "█", "#"),
    State("service leader", "▒", "*"),
    State("follower", "─", "-"),
    State("not started", " ", " "),
)
"""The most notable first: of several states within one column of a lane, that one is shown."""
_RANK = {state.name: rank for rank, state in enumerate(STATES)}

HUES = ("blue", "yellow", "green", "magenta", "cyan", "bright_black")
"""The colours of leaders, each in its turn; red is for damage. Who follows has the colour of its leader."""


@dataclass(frozen=True, slots=True)
class Cell:
    """A column of a lane: what the node was, and to whose leadership it belonged."""

    state: State
    reign: int

    @property
    def style(self) -> str:
        """How rich writes it."""
        if self.reign < 0:
            return "" if self.state.name in ("crashed", "candidate") else "dim"
        hue = HUES[self.reign % len(HUES)]
        return hue if self.state.name.startswith("leader") else f"dim {hue}"


@dataclass(frozen=True, slots=True)
class Scale:
    """The columns of a chart: each is one slice of [0, end_ns], all about equally long."""

    end_ns: int
    columns: int

    @classmethod
    def of(cls, records: Sequence[Record], columns: int) -> Scale:
        """Return the scale that shows a whole run, to its end if it ended early."""
        return cls(end_ns(records), columns)

    def column(self, at_ns: int) -> int:
        """Return the column of an instant, the last one for the end."""
        return min(self.columns - 1, at_ns * self.columns // max(1, self.end_ns))


def lanes(records: Sequence[Record], scale: Scale) -> dict[str, list[Cell]]:
    """Return for each contender and server, in order, what it was in each column."""
    nothing = len(STATES) - 1, NOBODY
    found = {node: [nothing] * scale.columns for node in nodes_of(records)}
    for part in parts(records):
        cells, now = found[part.node], (_rank(part), part.reign)
        for column in range(scale.column(part.from_ns), scale.column(part.to_ns - 1) + 1):
            if now[0] <= cells[column][0]:
                cells[column] = now
    return {node: [Cell(STATES[rank], reign) for rank, reign in cells] for node, cells in found.items()}


def _rank(part: Part) -> int:
    if part.role == "leads":
        return _RANK[f"leader, {part.condition}" if part.condition else "leader"]
    names = {"serves": "service leader", "campaigns": "candidate", "follows": "follower"}
    return _RANK[part.condition or names[part.role]]


def violations(records: Sequence[Record], scale: Scale) -> list[int]:
    """Return the columns in which a property was violated, in order, each once."""
    found = (scale.column(record.at_ns) for record in records if isinstance(record, Violated))
    return list(dict.fromkeys(found))


# Faults ---------------------------------------------------------------------------------------------

ROWS_MAX = 4
KEYS_MAX = 12
LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"


@dataclass(frozen=True, slots=True)
class Span:
    """One application of a fault; `until_ns` is None if nothing undid it."""

    fault: int
    at_ns: int
    until_ns: int | None
    text: str

    @property
    def letter(self) -> str:
        """The mark of the fault, the same each time it strikes."""
        return LETTERS[self.fault] if self.fault < len(LETTERS) else "*"


def spans(records: Sequence[Record]) -> list[Span]:
    """Return every application of a fault, in order of its start."""
    found: list[Span] = []
    under_way: dict[tuple[int, tuple[str, ...]], list[int]] = {}
    for number, record in enumerate(records):
        if isinstance(record, FaultStarted):
            under_way.setdefault((record.fault, record.targets), []).append(len(found))
            after = records[number + 1] if number + 1 < len(records) else None
            cut = after.links if isinstance(after, LinksCut) and after.at_ns == record.at_ns else ()
            what = f"{record.action} {sides(record.targets, cut)}".rstrip()
            about = f" ({record.about})" if record.about and record.about != what else ""
            found.append(Span(record.fault, record.at_ns, None, what + about))
        elif isinstance(record, FaultEnded) and under_way.get((record.fault, record.targets)):
            first = under_way[record.fault, record.targets].pop(0)
            found[first] = replace(found[first], until_ns=record.at_ns)
    return found


def sides(nodes: Sequence[str], cut: Sequence[tuple[str, str]]) -> str:
    """Return the nodes in the groups that cut links part: `n2 | n1 n3`; in one if they do not part them."""
    groups: list[list[str]] = []
    lost = set(cut)
    for node in nodes:
        near = [group for group in groups if any(not {(node, each), (each, node)} <= lost for each in group)]
        joined = [each for group in near for each in group]
        groups = [group for group in groups if group not in near]
        groups.append([*joined, node])
    return " | ".join(map(" ".join, groups))


def fault_rows(found: Sequence[Span], scale: Scale, lasts: str) -> list[str]:
    """Return rows with a letter where each fault began, and `lasts` as long as it lasted.

    Faults that would cover each other go to further rows, to the last of four if need be.
    """
    rows: list[list[str]] = []
    for span in found:
        first = scale.column(span.at_ns)
        last = first if span.until_ns is None else scale.column(max(span.at_ns, span.until_ns - 1))
        row = next((row for row in rows if set(row[first : last + 1]) == {" "}), None)
        if row is None:
            if len(rows) < ROWS_MAX:
                rows.append([" "] * scale.columns)
            row = rows[-1]
        row[first : last + 1] = [span.letter, *lasts * (last - first)]
    return ["".join(row) for row in rows]


def fault_keys(found: Sequence[Span]) -> list[str]:
    """Return a line per fault of the scenario: its letter, when, for how long, and what."""
    by_fault: dict[int, list[Span]] = {}
    for span in found:
        by_fault.setdefault(span.fault, []).append(span)
    keys = [_key(by_fault[fault]) for fault in sorted(by_fault)]
    hidden = len(keys) - KEYS_MAX
    return keys if hidden <= 0 else [*keys[:KEYS_MAX], f"and {hidden} more faults"]


def _key(of_one_fault: list[Span]) -> str:
    first = of_one_fault[0]
    lasted = (
        ""
        if first.until_ns is None
        else f" for {format_duration(first.until_ns - first.at_ns, compact=True)}"
    )
    times = f"{len(of_one_fault)} times, first " if len(of_one_fault) > 1 else ""
    return f"{first.letter}  {times}at {format_duration(first.at_ns, compact=True)}{lasted}: {first.text}"


# Time -----------------------------------------------------------------------------------------------


def time_axis(scale: Scale) -> str:
    """Return a ruler: a bar at round times, each followed by its time."""
    steps = (factor * 10**power for power in count() for factor in (1, 2, 5))
    step = next(step for step in steps if _labels_fit(step, scale))
    ruler = [" "] * scale.columns
    for at_ns in range(0, scale.end_ns + 1, step):
        label = "|" + format_duration(at_ns, compact=True)
        start = scale.column(at_ns)
        if start + len(label) <= scale.columns:
            ruler[start : start + len(label)] = label
    return "".join(ruler).rstrip()


def _labels_fit(step: int, scale: Scale) -> bool:
    """Return whether labels so many ns apart do not touch."""
    ticks = scale.end_ns // step
    if ticks > scale.columns:
        return False
    widest = max(len(format_duration(tick * step, compact=True)) for tick in range(ticks + 1)) + len("| ")
    return step * scale.columns >= widest * scale.end_ns
