"""A depth-first search for a linearization, with memoization of failed configurations.

A *configuration* is the set of operations linearized so far and the resulting state (Lowe). It alone
determines whether the linearization can be completed, so a configuration that failed is never explored again.
The following optimizations prune the search without losing any linearization. `windows` defines their terms.

- Operations are linearized only when the next return requires it (Lowe's "just-in-time linearization"). The
  furthest return reached is therefore the end of the longest linearizable prefix.
- A pure operation that is legal in the current state is linearized immediately.
- A configuration is pruned if a failed one dominates it: one that used a subset of its indeterminate
  operations and had a subset of its writes still to take visible effect.
- A configuration is pruned if no remaining operation can produce the next state that is observed.
- Only some of the candidate operations are tried (see `Moves`).

In highly concurrent histories the search time is heavy-tailed, because one early wrong choice can dominate
it. The search therefore restarts with different choices and a doubled limit (Gomes, Selman and Kautz,
"Boosting combinatorial search through randomization", AAAI 1998). The abandoned attempts together cost less
than the limit of the last one.

Source: Wing and Gong, "Testing and verifying concurrent objects" (JPDC 1993); Lowe, "Testing for
linearizability" (Concurrency and Computation 2017).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from analysis.linearizability.history import (
    ILLEGAL,
    UNOBSERVED,
    Add,
    Append,
    Differ,
    Effect,
    Holds,
    Observe,
    Operation,
    State,
    Swap,
    Write,
    apply,
)
from analysis.linearizability.windows import Routes, StateAbstraction, Step, Window, Windows

# Limits ------------------------------------------------------------------------------------------


class OutOfBudget(Exception):
    """The search exceeded its budget. `reason` is "time" or "memory"."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason


@dataclass(frozen=True, slots=True)
class Budget:
    """The resource limits of one check.

    Attributes:
        configurations: The maximum number of configurations in memory at once. Each takes about 300 bytes.
        seconds: The time limit, or None for no limit. It applies only if `clock` is given.
        clock: A monotonic clock in seconds. The caller supplies it, so that `analysis` never reads real time.
    """

    configurations: int = 3_000_000
    seconds: float | None = None
    clock: Callable[[], float] | None = None


class BudgetMeter:
    """Tracks the use of a budget. The time limit starts when the meter is created."""

    __slots__ = ("_clock", "_deadline", "_limit", "configurations", "kept")

    def __init__(self, budget: Budget) -> None:
        self._clock = budget.clock if budget.seconds is not None else None
        self._limit = budget.configurations
        self._deadline = 0.0
        if self._clock is not None and budget.seconds is not None:
            self._deadline = self._clock() + budget.seconds
        self.configurations = 0  # over all searches
        self.kept = 0  # in the current search

    def restart(self) -> None:
        """Reset the memory count for a new search. The time limit keeps running."""
        self.kept = 0
        self.check_time()

    def keep(self) -> None:
        """Count one more stored configuration, or raise `OutOfBudget` if the limit is reached."""
        if self.kept >= self._limit:
            raise OutOfBudget("memory")
        self.kept += 1
        self.configurations += 1

    def check_time(self) -> None:
        """Raise `OutOfBudget` if the deadline has passed."""
        if self._clock is not None and self._clock() >= self._deadline:
            raise OutOfBudget("time")


# Moves -------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Configuration:
    """A node of the search tree.

    Attributes:
        index: The current window.
        done: The bits of the open operations that are already linearized.
        covered: The bits of the blind operations that may be placed just before the last write (see `Moves`).
        used: The bits of the indeterminate operations that are linearized.
        state: The number of the object's state in `Transitions`.
        taken: The operations linearized by the move that led here.
        is_write: Whether that move overwrote the whole state.
        overwritten: A covered operation that the move placed just before the last write.
    """

    index: int
    done: int
    covered: int
    used: int
    state: int
    taken: tuple[Operation, ...] = ()
    is_write: bool = False
    overwritten: Operation | None = None


