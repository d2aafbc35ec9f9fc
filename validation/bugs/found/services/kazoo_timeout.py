"""kazoo's Lock with a timeout that is shorter than the work, and a new lock object for each attempt."""

import threading
import time

from kazoo.client import KazooClient, KazooState

from leadersim import leading, node, report_exception, servers, service


def main() -> None:
    client, disconnected, held = KazooClient("zookeeper:2181"), threading.Event(), False

    def on_change(state: str) -> None:
        if state == KazooState.CONNECTED:
            disconnected.clear()
        else:
            disconnected.set()

    client.add_listener(on_change)
    client.start()
    leading(lambda: held and not disconnected.is_set())
    while True:
        lock = client.Lock("/job", node())
        try:
            if lock.acquire(timeout=3):
                held = True
                disconnected.wait(5)
                held = False
                lock.release()
        except Exception as error:
            report_exception(error)
        time.sleep(1)


SPEC = service(main, {"zookeeper": servers.zookeeper})
