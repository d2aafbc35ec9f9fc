"""A leader that checks the clock before each write. TCP delivers its last ones after the partition."""

import threading
import time

from redis import Redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from leadersim import leading, node, servers, service


def main():
    lock, store, until = (
        Redis("redis", socket_timeout=2).lock("leader", timeout=10),
        Redis("store", socket_timeout=1, retry=Retry(NoBackoff(), 0)),
        0.0,
    )
    leading(until=lambda: until)

    def work():
        wrote = False
        while True:
            if time.monotonic() < until:
                try:
                    previous = store.getset("owner", node())
                except Exception:
                    continue
                if wrote and previous != node().encode():
                    print("MY VALUE WAS OVERWRITTEN BY", previous)
                wrote = True
            else:
                wrote = False
            time.sleep(1)

    threading.Thread(target=work, daemon=True).start()
    while True:
        asked = time.monotonic()
        try:
            got = lock.reacquire() if until else lock.acquire(blocking=False)
        except Exception:
            got = False
        until = asked + 10 if got else 0.0
        time.sleep(3)


SPEC = service(main, {"redis": servers.redis, "store": servers.redis}, writes=["store"])
