import time

import django
from django.conf import settings

from leadersim import leading, servers, service


def main():
    settings.configure(
        CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": "redis://redis:6379/1"}}
    )
    django.setup()
    from django.core.cache import cache

    until = 0.0
    leading(until=lambda: until)
    while True:
        with cache.lock("job", timeout=10) as lock:
            while True:
                asked = time.monotonic()
                lock.reacquire()
                until = asked + 10
                time.sleep(3)


SPEC = service(main, {"redis": servers.redis})
