"""redis-py's Lock, from asyncio."""

import asyncio

from redis.asyncio import Redis

from leadersim import leading, servers, service


async def main() -> None:
    """Hold a lock without a timeout, which is the default."""
    async with Redis(host="redis").lock("leader"):
        leading(lambda: True)
        await asyncio.sleep(3600)


SPEC = service(main, {"redis": servers.redis})
