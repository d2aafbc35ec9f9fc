"""Measures how long a real Consul session lock takes to pass to the next contender.

python -m validation.calibration.measure_consul_lock FILE --client vault --ttl 10 --lock-delay 1 --fault kill

It needs root, `consul` (conda-forge), `iptables`, and Go for `--client vault`. Each trial is a new cluster in
a network namespace of its own: the servers, and two machines that each have a client agent and a contender.
"""

import argparse
import csv
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

COLUMNS = ("version", "client", "ttl_s", "lock_delay_s", "servers", "fault", "failover_ms", "step_down_ms")
FAULTS = {
    "kill": "SIGKILL to the holder",
    "term": "SIGTERM to the holder",
    "pause": "SIGSTOP to the holder",
    "machine": "the holder and its agent die, and their machine answers nothing",
    "partition": "the holder's machine is cut off",
    "kill-then-server": "SIGKILL to the holder, and 10 s later to the leader of the servers",
    "server": "SIGKILL to the leader of the servers",
    "quorum": "SIGKILL to all servers but the leader",
}
API = "github.com/hashicorp/consul/api/v2@v2.0.0"
GROUP = 60000
"""Plus its number, the group ID of an agent. iptables recognises the agent's outgoing connections by it."""


class Cluster:
    """The processes of one trial. Agents 1 and 2 are the clients, and the servers follow."""

    def __init__(self, stack: ExitStack, asked: argparse.Namespace) -> None:
        self.stack, self.asked = stack, asked
        self.folder = stack.enter_context(tempfile.TemporaryDirectory())
        self.said: dict[tuple[int, str], float] = {}  # when each contender last printed each line
        self.servers = range(3, 3 + asked.servers)
        self.agents = {number: self._agent(number) for number in (*self.servers, 1, 2)}

    def _start(self, command: list[str], **options: Any) -> subprocess.Popen[str]:
        process = subprocess.Popen(command, text=True, start_new_session=True, **options)
        self.stack.callback(process.wait)
        self.stack.callback(send, process, signal.SIGKILL)
        return process

    def _agent(self, number: int) -> subprocess.Popen[str]:
        command = [
            "consul", "agent", f"-node=m{number}", f"-data-dir={self.folder}/{number}",
            f"-bind=127.0.1.{number}", f"-http-port={8500 + number}", "-dns-port=-1",
            "-retry-join=127.0.1.3", "-retry-interval=1s", "-hcl=disable_update_check=true",
        ]  # fmt: skip
        if number in self.servers:
            command += ["-server", f"-bootstrap-expect={len(self.servers)}"]
        time.sleep(random.random())  # an agent probes the others once a second from its start on
        return self._start(
            command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, group=GROUP + number
        )

    def get(self, number: int, path: str) -> Any:
        """Return an agent's answer, as soon as it has one that is not empty."""
        for _ in range(120):
            url = f"http://127.0.0.1:{8500 + number}/v1/{path}"
            with suppress(OSError), urllib.request.urlopen(url) as reply:
                if answer := json.load(reply):
                    return answer
            time.sleep(0.5)
        raise TimeoutError(path)

    def contend(self, number: int) -> subprocess.Popen[str]:
        """Start a contender, once its agent is registered as healthy."""
        self.get(number, f"health/node/m{number}")
        asked = self.asked
        command = ["consul", "lock", "-verbose", "-shell=false", "job", "sleep", "1000"]
        if asked.client == "vault":
            command = [asked.program, f"-ttl={asked.ttl}s", f"-lock-delay={asked.lock_delay}s"]
        environment = {**os.environ, "CONSUL_HTTP_ADDR": f"127.0.0.1:{8500 + number}"}
        process = self._start(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=environment)

        def listen() -> None:
            for line in process.stdout or ():
                self.said[number, line.split(",")[0].strip()] = time.monotonic()

        threading.Thread(target=listen, daemon=True).start()
        return process

    def wait_for(self, number: int, line: str, until: float) -> float | None:
        """Return when a contender printed a line, or None if it does not in time."""
        while (number, line) not in self.said and time.monotonic() < until:
            time.sleep(0.2)
        return self.said.get((number, line))

    def leader(self) -> int:
        """Return the number of the servers' leader."""
        return int(self.get(2, "status/leader").split(":")[0].split(".")[-1])


def send(process: subprocess.Popen[str], number: int) -> None:
    """Send a signal to a process and its children."""
    with suppress(ProcessLookupError):
        os.killpg(process.pid, number)


