"""Looks up what a node received, sent and reported in a full trace."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from operator import attrgetter
from typing import TypeVar

from protocols import tcp
from protocols.api import Refused
from sim.trace.records import Message, Noted, Record, Saved, Synced, TimerFired, WriteJudged
from sim.workloads.resource import StoreWrite

R = TypeVar("R")
_CLOSINGS = frozenset(kind.__name__ for kind in (tcp.Reset, tcp.Close, Refused))
_TRANSPORT = _CLOSINGS | {kind.__name__ for kind in (*tcp.PACKETS, tcp.KeepAliveProbe)}
_REQUEST_IDS = ("request", "serial", "xid")
"""The fields by which the built-in protocols match a reply with its request."""
_AT, _SENT_AT = attrgetter("at_ns"), attrgetter("sent_at_ns")


class Traffic:
    """The details of a full trace by node, without TCP's own messages.

    Attributes:
        delivered: All messages that reached a process, in the order of their arrival.
    """

    def __init__(self, details: Sequence[Record]) -> None:
        self.delivered: list[Message] = []
        self._sent: defaultdict[str, list[Message]] = defaultdict(list)
        self._received: defaultdict[str, list[Message]] = defaultdict(list)
        self._local: defaultdict[str, list[Record]] = defaultdict(list)
        self._notes: defaultdict[str, list[Noted]] = defaultdict(list)
        self._meanings: defaultdict[tuple[str, str, str | None], list[Noted]] = defaultdict(list)
        self._closings: list[Message] = []
        for record in details:
            if isinstance(record, Message) and record.type not in _TRANSPORT:
                self._add(record)
            elif isinstance(record, Message) and record.type in _CLOSINGS and record.outcome == "delivered":
                self._closings.append(record)
            elif isinstance(record, Noted):
                self._notes[record.note].append(record)
                self._meanings[record.note, record.node, record.values.get("label")].append(record)
            elif isinstance(record, TimerFired | Saved | Synced):
                self._local[record.node].append(record)
        for messages in self._sent.values():
            messages.sort(key=_SENT_AT)

    def _add(self, message: Message) -> None:
        self._sent[message.source].append(message)
        if message.outcome == "delivered":
            self.delivered.append(message)
            self._received[message.target].append(message)

    def notes(self, kind: str, from_ns: int, to_ns: int) -> Sequence[Noted]:
        """Return the notes of one kind between two times, inclusive."""
        return between(self._notes[kind], from_ns, to_ns)

    def note_on(self, message: Message, kind: str) -> Noted | None:
        """Return the note of one kind in which the sender of a message said what it means, if it did."""
        notes = between(self._meanings[kind, message.source, message.label], 0, message.sent_at_ns)
        return notes[-1] if notes else None

    def received_at(self, node: str, at_ns: int) -> Sequence[Message]:
        """Return the messages that reached a node at one instant."""
        return between(self._received[node], at_ns, at_ns)

    def first_closing(self, peer: str, node: str, from_ns: int, to_ns: int) -> Message | None:
        """Return the first news between two times that a node's connection to `peer` had ended."""
        closings = between(self._closings, from_ns, to_ns)
        return next((each for each in closings if (each.source, each.target) == (peer, node)), None)

    def local_at(self, node: str, at_ns: int) -> Sequence[Record]:
        """Return the timers, saves and fsyncs of a node at one instant."""
        return between(self._local[node], at_ns, at_ns)

    def last_save(self, node: str, before_ns: int) -> Saved | None:
        """Return the last record that a node saved before a time."""
        earlier = reversed(between(self._local[node], 0, before_ns - 1))
        return next((record for record in earlier if isinstance(record, Saved)), None)

    def last_heard(self, source: str, targets: Collection[str], until_ns: int) -> Message | None:
        """Return the last message from `source` that had reached one of `targets` by a time."""
        for message in reversed(between(self.delivered, 0, until_ns)):
            if message.source == source and message.target in targets:
                return message
        return None

    def sent_by(self, node: str, until_ns: int) -> Iterator[Message]:
        """Yield the messages that a node had sent by a time, the latest first."""
        sent = self._sent[node]
        return reversed(sent[: bisect_right(sent, until_ns, key=_SENT_AT)])

    def last_write(self, write: WriteJudged) -> Message | None:
        """Return the message that carried a write. It may have arrived earlier, and waited for the disk."""
        received = between(self._received[write.resource], 0, write.at_ns)
        for each in reversed(received):  # the request of a hosted program
            origin = each.fields.get("origin")
            if each.source == write.node and isinstance(origin, dict) and origin.get("term") == write.term:
                return each
        writes = [each for each in received if (each.source, each.type) == (write.node, StoreWrite.__name__)]
        # Where tokens are unordered, a message has the token and not the number of the term.
        candidates = [each for each in writes if each.fields["term"] == write.term] or writes
        return candidates[-1] if candidates else None

    def first_sent_ns(self, message: Message) -> int:
        """Return when the first copy of a message was sent."""
        content = message.target, message.type, message.fields
        sent = self._sent[message.source]
        return next(each.sent_at_ns for each in sent if (each.target, each.type, each.fields) == content)

    def request_of(self, reply: Message) -> Message | None:
        """Return the request that a message answers, or None if it carries no identifier of one."""
        field = next((name for name in _REQUEST_IDS if name in reply.fields), None)
        if field is None:
            return None
        for request in self.sent_by(reply.target, reply.sent_at_ns):
            if request.target == reply.source and request.fields.get(field) == reply.fields[field]:
                return request
        return None

    def owner_of(self, session: object, contenders: Collection[str], until_ns: int) -> str | None:
        """Return the contender whose messages name a session, or the lease that stands for one in etcd."""
        for node in contenders:
            for message in self.sent_by(node, until_ns):
                if session in (message.fields.get("session"), message.fields.get("lease")):
                    return node
            for message in between(self._received[node], 0, until_ns):
                if message.fields.get("session") == session:
                    return node
        return None


def between(records: Sequence[R], from_ns: int, to_ns: int) -> Sequence[R]:
    """Return the records between two times, inclusive. They must be in time order."""
    return records[bisect_left(records, from_ns, key=_AT) : bisect_right(records, to_ns, key=_AT)]
