"""Redis: the command engine of fakeredis behind a port of the simulated network.

`validation/servers` compares its replies with those of Redis 7.4.
"""

import asyncio
import re
import sys
from collections.abc import Callable
from functools import partial
from importlib import import_module
from importlib.util import find_spec, module_from_spec
from itertools import filterfalse
from types import ModuleType
from typing import Any

from leadersim._addons.hosted.origins import Origins, origins_of
from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.servers.hash_order import in_hash_order
from leadersim._addons.hosted.servers.locks import find_client, serve_deletions
from leadersim._addons.hosted.servers.refusal import refuse
from protocols.api import SECOND, DeleteLock, NodeId

VERSION = (7, 4)
SENTINEL_PORT = 26379
_NOT_SIMULATED = {
    "persistence": ("save", "bgsave", "lastsave"),
    "replication": ("wait",),
    "changes of the configuration": ("config set",),
    "control of other clients": ("client pause", "client unpause", "client kill"),
}
"""Commands that fakeredis accepts, but that would not have their effect on the clients here."""
_LUA_SETUP = """
local refuse = ...
local globals, is_read_only, raw_set = {}, {}, rawset
local function fail() error("Attempt to modify a readonly table", 2) end
local function protect(view, fields)
    is_read_only[view] = true
    return setmetatable(view, {__index = fields, __newindex = fail, __metatable = false})
end
local function refuse_fields(library, names)
    _G[library] = setmetatable(rawget(_G, library) or {}, {__index = function(_, key)
        for name in names:gmatch("%S+") do
            if name == key then refuse(library .. "." .. name) end
        end
    end})
end

os, print, getfenv, setfenv, newproxy = nil
refuse_fields("os", "clock")  -- its only function, which would read the real clock
refuse_fields("cmsgpack", "pack unpack unpack_one unpack_limit")
refuse_fields("struct", "pack unpack size")
refuse_fields("redis", [[set_repl acl_check_cmd breakpoint debug REDIS_VERSION REDIS_VERSION_NUM
    REPL_ALL REPL_AOF REPL_NONE REPL_REPLICA REPL_SLAVE]])
refuse_fields("cjson", [[new encode_sparse_array encode_max_depth decode_max_depth encode_number_precision
    encode_keep_buffer encode_invalid_numbers decode_invalid_numbers]])
function redis.replicate_commands() return true end
function collectgarbage() return 0 end  -- fakeredis calls it after each script, which is slow
function rawset(target, key, value)
    if is_read_only[target] then fail() end
    return raw_set(target, key, value)
end

setmetatable(globals, getmetatable(_G))  -- with which fakeredis rejects undefined variables
for name, value in pairs(_G) do
    globals[name] = type(value) == "table" and value ~= _G and protect({}, value) or value
end
protect(_G, globals)
for name in pairs(globals) do raw_set(_G, name, nil) end
return function(keys, arguments) globals.KEYS, globals.ARGV = keys, arguments end
"""
"""Gives scripts the globals of Redis 7.4, all read-only. Returns the function that sets KEYS and ARGV.

What Redis has and fakeredis lacks is refused, so that no script fails for the lack of it. The source is the
Lua API reference of Redis.
"""


def _import_engine(*names: str) -> list[Any]:
    """Import private copies of modules of fakeredis, without its clients and without redis-py.

    The installed redis-py is the service's, and may have any version. The engine only names its classes.
    """

    def remove() -> dict[str, ModuleType]:
        found = [name for name in sys.modules if name.partition(".")[0] in ("fakeredis", "redis", "valkey")]
        return {name: sys.modules.pop(name) for name in found}

    imported = remove()
    spec = find_spec("fakeredis")
    assert spec is not None
    stub: Any = ModuleType("redis")
    stub.asyncio = stub
    stub.Redis = object
    stub.ConnectionError = stub.ResponseError = stub.AuthenticationError = ConnectionError
    absent: Any = None
    sys.modules.update(
        {"redis": stub, "redis.asyncio": stub, "valkey": absent, "fakeredis": module_from_spec(spec)}
    )
    try:
        return [import_module(f"fakeredis.{name}") for name in names]
    finally:
        remove()
        sys.modules.update(imported)


_core, _socket, _helpers, _scripting = _import_engine(
    "_core", "_socket", "_helpers", "commands_mixins.scripting_mixin"
)
_core.FakeServer(version=VERSION)  # load the command table now, once for all runs
_scripting._check_for_lua_globals = lambda *_: None
_PUSHED: tuple[bytes, ...] = (b"message", b"pmessage", b"smessage")
_PUSHED += tuple(kind + action for kind in (b"", b"p", b"s") for action in (b"subscribe", b"unsubscribe"))


