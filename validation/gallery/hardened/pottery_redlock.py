"""pottery's Redlock, on five Redis servers, extended."""

import time

from pottery import Redlock
from redis import Redis

from leadersim import leading, servers, service

SERVERS = [f"redis{number}" for number in range(1, 6)]


def main() -> None:
    """Extend the lock every 3 s, and lead for as long as it says that it is locked; then the program ends."""
    lock, until = Redlock(key="leader", masters=set(map(Redis, SERVERS)), num_extensions=1_000_000), 0.0
    leading(until=lambda: until)
    while not lock.acquire(blocking=False):
        time.sleep(1)
    while True:
        until = time.monotonic() + lock.locked()
        time.sleep(3)
        lock.extend()


SPEC = service(main, dict.fromkeys(SERVERS, servers.redis))
