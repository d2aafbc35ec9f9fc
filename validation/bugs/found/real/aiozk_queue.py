"""Three clients queue for aiozk's Lock. The second is connected through a proxy that resets it once."""

import asyncio
from uuid import uuid4

from aiozk import ZKClient

from validation.bugs.found.real.proxy import HOST, Proxy

PATIENCE_S = 25  # more than two session timeouts


async def is_stuck(port: int, proxy: Proxy) -> bool:
    """Return whether nobody gets the lock after the first client has released it."""
    first, second, third = (ZKClient(f"{HOST}:{each}") for each in (port, proxy.port, port))
    for client in first, second, third:
        await client.start()
    path, session = f"/job-{uuid4().hex}", second.session.session_id

    async def take_turn(client: ZKClient) -> None:
        async with client.recipes.Lock(path):
            pass

    async with first.recipes.Lock(path):
        turns = [asyncio.create_task(take_turn(second))]
        assert await asyncio.to_thread(proxy.struck.wait, PATIENCE_S)
        await asyncio.sleep(3)  # the second client reconnects
        turns.append(asyncio.create_task(take_turn(third)))
        await asyncio.sleep(1)
    done, _ = await asyncio.wait(turns, timeout=PATIENCE_S)
    assert second.session.session_id == session
    print(f"{len(done)} of 2 waiters got the lock; znodes left: {len(await first.get_children(path))}")
    return not done
