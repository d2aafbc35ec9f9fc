"""kazoo's Election, on a ZooKeeper ensemble."""

import time

from kazoo.client import KazooClient

from leadersim import leading, node, servers, service


def work() -> None:
    """Lead for as long as this runs."""
    leading(lambda: True)
    time.sleep(3600)


def main() -> None:
    """Work when elected."""
    client = KazooClient("zookeeper:2181")
    client.start()
    client.Election("/election", node()).run(work)


SPEC = service(main, {"zookeeper": servers.zookeeper})