def _encoded(value: Any, protocol: int, aggregate: bytes = b"*") -> bytes:
    """Return a reply in RESP2 or RESP3. fakeredis has already reduced it to the types of that version."""
    if value is None:
        return b"_\r\n" if protocol == 3 else b"$-1\r\n"
    if isinstance(value, _helpers.SimpleError):  # on one line, although script errors have a traceback
        return b"-%s\r\n" % " ".join(value.value.split()).encode()
    if isinstance(value, _helpers.SimpleString):
        return b"+%s\r\n" % value.value
    if isinstance(value, bool) and protocol == 3:
        return b"#t\r\n" if value else b"#f\r\n"
    if isinstance(value, int):
        return b":%d\r\n" % value
    if isinstance(value, float):
        return b",%.17g\r\n" % value
    if isinstance(value, str):
        value = value.encode()
    if isinstance(value, bytes):
        return b"$%d\r\n%s\r\n" % (len(value), value)
    return _encoded_collection(value, protocol, aggregate)


def _encoded_collection(value: Any, protocol: int, aggregate: bytes) -> bytes:
    """Return a map, or a list whose type in RESP3 is `aggregate`. RESP2 has only arrays for all of them."""
    items = value
    if isinstance(value, dict):
        items = [item for pair in value.items() for item in pair]
        aggregate = b"%"
    body = b"".join(_encoded(item, protocol) for item in items)
    if protocol == 3:
        return b"%s%d\r\n%s" % (aggregate, len(value), body)
    return b"*%d\r\n%s" % (len(items), body)


class _Changes:
    """Counts the changes of data. They are the occasions on which fakeredis would tell WATCH of one."""

    count = 0
    client: NodeId = ""  # whose request is being executed


def _notify_watch(database: Any, key: bytes, notify: Any = _core.Database.notify_watch) -> None:
    _Changes.count += 1
    vars(database).setdefault("writers", {})[key] = _Changes.client
    notify(database, key)


_core.Database.notify_watch = _notify_watch


class _Waiters(list[Any]):
    """Blocked clients, which Redis serves in order. The set of fakeredis is ordered by address."""

    add = list.append


class _Connection(_socket.AsyncFakeSocket):  # type: ignore[misc, name-defined]
    """The fakeredis end of one connection. It parses commands and replies at once unless they block."""

    transport: asyncio.Transport
    origins: Origins
    client: NodeId = ""
    _command = ""
    _waiting: asyncio.Task[Any] | None = None  # runs the last command that blocked

    def _blocking(self, timeout: Any, func: Any, *args: Any, **kwargs: Any) -> Any:
        if isinstance(self._db._change_callbacks, set):
            self._db._change_callbacks = _Waiters()
        return super()._blocking(timeout, partial(self._execute_request, func), *args, **kwargs)

    async def _async_blocking(self, *arguments: Any) -> None:
        self._waiting = asyncio.current_task()
        await super()._async_blocking(*arguments)

    def close(self) -> None:
        """Forget a client that has disconnected. Like Redis, abandon a command that is blocked."""
        if self._waiting is None or self._waiting.done():
            super().close()
        else:
            self.put_response = self.resume = lambda *_: None  # type: ignore[method-assign]
            self._waiting.add_done_callback(lambda _: self.close())
            self._waiting.cancel()

    def _get_server_runtime(self, server: Any) -> Any:
        """Return the Lua runtime, with the globals of Redis."""
        if hasattr(server, "_lua_runtime"):
            return server._lua_runtime
        runtime = super()._get_server_runtime(server)
        server._lua_set_keys_argv = runtime.execute(
            _LUA_SETUP, lambda name: refuse("redis", f"{name.decode()} in Lua scripts")
        )
        return runtime

    def hello(self, *arguments: bytes) -> Any:
        """Implement HELLO, from which clients learn the version. fakeredis would give its own."""
        return super().hello(*arguments) | {"server": "redis", "version": f"{VERSION[0]}.{VERSION[1]}.0"}

    def keys(self, pattern: bytes) -> list[bytes]:
        """Implement KEYS. fakeredis would list the oldest key first."""
        return in_hash_order(program().service.host, super().keys(pattern))

    def scan(self, *arguments: Any) -> list[Any]:
        """Implement SCAN. fakeredis would sort the keys."""
        cursor, keys = super().scan(*arguments)
        return [cursor, in_hash_order(program().service.host, keys)]

    def client_setname(self, name: bytes) -> Any:
        """Implement CLIENT SETNAME, which clients send on connecting. fakeredis would accept any name."""
        if re.search(b"[^!-~]", name):
            raise _helpers.SimpleError(
                "ERR Client names cannot contain spaces, newlines or special characters."
            )
        return super().client_setname(name)

    def script_load(self, *arguments: bytes) -> Any:
        """Implement SCRIPT LOAD. fakeredis would not compile the script."""
        try:
            for script in filterfalse(_scripting.is_compiled, arguments):  # EVAL rejects those
                self._get_server_runtime(self._server).compile(script)
        except _scripting.LUA_MODULE.LuaError as error:
            raise _helpers.SimpleError(f"ERR Error compiling script (new function): {error}") from None
        return super().script_load(*arguments)

    def _convert_lua_result(self, result: Any, nested: bool = True) -> Any:
        """Keep only the first value of `return false, reason`. fakeredis would reply with a list."""
        return super()._convert_lua_result(result[0] if type(result) is tuple else result, nested)

    def _name_to_func(self, name: str) -> Any:
        """Return the implementation of a command, or refuse it."""
        for topic, names in _NOT_SIMULATED.items():
            if name in names:
                refuse("redis", f"{topic} ({name.upper()})", "leave the command out in this test")
        self._command = self._command or name  # not the commands that a script calls
        return super()._name_to_func(name)

    def _run_command(self, func: Any, sig: Any, args: list[Any], from_script: bool) -> Any:
        if sig.name in ("publish", "spublish", "swapdb"):
            _Changes.count += 1
        result = super()._run_command(func, sig, args, from_script)
        if sig.name in ("set", "setnx") and not result:
            self._narrate_refusal(args[0])
        return result

    def _narrate_refusal(self, key: bytes) -> None:
        """Tell how long a key, such as a lock, still exists if it could not be set."""
        item = self._db.get(key)
        if item is None:
            return
        narrate = program().service.host.narrate
        if item.expireat is None:
            narrate('found that the key "{key}" existed, and had no expiry', key=key)
        else:
            left_ns = round((item.expireat - self._db.time) * SECOND)
            narrate('found that the key "{key}" had {left_ns} left', key=key, left_ns=left_ns)

    def _execute_request(self, execute: Callable[..., Any], *arguments: Any) -> Any:
        """Execute a request, and report it as a write if it changed a key or published a message."""
        before = _Changes.count
        _Changes.client = self.client
        result = execute(*arguments)
        if _Changes.count != before:
            _Changes.count = before  # a blocking command's first attempt is nested in its request
            self.origins.changed()
        return result

    def _process_command(self, fields: list[bytes]) -> None:
        self._command = ""
        if fields and fields[0].lower() == b"quit":
            self.put_response(_helpers.OK)
            self.transport.close()
        else:
            self._execute_request(super()._process_command, fields)

    def _unknown_command(self, command: str, args: str | None = None) -> Any:
        refuse(
            "redis",
            f"the command {command.upper()}",
            "it is one server, without replicas, Sentinel or cluster",
        )

    def _decode_result(self, result: Any) -> Any:
        """Keep errors and status replies as they are. fakeredis would convert them for redis-py."""
        return result

    def put_response(self, reply: Any) -> None:
        """Send a reply or a pub/sub message."""
        aggregate = b"~" if self._command in ("smembers", "sinter", "sunion", "sdiff") else b"*"
        if (self._pubsub or "subscribe" in self._command) and isinstance(reply, list) and reply[0] in _PUSHED:
            aggregate = b">"
        protocol = self._client_info.protocol_version
        is_null_array = reply is None and protocol == 2 and self._command in ("exec", "blpop", "brpop")
        self.transport.write(b"*-1\r\n" if is_null_array else _encoded(reply, protocol, aggregate))


