"""Commands for Redis: the bytes of its replies in both versions of the protocol, and redis-py's lock."""

import shlex
import socket
import time
from collections.abc import Iterator
from typing import Any

from redis import Redis
from redis.exceptions import RedisError

COMMANDS = """
FLUSHALL; PING; GET k; SET k v NX PX 200; SET k w NX; SET k w XX GET KEEPTTL; GET k; TYPE k; SET k v EX 0
SET k v NX XX; SETNX k v; GETSET k x; PTTL k; PEXPIRE k 5000 NX; EXPIRE k 1 GT; TTL k; PERSIST k; TTL none
INCR k; LPUSH k v; GET; INCR n; MGET k none; HSET h a 1; HGETALL h; SADD s a; SMEMBERS s; ZADD z 1.5 a
ZSCORE z a; RPUSH l a; BLPOP l 1; DEL k n none; PUBLISH channel hello
MULTI; SET k v; INCR k; EXEC; MULTI; GET; EXEC; EXEC
EVAL "return {KEYS[1], 2, false}" 1 k; EVAL "return redis.call('set', 'k', 'v')" 0
EVAL "return redis.call('get', 'none')" 0; EVAL "return redis.error_reply('LOST the lock')" 0
EVAL "return 1.9" 0; EVAL "return true" 0; EVALSHA 0000000000000000000000000000000000000000 0
SCRIPT LOAD "return 1"; CLIENT SETNAME me; CLIENT GETNAME; SELECT 1; GET k; SELECT 0
"""
MISTAKES = """
SET k v EX 1.5; SET k v PX 1_000; SET k v PX " 100"; SET k v PX +100; SET k v PX 0100; SET k v PX -1
SET k v EX 1 PX 1; SET k v EX 1 KEEPTTL; SET k v NX EX; SET k v EX 9223372036854775807; SETEX k 0 v
SETEX k v 1; SET k v IFEQ v; SET k v; EXPIRE k 1.0; EXPIRE k 1 NX XX; PEXPIRE k 0; EXISTS k
SET n 1.0; INCR n; INCRBY m 1.5
BLPOP l -1; SELECT 16; CLIENT SETNAME "a b"; DISCARD; MULTI; MULTI; WATCH k; DISCARD
WATCH k; SET k v; MULTI; PING; EXEC; WATCH k; MULTI; PING; EXEC; BLPOP none 0.01; EVAL "return 1" 1
SCRIPT LOAD "return ("; EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0
"""
GLOBALS = """
os io print require dofile loadfile debug package module python server getfenv setfenv newproxy load
loadstring gcinfo coroutine unpack utf8 collectgarbage
"""
SCRIPTS = [
    "return token", "return redis.call('get', 'none') == token", "return argv[1]",
    "return pcall(loadstring('x()'))",
    "return os.time()", "return os.date()", "return os.getenv('HOME')", "return redis.none", "return 7 // 2",
    "shared = 1", "function f() end", "KEYS = {}", "KEYS[1] = 'k' return KEYS[1]", "tostring = nil",
    "redis = nil",
    "redis.shared = 1", "redis.call = nil", "string.shared = 1", "math.floor = nil", "cjson.shared = 1",
    "rawset(_G, 'shared', 1)", "rawset(redis, 'shared', 1)", "setmetatable(_G, nil)", "_G.shared = 1",
    "return redis.call('ping')", "return _G.type(_G['redis'])", "return ('a'):upper()",
    "local t = setmetatable({}, {}) rawset(t, 1, 2) return t", "return table.unpack({1})",
    "return redis.call('set', 'k', ARGV[1])", "return redis.call('set', 'k', true)",
    "return redis.call('set', 'k', {})", "return redis.call('set', 'k', 'v', 'px', 1.5)",
    "return redis.call('multi')", "return redis.call('eval', 'return 1', 0)",
    "return redis.call('get', 'none') == nil", "return redis.call('set', 'k', 'v') == 'OK'",
    "return redis.call('set', 'k', 'v', 'nx') == false", "return {1, nil, 2}", "return '1' < 2",
    "return bit.bor(1, 2)",
    "return false, 'reason'",
    *(f"return type({name})" for name in GLOBALS.split()),
]  # fmt: skip


def _packed(command: str) -> bytes:
    words = [word.encode() for word in shlex.split(command)]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def _replies(host: str, port: int, protocol: int) -> Iterator[Any]:
    with socket.create_connection((host, port)) as connection:
        commands = (COMMANDS + MISTAKES.lstrip()).strip().replace("\n", "; ").split("; ")
        scripts = [f'EVAL "{script}" 0' for script in SCRIPTS if protocol == 2]
        for command in [f"HELLO {protocol}", *commands, *scripts]:
            connection.sendall(_packed(command))
            reply = connection.recv(4096).decode()
            # Clients choose the exception by the first word of an error. HELLO is compared up to the version.
            yield protocol, command, reply.split()[0] if reply.startswith("-") else reply.partition(".4.")[0]


def _outcome(call: Any, *arguments: Any) -> Any:
    try:
        return call(*arguments)
    except RedisError as error:
        return type(error).__name__


def _client(client: Redis, address: tuple[str, int]) -> Iterator[Any]:
    yield "version", client.info()["redis_version"][:3]
    yield "a script defines a global", _outcome(client.eval, "shared = 1", 0)
    first, second = (client.lock("lock", timeout=0.5, blocking=False) for _ in range(2))
    yield "lock", first.acquire(), second.acquire(), first.reacquire(), first.extend(0.1)
    yield "BLPOP times out", client.blpop(["none"], 1)
    with socket.create_connection(address) as leaving:
        leaving.sendall(_packed("BLPOP queue 0"))
        time.sleep(0.1)
    time.sleep(0.1)
    client.rpush("queue", "a")
    time.sleep(0.1)
    yield "a client that has left pops nothing", client.llen("queue")
    yield "the lock has expired", second.acquire(), _outcome(first.reacquire), _outcome(first.release)
    with client.pipeline() as pipeline:
        pipeline.watch("k")
        client.set("k", "changed")
        pipeline.multi()
        yield "WATCH", _outcome(pipeline.set("k", "mine").execute)
    for label, before_s, after_s in (("expires", 0, 0.3), ("had expired", 0.3, 0)):
        with client.pipeline() as pipeline:
            client.set("k", "mine", px=200)
            time.sleep(before_s)
            pipeline.watch("k")
            time.sleep(after_s)
            pipeline.multi()
            yield f"a watched key {label}", _outcome(pipeline.set("k", "mine").execute)
    with client.pubsub() as subscription:
        subscription.subscribe("channel")
        time.sleep(0.1)
        yield "PUBLISH", client.publish("channel", "a"), [subscription.get_message(timeout=1) for _ in "12"]
    names = [b"member:%02d" % number for number in range(20)]
    client.mset(dict.fromkeys(names, ""))
    for listed in (client.keys("member:*"), client.scan(match="member:*", count=100)[1]):
        yield "keys are in order", listed in (names, names[::-1]), sorted(listed) == names
    client.flushall()


def dialogue(host: str, port: int) -> Iterator[Any]:
    for protocol in (2, 3):
        yield from _replies(host, port, protocol)
        yield from _client(Redis(host, port, protocol=protocol), (host, port))
