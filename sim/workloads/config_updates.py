"""Configuration updates: the leader publishes numbered configurations to subscribers.

The leader commits each configuration to the registry, which is the resource. Each number should be used only
once. The leader then pushes the configuration to the subscribers, which are the client nodes ("c1", ...). A
new leader reads the newest number from the registry, and publishes the next configuration at once.

Pushes travel on separate connections, and can overtake each other. No election could prevent that, so every
subscriber ignores a push that is older than the configuration which it has from the same leadership.

A fenced subscriber rejects pushes from an old leader, and configurations older than its own.

Staleness is the time by which a subscriber waits longer than `interval` for a newer configuration. Its first
wait begins when the first leader reaches the registry, just as the first election is not downtime. A
subscriber that waits for longer than the client timeout is not served; see `sim.workloads.deliveries`.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from protocols.api import MS, NodeId, parameter, record
from sim.rng.distributions import Constant
from sim.workloads.application import Application, Applications
from sim.workloads.deliveries import Deliveries
from sim.workloads.registry import BUILT_IN, RESOURCE, ExtraNode, WorkloadSpec
from sim.workloads.resource import Action, AnomalyChecker, Resource, ResourceImage, StoreReply, StoreWrite
from sim.workloads.timer_queue import Ticker

if TYPE_CHECKING:
    from sim.nodes.node import Node
    from sim.world import World


@dataclass(frozen=True, slots=True)
class Parameters:
    """The parameters of the config-updates workload."""

    interval: int = parameter(
        500 * MS, "duration", "Interval at which the leader publishes a new configuration.", 1
    )
    subscribers: int = parameter(3, "count", "Number of subscribers that receive each configuration.", 1)
    work: int = parameter(
        0,
        "duration",
        "Time between a node checking that it is the leader and committing the configuration. Must be "
        "shorter than interval.",
        0,
    )
    retry: int = parameter(
        300 * MS,
        "duration",
        "How long the leader waits before it retries a request to the registry, which stores the "
        "configurations. Set it above the round-trip time.",
        1,
    )
    fenced: bool = parameter(
        False,
        "flag",
        "The registry and the subscribers check fencing tokens and reject old leaders.",
        kind="safeguard",
        mitigation=(True, "the registry has to check terms, and each subscriber terms and numbers"),
    )


def check(parameters: Parameters) -> Iterable[str]:
    """Yield a message for each invalid setting."""
    if parameters.work >= parameters.interval:
        yield "work must be shorter than interval"


def name_subscribers(parameters: Parameters) -> tuple[str, ...]:
    """Return the names of the subscribers."""
    return tuple(f"c{number}" for number in range(1, parameters.subscribers + 1))


class Publisher(Application):
    """Periodically commits a new configuration and pushes it to the subscribers."""

    def __init__(self, node: Node, world: World, parameters: Parameters) -> None:
        super().__init__(node, world, parameters.fenced, parameters.retry, Constant(parameters.work))
        self._parameters = parameters
        self._next = Ticker(self.host, "next configuration", self._check, parameters.interval)
        self._newest = 0
        self._committing = False

    def start(self, term: int) -> None:
        """Read the number of the current configuration from the registry."""
        self.calls.read(term, ("newest",), self._on_newest)

    def stop(self) -> None:
        """Stop publishing."""
        self._next.cancel()
        super().stop()

    def _on_newest(self, reply: StoreReply) -> None:
        if reply.accepted:
            self._newest = reply.result
            self._committing = False
            self._next.start_in_this_step()

    def _check(self) -> None:
        """Check leadership, then commit the next configuration when the work is done."""
        term = self.node.leads()
        if term is None:
            return
        self._next.schedule_next()
        if not self._committing:
            self._newest = self._newest + 1
            self._committing = True
            configuration = self._newest, self.host.id, term
            self.work(term, lambda: self._commit(term, configuration))

    def _commit(self, term: int, configuration: Action) -> None:
        def on_committed(reply: StoreReply) -> None:
            self._committing = False
            if reply.accepted:
                for subscriber in name_subscribers(self._parameters):
                    self.calls.push(term, configuration, subscriber)

        self.calls.write(term, configuration[:1], on_committed)


@record
class Configured:
    """The durable record of a configuration: its number, and the leader that published it."""

    number: int
    node: NodeId
    term: int


class ConfigurationImage(ResourceImage):
    """The disk of a subscriber."""

    newest = Configured(0, "", -1)

    def apply_own(self, record: Configured) -> None:
        """Replace the current configuration."""
        self.newest = record


@dataclass
class RegistryImage(ConfigurationImage):
    """The disk of the registry, which also knows the last number that each leader has committed."""

    committed: dict[tuple[NodeId, int], int] = field(default_factory=dict)  # by node and term

    def is_changed_by(self, source: NodeId, write: StoreWrite) -> bool:
        """Return whether the request is not a retry."""
        return bool(write.action[0] > self.committed.get((source, write.term), 0))

    def apply_own(self, record: Configured) -> None:
        """Replace the current configuration."""
        super().apply_own(record)
        self.committed[record.node, record.term] = record.number


class Registry(Resource):
    """Stores the current configuration, which is the one that was committed last."""

    image: RegistryImage

    def handle_write(self, source: NodeId, write: StoreWrite) -> None:
        """Commit a configuration. A retry changes nothing."""
        if self.image.is_changed_by(source, write):
            self.write(Configured(write.action[0], source, write.term))

    def handle_read(self, query: Action) -> int:
        """Return the number of the current configuration."""
        return self.image.newest.number


class Subscriber(Resource):
    """Applies configurations, but no older one from the same leadership or, if fenced, from any."""

    image: ConfigurationImage

    def handle_write(self, source: NodeId, write: StoreWrite) -> int | None:
        """Apply a configuration. Return the previous number, or None if the configuration is ignored."""
        configuration = Configured(*write.action)
        before = self.image.newest
        is_same_leadership = (configuration.node, configuration.term) == (before.node, before.term)
        if (is_same_leadership or self.fenced) and configuration.number < before.number:
            return None
        self.write(configuration)
        return before.number


class ConfigurationChecker(AnomalyChecker):
    """Detects duplicate numbers and configurations applied out of order, and measures staleness."""

    def __init__(self, world: World, parameters: Parameters) -> None:
        super().__init__(world, SPEC.anomalies)
        self._publishers: dict[int, tuple[NodeId, int]] = {}
        self._newest_at = dict.fromkeys(name_subscribers(parameters), (0, world.now))  # (number, arrival)
        self._interval_ns = parameters.interval
        self._work_ns = parameters.work
        steady_delay_ns = parameters.interval // 2  # a whole interval would also hide a lost push
        self._deliveries = {
            name: Deliveries(world, name, parameters.interval, steady_delay_ns) for name in self._newest_at
        }
        world.trace.listen("started", self._on_running)
        world.trace.listen("resumed", self._on_running)

    def on_read(self, term: int) -> None:
        """Begin to wait for configurations when the first leader reaches the registry."""
        super().on_read(term)
        for deliveries in self._deliveries.values():
            deliveries.expect(self.world.now + self._interval_ns + self._work_ns)

    def _on_running(self, node: NodeId, *event: object) -> None:
        """Begin a subscriber's wait anew, since no leader is to blame for what it has missed meanwhile."""
        if node in self._deliveries and self.first_read_ns is not None:
            self._deliveries[node].expect_next()

    def on_write(self, resource: NodeId, node: NodeId, term: int, action: Action, result: int | None) -> None:
        """Check a commit at the registry, or an update of a subscriber whose previous number was `result`."""
        if resource == RESOURCE:
            self._check_commit(node, term, action[0])
        elif result is not None:
            self._check_update(resource, node, term, action[0], result)

    def _check_commit(self, node: NodeId, term: int, number: int) -> None:
        publisher = self._publishers.setdefault(number, (node, term))
        if publisher != (node, term):
            detail = f"number {number} was published by {publisher[0]} in term {publisher[1]}"
            self.count("duplicate_numbers", RESOURCE, node, term, detail)

    def _check_update(self, subscriber: NodeId, node: NodeId, term: int, number: int, before: int) -> None:
        if number < before:
            detail = f"number {number} after number {before}"
            self.count("older_after_newer", subscriber, node, term, detail)
        else:
            self._deliveries[subscriber].expect_next()
        newest, since = self._newest_at[subscriber]
        if number > newest:
            self._measure_wait(since)
            self._newest_at[subscriber] = number, self.world.now

    def close(self) -> None:
        """Measure each subscriber's staleness from its last update to the end of the run."""
        for _, since in self._newest_at.values():
            self._measure_wait(since)

    def _measure_wait(self, since_ns: int) -> None:
        waited_ns = self.world.now - max(since_ns, self.first_read_ns or 0)
        self.measure("staleness", max(0, waited_ns - self._interval_ns))


def _attach(parameters: Parameters, world: World) -> dict[str, ExtraNode]:
    checker = ConfigurationChecker(world, parameters)
    Applications(world, lambda node: Publisher(node, world, parameters))
    nodes = {RESOURCE: Registry.on_node(RegistryImage(), parameters.fenced, checker)}
    for name in name_subscribers(parameters):
        nodes[name] = Subscriber.on_node(ConfigurationImage(), parameters.fenced, checker)
    return nodes


SPEC = WorkloadSpec(
    name="config-updates",
    summary="the leader publishes configurations; anomalies: duplicate numbers, reordering, staleness",
    parameters=Parameters,
    check=check,
    clients=name_subscribers,
    attach=_attach,
    period=lambda parameters: parameters.interval,
    longest_work=lambda parameters: parameters.interval * 9 // 10,  # the rest is for the commit
    anomalies=BUILT_IN["config-updates"],
)
