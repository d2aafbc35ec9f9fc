"""Runs a scenario until its first violation, within a budget of events. `fuzz` and `explain` use this."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any

from protocols.api import ProtocolSpec
from protocols.common.callbacks import NeverRuns
from sim.cluster.cluster import Cluster
from sim.errors import AdapterCrashed, UserError, is_our_module, list_user_places, place_of
from sim.kernel import run_limits
from sim.kernel.garbage_collection import quiet_collector
from sim.kernel.kernel import LAST_KEY, Livelock
from sim.kernel.recorder import Level
from sim.kernel.watchdog import KNOWN_S, EndlessLoop, watch_for_loops
from sim.run import build, execute, extract_run, topology_of
from sim.trace.records import kind_of
from sim.trace.run_data import Run

if TYPE_CHECKING:
    from sim.scenario import Scenario


EXCEPTION = "exception"
"""The property name under which an exception in the protocol's code is reported."""
OVERTIME = 3
"""Extra event budget, as a multiple of the normal one, if no leader exists after healing."""
KNOWN_LOOP = 3_000
"""Events at one instant that confirm a known busy loop. The normal limit takes seconds to reach."""


@dataclass(eq=False, slots=True)
class Attempt:
    """The outcome of `attempt`: a run that ends at its first violation or with its event budget."""

    run: Run
    error: str = ""  # the exception that ended it
    unguaranteed: frozenset[str] = frozenset()  # properties whose own assumptions were broken
    broken_assumption: str = ""  # how the run left the protocol's fault model, if it did
    ignored: tuple[str, ...] = ()  # properties whose violations did not end it
    event_counts: Counter[tuple[str, str]] = field(default_factory=Counter)  # by kind of event, and class
    is_livelock: bool = False  # whether the error is that of endless events at one instant


def attempt(
    scenario: Scenario,
    seed: int,
    steps: int,
    listen: Iterable[str] = (),
    trace: Level = "digest",
    loops: bool = False,
    until_ns: int | None = None,
    ignore: tuple[str, ...] = (),
    prepare: Callable[[Cluster], None] | None = None,
) -> Attempt:
    """Run a scenario until its first violation, within an event budget. The fuzzer uses this.

    Client operations are always recorded. An exception in the protocol ends the run and is returned in
    `Attempt.error`.

    Args:
        scenario: The scenario.
        seed: The seed of all random streams.
        steps: The event budget; see also `OVERTIME`.
        listen: The kinds of event to count in `Attempt.event_counts`.
        trace: How much to record.
        loops: Whether the protocol is known to have a busy loop; see `KNOWN_LOOP`.
        until_ns: A time at which the run ends. Unlike a shorter duration, it changes no random draw.
        ignore: The properties after whose violation the run continues.
        prepare: Called with the cluster before it starts. Hosted programs do not support this.
    """
    run = partial(
        _attempt, steps=steps, listen=listen, trace=trace, loops=loops, until_ns=until_ns, ignore=ignore
    )
    return execute(run, scenario, seed, prepare=prepare)


@quiet_collector()
def _attempt(
    scenario: Scenario,
    seed: int,
    steps: int,
    listen: Iterable[str],
    trace: Level,
    loops: bool,
    until_ns: int | None,
    ignore: tuple[str, ...],
    prepare: Callable[[Cluster], None] | None = None,
) -> Attempt:
    cluster = build(topology_of(scenario), seed, trace, digest=False)
    error = ""
    cluster.trace.details = []  # keeps operations without the cost of measuring message sizes
    cluster.ends_at_violation = lambda property: property not in ignore
    if loops:
        cluster.kernel.instant_max = KNOWN_LOOP
    event_counts = _count_events(cluster, listen)
    if until_ns is not None:
        cluster.kernel.call_at(until_ns, cluster.stop, "duration", key=LAST_KEY)
    if prepare is not None:
        prepare(cluster)
    is_livelock = False
    try:
        with watch_for_loops(cluster.kernel.progress):
            cluster.begin()
            cluster.limits.limit_totals(cluster.trace, scenario.duration_ns)
            _run_at_most(cluster, steps)
            cluster.finish()
    except NeverRuns as mistake:
        raise UserError(str(mistake)) from None
    except UserError:
        raise
    except (Exception, EndlessLoop, SystemExit) as raised:
        error = describe_error(raised, scenario.protocol.spec)
        is_livelock = isinstance(raised, Livelock)
        if isinstance(raised, EndlessLoop):
            cluster.limits.count_as(round(KNOWN_S * run_limits.EVENTS_PER_SECOND))
        cluster.record_totals("exception")
    unguaranteed = cluster.guarantees.list_unguaranteed()
    broken = cluster.guarantees.describe_broken()
    return Attempt(extract_run(cluster), error, unguaranteed, broken, ignore, event_counts, is_livelock)


