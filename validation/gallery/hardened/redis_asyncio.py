"""redis-py's Lock with a timeout that is renewed, from asyncio."""

import asyncio
import time

from redis.asyncio import Redis

from leadersim import leading, servers, service


async def main(timeout: float = 10.0) -> None:
    """Renew the lock every 3 s, and lead no longer than it lasts."""
    lock, until = Redis(host="redis").lock("leader", timeout=timeout, blocking=False), 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        until = asked + timeout if await (lock.reacquire() if until else lock.acquire()) else 0.0
        await asyncio.sleep(3)


SPEC = service(main, {"redis": servers.redis})
