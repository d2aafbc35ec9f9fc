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
FakeServer(version=VERSION)  # it reads its table of commands once
scripting_mixin._check_for_lua_globals = lambda *_: None


class _Wire(AsyncFakeSocket):  # type: ignore[misc]
    """fakeredis' end of one connection: it parses what came, and answers at once where it can."""

    transport: asyncio.Transport

    def _get_server_runtime(self, server: Any) -> Any:
        """Return Lua, which collects garbage and refuses new globals by itself: fakeredis does so slowly."""
        if hasattr(server, "_lua_runtime"):
            return server._lua_runtime
        runtime = super()._get_server_runtime(server)
        runtime.globals().collectgarbage = bool
        runtime.execute("setmetatable(_G, {__newindex = function() error('no new globals in a script') end})")
        return runtime

    @command((), (bytes,))  # type: ignore[untyped-decorator]
    def info(self, *sections: bytes) -> bytes:
        """Say which server this is."""
        return f"redis_version:{VERSION[0]}.{VERSION[1]}.0\r\nredis_mode:standalone\r\nrole:master".encode()

    def put_response(self, msg: Any) -> None:
        """Send an answer, or what a subscriber is told."""
        reply = encode_reply(msg, self._client_info.protocol_version)
        if reply[:1] == b"-":  # an error is one line; that of a script has a traceback
            reply = b" ".join(reply.split()) + b"\r\n"
        self.transport.write(reply)


class _Client(asyncio.Protocol):
    def __init__(self, keys: FakeServer) -> None:
        self._keys = keys

    def connection_made(self, transport: Any) -> None:
        self._wire = _Wire(self._keys, 0, client_class=redis.asyncio.Redis, lua_modules=set())
        self._wire.transport = transport
        self.data_received = self._wire.sendall  # type: ignore[method-assign]

    def connection_lost(self, error: Exception | None) -> None:
        self._wire.close()


async def serve(port: int = 6379) -> None:
    """Serve until killed."""
    keys = FakeServer(version=VERSION)
    listening = await asyncio.get_running_loop().create_server(lambda: _Client(keys), port=port)
    await listening.serve_forever()
