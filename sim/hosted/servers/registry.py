"""Simulated servers that a hosted service can connect to.

Pass them to `leadersim.service`, keyed by the host name that the service uses. They run on nodes of their
own, so faults affect them too. A request that a server does not implement ends the run with an error.

Attributes:
    etcd: A cluster of three etcd 3.5 members, with the JSON gateway of the v3 API on port 2379 and without
        gRPC. Their disks survive a crash.
    kubernetes: The Kubernetes API server on port 8080, without TLS. It stores Leases, ConfigMaps and
        Endpoints, and does not support watches. The objects survive a crash.
    postgres: PostgreSQL 15 on port 5432, with advisory locks and without tables. A crash releases all locks.
    redis: Redis 7.4 on port 6379, with the commands and Lua scripting of fakeredis. It has no replicas,
        Sentinel or cluster mode. A crash loses all keys.
    zookeeper: An ensemble of three ZooKeeper 3.8 servers on port 2181. Their disks survive a crash.

Example:
    >>> from leadersim import servers
    >>> hosts = {"zk": servers.zookeeper}  # the second argument of `service`
    >>> hosts["zk"].nodes
    3
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from importlib import import_module
from typing import TYPE_CHECKING, Any

from protocols.api import Host, Process
from sim.hosted import fork_server


@dataclass(frozen=True, slots=True)
class Ensemble:
    """A server that spans several nodes and is implemented by a built-in protocol.

    Attributes:
        nodes: The number of nodes.
        create: Builds the process of one node from its host, the names of all members, and its storage.
        storage: Returns the empty disk image of one node.
    """

    nodes: int
    create: Callable[[Host, tuple[str, ...], Any], Process]
    storage: Callable[[], Any]


if TYPE_CHECKING:
    etcd: Ensemble
    kubernetes: Callable[[], Awaitable[None]]
    postgres: Callable[[], None]
    redis: Callable[[], Awaitable[None]]
    zookeeper: Ensemble
_NAMES = ("etcd", "kubernetes", "postgres", "redis", "zookeeper")


def __getattr__(name: str) -> Any:
    """Return a server. Outside the fork server it is a placeholder, which avoids importing its libraries."""
    if name not in _NAMES:
        raise AttributeError(f"there is no server {name!r}; there are {', '.join(_NAMES)}")

    async def placeholder() -> None:
        """Represent the server by its name."""

    placeholder.__qualname__ = name
    serve: Any = import_module(f"{__name__}.{name}_port").serve if fork_server.inside else placeholder
    if name == "etcd":
        from protocols.raft.log import RaftStorage

        return Ensemble(3, serve, RaftStorage)
    if name == "zookeeper":
        from protocols.zookeeper.history import ZooKeeperStorage

        return Ensemble(3, serve, ZooKeeperStorage)
    return serve
