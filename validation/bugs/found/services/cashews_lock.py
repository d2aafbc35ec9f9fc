"""The lock of cashews, around work that is much shorter than its expiry."""

import asyncio

from cashews import cache

from leadersim import leading, servers, service


async def main() -> None:
    inside = False
    leading(lambda: inside)
    cache.setup("redis://redis")
    while True:
        async with cache.lock("job", expire=10, check_interval=0.5):
            inside = True
            await asyncio.sleep(3)
            inside = False
        await asyncio.sleep(1)


SPEC = service(main, {"redis": servers.redis})
