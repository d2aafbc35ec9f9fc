"""An advisory lock of a PostgreSQL session that the server ends if it is idle, taken with asyncpg."""

import asyncio
import time

import asyncpg

from leadersim import leading, servers, service


async def main() -> None:
    """Send a statement every 3 s, and lead no longer than the session lasts without one."""
    until, settings = 0.0, {"idle_session_timeout": "10s"}
    leading(until=lambda: until)
    connection = await asyncpg.connect("postgresql://app@postgres", server_settings=settings)
    while True:
        asked = time.monotonic()
        if await connection.fetchval("SELECT pg_try_advisory_lock($1)", 1):
            until = asked + 10
        await asyncio.sleep(3)


SPEC = service(main, {"postgres": servers.postgres})
