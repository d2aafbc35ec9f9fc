"""Short sections under a lock; release() has a deadline, and is tried again if that passed."""

import asyncio
import contextlib

from redis.asyncio import Redis
from redis.exceptions import LockError

from leadersim import leading, servers, service


async def main():
    lock, state = Redis(host="redis").lock("l", sleep=0.5), {"in": False}
    leading(lambda: state["in"])
    while True:
        await lock.acquire()
        state["in"] = True
        await asyncio.sleep(5)
        state["in"] = False
        while True:
            try:
                with contextlib.suppress(LockError):
                    await asyncio.wait_for(lock.release(), 1)
                break
            except TimeoutError:
                pass
        await asyncio.sleep(1)


SPEC = service(main, {"redis": servers.redis})
