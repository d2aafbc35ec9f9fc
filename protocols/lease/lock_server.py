"""One lock server: acquire a lease, act while you hold it, renew it before it ends.

Sources: Gray and Cheriton, "Leases", SOSP 1989. The token that rises with every grant is the sequencer of
Chubby (Burrows, OSDI 2006, §2.4) and the fencing token of Kleppmann ("How to do distributed locking", 2016).
`replicated_lock` has the same clients, messages and table.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from protocols.api import (
    SECOND,
    Assumptions,
    Group,
    Handler,
    Host,
    NodeId,
    ProtocolSpec,
    message,
    parameter,
    record,
)
from protocols.lease.base import (
    CLOCKS,
    VALIDITY,
    Contender,
    Image,
    RequestId,
    assume_bounds,
    clock_must_not_step,
    clock_of,
    contender_role,
    one_of,
    rate_is_a_share,
    renewed_in_time,
    seconds,
    server_role,
    shortened,
)
from protocols.script import Script, Sleep

WAITERS = ("poll", "notify")
DURABLE = ("table", "token", "nothing")


@dataclass(frozen=True)  # without slots: a subclass may have the slots of another base
class LockParameters:
    """The settings of the clients and of the lease, whatever grants it."""

    nodes: int = parameter(3, "count", "Number of contenders.", 1)
    ttl: int = parameter(30 * SECOND, "duration", "Length of the lease.", 1, kind="lease")
    renew_fraction: float = parameter(
        1 / 3, "ratio", "The holder renews after this share of the lease.", 0, kind="renewal"
    )
    rate_bound: float = parameter(0.001, "ratio", "Largest error of a clock's rate. Shortens the lease.", 0)
    pause_bound: int = parameter(
        0, "duration", "Longest pause to tolerate. It is taken off the lease.", 0, kind="pause_bound"
    )
    validity_from: str = parameter(
        "send",
        "text",
        "The holder counts its lease from the send, or the reply.",
        choices=VALIDITY,
        kind="validity",
        mitigation=("send", "nothing"),
    )
    client_clock: str = parameter(
        "monotonic", "text", "On which clock the holder counts: monotonic or wall.", choices=CLOCKS
    )
    server_clock: str = parameter(
        "monotonic", "text", "On which clock the server counts: monotonic or wall.", choices=CLOCKS
    )
    request_timeout: int = parameter(SECOND, "duration", "A request unanswered for so long failed.", 1)
    poll_interval: int = parameter(
        SECOND, "duration", "A refused contender asks again after so long.", 1, kind="poll"
    )
    waiters: str = parameter(
        "poll",
        "text",
        "How contenders learn that the lock is free: poll or notify.",
        choices=WAITERS,
        kind="poll",
        mitigation=("notify", "the server notifies each waiter"),
    )
    hold_for: int = parameter(
        0, "duration", "The holder releases the lock after so long; 0: it keeps it.", 0, kind="hold_time"
    )
    unsafe: bool = parameter(False, "flag", "Accept settings that break the rules, to see what happens.")

    @property
    def validity(self) -> int:
        """Return how long a holder counts on a lease, in ns on its own clock."""
        return shortened(self.ttl, self.rate_bound) - self.pause_bound

    @property
    def renew_interval(self) -> int:
        """Return the time between two renewals, in ns."""
        return int(self.ttl * self.renew_fraction)


@dataclass(frozen=True, slots=True)
class LockServerParameters(LockParameters):
    """The settings of one lock server and its clients."""

    durable: str = parameter(
        "table", "text", "What survives a crash of the server: table, token or nothing.", choices=DURABLE
    )
    restart_wait: bool = parameter(True, "flag", "A restarted server waits for the end of the longest lease.")


def check_lease(parameters: LockParameters) -> Iterator[str]:
    """Yield one sentence for each rule on leases that the settings break."""
    yield from one_of("validity_from", parameters.validity_from, VALIDITY)
    yield from one_of("client_clock", parameters.client_clock, CLOCKS)
    yield from one_of("server_clock", parameters.server_clock, CLOCKS)
    yield from one_of("waiters", parameters.waiters, WAITERS)
    yield from rate_is_a_share(parameters.rate_bound)
    if parameters.renew_interval < 1:
        yield "renew_fraction must leave some time between two renewals"
    if not parameters.unsafe:
        yield from renewed_in_time(parameters.renew_interval, parameters.validity)
        yield from clock_must_not_step("client_clock", parameters.client_clock)
        yield from clock_must_not_step("server_clock", parameters.server_clock)
        if parameters.validity_from == "reply":
            yield (
                "validity_from: a lease begins at the server before the reply arrives, so that a holder "
                "which counts from the reply believes longer than the server; count from the send"
            )


def check(parameters: LockServerParameters) -> Iterator[str]:
    """Yield one sentence for each rule that the settings break."""
    yield from check_lease(parameters)
    yield from one_of("durable", parameters.durable, DURABLE)
    if parameters.unsafe:
        return
    if not parameters.restart_wait:
        yield (
            f"restart_wait: a server does not know which leases it had renewed before a crash, and must wait "
            f"for the longest of them ({seconds(parameters.ttl)}) before it grants one"
        )
    if parameters.durable == "nothing":
        yield "durable: a server that forgets its token gives the same out again; save at least the token"


def assume(parameters: LockServerParameters) -> Assumptions:
    """Return the bounds within which no two clients hold the lock at once."""
    return replace(assume_bounds(parameters), stable_storage=parameters.durable != "nothing")


# Messages -----------------------------------------------------------------------------------------


@message
class Acquire:
    """Grant the lock for `ttl` ns, or tell that it is taken; `notify`: tell also when it is free."""

    request: RequestId
    owner: NodeId
    ttl: int
    notify: bool


@message
class AcquireReply:
    """Whether the lock was granted; its holder, if there is a known one, and the token of the last grant."""

    request: RequestId
    granted: bool
    holder: NodeId | None
    token: int


@message
class Watch:
    """Sent while waiting for `Available`: asks for it again, since a notification may be lost."""

    request: RequestId
    owner: NodeId


@message
class Available:
    """The lock is free; the waiter with this request is the first to know."""

    request: RequestId


@message
class Renew:
    """Let the lease under `token` last for its length from now on."""

    request: RequestId
    token: int


@message
class RenewReply:
    """`renewed` is false when the lease under that token is over."""

    request: RequestId
    renewed: bool


@message
class Release:
    """Give the lock up."""

    request: RequestId
    token: int


@message
class Released:
    """The lock is not held under that token (any more)."""

    request: RequestId


@message
class Elsewhere:
    """Not here: ask the leader of the replicated service, if it is known."""

    request: RequestId
    leader: NodeId | None


Command = Acquire | Renew | Release


@record
class Answer:
    """Whether a command did what it is for; the holder after it, and the token of the last grant."""

    done: bool
    holder: NodeId | None
    token: int

    def reply(self, asked: Command) -> AcquireReply | RenewReply | Released:
        """Return what the client is told."""
        if isinstance(asked, Acquire):
            return AcquireReply(asked.request, self.done, self.holder, self.token)
        if isinstance(asked, Renew):
            return RenewReply(asked.request, self.done)
        return Released(asked.request)


@record
class Granted:
    """What a lock server with a durable table must not forget, and the token, the least of it."""

    token: int
    owner: NodeId
    request: RequestId
    ttl: int


@record
class Freed:
    """The lock was given up."""

    token: int


# The lock -----------------------------------------------------------------------------------------


@record
class TableState:
    """A snapshot of a table."""

    token: int
    grant: Granted | None
    expires_at: int
    newest: tuple[tuple[NodeId, RequestId], ...]


class LockTable:
    """One lock: its holder, token and end. Deterministic; time is handed in.

    Tokens rise by one with every grant, so that a later holder has a higher one.
    """

    __slots__ = ("_newest", "expires_at", "grant", "token")

    def __init__(self) -> None:
        self.token = 0  # of the last grant
        self.grant: Granted | None = None
        self.expires_at = 0
        self._newest: dict[NodeId, RequestId] = {}  # of each owner: the request acted upon last

    def holder(self, now: int) -> Granted | None:
        """Return the grant that is valid at `now`; None when the lock is free."""
        return self.grant if now < self.expires_at else None

    def answer(self, now: int, done: bool = False) -> Answer:
        """Return the answer to a command that was done, or not, at `now`."""
        held = self.holder(now)
        return Answer(done, held.owner if held else None, self.token)

    def apply(self, now: int, asked: Command) -> Answer:
        """Do what is asked, if it is possible."""
        if isinstance(asked, Acquire):
            return self.answer(now, self.acquire(now, asked))
        if isinstance(asked, Renew):
            return self.answer(now, self.renew(now, asked.token))
        return self.answer(now, self.release(asked.token))

    def acquire(self, now: int, asked: Acquire) -> bool:
        """Grant the lock under a new token, or under the same for a repeated request; false: it is taken.

        The holder itself is granted a new token: it asks because it lost track of its lease.
        """
        held = self.holder(now)
        if held is not None and held.request == asked.request:
            return True
        if self._is_old(asked) or (held is not None and held.owner != asked.owner):
            return False
        self._newest[asked.owner] = asked.request
        self.token += 1
        self.grant = Granted(self.token, asked.owner, asked.request, asked.ttl)
        self.expires_at = now + asked.ttl
        return True

    def _is_old(self, asked: Acquire) -> bool:
        """Return whether this is a late copy of a request that was acted upon, or of an earlier one."""
        session, serial = self._newest.get(asked.owner, (-1, 0))
        return asked.request[0] == session and asked.request[1] <= serial

    def renew(self, now: int, token: int) -> bool:
        """Let the lease under that token begin again; false, and nothing happens, if it is over."""
        held = self.holder(now)
        if held is None or held.token != token:
            return False
        self.expires_at = now + held.ttl
        return True

    def release(self, token: int) -> bool:
        """Free the lock; false, and nothing happens, unless it is held under that token."""
        if self.grant is None or self.grant.token != token:
            return False
        self.grant, self.expires_at = None, 0
        return True

    def snapshot(self) -> TableState:
        """Return the state; later changes do not change what was returned."""
        return TableState(self.token, self.grant, self.expires_at, tuple(self._newest.items()))

    def restore(self, state: TableState) -> None:
        """Replace the state by a snapshot."""
        self.token, self.grant, self.expires_at = state.token, state.grant, state.expires_at
        self._newest = dict(state.newest)


class Waiters:
    """Contenders that wait for the lock. The one that waits longest is told when the lock is free."""

    def __init__(self, host: Host, parameters: LockParameters, left: Callable[[], int]) -> None:
        self._host = host
        self._notify = parameters.waiters == "notify"
        self._left = left  # how long the lock is still held, in ns; 0 or less: it is free
        self._requests: dict[NodeId, RequestId] = {}  # by owner, the longest waiting first
        self._expiry = host.timer("expiry", self._on_expiry)

    def add(self, asked: Acquire | Watch) -> None:
        """Let the owner wait; of one that waits already, note the latest request."""
        self._requests[asked.owner] = asked.request

    def remove(self, owner: NodeId) -> None:
        """Let it wait no longer."""
        self._requests.pop(owner, None)

    def clear(self) -> None:
        """Forget all; they ask again by themselves."""
        self._requests.clear()
        self._expiry.cancel()

    def tell_next(self) -> None:
        """Tell the one that waits longest that the lock is free."""
        owner = next(iter(self._requests), None)
        if owner is not None:
            self._host.send(owner, Available(self._requests.pop(owner)))

    def watch_expiry(self) -> None:
        """Tell the next one when the lease ends."""
        left = self._left()
        if self._notify and left > 0:
            self._expiry.set(left)

    def _on_expiry(self) -> None:
        if self._left() > 0:
            self.watch_expiry()  # renewed meanwhile
        else:
            self.tell_next()


# The server ---------------------------------------------------------------------------------------


class LockServer:
    """Grants one lock as a lease under rising tokens."""

    def __init__(self, host: Host, group: Group, parameters: LockServerParameters, image: Image) -> None:
        self.host = host
        self.parameters = parameters
        self.clock = clock_of(host, parameters.server_clock)
        self.table = LockTable()
        self.waiters = Waiters(host, parameters, lambda: self.table.expires_at - self.clock())
        self._image = image
        self._silent_until = 0  # by then, a lease that was granted before a crash is over
        self.handlers: Mapping[type, Handler] = {
            **dict.fromkeys((Acquire, Renew, Release), self.on_command),
            Watch: self.on_watch,
        }

    def start(self) -> None:
        """Take up what the disk knows, and wait out the leases that may still be held.

        Renewals are not saved, so that a lease known from the table begins again: it cannot last longer.
        """
        granted, freed, parameters = self._image.last(Granted), self._image.last(Freed), self.parameters
        until = self.clock() + max(parameters.ttl, granted.ttl if granted else 0)
        if parameters.durable == "nothing":
            self._silent_until = until if parameters.restart_wait else 0
        elif granted is not None:
            self.table.token = granted.token
            if not parameters.restart_wait or (freed is not None and freed.token == granted.token):
                return
            if parameters.durable == "table":
                self.table.grant, self.table.expires_at = granted, until
                self.waiters.watch_expiry()
            else:
                self._silent_until = until

    def on_command(self, source: NodeId, asked: Command) -> None:
        """Do what is asked, save what must survive a crash, and answer."""
        now, token = self.clock(), self.table.token
        if isinstance(asked, Acquire) and now < self._silent_until:
            answer = self.table.answer(now)
        else:
            answer = self.table.apply(now, asked)
        if self.table.grant is not None and self.table.token != token:
            self.waiters.remove(self.table.grant.owner)
            self._save(self.table.grant)
            self.waiters.watch_expiry()
        elif isinstance(asked, Release) and answer.done:
            self._save(Freed(asked.token))
            self.waiters.tell_next()
        if isinstance(asked, Acquire) and asked.notify and not answer.done:
            self.waiters.add(asked)
        self.host.send(source, answer.reply(asked))

    def on_watch(self, source: NodeId, asked: Watch) -> None:
        """Tell the contender when the lock is free: at once, if it is."""
        self.waiters.add(asked)
        if self.table.holder(self.clock()) is None and self.clock() >= self._silent_until:
            self.waiters.tell_next()

    def _save(self, record: Granted | Freed) -> None:
        if self.parameters.durable != "nothing":
            self.host.save(record)


# The client ---------------------------------------------------------------------------------------


class LockContender(Contender):
    """Leads while it holds the lock; its token names the leadership.

    Of a replicated service it asks the server that it takes for the leader. It follows a hint at once, and
    turns to the next server when that one is silent.
    """

    replies = (AcquireReply, RenewReply, Released, Available, Elsewhere)

    def __init__(self, host: Host, group: Group, parameters: LockParameters, image: Any) -> None:
        super().__init__(host, parameters.client_clock)
        self.parameters = parameters
        self.servers = group.servers
        self.server: NodeId = group.servers[0]

    def run(self) -> Script:
        """Acquire, keep, and start again when the lease is lost."""
        parameters = self.parameters
        retry = min(parameters.renew_interval, parameters.poll_interval)
        yield from self.stagger(parameters.poll_interval)
        while True:
            yield from self._acquire()
            yield from self.keep(parameters.hold_for, parameters.renew_interval, lambda: retry)

    def _acquire(self) -> Script:
        parameters = self.parameters
        while self.term is None:
            request, sent = self.next_request(), self.clock()
            asked = Acquire(request, self.host.id, parameters.ttl, parameters.waiters == "notify")
            reply = yield from self._ask(asked)
            if reply is not None and reply.granted:
                self.hold(reply.token, self._valid_until(sent))
            elif reply is not None and reply.holder is not None:
                self.learn(reply.holder, reply.token)
            if self.term is None:
                yield from self._wait(reply is not None)

    def _wait(self, answered: bool) -> Script:
        """Wait until it is time to ask again, or until the server says that the lock is free."""
        if not answered or self.parameters.waiters == "poll":
            yield Sleep(self.parameters.poll_interval)
        else:
            watch = Watch(self.next_request(), self.host.id)
            yield self.call(self.server, watch, self.parameters.poll_interval)

    def renew(self, token: int) -> Script:
        """Renew the lease; an unanswered request failed."""
        sent = self.clock()
        reply = yield from self._ask(Renew(self.next_request(), token))
        return reply is not None and self.settle(token, reply.renewed, self._valid_until(sent))

    def release(self, token: int | None) -> Script:
        """Release the lock, and let others have it first."""
        if token is not None:
            yield from self._ask(Release(self.next_request(), token))
            yield Sleep(self.parameters.poll_interval)

    def _valid_until(self, sent: int) -> int:
        """Return until when a lease counts that was asked for at `sent`."""
        start = self.clock() if self.parameters.validity_from == "reply" else sent
        return start + self.parameters.validity

    def _ask(self, message: Any) -> Script:
        """Return the reply of the server, or of the leader; None: there was none in time."""
        for _ in self.servers:
            # The news that the lock is free may overtake the refusal.
            reply = yield self.call(self.server, message, self.parameters.request_timeout, but=Available)
            if type(reply) is not Elsewhere:
                if reply is None:
                    self._turn()
                return reply
            if reply.leader is None or reply.leader == self.server:
                self._turn()
                return None
            self.server = reply.leader
        return None

    def _turn(self) -> None:
        self.server = self.servers[(self.servers.index(self.server) + 1) % len(self.servers)]


SPEC = ProtocolSpec(
    name="lock-server",
    summary="One lock server: leases under rising fencing tokens, counted from the send",
    parameters=LockServerParameters,
    roles=(contender_role(LockContender), server_role(LockServer)),
    check=check,
    term_name="token",
    assume=assume,
    exclusive_leadership=True,
)
