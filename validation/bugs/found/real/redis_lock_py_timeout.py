"""The server stalls a waiter's attempt until its `blocking_timeout` has passed."""

from threading import Timer

from redis import Redis
from redis_lock import RedisLock

from validation.bugs.found.real.proxy import HOST


def shows_bug(port: int) -> bool:
    holder, waiter = (RedisLock(Redis(HOST, port), "job", blocking_timeout=2) for _ in range(2))
    assert holder.acquire()
    # The waiter tries at once, and again after 0.5 s. Only the second attempt counts against its timeout.
    Timer(0.25, Redis(HOST, port).client_pause, [3000]).start()
    try:
        print(f"acquire returned {waiter.acquire()}")
    except ValueError as error:
        print(f"acquire raised {error!r}")
        return True
    return False
