"""Measures how long a new leader of real Nomad takes from its election until it serves.

python -m validation.calibration.measure_nomad FILE EXPERIMENT --trials 20

It needs root, `ip` and `nomad` (conda-forge). Three servers without clients or jobs run in a network
namespace of their own. A row has the seconds from the fault until a server logs its election, and until a
consistent read succeeds. In `crash` the leader gets SIGKILL, and in `transfer` it is told to hand over.
"""

import argparse
import json
import random
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

from validation.calibration.measure_vault import MESSAGES, PATIENCE_S, seconds_until_logged
from validation.calibration.measuring import append_rows, isolate_network

PORTS = (4600, 4610, 4620)
"""A server is known by its HTTP port. The next two ports are those of its RPC and its gossip."""
READ_TIMEOUT_S = 0.05
"""A server that is not ready holds a request, and looks again after up to 0.3 s. A new request is quicker."""


def start(stack: ExitStack, folder: Path, port: int) -> subprocess.Popen[bytes]:
    """Start a server, with the data that it has had before."""
    ports = {"http": port, "rpc": port + 1, "serf": port + 2}
    join = {"retry_join": [f"127.0.0.1:{other + 2}" for other in PORTS], "retry_interval": "1s"}
    config = {
        "name": f"n{port}",
        "data_dir": str(folder / str(port)),
        "bind_addr": "127.0.0.1",
        "disable_update_check": True,
        "log_json": True,
        "ports": ports,
        "advertise": {name: f"127.0.0.1:{number}" for name, number in ports.items()},
        "consul": {"auto_advertise": False, "server_auto_join": False, "client_auto_join": False},
        "server": {"enabled": True, "bootstrap_expect": len(PORTS), "server_join": join},
    }
    file = folder / f"{port}.json"
    file.write_text(json.dumps(config), encoding="utf-8")
    with file.with_suffix(".log").open("ab") as log:
        command = ["nomad", "agent", f"-config={file}"]
        process = stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log))
    stack.callback(process.kill)
    return process


def call(port: int, path: str, method: str = "GET", timeout_s: float = 5) -> Any:
    """Return a server's answer, or None if the request failed."""
    request = urllib.request.Request(f"http://127.0.0.1:{port}/v1/{path}", method=method)
    with suppress(OSError), urllib.request.urlopen(request, timeout=timeout_s) as reply:
        return json.load(reply)
    return None


def find_leader() -> int:
    """Wait until all servers are healthy voters, and return the leader."""
    for _ in range(PATIENCE_S):
        health = call(PORTS[0], "operator/autopilot/health")
        if health and health["FailureTolerance"] == 1:
            (leader,) = (server for server in health["Servers"] if server["Leader"])
            return int(leader["Address"].rpartition(":")[2]) - 1
        time.sleep(1)
    raise TimeoutError("the servers are not healthy")


def wait_until_served(port: int) -> None:
    """Repeat a consistent read until it succeeds."""
    deadline = time.monotonic() + PATIENCE_S
    while not call(port, "namespaces", timeout_s=READ_TIMEOUT_S):
        if time.monotonic() > deadline:
            raise TimeoutError("no server serves")
        time.sleep(0.01)


def measure(experiment: str, trials: int) -> Iterator[dict[str, object]]:
    """Yield a row for each trial. The trials share a cluster."""
    version = subprocess.check_output(["nomad", "version"], text=True).split()[1].lstrip("v")
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        processes = {port: start(stack, folder, port) for port in PORTS}
        for trial in range(1, trials + 1):
            time.sleep(5 + 2 * random.random())
            leader = find_leader()
            follower = random.choice([port for port in PORTS if port != leader])
            since = time.time()
            if experiment == "crash":
                processes[leader].kill()
                processes[leader].wait()
            else:
                call(leader, f"operator/raft/transfer-leadership?address=127.0.0.1:{follower + 1}", "PUT")
            wait_until_served(follower)
            served_s = time.time() - since
            elected_s = seconds_until_logged(folder, MESSAGES["elected"], since)
            times = {"elected_s": f"{elected_s:.3f}", "served_s": f"{served_s:.3f}"}
            yield {"version": version, "experiment": experiment, "trial": trial, **times}
            if experiment == "crash":
                processes[leader] = start(stack, folder, leader)


def main() -> None:
    """Append trials to a table."""
    ask = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ask.add_argument("file", type=Path)
    ask.add_argument("experiment", choices=("crash", "transfer"))
    ask.add_argument("--trials", type=int, default=20)
    asked = ask.parse_args()
    isolate_network()
    append_rows(asked.file, measure(asked.experiment, asked.trials))


if __name__ == "__main__":
    main()
