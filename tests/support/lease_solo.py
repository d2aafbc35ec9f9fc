"""One process of a lease protocol alone: the test moves its clock and hands it messages."""

from __future__ import annotations

from typing import Any

from protocols.api import Group, NodeId, ProtocolSpec
from protocols.common import tcp
from protocols.testing import FollowedNow, LedNow, Noted, RecordingHost, Saved, Sent


class PerfectPeers(RecordingHost):
    """A host whose peers accept every connection and acknowledge every segment. It records only payloads."""

    def __init__(self, node: NodeId) -> None:
        super().__init__(node)
        self.answers: list[tuple[NodeId, Any]] = []

    def send(self, to: NodeId, message: Any) -> None:
        """Record the message, unless it is one of TCP's own."""
        match message:
            case tcp.Open(connection, _, sent_at):
                self.answers.append((to, tcp.Opened(connection, sent_at)))
            case tcp.Segment(connection, from_opener, number, payload, sent_at):
                self.answers.append((to, tcp.Acknowledged(connection, not from_opener, number + 1, sent_at)))
                if type(payload) is not tcp.Close:
                    super().send(to, payload)
            case tcp.Opened() | tcp.Acknowledged():
                pass
            case _:
                super().send(to, message)


class Solo:
    """A node's process, started. `sent`, `order` and `beliefs` return what it did since the last look."""

    def __init__(self, spec: ProtocolSpec, node: NodeId = "n1", image: Any = None, **settings: Any) -> None:
        parameters = spec.parameters(**settings)
        names = {
            role.name: tuple(f"{role.prefix}{number + 1}" for number in range(role.count(parameters)))
            for role in spec.roles
        }
        group = Group(names["contender"], names.get("server", names["contender"]))
        role = next(role for role in spec.roles if role.prefix == node[0])
        self.host = PerfectPeers(node)
        self.process: Any = role.create(self.host, group, parameters, image or role.storage())
        self.process.start()
        self._settle()

    def _settle(self) -> None:
        while self.host.answers:
            source, packet = self.host.answers.pop(0)
            self.host.tcp.handlers[type(packet)](source, packet)

    def pass_time(self, length_ns: int) -> None:
        """Let the clocks go on; no timer fires."""
        self.host.now_ns += length_ns
        self.host.wall_ns += length_ns

    def rest(self, timer: str = "script") -> int:
        """Let a timer come up, at its time; return how long it was set for."""
        after_ns = self.host.timers[timer].after_ns
        assert after_ns is not None, f"timer {timer!r} is not set"
        self.pass_time(after_ns)
        self.host.timers[timer].fire()
        self._settle()
        return after_ns

    def hear(self, message: Any, source: NodeId = "s1") -> None:
        """Hand a message to the process, over its connection with `source` if it expects it there."""
        handlers = self.process.handlers
        if type(message) not in handlers:
            handlers, connections = self.host.tcp.handlers, self.host.tcp.programs[0]
            if all(each.peer != source for each in connections):
                handlers[tcp.Open](source, tcp.Open(1))
            end = next(each for each in connections if each.peer == source)
            message = tcp.Segment(end.id, not end.opener, end._expected, message)
        handlers[type(message)](source, message)
        self._settle()

    def sent(self) -> list[Any]:
        """Return the messages sent since the last look; the rest is forgotten."""
        return [effect.message for effect in self.host.take() if isinstance(effect, Sent)]

    def asked(self) -> Any:
        """Return the only message sent since the last look."""
        (message,) = self.sent()
        return message

    def order(self) -> list[type]:
        """Return the classes of what was sent or saved since the last look, in order."""
        effects = self.host.take()
        return [
            type(effect.message) if isinstance(effect, Sent) else type(effect.record)
            for effect in effects
            if isinstance(effect, Sent | Saved)
        ]

    def announced(self) -> tuple[int, Any]:
        """Return the token of its note `acquiring`, and the message that it sent after that."""
        said, sent = (effect for effect in self.host.take() if isinstance(effect, Sent | Noted))
        assert isinstance(said, Noted)
        assert isinstance(sent, Sent)
        assert said.kind == "acquiring"
        return said.values[0], sent.message

    def beliefs(self) -> list[int | str]:
        """Return the terms under which it began to lead, and the reasons why it stopped."""
        effects = self.host.take()
        return [
            effect.term if isinstance(effect, LedNow) else effect.reason
            for effect in effects
            if isinstance(effect, LedNow | FollowedNow)
        ]
