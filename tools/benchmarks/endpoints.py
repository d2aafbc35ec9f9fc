"""The programs of `programs.py` on seedloop's network, which has numbered endpoints instead of sockets."""

import asyncio
from contextlib import suppress
from typing import Any

from tools.benchmarks.programs import NAMES, Election, Status

_LOCKS = len(NAMES)


class _Datagrams:
    """An endpoint with the one method of asyncio's transports that `Election` calls."""

    def __init__(self, endpoint: Any) -> None:
        self._endpoint = endpoint

    def sendto(self, data: bytes, address: tuple[str, int]) -> None:
        with suppress(StopIteration):  # the coroutine never waits, and a task would slow the peer down
            self._endpoint.send(NAMES.index(address[0]), data).send(None)


async def elect(net: Any, name: str, status: Status) -> None:
    """Take part in Raft's elections."""
    endpoint = net.bind(NAMES.index(name))
    election = Election(name, status)
    election.connection_made(_Datagrams(endpoint))
    while True:
        source, data = await endpoint.recv()
        election.datagram_received(data, source)


async def serve_lock(net: Any) -> None:
    """Grant a lease of one second to its holder, or to anybody once it has expired."""
    endpoint = net.bind(_LOCKS, reliable=True)
    holder, until, loop = None, 0.0, asyncio.get_running_loop()
    while True:
        client, _ = await endpoint.recv()
        if client == holder or loop.time() > until:
            holder, until = client, loop.time() + 1
        await endpoint.send(client, client == holder)


async def ask_for_lock(net: Any, name: str, status: Status) -> None:
    """Ask for the lease as often as over TCP, whose round trip is 15 ms shorter."""
    endpoint = net.bind(NAMES.index(name), reliable=True)
    await asyncio.sleep(0.1)
    while True:
        await endpoint.send(_LOCKS, name)
        _, status.leads = await endpoint.recv()
        await asyncio.sleep(0.035)


def isolate(net: Any, name: str) -> None:
    """Cut a node off from all others, which is what a crash does in seedloop."""
    node = NAMES.index(name)
    net.partition({node}, set(range(len(NAMES))) - {node})
