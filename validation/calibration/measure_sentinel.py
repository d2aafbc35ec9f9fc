"""Measures failovers and lost writes of real Redis Sentinel, and appends them to a table like sentinel.csv.

python -m validation.calibration.measure_sentinel FILE --fault partition --for 40 quorum=3

It needs root, `redis-server`, `unshare`, `ip` and `iptables`. Each trial is a new deployment in a network
namespace of its own, in which every process has its own address. One client writes to the first master ten
times per second, for as long as that master accepts writes. The servers' logs give the times of the failover.

On a busy machine, run it under `chrt -r 5` and with TMPDIR=/dev/shm, or the trials measure that load.
"""

import argparse
import csv
import random
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import datetime
from pathlib import Path

COLUMNS = (
    "system", "version", "experiment", "members", "fault", "settings", "trial",
    "detect_ms", "leader_ms", "switch_ms", "old_leader_step_down_ms", "campaigns",
    "lost_writes", "lost_period_ms",
)  # fmt: skip
FAULTS = {
    "kill": "SIGKILL of the master, which stays down",
    "stop": "SIGTERM of the master, which stays down",
    "restart": "SIGKILL of the master, which is started again",
    "pause": "SIGSTOP of the master",
    "partition": "the master and the client are cut off",
    "partition-with-sentinel": "the master, one sentinel and the client are cut off",
}
DEFAULTS = {
    "sentinels": 3, "replicas": 2, "quorum": 2, "down_after_milliseconds": 30_000,
    "failover_timeout": 180_000, "parallel_syncs": 1, "min_replicas_to_write": 0, "min_replicas_max_lag": 10,
}  # fmt: skip
"""The settings, in the units of the configuration files."""
MASTER, CLIENT = "10.0.1.1", "10.0.3.1"
STALL_S = 0.5
"""A trial in which this process was paused for this long is invalid."""
LINE = re.compile(r"^\d+:\w (\d+ \w+ \d+ [\d:.]+) . (.*)$", re.MULTILINE)


class Deployment:
    """A master, its replicas and the sentinels."""

    def __init__(self, folder: Path, settings: dict[str, int]) -> None:
        self.folder, self.settings = folder, settings
        self.servers = [f"10.0.1.{number + 1}" for number in range(settings["replicas"] + 1)]
        self.sentinels = [f"10.0.2.{number + 1}" for number in range(settings["sentinels"])]
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def configure(self, address: str) -> None:
        """Write the configuration file of a process."""
        settings = self.settings
        (self.folder / address).mkdir()
        lines = [f"bind {address}", f"bind-source-addr {address}", "port 6379", "protected-mode no"]
        lines += [f"dir {self.folder / address}", "logfile log"]
        if address in self.sentinels:
            lines.append(f"sentinel monitor m {MASTER} 6379 {settings['quorum']}")
            names: tuple[str, ...] = "down_after_milliseconds", "failover_timeout", "parallel_syncs"
            lines += [f"sentinel {name.replace('_', '-')} m {settings[name]}" for name in names]
        else:
            names = "min_replicas_to_write", "min_replicas_max_lag"
            lines += [f"{name.replace('_', '-')} {settings[name]}" for name in names]
            lines += [f"replicaof {MASTER} 6379"] * (address != MASTER)
        (self.folder / address / "conf").write_text("\n".join(lines) + "\n", "utf-8")

    def start(self, address: str) -> None:
        """Start a process with its configuration file."""
        mode = ["--sentinel"] * (address in self.sentinels)
        self.processes[address] = subprocess.Popen(["redis-server", self.folder / address / "conf", *mode])

    def logged(self, addresses: list[str], text: str) -> list[tuple[float, str]]:
        """Return when which of these processes logged a line with this text, in order."""
        return sorted(
            (datetime.strptime(at, "%d %b %Y %H:%M:%S.%f").timestamp(), address)
            for address in addresses
            for at, line in LINE.findall((self.folder / address / "log").read_text("utf-8"))
            if text in line
        )


