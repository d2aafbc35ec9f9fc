"""Measures the writes and elections of three real etcd or Consul servers whose disks are slow.

python -m validation.calibration.measure_slow_disk FILE SYSTEM --of all --rate 20 --sync-ms 10 50 200

It needs root, `ip`, GCC 16, and `etcd` or `consul`. `slow_exec.c` delays each fsync and fdatasync. Set TMPDIR
to a folder in memory, so that the real sync adds nothing. `measure_etcd_stall` says how to build etcd. Consul
is built from the module github.com/hashicorp/consul, without the `replace` block of its go.mod.

A row is one trial with a new cluster, in a network namespace of its own. A client sends writes to the leader
at random times, without waiting for earlier ones, and never repeats one. A write is `late` if it fails or
takes longer than `DEADLINE_S`. `terms` says by how much the term rose, so it is 0 without an election.

With `--kill`, the client writes through a follower, and the leader gets SIGKILL while the disks are slow.
`failover_ms` is the time until a write succeeds that was sent after the kill.
"""

import argparse
import json
import math
import random
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from itertools import product
from pathlib import Path

from validation.calibration.measure_consul_autopilot import Servers
from validation.calibration.measure_etcd_stall import MEMBERS, Cluster
from validation.calibration.measuring import append_rows, isolate_network

DEADLINE_S = 1
TIMEOUT_S = 8
"""The client waits this long, to learn how late a write is. A failed write counts as this slow."""
KILL_AFTER_S = 3
ETCD_FLAGS = {"etcd": [], "etcd-fast": ["--heartbeat-interval=50", "--election-timeout=500"]}
CONSUL_SETTINGS = {
    "consul": "performance { raft_multiplier = 5 }",
    "consul-fast": "performance { raft_multiplier = 1 }",
    "consul-fast-boltdb": 'performance { raft_multiplier = 1 }\nraft_logstore { backend = "boltdb" }',
}


class Etcd:
    """A cluster of etcd that has a leader."""

    def __init__(self, stack: ExitStack, system: str, launcher: list[str]) -> None:
        self._cluster = Cluster([*launcher, "etcd", *ETCD_FLAGS[system]], 21100, stack)
        self.processes = dict(enumerate(self._cluster.processes))
        Servers.seconds_until(lambda: all(self.write(member) for member in MEMBERS))
        self.leader, status = self._cluster.find_leader()
        self.version = status["version"]

    def write(self, member: int) -> bool:
        """Put a key, and return whether that succeeded."""
        return bool(self._cluster.post(member, "kv/put", {"key": "YQ==", "value": "YQ=="}, TIMEOUT_S))

    def read_term(self, member: int) -> int:
        """Return the term of a member."""
        return int(self._cluster.post(member, "maintenance/status", {}, TIMEOUT_S)["raftTerm"])


class Consul:
    """A cluster of Consul that has a leader."""

    def __init__(self, stack: ExitStack, system: str, launcher: list[str]) -> None:
        servers = Servers(stack, len(MEMBERS), CONSUL_SETTINGS[system], 3, [*launcher, "consul"])
        self.processes = servers.processes
        self.leader = servers.first_leader
        self.version = json.loads(self._call(self.leader, "agent/self"))["Config"]["Version"]

    def _call(self, number: int, path: str, body: bytes | None = None) -> bytes:
        url = f"http://127.0.0.1:{8500 + number}/v1/{path}"
        request = urllib.request.Request(url, body, method="PUT" if body else "GET")
        with urllib.request.urlopen(request, timeout=TIMEOUT_S) as reply:
            return bytes(reply.read())

    def write(self, number: int) -> bool:
        """Put a key, and return whether that succeeded."""
        with suppress(OSError):
            return self._call(number, "kv/a", b"a").strip() == b"true"
        return False

    def read_term(self, number: int) -> int:
        """Return the term of a server."""
        return int(json.loads(self._call(number, "agent/self"))["Stats"]["raft"]["term"])


@dataclass(frozen=True)
class Write:
    """When a write was sent, and when it succeeded, in seconds. A failed write succeeds at infinity."""

    sent_at: float
    done_at: float


