"""The server stalls for longer than the lease, and the holder then uses its lock object again."""

import time
from contextlib import suppress

from redis import Redis
from redis_lock import AlreadyStarted, Lock, NotAcquired

from validation.bugs.found.real.proxy import HOST


def shows_bug(port: int) -> bool:
    client = Redis(HOST, port)
    lock, failures = Lock(client, "job", expire=1, auto_renewal=True), 0
    with suppress(NotAcquired), lock:
        client.client_pause(2000)  # the renewing thread dies of this, and prints its traceback
        time.sleep(3)
    for _ in range(3):
        try:
            with lock:
                pass
        except AlreadyStarted:
            assert lock.locked()
            failures += 1
        time.sleep(1.5)  # a key that was left behind expires
    print(f"{failures} of 3 later attempts took the key and raised AlreadyStarted")
    return failures == 3
