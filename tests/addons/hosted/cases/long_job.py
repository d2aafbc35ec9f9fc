"""A job of 25 s under a lock of 10 s that nobody renews: two or three copies of the job run at once."""

import time

from redis import Redis

from leadersim import leading, servers, service


def bill_customers():
    print("job starts")
    time.sleep(25)
    print("job ends")


def main():
    lock, until = Redis("redis").lock("job", timeout=10), 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        if lock.acquire(blocking=False):
            until = asked + 10
            bill_customers()
        time.sleep(1)


SPEC = service(main, {"redis": servers.redis}, writes=[f"{__name__}:bill_customers"])