def cut_off_first_machine() -> None:
    """Drop all packets between agent 1 and the other agents.

    They are dropped on arrival, because an agent that gets an error from sending a probe suspects nobody.
    """
    for rule in (
        f"OUTPUT -d 127.0.1.0/24 -m owner --gid-owner {GROUP + 1} -j MARK --set-mark 1",
        "INPUT -m mark --mark 1 -j DROP",
        "INPUT -s 127.0.1.1 -j DROP",
        "INPUT -d 127.0.1.1 -j DROP",
    ):
        subprocess.run(["iptables", "-A", *rule.split()], check=True)


def trial(asked: argparse.Namespace) -> list[str]:
    """Return the milliseconds from the fault to the next holder and to the old one's step-down, or blanks."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    fault = asked.fault
    with ExitStack() as stack:
        cluster = Cluster(stack, asked)
        holder = cluster.contend(1)
        if cluster.wait_for(1, "Starting handler", time.monotonic() + 30) is None:
            raise TimeoutError("nobody holds the lock")
        cluster.contend(2)
        # A uniform phase of the renewals, and of the agent's keep-alive where that matters.
        time.sleep(2 + random.random() * (30 if fault == "partition" else asked.ttl / 2))
        leader = cluster.leader()
        hit_at = time.monotonic()
        if fault in ("machine", "partition"):
            cut_off_first_machine()
        if fault in ("kill", "machine", "kill-then-server"):
            send(holder, signal.SIGKILL)
        if fault in ("term", "pause"):
            holder.send_signal(signal.SIGTERM if fault == "term" else signal.SIGSTOP)
        if fault == "kill-then-server":
            time.sleep(10)
        others = [number for number in cluster.servers if number != leader]
        dying = {"machine": [1], "server": [leader], "kill-then-server": [leader], "quorum": others}
        for number in dying.get(fault, ()):
            send(cluster.agents[number], signal.SIGKILL)
        until = hit_at + (50 if fault == "server" else 120 + 2 * asked.ttl)
        led_at = None if fault == "quorum" else cluster.wait_for(2, "Starting handler", until)
        lost_at = cluster.wait_for(1, "Lock lost", until if fault in ("partition", "quorum") else 0)
        return ["" if at is None else f"{1000 * (at - hit_at):.0f}" for at in (led_at, lost_at)]


def build(folder: Path) -> str:
    """Compile the contender that locks as Vault does, and return its path."""
    shutil.copy(Path(__file__).with_name("consul_lock.go"), folder)
    for command in ("mod init contender", f"get {API}", "build"):
        subprocess.run(["go", *command.split()], cwd=folder, check=True)
    return str(folder / "contender")


def main() -> None:
    """Append trials to a table."""
    ask = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ask.add_argument("file", type=Path)
    ask.add_argument("--client", choices=("consul-lock", "vault"), default="consul-lock")
    ask.add_argument("--ttl", type=int, default=15, help="s")
    ask.add_argument("--lock-delay", type=int, default=15, help="s")
    ask.add_argument("--servers", type=int, default=3)
    ask.add_argument(
        "--fault", choices=FAULTS, default="kill", help="; ".join(map(": ".join, FAULTS.items()))
    )
    ask.add_argument("--trials", type=int, default=6, help="they run side by side")
    ask.add_argument("--program", help="consul_lock.go, if it is compiled already")
    ask.add_argument("--one", action="store_true", help=argparse.SUPPRESS)
    asked = ask.parse_args()
    if asked.client == "consul-lock" and (asked.ttl, asked.lock_delay) != (15, 15):
        ask.error("`consul lock` has no options for the TTL and the lock-delay")
    if asked.one:
        print(",".join(trial(asked)))
        return
    version = subprocess.check_output(["consul", "version"], text=True).split()[1].lstrip("v")
    about = [version, asked.client, asked.ttl, asked.lock_delay, asked.servers, asked.fault]
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(asked.trials) as pool:
        command = ["unshare", "--net", sys.executable, __file__, *sys.argv[1:], "--one"]
        command.insert(3, "-P")  # this folder has a statistics.py
        if asked.client == "vault" and not asked.program:
            command.append(f"--program={build(Path(folder))}")
        rows = list(pool.map(lambda _: subprocess.check_output(command, text=True), range(asked.trials)))
    is_new = not asked.file.exists()
    with asked.file.open("a", encoding="utf-8", newline="") as file:
        table = csv.writer(file, lineterminator="\n")
        table.writerows([COLUMNS] * is_new + [[*about, *row.strip().split(",")] for row in rows])


if __name__ == "__main__":
    main()
