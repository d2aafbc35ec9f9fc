"""Measures for how long `etcdctl lock` has two holders after the first is cut off from its server.

python -m validation.calibration.measure_etcd_lock TRIALS SHORTEST_HOLD_S LONGEST_HOLD_S > FILE

It needs `etcd` and `etcdctl` (Debian: etcd-server, etcd-client). The trials run side by side on one server,
each with its own lock. A holder connects through a proxy, which stops forwarding after a random time.
"""

import asyncio
import random
import sys
import tempfile
import time
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

HOST, PORT = "127.0.0.1", 21379


class Proxy:
    """Forwards connections to the server until it is cut, and then drops their data without closing them."""

    def __init__(self) -> None:
        self.is_cut = False
        self.last_contact_s = 0.0

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Forward one connection in both directions."""
        from_server, to_server = await asyncio.open_connection(HOST, PORT)
        await asyncio.gather(self._forward(reader, to_server), self._forward(from_server, writer))

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(ConnectionError):
            while data := await reader.read(65536):
                if not self.is_cut:
                    self.last_contact_s = time.monotonic()
                    writer.write(data)


@asynccontextmanager
async def run_program(*command: str) -> AsyncIterator[Process]:
    """Run a program, and kill it at the end of the block."""
    process = await asyncio.create_subprocess_exec(*command, stdout=PIPE, stderr=DEVNULL)
    try:
        yield process
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        await process.wait()


async def wait_for_lock(contender: Process) -> float:
    """Return when `etcdctl lock` printed its key, which it does once it has the lock."""
    if contender.stdout is None or not await contender.stdout.readline():
        raise RuntimeError("etcdctl ended without the lock")
    return time.monotonic()


async def run_trial(number: int, held_s: float) -> None:
    """Print one row, with times in seconds after the cut."""
    await asyncio.sleep(number + random.random())  # at any phase of the server's scan for expired leases
    proxy = Proxy()
    listener = await asyncio.start_server(proxy.serve, HOST, 0)
    proxy_port = listener.sockets[0].getsockname()[1]
    lock = ("etcdctl", "lock", "--ttl=10", f"lock{number}")
    async with run_program(*lock, f"--endpoints={HOST}:{proxy_port}") as holder:
        await wait_for_lock(holder)
        await asyncio.sleep(held_s)
        proxy.is_cut, cut_s = True, time.monotonic()
        async with run_program(*lock, f"--endpoints={HOST}:{PORT}") as successor:
            started = asyncio.create_task(wait_for_lock(successor))
            await holder.wait()
            times_s = proxy.last_contact_s, time.monotonic(), await started
    listener.close()
    print(f"{held_s:.0f}", *(f"{at_s - cut_s:.3f}" for at_s in times_s), sep=",", flush=True)


async def main(trials: int, shortest_s: int, longest_s: int) -> None:
    """Start a server, and print the table of the trials."""
    url = f"http://{HOST}:{PORT}"
    urls = f"--listen-client-urls={url}", f"--advertise-client-urls={url}"
    print("held_s,last_contact_s,holder_stopped_s,successor_started_s")
    with tempfile.TemporaryDirectory() as folder:
        async with run_program("etcd", f"--data-dir={folder}", f"--listen-peer-urls=http://{HOST}:0", *urls):
            await asyncio.sleep(5)  # until it has elected itself
            holds_s = [random.uniform(shortest_s, longest_s) for _ in range(trials)]
            await asyncio.gather(*(run_trial(number, held_s) for number, held_s in enumerate(holds_s)))


if __name__ == "__main__":
    asyncio.run(main(*map(int, sys.argv[1:])))
