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


def _packed(command: str) -> bytes:
    words = [word.encode() for word in shlex.split(command)]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def _replies(host: str, port: int, protocol: int) -> Iterator[Any]:
    with socket.create_connection((host, port)) as connection:
        for command in [f"HELLO {protocol}", *COMMANDS.strip().replace("\n", "; ").split("; ")]:
            connection.sendall(_packed(command))
            reply = connection.recv(4096).decode()
            # Clients choose the exception by the first word of an error. HELLO is compared up to the version.
            yield protocol, command, reply.split()[0] if reply[0] == "-" else reply.partition(".4.")[0]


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
    with client.pubsub() as subscription:
        subscription.subscribe("channel")
        time.sleep(0.1)
        yield "PUBLISH", client.publish("channel", "a"), [subscription.get_message(timeout=1) for _ in "12"]
    client.flushall()


def dialogue(host: str, port: int) -> Iterator[Any]:
    for protocol in (2, 3):
        yield from _replies(host, port, protocol)
        yield from _client(Redis(host, port, protocol=protocol), (host, port))
