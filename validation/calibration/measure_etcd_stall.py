"""Measures what a hanging or slow disk of one member does to real etcd and its leases (etcd issue 15247).

python -m validation.calibration.measure_etcd_stall FILE leader-hangs --etcd PROGRAM --trials 5

It needs `strace`, which delays the member's fdatasync. Each trial is a new cluster of three members on this
machine. One lease is renewed through each member, by a client that never tries another. The table has a row
for each lease, with times in seconds since the disk became slow.

A release that has no package is built from a Go program that calls `etcdmain.Main(os.Args)` of the module
go.etcd.io/etcd/server/v3.
"""

import argparse
import csv
import json
import random
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

COLUMNS = ("version", "experiment", "trial", "new_leader_s", "through", "revoked_s", "last_confirmed_s")
MEMBERS = range(3)
TTL_S = 10
RENEWAL_INTERVAL_S = 2
AFTERWARDS_S = 5
"""How long the leases are watched after the disk has recovered."""
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
"""It is shared, because building it loads the certificates for TLS, which would delay each request."""


@dataclass(frozen=True)
class Experiment:
    """For `lasts_s`, each fdatasync of one member takes `fsync_s`, or hangs until the end if that is None."""

    of: str
    lasts_s: float
    fsync_s: float | None = None
    writes: bool = True


EXPERIMENTS = {
    "leader-hangs": Experiment("leader", 25),
    "leader-hangs-6s": Experiment("leader", 6),
    "leader-hangs-600ms": Experiment("leader", 0.6),
    "idle-leader-hangs": Experiment("leader", 15, writes=False),
    "follower-hangs": Experiment("follower", 15),
    "leader-is-slow": Experiment("leader", 15, fsync_s=0.7),
}


class Cluster:
    """Three members, which `stack` ends. `etcd` is the beginning of their command line."""

    def __init__(self, etcd: Sequence[str], port: int, stack: ExitStack) -> None:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        self._stack = stack
        self.ended = threading.Event()
        stack.callback(self.ended.set)
        self._urls = [f"http://127.0.0.1:{port + member}" for member in MEMBERS]
        peers = [f"http://127.0.0.1:{port + len(MEMBERS) + member}" for member in MEMBERS]
        initial = ",".join(f"m{member}={url}" for member, url in enumerate(peers))
        self.processes = []
        for member, (client, peer) in enumerate(zip(self._urls, peers, strict=True)):
            command = [
                *etcd, f"--name=m{member}", f"--data-dir={folder}/m{member}", f"--initial-cluster={initial}",
                f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
            ]  # fmt: skip
            self.processes.append(self.start(command))

    def start(self, command: list[str]) -> subprocess.Popen[bytes]:
        """Start a program that ends with the cluster."""
        process = self._stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL))
        self._stack.callback(process.kill)
        return process

    def post(self, member: int, path: str, body: dict[str, object], timeout_s: float = 3) -> dict[str, Any]:
        """Return a member's answer, which is empty if the request failed."""
        url = f"{self._urls[member]}/v3/{path}"
        with suppress(OSError), OPENER.open(url, json.dumps(body).encode(), timeout_s) as response:
            return dict(json.loads(response.readline()))
        return {}

    def find_leader(self) -> tuple[int, dict[str, Any]]:
        """Return the leader, and its status."""
        for member in MEMBERS:
            status = self.post(member, "maintenance/status", {})
            if status and status.get("leader") == status["header"]["member_id"]:
                return member, status
        raise TimeoutError("nobody leads")

    def slow_down(self, member: int, fsync_s: float) -> subprocess.Popen[bytes]:
        """Delay each fdatasync of a member until the returned process is terminated."""
        delay = f"inject=fdatasync:delay_enter={round(fsync_s * 1e6)}"
        pid = str(self.processes[member].pid)
        return self.start(["strace", "-fq", "-o/dev/null", "-p", pid, "-e", "trace=fdatasync", "-e", delay])


