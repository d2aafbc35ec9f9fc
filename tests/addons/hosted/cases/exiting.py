"""Ends the process when the lock is lost, as Kubernetes controllers do."""

import os
import time

from redis import Redis

from leadersim import leading, servers, service


def main():
    lock, until = Redis("redis", socket_timeout=2).lock("leader", timeout=10), 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        try:
            got = lock.reacquire() if until else lock.acquire(blocking=False)
        except Exception:
            got = False
        if until and not got:
            os._exit(0)
        until = asked + 10 if got else 0.0
        time.sleep(3)


SPEC = service(main, {"redis": servers.redis})
