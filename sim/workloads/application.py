"""What a leader was elected for: its application, which all workloads share.

An application runs in the process of a contender, beside the protocol. It pauses, crashes and waits for the
disk with it. It begins when the node thinks that it leads, and asks `leads()` again before each effect.
Between that check and the effect lie work and a network, in which the leadership may end.
"""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop, heappush
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from protocols.api import Handler, Host, NodeId, Reply, Request
from sim.rng.distributions import Constant, Distribution
from sim.rng.sampling import Draws, Sampler
from sim.workloads.fencing import Claim
from sim.workloads.registry import RESOURCE
from sim.workloads.resource import Action, Effect, EffectReply, Inquiry

if TYPE_CHECKING:
    from sim.engine.node import Node
    from sim.engine.world import World

T = TypeVar("T")
Then = Callable[[EffectReply], None]
NUMBERS = 1_000_000_000
"""Each incarnation of a process has so many numbers for its requests."""


class Alarms(Generic[T]):
    """Calls `callback(item)` at a time of its own for each item, with a single timer for all.

    Items that are no longer `wanted` are passed over, and no timer runs for them: of many requests that are
    answered in time, none costs an event.
    """

    __slots__ = ("_added", "_callback", "_due", "_host", "_timer", "_wanted")

    def __init__(
        self,
        host: Host,
        name: str,
        callback: Callable[[T], None],
        wanted: Callable[[T], bool] = lambda item: True,
    ) -> None:
        self._host = host
        self._callback = callback
        self._wanted = wanted
        self._due: list[tuple[int, int, T]] = []  # a heap: the local time, then the order of adding
        self._added = 0
        self._timer = host.timer(name, self._ring)

    def add(self, after_ns: int, item: T) -> None:
        """Start the alarm for `item`: it rings after that time on the local clock."""
        self._added += 1
        heappush(self._due, (self._host.now() + after_ns, self._added, item))
        if self._due[0][1] == self._added:
            self._timer.set(after_ns)

    def drop(self) -> None:
        """Stop all alarms."""
        self._due.clear()
        self._timer.cancel()

    def _ring(self) -> None:
        due, now = self._due, self._host.now()
        while due:
            at, _, item = due[0]
            if not self._wanted(item):
                heappop(due)
            elif at > now:
                self._timer.set(at - now)
                return
            else:
                heappop(due)
                self._callback(item)


class Calls:
    """Requests to the resource. Each is repeated until it is answered, or its term is over."""

    def __init__(self, node: Node, retry_ns: int, claim: Claim | None = None) -> None:
        assert node.host is not None
        self._node = node
        self._host = node.host
        self._claim = claim
        self._number = node.incarnation * NUMBERS
        self._open: dict[int, tuple[Effect | Inquiry, Then]] = {}
        self._retry_ns = retry_ns
        self._retries: Alarms[int] = Alarms(node.host, "call retry", self._retry)

    def effect(self, term: int, action: Action, then: Then = lambda reply: None) -> None:
        """Have something done under `term`; `then(reply)` once the resource has answered."""
        self._number += 1
        self._send(Effect(term, self._number, action, self._expected(term)), then)

    def inquire(self, term: int, question: Action, then: Then) -> None:
        """Ask something under `term`; `then(reply)` once the resource has answered."""
        self._number += 1
        self._send(Inquiry(term, self._number, question, self._expected(term)), then)

    def tell(self, term: int, action: Action, to: NodeId = RESOURCE, claim: int | None = None) -> None:
        """Have something done under `term`, once, without waiting for the answer.

        `claim` is for resources that expect a generation in place of an owner.
        """
        self._number += 1
        expected = self._expected(term) if claim is None else claim
        self._host.send(to, Effect(term, self._number, action, expected))

    def _expected(self, term: int) -> int | None:
        return None if self._claim is None else self._claim.expected(term)

    def _send(self, request: Effect | Inquiry, then: Then) -> None:
        self._open[request.number] = request, then
        self._retries.add(self._retry_ns, request.number)
        self._host.send(RESOURCE, request)

    def on_reply(self, source: NodeId, reply: EffectReply) -> None:
        """Go on with what waited for this; an answer may come twice, and the second is ignored."""
        if self._claim is not None and reply.standing is not None:
            self._claim.answered(reply.standing.term, reply.accepted, reply.standing.admitted)
        found = self._open.pop(reply.number, None)
        if found is not None:
            found[1](reply)

    def drop(self) -> None:
        """Wait for nothing any more; what was sent may still take effect."""
        self._open.clear()

    def _retry(self, number: int) -> None:
        if number not in self._open:
            return
        request, _ = self._open[number]
        if self._node.leads() == request.term:
            self._retries.add(self._retry_ns, number)
            self._host.send(RESOURCE, request)
        else:
            del self._open[number]


