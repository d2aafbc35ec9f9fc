"""Job scheduler: the leader starts jobs on a schedule, and each job should run exactly once.

Job k is due k intervals after the start of the run. Like cron, the leader follows its own wall clock. It
starts a job by sending a request to the executor, which is the resource. A new leader asks the executor which
job ran last, and then starts the overdue jobs, except those that are overdue by more than `catch_up`.

A job is on time if it starts `work` after it was due in true time. Jobs that were due before the first leader
had connected to the executor are neither late nor missed, just as the first election is not downtime.

Jobs that are steadily early or late are anomalies. Only a gap between two jobs is downtime (see
`sim.workloads.deliveries`), or a pace of less than half of the schedule's.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING

from protocols.api import MS, NodeId, parameter, record
from sim.nodes.clock import WALL_EPOCH_NS
from sim.rng.distributions import Constant
from sim.workloads.application import Application, Applications
from sim.workloads.deliveries import Deliveries
from sim.workloads.registry import BUILT_IN, RESOURCE, ExtraNode, WorkloadSpec
from sim.workloads.resource import Action, AnomalyChecker, Resource, ResourceImage, StoreReply, StoreWrite

if TYPE_CHECKING:
    from sim.nodes.node import Node
    from sim.world import World


@dataclass(frozen=True, slots=True)
class Parameters:
    """The parameters of the job-scheduler workload."""

    interval: int = parameter(500 * MS, "duration", "Time between two scheduled jobs.", 1)
    work: int = parameter(
        0,
        "duration",
        "Time between a node checking that it is the leader and starting the job. Must be shorter than "
        "interval. A leader that learns in this time that it was replaced does not start the job.",
        0,
    )
    catch_up: int = parameter(
        60_000 * MS,
        "duration",
        "A new leader skips jobs that are overdue by more than this. Set it above the failover time to "
        "miss no jobs.",
        0,
    )
    late_after: int = parameter(
        100 * MS,
        "duration",
        "A job counts as late or early if it starts more than this long after or before it was due, not "
        "counting the `work` setting and the usual network latency.",
        0,
    )
    retry: int = parameter(
        300 * MS,
        "duration",
        "How long the leader waits before it retries a request to the executor, which runs the jobs. Set "
        "it above the round-trip time.",
        1,
    )
    fenced: bool = parameter(False, "flag", "The executor checks fencing tokens and rejects old leaders.")


def check(parameters: Parameters) -> Iterable[str]:
    """Yield a message for each invalid setting."""
    if parameters.work >= parameters.interval:
        yield "work must be shorter than interval"


class JobScheduler(Application):
    """Starts each job when it is due on the leader's wall clock."""

    def __init__(self, node: Node, world: World, parameters: Parameters) -> None:
        super().__init__(node, world, parameters.fenced, parameters.retry, Constant(parameters.work))
        self._parameters = parameters
        self._tick = self.host.timer("next job", self._check)
        self._next_job = 0

    def start(self, term: int) -> None:
        """Ask which job ran last."""
        self.calls.read(term, ("last job",), self._on_last_job)

    def stop(self) -> None:
        """Leave the schedule to the next leader."""
        self._tick.cancel()
        super().stop()

    def _on_last_job(self, reply: StoreReply) -> None:
        if not reply.accepted:
            return
        clock_ns = self._read_clock_ns()
        last_job = reply.result
        if last_job is None:
            # A real schedule has no beginning for which a clock that is behind would have to wait.
            last_job = min(0, clock_ns // self._parameters.interval)
        last_skipped = (clock_ns - self._parameters.catch_up) // self._parameters.interval
        self._next_job = max(last_job, last_skipped) + 1
        self._schedule_next()

    def _read_clock_ns(self) -> int:
        return self.read_wall_ns() - WALL_EPOCH_NS

    def _schedule_next(self) -> None:
        wait_ns = self._next_job * self._parameters.interval - self._read_clock_ns()
        if self.node.now < 0:
            # Timers drift in the warm-up, unlike `read_wall_ns`, so approach its end in ever shorter waits.
            wait_ns = min(wait_ns, -self.node.now // 2 + MS)
        self._tick.set(max(0, wait_ns))

    def _check(self) -> None:
        """Check leadership, then start the job when the work is done."""
        if self._next_job * self._parameters.interval > self._read_clock_ns():
            self._schedule_next()  # as when the wall clock was set back while the timer was running
            return
        term = self.node.leads()
        job = self._next_job
        if term is not None:
            self.work(term, lambda: self.calls.write(term, (job,)))
            self._next_job += 1
            self._schedule_next()


@record
class JobStarted:
    """The executor's durable record that a job ran, and of the leader that started it."""

    job: int
    node: NodeId
    term: int


@dataclass
class ExecutorImage(ResourceImage):
    """The disk of the executor: the jobs that ran, each with the leaders that started it."""

    started: set[tuple[int, NodeId, int]] = field(default_factory=set)  # by job, node and term
    last: int | None = None

    def is_changed_by(self, source: NodeId, write: StoreWrite) -> bool:
        """Return whether the request is not a retry."""
        return (write.action[0], source, write.term) not in self.started

    def apply_own(self, record: JobStarted) -> None:
        """Record the start of a job."""
        self.started.add((record.job, record.node, record.term))
        if self.last is None or record.job > self.last:
            self.last = record.job


class Executor(Resource):
    """Runs jobs. It deduplicates the retries of one leader, but not the requests of different leaders."""

    image: ExecutorImage

    def handle_write(self, source: NodeId, write: StoreWrite) -> bool:
        """Start a job. Return False if the request is a retry."""
        if not self.image.is_changed_by(source, write):
            return False
        self.write(JobStarted(write.action[0], source, write.term))
        return True

    def handle_read(self, query: Action) -> int | None:
        """Return the number of the last job that ran, if any did."""
        return self.image.last


class ScheduleChecker(AnomalyChecker):
    """Detects duplicate, early, late and missed jobs, and the time in which none starts."""

    def __init__(self, world: World, parameters: Parameters) -> None:
        super().__init__(world, SPEC.anomalies)
        self._parameters = parameters
        self._ran: dict[int, tuple[NodeId, int]] = {}
        self._first_job = self._find_last_job(0) + 1  # the first that can be late or missed
        half_pace_delay_ns = parameters.interval + parameters.late_after
        self._deliveries = Deliveries(world, RESOURCE, parameters.interval, half_pace_delay_ns)

    @cached_property
    def _round_trip_ns(self) -> int:
        """The usual round trip between the executor and the most distant contender."""
        return max(self.world.network.slow_round_trip_ns(node, RESOURCE) for node in self.world.contenders)

    def _find_due_ns(self, job: int) -> int:
        return self.world.kernel.start_ns + job * self._parameters.interval

    def _find_last_job(self, due_by_ns: int) -> int:
        return (due_by_ns - self.world.kernel.start_ns) // self._parameters.interval

    def on_read(self, term: int) -> None:
        """Begin to wait for jobs when the first leader reaches the executor."""
        if self.first_read_ns is None:
            # The leader awaits the reply, and then opens connections for the jobs that were due before it.
            connected_ns = self.world.now + 3 * self._round_trip_ns
            if self.world.kernel.start_ns == 0:  # after a warm-up, its end starts the measurement
                self._first_job = self._find_last_job(connected_ns) + 1
            self._deliveries.expect(connected_ns + self._parameters.interval + self._parameters.work)
        super().on_read(term)

    def on_write(self, resource: NodeId, node: NodeId, term: int, action: Action, result: bool) -> None:
        """Check whether a job that started is a duplicate, early or late."""
        if not result:
            return
        (job,) = action
        first = self._ran.setdefault(job, (node, term))
        if first != (node, term):
            detail = f"job {job} ran before, started by {first[0]} in term {first[1]}"
            self.count("jobs_run_twice", resource, node, term, detail)
            return
        self._deliveries.expect_next()
        # A clock that is far behind may never get to the first job, so what it starts later is judged too.
        if job >= self._first_job or self._has_caught_up():
            self._check_time(node, term, job)

    def _has_caught_up(self) -> bool:
        """Return whether the first leader has had the time to start the jobs that were due before it."""
        first_ns = self._find_due_ns(self._first_job) + self._parameters.work
        return self.world.now > first_ns + self.world.scenario.client_timeout_ns

    def _check_time(self, node: NodeId, term: int, job: int) -> None:
        late_ns = self.world.now - self._find_due_ns(job) - self._parameters.work
        self.measure("late_start", max(0, late_ns))
        self.measure("early_start", max(0, -late_ns))
        if late_ns > self._parameters.late_after + self._round_trip_ns // 2:
            self.count("late_starts", RESOURCE, node, term, f"job {job} started {late_ns / 1e6:g} ms late")
        elif -late_ns > self._parameters.late_after:
            self.count("early_starts", RESOURCE, node, term, f"job {job} started {-late_ns / 1e6:g} ms early")

    def close(self) -> None:
        """Count the jobs that never ran, except those that are still to come."""
        allowed_ns = self._parameters.work + self._parameters.late_after + self._round_trip_ns // 2
        due_ns = min(self.world.scenario.duration_ns, self.world.now - allowed_ns)
        last = self._find_last_job(due_ns)
        if self._ran and not self._deliveries.is_overdue():  # the scheduler is at work, even if it is behind
            last = min(last, max(self._ran))
        for job in range(self._first_job, last + 1):
            if job not in self._ran:
                since_ns = self._find_due_ns(job)
                self.count("jobs_missed", RESOURCE, "", -1, f"job {job} never ran", since_ns=since_ns)
            if job % self.world.kernel.check_every == 0:
                self.world.kernel.check_limits()


def _attach(parameters: Parameters, world: World) -> dict[str, ExtraNode]:
    checker = ScheduleChecker(world, parameters)
    Applications(world, lambda node: JobScheduler(node, world, parameters))
    return {RESOURCE: Executor.on_node(ExecutorImage(), parameters.fenced, checker)}


SPEC = WorkloadSpec(
    name="job-scheduler",
    summary="the leader starts jobs on a schedule; anomalies: duplicate, missed, late and early jobs",
    parameters=Parameters,
    check=check,
    attach=_attach,
    period=lambda parameters: parameters.interval,
    longest_work=lambda parameters: parameters.interval * 999 // 1000,
    anomalies=BUILT_IN["job-scheduler"],
)
