"""An advisory lock of a PostgreSQL transaction that the server ends if it is idle."""

import time

from sqlalchemy import create_engine, func, select, text

from leadersim import leading, servers, service


def main() -> None:
    """Send a statement every 3 s, and lead no longer than the transaction lasts without one."""
    until = 0.0
    leading(until=lambda: until)
    with create_engine("postgresql+psycopg2://app@postgres").begin() as connection:
        connection.execute(text("SET LOCAL idle_in_transaction_session_timeout = '10s'"))
        while True:
            asked = time.monotonic()
            if connection.scalar(select(func.pg_try_advisory_xact_lock(1))):
                until = asked + 10
            time.sleep(3)


SPEC = service(main, {"postgres": servers.postgres})
