"""An advisory lock of a PostgreSQL session, taken with asyncpg."""

import asyncio

import asyncpg

from leadersim import leading, servers, service


async def main() -> None:
    """Wait for the lock, and lead until the connection is closed."""
    connection = await asyncpg.connect("postgresql://app@postgres")
    await connection.execute("SELECT pg_advisory_lock($1)", 1)
    leading(lambda: not connection.is_closed())
    await asyncio.sleep(3600)


SPEC = service(main, {"postgres": servers.postgres})
