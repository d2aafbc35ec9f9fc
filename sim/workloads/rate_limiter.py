"""Rate limiter: the leader admits a limited number of requests in each fixed time window.

Clients send their requests to the leader. The leader counts admitted requests per window of its wall clock,
and forwards each one to the backend, which is the resource. A new leader first asks the backend how many
requests it served in the windows that may still be open, unless `reload_counts` is off.

A refusal is service while a window can be full. An admission is due once the last `window` of true time holds
fewer than `limit`. If requests are still refused a client timeout later, no client is served until it comes.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from protocols.api import MS, NodeId, Request, parameter, record
from sim.rng.distributions import Constant
from sim.workloads.application import RETRY_BUDGET, Application, Applications
from sim.workloads.client import (
    ClientParameters,
    check_clients,
    create_clients,
    find_request_period,
    name_clients,
)
from sim.workloads.deliveries import Deliveries
from sim.workloads.registry import BUILT_IN, RESOURCE, ExtraNode, WorkloadSpec
from sim.workloads.resource import Action, AnomalyChecker, Resource, ResourceImage, StoreReply, StoreWrite
from sim.workloads.window_limits import Decision, find_excess, find_needless_refusals

if TYPE_CHECKING:
    from sim.nodes.node import Node
    from sim.world import World


@dataclass(frozen=True, slots=True)
class Parameters(ClientParameters):
    """The parameters of the rate-limiter workload."""

    rate: int = parameter(
        50 * MS,
        "rate",
        "Requests per second from all clients together. The limit is reached only if this exceeds limit / "
        "window.",
        1,
    )
    limit: int = parameter(10, "count", "Maximum number of requests admitted in one window.", 1)
    window: int = parameter(1000 * MS, "duration", "Duration of one window.", 1)
    reload_counts: bool = parameter(
        True,
        "flag",
        "A new leader asks the backend how many requests it has served in this window. Otherwise it counts "
        "from zero, like a limiter that keeps its count only in memory.",
    )
    work: int = parameter(
        0,
        "duration",
        "Time that the leader takes to forward a request, after checking that it still leads and is below "
        "the limit. Must be shorter than window.",
        0,
    )
    retry: int = parameter(
        300 * MS,
        "duration",
        "How long the leader waits before it retries a request to the backend, which serves the admitted "
        "requests. Set it above the round-trip time.",
        1,
    )
    fenced: bool = parameter(False, "flag", "The backend checks fencing tokens and rejects old leaders.")


def check(parameters: Parameters) -> Iterable[str]:
    """Yield a message for each invalid setting."""
    yield from check_clients(parameters)
    if parameters.work >= parameters.window:
        yield "work must be shorter than window"


class Limiter(Application):
    """Admits or refuses the clients' requests, and counts those that it admits."""

    def __init__(self, node: Node, world: World, parameters: Parameters, checker: WindowChecker) -> None:
        super().__init__(node, world, parameters.fenced, parameters.retry, Constant(parameters.work))
        self._parameters = parameters
        self._checker = checker
        self.calls.retry_budget = RETRY_BUDGET
        self._was_served: dict[tuple[NodeId, int], bool] = {}  # by client and serial of each admitted request
        self._admitted: Counter[int] = Counter()
        self._counted_term: int | None = None  # the term to which `_admitted` belongs
        self._ready_term: int | None = None  # the term for which the counts have been loaded
        self._held: list[tuple[int, Request]] = []  # those that arrived before that, each with its time
        self.handlers[Request] = self.on_request

    def start(self, term: int) -> None:
        """Load the counts of the recent windows from the backend."""
        self.calls.read(term, (self._get_window() - 1,), lambda reply: self._on_counts(term, reply))

    def stop(self) -> None:
        """Stop admitting requests."""
        self._ready_term = None
        self._was_served.clear()
        self._held.clear()
        super().stop()

    def _on_counts(self, term: int, reply: StoreReply) -> None:
        if not reply.accepted:
            return
        # A leader that resumes its term, as after a ZooKeeper reconnection, keeps its own counts: the
        # requests that are still on their way have a valid token, and the backend has yet to count them.
        if term != self._counted_term:
            self._admitted.clear()
        if self._parameters.reload_counts:
            self._admitted |= Counter(dict(reply.result))
        self._ready_term = self._counted_term = term
        held = self._held
        self._held = []
        for arrived_ns, request in held:
            if self.host.now() - arrived_ns < self._parameters.deadline:
                self.on_request(request.client, request)

    def _get_window(self) -> int:
        return self.read_wall_ns() // self._parameters.window

    def on_request(self, client: NodeId, request: Request) -> None:
        """Check leadership and the counter. Forward an admitted request when the work is done."""
        term = self.node.leads()
        window = self._get_window()
        if term is None:
            self.answer(request, "not_leader")
        elif term != self._ready_term:  # a rejection would send the client to search all other nodes
            self._held.append((self.host.now(), request))
        elif (client, request.serial) in self._was_served:  # a retry must not spend the budget again
            if self._was_served[client, request.serial]:
                self.answer(request, "ok", True, term)
        elif self._admitted[window] >= self._parameters.limit:
            self._checker.on_refused(self.host.id, term)
            self.answer(request, "ok", False, term)
        else:
            self._admitted[window] += 1
            self._was_served[client, request.serial] = False
            admission = window, self._checker.on_admitted()  # only the checker reads the true time
            self.work(term, lambda: self._serve(term, admission, request))

    def _serve(self, term: int, admission: Action, request: Request) -> None:
        def on_served(reply: StoreReply) -> None:
            if reply.accepted:
                self._was_served[request.client, request.serial] = True
                self.answer(request, "ok", True, term)
            else:
                del self._was_served[request.client, request.serial]
                self.answer(request, "not_leader")

        self.calls.write(term, admission, on_served)


