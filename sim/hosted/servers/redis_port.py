"""Redis: fakeredis behind a port of the simulated network."""

from __future__ import annotations

import asyncio
from typing import Any

import redis.asyncio
from fakeredis import FakeServer
from fakeredis._clients._tcp_server import encode_reply
from fakeredis._commands import command
from fakeredis._socket import AsyncFakeSocket
from fakeredis.commands_mixins import scripting_mixin

VERSION = (7, 4)
FakeServer(version=VERSION)  # load the command table now, once for all runs
scripting_mixin._check_for_lua_globals = lambda *_: None


class _Connection(AsyncFakeSocket):  # type: ignore[misc]
    """The fakeredis end of one connection. It parses commands and replies at once unless they block."""

    transport: asyncio.Transport

    def _get_server_runtime(self, server: Any) -> Any:
        """Return the Lua runtime, set to collect garbage and reject globals itself: fakeredis is slower."""
        if hasattr(server, "_lua_runtime"):
            return server._lua_runtime
        runtime = super()._get_server_runtime(server)
        runtime.globals().collectgarbage = bool
        runtime.execute("setmetatable(_G, {__newindex = function() error('no new globals in a script') end})")
        return runtime

    @command((), (bytes,))  # type: ignore[untyped-decorator]
    def info(self, *sections: bytes) -> bytes:
        """Implement INFO with the version, mode and role."""
        return f"redis_version:{VERSION[0]}.{VERSION[1]}.0\r\nredis_mode:standalone\r\nrole:master".encode()

    def put_response(self, msg: Any) -> None:
        """Send a reply or a pub/sub message."""
        reply = encode_reply(msg, self._client_info.protocol_version)
        if reply[:1] == b"-":  # an error reply must be one line, but script errors have a traceback
            reply = b" ".join(reply.split()) + b"\r\n"
        self.transport.write(reply)


class _Client(asyncio.Protocol):
    def __init__(self, server: FakeServer) -> None:
        self._server = server

    def connection_made(self, transport: Any) -> None:
        self._connection = _Connection(self._server, 0, client_class=redis.asyncio.Redis, lua_modules=set())
        self._connection.transport = transport
        self.data_received = self._connection.sendall  # type: ignore[method-assign]

    def connection_lost(self, error: Exception | None) -> None:
        self._connection.close()


async def serve(port: int = 6379) -> None:
    """Serve until killed."""
    server = FakeServer(version=VERSION)
    listening = await asyncio.get_running_loop().create_server(lambda: _Client(server), port=port)
    await listening.serve_forever()
