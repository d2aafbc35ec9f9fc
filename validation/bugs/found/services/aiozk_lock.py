"""aiozk's Lock, taken in turns. The holder stops working when its connection is lost."""

import asyncio

from aiozk import ZKClient
from aiozk.states import States

from leadersim import leading, servers, service


async def main() -> None:
    client, held = ZKClient("zookeeper:2181"), False
    await client.start()
    leading(lambda: held and client.session.state == States.CONNECTED)
    while True:
        async with client.recipes.Lock("/job"):
            held = True
            for _ in range(5):
                if client.session.state != States.CONNECTED:
                    break
                await asyncio.sleep(1)
            held = False


SPEC = service(main, {"zookeeper": servers.zookeeper})
