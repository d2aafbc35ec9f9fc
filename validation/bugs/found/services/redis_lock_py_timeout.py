"""redis-lock-py with a limit on the wait for the lock, and a new lock object for each attempt."""

import time

from redis import Redis
from redis_lock import RedisLock

from leadersim import leading, servers, service


def main() -> None:
    client, held = Redis("redis"), False
    leading(lambda: held)
    while True:
        lock = RedisLock(client, "job", blocking_timeout=10, expire_timeout=10)
        if lock.acquire():
            held = True
            time.sleep(3)
            held = False
            lock.release()
        time.sleep(1)


SPEC = service(main, {"redis": servers.redis})
