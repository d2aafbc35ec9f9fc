"""The leader's connection to the API server stops carrying data, and another contender takes the Lease."""

import asyncio

from kubernetes_asyncio.client import ApiClient, Configuration
from kubernetes_asyncio.leaderelection.electionconfig import Config
from kubernetes_asyncio.leaderelection.leaderelection import LeaderElection
from kubernetes_asyncio.leaderelection.resourcelock.leaselock import LeaseLock

from validation.bugs.found.real.proxy import HOST, Proxy


async def contend(name: str, port: int, leaders: set[str]) -> None:
    async def started() -> None:
        leaders.add(name)

    async def stopped() -> None:
        leaders.remove(name)

    configuration = Configuration(host=f"https://{HOST}:{port}")
    configuration.verify_ssl = False  # the server has signed its own certificate
    async with ApiClient(configuration, "Authorization", "Bearer token") as client:
        config = Config(
            LeaseLock("job", "default", name, client),
            lease_duration=6,
            renew_deadline=3,
            retry_period=1,
            onstarted_leading=started,
            onstopped_leading=stopped,
        )
        await LeaderElection(config).run()


async def leaders_after_stall(port: int) -> set[str]:
    proxy, leaders = Proxy(port), set[str]()
    async with asyncio.TaskGroup() as group:
        first = group.create_task(contend("first", proxy.port, leaders))
        await asyncio.sleep(3)
        second = group.create_task(contend("second", port, leaders))
        await asyncio.sleep(3)
        assert leaders == {"first"}
        proxy.stalled.set()
        await asyncio.sleep(25)
        first.cancel()
        second.cancel()
    return leaders


def shows_bug(port: int) -> bool:
    leaders = asyncio.run(leaders_after_stall(port))
    assert "second" in leaders
    print(f"leaders 25 s after the connection of the first has stalled: {', '.join(sorted(leaders))}")
    return "first" in leaders
