"""sherlock's lock in a Kubernetes Lease. The holder renews it, and leads until shortly before it expires."""

import time

from sherlock import KubernetesLock

from leadersim import leading, servers, service


def main() -> None:
    lock, until = KubernetesLock("job", "default", expire=10), 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        got = lock.renew() if until else lock.acquire(blocking=False)
        until = asked + 9 if got else 0.0
        time.sleep(3)


SPEC = service(main, {"kubernetes": servers.kubernetes})
