"""Job scheduler: the leader starts jobs on a schedule, each of which shall run once.

Job k is due k intervals after the start of the run. The leader goes by its wall clock, as cron does, and has
the executor, a resource, start the job. A new leader asks the executor which job ran last. It catches up
with overdue jobs, unless they are overdue by more than `catch_up`.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from protocols.api import MS, NodeId, parameter, record
from sim.engine.clock import WALL_EPOCH_NS
from sim.rng.distributions import Constant
from sim.workloads.application import Application, Applications
from sim.workloads.registry import BUILT_IN, RESOURCE, Added, WorkloadSpec
from sim.workloads.resource import Action, Effect, EffectReply, Resource, ResourceImage, Truth

if TYPE_CHECKING:
    from sim.engine.node import Node
    from sim.engine.world import World


@dataclass(frozen=True, slots=True)
class Parameters:
    """When jobs are due, and what the leader does about it."""

    interval: int = parameter(500 * MS, "duration", "time from one job to the next", 1)
    work: int = parameter(0, "duration", "from the check of the belief to the start of the job", 0)
    catch_up: int = parameter(60_000 * MS, "duration", "a job that is overdue by more is left out", 0)
    late_after: int = parameter(100 * MS, "duration", "a job that starts so long after its time is late", 0)
    retry: int = parameter(300 * MS, "duration", "a request unanswered for so long is repeated", 1)
    fenced: bool = parameter(False, "flag", "the executor rejects requests of old leaders")


def check(parameters: Parameters) -> Iterable[str]:
    """Return the rules that the parameters break."""
    if parameters.work >= parameters.interval:
        yield "work takes as long as the interval between two jobs, or longer"


class Scheduler(Application):
    """The leader: has each job started when its wall clock says so."""

    def __init__(self, node: Node, world: World, parameters: Parameters) -> None:
        super().__init__(node, world, parameters.fenced, parameters.retry, Constant(parameters.work))
        self._parameters = parameters
        self._tick = self.host.timer("next job", self._check)
        self._next = 0

    def start(self, term: int) -> None:
        """Ask which job ran last."""
        self.calls.inquire(term, ("last job",), self._told)

    def stop(self) -> None:
        """Leave the schedule to the next leader."""
        self._tick.cancel()
        super().stop()

    def _told(self, reply: EffectReply) -> None:
        if reply.accepted:
            overdue = (self._local_ns() - self._parameters.catch_up) // self._parameters.interval
            self._next = max(reply.result + 1, overdue + 1, 1)
            self._wait()

    def _local_ns(self) -> int:
        return self.host.wall() - WALL_EPOCH_NS

    def _wait(self) -> None:
        self._tick.set(max(0, self._next * self._parameters.interval - self._local_ns()))

    def _check(self) -> None:
        """Check the belief, then act on it: now, or when the work is done."""
        if self._next * self._parameters.interval > self._local_ns():
            self._wait()  # the wall clock stepped back meanwhile
            return
        term, job = self.node.leads(), self._next
        if term is not None:
            self.work(lambda: self.calls.effect(term, (job,)))
            self._next += 1
            self._wait()


@record
class JobStarted:
    """What the executor must not forget: that this job ran, and which leader had started it."""

    job: int
    node: NodeId
    term: int


class ExecutorImage(ResourceImage):
    """The disk of the executor: the jobs that ran, each with the leaders that started it."""

    def __init__(self) -> None:
        super().__init__()
        self.ran: dict[int, tuple[tuple[NodeId, int], ...]] = {}
        self.last = 0

    def keep(self, record: JobStarted) -> None:
        """Fold one record."""
        self.ran[record.job] = (*self.ran.get(record.job, ()), (record.node, record.term))
        self.last = max(self.last, record.job)


class Executor(Resource):
    """Runs jobs. A request that comes twice from one leader is one request."""

    image: ExecutorImage

    def perform(self, source: NodeId, effect: Effect) -> bool:
        """Start a job; return whether this is not a repetition."""
        job = effect.action[0]
        if (source, effect.term) in self.image.ran.get(job, ()):
            return False
        self.write(JobStarted(job, source, effect.term))
        return True

    def answer(self, question: Action) -> int:
        """Return the number of the last job that ran."""
        return self.image.last


class Schedule(Truth):
    """The truth about the jobs: which ran when, and how often."""

    def __init__(self, world: World, parameters: Parameters) -> None:
        super().__init__(world, SPEC.anomalies)
        self._parameters = parameters
        self._ran: dict[int, tuple[NodeId, int]] = {}

    def happened(self, resource: NodeId, node: NodeId, term: int, action: Action, result: Any) -> None:
        """Judge the start of a job."""
        if not result:
            return
        (job,) = action
        first = self._ran.setdefault(job, (node, term))
        if first != (node, term):
            detail = f"job {job} ran before, started by {first[0]} in term {first[1]}"
            self.count("jobs_run_twice", resource, node, term, detail)
            return
        late_ns = self.world.now - job * self._parameters.interval
        self.measure("late_start", max(0, late_ns))
        if late_ns > self._parameters.late_after:
            detail = f"job {job} started {late_ns / 1e6:g} ms after its time"
            self.count("late_starts", resource, node, term, detail)

    def close(self) -> None:
        """Count the jobs that never ran, of those that could not have been on time any more."""
        last = (self.world.now - self._parameters.late_after) // self._parameters.interval
        for job in range(1, last + 1):
            if job not in self._ran:
                self.count("jobs_missed", RESOURCE, "", -1, f"job {job} never ran")
            if job % self.world.kernel.check_every == 0:
                self.world.kernel.check_limits()


def _attach(parameters: Parameters, world: World) -> dict[str, Added]:
    truth = Schedule(world, parameters)
    Applications(world, lambda node: Scheduler(node, world, parameters))
    return {
        RESOURCE: Added(lambda host, image: Executor(host, image, parameters.fenced, truth), ExecutorImage())
    }


SPEC = WorkloadSpec(
    name="job-scheduler",
    summary="the leader starts jobs on a schedule; harm: run twice, missed, late",
    parameters=Parameters,
    check=check,
    attach=_attach,
    anomalies=BUILT_IN["job-scheduler"],
)
