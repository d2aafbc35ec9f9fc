"""Simulated servers that a hosted service can connect to.

Pass them to `leadersim.service`, keyed by the host name that the service uses. They run on nodes of their
own, so faults affect them too.

Attributes:
    kubernetes: The Kubernetes API server on port 8080, without TLS. It stores Leases, ConfigMaps and other
        namespaced objects, and does not support watches. A crash loses all objects.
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
    """

    nodes: int
    create: Callable[[Host, tuple[str, ...], Any], Process]


def _zookeeper(host: Host, members: tuple[str, ...], storage: Any) -> Process:
    from sim.hosted.servers.zookeeper_port import serve

    return serve(host, members, storage)


zookeeper = Ensemble(3, _zookeeper)
if TYPE_CHECKING:
    kubernetes: Callable[[], Awaitable[None]]
    redis: Callable[[], Awaitable[None]]
_PROGRAMS = {"kubernetes": "kubernetes_port", "redis": "redis_port"}


def __getattr__(name: str) -> Any:
    """Return a server. Outside the fork server it is a placeholder, which avoids importing its libraries."""
    if name not in _PROGRAMS:
        raise AttributeError(f"there is no server {name!r}; there are {', '.join([*_PROGRAMS, 'zookeeper'])}")
    if fork_server.inside:
        return import_module(f"{__name__}.{_PROGRAMS[name]}").serve

    async def placeholder() -> None:
        """Represent the server by its name."""

    placeholder.__qualname__ = name
    return placeholder
