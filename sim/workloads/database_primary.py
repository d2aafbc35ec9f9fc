"""Database primary: clients read and write through the leader.

The store is the replicated log of the contenders where they keep one, as in Raft. Otherwise, or with
`external: true`, it is a resource outside the group. Then the leader reads the record that a command changes,
works, and writes what it made of the record in its place. If another leader wrote in between, the store has
lost that update. It is lost to a client if the client was told that it was done.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from protocols.api import NodeId, ProtocolSpec, Request, parameter, record
from sim.rng.distributions import Constant
from sim.trace.records import LOST_STATE, Violated
from sim.workloads.application import Application, Applications
from sim.workloads.client import ClientParameters, check_clients, client_names, clients
from sim.workloads.registry import BUILT_IN, RESOURCE, UPDATES_LOST, Added, WorkloadSpec, keeps_log
from sim.workloads.resource import Action, Effect, EffectReply, Resource, ResourceImage, Truth

if TYPE_CHECKING:
    from sim.engine.node import Node
    from sim.engine.world import World
    from sim.rng.streams import Stream


@dataclass(frozen=True, slots=True)
class Parameters(ClientParameters):
    """What the clients ask for, and where the store is."""

    reads: float = parameter(0.0, "ratio", "share of commands that read", 0)
    keys: int = parameter(10, "count", "number of keys, each as likely as another", 1)
    external: bool = parameter(False, "flag", "the store is outside of a group that could replicate it")
    fenced: bool = parameter(False, "flag", "a store outside rejects requests of old leaders")
    work: int = parameter(0, "duration", "with a store outside: from reading a record to writing it", 0)


def check(parameters: Parameters) -> Iterable[str]:
    """Return the rules that the parameters break."""
    yield from check_clients(parameters)
    if parameters.reads > 1:
        yield "reads is a share of at most 100%"


class Primary(Application):
    """The leader of a store outside: does the commands on one key one after the other."""

    def __init__(self, node: Node, world: World, parameters: Parameters) -> None:
        work = Constant(parameters.work)
        super().__init__(node, world, parameters.fenced, parameters.attempt_timeout, work)
        self._waiting: defaultdict[Any, deque[Request]] = defaultdict(deque)
        self.handlers[Request] = self.on_request

    def stop(self) -> None:
        """Do nothing more; clients will ask elsewhere."""
        super().stop()
        self._waiting.clear()

    def on_request(self, client: NodeId, request: Request) -> None:
        """Take a command, unless another node leads."""
        if self.node.leads() is None:
            self.answer(request, "not_leader")
            return
        queue = self._waiting[request.command[1]]
        if all((waits.client, waits.serial) != (client, request.serial) for waits in queue):
            queue.append(request)
            if len(queue) == 1:
                self._read(request)

    def _read(self, request: Request) -> None:
        """Check the belief, then act on it."""
        term = self.node.leads()
        if term is None:
            self._done(request, "not_leader")
        else:
            question = request.command[1], (request.client, request.serial)
            self.calls.inquire(term, question, lambda reply: self._found(request, term, reply))

    def _found(self, request: Request, term: int, reply: EffectReply) -> None:
        if not reply.accepted:
            self._done(request, "not_leader")
            return
        version, value, is_done = reply.result
        if request.command[0] == "get":
            self._done(request, "ok", value, term)
        elif is_done:
            self._done(request, "ok", None, term)
        else:
            self.work(lambda: self._write(request, term, version))

    def _write(self, request: Request, term: int, version: int) -> None:
        def written(reply: EffectReply) -> None:
            if reply.accepted:
                self._done(request, "ok", None, term)
            else:  # of two attempts the first may have been taken
                self._done(request, "unknown")

        _, key, value = request.command
        self.calls.effect(term, (key, value, version, (request.client, request.serial)), written)

    def _done(self, request: Request, outcome: Any, value: Any = None, term: int = -1) -> None:
        """Answer, and go on with the next command on that key."""
        self.answer(request, outcome, value, term)
        queue = self._waiting[request.command[1]]
        queue.popleft()
        if queue:
            self._read(queue[0])


Update = tuple[NodeId, int]
"""A client's command: client and serial."""


@record
class Put:
    """What the store must not forget: a record's new value, the command that made it, and the request."""

    key: Any
    value: Any
    update: Update
    request: tuple[NodeId, int]