class _RespProtocol(asyncio.Protocol):
    def __init__(self, server: Any) -> None:
        self._server = server

    def connection_made(self, transport: Any) -> None:
        self._connection = _Connection(self._server, 0, client_class=object, lua_modules=set())
        self._connection.transport = transport
        self._connection.origins = origins_of(transport.get_extra_info("socket").fileno())
        self._connection.client = find_client(transport)
        self._connection._client_info["addr"] = "{}:{}".format(*transport.get_extra_info("peername"))
        self.data_received = self._connection.sendall  # type: ignore[method-assign]

    def connection_lost(self, error: Exception | None) -> None:
        self._connection.close()


def _list_owners(server: Any, command: DeleteLock) -> dict[str, NodeId]:
    """Return who wrote each key last. Unless the command names the lock, only keys that expire can be it."""
    owners = {}
    for database in server.dbs.values():
        database.time = program().wall() / SECOND
        for key, writer in getattr(database, "writers", {}).items():
            item = database.get(key)
            if item is not None and (item.expireat is not None or command.prefix):
                owners[key.decode("latin-1")] = writer
    return owners


def _delete(server: Any, key: str) -> None:
    """Execute DEL in each database, on a connection of the operator's own."""
    for number in list(server.dbs):
        operator = _Connection(server, number, client_class=object, lua_modules=set())
        operator.origins = Origins()
        operator.put_response = lambda reply: None  # type: ignore[method-assign]
        operator._process_command([b"del", key.encode("latin-1")])
        operator.close()


async def serve(port: int = 6379) -> None:
    """Serve until killed."""
    server = _core.FakeServer(version=VERSION)
    loop = asyncio.get_running_loop()
    serve_deletions(partial(_list_owners, server), partial(_delete, server))
    # A closed port would look to redis-py like a Sentinel that is down, and it would try forever.
    await loop.create_server(
        lambda: refuse("redis", "Sentinel", f"connect directly to port {port} in this test"),
        port=SENTINEL_PORT,
    )
    await (await loop.create_server(lambda: _RespProtocol(server), port=port)).serve_forever()
