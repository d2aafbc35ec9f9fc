"""Releases its lock at SIGTERM, so that a successor leads within a second and not after 20 s."""

import signal
import time

from redis import Redis

from leadersim import leading, servers, service


def main():
    lock, until, stopping = Redis("redis").lock("leader", timeout=20), 0.0, []
    signal.signal(signal.SIGTERM, lambda *_: stopping.append(1))
    leading(until=lambda: until)
    while not stopping:
        asked = time.monotonic()
        got = lock.reacquire() if until else lock.acquire(blocking=False)
        until = asked + 20 if got else 0.0
        time.sleep(0.5)
    if until:
        until = 0.0
        lock.release()


SPEC = service(main, {"redis": servers.redis})
