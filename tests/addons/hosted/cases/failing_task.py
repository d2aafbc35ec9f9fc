import asyncio

from leadersim import leading, node, service


async def renew():
    await asyncio.sleep(1)
    raise KeyError("a bug in a background task")


async def main():
    leading(lambda: node() == "n1")
    asyncio.create_task(renew())
    await asyncio.sleep(1e6)


SPEC = service(main)
