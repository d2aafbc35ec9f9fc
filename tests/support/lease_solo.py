"""Runs one process of a lease protocol by itself. The test plays all other nodes, and moves the clocks."""

from typing import Any

from protocols.api import NodeId, ProtocolSpec
from protocols.common import tcp
from protocols.testing import FollowedNow, LedNow, Noted, RecordingHost, Saved, Sent, group_of


class PerfectPeers(RecordingHost):
    """A host whose peers acknowledge every TCP segment. Its `effects` have the payloads instead of packets.

    Attributes:
        accepts_connections: Whether the peers answer a request to connect.
        answers: The packets that the peers are about to send back.
        opened: The ID of each connection that the process has tried to open.
        closed: The ID of each established connection that the process has closed.
    """

    def __init__(self, node: NodeId) -> None:
        super().__init__(node)
        self.accepts_connections = True
        self.answers: list[tuple[NodeId, Any]] = []
        self.opened: list[int] = []
        self.closed: list[int] = []

    def send(self, to: NodeId, message: Any) -> None:
        """Record the message, unless it is one of TCP's own."""
        match message:
            case tcp.Open(connection, _, sent_at):
                self.opened.append(connection)
                if self.accepts_connections:
                    self.answers.append((to, tcp.Opened(connection, sent_at)))
            case tcp.Segment(connection, from_opener, number, payload, sent_at):
                self.answers.append((to, tcp.Acknowledged(connection, not from_opener, number + 1, sent_at)))
                if isinstance(payload, tcp.Close):
                    self.closed.append(connection)
                else:
                    super().send(to, payload)
            case tcp.Opened() | tcp.Acknowledged():
                pass
            case _:
                super().send(to, message)


class Solo:
    """The started process of one node.

    The methods that report what the process has done all consume the host's effects. Each of them therefore
    covers only the time since the last call to any of them.
    """

    def __init__(self, spec: ProtocolSpec, node: NodeId = "n1", image: Any = None, **settings: Any) -> None:
        parameters = spec.parameters(**settings)
        role = next(role for role in spec.roles if role.prefix == node[0])
        self.host = PerfectPeers(node)
        self.process: Any = role.create(
            self.host, group_of(spec, parameters), parameters, image or role.storage()
        )
        self.process.start()
        self._settle()

    def _settle(self) -> None:
        while self.host.answers:
            source, packet = self.host.answers.pop(0)
            self.host.tcp.handlers[type(packet)](source, packet)

    def pass_time(self, length_ns: int) -> None:
        """Advance both clocks without firing any timer."""
        self.host.now_ns += length_ns
        self.host.wall_ns += length_ns

    def fire(self, timer: str = "script") -> int:
        """Advance the clocks by the length of a timer, fire the timer, and return that length."""
        after_ns = self.host.timers[timer].after_ns
        assert after_ns is not None, f"timer {timer!r} is not set"
        self.pass_time(after_ns)
        self.host.timers[timer].fire()
        self._settle()
        return after_ns

    def receive(self, message: Any, source: NodeId = "s1") -> None:
        """Deliver a message. If the process has no handler for it, it arrives over TCP."""
        if type(message) in self.process.handlers:
            self.process.handlers[type(message)](source, message)
            self._settle()
            return
        connections = self.host.tcp.programs[0]
        if all(connection.peer != source for connection in connections):
            self.receive_packet(tcp.Open(1), source)
        end = next(connection for connection in connections if connection.peer == source)
        self.receive_packet(tcp.Segment(end.id, not end.opener, end._expected, message), source)

    def receive_packet(self, packet: Any, source: NodeId = "s1") -> None:
        """Deliver a packet to the node's TCP stack."""
        self.host.tcp.handlers[type(packet)](source, packet)
        self._settle()

    def sent(self) -> list[Any]:
        """Return the messages that the process has sent."""
        return [effect.message for effect in self.host.take() if isinstance(effect, Sent)]

    def only_sent(self) -> Any:
        """Return the one message that the process has sent. Fail if it has sent none, or several."""
        (message,) = self.sent()
        return message

    def saves_and_sends(self) -> list[type]:
        """Return the classes of the saved records and the sent messages, in their order."""
        classes: list[type] = []
        for effect in self.host.take():
            if isinstance(effect, Sent):
                classes.append(type(effect.message))
            elif isinstance(effect, Saved):
                classes.append(type(effect.record))
        return classes

    def notes(self, kind: str) -> list[tuple[Any, ...]]:
        """Return the values of each note of this kind that the process has reported."""
        notes = [effect for effect in self.host.take() if isinstance(effect, Noted)]
        return [note.values for note in notes if note.kind == kind]

    def leadership_changes(self) -> list[int | str]:
        """Return the term for each time that the process began to lead, and the reason when it stopped."""
        changes: list[int | str] = []
        for effect in self.host.take():
            if isinstance(effect, LedNow):
                changes.append(effect.term)
            elif isinstance(effect, FollowedNow):
                changes.append(effect.reason)
        return changes
