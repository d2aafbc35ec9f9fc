"""Configuration updates: the leader publishes numbered configurations to subscribers.

The registry, a resource, gives out each number once. The leader pushes what the registry has committed to the
subscribers, which are the clients ("c1", ...). A new leader asks the registry for the newest configuration
and pushes it again, since the old leader may not have got so far.

A fenced subscriber rejects what an old leader pushes, and what is older than what it has. Where terms have
no order, a fenced registry gives them one: it counts its owners.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from protocols.api import MS, Host, NodeId, parameter, record
from sim.rng.distributions import Constant
from sim.workloads.application import Application, Applications
from sim.workloads.registry import BUILT_IN, RESOURCE, Added, WorkloadSpec
from sim.workloads.resource import Action, Effect, EffectReply, Resource, ResourceImage, Truth

if TYPE_CHECKING:
    from sim.engine.node import Node
    from sim.engine.world import World


@dataclass(frozen=True, slots=True)
class Parameters:
    """How often there is a new configuration, and how many subscribers get it."""

    interval: int = parameter(500 * MS, "duration", "time from one configuration to the next", 1)
    subscribers: int = parameter(3, "count", "number of subscribers", 1)
    work: int = parameter(0, "duration", "from the check of the belief to the publication", 0)
    retry: int = parameter(300 * MS, "duration", "a request unanswered for so long is repeated", 1)
    fenced: bool = parameter(False, "flag", "registry and subscribers reject requests of old leaders")


def check(parameters: Parameters) -> Iterable[str]:
    """Return the rules that the parameters break."""
    if parameters.work >= parameters.interval:
        yield "work takes as long as the interval between two configurations, or longer"


def subscribers(parameters: Parameters) -> tuple[str, ...]:
    """Return the names of the subscribers."""
    return tuple(f"c{number}" for number in range(1, parameters.subscribers + 1))


class Publisher(Application):
    """The leader: commits a configuration now and then, and pushes it."""

    def __init__(self, node: Node, world: World, parameters: Parameters) -> None:
        super().__init__(node, world, parameters.fenced, parameters.retry, Constant(parameters.work))
        self._parameters = parameters
        self._next = self.host.timer("next configuration", self._check)
        self._newest = 0
        self._committing = False

    def start(self, term: int) -> None:
        """Ask what is in force."""
        self.calls.inquire(term, ("newest",), lambda reply: self._told(term, reply))

    def stop(self) -> None:
        """Publish no more."""
        self._next.cancel()
        super().stop()

    def _told(self, term: int, reply: EffectReply) -> None:
        if reply.accepted:
            self._newest, self._committing = reply.result[0], False
            if self._newest:  # a new one right after it might overtake it
                self._push(term, reply.result, reply)
                self._next.set(self._parameters.interval)
            else:
                self._check()

    def _check(self) -> None:
        """Check the belief, then act on it: now, or when the work is done."""
        term = self.node.leads()
        if term is None:
            return
        self._next.set(self._parameters.interval)
        if not self._committing:
            self._newest, self._committing = self._newest + 1, True
            configuration = self._newest, self.host.id, term
            self.work(lambda: self._commit(term, configuration))

    def _commit(self, term: int, configuration: Action) -> None:
        def committed(reply: EffectReply) -> None:
            self._committing = False
            if reply.accepted:
                self._push(term, configuration, reply)

        self.calls.effect(term, configuration[:1], committed)

    def _push(self, term: int, configuration: Action, reply: EffectReply) -> None:
        """Push what the registry said in `reply`, which also gives an order to leaders that have none."""
        generation = None if reply.standing is None else reply.standing.admitted.generation
        for subscriber in subscribers(self._parameters):
            self.calls.tell(term, configuration, subscriber, generation)


@record
class Configured:
    """What registry and subscribers must not forget: their newest configuration, and who made it."""

    number: int
    node: NodeId
    term: int


class ConfigurationImage(ResourceImage):
    """The disk of the registry, or of a subscriber."""

    def __init__(self) -> None:
        super().__init__()
        self.newest = Configured(0, "", -1)

    def keep(self, record: Configured) -> None:
        """Fold one record."""
        self.newest = record


class Registry(Resource):
    """Commits configurations under their numbers; the newest commit is in force."""

    image: ConfigurationImage

    def perform(self, source: NodeId, effect: Effect) -> None:
        """Commit; a repetition changes nothing."""
        wanted = Configured(effect.action[0], source, effect.term)
        if wanted != self.image.newest:
            self.write(wanted)

    def answer(self, question: Action) -> tuple[int, NodeId, int]:
        """Return number and maker of the configuration in force."""
        newest = self.image.newest
        return newest.number, newest.node, newest.term


class Subscriber(Resource):
    """Uses the configuration that it was sent last; a fenced one, the newest that it was sent."""

    image: ConfigurationImage
    ordered = True  # by the registry

    def perform(self, source: NodeId, effect: Effect) -> int | None:
        """Take a configuration; return the number of the one before, None if this one is not taken."""
        wanted, before = Configured(*effect.action), self.image.newest
        if wanted == before or (self.fence.fenced and wanted.number < before.number):
            return None
        self.write(wanted)
        return before.number


class Configurations(Truth):
    """The truth about the configurations: who made which number, and what subscribers have."""

    def __init__(self, world: World, parameters: Parameters) -> None:
        super().__init__(world, SPEC.anomalies)
        self._makers: dict[int, tuple[NodeId, int]] = {}
        self._newest_at = dict.fromkeys(subscribers(parameters), (0, 0))  # number and when it came

    def happened(self, resource: NodeId, node: NodeId, term: int, action: Action, result: Any) -> None:
        """The registry has committed a configuration, or a subscriber has taken one in place of `result`."""
        if resource == RESOURCE:
            self._committed(node, term, action[0])
        elif result is not None:
            self._taken(resource, node, term, action[0], result)

    def _committed(self, node: NodeId, term: int, number: int) -> None:
        maker = self._makers.setdefault(number, (node, term))
        if maker != (node, term):
            detail = f"number {number} was published by {maker[0]} in term {maker[1]}"
            self.count("duplicate_numbers", RESOURCE, node, term, detail)

    def _taken(self, subscriber: NodeId, node: NodeId, term: int, number: int, before: int) -> None:
        if number < before:
            detail = f"number {number} after number {before}"
            self.count("older_after_newer", subscriber, node, term, detail)
        newest, since = self._newest_at[subscriber]
        if number > newest:
            self.measure("staleness", self.world.now - since)
            self._newest_at[subscriber] = number, self.world.now

    def close(self) -> None:
        """Nothing newer has come to any subscriber until the end."""
        for _, since in self._newest_at.values():
            self.measure("staleness", self.world.now - since)


def _attach(parameters: Parameters, world: World) -> dict[str, Added]:
    truth = Configurations(world, parameters)
    Applications(world, lambda node: Publisher(node, world, parameters))

    def added(resource: type[Resource]) -> Added:
        def create(host: Host, image: ResourceImage) -> Resource:
            return resource(host, image, parameters.fenced, truth)

        return Added(create, ConfigurationImage())

    return {RESOURCE: added(Registry), **{name: added(Subscriber) for name in subscribers(parameters)}}


SPEC = WorkloadSpec(
    name="config-updates",
    summary="the leader publishes numbered configurations; harm: one number twice, older after newer, stale",
    parameters=Parameters,
    check=check,
    clients=subscribers,
    attach=_attach,
    anomalies=BUILT_IN["config-updates"],
)