class WindowProfile:
    """Cached facts about a window: the kinds of its effects, and which operations observe each state."""

    __slots__ = ("_differs", "_indeterminate_readers", "_readers", "additions", "registers", "writes")

    def __init__(self, window: Window) -> None:
        effects = [
            *(step.effect for step in window.mutators),
            *(group.effect for group, _ in window.indeterminate),
        ]
        self.registers = all(isinstance(effect, Write | Swap) for effect in effects)
        self.writes = any(isinstance(effect, Write) for effect in effects)
        self.additions = bool(effects) and all(isinstance(effect, Add) for effect in effects)
        self._readers: dict[State, int] = {}
        self._indeterminate_readers: dict[State, int] = {}
        self._differs: list[tuple[int, State]] = []
        for step in (*window.observers, *window.mutators):
            effect = step.effect
            if isinstance(effect, Observe | Swap):
                seen = effect.value if isinstance(effect, Observe) else effect.old
                self._readers[seen] = self._readers.get(seen, 0) | step.bit
            elif isinstance(effect, Differ):
                self._differs.append((step.bit, effect.value))
        for group, called in window.indeterminate:
            if isinstance(group.effect, Swap):
                mask = sum(bit for bit, _ in group.members[:called])
                self._indeterminate_readers[group.effect.old] = (
                    self._indeterminate_readers.get(group.effect.old, 0) | mask
                )

    def is_observed(self, state: State, done: int, used: int) -> bool:
        """Return whether a remaining operation needs this state, or is a failed swap that is legal in it."""
        if self._readers.get(state, 0) & ~done or self._indeterminate_readers.get(state, 0) & ~used:
            return True
        return any(bit & ~done and state != value for bit, value in self._differs)


class Transitions:
    """A lazily built transition table, with states and effects represented by numbers."""

    def __init__(self, windows: Windows) -> None:
        self._effects = windows.distinct_effects
        self._abstraction = StateAbstraction(windows.distinct_effects)
        self._numbers: dict[State, int] = {}
        self.states: list[State] = []
        self.table: list[dict[int, int]] = []  # state -> effect id -> next state, or -1 if illegal
        self.initial = self._number(self._abstraction.of(windows.initial))

    def after(self, state: int, effect_id: int) -> int:
        """Return the state after the effect, or -1 if the effect is illegal in `state`."""
        row = self.table[state]
        after = row.get(effect_id)
        if after is None:
            result = apply(self._effects[effect_id], self.states[state])
            after = row[effect_id] = -1 if result is ILLEGAL else self._number(self._abstraction.of(result))
        return after

    def _number(self, state: State) -> int:
        number = self._numbers.setdefault(state, len(self.states))
        if number == len(self.states):
            self.states.append(state)
            self.table.append({})
        return number


