"""The clients of a primary with replicas, and the count of their lost writes.

The workload `database-primary` uses this module for protocols with `ProtocolSpec.replication`. A write is
lost if it was confirmed to its client and the final primary lacks it. A primary counts as down while clients
wait for longer than the client timeout and it confirms none of their writes, whether it refuses them, waits
for a synchronous replica, or the clients have not found it yet.
"""

from __future__ import annotations

from collections import defaultdict
from functools import partial
from itertools import groupby
from typing import TYPE_CHECKING, Any, NamedTuple

from protocols.api import MS, SECOND, Host, NodeId
from protocols.common.replication import FindPrimary, Position, PrimaryIs
from sim.trace.records import OperationOutcome
from sim.workloads.client import ClientParameters, Command, Draw, StickyClient, name_clients
from sim.workloads.registry import LOST_WRITE_PERIOD, UPDATES_LOST, ExtraNode
from sim.workloads.resource import AnomalyChecker

if TYPE_CHECKING:
    from sim.world import World

MISSED_CHECKS = 3
"""An answer is dropped after this many unanswered checks, as with `fall 3` in Patroni's haproxy.cfg."""


class _Confirmation(NamedTuple):
    term: int
    at_ns: int
    client: NodeId
    positions: list[Position]  # one for each time that a retried write was executed


class LostWrites(AnomalyChecker):
    """Compares the confirmed writes with the data of the final primary at the end of the run."""

    def __init__(self, world: World) -> None:
        super().__init__(world, (*UPDATES_LOST, LOST_WRITE_PERIOD))
        self._positions: defaultdict[tuple[NodeId, int], list[Position]] = defaultdict(list)
        self._confirmations: defaultdict[NodeId, list[_Confirmation]] = defaultdict(list)
        self._holders: dict[NodeId, Any] = {}  # the latest process of each contender, unless wiped since
        self._was_wiped = False
        world.trace.listen("written", self._on_written)
        world.trace.listen("started", self._on_started)
        world.trace.listen("wiped", self._on_wiped)

    def _on_started(self, node: NodeId, incarnation: int) -> None:
        if node in self.world.contenders:
            self._holders[node] = self.world.nodes[node].process

    def _on_wiped(self, node: NodeId) -> None:
        if self._holders.pop(node, None) is not None:
            self._was_wiped = True

    def _on_written(self, node: NodeId, client: NodeId, serial: int, position: Position) -> None:
        self._positions[client, serial].append(position)

    def on_confirmed(self, client: NodeId, serial: int, node: NodeId, term: int) -> None:
        """Record that a client has received the confirmation of a write."""
        confirmation = _Confirmation(term, self.world.now, client, self._positions[client, serial])
        self._confirmations[node].append(confirmation)

    def close(self) -> None:
        """Count each unbroken series of lost writes that one primary confirmed."""
        self.measure("lost_write_period", 0)
        finals = self._list_final_positions()

        def term_if_lost(write: _Confirmation) -> int | None:
            for final in finals:
                if any(map(final.includes, write.positions)):
                    return None
            return write.term

        for node, confirmations in self._confirmations.items():
            for term, group in groupby(confirmations, term_if_lost):
                if term is not None:
                    victims = tuple((write.client, write.at_ns) for write in group)
                    times = [at_ns for _, at_ns in victims]
                    detail = f"confirmed until {times[-1] / SECOND:.1f} s"
                    self.count("updates_lost", node, node, term, detail, len(times), times[0], victims)
                    self.measure("lost_write_period", times[-1] - times[0])
                    self.world.tally.on_lost(times)

    def _list_final_positions(self) -> list[Position]:
        """Return the position of the final primary or, without one, those that a successor could have."""
        if (leader := self.world.leader()) is not None:
            return [self._holders[leader].position]
        if self._was_wiped:
            return [process.position for process in self._holders.values()]
        writes = [write for of_node in self._confirmations.values() for write in of_node]
        newest = max(writes, key=lambda write: (write.term, write.at_ns), default=None)
        return [] if newest is None else [newest.positions[-1]]


