"""`Bench`: a test takes the steps of several processes from Python, while the invariants watch."""

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any

from protocols.api import NodeId, ProtocolSpec
from protocols.api.host import make_instance_id
from protocols.common.tcp import PACKETS
from protocols.testing import Effect, RecordingHost, group_of
from sim.invariants import PROPERTIES
from sim.steps.world import StepWorld
from sim.syntax.base import nearest


class _ConnectedHost(RecordingHost):
    """Records what a process does, and also lets it happen in a world."""

    def __init__(self, id: NodeId, world: StepWorld) -> None:
        super().__init__(id)
        self._world = world

    def send(self, to: NodeId, message: object) -> None:
        super().send(to, message)
        self._world.send(self.id, to, message)

    def save(self, record: object) -> None:
        super().save(record)
        self._world.save(self.id, record)

    def exit(self, reason: str) -> None:
        super().exit(reason)
        self._world.exit(self.id, reason)

    def lead(self, term: int | None = None) -> None:
        super().lead(term)
        self._world.lead(self.id, term)

    def follow(self, reason: str) -> None:
        super().follow(reason)
        self._world.follow(self.id, reason)

    def release(self, reason: str = "released") -> None:
        super().release(reason)
        self._world.follow(self.id, reason)

    def note(self, kind: str, *values: object) -> None:
        super().note(kind, *values)
        self._world.note(self.id, kind, *values)


@dataclass(frozen=True, slots=True, eq=False)
class Envelope:
    """A message in flight on a `Bench`. Envelopes compare by identity, so duplicates stay distinct.

    Attributes:
        source: The name of the sender.
        target: The name of the receiver.
        message: The message.
    """

    source: NodeId
    target: NodeId
    message: Any


