"""A TCP proxy on loopback that resets or stalls connections, for the scripts in this folder."""

import socket
import struct
from collections.abc import Callable
from contextlib import suppress
from select import select
from threading import Event, Thread

HOST = "127.0.0.1"


class Proxy:
    """Forwards its `port` to a server, and resets the connection at the first request that `matches`.

    With `lose="request"` the server never gets that request. With `lose="reply"` it executes the request, and
    the client gets the reset in place of the reply. `struck` is set when that has happened.

    Once the caller has set `stalled`, the connections stay open and carry nothing more.
    """

    def __init__(
        self, server_port: int, lose: str = "request", matches: Callable[[bytes], bool] = lambda _: False
    ) -> None:
        self._server_port, self._lose, self._matches = server_port, lose, matches
        self._listener = socket.create_server((HOST, 0))
        self.port: int = self._listener.getsockname()[1]
        self.struck, self.stalled = Event(), Event()
        Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            Thread(target=self._forward, args=[self._listener.accept()[0]], daemon=True).start()

    def _forward(self, client: socket.socket) -> None:
        with client, socket.create_connection((HOST, self._server_port)) as server, suppress(OSError):
            while True:
                source = select([client, server], [], [])[0][0]
                data = source.recv(65536)
                if not data:
                    return
                if self.stalled.is_set():
                    continue
                if source is server:
                    client.sendall(data)
                elif self.struck.is_set() or not self._matches(data):
                    server.sendall(data)
                else:
                    break
            if self._lose == "reply":
                server.sendall(data)
                server.recv(65536)
            # Closing a socket with a linger time of zero sends RST.
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.struck.set()
