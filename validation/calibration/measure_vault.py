"""Measures how real Vault servers with integrated storage replace the active one, and remove dead ones.

python -m validation.calibration.measure_vault FILE EXPERIMENT --trials 10

It needs `vault` (conda-forge). The servers listen on loopback. A row has the seconds from a fault to an event
in the servers' logs, and is blank if the event did not occur within `PATIENCE_S`.
"""

import argparse
import csv
import json
import random
import signal
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from datetime import datetime
from pathlib import Path
from typing import Any

COLUMNS = ("version", "experiment", "trial", "event", "seconds")
PATIENCE_S = 120
CLEANUP = {"cleanup_dead_servers": True, "dead_server_last_contact_threshold": "60s", "min_quorum": 3}
MESSAGES = {
    "elected": "entering leader state",
    "locked": "acquired lock, enabling active operation",
    "active": "post-unseal setup complete",
    "removed": "removing dead server from raft configuration",
}
Events = Iterator[tuple[str, float | None]]


class Servers:
    """An unsealed cluster in which all servers vote. They are numbered from 0."""

    def __init__(self, stack: ExitStack, count: int, port: int, folder: Path) -> None:
        self._stack, self._port, self._folder = stack, port, folder
        self._token = ""
        self.numbers = range(count)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        for number in self.numbers:
            self._start(number)
        secrets = self.call(0, "init", {"secret_shares": 1, "secret_threshold": 1})
        self._key, self._token = secrets["keys"][0], secrets["root_token"]
        self._unseal(0)
        self.active()
        for number in self.numbers[1:]:
            self.call(number, "storage/raft/join", {"leader_api_addr": self._address(0)})
            self._unseal(number)
        _wait_for(lambda: self.count_voters() == count)

    def _address(self, number: int) -> str:
        return f"http://127.0.0.1:{self._port + 2 * number}"

    def _start(self, number: int) -> None:
        data, port = self._folder / str(number), self._port + 2 * number
        data.mkdir(exist_ok=True)
        config = {
            "disable_mlock": True,
            "api_addr": self._address(number),
            "cluster_addr": f"https://127.0.0.1:{port + 1}",
            "storage": {"raft": {"path": str(data), "node_id": f"n{number}"}},
            "listener": {"tcp": {"address": f"127.0.0.1:{port}", "tls_disable": True}},
        }
        file = data.with_suffix(".json")
        file.write_text(json.dumps(config), encoding="utf-8")
        command = ["vault", "server", f"-config={file}", "-log-format=json", "-log-level=debug"]
        with data.with_suffix(".log").open("ab") as log:
            process = self.processes[number] = subprocess.Popen(command, stdout=log, stderr=log)
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)
        _wait_for(lambda: self.call(number, "seal-status"))

    def _unseal(self, number: int) -> None:
        self.call(number, "unseal", {"key": self._key})

    def restart(self, number: int) -> None:
        """Start and unseal a server that is exiting, with the data that it has had before."""
        self.processes[number].wait()
        self._start(number)
        self._unseal(number)

    def call(self, number: int, path: str, body: dict[str, object] | None = None) -> Any:
        """Return a server's answer to a request under /v1/sys/."""
        data = None if body is None else json.dumps(body).encode()
        url = f"{self._address(number)}/v1/sys/{path}"
        request = urllib.request.Request(url, data, {"X-Vault-Token": self._token})
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as reply:
            return json.loads(reply.read() or "null")

    def active(self) -> int:
        """Return the active server, as soon as there is one. Only that answers sys/health with 200."""
        for _ in range(2 * PATIENCE_S):
            for number in self.numbers:
                with suppress(OSError):
                    self.call(number, "health")
                    return number
            time.sleep(0.5)
        raise TimeoutError("no server is active")

    def standbys(self) -> list[int]:
        """Return the running servers that are not active."""
        active = self.active()
        return [number for number in self.numbers if number != active and not self.processes[number].poll()]

    def count_voters(self) -> int:
        """Return the number of voters according to the active server."""
        servers = self.call(self.active(), "storage/raft/configuration")["data"]["config"]["servers"]
        return sum(server["voter"] for server in servers)

    def seconds_until(self, event: str, since: float) -> float | None:
        """Return the time from the Unix time `since` to the first of these events that a server logs."""
        return seconds_until_logged(self._folder, MESSAGES[event], since)


def seconds_until_logged(folder: Path, message: str, since: float) -> float | None:
    """Wait for a message in the JSON logs of a folder, and return how long after `since` it was written."""

    def find() -> float | None:
        logs = (log.read_text(encoding="utf-8") for log in folder.glob("*.log"))
        lines = (line for log in logs for line in log.splitlines() if message in line)
        times = (datetime.fromisoformat(json.loads(line)["@timestamp"]).timestamp() for line in lines)
        return min((at - since for at in times if at > since), default=None)

    return _wait_for(find)


def _wait_for(find: Callable[[], float | None]) -> float | None:
    """Return the first true result of a function, or None after `PATIENCE_S`."""
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        with suppress(OSError):
            if found := find():
                return found
        time.sleep(0.5)
    return None


