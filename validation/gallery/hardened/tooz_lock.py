"""The lock of OpenStack's tooz on etcd, whose holder sends the heartbeats itself."""

import time

from tooz import coordination

from leadersim import leading, node, servers, service


def main() -> None:
    """Renew the lock every 3 s, and lead no longer than it lasts."""
    coordinator = coordination.get_coordinator("etcd3+http://etcd?timeout=2&lock_timeout=10", node().encode())
    coordinator.start()
    lock, until = coordinator.get_lock(b"leader"), 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        held = lock.heartbeat() if until else lock.acquire(blocking=False)
        if 0 < until < time.monotonic():
            return  # `heartbeat` also returns True for a lease that has expired
        until = asked + 10 if held else 0.0
        time.sleep(3)


SPEC = service(main, {"etcd": servers.etcd})
