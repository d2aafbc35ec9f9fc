"""The local HTTP server of `leadersim play`, built on the standard library.

It listens only on 127.0.0.1. Every call needs the token, which the page gets in the URL fragment; browsers
never send a fragment, so it appears in no log. The `Host` header is checked to prevent DNS rebinding. Only
the fixed `FILES` are served, so no path from a request reaches the file system.
"""

import hmac
import re
import sys
from collections.abc import Callable
from concurrent.futures import BrokenExecutor, CancelledError
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Lock
from typing import Any

from leadersim._play.playground import CALLS, Playground, open_source, reply
from leadersim._play.source import find_example
from leadersim._sweep.pools import LocalPool, cores
from sim.errors import UserError

FILES = {"/": "text/html", "/play.js": "text/javascript", "/play.css": "text/css"}
MAX_REQUEST_BYTES = 2_000_000
"""A call includes its scenario, which may have 1 MB."""
IDLE_TIMEOUT_S = 30
"""A connection that sends nothing for this long is closed. Each open connection occupies a thread."""
LOOPBACK = re.compile(r"(localhost|127\.0\.0\.1|\[::1\])(:[0-9]+)?", re.IGNORECASE)
"""The values of `Host` that are answered. The port is free, because an SSH tunnel may use another one."""
POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
)


class PlayServer(ThreadingHTTPServer):
    """Serves the user's scenario, and those that links describe, until it is shut down."""

    daemon_threads = True
    allow_reuse_address = sys.platform != "win32"  # there it would let two servers listen on one port

    def __init__(self, read: Callable[[], Playground], token: str, port: int = 0) -> None:
        """Listen on `port`, or on any free port if it is 0. Raise OSError if it is in use.

        `read` returns the user's scenario. It is called again whenever the page is loaded.
        """
        self._read = read
        self._served: dict[str, Playground] = {}  # each version of the user's scenario, by its source
        self._find("")
        self.token = token
        self._running = Lock()
        self._submitting = Lock()
        self._closed = False
        self._workers: LocalPool | None = None
        super().__init__(("127.0.0.1", port), _Handler)

    @property
    def address(self) -> str:
        """The URL of the page."""
        return f"http://127.0.0.1:{self.server_port}/"

    def answer(self, call: str, source: str, *arguments: Any) -> Any:
        """Execute a call. `glance` comes for many seeds and runs in workers; other runs take turns."""
        playground = self._find(str(source))
        if call == "glance":
            return self._glance(playground, arguments)
        if call == "choose":  # it runs nothing, and a button must not wait for a run
            return playground.choose(*arguments)
        with self._running:
            return getattr(playground, call)(*arguments)

    def _find(self, source: str) -> Playground:
        """Return the playground of a source, or of the user's file as it is now if the source is empty.

        Only a source that was read from that file gets the trust that the user gave to it.
        """
        if not source:
            playground = self._read()
            return self._served.setdefault(playground.source, playground)
        if source in self._served:
            return self._served[source]
        # A link may also give the user's scenario by its name, unless that is the name of an example.
        if not find_example(source) and any(each.own.name == source for each in [*self._served.values()]):
            return self._find("")
        return open_source(source)

    def _glance(self, playground: Playground, arguments: tuple[Any, ...]) -> Any:
        workers = None
        try:
            with self._submitting:
                if self._closed:
                    raise CancelledError
                workers = self._workers = self._workers or LocalPool(cores(), low_priority=True)
                future = workers.call(playground.glance, *arguments)
            return future.result()
        except CancelledError, BrokenExecutor:
            self._close_workers(workers)  # the next call starts new ones
            message = "leadersim play has ended" if self._closed else "a worker process died; try again"
            raise UserError(message) from None

    def _close_workers(self, workers: LocalPool | None) -> None:
        with self._submitting:
            if workers is not None and workers is self._workers:
                self._workers = None
                workers.close()

    def server_close(self) -> None:
        """Stop listening and stop the workers."""
        super().server_close()
        with self._submitting:
            self._closed = True
        self._close_workers(self._workers)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Print the traceback of an error in a request, unless the client only hung up or stopped reading."""
        if not isinstance(sys.exception(), ConnectionError | TimeoutError):
            super().handle_error(request, client_address)


class _Handler(BaseHTTPRequestHandler):
    server: PlayServer
    protocol_version = "HTTP/1.1"
    timeout = IDLE_TIMEOUT_S
    disable_nagle_algorithm = True
    wbufsize = -1  # buffer each response and send it in one piece

    def do_GET(self) -> None:
        """Send one of the files."""
        kind = FILES.get(self.path)
        if kind is None or not self._has_loopback_host():
            return self._send(404, b"", "text/plain")
        self._send(200, Path(__file__).with_name(self.path[1:] or "index.html").read_bytes(), kind)

    def do_POST(self) -> None:
        """Execute a call. The body is a JSON list of arguments; the response is JSON."""
        call = self.path[1:]
        size = self.headers.get("Content-Length", "0").strip()
        if not re.fullmatch("[0-9]{1,18}", size):
            self.close_connection = True
            return self._send(400, b"", "text/plain")
        has_token = hmac.compare_digest(self.headers.get("X-Token", "").encode(), self.server.token.encode())
        if not (self._has_loopback_host() and has_token and call in CALLS and int(size) <= MAX_REQUEST_BYTES):
            self.close_connection = True
            return self._send(403, b"", "text/plain")
        response = reply(partial(self.server.answer, call), self.rfile.read(int(size)))
        self._send(200, response.encode(), "application/json")

    def _has_loopback_host(self) -> bool:
        return LOOPBACK.fullmatch(self.headers.get("Host", "").strip()) is not None

    def _send(self, status: int, body: bytes, kind: str) -> None:
        self.send_response(status)
        headers = {
            "Content-Type": f"{kind}; charset=utf-8",
            "Content-Length": str(len(body)),
            "Cache-Control": "no-store",
            "Content-Security-Policy": POLICY,
            "X-Content-Type-Options": "nosniff",
            "Referrer-Policy": "no-referrer",
        }
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)
        self.wfile.flush()

    def log_message(self, format: str, *args: Any) -> None:
        """Suppress the request log, which would clutter the user's terminal."""
