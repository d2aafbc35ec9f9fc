"""redis-py's Lock with a timeout that is renewed."""

import time

from redis import Redis

from leadersim import leading, servers, service


def main(timeout: float = 10.0) -> None:
    """Renew the lock every 3 s, and lead no longer than it lasts."""
    lock, until = Redis("redis").lock("leader", timeout=timeout), 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        until = asked + timeout if (lock.reacquire() if until else lock.acquire(blocking=False)) else 0.0
        time.sleep(3)


SPEC = service(main, {"redis": servers.redis})