def renew(cluster: Cluster, member: int, confirmed_at: dict[int, float]) -> None:
    """Keep a lease alive through one member, and note when that was last confirmed."""
    time.sleep(random.random() * RENEWAL_INTERVAL_S)
    while not cluster.ended.is_set():
        if cluster.post(member, "lease/keepalive", {"ID": member + 1}).get("result", {}).get("TTL"):
            confirmed_at[member] = time.monotonic()
        time.sleep(RENEWAL_INTERVAL_S)


def write(cluster: Cluster, member: int) -> None:
    """Put a key several times a second."""
    while not cluster.ended.is_set():
        cluster.post(member, "kv/put", {"key": "YQ==", "value": "YQ=="}, timeout_s=0.2)
        time.sleep(0.1)


def run_trial(cluster: Cluster, experiment: Experiment) -> list[dict[str, object]]:
    """Return a row for each lease. The lease of a member has its number plus one."""
    confirmed_at: dict[int, float] = {}
    time.sleep(7)
    leader, status = cluster.find_leader()
    witness = (leader + 1) % len(MEMBERS)
    slow = leader if experiment.of == "leader" else (leader + 2) % len(MEMBERS)
    for member in MEMBERS:
        if not cluster.post(member, "lease/grant", {"ID": member + 1, "TTL": TTL_S}):
            raise TimeoutError("a lease was not granted")
        threading.Thread(target=renew, args=(cluster, member, confirmed_at), daemon=True).start()
    time.sleep(3)
    strace = cluster.slow_down(slow, experiment.fsync_s or experiment.lasts_s + 60)
    time.sleep(1)
    if cluster.find_leader()[1]["raftTerm"] != status["raftTerm"]:
        raise TimeoutError("the leader changed before the fault")

    began_at = time.monotonic()
    if experiment.writes:
        threading.Thread(target=write, args=(cluster, witness), daemon=True).start()
    threading.Timer(experiment.lasts_s, strace.terminate).start()
    new_leader_s = None
    revoked_s: dict[int, float] = {}
    while (elapsed_s := round(time.monotonic() - began_at, 1)) < experiment.lasts_s + AFTERWARDS_S:
        known_leader = cluster.post(witness, "maintenance/status", {}).get("leader")
        if new_leader_s is None and known_leader not in (None, status["leader"]):
            new_leader_s = elapsed_s
        if answer := cluster.post(witness, "lease/leases", {}):
            for member in set(MEMBERS) - {int(lease["ID"]) - 1 for lease in answer.get("leases", [])}:
                revoked_s.setdefault(member, elapsed_s)
        time.sleep(0.1)
    return [
        {
            "version": status["version"],
            "new_leader_s": new_leader_s,
            "through": "slow member" if member == slow else "other member",
            "revoked_s": revoked_s.get(member),
            "last_confirmed_s": round(confirmed_at[member] - began_at, 1),
        }
        for member in MEMBERS
    ]


def measure(asked: argparse.Namespace) -> Iterator[dict[str, object]]:
    """Yield the rows of all trials."""
    for trial in range(asked.trials):
        with ExitStack() as stack:
            cluster = Cluster([asked.etcd], asked.port, stack)
            try:
                for row in run_trial(cluster, EXPERIMENTS[asked.experiment]):
                    yield {"experiment": asked.experiment, "trial": trial, **row}
            except TimeoutError as error:
                print(f"trial {trial}: left out, since {error}", file=sys.stderr)


def main() -> None:
    """Append trials to a table."""
    ask = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ask.add_argument("file", type=Path)
    ask.add_argument("experiment", choices=EXPERIMENTS)
    ask.add_argument("--etcd", default="etcd", help="the program")
    ask.add_argument("--trials", type=int, default=5)
    ask.add_argument("--port", type=int, default=21100, help="the first of six")
    asked = ask.parse_args()
    is_new = not asked.file.exists()
    with asked.file.open("a", encoding="utf-8", newline="") as file:
        table = csv.DictWriter(file, COLUMNS, lineterminator="\n")
        if is_new:
            table.writeheader()
        for row in measure(asked):
            table.writerow(row)
            file.flush()


if __name__ == "__main__":
    main()
