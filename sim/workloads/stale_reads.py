"""Counts stale reads while a run goes on, from nothing but what the clients have sent and received.

A value is *confirmed* once a client has learnt that it was stored: its write was acknowledged, or a read
returned it. A read is *stale* if these things happened strictly one after another: its value was confirmed,
another write to the key began, that write was confirmed, and the read began.

A history with a stale read is not linearizable. The converse does not hold, since reads may also disagree on
the order of concurrent writes. `analysis.measures.linearizability` decides that, but needs all operations.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING

from sim.trace.records import AnomalyDetected, ReadsChecked

if TYPE_CHECKING:
    from sim.world import World


@dataclass(slots=True)
class _Write:
    """When a client began to write a value, and when that value was first confirmed."""

    client: str
    began_ns: float
    confirmed_ns: float = inf


class Register:
    """What the clients know of one key. No two of its writes may have the same value."""

    def __init__(self) -> None:
        empty = _Write("", -inf, -inf)
        self.writes: dict[object, _Write] = {None: empty}  # by value
        self._newest = [empty]  # each write that, when confirmed, had begun later than all confirmed ones

    def begin_write(self, client: str, value: object, at_ns: int) -> None:
        """Record that a client has begun to write a value."""
        self.writes[value] = _Write(client, at_ns)

    def confirm(self, value: object, at_ns: int) -> None:
        """Record that a client has learnt that a value was stored."""
        write = self.writes[value]
        write.confirmed_ns = min(write.confirmed_ns, at_ns)
        if write.began_ns > self._newest[-1].began_ns:
            self._newest.append(write)

    def find_overwriter(self, value: object, before_ns: int) -> str | None:
        """Return a client that had certainly overwritten a value before that time, or None."""
        newest = next(write for write in reversed(self._newest) if write.confirmed_ns < before_ns)
        return newest.client if self.writes[value].confirmed_ns < newest.began_ns else None


class ReadChecker:
    """Follows the commands of all clients, until one of them makes the origin of a value ambiguous."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._registers: defaultdict[object, Register] = defaultdict(Register)  # by key
        self._has_read = False
        self._has_stale_read = False
        self._obstacle = ""
        # What an external store returns is not the protocol's to guarantee.
        self._reads_from_protocol = not world.group.resources
        world.trace.listen("command_began", self._on_began)
        world.trace.listen("command_succeeded", self._on_succeeded)
        world.finalizers.append(self._finish)

    def _on_began(self, client: str, command: tuple[object, ...]) -> None:
        self._obstacle = self._obstacle or self._find_obstacle(command)
        if not self._obstacle and command[0] == "put":
            _, key, value = command
            self._registers[key].begin_write(client, value, self._world.now)

    def _find_obstacle(self, command: tuple[object, ...]) -> str:
        """Return why no read can be judged after this command, or ""."""
        try:
            frozenset(command)
        except TypeError:
            return "a key or value is mutable, such as a list"
        match command:
            case ("put", key, value) if value in self._registers[key].writes:
                return f"key {key!r} was given the value {value!r}, which it has had before"
            case ("put", _, _) | ("get", _):
                return ""
        return f"only get and put can be checked, and a client sent {command!r}"

    def _on_succeeded(
        self, client: str, command: tuple[object, ...], began_ns: int, result: object, node: str, term: int
    ) -> None:
        if command[0] == "get":
            self._has_read = True
        if self._obstacle:
            return
        key = command[1]
        register = self._registers[key]
        if command[0] == "put":
            register.confirm(command[2], self._world.now)
        elif result not in register.writes:
            self._obstacle = f"{client} read {result!r} from key {key!r}, which no client had written"
            self._world.report("linearizability", (node, client), self._obstacle)
        elif writer := register.find_overwriter(result, began_ns):
            evidence = f"{node} answered {client} with a value of key {key!r} that {writer} had overwritten"
            self._record_stale_read(client, node, term, evidence)
        else:
            register.confirm(result, self._world.now)

    def _record_stale_read(self, client: str, node: str, term: int, evidence: str) -> None:
        world = self._world
        victims = ((client, world.now),)
        world.trace.add_observation(
            AnomalyDetected(world.now, "stale_reads", node, node, term, 1, evidence, victims=victims)
        )
        if self._reads_from_protocol and not self._has_stale_read:
            world.report("linearizability", (node, client), evidence)
        self._has_stale_read = True

    def _finish(self) -> None:
        world = self._world
        is_unguaranteed = "linearizability" in world.protocol.find_unguaranteed(world.parameters)
        if self._has_read:
            may_be_stale = is_unguaranteed and self._reads_from_protocol
            world.trace.add_observation(ReadsChecked(world.now, may_be_stale, self._obstacle))
