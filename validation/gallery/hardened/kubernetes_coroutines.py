"""LeaderElection of kubernetes_asyncio, whose deadline the leader looks at itself."""

import uuid

from kubernetes_asyncio import client
from kubernetes_asyncio.leaderelection import electionconfig, leaderelection
from kubernetes_asyncio.leaderelection.resourcelock.leaselock import LeaseLock

from leadersim import leading, servers, service, synchronous


async def main() -> None:
    """Lead for 15 s after each renewal, and end when the lease is lost."""
    async with client.ApiClient(client.Configuration(host="http://kubernetes:8080")) as api:
        lock = LeaseLock("example", "default", str(uuid.uuid4()), api)
        config = electionconfig.Config(lock, 17, 15, 5, lambda: synchronous(print), None)
        election = leaderelection.LeaderElection(config)

        def until() -> float:
            mine = election.observed_record and election.observed_record.holder_identity == lock.identity
            return election.observed_time_milliseconds / 1000 + 15 if mine else 0.0

        leading(until=until)
        await election.run()


SPEC = service(main, {"kubernetes": servers.kubernetes})
