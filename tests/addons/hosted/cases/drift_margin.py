"""A Redis lock whose holder leaves the margin that a clock drift of 10 % requires."""

import time

from redis import Redis

from leadersim import leading, servers, service


def main() -> None:
    lock, until = Redis("redis").lock("leader", timeout=4, sleep=0.1), 0.0
    leading(until=lambda: until)
    lock.acquire()
    while True:
        asked = time.monotonic()
        lock.reacquire()
        until = asked + 4 * 0.9 / 1.1
        time.sleep(1)


SPEC = service(main, {"redis": servers.redis})
