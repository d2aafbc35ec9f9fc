"""Measures what the clients of real etcd and ZooKeeper do when an operator deletes their keys or znodes.

python -m validation.calibration.measure_deleted_lock TRIALS CURATOR_FOLDER > deleted_lock.csv

It needs Debian's etcd-server, etcd-client and zookeeper, JDK 25, and kazoo. The folder has the jars
curator-client, curator-framework and curator-recipes. In each trial three contenders queue up at one server,
and one of three things is deleted: the place of the `leader`, those of `all`, or that of the first `waiter`,
after which the leader goes away. A row has the seconds from the deletion until the old leader stopped and
until another started, each empty if that did not happen, and the number of leaders 15 s after the deletion.
"""

import asyncio
import json
import sys
import tempfile
import time
from asyncio.subprocess import Process
from base64 import b64encode
from collections.abc import Callable
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any, Protocol
from urllib.request import urlopen

from kazoo.client import KazooClient

from validation.calibration.measure_etcd_lock import run_program

ETCD, ZOOKEEPER_PORT = "127.0.0.1:21479", 21481
ZOOKEEPER = f"127.0.0.1:{ZOOKEEPER_PORT}"
SESSION_S, WATCH_S = 6, 15
JAVA = "java", "-Xmx64m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"
KAZOO_CONTENDER = f"""
import sys, threading
from kazoo.client import KazooClient

def lead():
    print("leading", flush=True)
    threading.Event().wait()

client = KazooClient("{ZOOKEEPER}", timeout={SESSION_S})
client.start()
client.Election(sys.argv[1]).run(lead)
"""


class Store(Protocol):
    """A server, as its operator sees it."""

    def list_queue(self, election: str) -> list[str]:
        """Return the keys or znodes of an election, the oldest first."""

    def delete(self, places: list[str]) -> None:
        """Delete some of them in one transaction."""


class Etcd:
    """etcd, through its JSON gateway, which answers sooner than etcdctl starts. Keys stay in base64."""

    def list_queue(self, election: str) -> list[str]:
        """Return the keys of an election, the oldest first."""
        key, end = (b64encode(f"{election}{last}".encode()).decode() for last in "/0")
        found = self._post("range", key=key, range_end=end, sort_target="CREATE", sort_order="ASCEND")
        return [each["key"] for each in found.get("kvs", ())]

    def delete(self, places: list[str]) -> None:
        """Delete keys in one transaction."""
        self._post("txn", success=[{"request_delete_range": {"key": key}} for key in places])

    def _post(self, method: str, **body: object) -> Any:
        with urlopen(f"http://{ETCD}/v3/kv/{method}", json.dumps(body).encode()) as response:
            return json.load(response)


class ZooKeeper:
    """ZooKeeper, through a session of its own."""

    def __init__(self) -> None:
        self._client = KazooClient(ZOOKEEPER)
        self._client.start(timeout=60)

    def list_queue(self, election: str) -> list[str]:
        """Return the znodes of an election, the oldest first."""
        names = self._client.get_children(election) if self._client.exists(election) else []
        return [f"{election}/{name}" for name in sorted(names, key=lambda name: name[-10:])]

    def delete(self, places: list[str]) -> None:
        """Delete znodes in one transaction."""
        with self._client.transaction() as transaction:
            for path in places:
                transaction.delete(path)


class Contender:
    """Notes when a process last began to lead, which any line but "stopped" says, and when it stopped."""

    def __init__(self, process: Process) -> None:
        self.process = process
        self.started_s: float | None = None
        self.stopped_s: float | None = None
        self.reader = asyncio.create_task(self._read())

    async def _read(self) -> None:
        assert self.process.stdout is not None
        async for line in self.process.stdout:
            if line.strip() == b"stopped":
                self.stopped_s = time.monotonic()
            elif not self.leads:
                self.started_s, self.stopped_s = time.monotonic(), None
        self.stopped_s = time.monotonic()

    @property
    def leads(self) -> bool:
        """Whether it considers itself the leader."""
        return self.started_s is not None and self.stopped_s is None


