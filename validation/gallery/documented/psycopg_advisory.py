"""An advisory lock of a PostgreSQL session, taken with psycopg."""

import time

import psycopg

from leadersim import leading, servers, service


def main() -> None:
    """Wait for the lock, and lead from then on."""
    with psycopg.connect("host=postgres", autocommit=True) as connection:
        connection.execute("SELECT pg_advisory_lock(1)")
        leading(lambda: True)
        time.sleep(3600)


SPEC = service(main, {"postgres": servers.postgres})
