"""A lease: one server lends the leadership to one contender for a limited time.

Source: Gray and Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache
Consistency", SOSP 1989. The fencing token is the lock generation number of Burrows, "The Chubby lock
service", OSDI 2006, §2.4.

The holder counts its lease from the moment it asked, and the server from the moment it answered. The holder
therefore stops leading before the server lends the lease to another, even if the two cannot communicate.

Unlike Raft's, this argument rests on time. It fails if a clock runs too fast or too slow, or if the holder is
paused between its check and its write. Only a store that checks the fencing token is then still safe. The
protocol `lock-server` adds releases, notifications and margins that can be set.

    leadersim run 04-lease --protocol leadersim.examples.lease:SPEC
"""

from dataclasses import dataclass

from leadersim.protocol import (
    MS,
    SECOND,
    Assumptions,
    Group,
    Handler,
    Host,
    Image,
    NodeId,
    ProtocolSpec,
    Role,
    Storage,
    message,
    parameter,
    record,
)

MAX_DRIFT_PPM = 1000
"""The largest error in the rate of any clock that the lease tolerates, in parts per million."""


@dataclass(frozen=True)
class Parameters:
    """The keys of the `protocol:` block of a scenario. Durations are in nanoseconds."""

    nodes: int = parameter(3, "count", "Number of contenders.", minimum=1)
    ttl: int = parameter(
        30 * SECOND,
        "duration",
        "Duration of a lease. The holder renews it after a third of this time.",
        minimum=MS,
        kind="lease",
    )
    poll_interval: int = parameter(
        SECOND, "duration", "Interval between a waiting contender's requests.", minimum=MS, kind="poll"
    )


@message
class Acquire:
    """Asks for the lease, or renews it.

    A grant repeats both fields. `asked_at` is the time on the contender's own clock, from which it counts the
    lease. `incarnation` is drawn at each start, since times from before a restart mean nothing afterwards.
    """

    incarnation: int
    asked_at: int


@message
class Granted:
    """The lease belongs to the receiver for another `ttl`."""

    incarnation: int
    asked_at: int
    token: int


@message
class Denied:
    """Another contender holds the lease."""


@record
class Lease:
    """The last holder and its fencing token, which the server must not forget."""

    holder: NodeId | None
    token: int


class Server:
    """The lock server. There is only one, so nobody can acquire or renew the lease while it is down."""

    def __init__(self, host: Host, group: Group, parameters: Parameters, disk: Image) -> None:
        self.host = host
        self.ttl = parameters.ttl
        self.lease = disk.last(Lease) or Lease(holder=None, token=0)
        self.expires_at = host.now()
        self.handlers: dict[type, Handler] = {Acquire: self.on_acquire}

    def start(self) -> None:
        """Assume that the lease was renewed just before a crash, since renewals are not saved."""
        if self.lease.holder is not None:
            self.expires_at = self.host.now() + self.ttl

    def on_acquire(self, contender: NodeId, request: Acquire) -> None:
        """Grant the lease if it has expired, and extend it if its holder asks."""
        if self.host.now() >= self.expires_at:
            self.lease = Lease(contender, self.lease.token + 1)
            self.host.save(self.lease)  # the reply waits until this is on disk
        if self.lease.holder == contender:
            self.expires_at = self.host.now() + self.ttl
            self.host.send(contender, Granted(request.incarnation, request.asked_at, self.lease.token))
        else:
            self.host.send(contender, Denied())


class Contender:
    """A node that wants to lead. It keeps nothing on disk."""

    def __init__(self, host: Host, group: Group, parameters: Parameters, disk: Storage) -> None:
        self.host = host
        self.server = group.servers[0]
        self.parameters = parameters

        self.token: int | None = None  # while it leads
        self.expires_at = host.now()
        self.incarnation = host.random.randrange(1_000_000_000)
        self.was_denied = False

        self.request_timer = host.timer("request", self.ask)
        self.expiry_timer = host.timer("lease end", self.on_expiry)
        self.handlers: dict[type, Handler] = {Granted: self.on_granted, Denied: self.on_denied}

    def start(self) -> None:
        """Wait for a moment, so that the contenders do not all ask at the same times."""
        self.request_timer.set(self.host.random.randrange(self.parameters.poll_interval))

    def ask(self) -> None:
        """Ask for the lease. The timer repeats this, whether the request is denied or a message is lost."""
        self.host.send(self.server, Acquire(self.incarnation, asked_at=self.host.now()))
        if self.token is None:
            self.request_timer.set(self.parameters.poll_interval)
        else:
            self.request_timer.set(self.parameters.ttl // 3)

    def on_granted(self, server: NodeId, reply: Granted) -> None:
        """Lead until the lease may have expired at the server."""
        # In the worst case, this node's clock is slow and the server's is fast.
        margin = 2 * self.parameters.ttl * MAX_DRIFT_PPM // 1_000_000
        expires_at = reply.asked_at + self.parameters.ttl - margin
        remaining = expires_at - self.host.now()
        if reply.incarnation != self.incarnation or remaining <= 0:
            return
        if expires_at < self.expires_at:  # the grant for a later request has overtaken this one
            return
        self.expires_at = expires_at
        self.expiry_timer.set(remaining)
        if self.token != reply.token:
            self.token = reply.token
            self.host.lead(reply.token)
            self.request_timer.set(remaining // 3)  # from now on it renews, and no longer polls

    def on_denied(self, server: NodeId, reply: Denied) -> None:
        """Shift the polls once. This one came just after the winner's, and would follow each renewal too."""
        if self.token is None and not self.was_denied:
            self.was_denied = True
            self.request_timer.set(self.host.random.randrange(self.parameters.poll_interval))

    def leads(self) -> int | None:
        """Check the clock before acting: after a pause, the timer may be overdue and not have fired yet."""
        return self.token if self.host.now() < self.expires_at else None

    def on_expiry(self) -> None:
        """Stop leading, without having heard from anybody."""
        self.token = None
        self.host.follow("lease expired")


SPEC = ProtocolSpec(
    name="example-lease",
    summary="One server lends the leadership for a limited time",
    parameters=Parameters,
    roles=(
        Role("contender", "n", count=lambda parameters: parameters.nodes, create=Contender),
        Role("server", "s", count=lambda parameters: 1, create=Server, storage=Image),
    ),
    term_name="token",
    exclusive_leadership=True,
    assumptions=Assumptions(clock_rate_ppm=MAX_DRIFT_PPM, pause_ns=0),
)
