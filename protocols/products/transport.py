"""Lets a product send the messages of a Raft server through a transport of its own, and see its saves."""

from collections.abc import Callable
from typing import Any, cast

from protocols.api import Host, NodeId

Send = Callable[[NodeId, object], None]
Save = Callable[[object], None]


class _Diverted:
    def __init__(self, host: Host, send: Send, save: Save) -> None:
        self._host = host
        self.send = send
        self.save = save
        self.id = host.id
        self.now = host.now
        self.random = host.random

    def __getattr__(self, name: str) -> Any:
        return getattr(self._host, name)


def divert(host: Host, send: Send, save: Save | None = None) -> Host:
    """Return a host that is like `host`, but passes its messages to `send`, and its records to `save`."""
    return cast(Host, _Diverted(host, send, save or host.save))
