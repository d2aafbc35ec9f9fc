"""A waiter's connection is reset when it asks for the lock, while another session holds it."""

from contextlib import suppress

import django
from django.conf import settings
from django.db import Error

from validation.bugs.found.real.proxy import HOST, Proxy


def shows_bug(port: int) -> bool:
    proxy = Proxy(port, "request", lambda data: b"pg_advisory_lock" in data)
    database = {"ENGINE": "django.db.backends.postgresql", "HOST": HOST, "NAME": "postgres", "USER": "app"}
    databases = {"default": database | {"PORT": port}, "waiter": database | {"PORT": proxy.port}}
    settings.configure(INSTALLED_APPS=["pgactivity", "pglock"], DATABASES=databases)
    django.setup()
    import pglock

    with pglock.advisory("job"), suppress(Error), pglock.advisory("job", using="waiter"):
        print("the waiter enters while the holder is inside")
        return proxy.struck.wait(1)
    print("the waiter stays outside")
    return False
