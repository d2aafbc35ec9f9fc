"""Checks a history for linearizability, locates the first violation, and draws it as text."""

from __future__ import annotations

import json
from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal

from analysis.linearizability.history import (
    PORCUPINE,
    UNOBSERVED,
    Conventions,
    History,
    HistoryError,
    Operation,
    model_named,
)
from analysis.linearizability.reading import from_operations
from analysis.linearizability.search import Budget, BudgetMeter, OutOfBudget, Search, SearchResult
from analysis.linearizability.windows import Window, Windows, first_impossible_read, windows_of
from analysis.measures.state_history import started
from sim.trace.run_data import Run

Verdict = Literal["linearizable", "not", "unknown"]
UNLIMITED: Final = Budget()


@dataclass(frozen=True, slots=True)
class Violation:
    """The point at which a history stops being linearizable.

    Attributes:
        key: The key of the object.
        operation: The first operation whose return cannot be linearized, whichever of the `concurrent`
            operations are placed before it.
        concurrent: The other operations that were called, but had not returned, when it returned.
        prefix: A linearization of all operations that returned before it.
        states: Some of the states that the object may have before it: those that the search visited.
        certain: False if the budget ran out before the search proved that no earlier return is a violation.
    """

    key: Hashable
    operation: Operation
    concurrent: tuple[Operation, ...]
    prefix: tuple[Operation, ...]
    states: tuple[Hashable, ...]
    certain: bool = True


@dataclass(frozen=True, slots=True)
class Check:
    """The result of checking one history.

    Attributes:
        verdict: "linearizable", "not" or "unknown".
        configurations: The number of configurations that the search visited.
        reason: For an unknown verdict, the limit that was reached first: "time" or "memory". Otherwise "".
        violation: For a history that is not linearizable, where it fails.
        orders: For a linearizable history, a (key, linearization) pair for each object.
    """

    verdict: Verdict
    configurations: int
    reason: str = ""
    violation: Violation | None = None
    orders: tuple[tuple[Hashable, tuple[Operation, ...]], ...] = ()


def check(
    history: History,
    conventions: Conventions = PORCUPINE,
    budget: Budget = UNLIMITED,
    model: str | None = None,
) -> Check:
    """Check whether a history is linearizable. `model` overrides the history's own model.

    A history is linearizable if and only if the subhistory of each object is, so objects are checked
    separately. The verdict is "unknown" if the budget runs out first.

    Source: Herlihy and Wing, "Linearizability" (TOPLAS 1990), theorem 1 (locality); Horn and Kroening,
    "Faster linearizability checking via P-compositionality" (FORTE 2015).

    Raises:
        HistoryError: The model does not exist, or does not support one of the operations.
    """
    meter = BudgetMeter(budget)
    chosen = model_named(history.model if model is None else model)
    by_key: dict[Hashable, list[Operation]] = {}
    for operation in history.operations:
        by_key.setdefault(operation.key, []).append(operation)
    objects = [
        (key, windows_of(operations, chosen, history.initial, conventions))
        for key, operations in by_key.items()
    ]
    # Short subhistories go first: any violation settles the verdict, and a long one may exhaust the budget.
    objects.sort(key=lambda item: len(item[1].windows))
    return _check(objects, meter)


def check_run(run: Run, budget: Budget = UNLIMITED) -> Check:
    """Check whether the client history of a run is linearizable.

    Raises:
        HistoryError: The run recorded no operations (the trace levels `summary` and `full` record them), or
            they are not commands of the key-value store.
    """
    start = started(run.records)
    history = from_operations(run.details, f"{start.scenario} seed {start.seed}")
    if not history.operations:
        raise HistoryError("found no operations, expected a run at trace level summary or full")
    return check(history, PORCUPINE, budget)


def _check(objects: Sequence[tuple[Hashable, Windows]], meter: BudgetMeter) -> Check:
    reason = ""
    orders = []
    for key, windows in objects:
        search = Search(windows, meter)
        impossible_at = first_impossible_read(windows)
        try:
            result = search.run() if impossible_at is None else SearchResult(False, impossible_at)
        except OutOfBudget as exhausted:
            reason = reason or exhausted.reason
            continue
        if not result.ok:
            violation = _locate_violation(key, windows, search, result)
            return Check("not", meter.configurations, violation=violation)
        orders.append((key, result.order))
    if reason:
        return Check("unknown", meter.configurations, reason)
    return Check("linearizable", meter.configurations, orders=tuple(orders))


def _locate_violation(key: Hashable, windows: Windows, search: Search, result: SearchResult) -> Violation:
    """Locate the first return of the object's history that cannot be linearized.

    A search that pruned configurations by looking ahead may have stopped before that return. In that case
    ever longer prefixes are searched, until one has no linearization.
    """
    goal = result.reached
    before = SearchResult(True, goal)
    certain = True
    try:
        before = search.run(goal)
        if not before.ok:  # there is a violation before the one found without a search
            goal, result = before.reached, before
            before = search.run(goal)
        if result.pruned:
            while (result := search.run(goal + 1)).ok:
                goal, before = goal + 1, result
    except OutOfBudget:
        certain = False
    window = windows.windows[goal]
    # `result` has no states if no search ran; then use the final state of the prefix.
    states = result.states if result.reached == goal and result.states else before.states
    # The search merges unobserved states. Show the concrete state after the prefix in their place.
    last = windows.replay(before.order) if before.states else UNOBSERVED
    shown = dict.fromkeys(last if state is UNOBSERVED else state for state in states)
    shown.pop(UNOBSERVED, None)
    return Violation(
        key, window.returning.operation, _concurrent(window), before.order, tuple(shown), certain
    )