class Bench:
    """A cluster for unit tests, in which the test decides when messages arrive and timers fire.

    All processes are started at once. Disk writes complete immediately unless `stall_disk` is called.

    The bench checks the protocol's invariants. If a call such as `deliver` leads to a violation, that call
    raises `AssertionError`. No time passes unless the test sets the clocks of the `hosts`. When you test a
    lease, it is therefore up to you to fire the timers in a realistic order.

    Args:
        spec: The protocol.
        parameters: The protocol's settings, as an instance of `spec.parameters`.
        ignore: The properties whose violations should not raise an exception. A test needs this if it makes
            up messages or disk contents that no node has produced.

    Raises:
        ValueError: A name in `ignore` is not the name of a property that leadersim checks.

    Attributes:
        processes: The running processes by node name.
        hosts: The `RecordingHost` of each node.
        storages: The durable state of each node.
        network: The messages in flight between nodes, oldest first.
        mail: The messages sent to receivers that are not nodes of the protocol, such as clients.
        effects: Everything that the processes have done, such as sending a message or setting a timer, as
            pairs of a node name and an `Effect`.
        violations: A dict that maps the name of each violated property to a description of its first
            violation. It includes the ignored properties.
        ignore: The set of ignored properties, which the test may change.
        now_ns: The time, in nanoseconds, to which the clocks of a restarted process are set.
    """

    def __init__(self, spec: ProtocolSpec, parameters: object, ignore: Collection[str] = ()) -> None:
        for name in ignore:
            if name not in PROPERTIES:
                raise ValueError(f"there is no property {name!r}{nearest(name, PROPERTIES)}")
        self.group = group_of(spec, parameters)
        self.parameters: Any = parameters
        self.now_ns = 0  # the initial clocks of a process that is started
        self.network: list[Envelope] = []
        self.mail: list[Envelope] = []
        self.effects: list[tuple[NodeId, Effect]] = []
        self._starts: Counter[NodeId] = Counter()
        self.hosts: dict[NodeId, RecordingHost] = {}
        self.violations: dict[str, str] = {}
        self.ignore = set(ignore)
        self._failures: list[str] = []
        self._world = StepWorld(spec, parameters, self.group, self._post, self._report)
        self.processes = self._world.processes
        self.storages = self._world.storages
        for name in self._world.roles:
            self.restart(name)

    def restart(self, node: NodeId) -> None:
        """Start a crashed node's process from its durable state.

        Args:
            node: The name of the node.
        """
        assert node not in self.processes, f"{node} is running"
        host = self.hosts[node] = _ConnectedHost(node, self._world)
        host.instance_id = make_instance_id(self._starts[node])
        self._starts[node] += 1
        host.now_ns = host.wall_ns = self.now_ns
        self._world.start(host)
        self._perform(node)

    def crash(self, node: NodeId) -> None:
        """Kill a process. Its unfinished disk writes are lost, as are the messages waiting for them.

        Args:
            node: The name of the node.
        """
        assert node in self.processes, f"{node} is not running"
        self._world.crash(node)
        self._perform(node)

    def stall_disk(self, node: NodeId) -> None:
        """Delay a node's disk writes, and the messages that wait for them, until you call `resume_disk`.

        Args:
            node: The name of the node.
        """
        self._world.stall_disk(node)

    def resume_disk(self, node: NodeId) -> None:
        """Complete a node's pending disk writes and send the messages that waited for them.

        Args:
            node: The name of the node.
        """
        self._world.resume_disk(node)
        self._perform(node)

    def fire(self, node: NodeId, timer: str) -> None:
        """Make one of a node's timers expire now. The timer must currently be set.

        Args:
            node: The name of the node.
            timer: The name of the timer.
        """
        assert node in self.processes, f"{node} is not running"
        self.hosts[node].timers[timer].fire()
        self._perform(node)

    def tell(self, source: NodeId, target: NodeId, message: object) -> None:
        """Deliver a new message immediately, bypassing `network`. A crashed receiver ignores it.

        Args:
            source: The name of the sender.
            target: The name of the receiver.
            message: The message.
        """
        if target not in self.processes:
            return
        if isinstance(message, PACKETS):
            self.hosts[target].tcp.handlers[type(message)](source, message)
        else:
            self._world.receive(source, target, message)
        self._perform(target)

    def pending(
        self, kind: type | None = None, source: NodeId | None = None, target: NodeId | None = None
    ) -> list[Envelope]:
        """Return the messages in flight, oldest first.

        Args:
            kind: If given, return only messages of this class.
            source: If given, return only messages from this node.
            target: If given, return only messages to this node.
        """
        return [
            envelope
            for envelope in self.network
            if (kind is None or isinstance(envelope.message, kind))
            and source in (None, envelope.source)
            and target in (None, envelope.target)
        ]

    def deliver(self, *envelopes: Envelope) -> None:
        """Deliver messages that are in flight.

        Args:
            *envelopes: The messages, in the order of delivery.
        """
        for envelope in envelopes:
            self.network.remove(envelope)
            self.tell(envelope.source, envelope.target, envelope.message)

    def drop(self, *envelopes: Envelope) -> None:
        """Lose messages that are in flight.

        Args:
            *envelopes: The messages to lose. If you pass none, all messages in flight are lost.
        """
        for envelope in envelopes or self.network.copy():
            self.network.remove(envelope)

    def duplicate(self, envelope: Envelope) -> Envelope:
        """Append a copy of a message to `network`.

        Args:
            envelope: The message.

        Returns:
            The copy.
        """
        copy = Envelope(envelope.source, envelope.target, envelope.message)
        self.network.append(copy)
        return copy

    def settle(self, among: Collection[NodeId] | None = None) -> None:
        """Deliver messages, oldest first, until none is in flight.

        Args:
            among: Deliver only between these nodes. The default is all nodes.

        Raises:
            RuntimeError: Messages are still in flight after 10,000 deliveries.
        """
        for _ in range(10_000):
            ready = (
                sent
                for sent in self.network
                if among is None or (sent.source in among and sent.target in among)
            )
            envelope = next(ready, None)
            if envelope is None:
                return
            self.deliver(envelope)
        raise RuntimeError("10,000 deliveries and still messages under way")

    def _perform(self, node: NodeId) -> None:
        """Finish the step that a node has begun."""
        self._world.finish_step()
        self._collect(node)
        failures = self._failures
        self._failures = []
        if failures:
            raise AssertionError("\n".join(failures))

    def _collect(self, node: NodeId) -> None:
        self.effects += [(node, effect) for effect in self.hosts[node].take()]

    def _post(self, source: NodeId, target: NodeId, message: object) -> None:
        queue = self.network if target in self.storages else self.mail
        queue.append(Envelope(source, target, message))

    def _report(self, property: str, evidence: str) -> None:
        self.violations.setdefault(property, evidence)
        if property not in self.ignore:
            self._failures.append(f"{property} is violated: {evidence}")