def _succession(servers: Servers, since: float) -> Events:
    for event in ("elected", "locked", "active"):
        yield event, servers.seconds_until(event, since)


def _signal_active(servers: Servers, sent: signal.Signals) -> Events:
    active, since = servers.active(), time.time()
    servers.processes[active].send_signal(sent)
    yield from _succession(servers, since)
    servers.processes[active].kill()
    servers.restart(active)


def crash(servers: Servers) -> Events:
    """The active server gets SIGKILL."""
    return _signal_active(servers, signal.SIGKILL)


def crash_after_restart(servers: Servers) -> Events:
    """A standby is restarted, and 3 s after it has been unsealed the active server gets SIGKILL."""
    time.sleep(15)  # the server that the previous trial restarted has tripled timeouts for up to 30 s
    standby = servers.standbys()[0]
    servers.processes[standby].terminate()
    servers.restart(standby)
    time.sleep(3)
    return crash(servers)


def stop(servers: Servers) -> Events:
    """The active server gets SIGTERM."""
    return _signal_active(servers, signal.SIGTERM)


def stop_with_mounts(servers: Servers) -> Events:
    """The active server gets SIGTERM, and its successor has 1,000 secrets engines to mount."""
    active = servers.active()
    for number in range(len(servers.call(active, "mounts")["data"]), 1000):
        servers.call(active, f"mounts/engine{number}", {"type": "kv", "options": {"version": "2"}})
    return stop(servers)


def pause(servers: Servers) -> Events:
    """The active server gets SIGSTOP."""
    return _signal_active(servers, signal.SIGSTOP)


def transfer(servers: Servers) -> Events:
    """The active server is told to step down, as by `vault operator step-down`."""
    active, since = servers.active(), time.time()
    servers.call(active, "step-down", {})
    return _succession(servers, since)


def two_transfers(servers: Servers) -> Events:
    """The active server steps down, and 4 s later its successor. The events are timed from the second."""
    servers.call(servers.active(), "step-down", {})
    time.sleep(4)
    return transfer(servers)


def _kill_standby(servers: Servers) -> tuple[int, float]:
    servers.call(servers.active(), "storage/raft/autopilot/configuration", CLEANUP)
    standby = servers.standbys()[0]
    servers.processes[standby].kill()
    servers.processes[standby].wait()
    return standby, time.time()


def one_by_one(servers: Servers) -> Events:
    """Of five servers, three standbys are killed, each some time after the one before has been removed."""
    for count in (1, 2, 3):
        time.sleep(10 * random.random())
        _, since = _kill_standby(servers)
        yield f"removed {count}", servers.seconds_until("removed", since)


def new_leader(servers: Servers) -> Events:
    """Of five servers a standby is killed, and 30 s later the active one steps down."""
    _, since = _kill_standby(servers)
    time.sleep(30)
    servers.call(servers.active(), "step-down", {})
    yield "removed", servers.seconds_until("removed", since)


def comeback(servers: Servers) -> Events:
    """Of five servers a standby is killed, and started again when it has been removed."""
    standby, since = _kill_standby(servers)
    yield "removed", servers.seconds_until("removed", since)
    since = time.time()
    with suppress(OSError):  # it may refuse to be unsealed
        servers.restart(standby)
    votes = _wait_for(lambda: servers.count_voters() == len(servers.numbers))
    yield "votes again", time.time() - since if votes else None


FAILOVERS = {
    each.__name__: each
    for each in (crash, crash_after_restart, stop, stop_with_mounts, pause, transfer, two_transfers)
}
REMOVALS = {each.__name__: each for each in (one_by_one, new_leader, comeback)}


def _run_trials(name: str, trials: int, port: int) -> Iterator[Events]:
    """Yield the events of each trial. Failovers share a cluster, and a removal needs a new one."""
    is_failover = name in FAILOVERS
    for _ in range(1 if is_failover else trials):
        with ExitStack() as stack:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            servers = Servers(stack, 3 if is_failover else 5, port, folder)
            for _ in range(trials if is_failover else 1):
                time.sleep(15 + 10 * random.random())  # the leader's retries reach a restarted server
                yield (FAILOVERS | REMOVALS)[name](servers)


def main() -> None:
    """Append trials to a table."""
    experiments = FAILOVERS | REMOVALS
    ask = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ask.add_argument("file", type=Path)
    about = " ".join(f"{name}: {each.__doc__}" for name, each in experiments.items())
    ask.add_argument("experiment", choices=experiments, help=about)
    ask.add_argument("--trials", type=int, default=10)
    ask.add_argument("--port", type=int, default=24800, help="the first of ten")
    asked = ask.parse_args()
    version = subprocess.check_output(["vault", "version"], text=True).split()[1].strip("v,")
    is_new = not asked.file.exists()
    with asked.file.open("a", buffering=1, encoding="utf-8", newline="") as file:
        table = csv.writer(file, lineterminator="\n")
        if is_new:
            table.writerow(COLUMNS)
        for number, events in enumerate(_run_trials(asked.experiment, asked.trials, asked.port), 1):
            for event, seconds in events:
                written = "" if seconds is None else f"{seconds:.3f}"
                table.writerow([version, asked.experiment, number, event, written])


if __name__ == "__main__":
    main()
