"""Measures what becomes of real etcd when members restart with an empty data directory.

python -m validation.calibration.measure_etcd_wipe TRIALS [ETCD] > FILE

It needs `etcd` (Debian: etcd-server). Each trial is a new cluster of three, which stores a key. The wiped
members keep their flags, apart from `--initial-cluster-state`. One that exits is restarted a few times.
"""

import csv
import json
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from contextlib import suppress
from pathlib import Path
from typing import Any

PORT = 21500
MEMBERS = range(3)
EXPERIMENTS = {
    "a follower": (("follower",), (), 1),
    "the leader": (("leader",), (), 5),
    "both followers": (("follower", "other"), (), 1),
    "the leader and a follower": (("leader", "follower"), (), 5),
    "all": (("leader", "follower", "other"), (), 1),
    "two while the third is down": (("leader", "follower"), ("other",), 1),
}
"""The members that are wiped, those that are killed for good, and the seconds until the restart."""
RESTARTS = 4
OBSERVED_S = 45
"""A starting member waits for up to 10 s for each peer that is starting too, and does so several times."""
EXITS = {
    "has already been bootstrapped": "already bootstrapped",
    "cannot fetch cluster info": "no cluster info",
    "is out of range": "commit out of range",
}
KEY = {"key": "YQ=="}


def post(member: int, path: str, body: dict[str, str]) -> Any:
    """Return a member's answer, or an empty mapping if there is none."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    url = f"http://127.0.0.1:{PORT + 10 + member}/v3/{path}"
    with suppress(OSError):
        return json.load(opener.open(url, json.dumps(body).encode(), timeout=2))
    return {}


def start(etcd: str, folder: Path, member: int, state: str) -> subprocess.Popen[bytes]:
    """Start a member, which appends to its log."""
    peer, client = (f"http://127.0.0.1:{port + member}" for port in (PORT, PORT + 10))
    initial = ",".join(f"m{each}=http://127.0.0.1:{PORT + each}" for each in MEMBERS)
    command = [
        etcd, f"--name=m{member}", f"--data-dir={folder}/m{member}", f"--initial-cluster={initial}",
        f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
        f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
        f"--initial-cluster-state={state}",
    ]  # fmt: skip
    with (folder / f"m{member}.log").open("ab") as log:
        return subprocess.Popen(command, stdout=log, stderr=log)


def find_roles() -> dict[str, int]:
    """Wait until all members serve and have the key, and return which is which."""
    for member in MEMBERS:
        while not post(member, "kv/put", KEY):
            time.sleep(0.2)
    time.sleep(1)
    statuses = [post(member, "maintenance/status", {}) for member in MEMBERS]
    leader = [status["header"]["member_id"] for status in statuses].index(statuses[0]["leader"])
    return {"leader": leader, "follower": (leader + 1) % 3, "other": (leader + 2) % 3}


def run_trial(etcd: str, folder: Path, experiment: str, state: str) -> list[object]:
    """Return why wiped members exited, how many of them serve in the end, and whether anybody has the key."""
    processes = [start(etcd, folder, member, "new") for member in MEMBERS]
    try:
        roles = find_roles()
        wiped_roles, killed_roles, down_s = EXPERIMENTS[experiment]
        wiped = [roles[role] for role in wiped_roles]
        for role in (*wiped_roles, *killed_roles):
            processes[roles[role]].kill()
        time.sleep(down_s)
        for member in wiped:
            shutil.rmtree(folder / f"m{member}")
        restarts = dict.fromkeys(wiped, RESTARTS)
        deadline_s, unsettled = time.monotonic() + OBSERVED_S, set(wiped)
        while unsettled and time.monotonic() < deadline_s:
            for member in sorted(unsettled):
                has_exited = processes[member].poll() is not None
                if has_exited and restarts[member]:
                    restarts[member] -= 1
                    processes[member] = start(etcd, folder, member, state)
                elif has_exited or post(member, "kv/range", KEY):
                    unsettled.remove(member)
            time.sleep(0.1)
        answers = [post(member, "kv/range", KEY) for member in MEMBERS]
    finally:
        for process in processes:
            process.kill()
            process.wait()
    logs = "".join((folder / f"m{member}.log").read_text("utf-8") for member in wiped)
    exits = " and ".join(reason for phrase, reason in EXITS.items() if phrase in logs)
    rejoined = sum(bool(answers[member]) for member in wiped)
    return [exits, rejoined, any(answers), any("kvs" in answer for answer in answers)]


def main() -> None:
    """Print a table with a row for each trial."""
    trials, etcd = int(sys.argv[1]), sys.argv[2] if len(sys.argv) > 2 else "etcd"
    version = subprocess.run([etcd, "--version"], capture_output=True, text=True, check=True).stdout.split()[
        2
    ]
    table = csv.writer(sys.stdout, lineterminator="\n")
    table.writerow(("version", "wiped", "initial_cluster_state", "exits", "rejoined", "serves", "has_data"))
    for _ in range(trials):
        for experiment in EXPERIMENTS:
            for state in ("new", "existing"):
                with tempfile.TemporaryDirectory() as folder:
                    row = run_trial(etcd, Path(folder), experiment, state)
                table.writerow((version, experiment, state, *row))
                sys.stdout.flush()


if __name__ == "__main__":
    main()
