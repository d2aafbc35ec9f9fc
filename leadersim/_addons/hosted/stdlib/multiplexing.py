"""Implements `select` and the asyncio event loop on simulated sockets.

Python's own event loop and transports run unmodified on top of it.
"""

import asyncio
import io
import select
import selectors
import threading
from functools import cached_property
from operator import attrgetter
from selectors import EVENT_READ as READ
from selectors import EVENT_WRITE as WRITE
from typing import Any

from leadersim._addons.hosted import isolation
from leadersim._addons.hosted.network import (
    FIRST_FD,
)
from leadersim._addons.hosted.network import Data as Data
from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.stdlib import patches
from leadersim._addons.hosted.stdlib.patches import patch, refuse, replace_attribute
from leadersim._addons.hosted.stdlib.sockets import descriptor_of, find_addresses, find_endpoint
from protocols.api import SECOND


def _select(read: Any, write: Any, error: Any, timeout: float | None = None) -> Any:
    """Implement `select.select`."""
    if timeout is not None and timeout < 0:
        raise ValueError("timeout must be non-negative")
    for file in (*read, *write, *error):
        if descriptor_of(file) < 0:
            raise ValueError("file descriptor cannot be a negative integer (-1)")
    readers = [(file, find_endpoint(descriptor_of(file))) for file in read]
    writers = [(file, find_endpoint(descriptor_of(file))) for file in write]

    def find_ready() -> tuple[list[Any], list[Any], list[Any]] | None:
        readable = [file for file, end in readers if end.readable]
        writable = [file for file, end in writers if end.writable]
        if readable or writable:
            return readable, writable, []
        return None

    return program().wait_until(find_ready, timeout) or ([], [], [])


class Poll:
    """Replaces `select.poll`."""

    def __init__(self) -> None:
        self._masks: dict[int, int] = {}

    def register(self, fd: Any, eventmask: int = select.POLLIN | select.POLLOUT) -> None:
        """Watch `fd` for the events in `eventmask`."""
        self._masks[descriptor_of(fd)] = eventmask

    modify = register

    def unregister(self, file: Any) -> None:
        """Stop watching `file`."""
        del self._masks[descriptor_of(file)]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        """Return the ready descriptors and their events. `timeout` is in milliseconds."""
        seconds = None if timeout is None or timeout < 0 else timeout / 1000
        return program().wait_until(
            lambda: [(fd, now) for fd in self._masks if (now := self._events(fd))], seconds
        )

    def _events(self, fd: int) -> int:
        if fd >= FIRST_FD and fd not in program().stack.files:
            return select.POLLNVAL
        end = find_endpoint(fd)
        events = 0
        if end.readable:
            events |= select.POLLIN
        if end.writable:
            events |= select.POLLOUT
        if end.eof:
            events |= select.POLLRDHUP
        events &= self._masks[fd]  # errors and hang-ups are reported whatever the mask
        if end.error:
            events |= select.POLLERR
        if end.eof and end.broken:
            events |= select.POLLHUP
        return events


class Epoll(Poll, io.IOBase):
    """Replaces `select.epoll`, whose events have the same values as those of `poll`."""

    def __init__(self, *_: Any, **__: Any) -> None:
        super().__init__()

    def register(self, fd: Any, eventmask: int = select.POLLIN | select.POLLOUT) -> None:
        """Watch `fd` for the events in `eventmask`."""
        if eventmask & (select.EPOLLET | select.EPOLLONESHOT):
            refuse("edge-triggered or one-shot epoll", "use selectors.DefaultSelector")
        super().register(fd, eventmask)

    modify = register

    def poll(self, timeout: float | None = None, maxevents: int = -1) -> list[tuple[int, int]]:
        """Return the ready descriptors and their events. `timeout` is in seconds."""
        self._masks = {
            fd: mask for fd, mask in self._masks.items() if fd < FIRST_FD or fd in program().stack.files
        }
        return super().poll(timeout and timeout * 1000)[: maxevents if maxevents > 0 else None]


class SocketSelector(selectors._BaseSelectorImpl):
    """Replaces `selectors.DefaultSelector`."""

    _fd_to_key: dict[int, selectors.SelectorKey]
    _idle_at = -1  # the program's notification count when nothing was last found ready

    def register(self, fileobj: Any, events: int, data: Any = None) -> Any:
        """Watch `fileobj` for `events`."""
        self._idle_at = -1
        if (fd := self._fileobj_lookup(fileobj)) < FIRST_FD:  # type: ignore[attr-defined]
            find_endpoint(fd)
        return super().register(fileobj, events, data)

    def _ready(self) -> list[tuple[Any, int]]:
        selected: list[tuple[Any, int]] = []
        owner = program()
        if owner.notifications == self._idle_at:
            return selected
        files = owner.stack.files
        for number, key in self._fd_to_key.items():
            file = files.get(number)
            mask = key.events
            if file is not None:
                events = READ if mask & READ and file.readable else 0
                events |= WRITE if mask & WRITE and file.writable else 0
                if events:
                    selected.append((key, events))
        self._idle_at = -1 if selected else owner.notifications
        return selected

    def select(self, timeout: float | None = None) -> list[tuple[Any, int]]:
        """Return the ready keys and their events. `timeout` is in seconds."""
        if timeout is not None and timeout <= 0:
            return self._ready()
        return program().wait_until(self._ready, timeout)


class Loop(asyncio.SelectorEventLoop):
    """asyncio's own event loop, on a simulated selector."""

    def __init__(self) -> None:
        self.owner = program()
        super().__init__(SocketSelector())

    # asyncio hashes the loop at each step of a task. This gives the stable hash without running Python code.
    _hash = cached_property(lambda self: patches.stable_hash(self).__index__)
    __hash__ = property(attrgetter("_hash"))

    def time(self) -> float:
        """Return the value of `time.monotonic`."""
        return self.owner.monotonic() / SECOND

    async def getaddrinfo(self, host: Any, port: Any, **kwargs: Any) -> Any:
        """Resolve a name directly. The standard implementation uses a worker thread."""
        return find_addresses(host, port, **kwargs)


def _refused(name: str) -> Any:
    advice = patches.ONE_PROCESS if "subprocess" in name else "use a TCP connection to a simulated node"
    return lambda *_, **__: refuse(f"loop.{name}", advice)


for _name in dir(Loop):
    if _name.startswith(
        ("subprocess_", "create_unix_", "connect_read", "connect_write", "sendfile", "sock_sendf")
    ):
        setattr(Loop, _name, _refused(_name))


def _confine_loops() -> None:
    """Make asyncio's own policy create simulated loops, and remember one for each simulated thread."""
    policy = vars(asyncio.unix_events)["_DefaultEventLoopPolicy"]
    policy._loop_factory = Loop
    # Its class was derived from the real `threading.local`, for which all greenlets are one thread.
    policy._Local = type("_Local", (threading.local,), {"_loop": None})


def install() -> None:
    """Replace the real selectors and event loop."""
    patch(select, "select", _select)
    patch(select, "poll", Poll)
    patch(select, "epoll", Epoll)
    for name in ("DefaultSelector", "PollSelector", "SelectSelector", "EpollSelector"):
        replace_attribute(selectors, name, SocketSelector)
    _confine_loops()
    replace_attribute(asyncio, "SelectorEventLoop", Loop)
    isolation.after_import["uvloop"] = [lambda uvloop: setattr(uvloop, "Loop", Loop)]
