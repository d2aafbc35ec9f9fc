"""The lock of OpenStack's tooz on etcd."""

import time

from tooz import coordination

from leadersim import leading, node, servers, service


def main() -> None:
    """Hold the lock, which the coordinator's heartbeat thread renews. It expires after 30 s."""
    coordinator = coordination.get_coordinator("etcd3+http://etcd", node().encode())
    coordinator.start(start_heart=True)
    with coordinator.get_lock(b"leader"):
        leading(lambda: True)
        time.sleep(3600)


SPEC = service(main, {"etcd": servers.etcd})
