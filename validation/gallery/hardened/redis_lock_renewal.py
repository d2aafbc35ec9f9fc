"""python-redis-lock with an expiry, renewed by its own thread."""

import time

import redis_lock
from redis import Redis

from leadersim import leading, servers, service


def main(expire: int = 10) -> None:
    """Lead while the lock is held."""
    with redis_lock.Lock(Redis("redis"), "leader", expire=expire, auto_renewal=True):
        leading(lambda: True)
        time.sleep(3600)


SPEC = service(main, {"redis": servers.redis})
