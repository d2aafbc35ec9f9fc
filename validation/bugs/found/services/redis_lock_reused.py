"""python-redis-lock with automatic renewal, in a worker that survives exceptions and reuses the lock."""

import time

from redis import Redis
from redis_lock import Lock

from leadersim import leading, report_exception, servers, service


def main() -> None:
    lock, held = Lock(Redis("redis"), "job", expire=4, auto_renewal=True), False
    leading(lambda: held)
    while True:
        try:
            with lock:
                held = True
                time.sleep(12)
                held = False
        except Exception as error:
            report_exception(error)
        time.sleep(1)


SPEC = service(main, {"redis": servers.redis})
