from gevent import monkey

monkey.patch_all()
import time

from redis import Redis

from leadersim import leading, servers, service


def main():
    lock, until = Redis("redis").lock("leader", timeout=10), 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        got = lock.reacquire() if until else lock.acquire(blocking=False)
        until = asked + 10 if got else 0.0
        time.sleep(3)


SPEC = service(main, {"redis": servers.redis})