class Moves:
    """Generates the successors of a configuration, omitting those that no linearization needs.

    Every linearization has a normal form in which each operation happens as late as possible and unobserved
    effects are left out. Only linearizations in that form are explored:

    - A write that is immediately overwritten is unobservable, so it need not be placed explicitly. After a
      write, each blind operation that was already called is *covered*: it may be placed just before that
      write. It may also still take effect later.
    - An operation that need not return in this window is linearized here only if another operation of the
      window observes it immediately afterwards. Otherwise it can be postponed.
    - Adds to a set commute, so all adds that one read needs are linearized in a single move.
    """

    def __init__(self, windows: Sequence[Window], transitions: Transitions) -> None:
        self._windows = windows
        self._after = transitions.after
        self._states = transitions.states
        self._profiles: dict[int, WindowProfile] = {}

    def from_(self, config: Configuration) -> Iterator[Configuration]:
        """Yield the successors: each linearizes one operation, or all adds that one read of a set needs."""
        window = self._windows[config.index]
        profile = self._profiles.get(config.index)
        if profile is None:
            profile = self._profiles[config.index] = WindowProfile(window)
        returning = window.returning
        if returning.optional or config.covered & returning.bit:
            covered = config.covered & ~returning.bit
            overwritten = None if returning.optional else returning.operation
            yield Configuration(
                config.index + 1, config.done, covered, config.used, config.state, overwritten=overwritten
            )
        if profile.additions:
            yield from self._additions(config, window)
        else:
            tried: set[tuple[int, bool]] = set()
            yield from self._steps(config, window, profile, tried)
            yield from self._indeterminate(config, window, profile, tried)

    def _steps(
        self, config: Configuration, window: Window, profile: WindowProfile, tried: set[tuple[int, bool]]
    ) -> Iterator[Configuration]:
        """Yield a successor for each useful open mutator, in the order of their returns."""
        for step in window.mutators:
            if config.done & step.bit:
                continue
            free = step.optional or bool(config.covered & step.bit)
            after = self._after(config.state, step.effect_id)
            # A mandatory and an optional operation are not interchangeable, even with equal effects.
            if after < 0 or (step.effect_id, free) in tried:
                continue
            tried.add((step.effect_id, free))
            # A mandatory swap may need the current state, which a write is about to destroy.
            needs_this_state = profile.writes and not free and isinstance(step.effect, Swap)
            if (
                step is window.returning
                or needs_this_state
                or self._is_observable(config, step.effect, after, profile)
            ):
                yield _with_step(config, window, step, after)

    def _indeterminate(
        self, config: Configuration, window: Window, profile: WindowProfile, tried: set[tuple[int, bool]]
    ) -> Iterator[Configuration]:
        for group, called in window.indeterminate:
            effect_id = group.effect_id
            # An operation with the same effect and an earlier deadline was already tried.
            if (effect_id, False) in tried or (effect_id, True) in tried:
                continue
            count = (config.used & group.mask).bit_count()
            after = self._after(config.state, effect_id) if count < called else -1
            if after < 0 or after == config.state:
                continue
            if self._is_observable(config, group.effect, after, profile):
                bit, operation = group.members[count]
                covered = config.covered | _covered_by(group.effect, window, config.done)
                is_write = isinstance(group.effect, Write)
                yield Configuration(
                    config.index, config.done, covered, config.used | bit, after, (operation,), is_write
                )

    def _is_observable(
        self, config: Configuration, effect: Effect, after: int, profile: WindowProfile
    ) -> bool:
        """Return whether an operation of this window may observe the result of the effect."""
        state = self._states[after]
        if isinstance(effect, Append):
            # An unobserved append can be postponed until it is overwritten or must return.
            return state is not UNOBSERVED
        return not profile.registers or profile.is_observed(state, config.done, config.used)

    def _additions(self, config: Configuration, window: Window) -> Iterator[Configuration]:
        returning = window.returning
        if not returning.pure:
            after = self._after(config.state, returning.effect_id)
            yield _with_step(config, window, returning, after)
            if after == config.state:
                return
        providers = _providers(config, window)
        for missing in dict.fromkeys(_missing_elements(config, window, self._states[config.state])):
            if missing <= providers.keys():
                yield self._add(config, [providers[element] for element in providers if element in missing])

    def _add(self, config: Configuration, chosen: Sequence[Provider]) -> Configuration:
        done, used, state = config.done, config.used, config.state
        for provider in chosen:
            done |= provider.done
            used |= provider.used
            state = self._after(state, provider.effect_id)
        taken = tuple(provider.operation for provider in chosen)
        return Configuration(config.index, done, config.covered, used, state, taken)


@dataclass(frozen=True, slots=True)
class Provider:
    """An operation that can add an element to a set, with the bit that it sets in `done` or in `used`."""

    effect_id: int
    operation: Operation
    done: int = 0
    used: int = 0


def _with_step(config: Configuration, window: Window, step: Step, after: int) -> Configuration:
    done = config.done | step.bit
    covered = (config.covered | _covered_by(step.effect, window, done)) & ~step.bit
    is_write = isinstance(step.effect, Write)
    return Configuration(config.index, done, covered, config.used, after, (step.operation,), is_write)


