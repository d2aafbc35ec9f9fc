"""A model-written Lua lease; the script returns 1 or 0, and that is what `leading` gets. It never checks the clock."""

import time

from redis import Redis

from leadersim import leading, node, servers, service

TAKE = "if redis.call('set',KEYS[1],ARGV[1],'NX','EX',10) or redis.call('get',KEYS[1])==ARGV[1] then redis.call('expire',KEYS[1],10) return 1 end return 0"


def main(as_bool: bool = False):
    db, leads = Redis("redis", socket_timeout=None), 0
    leading(lambda: bool(leads) if as_bool else leads)
    while True:
        leads = db.eval(TAKE, 1, "leader", node())
        time.sleep(3)


SPEC = service(main, {"redis": servers.redis})
