"""One scenario, one seed -> the records of one run."""

from __future__ import annotations

import gc
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from threading import Lock
from typing import TYPE_CHECKING, Any

from protocols.api import ProtocolSpec
from sim.cluster.cluster import Cluster
from sim.cluster.liveness import LivenessPhase
from sim.cluster.topology import Topology
from sim.engine.recorder import Level
from sim.errors import UserError
from sim.faults.nemesis import Nemesis
from sim.invariants import attach
from sim.trace.records import Record, kind_of
from sim.trace.run_data import Run

if TYPE_CHECKING:
    from sim.scenario import Scenario

Progress = Callable[[str, Callable[[], float]], AbstractContextManager[None]]
"""Shows progress while a block runs: a label, and what tells the share that is done."""


_RUN_THRESHOLDS = (200_000, 50, 100)
_collector_owner = Lock()


@contextmanager
def quiet_collector() -> Iterator[None]:
    """Make cyclic garbage collections rare while a world exists, then restore the caller's settings.

    A world is one large reference cycle. With the default thresholds it would reach the oldest generation,
    which is hardly ever collected, and thousands of short runs would fill the memory. With a high threshold
    it stays in the youngest generation, so the first automatic collection after the run frees it cheaply.

    Use this as a decorator: the world is garbage only once the function has returned.
    """
    if not _collector_owner.acquire(blocking=False):  # another thread's run has raised the thresholds
        yield
        return
    thresholds = gc.get_threshold()
    gc.set_threshold(*_RUN_THRESHOLDS)
    older_counts = gc.get_count()[1:]
    try:
        yield
    finally:
        was_promoted = gc.get_count()[1:] != older_counts
        gc.set_threshold(*thresholds)
        _collector_owner.release()
        if was_promoted:  # a large world, next to which a full collection costs little
            gc.collect()
        elif not gc.isenabled() or not 0 < thresholds[0] < _RUN_THRESHOLDS[0]:  # no automatic one is due
            gc.collect(0)


def simulate(
    scenario: Scenario,
    seed: int,
    trace: Level = "digest",
    protocol: ProtocolSpec | None = None,
    progress: Progress = lambda label, share: nullcontext(),
    digest: bool = True,
) -> Run:
    """Run a scenario once under a seed; `protocol` takes the place of its own, with the same parameters.

    Without a digest a short run takes a sixth less time.
    """
    topology = topology_of(scenario, protocol)
    if topology.protocol.runner is not None:
        return topology.protocol.runner(simulate, scenario, seed, trace, digest=digest)
    return _simulate(topology, seed, trace, progress, digest)


@quiet_collector()
def _simulate(topology: Topology, seed: int, trace: Level, progress: Progress, digested: bool) -> Run:
    cluster, duration_ns = build(topology, seed, trace, digested), topology.scenario.duration_ns
    with progress(f"{topology.scenario.name}, seed {seed}", lambda: cluster.now / duration_ns):
        cluster.run()
    return _run_data(cluster)


def _run_data(cluster: Cluster) -> Run:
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
    event_counts: Counter[tuple[str, str]] = field(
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

    It keeps what clients did. `event_counts` counts the events whose kinds are in `listen`.
    `loops`: the protocol is known to have a busy loop.
    """
    topology = topology_of(scenario)
    if topology.protocol.runner is not None:
        return topology.protocol.runner(attempt, scenario, seed, steps, listen, trace, loops)
    return _attempt(topology, seed, steps, listen, trace, loops)


@quiet_collector()
def _attempt(
    topology: Topology, seed: int, steps: int, listen: Iterable[str], trace: Level, loops: bool
) -> Attempt:
    cluster, error = build(topology, seed, trace, digest=False), ""
    cluster.trace.details = []  # without the size of each message
    cluster.ends_at_violation = True
    if loops:
        cluster.kernel.instant_max = KNOWN_LOOP
    event_counts: Counter[tuple[str, str]] = Counter()

    def hear(kind: str) -> None:
        def note(node: str, *values: Any) -> None:
            if node in cluster.roles:
                event_counts[kind, kind_of(type(values[0])) if kind in ("saving", "received") else ""] += 1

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
        cluster.record_totals("exception")
    return Attempt(_run_data(cluster), error, cluster.fault_model.lapsed, event_counts)


def _run_at_most(cluster: Cluster, steps: int) -> None:
    """Run for so many steps, and on where a busy loop may have used them up: it must not hide itself."""
    kernel, liveness = cluster.kernel, cluster.scenario.liveness
    kernel.run_at_most(steps)
    if not cluster.ended and liveness and cluster.now >= liveness.heal_at_ns and cluster.leader() is None:
        kernel.run_at_most(OVERTIME * steps)
    if not cluster.ended:
        kernel.end_instant()


@quiet_collector()
def excerpt(scenario: Scenario, seed: int, from_ns: int, to_ns: int) -> list[Record]:
    """Run up to `to_ns`, or to the end; return every detail of a full trace since `from_ns`.

    It is the run that `simulate` makes, since nothing is added to its queue.
    """
    topology = topology_of(scenario)
    if topology.protocol.runner is not None:
        return topology.protocol.runner(excerpt, scenario, seed, from_ns, to_ns)
    cluster = build(topology, seed, "full")
    details = cluster.trace.details
    assert details is not None
    cluster.begin()
    kernel = cluster.kernel
    for until_ns in (from_ns - 1, to_ns):
        details.clear()
        while kernel.queue and kernel.queue[0][0] <= until_ns and not cluster.ended:
            kernel.step()
    return details


def build(topology: Topology, seed: int, trace: Level = "digest", digest: bool = True) -> Cluster:
    """Return the world of one run, ready to start: with faults, and with invariants unless `off`."""
    cluster = Cluster(topology, seed, trace, digest)
    liveness, stop_when = topology.scenario.liveness, topology.scenario.stop_when
    nemesis = Nemesis(cluster, topology.scenario.faults, liveness.heal_at_ns if liveness else None)
    if stop_when is not None:
        stop_when.watch(cluster, cluster.seed.stream("stop when"), lambda node: cluster.stop("stop_when"))
    if liveness is not None:
        cluster.kernel.task(LivenessPhase(cluster, liveness).run(nemesis.heal))
    if trace != "off":
        attach(cluster, cluster.trace.listen, cluster.report, cluster.protocol, cluster.parameters)
    return cluster


_last: list[tuple[Any, Any, Topology]] = []


def topology_of(scenario: Scenario, protocol: ProtocolSpec | None = None) -> Topology:
    """Return the layout of a scenario; the newest one is kept, since campaigns run one many times."""
    if not _last or _last[0][0] is not scenario or _last[0][1] is not protocol:
        _last[:] = [(scenario, protocol, Topology(scenario, protocol))]
    return _last[0][2]
