"""Measures how long real etcd takes to replace a leader, for `make -C validation calibrate DATA=FILE`.

python -m validation.calibration.measure_etcd FILE --members 5 --heartbeat 50 --election 500 --trials 30

It needs `etcd` (Debian: etcd-server). Each trial is a new cluster on this machine, whose leader is hit at a
random moment once it has led for a while. The members' own logs say when they campaign and lead.
"""

import argparse
import csv
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack
from datetime import datetime
from pathlib import Path

COLUMNS = (
    "system", "version", "experiment", "members", "fault", "settings", "trial",
    "detect_ms", "leader_ms", "first_write_ms", "old_leader_step_down_ms", "campaigns",
)  # fmt: skip
FAULTS = {"kill -9 leader": signal.SIGKILL, "SIGSTOP leader": signal.SIGSTOP}
STALL_S = 0.1
"""A trial in which this process was paused for this long is invalid."""
LINE = re.compile(r'"ts":"([^"]+)Z?".*"msg":"\w+ (became leader|is starting a new election)')


class Cluster:
    """The members of one cluster, and what their logs say."""

    def __init__(self, folder: Path, port: int, asked: argparse.Namespace) -> None:
        self.logs = [folder / f"m{number}.log" for number in range(asked.members)]
        peers = [f"http://127.0.0.1:{port + 2 * number}" for number in range(asked.members)]
        initial = ",".join(f"m{number}={url}" for number, url in enumerate(peers))
        self.members: dict[int, subprocess.Popen[bytes]] = {}
        self._commands: list[list[str]] = []
        for number, peer in enumerate(peers):
            client = f"http://127.0.0.1:{port + 2 * number + 1}"
            command = [
                "etcd", f"--name=m{number}", f"--data-dir={folder}/m{number}", "--logger=zap",
                f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                f"--initial-cluster={initial}",
                f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
                f"--heartbeat-interval={asked.heartbeat}", f"--election-timeout={asked.election}",
                f"--pre-vote={str(asked.pre_vote).lower()}",
            ]  # fmt: skip
            self._commands.append(command)
            self.start(number)
            time.sleep(random.random() * asked.heartbeat / 1000)  # a member ticks from its start on

    def start(self, number: int) -> None:
        """Start a member, with the data that it has had before."""
        with self.logs[number].open("ab") as log:
            self.members[number] = subprocess.Popen(self._commands[number], stdout=log, stderr=log)

    def events(self) -> list[tuple[float, int, str]]:
        """Return when which member campaigned or led, in order."""
        found = []
        for number, log in enumerate(self.logs):
            for at, what in LINE.findall(log.read_text("utf-8", "replace")):
                found.append((datetime.fromisoformat(at).timestamp(), number, what))
        return sorted(found)

    def wait_for_leader(self, after_s: float, but: int, within_s: float) -> tuple[float, int]:
        """Return when another member led, and which."""
        ends, last = time.monotonic() + within_s, time.monotonic()
        while time.monotonic() < ends:
            for at, number, what in self.events():
                if what == "became leader" and at > after_s and number != but:
                    return at, number
            time.sleep(0.02)
            if time.monotonic() - last > STALL_S:
                raise TimeoutError("this machine was paused")
            last = time.monotonic()
        raise TimeoutError("nobody leads")

    def end(self) -> None:
        """Kill all."""
        for member in self.members.values():
            member.kill()
            member.wait()


def trial(port: int, asked: argparse.Namespace) -> tuple[float, float, int]:
    """Return the milliseconds from the fault to the first campaign and to a leader, and the campaigns."""
    election_s = asked.election / 1000
    with ExitStack() as stack:
        folder = tempfile.mkdtemp()
        stack.callback(shutil.rmtree, folder, ignore_errors=True)
        cluster = Cluster(Path(folder), port, asked)
        stack.callback(cluster.end)
        _, leader = cluster.wait_for_leader(0, -1, 30 + 10 * election_s)
        time.sleep(2 * election_s + random.random() * 10 * asked.heartbeat / 1000)
        hit_at = time.time()
        cluster.members[leader].send_signal(FAULTS[asked.fault])
        led_at, _ = cluster.wait_for_leader(hit_at, leader, 30 * election_s)
        campaigns = [at for at, _, what in cluster.events() if hit_at < at <= led_at and "election" in what]
        return 1000 * (campaigns[0] - hit_at), 1000 * (led_at - hit_at), len(campaigns)


def rows(asked: argparse.Namespace) -> Iterator[dict[str, object]]:
    """Yield a row for each trial."""
    version = subprocess.run(["etcd", "--version"], capture_output=True, text=True, check=True).stdout
    pre_vote = "on" if asked.pre_vote else "off"
    settings = f"heartbeat_ms={asked.heartbeat} election_ms={asked.election} pre_vote={pre_vote}"
    about = {
        "system": "etcd",
        "version": version.split()[2],
        "experiment": asked.name,
        "members": asked.members,
        "fault": asked.fault,
        "settings": f"{settings} one_way_delay_ms=0",
    }
    number = 0
    while number < asked.trials:
        try:
            detect_ms, leader_ms, campaigns = trial(asked.port, asked)
        except TimeoutError as error:
            print(f"{asked.name}: left out, since {error}", file=sys.stderr, flush=True)
            continue
        measured = {"detect_ms": f"{detect_ms:.1f}", "leader_ms": f"{leader_ms:.1f}", "campaigns": campaigns}
        yield {**about, "trial": number, **measured}
        number += 1


def main() -> None:
    """Append trials to a table."""
    ask = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ask.add_argument("file", type=Path)
    ask.add_argument("--name", help="of the experiment")
    ask.add_argument("--members", type=int, default=3)
    ask.add_argument("--heartbeat", type=int, default=100, help="ms")
    ask.add_argument("--election", type=int, default=1000, help="ms")
    ask.add_argument("--pre-vote", action="store_true")
    ask.add_argument("--fault", choices=FAULTS, default="kill -9 leader")
    ask.add_argument("--trials", type=int, default=30)
    ask.add_argument("--port", type=int, default=21000, help="the first of two for each member")
    asked = ask.parse_args()
    asked.name = asked.name or f"e{asked.members}_{asked.heartbeat}_{asked.election}_{asked.fault.split()[0]}"
    is_new = not asked.file.exists()
    with asked.file.open("a", encoding="utf-8", newline="") as file:
        table = csv.DictWriter(file, COLUMNS, lineterminator="\n", restval="")
        if is_new:
            table.writeheader()
        for row in rows(asked):
            table.writerow(row)
            file.flush()


if __name__ == "__main__":
    main()
