"""Whether a history is linearizable, and if not, what cannot be put in order, also as a picture."""

from __future__ import annotations

import json
from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal

from analysis.linearizability.history import (
    PORCUPINE,
    UNSEEN,
    Conventions,
    History,
    HistoryError,
    Operation,
    model_named,
)
from analysis.linearizability.reading import from_operations
from analysis.linearizability.search import Budget, Found, Meter, OutOfBudget, Search
from analysis.linearizability.windows import Window, Windows, impossible, windows_of
from analysis.measures.state_history import started
from sim.trace.run_data import Run

Verdict = Literal["linearizable", "not", "unknown"]
UNLIMITED: Final = Budget()


@dataclass(frozen=True, slots=True)
class Stuck:
    """Where a history stops being linearizable.

    Without the return of `operation` there is an order of everything that returned before it: `prefix` is
    one. With that return there is none, whichever of the `concurrent` operations (called before it, and not
    returned) come first. `states`: some of what the object may hold before it, as the search had to try it.
    `certain`: false if the budget ran out before it was clear that this return is the first without an order.
    """

    key: Hashable
    operation: Operation
    concurrent: tuple[Operation, ...]
    prefix: tuple[Operation, ...]
    states: tuple[Hashable, ...]
    certain: bool = True


@dataclass(frozen=True, slots=True)
class Check:
    """What was found of one history.

    `reason`: of an unknown verdict, "time" or "memory", whichever ran out first, otherwise "".
    `configurations`: how many the search visited. `stuck`: of the object that is not linearizable. `orders`:
    of a linearizable history, by key, an order that explains every result.
    """

    verdict: Verdict
    configurations: int
    reason: str = ""
    stuck: Stuck | None = None
    orders: tuple[tuple[Hashable, tuple[Operation, ...]], ...] = ()


def check(
    history: History,
    conventions: Conventions = PORCUPINE,
    budget: Budget = UNLIMITED,
    model: str | None = None,
) -> Check:
    """Return whether the history is linearizable; `model` replaces its own.

    A history is linearizable if and only if it is so for each object by itself. The verdict is "unknown" if
    the budget runs out before either answer is certain.

    Source: Herlihy and Wing, "Linearizability" (TOPLAS 1990), theorem 1 (locality); Horn and Kroening,
    "Faster linearizability checking via P-compositionality" (FORTE 2015).

    Raises:
        HistoryError: the model does not exist, or does not have these operations.
    """
    meter = Meter(budget)
    chosen = model_named(history.model if model is None else model)
    by_key: dict[Hashable, list[Operation]] = {}
    for operation in history.operations:
        by_key.setdefault(operation.key, []).append(operation)
    objects = [
        (key, windows_of(operations, chosen, history.initial, conventions))
        for key, operations in by_key.items()
    ]
    # The short ones first: one that fails decides, and a long one may use the budget up.
    objects.sort(key=lambda item: len(item[1].windows))
    return _check(objects, meter)


def check_run(run: Run, budget: Budget = UNLIMITED) -> Check:
    """Return whether what the clients of a run saw is linearizable.

    Raises:
        HistoryError: the run kept no operations (trace levels `summary` and `full` do), or not those of the
            key-value store.
    """
    begun = started(run.records)
    history = from_operations(run.details, f"{begun.scenario} seed {begun.seed}")
    if not history.operations:
        raise HistoryError("found no operations, expected a run at trace level summary or full")
    return check(history, PORCUPINE, budget)


def _check(objects: Sequence[tuple[Hashable, Windows]], meter: Meter) -> Check:
    reason = ""
    orders = []
    for key, windows in objects:
        search = Search(windows, meter)
        place = impossible(windows)
        try:
            found = search.run() if place is None else Found(False, place)
        except OutOfBudget as over:
            reason = reason or over.reason
            continue
        if not found.ok:
            stuck = _stuck(key, windows, search, found)
            return Check("not", meter.configurations, stuck=stuck)
        orders.append((key, found.order))
    if reason:
        return Check("unknown", meter.configurations, reason)
    return Check("linearizable", meter.configurations, orders=tuple(orders))


def _stuck(key: Hashable, windows: Windows, search: Search, found: Found) -> Stuck:
    """Return where the object's history stops being linearizable.

    The first search may have given up configurations for what comes later, and then does not know it. So
    longer and longer beginnings are tried, until one has no order.
    """
    goal = found.reached
    before = Found(True, goal)
    certain = True
    try:
        before = search.run(goal)
        if not before.ok:  # what needed no search was not the first
            goal, found = before.reached, before
            before = search.run(goal)
        if found.cut:
            while (found := search.run(goal + 1)).ok:
                goal, before = goal + 1, found
    except OutOfBudget:
        certain = False
    window = windows.windows[goal]
    # Without a search `found` has no states; those before it are fewer.
    states = found.states if found.reached == goal and found.states else before.states
    # The search does not tell states apart that nothing sees; one of them is that after the prefix.
    last = windows.replay(before.order) if before.states else UNSEEN
    shown = dict.fromkeys(last if state is UNSEEN else state for state in states)
    shown.pop(UNSEEN, None)
    return Stuck(key, window.own.operation, _concurrent(window), before.order, tuple(shown), certain)