class StoreImage(ResourceImage):
    """The disk of the store: for each key, its version and value; the commands and requests done so far."""

    def __init__(self) -> None:
        super().__init__()
        self.rows: dict[Any, tuple[int, Any]] = {}
        self.done: dict[Update, None] = {}
        self.requests: dict[tuple[NodeId, int], None] = {}

    def row(self, key: Any) -> tuple[int, Any]:
        """Return version and value of a key; version 0 is that of a key which was never written."""
        return self.rows.get(key, (0, None))

    def keep(self, record: Put) -> None:
        """Fold one record."""
        self.rows[record.key] = (self.row(record.key)[0] + 1, record.value)
        self.done[record.update] = None
        self.requests[record.request] = None


class Store(Resource):
    """Keeps records. A request that comes twice is one request."""

    image: StoreImage

    def perform(self, source: NodeId, effect: Effect) -> int | None:
        """Replace a record; return the version that it had, None if it comes a second time."""
        key, value, _, update = effect.action
        request = source, effect.number
        if request in self.image.requests:
            return None
        version = self.image.row(key)[0]
        self.write(Put(key, value, update, request))
        return version

    def answer(self, question: Action) -> tuple[int, Any, bool]:
        """Return version and value of a record, and whether that command was done."""
        key, update = question
        return *self.image.row(key), update in self.image.done


class Updates(Truth):
    """The truth about the updates: which made each version, and which the clients were told are done."""

    def __init__(self, world: World) -> None:
        super().__init__(world, SPEC.anomalies)
        self._made: defaultdict[Any, list[Update]] = defaultdict(list)
        self._gone: dict[Update, tuple[NodeId, int]] = {}  # overwritten, by which leader
        self._told: dict[Update, None] = {}

    def happened(self, resource: NodeId, node: NodeId, term: int, action: Action, result: Any) -> None:
        """A record that had version `result` was replaced by what was made of the version that was read."""
        if result is None:
            return
        super().happened(resource, node, term, action, result)
        key, _, read, update = action
        self._made[key].append(update)
        for lost in self._made[key][read:result]:
            if lost not in self._gone:
                self._gone[lost] = (node, term)
                detail = f"update {lost[1]} of {lost[0]} to {key}, by update {update[1]} of {update[0]}"
                self.count("updates_overwritten", resource, node, term, detail)
                self._lose(lost)

    def told(self, client: NodeId, serial: int) -> None:
        """A client was told that its update is done."""
        self._told[client, serial] = None
        self._lose((client, serial))

    def _lose(self, update: Update) -> None:
        if update in self._gone and update in self._told:
            node, term = self._gone[update]
            detail = f"update {update[1]} of {update[0]} was acknowledged"
            self.count("updates_lost", RESOURCE, node, term, detail)


class LostUpdates(Truth):
    """Counts what a replicated log lost: each violation by which committed entries are gone, or differ."""

    def close(self) -> None:
        """Look for these violations."""
        for found in [*self.world.trace.milestones]:
            if type(found) is Violated and found.property in LOST_STATE:
                detail = f"{found.property}: {found.evidence}"
                self.count("updates_lost", "log", found.nodes[0], -1, detail)


def _attach(parameters: Parameters, world: World) -> dict[str, Added]:
    def draw(choices: Stream, serial: int) -> Action:
        key = choices.randrange(0, parameters.keys)
        return ("get", key) if choices.chance(parameters.reads) else ("put", key, serial)

    if not _resources(parameters, world.protocol):
        if world.trace.level != "off":
            LostUpdates(world, UPDATES_LOST)
        return clients(world, parameters, draw)
    updates = Updates(world)
    Applications(world, lambda node: Primary(node, world, parameters))
    store = Added(lambda host, image: Store(host, image, parameters.fenced, updates), StoreImage())
    return {RESOURCE: store, **clients(world, parameters, draw, updates.told)}


def _resources(parameters: Parameters, protocol: ProtocolSpec) -> tuple[str, ...]:
    return () if keeps_log(protocol) and not parameters.external else (RESOURCE,)


SPEC = WorkloadSpec(
    name="database-primary",
    summary="clients read and write through the leader; harm: stale writes, updates overwritten and lost",
    parameters=Parameters,
    check=check,
    clients=client_names,
    resources=_resources,
    attach=_attach,
    anomalies=BUILT_IN["database-primary"],
)