def _concurrent(window: Window) -> tuple[Operation, ...]:
    steps = [step.operation for step in (*window.observers, *window.mutators) if step is not window.returning]
    indeterminate = [member for group, called in window.indeterminate for _, member in group.members[:called]]
    return tuple(sorted([*steps, *indeterminate], key=lambda operation: operation.call))


# Drawing -----------------------------------------------------------------------------------------

LABEL_MAX: Final = 28
SHOWN_BEFORE: Final = 4
SHOWN_STATES: Final = 8
_WITHOUT_RESULT: Final = ("acquire", "release", "write", "put", "append", "add", "remove")
"""Operations whose result is not shown."""


def draw(violation: Violation, before: int = SHOWN_BEFORE) -> str:
    """Draw the operations around a violation as text, with one lane for each process.

    Each interval spans from call to return, and ends in `>` if the operation never returned. Calls and
    returns are in chronological order, but not to scale. The operation that cannot be linearized is drawn
    with `#`, concurrent operations with `=`, and the last `before` operations of the linearizable prefix with
    `-`.
    """
    near = (*violation.concurrent, violation.operation)
    past = [operation for operation in violation.prefix if operation not in near]
    shown = sorted([*past[max(len(past) - before, 0) :], *near], key=lambda operation: operation.call)
    culprit, key = violation.operation, "" if violation.key is None else f"key {_value(violation.key)}: "
    end = "never" if culprit.end is None else culprit.end
    description = f"process {culprit.process}, {_label(culprit, 0)} ({culprit.call} to {end})"
    lines = [f"{key}cannot be linearized: {description}", *_lanes(shown, violation)]
    lines.append(f"possible states before it: {_states(violation.states)}")
    if violation.prefix:
        tail = violation.prefix[max(len(violation.prefix) - before, 0) :]
        skipped = len(violation.prefix) - len(tail)
        order = [f"{skipped} before", *map(_label, tail)] if skipped else [*map(_label, tail)]
        lines.append(f"end of the longest linearizable prefix: {', '.join(order)}")
    return "\n".join(lines) + "\n"


def _label(operation: Operation, limit: int = LABEL_MAX) -> str:
    """Format an operation, as in `cas 1 2 -> false` or `read -> ?`, in `limit` characters (0: no limit)."""
    argument = operation.argument
    parts = argument if isinstance(argument, list | tuple) else () if argument is None else (argument,)
    text = " ".join([operation.f, *map(_value, parts)])
    if operation.status != "ok":
        text += " -> ?"
    elif operation.f not in _WITHOUT_RESULT and (operation.result is not None or not parts):
        text += f" -> {_value(operation.result)}"
    return text if not 0 < limit < len(text) else text[: limit - 3] + "..."


def _value(value: Any) -> str:
    if isinstance(value, frozenset):
        return "{" + ", ".join(sorted(map(_value, value))) + "}"
    try:
        return json.dumps(value)
    except TypeError:
        return repr(value)


def _states(states: Sequence[Hashable]) -> str:
    more = len(states) - SHOWN_STATES
    shown = [_value(state) for state in states[:SHOWN_STATES]] or ["not known"]
    return ", ".join([*shown, f"{more} more"] if more > 0 else shown)


def _lanes(shown: Sequence[Operation], violation: Violation) -> list[str]:
    columns = _columns(shown)
    width = max(columns.values(), default=0) + 2
    names = {operation.process: f"process {operation.process}" for operation in shown}
    margin = max(map(len, names.values()), default=0)
    lanes: list[str] = []
    for process, name in names.items():
        rows: list[str] = []  # more than one if operations of the process overlap
        for operation in (candidate for candidate in shown if candidate.process == process):
            start = columns[operation.call, False]
            end = width if operation.end is None else columns[operation.end, True]
            row = next((index for index, text in enumerate(rows) if len(text) <= start), len(rows))
            if row == len(rows):
                rows.append("")
            rows[row] = rows[row].ljust(start) + _interval(operation, end - start, violation)
        lanes += [f"{'' if index else name:<{margin}}  {row}" for index, row in enumerate(rows)]
    return lanes


def _interval(operation: Operation, length: int, violation: Violation) -> str:
    stroke = "#" if operation is violation.operation else "=" if operation in violation.concurrent else "-"
    end = ">" if operation.end is None else "|"
    return "|" + f" {_label(operation)} ".center(length - 1, stroke) + end


def _columns(shown: Sequence[Operation]) -> dict[tuple[int, bool], int]:
    """Assign a column to each (time, is_return) pair, leaving enough room for every label."""
    calls = [(operation.call, False, operation) for operation in shown]
    ends = [(operation.end, True, operation) for operation in shown if operation.end is not None]
    columns: dict[tuple[int, bool], int] = {}
    column = -1
    for at, is_return, operation in sorted([*calls, *ends], key=lambda event: event[:2]):
        column += (at, is_return) not in columns
        if is_return:
            column = max(column, columns[operation.call, False] + len(_label(operation)) + 5)
        columns[at, is_return] = column
    open_ends = [
        columns[operation.call, False] + len(_label(operation)) + 5
        for operation in shown
        if operation.end is None
    ]
    if open_ends:
        columns[-1, False] = max(column, *open_ends)  # a dummy instant that reserves the right margin
    return columns
