"""An advisory lock, as the README of django-pglock takes it."""

import time

import django
from django.conf import settings

from leadersim import leading, servers, service

DATABASE = {"ENGINE": "django.db.backends.postgresql", "HOST": "postgres", "NAME": "app", "USER": "app"}


def main() -> None:
    """Wait for the lock, and lead from then on."""
    settings.configure(INSTALLED_APPS=["pgactivity", "pglock"], DATABASES={"default": DATABASE})
    django.setup()
    import pglock

    with pglock.advisory("job"):
        leading(lambda: True)
        time.sleep(3600)


SPEC = service(main, {"postgres": servers.postgres})
