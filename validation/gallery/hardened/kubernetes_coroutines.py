"""LeaderElection of kubernetes_asyncio, with a lease that counts from before each request."""

import asyncio
import time
import uuid

from kubernetes_asyncio import client
from kubernetes_asyncio.leaderelection import electionconfig, leaderelection
from kubernetes_asyncio.leaderelection.resourcelock.leaselock import LeaseLock

from leadersim import leading, servers, service


async def main() -> None:
    """Lead for 15 s from the start of each renewal, because a pause may delay the reading of its reply."""
    async with client.ApiClient(client.Configuration(host="http://kubernetes:8080")) as api:
        lock = LeaseLock("example", "default", str(uuid.uuid4()), api)
        config = electionconfig.Config(lock, 17, 15, 5, lambda: asyncio.sleep(0), None)
        election = leaderelection.LeaderElection(config)
        until = 0.0
        leading(until=lambda: until)
        while True:
            asked = time.monotonic()
            if await election.try_acquire_or_renew():
                until = asked + 15
            await asyncio.sleep(5)


SPEC = service(main, {"kubernetes": servers.kubernetes})
