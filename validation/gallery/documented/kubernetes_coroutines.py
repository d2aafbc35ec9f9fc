"""LeaderElection of kubernetes_asyncio, with the timers and identity of its example."""

import asyncio
import uuid

from kubernetes_asyncio import client
from kubernetes_asyncio.leaderelection import electionconfig, leaderelection
from kubernetes_asyncio.leaderelection.resourcelock.leaselock import LeaseLock

from leadersim import leading, servers, service


async def work() -> None:
    """Lead until the program ends."""
    leading(lambda: True)
    await asyncio.sleep(3600)


async def main() -> None:
    """Work when elected, and end when the lease is lost."""
    async with client.ApiClient(client.Configuration(host="http://kubernetes:8080")) as api:
        lock = LeaseLock("example", "default", str(uuid.uuid4()), api)
        config = electionconfig.Config(lock, 17, 15, 5, work, None)
        await leaderelection.LeaderElection(config).run()


SPEC = service(main, {"kubernetes": servers.kubernetes})
