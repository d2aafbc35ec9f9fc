"""The text summary of one run: what happened, who led when, the verdict, and the next command to try.

--verbose adds the faults, metrics, assumptions, expectations and digest.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import TYPE_CHECKING, Any

from rich.table import Table
from rich.text import Text

from analysis.formatting import format_duration, format_value
from analysis.measures.metrics import ANOMALIES, METRICS, format_metric, headlines
from analysis.measures.state_history import nodes_of, started
from analysis.measures.verdict import bounds
from analysis.summary.events import events
from analysis.summary.lanes import roles
from analysis.summary.summary import LABELS
from leadersim._cli.output.console import Look, drawn
from leadersim._cli.output.lanes import (
    STATES,
    Scale,
    State,
    fault_keys,
    fault_rows,
    lanes,
    spans,
    time_axis,
    violations,
)
from leadersim._replay_command import explaining, shortest
from leadersim._wording import FENCE_IT, UNTIL_WHEN
from sim.trace.expectation import DETAIL
from sim.trace.records import FaultStarted
from sim.workloads.fencing import fence_for

if TYPE_CHECKING:
    from analysis.measures.metrics import Metrics
    from leadersim import Result

LANES_MAX = 40
NAME_WIDTH = 27
COLUMNS_MIN, COLUMNS_MAX = 20, 400
DRAWN_MAX = 12
EVENTS_MAX = 8
REASONS_MAX = 5
STYLES = {"pass": "bold green", "fail": "bold red", "inconclusive": "bold yellow"}
_MARKS = {True: ("ok", "green"), False: ("FAILED", "bold red"), None: ("UNDECIDED", "yellow")}
Parts = Iterator[Text | Table]


def report(result: Result, look: Look, replay: str, verbose: bool = False) -> str:
    """Return the summary of a run: the conclusion, the lanes (on a terminal), the events and the verdict.

    `replay` is the command that reproduces the run. `verbose` adds everything that was measured.
    """
    blocks = [_details, *([_lanes] if look.watched or verbose else []), _events]
    if verbose:
        blocks = [_details, _header, _lanes_and_faults, _all_events, _metrics, _assumptions, _conditions]
    parts = (part for block in blocks for part in (*block(result, look), ""))
    # The first and last lines are never wrapped: users copy them and search logs for them.
    text = drawn(map(Text, (*result.summary.lines, "")), look) + drawn(parts, look, look.width)
    text += drawn(_verdict(result, replay, verbose), look)
    return re.sub("\n{3,}", "\n\n", text)


def _details(result: Result, look: Look) -> Parts:
    yield from (Text(finding.detail, "dim") for finding in result.summary.findings if finding.detail)


def _events(result: Result, look: Look, limit: int = EVENTS_MAX) -> Parts:
    listed = events(result.metrics.facts)
    shown = sorted(sorted(listed, key=lambda event: -event.weight)[:limit], key=lambda event: event.at_ns)
    if not shown:
        return
    table = Table(box=None, show_header=False, padding=(0, 2, 0, 0), pad_edge=False)
    table.add_column(justify="right", min_width=8, no_wrap=True)
    table.add_column(no_wrap=True)
    table.add_column()
    for event in shown:
        table.add_row(f"{event.at_ns / 1e9:.1f} s", event.what, event.effect)
    yield table
    if len(listed) > len(shown):
        yield Text(f"  and {len(listed) - len(shown)} shorter ones: -v", "dim")


def _all_events(result: Result, look: Look) -> Parts:
    yield from _events(result, look, len(result.records))


def _header(result: Result, look: Look) -> Parts:
    yield Text.assemble((result.name, "bold"), f"   {result.protocol}, seed {result.seed}")
    description = " ".join(result.scenario.description.split()) if result.scenario else ""
    if description:
        yield Text(description)
    yield from (Text(line, "dim") for line in (*_drawn(result.drawn), *_fence(result.scenario)))


def _drawn(drawn: Mapping[str, str]) -> Iterator[str]:
    """Yield a line per randomly sampled quantity: `drawn clock drift: n1 +12 ppm, n2 -3 ppm`."""
    by_quantity: dict[str, list[str]] = {}
    for name, value in drawn.items():
        node, _, quantity = name.partition(" ")
        by_quantity.setdefault(quantity, []).append(f"{node} {value}")
    for quantity, values in by_quantity.items():
        more = f" and {len(values) - DRAWN_MAX} more" if len(values) > DRAWN_MAX else ""
        yield f"drawn {quantity}: {', '.join(values[:DRAWN_MAX])}{more}"


def _fence(scenario: Any) -> Iterator[str]:
    """Yield how the resources check fencing tokens, if they do."""
    workload = getattr(scenario, "workload", None)
    if workload is None or not getattr(workload.parameters, "fenced", False):
        return
    protocol = scenario.protocol.spec
    if workload.spec.resources(workload.parameters, protocol):
        yield f"fencing {fence_for(True, protocol.ordered_terms).meaning}"


def _margin(result: Result) -> int:
    return max(map(len, [*nodes_of(result.records), "faults"])) + 2


def _scale(result: Result, look: Look) -> Scale:
    return Scale.of(result.records, min(COLUMNS_MAX, max(COLUMNS_MIN, look.width - _margin(result) - 1)))


def _lanes(result: Result, look: Look) -> Parts:
    """Yield the time axis, a lane per node, the violations and the legend."""
    margin, scale = _margin(result), _scale(result, look)
    drawn = lanes(result.records, scale)
    yield Text(" " * margin + time_axis(scale), "dim")
    for node, lane in list(drawn.items())[:LANES_MAX]:
        stretches = (
            (_symbol(cell.state, look) * len(list(cells)), cell.style) for cell, cells in groupby(lane)
        )
        yield Text.assemble(node.ljust(margin), *stretches)
    if len(drawn) > LANES_MAX:
        yield Text(f"and {len(drawn) - LANES_MAX} more nodes")
    broken = violations(result.records, scale)
    if broken:
        marks = "".join("!" if column in broken else " " for column in range(scale.columns))
        yield Text.assemble("".ljust(margin), (marks, "bold red"))
    states = {cell.state for lane in drawn.values() for cell in lane}
    present = [state for state in STATES[:-1] if state in states]
    keys = [f"{_symbol(state, look)} {state.name}" for state in present]
    if broken:
        keys.append("! invariant violated")
    yield Text("   ".join(keys), "dim")
    if len(named := roles(result.records)) > 1:
        yield Text("   ".join(named), "dim")


def _lanes_and_faults(result: Result, look: Look) -> Parts:
    """Yield the lanes, with the faults above them and the legend of the faults below."""
    margin, scale, faults = _margin(result), _scale(result, look), spans(result.records)
    for number, row in enumerate(fault_rows(faults, scale, "─" if look.unicode else "-")):
        yield Text.assemble(("" if number else "faults").ljust(margin), (row, "yellow"))
    yield from _lanes(result, look)
    column = format_duration(scale.end_ns // scale.columns, compact=True)
    yield Text(f"A column is {column} and shows the first of these that was in it.", "dim")
    yield from (Text(f"  {key}") for key in fault_keys(faults))


def _symbol(state: State, look: Look) -> str:
    return state.symbol if look.unicode else state.plain


def _assumptions(result: Result, look: Look) -> Parts:
    """Yield the protocol's assumptions, the scenario's `must_tolerate`, and the worst values seen."""
    held = bounds(result.records)
    if not held:
        return
    yield Text("Assumptions", "bold")
    table = Table(box=None, show_header=False, padding=(0, 2, 0, 1))
    table.add_row("", f"{result.protocol} tolerates", "must_tolerate", "worst seen", style="dim")
    for bound in held:
        assumed, must_tolerate, worst, beyond = (
            "-" if value is None else format_value(value, bound.unit)
            for value in (bound.assumed, bound.must_tolerate, bound.measured, bound.exceeded_by)
        )
        too_much = Text(f"{beyond} too much" if bound.exceeded_by is not None else "", "yellow")
        table.add_row(bound.bound, assumed, must_tolerate, f"{worst} {bound.worst_of}".rstrip(), too_much)
    yield table


def _conditions(result: Result, look: Look) -> Parts:
    verdict = result.verdict
    if not verdict.preconditions and not verdict.expectations:
        return
    yield Text("Expectations", "bold")
    table = Table(box=None, show_header=False, padding=(0, 1, 0, 1))
    for label, outcomes in (("preconditions", verdict.preconditions), ("expect", verdict.expectations)):
        for outcome in outcomes:
            condition = outcome.condition
            table.add_row(
                label, expected(condition.name, condition.text), outcome.result, Text(*_MARKS[outcome.ok])
            )
    yield table


def expected(name: str, text: str) -> str:
    """Return an expectation as one phrase: `election_time < 1s`, `same_term == 0`."""
    operator = re.match(r"[<>=!]+", text)
    return f"{name} {operator[0]} {text[operator.end() :].strip()}" if operator else f"{name} == {text}"


# The verdict ----------------------------------------------------------------------------------------


def _verdict(result: Result, replay: str, verbose: bool) -> Iterator[Text]:
    """Yield the verdict with its reasons, a mitigation, and the next command."""
    verdict, summary = result.verdict, result.summary
    label = LABELS[verdict.status]
    yield Text.assemble((label, STYLES[verdict.status]), summary.verdict_line.removeprefix(label))
    yield from (Text(f"  {reason}") for reason in verdict.reasons[:REASONS_MAX])
    if len(verdict.reasons) > REASONS_MAX:
        yield Text(f"  and {len(verdict.reasons) - REASONS_MAX} more")
    if result.metrics["stale_writes"] and not started(result.records).fenced:
        is_service = result.scenario is not None and result.scenario.protocol.spec.is_hosted
        yield Text(UNTIL_WHEN if is_service else FENCE_IT)
    yield from (Text(note, "dim") for note in summary.notes)
    if verbose:
        yield Text(f"digest: {result.digest or 'none at trace level off'}", "dim")
    if verdict.status != "pass":
        yield Text(f"replay: {replay}")
        if replay and (verdict.status == "fail" or result.metrics["not_recovered"]):
            yield Text(f"why:    {explaining(replay)}")
    elif _waits_for_faults(result):
        length = format_value(result.records[-1].at_ns / 1e9, "seconds")
        yield Text(f"No fault struck within {length}. To simulate a year of them:", "dim")
        yield Text(f"leadersim year {shortest(getattr(result.scenario, 'source', ''))}", "dim")
    else:
        yield Text("This is one run. For typical and worst times: --seeds 100", "dim")


def _waits_for_faults(result: Result) -> bool:
    """Return whether the scenario has faults with a rate, and no fault occurred."""
    faults = getattr(result.scenario, "faults", ())
    struck = any(type(record) is FaultStarted for record in result.records)
    return not struck and any(fault.rate or fault.seen for fault in faults)


# Metrics --------------------------------------------------------------------------------------------

_LAYOUT: tuple[tuple[str, list[str], str, str], ...] = (
    # The title; the rows and columns of a table, where ROW.COLUMN is a metric; single metrics below it.
    ("Metrics", [], "", " ".join(headlines())),
    (
        "Details: elections (in `expect:` they are detail.split_votes and so on)", [], "",
        "untimed_changes split_votes leaderships highest_term",
    ),
    ("Stale leaders", ["stale_leaders"], " longest", "writes.accepted writes.refused"),
    ("Anomalies", [], "", " ".join(f"anomalies.{name}" for name in ANOMALIES)),
    (
        "Gaps, including the start of the run", ["gaps.effective", "gaps.claimed", "gaps.client"],
        " longest total", "gaps.with_majority gaps.no_majority",
    ),
    (
        "Clients", [], "",
        "operations operations.ok operations.fail operations.info operations.attempts "
        "latency.p50 latency.p99 latency.longest",
    ),
    ("Cost", [], "", "messages bytes disk_syncs"),
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Section:
    """A block of metrics: a table, header first, and single values below it. Either may be empty."""

    title: str
    table: list[tuple[str, ...]]
    facts: list[tuple[str, str]]


def sections(values: Metrics) -> list[Section]:
    """Return the sections to print, without unmeasured metrics and empty sections."""
    candidates = [
        Section(title, _rows(rows, columns.split(" "), values), _facts(facts.split(), values))
        for title, rows, columns, facts in _LAYOUT
    ]
    candidates.append(Section("Other details", [], _facts(_unplaced(), values)))
    return [section for section in candidates if section.table or section.facts]


def _unplaced() -> list[str]:
    """Return the detail metrics that have no place in `_LAYOUT`, so that a new metric is shown too."""
    placed = {
        "early_faults",
        "missed_faults",
        "at_end.paused_leaders",
        "at_end.split_brain",
        "anomalies",
        "violations",
        "violations.assumptions_broken",
    }  # shown in sentences
    for _, rows, columns, singles in _LAYOUT:
        placed.update(
            singles.split(), (f"{row}.{column}".rstrip(".") for row in rows for column in columns.split(" "))
        )
    return [name for name in (name.removeprefix(DETAIL) for name in METRICS) if name not in placed]


def _full(name: str) -> str:
    """Return the full name of a metric, as `expect:` spells it."""
    return name if name in headlines() else DETAIL + name


def _rows(rows: Sequence[str], columns: Sequence[str], values: Metrics) -> list[tuple[str, ...]]:
    """Return the header and the rows that have a value. The column "" is the metric that names the row."""
    shown = [row for row in rows if not _is_of_absent_clients(row, values)]
    table = [(row, *(_text(f"{row}.{column}".rstrip("."), values) for column in columns)) for row in shown]
    filled = [row for row in table if set(row[1:]) - {"-", ""}]
    return [("", *(column or "count" for column in columns)), *filled] if filled else []


def _facts(names: Sequence[str], values: Metrics) -> list[tuple[str, str]]:
    """Return the measured metrics. Zero bytes and writes are omitted, because not every run counts them."""
    return [
        (name, _text(name, values))
        for name in names
        if not _is_of_absent_clients(name, values)
        and _full(name) in METRICS
        and _text(name, values) != "-"
        and (values[_full(name)] or not name.startswith(("writes.", "bytes")))
    ]


def _is_of_absent_clients(name: str, values: Metrics) -> bool:
    """Return whether this is a client metric and the run had no client operations."""
    return not values["detail.operations"] and (name.endswith(".client") or name.startswith("operations"))


def _text(name: str, values: Metrics) -> str:
    """Format a metric. A duration censored by the end of the run is shown as a lower bound: `> 1.5s`."""
    name = _full(name)
    if name not in METRICS:
        return ""
    at_least = values.at_least(name)
    return format_metric(name, values[name]) if at_least is None else "> " + format_metric(name, at_least)


def _metrics(result: Result, look: Look) -> Parts:
    for section in sections(result.metrics):
        yield Text(section.title, "bold")
        if section.table:
            table = Table(box=None, show_header=False, padding=(0, 0, 0, 1))
            table.add_column(min_width=NAME_WIDTH)
            for _ in section.table[0][1:]:
                table.add_column(justify="right", min_width=8)
            for number, row in enumerate(section.table):
                table.add_row(*row, style="" if number else "dim")
            yield table
        if section.facts:
            yield _side_by_side(section.facts, max(1, look.width // 40))


def _side_by_side(facts: Sequence[tuple[str, str]], pairs: int) -> Table:
    """Return names and values in `pairs` columns, filled from top to bottom."""
    table = Table(box=None, show_header=False, padding=(0, 0, 0, 1))
    for number in range(pairs):
        table.add_column(min_width=0 if number else NAME_WIDTH, no_wrap=True)
        table.add_column(justify="right", min_width=8)
        table.add_column()
    height = -(-len(facts) // pairs)
    for number in range(height):
        table.add_row(*(cell for name, value in facts[number::height] for cell in (name, value, "")))
    return table
