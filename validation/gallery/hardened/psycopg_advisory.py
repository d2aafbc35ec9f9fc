"""An advisory lock of a PostgreSQL session that the server ends if it is idle."""

import time

import psycopg

from leadersim import leading, servers, service


def main() -> None:
    """Send a statement every 3 s, and lead no longer than the session lasts without one."""
    until, settings = 0.0, "-c idle_session_timeout=10s"
    leading(until=lambda: until)
    with psycopg.connect("host=postgres", options=settings, autocommit=True) as connection:
        while True:
            asked = time.monotonic()
            if connection.execute("SELECT pg_try_advisory_lock(1)").fetchall() == [(True,)]:
                until = asked + 10
            time.sleep(3)


SPEC = service(main, {"postgres": servers.postgres})
