"""Preprocesses the history of one object into *windows*: the candidate operations before each return.

Lowe's algorithm keeps calls and returns in a linked list and unlinks the operations that it linearizes. The
candidates for the next step are the calls before the first remaining return. They depend only on that return,
so this module lists them once per return, and a configuration refers to the return by its index. An
operation's bit is reused after it returns, so bitsets grow with the concurrency and not with the length of
the history.

An operation is *open* between its call and its return. It is *pure* if it never changes the state, *blind* if
it is legal in every state, and *indeterminate* if it may take effect at any time after its call, or never.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from heapq import heappop, heappush
from itertools import accumulate
from typing import Final

from analysis.linearizability.history import (
    BLIND,
    ILLEGAL,
    UNOBSERVED,
    Append,
    Conventions,
    Differ,
    Effect,
    Model,
    Observe,
    Operation,
    State,
    Swap,
    Write,
    apply,
    can_grow_into,
    is_pure,
    leads_to,
    needed_state,
)


@dataclass(frozen=True, slots=True)
class Step:
    """An operation that can only take effect before it returns. Equal effects have the same `effect_id`."""

    operation: Operation
    effect: Effect
    effect_id: int
    bit: int
    end: int
    optional: bool  # it may also have no effect
    pure: bool  # it never changes a state


@dataclass(slots=True)
class IndeterminateGroup:
    """The indeterminate operations that share one effect.

    They are interchangeable, so the search always uses the earliest unused call, which rules out no other
    choice.
    """

    effect: Effect
    effect_id: int
    mask: int = 0  # the bits of all members
    members: list[tuple[int, Operation]] = field(default_factory=list)  # bits, in order of call


@dataclass(frozen=True, slots=True)
class Window:
    """The candidates for linearization while `returning` is the next operation to return.

    Attributes:
        returning: The operation whose return ends the window.
        observers: The open operations that are pure.
        mutators: The open operations that may change the state.
        indeterminate: Each group of indeterminate operations, with the number of its members called so far.
        wanted: The only state in which `returning` is legal, or `ILLEGAL` if it needs no particular state.
        blind: The bits of the blind mutators.
        entered: The effects of the operations called since the previous window.
    """

    returning: Step
    observers: tuple[Step, ...]
    mutators: tuple[Step, ...]
    indeterminate: tuple[tuple[IndeterminateGroup, int], ...]
    wanted: State
    blind: int
    entered: tuple[Effect, ...]


@dataclass(frozen=True, slots=True)
class Windows:
    """The history of one object as one window per return. `distinct_effects` is indexed by effect id."""

    initial: State
    distinct_effects: tuple[Effect, ...]
    windows: tuple[Window, ...]
    model: Model
    conventions: Conventions

    def replay(self, order: Sequence[Operation]) -> State:
        """Return the state after applying the operations in order, or `ILLEGAL` if one of them is illegal."""
        state = self.initial
        for operation in order:
            effect = self.model.effect(operation, self.conventions)
            if effect is not None and state is not ILLEGAL:
                state = apply(effect, state)
        return state


def windows_of(
    operations: Sequence[Operation], model: Model, initial: object, conventions: Conventions
) -> Windows:
    """Build the windows of one object's operations.

    Intervals are closed, so a call at the same instant as a return is concurrent with it.

    Raises:
        HistoryError: An operation is not valid for the model, or returns before its call.
    """
    sweep = _Sweep(conventions.unknown == "interval")
    for operation in operations:
        effect = model.effect(operation, conventions)
        if effect is not None:
            sweep.add(operation, effect)
    windows = tuple(sweep.windows())
    state = model.start(initial, conventions)
    return Windows(state, tuple(sweep.distinct_effects), windows, model, conventions)


class _Sweep:
    """Builds windows by sweeping over calls and returns in chronological order."""

    def __init__(self, unknown_ends: bool) -> None:
        self._unknown_ends = unknown_ends
        self.distinct_effects: dict[Effect, int] = {}
        self._events: list[tuple[int, bool, int]] = []  # time, is_return, operation number
        self._operations: list[tuple[Operation, Effect]] = []
        self._called: dict[int, Step] = {}  # the open operations
        self._indeterminate: dict[int, IndeterminateGroup] = {}
        self._entered: list[Effect] = []
        self._free: list[int] = []
        self._bits = 0  # bits allocated so far; those of indeterminate operations are never reused

    def add(self, operation: Operation, effect: Effect) -> None:
        """Add the call and the return of an operation."""
        if is_pure(effect) and operation.status != "ok":
            return  # A pure operation without a result constrains nothing.
        number = len(self._operations)
        self._operations.append((operation, effect))
        self._events.append((operation.call, False, number))
        ends = operation.status == "ok" or (operation.status == "unknown" and self._unknown_ends)
        if ends and operation.end is not None:
            self._events.append((operation.end, True, number))

    def windows(self) -> Iterator[Window]:
        """Yield a window for each return."""
        ends = {number: at for at, is_return, number in self._events if is_return}
        for _, is_return, number in sorted(self._events):
            if is_return:
                yield self._window(self._called[number])
                heappush(self._free, self._called.pop(number).bit)
            elif number in ends:
                self._call(number, ends[number])
            else:
                self._call_indeterminate(*self._operations[number])

    def _effect_id(self, effect: Effect) -> int:
        return self.distinct_effects.setdefault(effect, len(self.distinct_effects))

    def _bit(self) -> int:
        self._bits += 1
        return 1 << (self._bits - 1)

    def _call(self, number: int, end: int) -> None:
        operation, effect = self._operations[number]
        bit = heappop(self._free) if self._free else self._bit()
        optional = operation.status != "ok"
        self._called[number] = Step(
            operation, effect, self._effect_id(effect), bit, end, optional, is_pure(effect)
        )
        self._entered.append(effect)

    def _call_indeterminate(self, operation: Operation, effect: Effect) -> None:
        effect_id = self._effect_id(effect)
        group = self._indeterminate.setdefault(effect_id, IndeterminateGroup(effect, effect_id))
        bit = self._bit()
        group.mask |= bit
        group.members.append((bit, operation))
        self._entered.append(effect)

    def _window(self, returning: Step) -> Window:
        # Operations that return at the same instant are sorted in the order of their windows.
        steps = [step for _, step in sorted(self._called.items(), key=lambda item: (item[1].end, item[0]))]
        entered = tuple(self._entered)
        self._entered.clear()
        return Window(
            returning,
            observers=tuple(step for step in steps if step.pure),
            mutators=tuple(step for step in steps if not step.pure),
            indeterminate=tuple((group, len(group.members)) for group in self._indeterminate.values()),
            wanted=ILLEGAL if returning.optional else needed_state(returning.effect),
            blind=sum(step.bit for step in steps if isinstance(step.effect, BLIND)),
            entered=entered,
        )


# State abstraction -------------------------------------------------------------------------------


class StateAbstraction:
    """Merges the states that no operation distinguishes, so that the search explores them only once.

    A register value is distinguished if an operation compares against it. A string is distinguished if it is
    a prefix of an observed string, because appending cannot make any other string match. Sets are never
    merged.
    """

    def __init__(self, distinct_effects: Sequence[Effect]) -> None:
        self._strings = any(isinstance(effect, Append) for effect in distinct_effects)
        self._values = all(
            isinstance(effect, Write | Swap | Append | Observe | Differ) for effect in distinct_effects
        )
        named = [
            *map(needed_state, distinct_effects),
            *(effect.value for effect in distinct_effects if isinstance(effect, Differ)),
        ]
        self._named = {value for value in named if value is not ILLEGAL}
        self._texts = sorted(value for value in self._named if isinstance(value, str))

    def of(self, state: State) -> State:
        """Return `state`, or `UNOBSERVED` if no operation distinguishes it."""
        return state if not self._values or self._matters(state) else UNOBSERVED

    def _matters(self, state: State) -> bool:
        if not self._strings or not isinstance(state, str):
            return state in self._named
        index = bisect_left(self._texts, state)
        return index < len(self._texts) and self._texts[index].startswith(state)


# Looking ahead -----------------------------------------------------------------------------------

DISTANCE_MAX: Final = 500
"""The maximum number of windows that the search looks ahead."""


@dataclass(frozen=True, slots=True)
class Route:
    """The ways to reach the state that a later operation needs, as seen from an earlier window.

    Attributes:
        index: The window in which that operation returns.
        bit: Its bit if it is already open in the earlier window, and otherwise 0.
        wanted: The state that it needs.
        steps: The bits of the open operations that can produce that state, other than by appending or adding.
        indeterminate: The same for indeterminate operations.
        later: Whether an operation that can produce the state is called between the two windows.
    """

    index: int
    bit: int
    wanted: State
    steps: int
    indeterminate: int
    later: bool

    def is_open(self, state: State, done: int, used: int) -> bool:
        """Return whether the wanted state may still be reachable from this configuration."""
        return bool(
            self.later
            or self.steps & ~done
            or self.indeterminate & ~used
            or can_grow_into(state, self.wanted)
        )


class Routes:
    """A cache of the routes from each window to the next operations that need a particular state."""

    def __init__(self, windows: Sequence[Window]) -> None:
        self._windows = windows
        self._known: dict[tuple[int, int], Route] = {}
        following = len(windows)
        indices = [following]
        for index in range(len(windows) - 1, -1, -1):
            following = index if windows[index].wanted is not ILLEGAL else following
            indices.append(following)
        self._next = indices[::-1]  # for each window, the next one that has a wanted state

    def next(self, index: int, done: int, goal: int) -> Route | None:
        """Return the route to the next such operation that is not done, or None if none is in range.

        The range ends before window `goal`, and after `DISTANCE_MAX` windows.
        """
        ahead = self._next[index]
        while ahead < goal and ahead - index <= DISTANCE_MAX:
            route = self._known.get((index, ahead))
            if route is None:
                route = self._known[index, ahead] = self._route(index, ahead)
            if not route.bit & done:
                return route
            ahead = self._next[ahead + 1]
        return None

    def _route(self, index: int, ahead: int) -> Route:
        window, goal = self._windows[index], self._windows[ahead]
        wanted = goal.wanted
        called = window.observers if goal.returning.pure else window.mutators
        bit = next((step.bit for step in called if step is goal.returning), 0)
        steps = sum(step.bit for step in window.mutators if leads_to(step.effect, wanted))
        indeterminate = sum(
            bit
            for group, count in window.indeterminate
            if leads_to(group.effect, wanted)
            for bit, _ in group.members[:count]
        )
        between = self._windows[index + 1 : ahead + 1]
        later = any(leads_to(effect, wanted) for passed in between for effect in passed.entered)
        return Route(ahead, bit, wanted, steps, indeterminate, later)


# Violations that need no search ------------------------------------------------------------------

Span = tuple[Operation, float]
"""An operation that may have written a value, and its return time (infinite if it is indeterminate)."""


def first_impossible_read(windows: Windows) -> int | None:
    """Return the window of the first register read that no write can explain, or None.

    A value that is read must come from a write that was called before the read returned, with no other write
    certainly between the two. Almost every non-linearizable history violates this condition, and checking it
    takes near-linear time. The result is always None for objects other than registers.
    """
    steps = [window.returning for window in windows.windows]
    indeterminate = {
        group.effect_id: group for window in windows.windows for group, _ in window.indeterminate
    }
    effects = (*(step.effect for step in steps), *(group.effect for group in indeterminate.values()))
    if not all(isinstance(effect, Write | Observe | Swap | Differ) for effect in effects):
        return None
    spans: dict[State, list[Span]] = {}
    for step in steps:
        _may_write(spans, step.effect, (step.operation, step.end))
    for group in indeterminate.values():
        for _, operation in group.members:
            _may_write(spans, group.effect, (operation, math.inf))
    return _first_unexplained_read(steps, spans, windows.initial)


def _may_write(spans: dict[State, list[Span]], effect: Effect, span: Span) -> None:
    if isinstance(effect, Write | Swap):
        spans.setdefault(effect.value if isinstance(effect, Write) else effect.new, []).append(span)


def _first_unexplained_read(
    steps: Sequence[Step], spans: dict[State, list[Span]], initial: State
) -> int | None:
    certain_writes = [step for step in steps if not step.optional and isinstance(step.effect, Write | Swap)]
    certain = sorted((step.end, step.operation.call) for step in certain_writes)
    ends = [end for end, _ in certain]
    latest = list(accumulate((call for _, call in certain), max))
    for index, step in enumerate(steps):
        value = needed_state(step.effect)
        if value is ILLEGAL or step.optional:
            continue
        before = bisect_left(ends, step.operation.call)  # writes that returned before its call
        overwritten = latest[before - 1] if before else -math.inf
        reads_initial = initial == value and not before
        if not reads_initial and not _has_visible_write(spans.get(value, ()), step, overwritten):
            return index
    return None


def _has_visible_write(spans: Iterable[Span], reader: Step, overwritten: float) -> bool:
    """Return whether one of the writes was called before the read returned and may not be overwritten yet.

    A swap of a value for itself does not count as the source of its own read.
    """
    returning = reader.operation
    return any(
        write.call <= reader.end and end >= overwritten and write is not returning for write, end in spans
    )
