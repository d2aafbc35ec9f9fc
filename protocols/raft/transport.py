"""Lets a product send the messages of a Raft server through a transport of its own."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, cast

from protocols.api import Host, NodeId


class _Diverted:
    def __init__(self, host: Host, send: Callable[[NodeId, object], None]) -> None:
        self._host, self.send = host, send
        self.id, self.now, self.random, self.save = host.id, host.now, host.random, host.save

    def __getattr__(self, name: str) -> Any:
        return getattr(self._host, name)


def divert_messages(host: Host, send: Callable[[NodeId, object], None]) -> Host:
    """Return a host that is like `host`, except that it passes its messages to `send`."""
    return cast(Host, _Diverted(host, send))
