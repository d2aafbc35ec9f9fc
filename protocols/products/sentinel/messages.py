"""The commands and replies that sentinels and Redis servers exchange. All travel over TCP."""

from protocols.api import NodeId, message
from protocols.common.replication import Position

# From a sentinel, and the replies ---------------------------------------------------------------


@message
class Ping:
    """PING."""

    label = "PING"


@message
class Pong:
    """The reply to `Ping`: PONG, or the error LOADING, which also shows that the server is alive."""

    loading: bool = False

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "LOADING" if self.loading else "PONG"


@message
class Info:
    """INFO."""

    label = "INFO"


@message
class InfoReply:
    """The fields of INFO that a sentinel uses. `master` is None if the server is a master itself."""

    run_id: int
    master: NodeId | None
    link_is_up: bool = False
    link_down_seconds: int = 0  # -1 if the replica has never been connected
    priority: int = 100
    offset: int = 0

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "role: master" if self.master is None else f"role: replica of {self.master}"


@message
class Subscribe:
    """SUBSCRIBE __sentinel__:hello."""

    label = "SUBSCRIBE"


@message
class Hello:
    """A sentinel's configuration, which it publishes to the Redis servers and to the other sentinels."""

    sentinel: NodeId
    current_epoch: int
    master: NodeId
    config_epoch: int

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return f"hello: master is {self.master}"


@message
class IsMasterDown:
    """SENTINEL is-master-down-by-addr, which also asks for a vote if `wants_vote` is true."""

    master: NodeId
    epoch: int
    wants_vote: bool

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "request vote" if self.wants_vote else f"is {self.master} down?"


@message
class MasterDownReply:
    """The reply to `IsMasterDown`, with the sender's latest vote if it was asked for one."""

    is_down: bool
    leader: NodeId | None
    leader_epoch: int

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        if self.leader is not None:
            return f"vote for {self.leader}"
        return "master is down" if self.is_down else "master is up"


@message
class ReplicaOf:
    """The transaction REPLICAOF, CONFIG REWRITE, CLIENT KILL. A `master` of None means NO ONE.

    Redis is not told the `epoch`. It only names the term of a promoted replica in the trace.
    """

    master: NodeId | None
    epoch: int

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return f"REPLICAOF {self.master or 'NO ONE'}"


# Between a replica and its master ---------------------------------------------------------------


@message
class Psync:
    """PSYNC, with the replica's position, or None if it has no replication ID to continue from."""

    position: Position | None

    label = "PSYNC"


@message
class Synchronised:
    """CONTINUE with the backlog, or FULLRESYNC with a snapshot. Either takes the replica to `position`.

    Redis does not send the `term`. It only names the master's leadership in the trace.
    """

    position: Position
    is_full: bool
    term: int

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "FULLRESYNC" if self.is_full else "CONTINUE"


@message
class Changes:
    """The changes up to `position`, or a keep-alive if there are none. `wants_ack` is REPLCONF GETACK."""

    position: Position
    wants_ack: bool = False

    label = "replication stream"


@message
class ReplicaAck:
    """REPLCONF ACK."""

    offset: int

    label = "REPLCONF ACK"
