"""The client of etcd: requests, watches, sessions, and the scripts that use them.

A client is connected to all members, and spreads its requests over them. When a connection ends, reads
and watches go on at another member.

Source: `client/v3` (client.go, watch.go, lease.go, retry_interceptor.go), `client/v3/concurrency`
(session.go); gRPC (round_robin, connection backoff, keepalive).
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping
from dataclasses import dataclass
from typing import Any

from protocols.api import MS, SECOND, Handler, Host, NodeId
from protocols.etcd.messages import (
    NO_LEASE,
    KeepAlive,
    KeepAliveBroken,
    KeepAliveReply,
    LeaseId,
    LeaseRevoke,
    Ping,
    Pong,
    Unary,
    UnaryReply,
    WatchCancel,
    WatchCreate,
    WatchEvent,
    WatchResponse,
    only_reads,
)
from protocols.etcd.parameters import RENEWALS, RETRY_WAIT, EtcdParameters
from protocols.script import Sleep
from protocols.tcp import Connection, Connections

BACKOFF_BASE = SECOND  # gRPC, doc/connection-backoff.md
BACKOFF_FACTOR = 1.6
BACKOFF_JITTER = 0.2
BACKOFF_MAXIMUM = 120 * SECOND
TOGETHER = 10 * MS
"""Connections whose silence differs by less than this are pinged together."""
READ_RETRY = 25 * MS
"""How long a read or a watch waits when no member is connected (`defaultBackoffWaitBetween`)."""

OnAnswer = Callable[[Any], None]
"""Called with the response, or with None: the request may or may not be done, now or later."""
OnChange = Callable[[list[WatchEvent] | None], None]
"""Called with the next changes in order, or with None: the watch failed (ErrCompacted)."""


@dataclass(slots=True)
class Endpoint:
    """A member as the client sees it."""

    name: NodeId
    connection: Connection | None = None
    retry_at: int = 0  # when to connect again, on the local clock
    failures: int = 0  # in a row
    pinged_at: int = 0  # 0: no ping is under way


@dataclass(slots=True)
class Asked:
    """A request without an answer so far."""

    operation: Any
    serializable: bool
    answered: OnAnswer
    deadline: int  # on the local clock
    endpoint: Endpoint | None = None


@dataclass(slots=True)
class ClientWatch:
    """A watch, whichever member serves it."""

    id: int
    key: str
    prefix: bool
    next_revision: int
    changed: OnChange
    endpoint: Endpoint | None = None


class EtcdClient:
    """One client. `on_keep_alive` and `on_stream_end` are for the session that uses it."""

    def __init__(
        self, host: Host, servers: tuple[NodeId, ...], first: int, parameters: EtcdParameters
    ) -> None:
        self.host = host
        self._parameters = parameters
        self._connections = Connections(host, self._delivered, self._closed)
        # In the order in which they are used next. Each client begins with another member.
        first %= len(servers)
        self._endpoints = [Endpoint(name) for name in (*servers[first:], *servers[:first])]
        self._asked: dict[int, Asked] = {}
        self._watches: dict[int, ClientWatch] = {}
        self._serial = 0
        self._deadline = host.timer("request deadline", self._on_deadline)
        self._retry = host.timer("request retry", self._on_retry)
        self._resume = host.timer("watch resume", self._on_resume)
        self._pings = host.timer("connection keepalive", self._on_ping_timer)
        self._stream: Endpoint | None = None  # where the stream LeaseKeepAlive is
        self.on_keep_alive: Callable[[KeepAliveReply], None] = lambda reply: None
        self.on_stream_end: Callable[[], None] = lambda: None
        self.handlers: Mapping[type, Handler] = self._connections.handlers
        self._payloads: dict[type, Callable[[Endpoint, Any], None]] = {
            UnaryReply: self._on_reply,
            WatchResponse: self._on_watch_response,
            KeepAliveReply: lambda endpoint, reply: self.on_keep_alive(reply),
            KeepAliveBroken: lambda endpoint, broken: self._end_stream(),
            Pong: lambda endpoint, pong: None,
        }

    def start(self) -> None:
        """Connect to all members."""
        for endpoint in self._endpoints:
            self._connect(endpoint)
        if self._parameters.keep_alive_time:
            self._pings.set(self._parameters.keep_alive_time)

    # Requests ------------------------------------------------------------------------------------

    def call(self, operation: Any, answered: OnAnswer, serializable: bool = False) -> None:
        """Ask a member. Until the timeout, a read that fails is repeated elsewhere; a write never is."""
        self._serial += 1
        deadline = self.host.now() + self._parameters.request_timeout
        self._asked[self._serial] = Asked(operation, serializable, answered, deadline)
        if len(self._asked) == 1:
            self._deadline.set(self._parameters.request_timeout)
        self._attempt(self._serial)

    def _attempt(self, serial: int) -> None:
        asked = self._asked[serial]
        endpoint = asked.endpoint = self._pick()
        if endpoint is None or endpoint.connection is None:
            self._retry.set(READ_RETRY)
        else:
            endpoint.connection.send(Unary(serial, asked.operation, asked.serializable))

    def _on_reply(self, endpoint: Endpoint, reply: UnaryReply) -> None:
        asked = self._asked.pop(reply.serial, None)
        if asked is not None:
            asked.answered(reply.response)

    def _on_deadline(self) -> None:
        now = self.host.now()
        for serial in [serial for serial, asked in self._asked.items() if asked.deadline <= now]:
            self._asked.pop(serial).answered(None)
        if self._asked:
            self._deadline.set(max(0, min(asked.deadline for asked in self._asked.values()) - now))

    def _on_retry(self) -> None:
        for serial in [serial for serial, asked in self._asked.items() if asked.endpoint is None]:
            self._attempt(serial)

    # Watches -------------------------------------------------------------------------------------

    def watch(self, key: str, revision: int, changed: OnChange, prefix: bool = False) -> ClientWatch:
        """Watch a key, or all keys with a prefix, from a revision on."""
        self._serial += 1
        watch = self._watches[self._serial] = ClientWatch(self._serial, key, prefix, revision, changed)
        self._place(watch)
        return watch

    def unwatch(self, watch: ClientWatch) -> None:
        """End a watch."""
        if self._watches.pop(watch.id, None) and watch.endpoint and watch.endpoint.connection:
            watch.endpoint.connection.send(WatchCancel(watch.id))

    def _place(self, watch: ClientWatch) -> None:
        # All watches of a client are on one stream, and so at one member.
        places = (each.endpoint for each in self._watches.values() if each.endpoint is not None)
        endpoint = watch.endpoint = next(places, None) or self._pick()
        if endpoint is None or endpoint.connection is None:
            self._resume.set(READ_RETRY)
        else:
            create = WatchCreate(watch.id, watch.key, watch.prefix, watch.next_revision)
            endpoint.connection.send(create)

    def _on_resume(self) -> None:
        for watch in [watch for watch in self._watches.values() if watch.endpoint is None]:
            self._place(watch)

    def _on_watch_response(self, endpoint: Endpoint, response: WatchResponse) -> None:
        watch = self._watches.get(response.watch)
        if watch is None or watch.endpoint is not endpoint:
            return
        if response.compact_revision:
            del self._watches[watch.id]
            watch.changed(None)
        else:
            # Another member would go on from here, so that no change is reported twice.
            watch.next_revision = response.events[-1].kv.mod_revision + 1
            watch.changed(list(response.events))

    # The stream of keep-alives -------------------------------------------------------------------

    def open_stream(self) -> bool:
        """Begin a stream at a member; return False if none is connected."""
        self._stream = self._pick()
        return self._stream is not None

    def send_keep_alive(self, message: KeepAlive) -> None:
        """Send on the stream. The message is lost if the stream has just ended."""
        if self._stream is not None and self._stream.connection is not None:
            self._stream.connection.send(message)

    def _end_stream(self) -> None:
        if self._stream is not None:
            self._stream = None
            self.on_stream_end()

    # Connections ---------------------------------------------------------------------------------

    def _pick(self) -> Endpoint | None:
        """Return the member whose turn it is; connections that are open go before those that are not."""
        now = self.host.now()
        for endpoint in self._endpoints:
            if endpoint.connection is None and endpoint.retry_at <= now:
                self._connect(endpoint)
        connected = [each for each in self._endpoints if each.connection is not None]
        ready = [each for each in connected if each.connection is not None and each.connection.opened]
        chosen = next(iter(ready or connected), None)
        if chosen is not None:
            self._endpoints.remove(chosen)
            self._endpoints.append(chosen)
        return chosen

    def _connect(self, endpoint: Endpoint) -> None:
        endpoint.connection = self._connections.open(endpoint.name)
        endpoint.connection.owner = endpoint
        endpoint.pinged_at = 0

    def _delivered(self, connection: Connection, payload: Any) -> None:
        endpoint: Endpoint = connection.owner
        if endpoint.connection is connection:
            endpoint.failures = endpoint.pinged_at = 0
            self._payloads[type(payload)](endpoint, payload)

    def _closed(self, connection: Connection) -> None:
        """Go on elsewhere with watches and reads. A write may or may not have been done."""
        endpoint: Endpoint = connection.owner
        if endpoint.connection is not connection:
            return
        self._back_off(endpoint)
        for watch in self._watches.values():
            if watch.endpoint is endpoint:
                watch.endpoint = None
        self._resume.set(0)
        lost = [(serial, asked) for serial, asked in self._asked.items() if asked.endpoint is endpoint]
        for serial, asked in lost:
            asked.endpoint = None
            if not only_reads(asked.operation):
                del self._asked[serial]
                asked.answered(None)
        self._retry.set(0)
        if self._stream is endpoint:
            self._end_stream()

    def _back_off(self, endpoint: Endpoint) -> None:
        wait = min(BACKOFF_BASE * BACKOFF_FACTOR**endpoint.failures, BACKOFF_MAXIMUM)
        jitter = 1 + BACKOFF_JITTER * (2 * self.host.random.random() - 1)
        endpoint.connection = None
        endpoint.failures += 1
        endpoint.retry_at = self.host.now() + int(wait * jitter)

    def _on_ping_timer(self) -> None:
        """Ping silent connections, and close those that do not answer (gRPC keepalive)."""
        now, every = self.host.now(), self._parameters.keep_alive_time
        patience, at = self._parameters.keep_alive_timeout, now + every
        for endpoint in self._endpoints:
            connection = endpoint.connection
            if connection is None:
                continue
            if connection.heard_at > endpoint.pinged_at:
                endpoint.pinged_at = 0
            if endpoint.pinged_at and now - endpoint.pinged_at >= patience:
                self._connections.close(connection)
                self._closed(connection)
            elif not endpoint.pinged_at and now - connection.heard_at >= every - TOGETHER:
                endpoint.pinged_at = now
                connection.send(Ping())
            pinged_at = endpoint.pinged_at
            at = min(at, pinged_at + patience if pinged_at else connection.heard_at + every)
        self._pings.set(max(MS, at - now))


# Sessions ----------------------------------------------------------------------------------------

DEADLINE_INTERVAL = SECOND
FIRST_DEADLINE = 5 * SECOND
"""How soon the first keep-alive must be answered, whatever the TTL (`defaultTTL`)."""


class Session:
    """Keeps one lease at a time alive. When the lease is lost, `done(reason)` is called once."""

    def __init__(self, client: EtcdClient, parameters: EtcdParameters, done: Callable[[str], None]) -> None:
        host = self._host = client.host
        self._client = client
        self._by_request = parameters.deadline == "request"
        self._validity = parameters.validity
        self._done = done
        self.lease: LeaseId = NO_LEASE
        self.over = True
        self._deadline = self._next = 0
        self._number = host.now()  # of the last keep-alive
        self._sent_at: dict[int, int] = {}  # when the keep-alives without an answer were sent
        self._send_loop = host.timer("keep-alive loop", self._on_send_loop)
        self._deadline_loop = host.timer("deadline loop", self._on_deadline_loop)
        self._reconnect = host.timer("keep-alive reconnect", self._on_reconnect)
        client.on_keep_alive = self._on_reply
        client.on_stream_end = self._on_stream_end

    def begin(self, lease: LeaseId, asked_at: int) -> None:
        """Keep a lease alive that was granted; it was asked for at `asked_at` on the local clock."""
        self._stop()
        self.lease, self.over = lease, False
        now = self._next = self._host.now()
        if self._by_request:
            self._deadline = asked_at + self._validity
            self._deadline_loop.set(max(0, self._deadline - now))
        else:
            self._deadline = now + FIRST_DEADLINE
            self._deadline_loop.set(DEADLINE_INTERVAL)
        self._on_reconnect()

    @property
    def alive(self) -> bool:
        """Return whether the session lasts at this instant."""
        return not self.over and not (self._by_request and self._host.now() >= self._deadline)

    def close(self) -> None:
        """Stop, and revoke the lease. If that fails, the lease expires."""
        self._stop()
        self._client.call(LeaseRevoke(self.lease), lambda response: None)

    def _stop(self) -> None:
        self.over = True
        self._sent_at.clear()
        for timer in (self._send_loop, self._deadline_loop, self._reconnect):
            timer.cancel()

    def _end(self, reason: str) -> None:
        self._stop()
        self._done(reason)

    def _on_send_loop(self) -> None:
        now = self._host.now()
        self._send_loop.set(_turns(RETRY_WAIT, self._next - now))
        if self._next <= now:
            self._number += 1
            self._sent_at[self._number] = now
            self._client.send_keep_alive(KeepAlive(self.lease, self._number))

    def _on_reply(self, reply: KeepAliveReply) -> None:
        # Answers on an earlier stream do not count: in etcd they are not read any more.
        sent_at = self._sent_at.pop(reply.number, None)
        if sent_at is None or reply.lease != self.lease or self.over:
            return
        if reply.ttl_ns <= 0:
            self._end("lease expired")
            return
        now = self._host.now()
        self._next = now + reply.ttl_ns // RENEWALS
        if self._by_request:
            self._deadline = max(self._deadline, sent_at + self._validity)
            self._deadline_loop.set(max(0, self._deadline - now))
        else:
            self._deadline = now + reply.ttl_ns

    def _on_deadline_loop(self) -> None:
        now = self._host.now()
        # etcd's loop ends a session after the deadline. With `deadline: request` it ends right at it.
        if self._deadline < now or (self._by_request and self._deadline == now):
            self._end("keep-alive deadline")
        else:
            self._deadline_loop.set(_turns(DEADLINE_INTERVAL, self._deadline + 1 - now))

    def _on_stream_end(self) -> None:
        if self.over:
            return
        self._send_loop.cancel()
        self._sent_at.clear()
        self._reconnect.set(RETRY_WAIT)

    def _on_reconnect(self) -> None:
        if self._client.open_stream():
            self._on_send_loop()
        else:
            self._reconnect.set(RETRY_WAIT)


def _turns(length: int, until: int) -> int:
    """Return how long a loop that looks every `length` sleeps, if nothing is due before `until`."""
    return max(1, -(-until // length)) * length


# Scripts -----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Do:
    """Ask the store. The value is the response, or None: the request may or may not be done."""

    operation: Any
    serializable: bool = False


@dataclass(frozen=True, slots=True)
class Changed:
    """Wait for the next changes from a revision on. The value is None if the watch failed."""

    key: str
    revision: int
    prefix: bool = False


@dataclass(frozen=True, slots=True)
class Deleted:
    """Wait until a key is deleted (`waitDelete`). The value is false if the watch failed."""

    key: str
    revision: int


Script = Generator[Do | Changed | Deleted | Sleep, Any, Any]
"""A sequence of steps that reads like the code that it models. Each step is yielded, and has a value."""


class Task:
    """Runs one script at a time. A new script ends the one before it, and all that it waits for."""

    def __init__(self, client: EtcdClient, name: str) -> None:
        self._client = client
        self._script: Script | None = None
        self._run = 0  # answers to earlier scripts have another number
        self._timer = client.host.timer(name, lambda: self._resume(self._run, None))
        self._watch: ClientWatch | None = None

    def run(self, script: Script) -> None:
        """Run a script up to its first wait."""
        self._run += 1
        self._timer.cancel()
        self._end_watch()
        self._script = script
        self._resume(self._run, None)

    def _resume(self, run: int, value: Any) -> None:
        if run != self._run or self._script is None:
            return
        try:
            step = self._script.send(value)
        except StopIteration:
            self._script = None
            return
        if isinstance(step, Sleep):
            self._timer.set(step.ns)
        elif isinstance(step, Do):
            self._client.call(step.operation, lambda it: self._resume(run, it), step.serializable)
        else:
            self._begin_watch(run, step)

    def _begin_watch(self, run: int, step: Changed | Deleted) -> None:
        def changed(events: list[WatchEvent] | None) -> None:
            if isinstance(step, Deleted) and events and all(event.kind != "delete" for event in events):
                return
            self._end_watch()
            self._resume(run, events)

        prefix = isinstance(step, Changed) and step.prefix
        self._watch = self._client.watch(step.key, step.revision, changed, prefix)

    def _end_watch(self) -> None:
        watch, self._watch = self._watch, None
        if watch is not None:
            self._client.unwatch(watch)
