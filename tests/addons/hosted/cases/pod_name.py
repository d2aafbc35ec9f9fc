"""Its identity comes from the environment, as in every pod."""

import os
import time

from redis import Redis

from leadersim import leading, servers, service


def main():
    redis, me, until = Redis("redis"), os.environ["HOSTNAME"].encode(), 0.0
    leading(until=lambda: until)
    take = redis.register_script(
        "local h = redis.call('get', 'l') if h and h ~= ARGV[1] then return 0 end redis.call('set', 'l', ARGV[1], 'ex', 10) return 1"
    )
    while True:
        asked = time.monotonic()
        until = asked + 10 if take(args=[me]) else 0.0
        time.sleep(3)


SPEC = service(main, {"redis": servers.redis})
