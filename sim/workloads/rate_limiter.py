"""Rate limiter: the leader admits requests against one counter, so many in each window of time.

Clients ask the leader. It counts what it admits, by the window of its wall clock, and has the backend, a
resource, serve each admitted request. A new leader first asks the backend what was served in the windows that
may still be open.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from protocols.api import MS, NodeId, Request, parameter, record
from sim.rng.distributions import Constant
from sim.workloads.application import Application, Applications
from sim.workloads.client import ClientParameters, check_clients, client_names, clients
from sim.workloads.registry import BUILT_IN, RESOURCE, Added, WorkloadSpec
from sim.workloads.resource import Action, Effect, EffectReply, Resource, ResourceImage, Truth

if TYPE_CHECKING:
    from sim.engine.node import Node
    from sim.engine.world import World


@dataclass(frozen=True, slots=True)
class Parameters(ClientParameters):
    """What the clients ask for, and what is admitted."""

    rate: int = parameter(50 * MS, "rate", "requests per second, of all clients together", 1)
    limit: int = parameter(10, "count", "requests admitted in each window", 1)
    window: int = parameter(1000 * MS, "duration", "length of a window", 1)
    work: int = parameter(0, "duration", "from the check of belief and counter to the effect", 0)
    retry: int = parameter(300 * MS, "duration", "an inquiry unanswered for so long is repeated", 1)
    fenced: bool = parameter(False, "flag", "the backend rejects requests of old leaders")


def check(parameters: Parameters) -> Iterable[str]:
    """Return the rules that the parameters break."""
    yield from check_clients(parameters)
    if parameters.work >= parameters.window:
        yield "work takes as long as a window, or longer"


class Limiter(Application):
    """The leader: admits and counts."""

    def __init__(self, node: Node, world: World, parameters: Parameters, windows: Windows) -> None:
        super().__init__(node, world, parameters.fenced, parameters.retry, Constant(parameters.work))
        self._parameters = parameters
        self._windows = windows
        self._admitted: Counter[int] = Counter()
        self._ready: int | None = None  # the term in which the counter is known
        self.handlers[Request] = self.on_request

    def start(self, term: int) -> None:
        """Ask for the counter."""
        self.calls.inquire(term, (self._window() - 1,), lambda reply: self._told(term, reply))

    def stop(self) -> None:
        """Admit nothing more."""
        self._ready = None
        super().stop()

    def _told(self, term: int, reply: EffectReply) -> None:
        if reply.accepted:
            self._admitted = Counter(dict(reply.result))
            self._ready = term

    def _window(self) -> int:
        return self.host.wall() // self._parameters.window

    def on_request(self, client: NodeId, request: Request) -> None:
        """Check belief and counter, then act: now, or when the work is done."""
        term, window = self.node.leads(), self._window()
        if term is None or term != self._ready:
            self.answer(request, "not_leader")
        elif self._admitted[window] >= self._parameters.limit:
            self._windows.refused[window] += 1
            self.answer(request, "ok", False, term)
        else:
            self._admitted[window] += 1
            self.work(lambda: self._serve(term, window, request))

    def _serve(self, term: int, window: int, request: Request) -> None:
        def served(reply: EffectReply) -> None:
            if reply.accepted:
                self.answer(request, "ok", True, term)
            else:
                self.answer(request, "not_leader")

        self.calls.effect(term, (window,), served)


@record
class Spent:
    """What the backend must not forget: it served that request of that window."""

    window: int
    request: tuple[NodeId, int]


class BackendImage(ResourceImage):
    """The disk of the backend: the requests that it served, and how many in each window."""

    def __init__(self) -> None:
        super().__init__()
        self.served: dict[tuple[int, tuple[NodeId, int]], None] = {}
        self.numbers: Counter[int] = Counter()

    def keep(self, record: Spent) -> None:
        """Fold one record."""
        self.served[record.window, record.request] = None
        self.numbers[record.window] += 1


class Backend(Resource):
    """Serves what is admitted. A request that comes twice is one request."""

    image: BackendImage

    def perform(self, source: NodeId, effect: Effect) -> bool:
        """Serve a request; return whether this is not a repetition."""
        window, request = effect.action[0], (source, effect.number)
        if (window, request) in self.image.served:
            return False
        self.write(Spent(window, request))
        return True

    def answer(self, question: Action) -> tuple[tuple[int, int], ...]:
        """Return (window, requests served in it) from the window that is asked for on."""
        return tuple(pair for pair in sorted(self.image.numbers.items()) if pair[0] >= question[0])


class Windows(Truth):
    """The truth about the windows: what was served and what was refused in each."""

    def __init__(self, world: World, limit: int) -> None:
        super().__init__(world, SPEC.anomalies)
        self._limit = limit
        self._served: Counter[int] = Counter()
        self.refused: Counter[int] = Counter()  # by leaders

    def happened(self, resource: NodeId, node: NodeId, term: int, action: Action, result: Any) -> None:
        """The backend served a request that was admitted in a window, if it is not a repetition."""
        if not result:
            return
        window = action[0]
        self._served[window] += 1
        if self._served[window] > self._limit:
            detail = f"{self._served[window]} in one window, of {self._limit}"
            self.count("admitted_over_limit", resource, node, term, detail)

    def close(self) -> None:
        """Of the refusals in a window, as many were wrong as it had room for at the end."""
        for window, number in sorted(self.refused.items()):
            room = min(number, self._limit - self._served[window])
            if room > 0:
                detail = f"{self._served[window]} served in the window, of {self._limit}"
                self.count("refused_below_limit", RESOURCE, "", -1, detail, room)


def _attach(parameters: Parameters, world: World) -> dict[str, Added]:
    windows = Windows(world, parameters.limit)
    Applications(world, lambda node: Limiter(node, world, parameters, windows))
    backend = Added(lambda host, image: Backend(host, image, parameters.fenced, windows), BackendImage())
    return {RESOURCE: backend, **clients(world, parameters, lambda choices, serial: ("admit",))}


SPEC = WorkloadSpec(
    name="rate-limiter",
    summary="the leader admits requests against one counter; harm: admitted over, refused below the limit",
    parameters=Parameters,
    check=check,
    clients=client_names,
    attach=_attach,
    anomalies=BUILT_IN["rate-limiter"],
)
