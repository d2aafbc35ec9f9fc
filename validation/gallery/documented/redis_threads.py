"""redis-py's Lock."""

import time

from redis import Redis

from leadersim import leading, servers, service


def main() -> None:
    """Hold a lock without a timeout, which is the default."""
    with Redis("redis").lock("leader"):
        leading(lambda: True)
        time.sleep(3600)


SPEC = service(main, {"redis": servers.redis})
