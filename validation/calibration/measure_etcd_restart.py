"""Measures how soon members of real etcd campaign after a restart, when they skip ticks (`adjustTicks`).

python -m validation.calibration.measure_etcd_restart FILE --members 3 --restarted 3 --trials 30

It needs root, `ip` and `etcd`; `measure_etcd_stall` says how to build a newer release. In each trial, all
members are killed, and some of them are started again together. The times come from their logs, and count
from the moment at which the first of them has started its Raft node. `starts_ms` has that moment for each.
"""

import argparse
import json
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack
from datetime import datetime
from pathlib import Path

from validation.calibration.measure_etcd import Cluster
from validation.calibration.measuring import append_rows, isolate_network

STARTED = ("starting initial election tick advance", "started as single-node")


def read_start(log: Path) -> float:
    """Return the Unix time at which a member last started its Raft node."""
    lines = log.read_text("utf-8").splitlines()
    *_, last = (line for line in lines if any(message in line for message in STARTED))
    return datetime.fromisoformat(json.loads(last)["ts"]).timestamp()


def run_trial(cluster: Cluster, restarted: int) -> dict[str, object]:
    """Kill all members, start the first few again, and return the times of their election."""
    cluster.end()
    since = time.time()
    for number in range(restarted):
        cluster.start(number)
    while not any(at > since and what == "became leader" for at, _, what in cluster.events()):
        if time.time() > since + 60:
            raise TimeoutError("nobody leads")
        time.sleep(0.5)
    time.sleep(1)  # a slow member has started by then, and all have the new leader's entry

    starts = sorted(read_start(log) for log in cluster.logs[:restarted])
    events = [(at, what) for at, _, what in cluster.events() if at > since]
    campaigned_at = min(at for at, what in events if what != "became leader")
    led_at = min(at for at, what in events if what == "became leader")
    return {
        "starts_ms": " ".join(f"{1000 * (at - starts[0]):.0f}" for at in starts),
        "campaign_ms": round(1000 * (campaigned_at - starts[0])),
        "leader_ms": round(1000 * (led_at - starts[0])),
    }


def measure(asked: argparse.Namespace) -> Iterator[dict[str, object]]:
    """Yield a row for each trial. The trials share a cluster, which has its release's default settings."""
    version = subprocess.check_output(["etcd", "--version"], text=True).split()[2]
    settings = argparse.Namespace(
        members=asked.members, heartbeat=100, election=1000, pre_vote=not version.startswith("3.4.")
    )
    about = {"version": version, "members": asked.members, "restarted": asked.restarted}
    with ExitStack() as stack:
        cluster = Cluster(Path(stack.enter_context(tempfile.TemporaryDirectory())), 21000, settings)
        stack.callback(cluster.end)
        time.sleep(10)  # for the first election
        for trial in range(1, asked.trials + 1):
            yield {**about, "trial": trial, **run_trial(cluster, asked.restarted)}


def main() -> None:
    """Append trials to a table."""
    ask = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ask.add_argument("file", type=Path)
    ask.add_argument("--members", type=int, default=3)
    ask.add_argument("--restarted", type=int, default=3, help="at least a quorum")
    ask.add_argument("--trials", type=int, default=30)
    asked = ask.parse_args()
    isolate_network()
    append_rows(asked.file, measure(asked))


if __name__ == "__main__":
    main()
