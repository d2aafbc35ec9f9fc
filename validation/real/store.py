"""The fenced store that the leader's application writes to, as in the workload `database-primary`.

For each request of the client, the application checks that it leads, reads from the store, works for 100 ms,
and writes to the store. Contender.java and lease_contender.py both implement it. All messages are lines:

    client to application    SERIAL
    application to store     SERIAL read|write TOKEN
    store to application     SERIAL missing|done|refused TOKEN
    application to client    SERIAL done|refused
"""

import asyncio
from contextlib import closing, suppress

STORE_PORT = 7000
APPLICATION_PORT = 7001
WORK_S = 0.1


class Store:
    """Remembers which requests are done, and refuses tokens that are older than the newest one."""

    def __init__(self) -> None:
        self._newest_token = -1
        self._done: set[str] = set()

    def answer(self, serial: str, operation: str, token: int) -> str:
        if token < self._newest_token:
            return "refused"
        self._newest_token = token
        if operation == "write":
            self._done.add(serial)
        return "done" if serial in self._done else "missing"

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        # Killing a contender can reset its connection.
        with closing(writer), suppress(ConnectionError):
            async for line in reader:
                serial, operation, token = line.decode().split()
                outcome = self.answer(serial, operation, int(token))
                writer.write(f"{serial} {outcome} {token}\n".encode())
