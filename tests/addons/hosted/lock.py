"""redis-py's lock as many services use it, from asyncio and from threads."""

import asyncio
import posix
import time
from typing import Any

from redis import Redis
from redis.asyncio import Redis as AsyncRedis
from redis.exceptions import RedisError

from leadersim import leading, servers, service


async def coroutine(lease: float = 5.0, pause: float = 1.5) -> None:
    """Lead while holding the lock, and renew it periodically."""
    lock, mine = AsyncRedis(host="redis").lock("leader", timeout=lease, blocking=False), False
    leading(lambda: mine)
    while True:
        try:
            mine = bool(await (lock.extend(lease, replace_ttl=True) if mine else lock.acquire()))
        except RedisError, OSError:
            mine = False
        await asyncio.sleep(pause)


def thread(lease: float = 5.0, checked: bool = False) -> None:
    """Use the synchronous client. With `checked`, lead only until the lease ends on the local clock."""
    lock = Redis(host="redis").lock("leader", timeout=lease, blocking=False)
    until: list[Any] = [False]
    if checked:
        leading(until=lambda: until[0])
    else:
        leading(lambda: until[0])
    while True:
        asked = time.monotonic()
        try:
            got = lock.extend(lease, replace_ttl=True) if until[0] else lock.acquire()
            until[0] = got and (asked + lease if checked else True)
        except RedisError, OSError:
            until[0] = False
        time.sleep(1.5)


def leaking() -> None:
    """Write a value that is not simulated: the number of the real process."""
    Redis("redis").set("started", posix.getpid())
    time.sleep(3600)


def pay() -> None:
    """Represent an action that only a leader may perform."""


def paying() -> None:
    """Pay ten times a second, checking the lock only between batches."""
    lock, mine = Redis("redis").lock("leader", timeout=5, blocking=False), False
    leading(lambda: mine)
    while True:
        mine = bool(lock.reacquire() if mine else lock.acquire())
        for _ in range(40 * mine):
            pay()
            time.sleep(0.1)
        time.sleep(0.5)


PAYING = service(paying, {"redis": servers.redis}, writes=["tests.addons.hosted.lock:pay"])
LEAKING = service(leaking, {"redis": servers.redis})
COROUTINE = service(coroutine, {"redis": servers.redis})
THREAD = service(thread, {"redis": servers.redis})
