"""Compares the overlap of two leaders with real ZooKeeper and etcd, after the first is cut off.

python -m validation.calibration.overlap [RUNS]

In each trial a proxy stopped forwarding between the holder and a single server, with a timeout of 10 s. The
tables have the seconds from then until the holder stopped, and until its successor started. Their difference
is the overlap, which is negative for a gap. docs/reference/accuracy.md discusses the results.
`measure_etcd_lock` wrote the tables of old and new sessions, with the arguments 60 900 1200 and 80 5 30.
"""

import csv
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from statistics import mean

import leadersim
from protocols.api import SECOND
from sim.trace.records import BecameLeader, LostLeadership

ZOOKEEPER = {"name": "zookeeper", "session_timeout": "10s", "tick_time": "2s"}
ETCD = {"name": "etcd", "preset": "etcd-3.4", "recipe": "mutex", "ttl": "10s"}


@dataclass(frozen=True)
class Experiment:
    """The trials of a table in which the holder's clock ran at `clock_rate` times the true rate."""

    table: str
    protocol: Mapping[str, str]
    clock_rate: float = 1

    def __str__(self) -> str:
        return f"{self.table} at rate {self.clock_rate}"

    def read_overlaps_s(self) -> list[float]:
        """Return the overlap of each real trial."""
        with Path(__file__).with_name(self.table).open(encoding="utf-8", newline="") as file:
            trials = [
                row for row in csv.DictReader(file) if float(row.get("clock_rate", 1)) == self.clock_rate
            ]
        return [float(trial["holder_stopped_s"]) - float(trial["successor_started_s"]) for trial in trials]

    def simulate_overlap_s(self, seed: int) -> float:
        """Return the overlap of one run."""
        faults: list[dict[str, object]] = [{"at": "15s..36s", "isolate": "leader"}]
        if self.clock_rate != 1:
            faults.append({"at": "3s..8s", "clock": {"of": "leader", "rate": f"{self.clock_rate - 1:.0%}"}})
        scenario = {
            "warm_up": "0s",
            "duration": "52s",
            "protocol": {**self.protocol, "nodes": 2, "servers": 1},
            "network": {"latency": "200us"},
            "faults": faults,
        }
        records = leadersim.run(scenario, seed=seed).records
        (stopped,) = (record for record in records if isinstance(record, LostLeadership))
        _, started = (record for record in records if isinstance(record, BecameLeader))
        return (stopped.at_ns - started.at_ns) / SECOND


EXPERIMENTS = (
    *(Experiment("overlap_zookeeper.csv", ZOOKEEPER, rate) for rate in (1, 0.8, 0.6, 0.5)),
    Experiment("overlap_etcd.csv", ETCD),
    Experiment("overlap_etcd_old_session.csv", ETCD),
)
NEW_ETCD_SESSION = Experiment("overlap_etcd_new_session.csv", ETCD)
"""A known deviation: the timers of a client that has just started are still in step."""


def main(runs: str = "200") -> None:
    """Print the mean overlap of each experiment, and how often there was one."""
    for experiment in (*EXPERIMENTS, NEW_ETCD_SESSION):
        print(experiment)
        simulated_s = [experiment.simulate_overlap_s(seed) for seed in range(int(runs))]
        for source, overlaps_s in (("real", experiment.read_overlaps_s()), ("model", simulated_s)):
            split = sum(overlap_s > 0 for overlap_s in overlaps_s)
            print(f"  {source:5} {mean(overlaps_s):5.2f} s, split brain in {split} of {len(overlaps_s)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