class DatabaseClient(StickyClient):
    """Stays with a server as long as that confirms its writes, and then tries the next one.

    This is how libpq treats a list of hosts with `target_session_attrs=read-write`.
    """

    def __init__(
        self, host: Host, world: World, parameters: ClientParameters, draw: Draw, lost: LostWrites
    ) -> None:
        super().__init__(host, world, parameters, draw, None)
        self._lost = lost

    def wait_for(self, primary: NodeId) -> None:
        """Let the writes that found no primary count as waiting for one that has just been promoted."""
        world = self._world
        looking = [command for command in self._open.values() if command.waiting or command.attempts > 1]
        if looking and self._reaches(self._host.id, primary):
            gives_up_ns = max(command.invoked_at for command in looking) + self._parameters.deadline
            world.leader_events.on_store_requested(
                primary, world.kernel.start_ns, patience_ns=gives_up_ns - world.now
            )

    def submit(self, command: tuple[object, ...]) -> int:
        """Begin a write. Every primary counts as waiting for it, wherever the client sends it.

        The exception is a primary that other clients reach and this one does not. At a low rate of writes,
        the gaps between those of the others would otherwise count as outages.
        """
        world = self._world
        for node in world.contenders:
            if self._reaches(self._host.id, node) or not any(
                self._reaches(client, node) for client in world.group.clients
            ):
                world.leader_events.on_store_requested(node, world.now, patience_ns=self._parameters.deadline)
        return super().submit(command)

    def _reaches(self, client: NodeId, node: NodeId) -> bool:
        network = self._world.network
        return not (network.is_cut(client, node) or network.is_cut(node, client))

    def _complete(
        self, command: Command, outcome: OperationOutcome, value: object, node: str, term: int
    ) -> None:
        super()._complete(command, outcome, value, node, term)
        if outcome == "ok":
            self._lost.on_confirmed(self._host.id, command.serial, node, term)
            self._world.trace.emit("write_confirmed", node, term)
            self._world.leader_events.on_store_confirmed(node, command.invoked_at)


class HealthCheckedClient(DatabaseClient):
    """Sends its writes only to the primary that the latest health checks name, as a proxy beside it would."""

    def __init__(
        self,
        host: Host,
        world: World,
        parameters: ClientParameters,
        draw: Draw,
        lost: LostWrites,
        interval_ns: int,
    ) -> None:
        super().__init__(host, world, parameters, draw, lost)
        self._interval_ns = interval_ns
        self._target = ""
        self._checks = 0
        self._answers: dict[NodeId, tuple[int, PrimaryIs]] = {}  # by sender, with the number of the check
        self._timer = host.timer("health check", self._check)
        self.handlers = {**self.handlers, PrimaryIs: self._on_answer}

    def start(self) -> None:
        """Start the writes, and the health checks: one at once, and the others at a random phase."""
        super().start()
        self._check()
        self._timer.set(self._host.random.randrange(0, self._interval_ns))

    def _check(self) -> None:
        self._timer.set(self._interval_ns)
        self._choose()
        self._checks += 1
        for node in dict.fromkeys([*self._world.contenders, *self._world.servers]):
            self._host.send(node, FindPrimary())

    def _on_answer(self, source: NodeId, answer: PrimaryIs) -> None:
        self._answers[source] = self._checks, answer
        self._choose()

    def _choose(self) -> None:
        # The highest term wins. Within a term the current target stays, so that the client does not flap.
        named = [
            (answer.term, answer.node == self._target, self._servers.index(answer.node))
            for check, answer in self._answers.values()
            if answer.node is not None and (answer.is_lasting or self._checks - check < MISSED_CHECKS)
        ]
        self._target = self._servers[max(named)[2]] if named else ""

    def _attempt(self, command: Command) -> None:
        if self._target:
            super()._attempt(command)
        else:
            command.waiting = True
            self._retries.add(max(self._parameters.retry_interval, MS), command)

    def _choose_server(self, command: Command) -> NodeId:
        return self._target

    def _switch_to(self, server: NodeId) -> bool:
        return False

    def _switch_from(self, failed: NodeId) -> None:
        """Stay with the target: only a health check changes it."""


def _on_served(world: World, node: NodeId, term: int) -> None:
    for name in world.group.clients:
        client = world.nodes[name].process
        if isinstance(client, DatabaseClient):
            client.wait_for(node)


def create_clients(
    world: World, parameters: ClientParameters, draw: Draw, health_check_ns: int
) -> dict[str, ExtraNode]:
    """Return the client nodes. They use no health check if its interval is 0."""
    lost = LostWrites(world)
    world.trace.listen("served", partial(_on_served, world))

    def create(host: Host, image: object) -> DatabaseClient:
        if health_check_ns:
            return HealthCheckedClient(host, world, parameters, draw, lost, health_check_ns)
        return DatabaseClient(host, world, parameters, draw, lost)

    return {name: ExtraNode(create) for name in name_clients(parameters)}
