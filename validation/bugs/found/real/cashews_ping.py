"""A waiter loses the reply to the PING that follows its refused SET, while another client holds the lock."""

import asyncio

from cashews import Cache

from validation.bugs.found.real.proxy import HOST, Proxy


def shows_bug(port: int) -> bool:
    return asyncio.run(enters_beside_holder(port))


async def enters_beside_holder(port: int) -> bool:
    requests = [b""]

    def is_ping_after_set(request: bytes) -> bool:
        requests.append(request)
        return b"PING" in request and b"NX" in requests[-2]

    proxy = Proxy(port, "reply", is_ping_after_set)
    holder, waiter = Cache(), Cache()
    holder.setup(f"redis://{HOST}:{port}")
    waiter.setup(f"redis://{HOST}:{proxy.port}", suppress=False)
    async with holder.lock("job", expire=60):
        try:
            async with asyncio.timeout(5), waiter.lock("job", expire=60, check_interval=0.1):
                print("the waiter enters while the holder is inside")
                return proxy.struck.wait(1)
        except TimeoutError:
            print("the waiter stays outside")
            return False