@record
class Spent:
    """The backend's durable record that it served a request that was admitted in `window`."""

    window: int
    request: tuple[NodeId, int]


@dataclass
class BackendImage(ResourceImage):
    """The disk of the backend: the requests that it served, and how many in each window."""

    served: set[tuple[int, tuple[NodeId, int]]] = field(default_factory=set)
    counts: Counter[int] = field(default_factory=Counter)

    def is_changed_by(self, source: NodeId, write: StoreWrite) -> bool:
        """Return whether the request is not a retry."""
        return (write.action[0], (source, write.number)) not in self.served

    def apply_own(self, record: Spent) -> None:
        """Record a served request."""
        self.served.add((record.window, record.request))
        self.counts[record.window] += 1


class LimitedBackend(Resource):
    """Serves admitted requests, and deduplicates the leader's retries."""

    image: BackendImage

    def handle_write(self, source: NodeId, write: StoreWrite) -> bool:
        """Serve a request. Return False if it is a retry."""
        if not self.image.is_changed_by(source, write):
            return False
        self.write(Spent(write.action[0], (source, write.number)))
        return True

    def handle_read(self, query: Action) -> tuple[tuple[int, int], ...]:
        """Return (window, number of requests served) for the queried window and all later ones."""
        counts = sorted(self.image.counts.items())
        return tuple((window, served) for window, served in counts if window >= query[0])


class WindowChecker(AnomalyChecker):
    """Detects requests over the limit, needless refusals, and the time in which all requests are refused."""

    def __init__(self, world: World, parameters: Parameters) -> None:
        super().__init__(world, SPEC.anomalies)
        self._parameters = parameters
        self._admissions: list[Decision] = []  # those that the backend has served
        self._refusals: list[Decision] = []
        self._last_admitted_ns = world.now
        self._served_ns = deque([world.now], maxlen=parameters.limit)  # when the latest reached the backend
        self._deliveries = Deliveries(world, RESOURCE, parameters.window)

    def on_write(self, resource: NodeId, node: NodeId, term: int, action: Action, result: bool) -> None:
        """Note a served request. A false `result` marks a retry."""
        if result:
            _, admitted_ns = action
            self._admissions.append(Decision(admitted_ns, is_refusal=False, node=node, term=term))
            self._served_ns.append(self.world.now)
            self._deliveries.end_wait()

    def on_admitted(self) -> int:
        """Note an admission that has yet to reach the backend, and return its true time."""
        self._last_admitted_ns = self.world.now
        return self.world.now

    def on_refused(self, node: NodeId, term: int) -> None:
        """Note a refusal. Only a refusal shows that somebody is waiting for an admission."""
        now_ns = self.world.now
        window_ns = self._parameters.window
        self._refusals.append(Decision(now_ns, is_refusal=True, node=node, term=term))
        due_ns = max(self._served_ns[0] + window_ns, self._served_ns[-1])
        # The last admission may still be on its way to the backend.
        if now_ns > max(due_ns, self._last_admitted_ns) + self.world.scenario.client_timeout_ns:
            self._deliveries.expect(due_ns)

    def close(self) -> None:
        """Judge the decisions. That must wait until now, since admissions reach the backend in any order."""
        limit = self._parameters.limit
        window_ns = self._parameters.window
        start_ns = self.world.kernel.start_ns
        for at_ns, _, node, term in find_excess(self._replay(self._admissions), limit, window_ns, start_ns):
            detail = f"more than {limit} in one window"
            self.count("admitted_over_limit", RESOURCE, node, term, detail, since_ns=at_ns)
        # Requests that were admitted just before the end of the run are still on their way to the backend.
        settled_ns = self.world.now - self._parameters.work - self.world.scenario.client_timeout_ns
        until_ns = min(settled_ns, self.world.scenario.duration_ns)
        decisions = self._admissions + [refusal for refusal in self._refusals if refusal.at_ns < until_ns]
        for at_ns, _, node, term in find_needless_refusals(self._replay(decisions), limit, window_ns):
            detail = f"fewer than {limit} served in the last window"
            self.count("refused_below_limit", RESOURCE, node, term, detail, since_ns=at_ns)

    def _replay(self, decisions: Iterable[Decision]) -> Iterator[Decision]:
        """Yield decisions in time order. Judging them can be slow, so the run's limits apply."""
        for number, decision in enumerate(sorted(decisions), 1):
            if number % 1000 == 0:
                self.world.kernel.check_limits()
            yield decision


def _attach(parameters: Parameters, world: World) -> dict[str, ExtraNode]:
    checker = WindowChecker(world, parameters)
    Applications(world, lambda node: Limiter(node, world, parameters, checker))
    backend = LimitedBackend.on_node(BackendImage(), parameters.fenced, checker)
    return {RESOURCE: backend, **create_clients(world, parameters, lambda choices, value: ("admit",))}


SPEC = WorkloadSpec(
    name="rate-limiter",
    summary="the leader admits requests up to a limit; anomalies: too many or too few admitted",
    parameters=Parameters,
    check=check,
    clients=name_clients,
    attach=_attach,
    period=lambda parameters: max(parameters.window, find_request_period(parameters)),
    longest_work=lambda parameters: min(5 * parameters.rate, parameters.window * 9 // 10),
    anomalies=BUILT_IN["rate-limiter"],
    variant=lambda parameters, protocol: (
        "counts reloaded" if parameters.reload_counts else "counts in memory"
    ),
)
