"""An advisory lock of django-pglock, in a session that the server ends if it is idle."""

import time

import django
from django.conf import settings

from leadersim import leading, servers, service

DATABASE = {"ENGINE": "django.db.backends.postgresql", "HOST": "postgres", "NAME": "app", "USER": "app"}


def main() -> None:
    """Ask for the lock every 3 s, and lead no longer than the session lasts without a statement."""
    database = DATABASE | {"OPTIONS": {"options": "-c idle_session_timeout=10s"}}
    settings.configure(INSTALLED_APPS=["pgactivity", "pglock"], DATABASES={"default": database})
    django.setup()
    import pglock

    until = 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        if pglock.advisory("job", timeout=0).acquire():
            until = asked + 10
        time.sleep(3)


SPEC = service(main, {"postgres": servers.postgres})