def _concurrent(window: Window) -> tuple[Operation, ...]:
    steps = [step.operation for step in (*window.pures, *window.movers) if step is not window.own]
    doubtful = [member for each, called in window.doubtful for _, member in each.members[:called]]
    return tuple(sorted([*steps, *doubtful], key=lambda operation: operation.call))


# The picture -------------------------------------------------------------------------------------

LABEL_MAX: Final = 28
SHOWN_BEFORE: Final = 4
SHOWN_STATES: Final = 8
_SILENT: Final = ("acquire", "release", "write", "put", "append", "add", "remove")
"""Operations whose result is not shown."""


def draw(stuck: Stuck, before: int = SHOWN_BEFORE) -> str:
    """Return as text the operations around the point where the order ends, a line for each process.

    An interval reaches from call to return (`>`: it never returned). Calls and returns stand in the order in
    which they happened, not to scale. What cannot be put in order is drawn with `#`, what is concurrent to it
    with `=`, and the last `before` operations that could be, with `-`.
    """
    near = (*stuck.concurrent, stuck.operation)
    past = [operation for operation in stuck.prefix if operation not in near]
    shown = sorted([*past[max(len(past) - before, 0) :], *near], key=lambda operation: operation.call)
    own, key = stuck.operation, "" if stuck.key is None else f"key {_value(stuck.key)}: "
    end = "never" if own.end is None else own.end
    told = f"process {own.process}, {_label(own, 0)} ({own.call} to {end})"
    lines = [f"{key}no order explains: {told}", *_lanes(shown, stuck)]
    lines.append(f"before it the object may hold: {_states(stuck.states)}")
    if stuck.prefix:
        tail = stuck.prefix[max(len(stuck.prefix) - before, 0) :]
        skipped = len(stuck.prefix) - len(tail)
        order = [f"{skipped} before", *map(_label, tail)] if skipped else [*map(_label, tail)]
        lines.append(f"last of the longest order: {', '.join(order)}")
    return "\n".join(lines) + "\n"


def _label(operation: Operation, limit: int = LABEL_MAX) -> str:
    """Return the operation in short, as `write 4`, `cas 1 2 -> false` or `read -> ?`; limit 0: in full."""
    argument = operation.argument
    parts = argument if isinstance(argument, list | tuple) else () if argument is None else (argument,)
    text = " ".join([operation.f, *map(_value, parts)])
    if operation.status != "ok":
        text += " -> ?"
    elif operation.f not in _SILENT and (operation.result is not None or not parts):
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


def _lanes(shown: Sequence[Operation], stuck: Stuck) -> list[str]:
    columns = _columns(shown)
    width = max(columns.values(), default=0) + 2
    names = {operation.process: f"process {operation.process}" for operation in shown}
    margin = max(map(len, names.values()), default=0)
    lanes: list[str] = []
    for process, name in names.items():
        rows: list[str] = []  # more than one if operations of the process overlap
        for operation in (each for each in shown if each.process == process):
            start = columns[operation.call, False]
            end = width if operation.end is None else columns[operation.end, True]
            row = next((index for index, text in enumerate(rows) if len(text) <= start), len(rows))
            if row == len(rows):
                rows.append("")
            rows[row] = rows[row].ljust(start) + _interval(operation, end - start, stuck)
        lanes += [f"{'' if index else name:<{margin}}  {row}" for index, row in enumerate(rows)]
    return lanes


def _interval(operation: Operation, length: int, stuck: Stuck) -> str:
    stroke = "#" if operation is stuck.operation else "=" if operation in stuck.concurrent else "-"
    end = ">" if operation.end is None else "|"
    return "|" + f" {_label(operation)} ".center(length - 1, stroke) + end


def _columns(shown: Sequence[Operation]) -> dict[tuple[int, bool], int]:
    """Return the column of each instant, calls and returns apart, so that every label has room."""
    calls = [(operation.call, False, operation) for operation in shown]
    ends = [(operation.end, True, operation) for operation in shown if operation.end is not None]
    columns: dict[tuple[int, bool], int] = {}
    column = -1
    for at, is_return, operation in sorted([*calls, *ends], key=lambda event: event[:2]):
        column += (at, is_return) not in columns
        if is_return:
            column = max(column, columns[operation.call, False] + len(_label(operation)) + 5)
        columns[at, is_return] = column
    opened = [columns[each.call, False] + len(_label(each)) + 5 for each in shown if each.end is None]
    if opened:
        columns[-1, False] = max(column, *opened)  # no operation has this instant: it is the right margin
    return columns