class Writer(threading.Thread):
    """Appends 0, 1, 2 and so on to a list on the first master, and notes when each was confirmed."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.confirmed: dict[int, float] = {}
        self.ended = False

    def run(self) -> None:
        number = 0
        while not self.ended:
            with suppress(OSError), socket.create_connection((MASTER, 6379), 1, (CLIENT, 0)) as connection:
                while not self.ended:
                    number += 1
                    connection.sendall(b"RPUSH writes %d\r\n" % number)
                    if connection.recv(1000).startswith(b":"):
                        self.confirmed[number] = time.time()
                    time.sleep(0.1 - time.time() % 0.1)
            time.sleep(0.1)


def wait(seconds: float) -> None:
    """Sleep, and raise TimeoutError if this machine stalls meanwhile."""
    ends = time.monotonic() + seconds
    while (before := time.monotonic()) < ends:
        time.sleep(min(0.25, ends - before))
        if time.monotonic() - before > 0.25 + STALL_S:
            raise TimeoutError("this machine was paused")


def inject(deployment: Deployment, fault: str, seconds: float) -> None:
    """Inject a fault, and undo it after this time unless it is permanent."""
    master = deployment.processes[MASTER]
    if fault.startswith("partition"):
        inside = [MASTER, CLIENT, *deployment.sentinels[: fault != "partition"]]
        outside = [each for each in deployment.processes if each not in inside]
        # Packets are dropped on arrival, because a sender is told about those that it may not send.
        sides = ",".join(inside), ",".join(outside)
        rules = "".join(f"-A INPUT -s {one} -d {other} -j DROP\n" for one, other in (sides, sides[::-1]))
        subprocess.run(["iptables-restore"], input=f"*filter\n{rules}COMMIT\n", text=True, check=True)
        wait(seconds)
        subprocess.run(["iptables", "-F"], check=True)
        return
    master.send_signal({"pause": signal.SIGSTOP, "stop": signal.SIGTERM}.get(fault, signal.SIGKILL))
    wait(seconds)
    if fault == "pause":
        master.send_signal(signal.SIGCONT)
    elif fault == "restart":
        deployment.start(MASTER)


def trial(deployment: Deployment, fault: str, seconds: float) -> list[object]:
    """Run one trial in the present network namespace, and return the columns from `detect_ms` on."""
    servers, sentinels = deployment.servers, deployment.sentinels
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for address in (*servers, *sentinels, CLIENT):
        subprocess.run(["ip", "address", "add", address, "dev", "lo"], check=True)
    for address in (*servers, *sentinels):
        deployment.configure(address)
        deployment.start(address)
        wait(7 if address == servers[-1] else random.random())  # the first synchronisation takes 5 s
    writer = Writer()
    writer.start()
    wait(random.uniform(5, 15))  # any phase of the sentinels' INFO period
    began = time.time()
    inject(deployment, fault, seconds)
    returns = fault not in ("kill", "stop")
    detected = began + deployment.settings["down_after_milliseconds"] / 1000
    wait(max(30 if returns else 0, detected + 8 - time.time()))
    writer.ended = True
    wait(0.3)

    promotions = deployment.logged(servers, "MASTER MODE enabled")
    final = promotions[-1][1] if promotions else MASTER
    kept = subprocess.run(["redis-cli", "-h", final, "LRANGE", "writes", "0", "-1"], capture_output=True)
    present = set(map(int, kept.stdout.split()))
    lost = [at for number, at in writer.confirmed.items() if number not in present]
    events = (
        deployment.logged(sentinels, "+odown"),
        promotions,
        deployment.logged(sentinels, "+switch-master"),
        deployment.logged([MASTER], "REPLICAOF"),
    )
    times = [round((found[0][0] - began) * 1000) if found else "" for found in events]
    campaigns = len(deployment.logged(sentinels, "+try-failover"))
    period = round((lost[-1] - lost[0]) * 1000) if lost else 0
    return [*times, campaigns, len(lost), period] if promotions or returns else [*times, campaigns, "", ""]


def main() -> None:
    """Run the trials, each in a child process with its own network namespace."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("settings", nargs="*", help=f"NAME=NUMBER, of: {', '.join(DEFAULTS)}")
    parser.add_argument(
        "--fault", choices=FAULTS, default="kill", help="\n".join(map(": ".join, FAULTS.items()))
    )
    parser.add_argument("--for", dest="seconds", type=float, default=0, help="the fault's length in seconds")
    parser.add_argument("--experiment", default="failover")
    parser.add_argument("--trials", type=int, default=9)
    parser.add_argument("--at-once", type=int, default=3)
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    asked = parser.parse_intermixed_args()
    given = {name: int(value) for name, _, value in (each.partition("=") for each in asked.settings)}
    if unknown := given.keys() - DEFAULTS.keys():
        parser.error(f"unknown setting {min(unknown)}")
    settings = DEFAULTS | given
    if asked.inside:
        with tempfile.TemporaryDirectory() as folder:
            deployment = Deployment(Path(folder), settings)
            try:
                print(*trial(deployment, asked.fault, asked.seconds), sep=",")
            finally:
                for process in deployment.processes.values():
                    process.kill()
                    process.wait()
        return

    version = subprocess.check_output(["redis-server", "--version"], text=True).split()[2].removeprefix("v=")
    fault = asked.fault + (f" for {asked.seconds:g}s" if asked.seconds else "")
    group = [
        "redis-sentinel",
        version,
        asked.experiment,
        settings["sentinels"],
        fault,
        " ".join(asked.settings),
    ]
    command = ["unshare", "--net", sys.executable, "-P", __file__, "--inside", *sys.argv[1:]]

    def run(_: int) -> str:
        return subprocess.run(command, stdout=subprocess.PIPE, text=True).stdout.strip()

    with ThreadPoolExecutor(asked.at_once) as pool, asked.file.open("a", newline="", buffering=1) as file:
        table = csv.writer(file, lineterminator="\n")
        if not file.tell():
            table.writerow(COLUMNS)
        for number, row in enumerate(filter(None, pool.map(run, range(asked.trials)))):
            table.writerow([*group, number, *row.split(",")])


if __name__ == "__main__":
    main()
