"""Measures when real Consul servers lose and regain their votes, and whether the others can then elect.

python -m validation.calibration.measure_consul_autopilot FILE EXPERIMENT --setting min_quorum=3

It needs root, `consul` and `iptables`. Each trial is a new cluster in a network namespace of its own. A row
has the seconds until an event, and is blank if the event did not occur within `PATIENCE_S`.
"""

import argparse
import csv
import json
import random
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any

from validation.calibration.measure_consul_lock import GROUP, send

COLUMNS = ("version", "experiment", "servers", "setting", "trial", "event", "seconds")
PATIENCE_S = 90
Events = Iterator[tuple[str, float | None]]


class Servers:
    """The servers of one trial, numbered from 1. Each has the others' addresses in `retry_join`."""

    def __init__(
        self, stack: ExitStack, count: int, setting: str, settle_s: float, consul: Sequence[str] = ("consul",)
    ) -> None:
        self._consul = consul
        self._stack, self._folder = stack, stack.enter_context(tempfile.TemporaryDirectory())
        self._setting = setting
        self.numbers = range(1, count + 1)
        self.processes: dict[int, subprocess.Popen[str]] = {}
        for number in self.numbers:
            self.start(number)
        self.seconds_until(lambda: len(self.voters()) == count and self.leader() is not None)
        time.sleep(settle_s)
        leader = self.leader()
        assert leader is not None
        self.first_leader = leader
        self.followers = [number for number in self.numbers if number != leader]

    def start(self, number: int) -> None:
        """Start a server, with the data that it has had before."""
        command = [
            *self._consul, "agent", "-server", f"-bootstrap-expect={len(self.numbers)}", f"-node=m{number}",
            f"-data-dir={self._folder}/{number}", f"-bind=127.0.1.{number}", f"-http-port={8500 + number}",
            "-dns-port=-1", "-grpc-tls-port=-1", "-hcl=disable_update_check=true", f"-hcl={self._setting}",
            *(f"-retry-join=127.0.1.{other}" for other in self.numbers if other != number),
        ]  # fmt: skip
        quiet = subprocess.DEVNULL
        process = self.processes[number] = subprocess.Popen(
            command, text=True, start_new_session=True, stdout=quiet, stderr=quiet, group=GROUP + number
        )
        self._stack.callback(process.wait)
        self._stack.callback(send, process, signal.SIGKILL)

    def signal(self, number: int, sent: int) -> None:
        """Send a signal to a server."""
        send(self.processes[number], sent)

    def _get(self, number: int, path: str) -> Any:
        url = f"http://127.0.0.1:{8500 + number}/v1/{path}"
        with suppress(OSError), urllib.request.urlopen(url, timeout=0.5) as reply:
            return json.load(reply)
        return None

    def leader(self) -> int | None:
        """Return the server that considers itself the leader."""
        for number in self.numbers:
            if self._get(number, "status/leader?stale") == f"127.0.1.{number}:8300":
                return number
        return None

    def voters(self, asked: int | None = None) -> set[int]:
        """Return the voters according to one server, by default the leader."""
        configuration = self._get(asked or self.leader() or 1, "operator/raft/configuration?stale")
        if configuration is None:
            return set()
        voting = (server["Address"] for server in configuration["Servers"] if server["Voter"])
        return {int(address.removesuffix(":8300").rpartition(".")[2]) for address in voting}

    def has_lost_vote(self, number: int, asked: int) -> bool:
        """Return whether the server `asked` answers, and no longer counts `number` as a voter."""
        voters = self.voters(asked)
        return bool(voters) and number not in voters

    @staticmethod
    def seconds_until(condition: Callable[[], bool]) -> float | None:
        """Return how long it takes until a condition holds, or None if that is over `PATIENCE_S`."""
        began = time.monotonic()
        while not condition():
            if time.monotonic() > began + PATIENCE_S:
                return None
            time.sleep(0.2)
        return time.monotonic() - began


def _iptables(rule: str) -> None:
    subprocess.run(["iptables", "--wait", *rule.split()], check=True)


def _cut(number: int, others: list[int]) -> None:
    """Drop packets on arrival, because an agent that gets an error from sending a probe suspects nobody."""
    _iptables("-A INPUT -m mark --mark 1 -j DROP")
    for other in others:
        for source, target in ((number, other), (other, number)):
            owner = f"-m owner --gid-owner {GROUP + source}"
            _iptables(f"-A OUTPUT -d 127.0.1.{target} {owner} -j MARK --set-mark 1")


def _fail_and_return(servers: Servers, fail: Callable[[int], None], repair: Callable[[int], None]) -> Events:
    follower, leader = servers.followers[0], servers.first_leader
    began = time.monotonic()
    fail(follower)
    yield "removed", servers.seconds_until(lambda: servers.has_lost_vote(follower, leader))
    time.sleep(max(0, began + 40 + 30 * random.random() - time.monotonic()))
    repair(follower)
    yield "votes again", servers.seconds_until(lambda: follower in servers.voters(leader))


