"""Counts the skipped and the repeated runs of a leader's scheduled job; see `ProtocolSpec.schedule`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from protocols.api import NodeId
from sim.workloads.resource import AnomalyChecker

if TYPE_CHECKING:
    from sim.engine.world import World

MISSED = "jobs_missed"
REPEATED = "jobs_run_twice"


class ScheduledRuns(AnomalyChecker):
    """Counts each scheduled run that no node began, whatever the reason, as a missed job.

    Nodes follow their own wall clocks, so a leadership counts for the run that is nearest in true time. Runs
    before the first leadership are not counted, just as the first election is not downtime. After a warm-up,
    all runs from its end are counted.

    A run is a duplicate job if a node has already begun the one that was due at the same wall-clock time.
    """

    def __init__(self, world: World, interval_ns: int) -> None:
        super().__init__(world, (MISSED, REPEATED))
        self._interval_ns = interval_ns
        self._begun: set[int] = set()
        self._begun_by: dict[int, NodeId] = {}  # by the wall-clock time at which the run was due
        world.trace.listen("led", self._on_led)
        world.trace.listen("job_begun", self._on_job_begun)

    def _on_led(self, node: NodeId, term: int) -> None:
        nearest_run = (self.world.kernel.elapsed_ns + self._interval_ns // 2) // self._interval_ns
        self._begun.add(nearest_run)

    def _on_job_begun(self, node: NodeId, term: int, due_ns: int) -> None:
        if due_ns in self._begun_by:
            self.count(REPEATED, "", node, term, f"{self._begun_by[due_ns]} had begun the same run")
        self._begun_by.setdefault(due_ns, node)

    def close(self) -> None:
        """Count the runs that were due within the duration, except one that may still be taking the lock."""
        world = self.world
        end_ns = min(world.scenario.duration_ns, world.now - world.scenario.client_timeout_ns)
        from_ns = 0 if world.kernel.start_ns < 0 else min(self._begun, default=0) * self._interval_ns
        for run, due_ns in enumerate(range(world.kernel.start_ns, end_ns, self._interval_ns)):
            if due_ns >= from_ns and run not in self._begun:
                detail = f"no node began the run that was due at {due_ns / 1e9:g} s"
                self.count(MISSED, "", "", -1, detail, since_ns=due_ns)
            if run % world.kernel.check_every == 0:
                world.kernel.check_limits()


def check_scheduled_runs(world: World) -> None:
    """Check the runs if the protocol has a schedule, unless the workload counts jobs of its own."""
    schedule = world.protocol.schedule
    workload = world.scenario.workload
    if schedule is None or (workload is not None and MISSED in workload.spec.anomalies):
        return
    interval_ns, _ = schedule(world.parameters)
    ScheduledRuns(world, interval_ns)
