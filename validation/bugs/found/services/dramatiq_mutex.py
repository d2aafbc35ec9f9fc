"""The distributed mutex of dramatiq, in a worker that also checks the clock."""

import time

from dramatiq.rate_limits import ConcurrentRateLimiter
from dramatiq.rate_limits.backends import RedisBackend

from leadersim import leading, servers, service

TTL_S = 10


def main() -> None:
    mutex = ConcurrentRateLimiter(RedisBackend(host="redis"), "job", limit=1, ttl=TTL_S * 1000)
    until = 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        with mutex.acquire(raise_on_failure=False) as inside:
            until = asked + TTL_S if inside else 0.0
            time.sleep(3 if inside else 0)
            until = 0.0
        time.sleep(1)


SPEC = service(main, {"redis": servers.redis})
