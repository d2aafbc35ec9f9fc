"""Choose among the variants by the settings, so that the server does not have to know any of them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from protocols.raft.extension import Extension
from protocols.raft.timers import CheckQuorum, ElectionTimer, Heartbeats
from protocols.raft.variants.etcd import CommitAnnouncements, TickingTimer
from protocols.raft.variants.hashicorp import AsyncHeartbeats, LeaderLease, PolledTimer
from protocols.raft.variants.pysyncobj import IdleConnections

if TYPE_CHECKING:
    from protocols.raft.server import Raft


def election_timer(server: Raft, on_timeout: Callable[[], None]) -> ElectionTimer:
    """Return the election timer that the server's settings ask for."""
    if server.parameters.tick:
        return TickingTimer(server, on_timeout)
    if server.parameters.polled_contact:
        return PolledTimer(server, on_timeout)
    return ElectionTimer(server, on_timeout)


def heartbeats(server: Raft) -> Heartbeats:
    """Return the component that sends the server's heartbeats while it leads."""
    return AsyncHeartbeats(server) if server.parameters.async_heartbeat_interval else Heartbeats(server)


def check_quorum(server: Raft) -> CheckQuorum:
    """Return the component that makes the server step down when it loses its majority."""
    return LeaderLease(server) if server.parameters.leader_lease_timeout else CheckQuorum(server)


def extensions(server: Raft) -> Iterator[Extension]:
    """Yield the enabled extensions that have no counterpart in the paper."""
    if server.parameters.announce_commits:
        yield CommitAnnouncements(server)
    if server.parameters.idle_timeout:
        yield IdleConnections(server)
