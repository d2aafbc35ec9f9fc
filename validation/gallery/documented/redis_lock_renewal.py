"""python-redis-lock."""

import time

import redis_lock
from redis import Redis

from leadersim import leading, servers, service


def main() -> None:
    """Hold a lock without an expiry, which is the default."""
    with redis_lock.Lock(Redis("redis"), "leader"):
        leading(lambda: True)
        time.sleep(3600)


SPEC = service(main, {"redis": servers.redis})