def _count_events(cluster: Cluster, listen: Iterable[str]) -> Counter[tuple[str, str]]:
    """Return a counter that the events of these kinds will fill."""
    event_counts: Counter[tuple[str, str]] = Counter()

    def count_kind(kind: str) -> None:
        def note(node: str, *values: object) -> None:
            if node in cluster.roles:
                event_counts[kind, kind_of(type(values[0])) if kind in ("saving", "received") else ""] += 1

        cluster.trace.listen(kind, note)

    for kind in listen:
        count_kind(kind)
    return event_counts


def not_deterministic(protocol: str, seed: int) -> UserError:
    """Return the error for a run that a replay did not reproduce."""
    return UserError(
        f"{protocol} is not deterministic: the same seed ({seed}) gave different runs, so a failure cannot "
        "be replayed. The usual causes are the modules `random` and `time` (use `host.random` and "
        "`host.now()` instead), iteration over a set, and module or class state that survives from one run "
        "to the next"
    )


def attempt_twice(scenario: Scenario, seed: int, steps: int, **options: Any) -> Attempt:
    """Return the result of `attempt`. Raise `not_deterministic` if a second attempt has other records.

    Only their kinds and times are compared, because a message may contain the address of an object.
    """
    both = [attempt(scenario, seed, steps, **options) for _ in range(2)]
    first, second = map(_outline, both)
    if first != second:
        raise not_deterministic(scenario.protocol.name, seed)
    return both[0]


def _outline(outcome: Attempt) -> list[tuple[type, int]]:
    """Return the kinds and times of the records, except those that an endless loop may have repeated."""
    *records, last = outcome.run.records
    if outcome.error:
        records = [record for record in records if record.at_ns < last.at_ns]
    return [(type(record), record.at_ns) for record in (*records, last)]


def describe_error(error: BaseException, spec: ProtocolSpec) -> str:
    """Format an exception with its file and line, and name the user's module if that place does not."""
    text = f"{type(error).__name__}: {error}".removesuffix(": ")
    if isinstance(error, Livelock | EndlessLoop | AdapterCrashed):
        return text
    place = place_of(error)
    if not list_user_places(error) and (module := find_user_module(spec)):
        place += f"; the likely cause is your module {module}"
    return f"{text} ({place})"


def find_user_module(spec: ProtocolSpec) -> str:
    """Return the module that has the user's part of a protocol, or "" if all its classes are our own."""
    parts: list[object] = []
    for role in spec.roles:
        if isinstance(role.create, partial):  # as for a variant of ZooKeeper's recipe
            parts += [role.create.func, *role.create.keywords.values()]
        parts += [role.create, role.storage]
    for part in filter(callable, [*parts, spec.parameters]):
        module = getattr(part, "__module__", None) or __name__
        if not is_our_module(module) and module not in sys.stdlib_module_names:
            return module
    return ""


def _run_at_most(cluster: Cluster, steps: int) -> None:
    """Run for `steps` events, then finish the instant so that the budget cannot hide a busy loop."""
    kernel = cluster.kernel
    liveness = cluster.scenario.liveness
    kernel.run_at_most(steps)
    if not cluster.ended and liveness and cluster.now >= liveness.heal_at_ns and cluster.leader() is None:
        kernel.run_at_most(OVERTIME * steps)
    if not cluster.ended:
        kernel.end_instant()
