"""An advisory lock of a PostgreSQL transaction, taken with SQLAlchemy and psycopg2."""

import time

from sqlalchemy import create_engine, func, select

from leadersim import leading, servers, service


def main() -> None:
    """Wait for the lock, and lead while the transaction is open."""
    with create_engine("postgresql+psycopg2://app@postgres").begin() as connection:
        connection.execute(select(func.pg_advisory_xact_lock(1)))
        leading(lambda: True)
        time.sleep(3600)


SPEC = service(main, {"postgres": servers.postgres})
