"""A contender for a lease in a PostgreSQL row, which runs the application that store.py describes.

python -m validation.real.lease_contender ELECTION DATABASE_ADDRESS STORE_ADDRESS

The loop and its timers copy the model `lease` with a timeout of 4 s. Each line of the output has the time of
the wall clock, and "joined", "leading" or "following".
"""

import asyncio
import os
import socket
import sys
import time

import psycopg

from validation.real.store import APPLICATION_PORT, STORE_PORT, WORK_S

TTL_S = 4
VALID_S = TTL_S * 0.999 / 1.001 - 0.02
"""The holder gives the lease up early, to allow for clocks that are 0.1 % off, and for a margin of 20 ms."""
RENEW_S = TTL_S / 3
POLL_S = RENEW_S / 10
REQUEST_TIMEOUT_S = 1

CREATE_TABLE = "create table lease (name text primary key, owner int, term int, expires timestamptz)"
CREATE_ROW = "insert into lease values (%(name)s, 0, 0, 'epoch') on conflict do nothing returning term"
ACQUIRE = """
    update lease set owner = %(owner)s, term = term + 1, expires = clock_timestamp() + %(ttl)s::interval
    where name = %(name)s and (owner = %(owner)s or expires < clock_timestamp()) returning term"""
RENEW = """
    update lease set expires = clock_timestamp() + %(ttl)s::interval
    where name = %(name)s and term = %(term)s and expires > clock_timestamp() returning term"""

Connection = psycopg.AsyncConnection[tuple[int]]


def report(state: str) -> None:
    print(time.time(), state, flush=True)


async def connect(address: str) -> Connection:
    # Negotiating encryption and preparing statements would add round trips that the model does not have.
    return await Connection.connect(
        hostaddr=address,
        user="postgres",
        sslmode="disable",
        gssencmode="disable",
        autocommit=True,
        prepare_threshold=None,
    )


def interrupt(connection: Connection) -> None:
    """Make a waiting query fail. If its task were cancelled, psycopg would wait for the server to agree."""
    with socket.socket(fileno=os.dup(connection.fileno())) as duplicate:
        duplicate.shutdown(socket.SHUT_RDWR)


class Lease:
    """Acquires and renews the lease. `term` is None unless this process holds it."""

    def __init__(self, name: str, address: str) -> None:
        self.term: int | None = None
        self._name = name
        self._address = address
        self._connection: Connection | None = None
        self._valid_until_s = 0.0
        self._expiry: asyncio.TimerHandle | None = None

    def is_held(self) -> bool:
        """Check the clock too, because after a pause a request can be handled before the expiry timer."""
        return self.term is not None and time.monotonic() < self._valid_until_s

    async def compete(self) -> None:
        await self._execute(CREATE_ROW)
        report("joined")
        while True:
            has_extended = await self._try_to_extend()
            await asyncio.sleep(RENEW_S if has_extended else POLL_S)

    async def _try_to_extend(self) -> bool:
        valid_until_s = time.monotonic() + VALID_S
        term_before = self.term
        rows = await self._execute(ACQUIRE if term_before is None else RENEW)
        if rows is None:
            return False
        if not rows:
            self._step_down()
            return False
        is_too_late = self.term != term_before or time.monotonic() >= valid_until_s
        if is_too_late:
            return False
        self.term = rows[0][0]
        self._valid_until_s = valid_until_s
        if self._expiry is not None:
            self._expiry.cancel()
        self._expiry = asyncio.get_running_loop().call_at(valid_until_s, self._step_down)
        if term_before is None:
            report("leading")
        return True

    def _step_down(self) -> None:
        if self.term is not None:
            self.term = None
            report("following")

    async def _execute(self, query: str) -> list[tuple[int]] | None:
        """Return the rows of a query, or None if the database did not answer in time."""
        values = {"name": self._name, "owner": os.getpid(), "term": self.term, "ttl": f"{TTL_S} s"}
        if self._connection is None:
            try:
                self._connection = await asyncio.wait_for(connect(self._address), REQUEST_TIMEOUT_S)
            except psycopg.OperationalError, TimeoutError:
                return None
        timeout = asyncio.get_running_loop().call_later(REQUEST_TIMEOUT_S, interrupt, self._connection)
        try:
            cursor = await self._connection.execute(query, values)
            return await cursor.fetchall()
        except psycopg.OperationalError:
            await self._connection.close()
            self._connection = None
            return None
        finally:
            timeout.cancel()


class Application:
    """Serves the client's requests while the lease is held."""

    def __init__(self, lease: Lease, store: asyncio.StreamWriter) -> None:
        self._lease = lease
        self._store = store
        self._waiting: dict[str, asyncio.StreamWriter] = {}  # the client of each request in progress

    async def serve(self, requests: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        async for line in requests:
            serial = line.decode().strip()
            if not self._lease.is_held():
                client.write(f"{serial} refused\n".encode())
            elif serial not in self._waiting:
                self._waiting[serial] = client
                self._store.write(f"{serial} read {self._lease.term}\n".encode())

    async def handle_store_replies(self, replies: asyncio.StreamReader) -> None:
        async for line in replies:
            serial, outcome, token = line.decode().split()
            if outcome == "missing":
                write = f"{serial} write {token}\n".encode()
                asyncio.get_running_loop().call_later(WORK_S, self._store.write, write)
            else:
                self._waiting.pop(serial).write(f"{serial} {outcome}\n".encode())


async def main(election: str, database_address: str, store_address: str) -> None:
    lease = Lease(election, database_address)
    replies, store = await asyncio.open_connection(store_address, STORE_PORT)
    application = Application(lease, store)
    async with await asyncio.start_server(application.serve, "0.0.0.0", APPLICATION_PORT):
        await asyncio.gather(lease.compete(), application.handle_store_replies(replies))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