def summarize(writes: list[Write]) -> dict[str, int]:
    """Return the columns that describe the latencies of some writes."""
    latencies = sorted(min(write.done_at - write.sent_at, TIMEOUT_S) for write in writes)
    return {
        "writes": len(latencies),
        "late": sum(latency > DEADLINE_S for latency in latencies),
        "failed": sum(write.done_at == math.inf for write in writes),
        "p50_ms": round(1000 * latencies[len(latencies) // 2]),
        "p90_ms": round(1000 * latencies[len(latencies) * 9 // 10]),
        "max_ms": round(1000 * latencies[-1]),
    }


def time_failover(writes: list[Write], killed_at: float) -> float:
    """Return the seconds from the kill until a later write succeeded."""
    return min((write.done_at for write in writes if write.sent_at > killed_at), default=math.inf) - killed_at


def send_writes(
    pool: ThreadPoolExecutor, cluster: Etcd | Consul, server: int, rate: int, seconds: float
) -> list[Future[Write]]:
    """Send `rate` writes a second on average, and return without waiting for the last answers."""

    def write() -> Write:
        sent_at = time.monotonic()
        return Write(sent_at, time.monotonic() if cluster.write(server) else math.inf)

    sent = []
    end = time.monotonic() + seconds
    while (gap_s := random.expovariate(rate)) < end - time.monotonic():
        time.sleep(gap_s)
        sent.append(pool.submit(write))
    time.sleep(max(0, end - time.monotonic()))
    return sent


def run_trial(asked: argparse.Namespace, sync_ms: int, slow_exec: str) -> dict[str, object]:
    """Return the version of the servers and the results of one trial."""
    with ExitStack() as stack:
        delays = stack.enter_context(tempfile.TemporaryDirectory())
        cluster = (Etcd if asked.system in ETCD_FLAGS else Consul)(stack, asked.system, [slow_exec, delays])
        leader = cluster.leader
        follower = random.choice([number for number in cluster.processes if number != leader])
        term = cluster.read_term(follower)
        for number in cluster.processes if asked.of == "all" else [leader]:
            Path(delays, str(cluster.processes[number].pid)).write_text(str(sync_ms), encoding="utf-8")

        pool = stack.enter_context(ThreadPoolExecutor(2 * asked.rate * TIMEOUT_S))
        failover_s = math.inf
        if asked.kill:
            sent = send_writes(pool, cluster, follower, asked.rate, KILL_AFTER_S + random.random())
            cluster.processes[leader].kill()
            killed_at = time.monotonic()
            while failover_s == math.inf and time.monotonic() < killed_at + asked.seconds:
                sent += send_writes(pool, cluster, follower, asked.rate, 1)
                failover_s = time_failover([write.result() for write in sent if write.done()], killed_at)
        else:
            sent = send_writes(pool, cluster, leader, asked.rate, asked.seconds)
        return {
            "version": cluster.version,
            **summarize([write.result() for write in sent]),
            "terms": cluster.read_term(follower) - term,
            "failover_ms": round(1000 * failover_s) if failover_s < math.inf else "",
        }


def measure(asked: argparse.Namespace) -> Iterator[dict[str, object]]:
    """Yield a row for each trial."""
    about = {name: getattr(asked, name) for name in ("system", "of", "rate", "seconds", "kill")}
    with tempfile.TemporaryDirectory() as folder:
        slow_exec = f"{folder}/slow_exec"
        subprocess.run(
            ["gcc", "-std=c23", "-o", slow_exec, Path(__file__).with_name("slow_exec.c")], check=True
        )
        for _, sync_ms in product(range(asked.trials), asked.sync_ms):
            yield {**about, "sync_ms": sync_ms, **run_trial(asked, sync_ms, slow_exec)}


def main() -> None:
    """Append trials to a table."""
    ask = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ask.add_argument("file", type=Path)
    ask.add_argument("system", choices=[*ETCD_FLAGS, *CONSUL_SETTINGS])
    ask.add_argument("--of", choices=("leader", "all"), default="all", help="whose disks are slow")
    ask.add_argument("--sync-ms", type=int, nargs="+", default=[10, 25, 50, 100, 200, 350, 500])
    ask.add_argument("--rate", type=int, default=20, help="writes a second")
    ask.add_argument(
        "--seconds", type=int, default=15, help="of writing; with --kill, the most after the kill"
    )
    ask.add_argument("--kill", action="store_true")
    ask.add_argument("--trials", type=int, default=1, help="for each length of a sync")
    asked = ask.parse_args()
    isolate_network()
    append_rows(asked.file, measure(asked))


if __name__ == "__main__":
    main()
