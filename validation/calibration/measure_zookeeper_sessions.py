"""Measures what becomes of ZooKeeper's sessions while its three servers are out for 30 s.

python -m validation.calibration.measure_zookeeper_sessions TRIALS JAR_FOLDER > zookeeper_sessions.csv

It needs JDK 25. The folder has the jars of ZooKeeper 3.9.5 and its dependencies, and those of metrics-core
and snappy-java. Five Java clients have sessions of 10 s, and the tick is 500 ms. A row is one client. Its
session is "given up" if the client reported it expired during the outage, "expired" if it did so afterwards,
and otherwise "kept". `after_s` is the time from the fault until that report, or until the client reconnected.
"""

import asyncio
import signal
import sys
import tempfile
import time
from asyncio.subprocess import Process
from contextlib import AsyncExitStack
from pathlib import Path

from validation.calibration.measure_curator_outage import wait_until_serving
from validation.calibration.measure_deleted_lock import JAVA
from validation.calibration.measure_etcd_lock import run_program

FIRST_PORT = 21500
OUTAGES = {
    "all killed": (signal.SIGKILL, 3),
    "two killed": (signal.SIGKILL, 2),
    "all paused": (signal.SIGSTOP, 3),
}
OUTAGE_S = 30
CLIENTS = 5


def configure(folder: Path, ports: range) -> list[Path]:
    """Write the configuration of each server, whose client port is one of `ports`, and return the files."""
    peers = "".join(f"server.{n}=127.0.0.1:{port + 1}:{port + 2}\n" for n, port in enumerate(ports, 1))
    files = []
    for number, port in enumerate(ports, 1):
        data = folder / str(number)
        data.mkdir()
        (data / "myid").write_text(str(number), encoding="utf-8")
        files.append(data / "zoo.cfg")
        files[-1].write_text(
            f"tickTime=500\ninitLimit=10\nsyncLimit=5\ndataDir={data}\nadmin.enableServer=false\n"
            f"clientPortAddress=127.0.0.1\nclientPort={port}\n{peers}",
            encoding="utf-8",
        )
    return files


async def read_states(clients: Process) -> dict[str, tuple[str, float]]:
    """Return the next state that each client reports, and when it does."""
    assert clients.stdout is not None
    states: dict[str, tuple[str, float]] = {}
    while len(states) < CLIENTS:
        client, state = (await clients.stdout.readline()).decode().split()
        states.setdefault(client, (state, time.monotonic()))
    return states


async def run_trial(classes: str, first_port: int, outage: str, trial: int) -> None:
    """Print a row for each client."""
    async with AsyncExitStack() as stack:

        async def start(*arguments: str) -> Process:
            return await stack.enter_async_context(run_program(*JAVA, "-cp", classes, *arguments))

        ports = range(first_port, first_port + 9, 3)
        files = configure(Path(stack.enter_context(tempfile.TemporaryDirectory())), ports)
        commands = [("org.apache.zookeeper.server.quorum.QuorumPeerMain", str(file)) for file in files]
        servers = [await start(*command) for command in commands]
        for port in ports:
            await wait_until_serving(port)
        clients = await start("Sessions", ",".join(f"127.0.0.1:{port}" for port in ports), "10", str(CLIENTS))
        await read_states(clients)
        await asyncio.sleep(4 + trial / 3)  # so that the trials begin at different times between two pings

        fault, count = OUTAGES[outage]
        fault_s = time.monotonic()
        for server in servers[:count]:
            server.send_signal(fault)
        reading = asyncio.create_task(read_states(clients))
        await asyncio.sleep(OUTAGE_S)
        for server, command in zip(servers[:count], commands, strict=False):
            if fault == signal.SIGSTOP:
                server.send_signal(signal.SIGCONT)
            else:
                await start(*command)
        for state, at_s in (await reading).values():
            after_s = at_s - fault_s
            session = "kept"
            if state == "Expired":
                session = "given up" if after_s < OUTAGE_S else "expired"
            print(f"{outage},{trial},{session},{after_s:.2f}", flush=True)


async def main(trials: int, jars: Path) -> None:
    """Print the table of the trials."""
    print("outage,trial,session,after_s")
    with tempfile.TemporaryDirectory() as folder:
        classes = f"{folder}:{jars}/*"
        source = Path(__file__).with_name("Sessions.java")
        async with run_program("javac", "-cp", classes, "-d", folder, str(source)) as compiler:
            await compiler.wait()
        for trial in range(trials):
            outages = enumerate(OUTAGES)
            await asyncio.gather(
                *(run_trial(classes, FIRST_PORT + 10 * n, each, trial) for n, each in outages)
            )


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1]), Path(sys.argv[2])))
