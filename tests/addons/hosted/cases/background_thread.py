"""main starts a non-daemon thread and returns: Python keeps such a process alive."""

import threading
import time

from redis import Redis

from leadersim import leading, servers, service


def campaign():
    lock, until = Redis("redis").lock("leader", timeout=10), 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        got = lock.reacquire() if until else lock.acquire(blocking=False)
        until = asked + 10 if got else 0.0
        time.sleep(3)


def main():
    threading.Thread(target=campaign).start()


SPEC = service(main, {"redis": servers.redis})
