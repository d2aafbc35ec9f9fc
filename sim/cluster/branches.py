"""Simulates only once the start that several scenarios have in common, up to their first faults."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from heapq import heappush
from typing import Any

from sim.cluster.cluster import Cluster
from sim.cluster.topology import Topology
from sim.faults.nemesis import Nemesis
from sim.scenario import Scenario

_OWN_KEYS = ("name", "machines", "faults", "duration", "stop_when")


def check_branches(scenarios: Sequence[Scenario]) -> None:
    """Raise ValueError unless these scenarios can share their start."""
    masked = dict.fromkeys(_OWN_KEYS)
    for each in scenarios:
        if not each.protocol.spec.is_hosted:
            raise ValueError(f"{each.name}: a branch needs a hosted protocol")
        if each.as_dict() | masked != scenarios[0].as_dict() | masked:
            raise ValueError(f"{each.name}: branches may differ only in {', '.join(_OWN_KEYS)}")
        if each.liveness or each.stop_after_faults_ns or each.tie_break != "fifo":
            raise ValueError(f"{each.name}: a branch cannot have liveness, stop_after_faults or seeded ties")
        # Clients prepare for duplicates from the start.
        if any(not isinstance(fault.at, int) or fault.duplicates for fault in each.faults):
            raise ValueError(f"{each.name}: the faults of a branch need a fixed `at`, and cannot duplicate")


def branch_time_ns(scenario: Scenario) -> int:
    """Return the time until which a scenario runs like one without faults and without an end."""
    return min([scenario.duration_ns, *(fault.first_time[1] for fault in scenario.faults)])


class SharedStart:
    """A cluster without faults that can become the run of any of several scenarios.

    The faults and the end of each are scheduled when a plain run would do so, because that decides their
    order among simultaneous events. They are withheld from the queue until their scenario is chosen.
    """

    def __init__(self, cluster: Cluster, scenarios: Sequence[Scenario]) -> None:
        self._cluster = cluster
        self._topologies = [Topology(each) for each in scenarios]
        self._calls: list[list[Any]] = [[] for _ in scenarios]
        self._ahead = sorted(range(len(scenarios)), key=lambda index: branch_time_ns(scenarios[index]))
        self._withhold(lambda: Nemesis(cluster, cluster.scenario.faults, None))
        for index, each in enumerate(scenarios):
            if each.stop_when is not None:
                each.stop_when.watch(cluster, cluster.seed.stream("stop when"), partial(self._stop, index))
        cluster.limits.limit_memory(cluster.kernel, len(cluster.nodes))
        cluster.start()
        self._withhold(cluster.schedule_end)
        cluster.limits.limit_work(cluster.trace, max(each.duration_ns for each in scenarios))

    def _withhold(self, schedule: Callable[[], object]) -> None:
        original = self._cluster.topology
        for topology, calls in zip(self._topologies, self._calls, strict=True):
            self._cluster.adopt(topology)
            with self._cluster.kernel.withheld() as scheduled:
                schedule()
            calls.extend(scheduled)
        self._cluster.adopt(original)

    def _stop(self, index: int, *_: object) -> None:
        if index in self._ahead:
            self._cluster.stop("stop_when")

    def advance(self) -> Iterator[int]:
        """Run to the branch time of each scenario and yield its index, until one stops before that time."""
        while self._ahead:
            at_ns = branch_time_ns(self._topologies[self._ahead[0]].scenario)
            if at_ns > self._cluster.now:
                self._cluster.advance(at_ns)
            if self._cluster.ended:
                return
            yield self._ahead.pop(0)

    def finish(self, index: int) -> Cluster:
        """Run one scenario to its end, and return the cluster. Call it in a fork: it cannot be repeated."""
        cluster, self._ahead = self._cluster, [index]
        cluster.adopt(self._topologies[index])
        for call in self._calls[index]:
            heappush(cluster.kernel.queue, call)
        cluster.advance()
        cluster.finish()
        return cluster
