"""Only the holder ever calls Redis.incr, and nothing goes wrong."""

import time

from redis import Redis

from leadersim import leading, servers, service


def main():
    redis, until = Redis("redis"), 0.0
    lock = redis.lock("leader", timeout=10)
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        got = lock.reacquire() if until else lock.acquire(blocking=False)
        until = asked + 10 if got else 0.0
        if got:
            redis.incr("work")
        time.sleep(3)


SPEC = service(main, {"redis": servers.redis}, writes=["redis:Redis.incr"])
