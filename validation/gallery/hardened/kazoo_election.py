"""kazoo's Election, whose leader listens for lost connections."""

import threading

from kazoo.client import KazooClient, KazooState

from leadersim import leading, node, servers, service


def main() -> None:
    """Work when elected, until the connection is lost; then stand again."""
    client, lost = KazooClient("zookeeper:2181"), threading.Event()
    client.add_listener(lambda state: lost.clear() if state == KazooState.CONNECTED else lost.set())
    client.start()

    def work() -> None:
        leading(lambda: not lost.is_set())
        lost.wait()
        leading(lambda: False)

    while True:
        client.Election("/election", node()).run(work)


SPEC = service(main, {"zookeeper": servers.zookeeper})