class Application:
    """The program of a leader, in one process of a contender. Subclasses say what it does from `start` on.

    `calls` are its requests to the resource, repeated after `retry_ns`. `work` is the time between a check
    and its effect. `handlers` are the messages that are for it and not for the protocol.
    """

    def __init__(
        self,
        node: Node,
        world: World,
        fenced: bool = False,
        retry_ns: int = 0,
        work: Distribution = Constant(0),
    ) -> None:
        assert node.host is not None
        self.node = node
        self.host: Host = node.host
        needs_claim = fenced and not world.protocol.ordered_terms
        self.claim = Claim(node, RESOURCE) if needs_claim else None
        self.calls = Calls(node, retry_ns, self.claim)
        self.handlers: dict[type, Handler] = {
            EffectReply: self.calls.on_reply,
            **({} if self.claim is None else self.claim.handlers),
        }
        lengths = Draws(Sampler(work, world.seed.key(f"{node.name} work")))
        self._lengths = None if work == Constant(0) else lengths
        self._work: Alarms[Callable[[], None]] = Alarms(self.host, "work", lambda then: then())

    def start(self, term: int) -> None:
        """The node thinks from here on that it leads; `term` is as its protocol has it."""

    def stop(self) -> None:
        """The node has learned that it no longer leads: finish nothing of what was begun."""
        self.calls.drop()
        self._work.drop()

    def work(self, then: Callable[[], None]) -> None:
        """Work for a while on the local clock, and call `then`."""
        length_ns = 0 if self._lengths is None else self._lengths.draw()
        if length_ns:
            self._work.add(length_ns, then)
        else:
            then()

    def answer(self, request: Request, outcome: Any, value: Any = None, term: int = -1) -> None:
        """Answer a client; without an `term` nothing was done for it."""
        number = self.node.term_of(term)
        self.host.send(request.client, Reply(request.client, request.serial, outcome, value, None, number))


class Applications:
    """Gives each process of a contender its application, and tells that when it leads."""

    def __init__(self, world: World, create: Callable[[Node], Application]) -> None:
        self._world = world
        self._create = create
        self._running: dict[str, Application] = {}
        listen = world.trace.listen
        listen("started", self._started)
        listen("acquiring", self._acquiring)
        listen("led", self._led)
        listen("followed", self._followed)
        listen("crashed", self._crashed)

    def _started(self, name: str, incarnation: int) -> None:
        if name in self._world.contenders:
            node = self._world.nodes[name]
            self._running[name] = application = self._create(node)
            node.attach(application.handlers)

    def _acquiring(self, name: str, token: int) -> None:
        claim = self._running[name].claim
        if claim is not None:
            claim.begin(token)

    def _led(self, name: str, term: int) -> None:
        application, token = self._running[name], self._world.nodes[name].token
        assert token is not None
        if application.claim is not None:
            application.claim.check(self._world.protocol.name, token)
        application.start(token)

    def _followed(self, name: str, reason: str) -> None:
        if reason != "crashed":  # the dead do nothing any more
            self._running[name].stop()

    def _crashed(self, name: str) -> None:
        self._running.pop(name, None)
