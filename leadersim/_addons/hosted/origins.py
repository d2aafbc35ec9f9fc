"""Tells a server that is listed in `writes` where the request that it is executing comes from.

The sender waits for such a request until its reply arrives, which decides the availability of the service.
"""

import re
from collections import deque

from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.write_checker import Origin, WriteChecker
from sim.kernel.kernel import LONG_AGO_NS

_HTTP_READS = b"GET", b"HEAD", b"OPTIONS"
_HTTP_REQUEST = re.compile(rb"([A-Z]+) \S+ HTTP/1\.[01]\r\n")


class Origins:
    """The origins of the unread bytes of one connection. Either all of its sends have one, or none has."""

    def __init__(self) -> None:
        self.current: Origin | None = None  # of the bytes that were read last
        self._unread: deque[tuple[Origin, bytes]] = deque()
        self._speaks_http = False
        self._offset = 0  # in the first of `_unread`
        self.reports_changes = False  # if not, all that the server reads is taken for a write
        self._owes_reply = False  # to a write over HTTP
        self._replied_ns = LONG_AGO_NS

    def arrived(self, origin: Origin, data: bytes) -> None:
        """Note the bytes of one send."""
        self._unread.append((origin, data))

    def read(self, size: int) -> int:
        """Note a read of up to `size` bytes, and return how many it may take so that `current` is exact."""
        if self._unread and self.reports_changes:
            size = min(size, len(self._unread[0][1]) - self._offset)
        left = size
        while self._unread and left:
            self.current, data = self._unread[0]
            taken = min(left, len(data) - self._offset)
            if not self._offset:
                self._begin_request(self.current, data)
            left -= taken
            self._offset = self._offset + taken
            if self._offset == len(data):
                self._unread.popleft()
                self._offset = 0
        return size

    def _begin_request(self, origin: Origin, data: bytes) -> None:
        checker = WriteChecker.current
        if not self.reports_changes and self._begins_write(data):
            checker.on_executed(program().id, origin, is_certain=False)
            self._owes_reply = self._speaks_http
        read_ns = checker.world.now

        def accept_silence(_: object) -> None:
            # Executing takes no time, so this request has no reply, or blocks on purpose as BLPOP does.
            if self._replied_ns < read_ns and not self._owes_reply:
                checker.end_wait(origin)

        checker.world.kernel.call_at(read_ns + 1, accept_silence)

    def on_replied(self, now_ns: int) -> None:
        """Note that the server has written to the connection."""
        self._replied_ns = now_ns
        self._owes_reply = False

    def _begins_write(self, data: bytes) -> bool:
        """Return whether a send counts as a write. The body of an HTTP request may be a send of its own."""
        request = _HTTP_REQUEST.match(data)
        if request is None:
            return not self._speaks_http
        self._speaks_http = b"\r\nupgrade:" not in data.lower()  # as for a WebSocket
        return request[1] not in _HTTP_READS

    def changed(self) -> None:
        """Report that the request that was read last has changed the server's data."""
        if self.current is not None:
            WriteChecker.current.on_executed(program().id, self.current)


def origins_of(fd: int) -> Origins:
    """Return the origins of a connection whose server understands its requests, and so calls `changed`."""
    origins: Origins = program().stack.files[fd].origins
    origins.reports_changes = True
    return origins


class Proposals:
    """The operations that members of an ensemble have accepted in this run, and that none has applied yet."""

    def __init__(self) -> None:
        self._pending: list[tuple[object, Origin]] = []

    def add(self, operation: object, origin: Origin | None) -> None:
        """Note an operation that may change data."""
        if origin is not None:
            self._pending.append((operation, origin))

    def applied(self, member: str, operation: object, has_changed: bool) -> None:
        """Report a write when any member first applies it, since the member that accepted it may lag."""
        for index, (pending, origin) in enumerate(self._pending):
            if pending is operation:  # two leaders may send equal ones
                del self._pending[index]
                if has_changed:
                    WriteChecker.current.on_executed(member, origin)
                return


PROPOSALS = Proposals()
