"""One scenario, one seed -> the records of one run."""

from __future__ import annotations

import gc
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from itertools import count
from typing import TYPE_CHECKING, Any

from protocols.api import ProtocolSpec
from sim.cluster import Cluster
from sim.errors import UserError
from sim.invariants import attach
from sim.layout import Layout
from sim.nemesis import Nemesis
from sim.outcome import Run
from sim.records import Record, kind_of
from sim.trace import Level

if TYPE_CHECKING:
    from sim.scenario import Scenario

Watched = Callable[[str, Callable[[], float]], AbstractContextManager[None]]
"""Shows progress while a block runs: a label, and what tells the share that is done."""


_runs = count(1)
_kept = 0  # objects that were left when all were looked through


@contextmanager
def quiet_collector() -> Iterator[None]:
    """Let the cyclic garbage collector rest while the world exists, and then collect the world.

    A world is one big cycle, which the collector would hardly ever look at: thousands of short runs would
    fill the memory. What was there before is frozen, so that only what the run left behind is looked through.
    All is when much was added between the runs; to count that takes a while too. To be used as a decorator:
    only when a function has returned do its variables keep nothing alive.
    """
    global _kept
    thresholds = gc.get_threshold()
    gc.set_threshold(200_000, 50, 100)
    gc.freeze()
    if next(_runs) % 64 == 0 and gc.get_freeze_count() > _kept + 100_000:
        gc.unfreeze()
        gc.collect()
        gc.freeze()
        _kept = gc.get_freeze_count()
    try:
        yield
    finally:
        gc.collect()
        gc.set_threshold(*thresholds)


def simulate(
    scenario: Scenario,
    seed: int,
    trace: Level = "digest",
    protocol: ProtocolSpec | None = None,
    watched: Watched = lambda label, share: nullcontext(),
    digest: bool = True,
) -> Run:
    """Run a scenario once under a seed; `protocol` takes the place of its own, with the same parameters.

    Without a digest a short run takes a sixth less time.
    """
    layout = layout_of(scenario, protocol)
    if layout.protocol.runner is not None:
        run: Run = layout.protocol.runner(simulate, scenario, seed, trace, digest=digest)
        return run
    return _simulate(layout, seed, trace, watched, digest)


@quiet_collector()
def _simulate(layout: Layout, seed: int, trace: Level, watched: Watched, digested: bool) -> Run:
    cluster, duration_ns = build(layout, seed, trace, digested), layout.scenario.duration_ns
    with watched(f"{layout.scenario.name}, seed {seed}", lambda: cluster.now / duration_ns):
        cluster.run()
    return _left_of(cluster)


def _left_of(cluster: Cluster) -> Run:
    """Return what is left of a world."""
    digest = cluster.trace.digest
    return Run(
        records=cluster.trace.milestones,
        details=cluster.trace.details or [],
        tally=cluster.tally,
        costs=cluster.costs,
        effects_accepted=cluster.effects_accepted,
        digest="" if digest is None else digest.hexdigest(),
        level=cluster.trace.level,
        drawn=cluster.drawn,
    )


OVERTIME = 3
"""A healed cluster without a leader gets so many times its steps more."""
KNOWN_LOOP = 3_000
"""So many events at one instant show a busy loop again. To prove it anew each time would take seconds."""


@dataclass(eq=False, slots=True)
class Attempt:
    """A run that ended when the first promise was broken, or after so many steps."""

    run: Run
    error: str = ""  # the exception that ended it
    lapsed: frozenset[str] = frozenset()  # promises whose condition was broken
    heard: Counter[tuple[str, str]] = field(
        default_factory=Counter
    )  # by kind, and class of record or message


def attempt(
    scenario: Scenario,
    seed: int,
    steps: int,
    listen: Iterable[str] = (),
    trace: Level = "digest",
    loops: bool = False,
) -> Attempt:
    """Run a scenario until a promise is broken, for at most so many steps of the engine and `OVERTIME`.

    It keeps what clients did. `heard` counts the events whose kinds are in `listen`.
    `loops`: the protocol is known to have a busy loop.
    """
    layout = layout_of(scenario)
    if layout.protocol.runner is not None:
        tried: Attempt = layout.protocol.runner(attempt, scenario, seed, steps, listen, trace, loops)
        return tried
    return _attempt(layout, seed, steps, listen, trace, loops)


@quiet_collector()
def _attempt(
    layout: Layout, seed: int, steps: int, listen: Iterable[str], trace: Level, loops: bool
) -> Attempt:
    cluster, error = build(layout, seed, trace, digest=False), ""
    cluster.trace.details = []  # without the size of each message
    cluster.ends_at_violation = True
    if loops:
        cluster.kernel.instant_max = KNOWN_LOOP
    heard: Counter[tuple[str, str]] = Counter()

    def hear(kind: str) -> None:
        def note(node: str, *values: Any) -> None:
            if node in cluster.roles:
                heard[kind, kind_of(type(values[0])) if kind in ("saving", "received") else ""] += 1

        cluster.trace.listen(kind, note)

    for kind in listen:
        hear(kind)
    try:
        cluster.begin()
        _run_at_most(cluster, steps)
        cluster.finish()
    except UserError:
        raise
    except Exception as raised:
        error = f"{type(raised).__name__}: {raised}"
        cluster.count_up("exception")
    return Attempt(_left_of(cluster), error, cluster.bounds.lapsed, heard)


def _run_at_most(cluster: Cluster, steps: int) -> None:
    """Run for so many steps, and on where a busy loop may have used them up: it must not hide itself."""
    kernel, converge = cluster.kernel, cluster.scenario.converge
    kernel.run_at_most(steps)
    if not cluster.ended and converge and cluster.now >= converge.heal_at_ns and cluster.leader() is None:
        kernel.run_at_most(OVERTIME * steps)
    if not cluster.ended:
        kernel.end_instant()


@quiet_collector()
def excerpt(scenario: Scenario, seed: int, from_ns: int, to_ns: int) -> list[Record]:
    """Run up to `to_ns`, or to the end; return every detail of a full trace since `from_ns`.

    It is the run that `simulate` makes, since nothing is added to its queue.
    """
    layout = layout_of(scenario)
    if layout.protocol.runner is not None:
        found: list[Record] = layout.protocol.runner(excerpt, scenario, seed, from_ns, to_ns)
        return found
    cluster = build(layout, seed, "full")
    details = cluster.trace.details
    assert details is not None
    cluster.begin()
    kernel = cluster.kernel
    for until_ns in (from_ns - 1, to_ns):
        details.clear()
        while kernel.queue and kernel.queue[0][0] <= until_ns and not cluster.ended:
            kernel.step()
    return details


def build(layout: Layout, seed: int, trace: Level = "digest", digest: bool = True) -> Cluster:
    """Return the world of one run, ready to start: with faults, and with invariants unless `off`."""
    cluster = Cluster(layout, seed, trace, digest)
    Nemesis(cluster)
    if trace != "off":
        attach(cluster, cluster.trace.listen, cluster.report, cluster.protocol, cluster.parameters)
    return cluster


_last: list[tuple[Any, Any, Layout]] = []


def layout_of(scenario: Scenario, protocol: ProtocolSpec | None = None) -> Layout:
    """Return the layout of a scenario; the newest one is kept, since campaigns run one many times."""
    if not _last or _last[0][0] is not scenario or _last[0][1] is not protocol:
        _last[:] = [(scenario, protocol, Layout(scenario, protocol))]
    return _last[0][2]
