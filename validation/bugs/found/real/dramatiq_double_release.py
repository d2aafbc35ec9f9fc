"""One of two holders loses the reply to its release, and two further clients then ask for a slot."""

from dramatiq.rate_limits import ConcurrentRateLimiter
from dramatiq.rate_limits.backends import RedisBackend

from validation.bugs.found.real.proxy import HOST, Proxy

LIMIT = 2


def shows_bug(port: int) -> bool:
    is_releasing = False
    proxy = Proxy(port, "reply", lambda request: is_releasing and b"EXEC" in request)
    with limiter(port).acquire():
        with limiter(proxy.port).acquire():
            is_releasing = True
        assert proxy.struck.wait(1)
        with (
            limiter(port).acquire(raise_on_failure=False) as second,
            limiter(port).acquire(raise_on_failure=False) as third,
        ):
            holders: int = 1 + second + third
    print(f"{holders} holders with a limit of {LIMIT}")
    return holders > LIMIT


def limiter(port: int) -> ConcurrentRateLimiter:
    """Return a limiter with a connection of its own."""
    return ConcurrentRateLimiter(RedisBackend(host=HOST, port=port), "slots", limit=LIMIT)
