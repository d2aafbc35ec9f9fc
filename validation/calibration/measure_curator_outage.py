"""Measures when Curator's LeaderLatch leads again after an outage of its only ZooKeeper server.

python -m validation.calibration.measure_curator_outage TRIALS JAR_FOLDER > curator_outage.csv

It needs JDK 25 and kazoo. The folder has the jars of curator-recipes 5.9.0 and its dependencies, which
include ZooKeeper 3.9.3, and those of metrics-core and snappy-java. Two contenders have sessions of 10 s. A
row has the seconds from the fault until the server answered again and until a contender led, and whether the
first znode was then still the same.
"""

import asyncio
import shutil
import signal
import sys
import tempfile
import time
from contextlib import AsyncExitStack, closing, suppress
from pathlib import Path

from kazoo.client import KazooClient

from validation.calibration.measure_deleted_lock import JAVA, Contender
from validation.calibration.measure_etcd_lock import run_program

FIRST_PORT = 21491
OUTAGES_S = ("wipe", 5), ("crash", 5), ("crash", 15), ("pause", 20)


async def wait_until_serving(port: int) -> None:
    """Ask for the server's status until it has one. A session would raise the zxid."""
    while True:
        with suppress(OSError):
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            with closing(writer):
                writer.write(b"srvr")
                if b"Zxid" in await asyncio.wait_for(reader.read(), 1):
                    return
        await asyncio.sleep(0.1)


def find_first_znode(port: int) -> str:
    """Return the name of the leader's znode."""
    client = KazooClient(f"127.0.0.1:{port}")
    client.start()
    names: list[str] = client.get_children("/election")
    client.stop()
    return min(names, key=lambda name: name[-10:])


async def run_trial(classes: str, port: int, fault: str, outage_s: int) -> None:
    """Print one row."""
    async with AsyncExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        config = folder / "zoo.cfg"
        config.write_text(
            f"tickTime=2000\ndataDir={folder}/data\nadmin.enableServer=false\n"
            f"clientPortAddress=127.0.0.1\nclientPort={port}\n",
            encoding="utf-8",
        )
        zookeeper = *JAVA, "-cp", classes, "org.apache.zookeeper.server.ZooKeeperServerMain", str(config)
        latch = *JAVA, "-cp", classes, "Latch", f"127.0.0.1:{port}", "/election", "10"
        server = await stack.enter_async_context(run_program(*zookeeper))
        await wait_until_serving(port)
        contenders = [Contender(await stack.enter_async_context(run_program(*latch))) for _ in range(2)]
        await asyncio.sleep(20)  # until both have queued up
        first = await asyncio.to_thread(find_first_znode, port)

        fault_s = time.monotonic()
        server.send_signal(signal.SIGSTOP if fault == "pause" else signal.SIGKILL)
        await asyncio.sleep(outage_s)
        if fault == "wipe":
            shutil.rmtree(folder / "data")
        if fault == "pause":
            server.send_signal(signal.SIGCONT)
        else:
            await stack.enter_async_context(run_program(*zookeeper))
        await wait_until_serving(port)
        serving_s = time.monotonic() - fault_s
        await asyncio.sleep(20)  # until abandoned sessions have expired
        (led_s,) = (each.started_s - fault_s for each in contenders if each.leads and each.started_s)
        is_same = first == await asyncio.to_thread(find_first_znode, port)
        print(f"{fault},{outage_s},{serving_s:.2f},{led_s:.2f},{is_same}", flush=True)


async def main(trials: int, jars: Path) -> None:
    """Print the table of the trials."""
    print("fault,outage_s,serving_s,led_s,same_znode")
    with tempfile.TemporaryDirectory() as folder:
        classes, source = f"{folder}:{jars}/*", Path(__file__).with_name("Latch.java")
        async with run_program("javac", "-cp", classes, "-d", folder, str(source)) as compiler:
            await compiler.wait()
        for _ in range(trials):
            outages = enumerate(OUTAGES_S, FIRST_PORT)
            await asyncio.gather(*(run_trial(classes, port, *outage) for port, outage in outages))


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1]), Path(sys.argv[2])))
