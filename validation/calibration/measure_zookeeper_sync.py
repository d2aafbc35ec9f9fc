"""Measures whether slow disks make three ZooKeeper servers hold an election.

python -m validation.calibration.measure_zookeeper_sync TRIALS JAR_FOLDER ARRIVAL MILLISECONDS...

It needs GCC 16, JDK 25 and kazoo. The folder has the jars of ZooKeeper and its dependencies, and those of
metrics-core and snappy-java. The tick is 2 s, `syncLimit` is 2 and `initLimit` is 5. A row is one trial with
a new ensemble, in which each sync of every server takes `sync_ms` for 20 s, while a client writes twice a
second. The arrival of those writes is "steady" or "poisson". `dropped` counts the followers that a leader
disconnected with the message "transaction timeout". `zookeeper_sync.csv` has the trials of ZooKeeper 3.9.7.
"""

import logging
import os
import random
import socket
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path

from kazoo.client import KazooClient

from validation.calibration.measure_deleted_lock import JAVA

FIRST_PORT = 21700
SLOW_S = 20
WRITE_INTERVAL_S = 0.5
AFTERWARDS_S = 6
"""How long the ensemble is watched after its disks have recovered."""


def start_servers(folder: Path, ports: range, jars: Path, shim: Path, stack: ExitStack) -> None:
    """Start a server for each client port. `stack` ends them."""
    peers = "".join(f"server.{n}=127.0.0.1:{port + 1}:{port + 2}\n" for n, port in enumerate(ports, 1))
    environment = os.environ | {"LD_PRELOAD": str(shim), "SLOW_FILE": str(folder / "slow")}
    for number, port in enumerate(ports, 1):
        data = folder / str(number)
        data.mkdir()
        (data / "myid").write_text(str(number), encoding="utf-8")
        (data / "zoo.cfg").write_text(
            f"tickTime=2000\ninitLimit=5\nsyncLimit=2\ndataDir={data}\nadmin.enableServer=false\n"
            f"clientPortAddress=127.0.0.1\nclientPort={port}\n{peers}",
            encoding="utf-8",
        )
        log = stack.enter_context((folder / f"{number}.log").open("wb"))
        main_class = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        command = [*JAVA, "-cp", f"{jars}/*", main_class, str(data / "zoo.cfg")]
        server = stack.enter_context(subprocess.Popen(command, env=environment, stdout=log, stderr=log))
        stack.callback(server.kill)


def read_epoch(ports: range) -> int:
    """Wait until a server leads, and return its epoch."""
    for _ in range(240):
        for port in ports:
            with suppress(OSError), socket.create_connection(("127.0.0.1", port), 3) as connection:
                connection.sendall(b"srvr")
                status = connection.makefile(encoding="utf-8").read()
                if "Mode: leader" in status:
                    return int(status.split("Zxid: ")[1].split()[0], 16) >> 32
        time.sleep(1)
    raise TimeoutError("no server leads")


def run_trial(jars: Path, shim: Path, first_port: int, arrival: str, sync_ms: int) -> tuple[bool, int]:
    """Return whether there was an election, and how many followers were dropped."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        ports = range(first_port, first_port + 9, 3)
        start_servers(folder, ports, jars, shim, stack)
        read_epoch(ports)
        client = KazooClient(",".join(f"127.0.0.1:{port}" for port in ports), timeout=40)
        client.start(60)
        stack.callback(client.stop)
        client.ensure_path("/x")
        time.sleep(random.uniform(3, 5))  # so that the trials begin at different times within a tick
        epoch = read_epoch(ports)

        (folder / "slow").write_text(str(sync_ms), encoding="utf-8")
        end_s = time.monotonic() + SLOW_S
        while (left_s := end_s - time.monotonic()) > 0:
            client.set_async("/x", b"1")
            gap_s = WRITE_INTERVAL_S if arrival == "steady" else random.expovariate(1 / WRITE_INTERVAL_S)
            time.sleep(min(gap_s, left_s))
        (folder / "slow").write_text("0", encoding="utf-8")
        time.sleep(AFTERWARDS_S)
        logs = [log.read_text("utf-8") for log in folder.glob("*.log")]
        return read_epoch(ports) != epoch, sum(log.count("transaction timeout") for log in logs)


def main(trials: int, jars: Path, arrival: str, syncs_ms: list[int]) -> None:
    """Print the table of the trials. The ensembles of different `syncs_ms` run side by side."""
    logging.disable(logging.CRITICAL)  # kazoo reports every lost connection
    print("arrival,sync_ms,trial,election,dropped")
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(2) as pool:
        shim = Path(folder) / "slow_sync.so"
        source = Path(__file__).with_name("slow_sync.c")
        subprocess.run(["gcc", "-std=c23", "-shared", "-fPIC", "-o", str(shim), str(source)], check=True)
        for trial in range(trials):
            outcomes = {
                sync_ms: pool.submit(run_trial, jars, shim, FIRST_PORT + 10 * index, arrival, sync_ms)
                for index, sync_ms in enumerate(syncs_ms)
            }
            for sync_ms, outcome in outcomes.items():
                has_elected, dropped = outcome.result()
                print(f"{arrival},{sync_ms},{trial},{int(has_elected)},{dropped}", flush=True)


if __name__ == "__main__":
    main(int(sys.argv[1]), Path(sys.argv[2]), sys.argv[3], [int(each) for each in sys.argv[4:]])
