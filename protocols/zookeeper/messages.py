"""Messages between servers, messages between a server and its clients, and the transactions in them.

The names are those of ZooKeeper's packets (Leader.java, Learner.java, zookeeper.jute).
"""

from typing import Any

from protocols.api import Entry, message, record

ELECTION = "election"
QUORUM = "quorum"
CLIENT = "client"
"""Ports of a server: for votes (3888), for followers (2888), for clients (2181)."""
COUNTER_BITS = 32
"""The number of low bits of a zxid that count the transactions within an epoch."""
ALREADY_ACCEPTED = -1
"""The `current_epoch` of an `AckEpoch` that must not count towards a quorum, as it repeats a promise."""


def zxid_of(epoch: int, counter: int) -> int:
    """Return the id of a transaction: the epoch in the high half, a counter in the low one."""
    return epoch << COUNTER_BITS | counter


def epoch_of(zxid: int) -> int:
    """Return the epoch in which a transaction was proposed."""
    return zxid >> COUNTER_BITS


@record
class Txn:
    """A transaction: the operation that the client of `session` requested with ID `xid`.

    Source: "A simple totally ordered broadcast protocol", Reed and Junqueira, 2008 (zxid).
    """

    zxid: int
    session: int  # 0 if no session requested it
    xid: int
    operation: Any  # a tuple, or a `protocols.api.Request`
    time_ms: int = 0  # on the leader's wall clock


# Between the leader and its followers -----------------------------------------------------------


@message
class FollowerInfo:
    """A follower's first packet, with the highest epoch that it has accepted."""

    accepted_epoch: int

    label = "join leader"


@message
class LeaderInfo:
    """The leader proposes its epoch."""

    epoch: int

    label = "propose epoch"


@message
class AckEpoch:
    """The follower promises to follow no older epoch, and describes its history."""

    current_epoch: int  # or ALREADY_ACCEPTED, if the follower had accepted the proposed epoch before
    last_zxid: int

    label = "accept epoch"


@message
class Diff:
    """The transactions that the follower lacks."""

    entries: tuple[Entry, ...]

    label = "send missing transactions"


@message
class Trunc:
    """The follower must remove all transactions after `zxid`."""

    zxid: int

    label = "truncate log"


@message
class Snap:
    """The whole state, for a follower that lacks too many transactions."""

    index: int
    zxid: int
    state: Any

    size_bytes = 10_000
    label = "send snapshot"


@message
class NewLeader:
    """Marks the end of the history sent to a follower, which acknowledges once all of it is durable."""

    zxid: int

    label = "new leader"


@message
class UpToDate:
    """A quorum has acknowledged the epoch: the log is committed up to `index`, and clients may be served."""

    index: int

    label = "up to date"


@message
class Proposal:
    """A transaction to be logged."""

    entry: Entry

    label = "propose transaction"


@message
class Ack:
    """Everything up to this zxid is on the sender's disk."""

    zxid: int

    overtakes_saves = False  # unlike everything else that a serving follower sends
    label = "acknowledge"


@message
class OwnAck:
    """The leader's acknowledgement of its own disk write, which it sends to itself."""

    epoch: int
    zxid: int

    label = "transaction logged"


@message
class Commit:
    """A quorum has logged the transactions up to `zxid`, so the follower may apply them."""

    zxid: int

    label = "commit"


@message
class QuorumPing:
    """The leader's heartbeat. A follower replies with the sessions that were active since the last ping."""

    sessions: tuple[tuple[int, int], ...] = ()  # pairs of a session and its timeout

    label = "ping"


@message
class Forward:
    """A client's write or sync, which a server forwards to the leader."""

    session: int
    xid: int
    operation: tuple[Any, ...]

    @property
    def label(self) -> str:
        """The operation that is forwarded."""
        return f"forward {_operation_label(self.operation)}"


@message
class Synced:
    """The leader's reply to a sync. It arrives after every commit that preceded the sync."""

    session: int
    xid: int

    label = "synced"


@message
class Revalidate:
    """Asks the leader whether the session of a reconnecting client is still valid."""

    session: int
    timeout: int

    label = "revalidate session"


@message
class Revalidated:
    """The leader's reply to `Revalidate`. The timeout of a valid session is restarted."""

    session: int
    valid: bool

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "session valid" if self.valid else "session expired"


# Between a client and its server ----------------------------------------------------------------


@message
class Connect:
    """A client's request to open or resume a session. `last_zxid` is the newest zxid that it has seen."""

    session: int  # 0 asks for a new session
    password: int  # the password of the session to resume
    timeout: int
    last_zxid: int

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "resume session" if self.session else "open session"


@message
class Connected:
    """The session and the timeout that the server grants. `session` is 0 if the session has expired."""

    session: int
    password: int
    timeout: int

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "session established" if self.session else "session expired"


@message
class Call:
    """A client's request, such as ("create", path, data, ephemeral, sequential)."""

    xid: int
    operation: tuple[Any, ...]

    @property
    def label(self) -> str:
        """The operation and its path."""
        return _operation_label(self.operation)


@message
class Answer:
    """The result of a call, or its error. `zxid` is the last transaction that the server had applied."""

    xid: int
    zxid: int
    error: str  # empty if the call succeeded
    value: Any

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return self.error or "ok"


@message
class WatchedEvent:
    """A watch fired: "created", "deleted", "changed" or "children"."""

    kind: str
    path: str
    zxid: int

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return f"watch fired: {self.path} {self.kind}"


@message
class SetWatches:
    """Sent after a reconnect: the paths that the client still watches, and its newest zxid."""

    since_zxid: int
    data: tuple[str, ...]
    exist: tuple[str, ...]
    child: tuple[str, ...]

    label = "restore watches"


READS = ("exists", "get_data", "get_children")
FIRED_BY = {
    "created": ("exist", "data"),
    "changed": ("data",),
    "deleted": ("data", "exist", "child"),
    "children": ("child",),
}
"""The kinds of watches that each event fires."""


def watch_left_by(read: str, value: object) -> str:
    """Return the kind of watch that a read sets. An "exist" watch waits for an absent znode."""
    if read == "get_children":
        return "child"
    return "exist" if value is None else "data"


@message
class ClientPing:
    """A client's heartbeat."""

    label = "ping"


@message
class ClientPong:
    """The server's reply to a `ClientPing`."""

    label = "pong"


def _operation_label(operation: tuple[object, ...]) -> str:
    """Return the name of an operation, followed by its path if it has one."""
    name, *arguments = operation
    words = str(name).replace("_", " ")
    if arguments and isinstance(arguments[0], str):
        return f"{words} {arguments[0]}"
    return words
