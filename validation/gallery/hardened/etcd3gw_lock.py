"""The lock of etcd3gw, whose holder looks at the clock."""

import time

import etcd3gw

from leadersim import leading, servers, service


def main() -> None:
    """Refresh the lock every 3 s, and lead no longer than it lasts."""
    lock, until = etcd3gw.client("etcd", timeout=2).lock("leader", ttl=10), 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        until = asked + 10 if (lock.refresh() > 0 if until else lock.acquire()) else 0.0
        time.sleep(3)


SPEC = service(main, {"etcd": servers.etcd})
