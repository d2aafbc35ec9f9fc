"""Servers for services to talk to. Each is a program like theirs; a crash forgets all that it knows.

- `kubernetes`: the API server on port 8080, without TLS. Leases, ConfigMaps and their like; no watches.
- `redis`: Redis 7.4 on port 6379. fakeredis' commands and Lua scripts; no replicas, Sentinel or cluster.
- `zookeeper`: an ensemble of three ZooKeeper 3.8 servers on port 2181, whose disks survive a crash.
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
    """A server of several nodes: a protocol of leadersim, and no program."""

    nodes: int
    create: Callable[[Host, tuple[str, ...], Any], Process]  # from the host, the members and the node's disk


def _zookeeper(host: Host, members: tuple[str, ...], storage: Any) -> Process:
    from sim.hosted.servers.zookeeper_port import serve

    return serve(host, members, storage)


zookeeper = Ensemble(3, _zookeeper)
if TYPE_CHECKING:
    kubernetes: Callable[[], Awaitable[None]]
    redis: Callable[[], Awaitable[None]]
_PROGRAMS = {"kubernetes": "kubernetes_port", "redis": "redis_port"}


def __getattr__(name: str) -> Any:
    """Return a server: itself where services run; elsewhere its name will do, and needs no library."""
    if name not in _PROGRAMS:
        raise AttributeError(f"there is no server {name!r}; there are {', '.join([*_PROGRAMS, 'zookeeper'])}")
    if fork_server.inside:
        return import_module(f"{__name__}.{_PROGRAMS[name]}").serve

    async def elsewhere() -> None:
        """Stand for it."""

    elsewhere.__qualname__ = name
    return elsewhere
