"""pottery's Redlock, on five Redis servers."""

import time

from pottery import Redlock
from redis import Redis

from leadersim import leading, servers, service

SERVERS = [f"redis{number}" for number in range(1, 6)]


def main() -> None:
    """Work for 8 s at a time; the lock is released by itself after 10 s."""
    printer_lock = Redlock(key="printer", masters={Redis(each) for each in SERVERS})
    while True:
        if printer_lock.acquire(blocking=False):
            leading(lambda: True)
            time.sleep(8)
            leading(lambda: False)
            printer_lock.release()
        time.sleep(1)


SPEC = service(main, dict.fromkeys(SERVERS, servers.redis))
