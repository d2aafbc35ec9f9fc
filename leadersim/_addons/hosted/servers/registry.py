"""Finds a server by the name that it has in `leadersim.servers`."""

from collections.abc import Callable
from dataclasses import dataclass
from importlib import import_module
from typing import Any

from leadersim._addons.hosted import fork_server
from protocols.api import Host, Process


@dataclass(frozen=True, slots=True)
class Ensemble:
    """A server that spans several nodes and is implemented by a built-in protocol.

    Attributes:
        nodes: The number of nodes.
        create: Builds the process of one node from its host, the names of all members, and its storage.
        storage: Returns the empty disk image of one node.
        is_serving: Returns whether such a process has a leader, and so can answer clients.
    """

    nodes: int
    create: Callable[[Host, tuple[str, ...], Any], Process]
    storage: Callable[[], Any]
    is_serving: Callable[[Any], bool]


_NAMES = ("etcd", "kubernetes", "postgres", "redis", "zookeeper")


def server_kind(server: Any) -> str:
    """Return "ensemble", the name of another server in `leadersim.servers`, or "" for one of the user's."""
    if isinstance(server, Ensemble):
        return "ensemble"
    if server.__module__ == __name__:  # a placeholder
        return str(server.__qualname__)
    return next((name for name in _NAMES if server.__module__.startswith(f"{__package__}.{name}_port")), "")


def server_named(name: str) -> Any:
    """Return a server. Outside the fork server it is a placeholder, which avoids importing its libraries."""
    if name not in _NAMES:
        raise AttributeError(f"there is no server {name!r}; there are {', '.join(_NAMES)}")

    async def placeholder() -> None:
        """Represent the server by its name."""

    placeholder.__qualname__ = name
    serve: Any = import_module(f"{__package__}.{name}_port").serve if fork_server.inside else placeholder
    if name == "etcd":
        from protocols.raft.log import RaftStorage

        return Ensemble(3, serve, RaftStorage, lambda member: member.leader_id is not None)
    if name == "zookeeper":
        from protocols.zookeeper.history import ZooKeeperStorage

        return Ensemble(3, serve, ZooKeeperStorage, lambda member: member.serving)
    return serve