async def run_trial(store: Store, command: list[str], election: str, deleted: str) -> list[str]:
    """Return the measured values of one row."""
    async with AsyncExitStack() as stack:
        contenders: list[Contender] = []
        for _ in range(3):
            contenders.append(Contender(await stack.enter_async_context(run_program(*command))))
            while len(store.list_queue(election)) < len(contenders) or not contenders[0].leads:
                await asyncio.sleep(0.1)
        await asyncio.sleep(2)  # until the last has set its watch
        holder, *waiters = contenders
        queue = store.list_queue(election)
        deleted_s = time.monotonic()
        store.delete({"leader": queue[:1], "waiter": queue[1:2], "all": queue}[deleted])
        if deleted == "waiter":
            holder.process.kill()
            store.delete(queue[:1])  # as the end of its session would, which takes 60 s with `etcdctl elect`
        await asyncio.sleep(WATCH_S)
        started_s = min((each.started_s for each in waiters if each.started_s), default=None)
        times = [f"{at_s - deleted_s:.3f}" if at_s else "" for at_s in (holder.stopped_s, started_s)]
        return [*times, str(sum(each.leads for each in contenders))]


async def measure(client: str, store: Store, command: Callable[[str], list[str]], trials: int) -> None:
    """Print the rows of one client. `command` returns a contender's command line for an election."""
    for deleted in ("leader", "all", "waiter"):
        for number in range(trials):
            election = f"/{client}-{deleted}-{number}"
            values = await run_trial(store, command(election), election, deleted)
            print(client, deleted, *values, sep=",", flush=True)


async def main(trials: int, curator: Path) -> None:
    """Start the servers, and print the table of the trials."""
    print("client,deleted,holder_stopped_s,successor_started_s,leaders")
    with tempfile.TemporaryDirectory() as folder:
        classes = f"{folder}:{curator}/*:/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-nop.jar"
        source = Path(__file__).with_name("Latch.java")
        async with run_program("javac", "-cp", classes, "-d", folder, str(source)) as compiler:
            await compiler.wait()
        urls = f"--listen-client-urls=http://{ETCD}", f"--advertise-client-urls=http://{ETCD}"
        etcd_server = "etcd", f"--data-dir={folder}/etcd", "--listen-peer-urls=http://127.0.0.1:0", *urls
        config = Path(folder, "zoo.cfg")
        config.write_text(
            f"tickTime=2000\ndataDir={folder}/zookeeper\nadmin.enableServer=false\n"
            f"clientPortAddress=127.0.0.1\nclientPort={ZOOKEEPER_PORT}\n",
            encoding="utf-8",
        )
        java = *JAVA, "-cp", classes
        zookeeper_server = *java, "org.apache.zookeeper.server.ZooKeeperServerMain", str(config)
        async with run_program(*etcd_server), run_program(*zookeeper_server):
            await asyncio.sleep(10)  # until both serve
            etcd, zookeeper = Etcd(), ZooKeeper()
            # In its plain format, `elect` prints nothing if it wins after its key was deleted.
            etcdctl = "etcdctl", f"--endpoints={ETCD}", "--write-out=json"
            await asyncio.gather(
                measure(
                    "etcdctl-lock", etcd, lambda name: [*etcdctl, "lock", name, f"--ttl={SESSION_S}"], trials
                ),
                measure(
                    "kazoo", zookeeper, lambda name: [sys.executable, "-c", KAZOO_CONTENDER, name], trials
                ),
                measure(
                    "curator",
                    zookeeper,
                    lambda name: [*java, "Latch", ZOOKEEPER, name, str(SESSION_S)],
                    trials,
                ),
                measure("etcdctl-elect", etcd, lambda name: [*etcdctl, "elect", name, "value"], trials),
            )


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1]), Path(sys.argv[2])))