def restart(servers: Servers) -> Events:
    """A follower is killed, and started again after 40 to 70 s."""
    return _fail_and_return(servers, lambda number: servers.signal(number, signal.SIGKILL), servers.start)


def pause(servers: Servers) -> Events:
    """A follower is paused for 40 to 70 s."""
    return _fail_and_return(
        servers,
        lambda number: servers.signal(number, signal.SIGSTOP),
        lambda number: servers.signal(number, signal.SIGCONT),
    )


def partition(servers: Servers) -> Events:
    """A follower is partitioned from all others for 40 to 70 s."""
    others = [servers.first_leader, *servers.followers[1:]]
    return _fail_and_return(servers, lambda number: _cut(number, others), lambda _: _iptables("-F"))


def link(servers: Servers) -> Events:
    """Only the link between the leader and one follower is cut."""
    follower, leader = servers.followers[0], servers.first_leader
    _cut(follower, [leader])
    yield "removed", servers.seconds_until(lambda: servers.has_lost_vote(follower, leader))


def two_stops(servers: Servers) -> Events:
    """A follower gets SIGTERM, and the leader 30 s later. The follower returns after another 10 s."""
    follower, leader = servers.followers[0], servers.first_leader
    for number, wait_s in ((follower, 30), (leader, 10)):
        servers.signal(number, signal.SIGTERM)
        time.sleep(wait_s)
    servers.start(follower)
    yield "elected", servers.seconds_until(lambda: servers.leader() not in (None, leader))


def one_by_one(servers: Servers) -> Events:
    """The followers are killed in turn, each when the one before has been removed."""
    leader = servers.first_leader
    for count, follower in enumerate(servers.followers, 1):
        servers.signal(follower, signal.SIGKILL)
        seconds = servers.seconds_until(partial(servers.has_lost_vote, follower, leader))
        yield f"removed {count}", seconds
        if seconds is None:
            return


def stop_leader(servers: Servers) -> Events:
    """The leader gets SIGTERM. Each event is timed from that moment."""
    leader, witness = servers.first_leader, servers.followers[0]
    servers.signal(leader, signal.SIGTERM)
    conditions = {
        "elected": lambda: servers.leader() not in (None, leader),
        "removed": lambda: servers.has_lost_vote(leader, witness),
        "exited": lambda: servers.processes[leader].poll() is not None,
    }
    with ThreadPoolExecutor() as pool:
        yield from zip(conditions, pool.map(servers.seconds_until, conditions.values()), strict=True)


EXPERIMENTS = {
    each.__name__: each for each in (restart, pause, partition, link, two_stops, one_by_one, stop_leader)
}


def main() -> None:
    """Append trials to a table."""
    ask = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ask.add_argument("file", type=Path)
    about = " ".join(f"{name}: {each.__doc__}" for name, each in EXPERIMENTS.items())
    ask.add_argument("experiment", choices=EXPERIMENTS, help=about)
    ask.add_argument("--servers", type=int, default=3)
    ask.add_argument("--setting", default="", help="of autopilot, or leave_on_terminate=true")
    ask.add_argument("--trials", type=int, default=6, help="they run side by side")
    ask.add_argument("--one", action="store_true", help=argparse.SUPPRESS)
    asked = ask.parse_args()
    if asked.one:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        setting = asked.setting if asked.setting.startswith("leave") else f"autopilot {{ {asked.setting} }}"
        settle_s = 15 + 10 * random.random()  # a uniform phase of autopilot's interval
        with ExitStack() as stack:
            servers = Servers(stack, asked.servers, setting, settle_s)
            print(json.dumps([*EXPERIMENTS[asked.experiment](servers)]))
        return
    version = subprocess.check_output(["consul", "version"], text=True).split()[1].lstrip("v")
    command = ["unshare", "--net", sys.executable, "-m", __spec__.name, *sys.argv[1:], "--one"]
    with ThreadPoolExecutor(asked.trials) as pool:
        trials = list(pool.map(lambda _: json.loads(subprocess.check_output(command)), range(asked.trials)))
    about_trials = [version, asked.experiment, asked.servers, asked.setting]
    is_new = not asked.file.exists()
    with asked.file.open("a", encoding="utf-8", newline="") as file:
        table = csv.writer(file, lineterminator="\n")
        if is_new:
            table.writerow(COLUMNS)
        for number, events in enumerate(trials, 1):
            for event, seconds in events:
                table.writerow([*about_trials, number, event, "" if seconds is None else f"{seconds:.1f}"])


if __name__ == "__main__":
    main()
