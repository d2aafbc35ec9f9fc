"""An asyncio lock service over TCP that runs unchanged as a hosted service and on simloop."""

from __future__ import annotations

import asyncio
from importlib import import_module
from typing import Any

import leadersim

CLIENTS, PORT, LATENCY_S = 5, 7000, (0.001, 0.005)


async def server() -> None:
    """Grant a lease of one second to its holder, or to anybody once it has expired."""
    holder, until, loop = b"", 0.0, asyncio.get_running_loop()
    tasks: list[object] = []  # a loop refers to its tasks only weakly

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal holder, until
        tasks.append(asyncio.current_task())
        while name := await reader.readline():
            if name == holder or loop.time() > until:
                holder, until = name, loop.time() + 1
            writer.write(b"yes\n" if name == holder else b"no\n")

    tasks.append(await asyncio.start_server(serve, "0.0.0.0", PORT))
    await asyncio.sleep(1e6)


async def client(name: str, leads: dict[str, bool]) -> None:
    """Ask for the lease every 50 ms."""
    await asyncio.sleep(0.1)
    reader, writer = await asyncio.open_connection("locks", PORT)
    while True:
        writer.write(f"{name}\n".encode())
        leads[name] = await reader.readline() == b"yes\n"
        await asyncio.sleep(0.05)


async def main() -> None:
    """Run one client as a hosted service."""
    name = leadersim.node()
    leads = {name: False}
    leadersim.leading(lambda: leads[name])
    await client(name, leads)


async def idle() -> None:
    """Do nothing, so that a run has only its fixed cost."""
    name = leadersim.node()
    leadersim.leading(lambda: name == "n1")
    await asyncio.sleep(1e6)


SPEC = leadersim.service(main, {"locks": server})
IDLE = leadersim.service(idle)


def on_simloop(seconds: float) -> None:
    """Run the server and its clients on simloop, and check that one of them leads."""
    loop: Any = import_module("simloop").SimLoop(0)
    loop.net.set_defaults(latency=LATENCY_S)
    leads: dict[str, bool] = {}

    async def run() -> None:
        programs = {"locks": server()} | {f"n{i}": client(f"n{i}", leads) for i in range(CLIENTS)}
        tasks = [loop.net.host(name).create_task(program) for name, program in programs.items()]
        await asyncio.sleep(seconds)
        assert sum(leads.values()) == 1
        assert not any(task.done() for task in tasks)

    loop.run_until_complete(run())
    loop.set_exception_handler(lambda *_: None)  # the tasks never end
    loop.close()
