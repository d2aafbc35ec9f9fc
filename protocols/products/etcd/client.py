"""The etcd client: requests, watches, sessions, and a runner for scripts that use them.

A client connects to all members and balances requests across them round-robin. When a connection closes, its
reads and watches move to another member.

Source: `client/v3` (client.go, watch.go, lease.go, retry_interceptor.go), `client/v3/concurrency`
(session.go); gRPC (round_robin, connection backoff, keepalive).
"""

from collections.abc import Callable, Generator
from dataclasses import dataclass
from typing import Any

from protocols.api import MS, SECOND, Host, NodeId
from protocols.common.script import Sleep
from protocols.common.tcp import Connection, Connections
from protocols.products.etcd.messages import (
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
from protocols.products.etcd.parameters import RENEWALS, RETRY_WAIT, EtcdParameters

BACKOFF_BASE = SECOND  # gRPC, doc/connection-backoff.md
BACKOFF_FACTOR = 1.6
BACKOFF_JITTER = 0.2
BACKOFF_MAXIMUM = 120 * SECOND
PING_SLACK = 10 * MS
"""Connections whose idle times differ by less than this are pinged together."""
READ_RETRY = 25 * MS
"""How long a read or a watch waits when no member is connected (`defaultBackoffWaitBetween`)."""

OnAnswer = Callable[[Any], None]
"""Called with the response, or with None if the outcome is unknown (the request may still take effect)."""
OnChange = Callable[[list[WatchEvent] | None], None]
"""Called with the next events in order, or with None if the watch failed (ErrCompacted)."""


@dataclass(slots=True)
class Endpoint:
    """The client's connection state for one member."""

    name: NodeId
    connection: Connection | None = None
    retry_at: int = 0  # when to connect again, on the local clock
    failures: int = 0  # consecutive failures
    pinged_at: int = 0  # 0 if no ping is outstanding


@dataclass(slots=True)
class PendingCall:
    """An outstanding request."""

    operation: Any
    serializable: bool
    answered: OnAnswer
    deadline: int  # on the local clock
    endpoint: Endpoint | None = None


@dataclass(slots=True)
class ClientWatch:
    """The client's state of a watch, which survives a move to another member."""

    id: int
    key: str
    prefix: bool
    next_revision: int
    on_change: OnChange
    endpoint: Endpoint | None = None


class EtcdClient:
    """An etcd client. Its session sets the callbacks `on_keep_alive` and `on_stream_end`."""

    def __init__(self, host: Host, servers: tuple[NodeId, ...], parameters: EtcdParameters) -> None:
        self.host = host
        self._parameters = parameters
        self._connections = Connections(host, self._on_payload, self._on_closed)
        # gRPC's round-robin order is random, whatever the order of the configured endpoints.
        self._endpoints = [Endpoint(name) for name in host.random.sample(servers, len(servers))]
        self._ready: set[NodeId] = set()  # the members that were connected at the last pick
        self._pending: dict[int, PendingCall] = {}
        self._watches: dict[int, ClientWatch] = {}
        self._serial = 0
        self._deadline = host.timer("request deadline", self._on_deadline)
        self._retry = host.timer("request retry", self._on_retry)
        self._resume = host.timer("watch resume", self._on_resume)
        self._pings = host.timer("connection keepalive", self._on_ping_timer)
        self._stream: Endpoint | None = None  # the member that serves the LeaseKeepAlive stream
        self.on_keep_alive: Callable[[KeepAliveReply], None] = lambda reply: None
        self.on_stream_end: Callable[[], None] = lambda: None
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
        if self._parameters.ping_interval:
            self._pings.set(self._parameters.ping_interval)

    # Requests ------------------------------------------------------------------------------------

    def call(self, operation: object, answered: OnAnswer, serializable: bool = False) -> None:
        """Send a request. A failed read is retried on another member until the timeout; a write is not."""
        self._serial += 1
        deadline = self.host.now() + self._parameters.request_timeout
        self._pending[self._serial] = PendingCall(operation, serializable, answered, deadline)
        if len(self._pending) == 1:
            self._deadline.set(self._parameters.request_timeout)
        self._attempt(self._serial)

    def _attempt(self, serial: int) -> None:
        call = self._pending[serial]
        endpoint = call.endpoint = self._pick()
        if endpoint is None or endpoint.connection is None:
            self._retry.set(READ_RETRY)
        else:
            endpoint.connection.send(Unary(serial, call.operation, call.serializable))

    def _on_reply(self, endpoint: Endpoint, reply: UnaryReply) -> None:
        call = self._pending.pop(reply.serial, None)
        if call is not None:
            call.answered(reply.response)

    def _on_deadline(self) -> None:
        now = self.host.now()
        for serial in [serial for serial, call in self._pending.items() if call.deadline <= now]:
            self._pending.pop(serial).answered(None)
        if self._pending:
            self._deadline.set(max(0, min(call.deadline for call in self._pending.values()) - now))

    def _on_retry(self) -> None:
        for serial in [serial for serial, call in self._pending.items() if call.endpoint is None]:
            self._attempt(serial)

    # Watches -------------------------------------------------------------------------------------

    def watch(self, key: str, revision: int, on_change: OnChange, prefix: bool = False) -> ClientWatch:
        """Watch a key, or all keys with a prefix, starting at `revision`."""
        self._serial += 1
        watch = self._watches[self._serial] = ClientWatch(self._serial, key, prefix, revision, on_change)
        self._place(watch)
        return watch

    def unwatch(self, watch: ClientWatch) -> None:
        """End a watch."""
        if self._watches.pop(watch.id, None) and watch.endpoint and watch.endpoint.connection:
            watch.endpoint.connection.send(WatchCancel(watch.id))

    def _place(self, watch: ClientWatch) -> None:
        # All watches of a client share one stream, and therefore one member.
        in_use = (other.endpoint for other in self._watches.values() if other.endpoint is not None)
        endpoint = watch.endpoint = next(in_use, None) or self._pick()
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
            watch.on_change(None)
        else:
            # If the watch moves to another member, it resumes here so that no event is repeated.
            watch.next_revision = response.events[-1].kv.mod_revision + 1
            watch.on_change(list(response.events))

    # The stream of keep-alives -------------------------------------------------------------------

    def open_stream(self) -> bool:
        """Open the keep-alive stream to a member. Return False if no member is connected."""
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
        """Return the next member in round-robin order, preferring established connections."""
        now = self.host.now()
        for endpoint in self._endpoints:
            if endpoint.connection is None and endpoint.retry_at <= now:
                self._connect(endpoint)
        connected = [endpoint for endpoint in self._endpoints if endpoint.connection is not None]
        ready = [
            endpoint
            for endpoint in connected
            if endpoint.connection is not None and endpoint.connection.opened
        ]
        # gRPC builds a new picker, in a random order, whenever the established connections change. The member
        # that granted a client's first lease is therefore as likely as any other to get its keep-alives.
        if (names := {endpoint.name for endpoint in ready}) != self._ready:
            self._ready = names
            self.host.random.shuffle(self._endpoints)
            ready.sort(key=self._endpoints.index)
        chosen = next(iter(ready or connected), None)
        if chosen is not None:
            self._endpoints.remove(chosen)
            self._endpoints.append(chosen)
        return chosen

    def _connect(self, endpoint: Endpoint) -> None:
        endpoint.connection = self._connections.open(endpoint.name)
        endpoint.connection.owner = endpoint
        endpoint.pinged_at = 0

    def _on_payload(self, connection: Connection, payload: object) -> None:
        endpoint: Endpoint = connection.owner
        endpoint.failures = endpoint.pinged_at = 0
        self._payloads[type(payload)](endpoint, payload)

    def _on_closed(self, connection: Connection) -> None:
        """Move watches and reads to another member. Outstanding writes fail with an unknown outcome."""
        endpoint: Endpoint = connection.owner
        self._back_off(endpoint)
        for watch in self._watches.values():
            if watch.endpoint is endpoint:
                watch.endpoint = None
        self._resume.set(0)
        lost = [(serial, call) for serial, call in self._pending.items() if call.endpoint is endpoint]
        for serial, call in lost:
            call.endpoint = None
            if not only_reads(call.operation):
                del self._pending[serial]
                call.answered(None)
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
        """Ping idle connections, and close those that do not reply (gRPC keepalive)."""
        now = self.host.now()
        interval = self._parameters.ping_interval
        timeout = self._parameters.keep_alive_timeout
        at = now + interval
        for endpoint in self._endpoints:
            connection = endpoint.connection
            if connection is None:
                continue
            if connection.heard_at > endpoint.pinged_at:
                endpoint.pinged_at = 0
            if endpoint.pinged_at and now - endpoint.pinged_at >= timeout:
                self._connections.close(connection)
                self._on_closed(connection)
            elif not endpoint.pinged_at and now - connection.heard_at >= interval - PING_SLACK:
                endpoint.pinged_at = now
                connection.send(Ping())
            pinged_at = endpoint.pinged_at
            at = min(at, pinged_at + timeout if pinged_at else connection.heard_at + interval)
        self._pings.set(max(MS, at - now))


# Sessions ----------------------------------------------------------------------------------------

DEADLINE_INTERVAL = SECOND
FIRST_DEADLINE = 5 * SECOND
"""How soon the first keep-alive must be answered, whatever the TTL (`defaultTTL`)."""


class Session:
    """A session that keeps one lease alive at a time, and calls `done(reason)` once when it is lost."""

    def __init__(self, client: EtcdClient, parameters: EtcdParameters, done: Callable[[str], None]) -> None:
        host = self._host = client.host
        self._client = client
        self._by_request = parameters.deadline == "request"
        self._validity = parameters.validity
        self._done = done
        self.lease: LeaseId = NO_LEASE
        self.over = True
        self.may_revive = True  # whether a reply counts if it arrives before an overdue deadline is noticed
        self._deadline = self._next = 0
        self._number = host.instance_id  # of the last keep-alive
        self._sent_at: dict[int, int] = {}  # send times of unanswered keep-alives
        self._send_loop = host.timer("keep-alive loop", self._on_send_loop)
        self._deadline_loop = host.timer("deadline loop", self._on_deadline_loop)
        self._reconnect = host.timer("keep-alive reconnect", self._on_reconnect)
        client.on_keep_alive = self._on_reply
        client.on_stream_end = self._on_stream_end

    def begin(self, lease: LeaseId, asked_at: int) -> None:
        """Start renewing a granted lease that was requested at `asked_at` on the local clock."""
        self._stop()
        self.lease = lease
        self.over = False
        self.may_revive = True
        now = self._next = self._host.now()
        if self._by_request:
            self._deadline = asked_at + self._validity
            self._deadline_loop.set(max(0, self._deadline - now))
        else:
            self._deadline = now + FIRST_DEADLINE
            # The real loops for sending and for the deadline start together, but each oversleeps a little, so
            # they drift apart. Exact timers would stay in step, and always notice 0.5 or 1 s late.
            self._deadline_loop.set(self._host.random.randrange(0, DEADLINE_INTERVAL))
        self._on_reconnect()

    @property
    def alive(self) -> bool:
        """Return whether the client considers the session valid right now."""
        return not self.over and not (self._by_request and self._host.now() >= self._deadline)

    def close(self, then: Callable[[], None] = lambda: None) -> None:
        """Stop, revoke the lease, and call `then` when that is over. If it fails, the lease expires."""
        self._stop()
        self._client.call(LeaseRevoke(self.lease), lambda response: then())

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
        self._send_loop.set(_next_poll(RETRY_WAIT, self._next - now))
        if self._next <= now:
            self._number += 1
            self._sent_at[self._number] = now
            self._client.send_keep_alive(KeepAlive(self.lease, self._number))

    def _on_reply(self, reply: KeepAliveReply) -> None:
        # Ignore replies from an earlier stream, which etcd's client no longer reads.
        sent_at = self._sent_at.pop(reply.number, None)
        if sent_at is None or reply.lease != self.lease or self.over or not self.may_revive:
            return
        if reply.ttl_ns <= 0:
            self._host.narrate("learned from a keep-alive that its lease had expired")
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
        # etcd's loop notices the deadline at its next check. `deadline: request` acts exactly on time.
        if self._deadline < now or (self._by_request and self._deadline == now):
            self._host.narrate("gave up its lease, because no keep-alive had been answered in time")
            self._end("keep-alive deadline")
        else:
            self._deadline_loop.set(_next_poll(DEADLINE_INTERVAL, self._deadline + 1 - now))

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


def _next_poll(interval: int, until: int) -> int:
    """Return `until` rounded up to a whole number of polling intervals, at least one."""
    return max(1, -(-until // interval)) * interval


# Scripts -----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Do:
    """Send a request. The step's value is the response, or None if the outcome is unknown."""

    operation: Any
    serializable: bool = False


@dataclass(frozen=True, slots=True)
class Changed:
    """Wait for the next events, starting at `revision`. The step's value is None if the watch failed."""

    key: str
    revision: int
    prefix: bool = False


@dataclass(frozen=True, slots=True)
class Deleted:
    """Wait until a key is deleted (`waitDelete`). The value is false if the watch failed."""

    key: str
    revision: int


Script = Generator[Do | Changed | Deleted | Sleep, Any, Any]
"""A generator that yields steps and receives their results, so that it reads like the Go code it models."""


class EtcdScriptRunner:
    """Runs one script at a time. Starting a script cancels the previous one, with its timer and watch."""

    def __init__(self, client: EtcdClient, name: str) -> None:
        self._client = client
        self._script: Script | None = None
        self._run = 0  # identifies the current script, so that replies to earlier ones are ignored
        self._timer = client.host.timer(name, lambda: self._resume(self._run, None))
        self._watch: ClientWatch | None = None

    def run(self, script: Script) -> None:
        """Run a script up to its first wait."""
        self.cancel()
        self._script = script
        self._resume(self._run, None)

    def cancel(self) -> None:
        """End the current script, if there is one."""
        self._run += 1
        self._timer.cancel()
        self._end_watch()

    def _resume(self, run: int, value: object) -> None:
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
            self._client.call(step.operation, lambda response: self._resume(run, response), step.serializable)
        else:
            self._begin_watch(run, step)

    def _begin_watch(self, run: int, step: Changed | Deleted) -> None:
        def on_change(events: list[WatchEvent] | None) -> None:
            if isinstance(step, Deleted) and events and all(event.kind != "delete" for event in events):
                return
            self._end_watch()
            self._resume(run, events)

        prefix = isinstance(step, Changed) and step.prefix
        self._watch = self._client.watch(step.key, step.revision, on_change, prefix)

    def _end_watch(self) -> None:
        watch = self._watch
        self._watch = None
        if watch is not None:
            self._client.unwatch(watch)
