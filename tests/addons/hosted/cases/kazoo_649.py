"""n2 reads, n1 and n3 write; a writer counts as the leader."""

import random
import time

from kazoo.client import KazooClient

from leadersim import leading, node, servers, service


def main():
    zk, state = KazooClient("zk:2181"), {"in": False}
    zk.start()
    leading(lambda: state["in"])
    while True:
        with (zk.ReadLock if node() == "n2" else zk.WriteLock)("/l"):
            state["in"] = node() != "n2"
            time.sleep(2)
            state["in"] = False
        time.sleep(random.random())


SPEC = service(main, {"zk": servers.zookeeper})
