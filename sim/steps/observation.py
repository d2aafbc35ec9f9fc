"""What a protocol does not declare, but shows when it runs with its default settings and without faults."""

from collections import Counter, defaultdict
from collections.abc import Mapping
from contextlib import suppress
from typing import NamedTuple

from protocols.api import SECOND, NodeId, ProtocolSpec, find_main_timer
from sim.cluster.end_of_run import longest_timer
from sim.errors import AdapterError, UserError
from sim.interface import call_cache
from sim.kernel.watchdog import EndlessLoop, watch_for_loops
from sim.steps.execution import EFFECTS, Execution, Setup
from sim.steps.fair_run import DEADLINE, FairRun, Undecided
from sim.steps.file import takes_steps

HOUSEKEEPING_FACTOR = 20
"""A timer has nothing to do with elections if it is never touched, and this much longer than all that are."""
IDLE_TICKS = 3
"""A timer is a tick if it fires so often in a row without an effect, and then makes a contender act."""
TINY_NS = 100_000
TINY_FACTOR = 1000
TINY_FIRINGS = 100
"""A timer is in the wrong unit if it keeps firing, although it is below `TINY_NS`, and `TINY_FACTOR` times
shorter than the longest setting."""


class TinyTimer(UserError):
    """A protocol sets a timer in seconds or milliseconds, so that hardly any simulated time can pass."""


class ObservedBehaviour(NamedTuple):
    """The result of `observe`.

    Attributes:
        constant_ns: The longest timer, rounded, if it is far longer than any setting and no setting is
            declared as the lease or election timeout. Otherwise 0.
        housekeeping: The names of timers that do not count, such as that of an hourly clean-up.
        has_terms: False if the protocol leads without giving a term.
        ticks: The names of the timers whose firings a contender counts until a timeout, as in etcd's Raft.
    """

    constant_ns: int = 0
    housekeeping: frozenset[str] = frozenset()
    has_terms: bool = True
    ticks: frozenset[str] = frozenset()


_outside_calls: dict[object, list[tuple[ProtocolSpec, ObservedBehaviour]]] = {}
"""Takes the place of `call_cache` for code that drives the engine without a public function."""


def observe(spec: ProtocolSpec) -> ObservedBehaviour:
    """Return what a protocol shows without faults. It is run once in each call of a public function."""
    # A spec stays the same when its code is patched or edited, so one test must not reuse another's result.
    cache = call_cache.get({} if spec.has_adapter else _outside_calls)
    # The results are kept in a list, because a spec need not be hashable.
    earlier: list[tuple[ProtocolSpec, ObservedBehaviour]] = cache.setdefault(observe, [])
    for known, observed in reversed(earlier):
        if known is spec:
            return observed
    observed = _observe(spec) if takes_steps(spec) else ObservedBehaviour()
    earlier.append((spec, observed))
    return observed


def find_longest_timer(spec: ProtocolSpec, parameters: object) -> int:
    """Return the longest timer of a protocol in nanoseconds, whether it is a setting or a constant."""
    return max(longest_timer(parameters), observe(spec).constant_ns) or max(spec.times_ns)


def _observe(spec: ProtocolSpec) -> ObservedBehaviour:
    defaults = spec.parameters()
    execution = Execution(Setup(spec, defaults))
    untouched: set[str] = set()
    declared_ns = longest_timer(defaults)
    ticks = _watch_ticks(execution)
    _refuse_tiny_timers(execution, declared_ns)
    try:
        with watch_for_loops(lambda: execution.events):
            execution.start()
            run = FairRun(execution, list(execution.machines), 60 * SECOND)
            early = _watch_leader(run, execution, 100)
            late = _watch_leader(run, execution, 1500)
            if run.leaders:  # a timer that has the same deadline both times was not touched in between
                untouched = {name for name, _ in early & late}
    except TinyTimer:
        raise
    except AdapterError:  # it says nothing about the protocol, and must not be remembered
        raise
    except Exception, EndlessLoop, SystemExit:
        pass  # the first test case meets this bug again, and reports it

    timers = execution.longest_timers
    housekeeping = _find_housekeeping(timers, untouched, declared_ns)
    longest_ns = max((ns for name, ns in timers.items() if name not in housekeeping), default=0)
    constant_ns = 0
    if not find_main_timer(defaults) and longest_ns > 2 * declared_ns:
        constant_ns = int(float(f"{longest_ns:.1g}"))  # rounded to one significant digit
    has_terms = not execution.world.terms.invented
    return ObservedBehaviour(constant_ns, housekeeping, has_terms, frozenset(ticks))


def _find_housekeeping(timers: Mapping[str, int], untouched: set[str], declared_ns: int) -> frozenset[str]:
    """Return the untouched timers that are far longer than all other timers and all settings."""
    touched_ns = [ns for name, ns in timers.items() if name not in untouched]
    threshold_ns = HOUSEKEEPING_FACTOR * max([declared_ns, *touched_ns])
    return frozenset(name for name in untouched if timers[name] > threshold_ns)


def _refuse_tiny_timers(execution: Execution, declared_ns: int) -> None:
    """Have the execution raise `TinyTimer` once it is clear that a timer is not in nanoseconds."""
    limit_ns = min(TINY_NS, (declared_ns or SECOND) // TINY_FACTOR)
    firings: Counter[str] = Counter()

    def on_fired(node: NodeId, name: str) -> None:
        firings[name] += 1
        longest_ns = execution.longest_timers[name]
        if 0 < longest_ns < limit_ns and firings[name] > TINY_FIRINGS:
            raise TinyTimer(
                f"the timer {name!r} keeps firing after at most {longest_ns} ns; timers are set in "
                f"nanoseconds, so write `{longest_ns} * SECOND` or `{longest_ns} * MS`"
            )

    execution.world.listen("fired", on_fired)


def _watch_ticks(execution: Execution) -> set[str]:
    """Return a set to which the execution will add the names of its ticks."""
    ticks: set[str] = set()
    fired: defaultdict[NodeId, list[str]] = defaultdict(list)  # since a node last acted or got a message

    def on_effect(node: NodeId, *values: object) -> None:
        names = fired.pop(node, [])
        if names and names.count(names[-1]) > IDLE_TICKS and node in execution.world.group.contenders:
            ticks.add(names[-1])

    execution.world.listen("fired", lambda node, name: fired[node].append(name))
    execution.world.listen("received", lambda node, sent: fired[node].clear())
    for kind in EFFECTS:
        execution.world.listen(kind, on_effect)
    return ticks


def _watch_leader(run: FairRun, execution: Execution, events: int) -> set[tuple[str, int]]:
    """Run until a leader has lasted for some events. Return the name and the deadline of each timer."""
    with suppress(Undecided):
        run.run(DEADLINE, events)
    return {timer for machine in execution.machines.values() for timer in machine.due.items()}