def _covered_by(effect: Effect, window: Window, done: int) -> int:
    return window.blind & ~done if isinstance(effect, Write) else 0


def _missing_elements(config: Configuration, window: Window, state: Any) -> Iterator[frozenset[State]]:
    """Yield, for each remaining read, the elements that must be added to make it legal."""
    for step in window.observers:
        effect = step.effect
        if config.done & step.bit:
            continue
        if isinstance(effect, Holds) and effect.present:
            yield frozenset((effect.element,))
        elif isinstance(effect, Observe) and isinstance(effect.value, frozenset) and state < effect.value:
            yield effect.value - state


def _providers(config: Configuration, window: Window) -> dict[State, Provider]:
    """Return an operation that can add each element, preferring mandatory operations to optional ones."""
    providers: dict[State, Provider] = {}
    for step in sorted(window.mutators, key=lambda step: step.optional):
        if not config.done & step.bit and isinstance(step.effect, Add):
            providers.setdefault(step.effect.element, Provider(step.effect_id, step.operation, done=step.bit))
    for group, called in window.indeterminate:
        count = (config.used & group.mask).bit_count()
        if count < called and isinstance(group.effect, Add):
            bit, operation = group.members[count]
            providers.setdefault(group.effect.element, Provider(group.effect_id, operation, used=bit))
    return providers


# The search --------------------------------------------------------------------------------------

TIME_CHECK_MASK: Final = 0x7F
"""The clock is read once every `TIME_CHECK_MASK + 1` configurations."""
FIRST_ATTEMPT: Final = 4000
"""The number of configurations after which the search first restarts. It doubles with each restart."""
_WORD: Final = (1 << 64) - 1
_THREE_TENTHS: Final = int(0.3 * (1 << 64))


@dataclass(frozen=True, slots=True)
class SearchResult:
    """The outcome of a search.

    Attributes:
        ok: Whether the search reached its goal.
        reached: The number of returns that could be linearized.
        order: If `ok`, a linearization up to the goal. Otherwise empty.
        states: If `ok`, the final state. Otherwise all states seen in the furthest window, in order of
            discovery.
        pruned: Whether configurations were pruned by looking ahead to later windows.
    """

    ok: bool
    reached: int
    order: tuple[Operation, ...] = ()
    states: tuple[State, ...] = ()
    pruned: bool = False


@dataclass(slots=True)
class _Frame:
    """A stack frame: a configuration, the pure operations linearized on entry, and the untried moves."""

    config: Configuration
    seen: list[Operation] = field(default_factory=list)
    moves: list[Configuration] = field(default_factory=list)


