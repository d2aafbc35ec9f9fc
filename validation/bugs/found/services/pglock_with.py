"""The context manager of django-pglock, in a worker that takes turns."""

import time

import django
from django.conf import settings

from leadersim import leading, servers, service

DATABASE = {"ENGINE": "django.db.backends.postgresql", "HOST": "postgres", "NAME": "app", "USER": "app"}


def main() -> None:
    settings.configure(INSTALLED_APPS=["pgactivity", "pglock"], DATABASES={"default": DATABASE})
    django.setup()
    import pglock

    works = False
    leading(lambda: works)
    while True:
        with pglock.advisory("job"):
            works = True
            time.sleep(3)
            works = False
        time.sleep(3)


SPEC = service(main, {"postgres": servers.postgres})
