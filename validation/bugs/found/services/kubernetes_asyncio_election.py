"""kubernetes_asyncio's election. A leader that cannot renew should stop after 1 + 3 s of a lease of 6 s."""

from kubernetes_asyncio.client import ApiClient
from kubernetes_asyncio.config import load_incluster_config
from kubernetes_asyncio.leaderelection.electionconfig import Config
from kubernetes_asyncio.leaderelection.leaderelection import LeaderElection
from kubernetes_asyncio.leaderelection.resourcelock.leaselock import LeaseLock

from leadersim import leading, node, servers, service


async def main() -> None:
    leads = False
    leading(lambda: leads)

    async def set_leading(value: bool) -> None:
        nonlocal leads
        leads = value

    load_incluster_config()
    async with ApiClient() as client:
        config = Config(
            LeaseLock("job", "default", node(), client),
            lease_duration=6,
            renew_deadline=3,
            retry_period=1,
            onstarted_leading=lambda: set_leading(True),
            onstopped_leading=lambda: set_leading(False),
        )
        await LeaderElection(config).run()


# The purpose of renew_deadline is that a partitioned leader stops in time.
SPEC = service(main, {"kubernetes": servers.kubernetes}, tolerates=["reset", "partition", "restart"])