class Search:
    """Searches for a linearization of one object's history."""

    def __init__(self, windows: Windows, meter: BudgetMeter) -> None:
        self._windows = windows.windows
        self._routes = Routes(windows.windows)
        self._meter = meter
        transitions = Transitions(windows)
        self._after = transitions.after
        self._states = transitions.states
        self._table = transitions.table
        self._initial = transitions.initial
        self._moves = Moves(self._windows, transitions)
        self._goal = 0
        self._attempt = 0
        self._reached = -1
        self._reached_in: dict[int, None] = {}  # the states, in order
        self._pruned = False
        self._failed: dict[tuple[int, int, int], int | list[int]] = {}

    def run(self, goal: int | None = None) -> SearchResult:
        """Search for a linearization of the first `goal` returns, or of all returns if `goal` is None.

        Operations that return later may or may not be included.

        Raises:
            OutOfBudget: The budget ran out before the search finished.
        """
        self._goal = len(self._windows) if goal is None else goal
        self._attempt = 0
        while (result := self._attempt_search(FIRST_ATTEMPT << self._attempt)) is None:
            self._attempt += 1
        return result

    def _attempt_search(self, limit: int) -> SearchResult | None:
        """Search from the start. Return None if that takes more than `limit` configurations."""
        self._reached = -1
        self._pruned = False
        self._failed = {}
        self._meter.restart()
        frames: list[_Frame] = []
        config: Configuration | None = Configuration(0, 0, 0, 0, self._initial)
        while config is not None:
            frames.append(self._enter(config))
            if self._reached == self._goal:
                return SearchResult(True, self._goal, _order(frames), (self._states[config.state],))
            if self._meter.kept > limit:
                return None
            config = _next(frames)
        states = tuple(self._states[number] for number in self._reached_in)
        return SearchResult(False, self._reached, states=states, pruned=self._pruned)

    def _should_swap_moves(self) -> bool:
        """Return whether to try the second move first: never before a restart, then 30 % of the time.

        The choice uses multiplicative hashing (Knuth, TAOCP 3, §6.4), so that the search is deterministic.
        """
        mixed = (self._meter.kept * 0x9E3779B97F4A7C15 + self._attempt * 0xD1B54A32D192ED03) & _WORD
        return self._attempt > 0 and (mixed * 0x94D049BB133111EB & _WORD) < _THREE_TENTHS

    def _enter(self, config: Configuration) -> _Frame:
        """Return the stack frame for a configuration. It has no moves if it is known to fail."""
        frame = _Frame(config)
        config = self._settle(config, frame.seen)
        self._record_progress(config)
        if config.index < self._goal and not self._is_dead_end(config) and self._is_new(config):
            frame.moves = [*self._moves.from_(config)]
            frame.moves.reverse()
            if len(frame.moves) > 1 and self._should_swap_moves():
                frame.moves[-2:] = reversed(frame.moves[-2:])
        return frame

    def _settle(self, config: Configuration, seen: list[Operation]) -> Configuration:
        """Linearize all legal pure operations, and advance past the returns that are now linearized."""
        index, done, covered, state = config.index, config.done, config.covered, config.state
        row = self._table[state]
        while index < self._goal:
            window = self._windows[index]
            for step in window.observers:
                if not done & step.bit:
                    after = row.get(step.effect_id)
                    if after is None:
                        after = self._after(state, step.effect_id)
                    if after >= 0:
                        done |= step.bit
                        seen.append(step.operation)
            returning = window.returning.bit
            if not done & returning:
                break
            done ^= returning
            covered &= ~returning
            index += 1
        return Configuration(index, done, covered, config.used, state)

    def _record_progress(self, config: Configuration) -> None:
        if config.index > self._reached:
            self._reached = config.index
            self._reached_in.clear()
        if config.index == self._reached:
            self._reached_in[config.state] = None

    def _is_dead_end(self, config: Configuration) -> bool:
        route = self._routes.next(config.index, config.done, self._goal)
        if route is None or route.is_open(self._states[config.state], config.done, config.used):
            return False
        self._pruned |= route.index > config.index
        return True

    def _is_new(self, config: Configuration) -> bool:
        """Record the configuration and return True, unless a recorded one dominates it."""
        key = (config.index, config.done, config.state)
        # A subset of these bits dominates: indeterminate operations used, and writes not yet covered.
        spent = config.used | (self._windows[config.index].blind & ~config.done & ~config.covered)
        known = self._failed.get(key)
        if known is None:
            self._failed[key] = spent
        elif isinstance(known, int):
            if known & spent == known:
                return False
            self._failed[key] = [known, spent]
        else:
            for earlier in known:
                if earlier & spent == earlier:
                    return False
            known.append(spent)
        self._meter.keep()
        if not self._meter.kept & TIME_CHECK_MASK:
            self._meter.check_time()
        return True


def _next(frames: list[_Frame]) -> Configuration | None:
    """Backtrack to the last frame with an untried move and return that move, or None if there is none."""
    while frames and not frames[-1].moves:
        frames.pop()
    return frames[-1].moves.pop() if frames else None


def _order(frames: list[_Frame]) -> tuple[Operation, ...]:
    order: list[Operation] = []
    last_write = 0
    for frame in frames:
        if frame.config.overwritten is not None:
            order.insert(last_write, frame.config.overwritten)
            last_write += 1
        if frame.config.is_write:
            last_write = len(order)
        order += frame.config.taken
        order += frame.seen
    return tuple(order)
