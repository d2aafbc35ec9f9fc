"""What a sentinel knows of another process, and its connections to it.

Source: sentinelRedisInstance and instanceLink in src/sentinel.c of Redis 7.0.15, whose field names are kept.
All times are nanoseconds of the wall clock.
"""

from typing import Literal

from protocols.api import SECOND, NodeId
from protocols.common.tcp import Connection, Connections
from protocols.products.sentinel.messages import InfoReply, Ping, Subscribe

PING_PERIOD = SECOND
INFO_PERIOD = 10 * SECOND
PUBLISH_PERIOD = 2 * SECOND
MIN_LINK_RECONNECT_PERIOD = 15 * SECOND
MAX_PENDING_COMMANDS = 100
NEVER = -(1 << 62)
"""The time of something that has not happened."""


class Instance:
    """A master, replica or other sentinel, as one sentinel sees it."""

    def __init__(self, name: NodeId, kind: Literal["master", "replica", "sentinel"], now: int) -> None:
        self.name = name
        self.kind = kind
        self.is_down = False  # SDOWN
        self.s_down_since = NEVER
        self.idle_until = NEVER  # before this time, the timer has nothing to do for this instance

        self.commands: Connection | None = None
        self.subscription: Connection | None = None
        self.is_disconnected = True  # false as soon as connecting begins
        self.pending_commands = 0
        self.commands_opened = self.subscription_opened = self.subscription_heard = NEVER
        self.last_reconnect = self.last_ping = self.last_publish = NEVER
        self.unanswered_since: int | None = now  # of the oldest unanswered PING (act_ping_time)
        self.last_pong = now

        # A Redis server.
        self.info: InfoReply | None = None
        self.info_refresh = NEVER
        self.replica_info = InfoReply(0, None)  # the last reply that it gave as a replica
        self.reports_master = kind == "master"
        self.role_reported_at = self.master_changed_at = now
        self.rebooted_at: int | None = None
        self.reconfiguration: Literal["", "sent", "in progress", "done"] = ""
        self.reconfiguration_sent = NEVER

        # A sentinel.
        self.says_master_down = False
        self.last_master_down_reply = now
        self.leader: NodeId | None = None
        self.leader_epoch = 0

    def send(self, command: object) -> None:
        """Send a command that has a reply."""
        assert self.commands is not None
        self.pending_commands += 1
        self.commands.send(command)

    def ping(self, now: int) -> None:
        """Send a PING (sentinelSendPing)."""
        self.send(Ping())
        self.last_ping = now
        if self.unanswered_since is None:
            self.unanswered_since = now

    def reconnect(self, tcp: Connections, now: int) -> None:
        """Open the missing connections, at most once a second (sentinelReconnectInstance)."""
        if now - self.last_reconnect < PING_PERIOD:
            return
        self.last_reconnect = now
        self.is_disconnected = False
        if self.commands is None:
            self.commands = tcp.open(self.name)
            self.commands_opened = now
            self.pending_commands = 0
            self.commands.owner = self
            self.last_publish = NEVER
            self.ping(now)
        if self.subscription is None and self.kind != "sentinel":
            self.subscription = tcp.open(self.name)
            self.subscription_opened = now
            self.subscription.owner = self
            self.subscription.send(Subscribe())

    def close(self, connection: Connection | None) -> None:
        """Close one of the two connections, or forget it if it has ended (instanceLinkCloseConnection)."""
        if connection is None:
            return
        connection.program.close(connection)
        if connection is self.commands:
            self.commands = None
        else:
            self.subscription = None
        self.is_disconnected = True
        self.idle_until = NEVER

    def close_silent_connections(self, now: int, down_after: int) -> None:
        """Replace old connections that seem dead, which also ends the back-off of their retransmissions."""
        if (
            self.unanswered_since is not None
            and now - self.commands_opened > MIN_LINK_RECONNECT_PERIOD
            and now - max(self.unanswered_since, self.last_pong) > down_after // 2
        ):
            self.close(self.commands)
        if (
            now - self.subscription_opened > MIN_LINK_RECONNECT_PERIOD
            and now - self.subscription_heard > 3 * PUBLISH_PERIOD
        ):
            self.close(self.subscription)

    def silence(self, now: int) -> int:
        """Return the time that is compared with down-after-milliseconds."""
        if self.unanswered_since is not None:
            return now - self.unanswered_since
        return now - self.last_pong if self.is_disconnected else 0

    def record_info(self, info: InfoReply, now: int) -> None:
        """Remember a reply to INFO, and when the server changed its role or its master."""
        if self.reports_master != (info.master is None):
            self.reports_master = info.master is None
            self.role_reported_at = self.master_changed_at = now
        if info.master is not None:
            if info.master != self.replica_info.master:
                self.master_changed_at = now
            self.replica_info = info
        self.info = info
        self.info_refresh = now

    @property
    def master_link_down_time(self) -> int:
        """How long a replica had been without its master at the last INFO; negative if it never had one."""
        return self.info.link_down_seconds * SECOND if self.info else 0
