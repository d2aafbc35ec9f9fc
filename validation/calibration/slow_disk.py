"""Compares the models with real etcd and Consul when the disks of the servers are slow.

python -m validation.calibration.slow_disk [RUNS]

`measure_slow_disk` describes the experiments, and wrote `slow_disk.csv`. This module repeats them with the
workload database-primary, and prints the real and the simulated results of each.

Real servers sync more often than the models do, in these places:

- etcd commits its backend with two syncs, during which it applies no entry.
- A leader of hashicorp/raft syncs an entry before it sends it. With the log store BoltDB, which Consul no
  longer uses by default, every write of the log takes two syncs.
- hashicorp/raft stores a term and a vote in three transactions of two syncs each (`setCurrentTerm`,
  `persistVote`), first on the candidate and then on the voter. The candidate's timer runs meanwhile.
"""

import math
import sys
from pathlib import Path
from typing import NamedTuple

import pandas as pd

from leadersim._run.loading import from_dict
from protocols.api import SECOND
from sim.run import simulate
from sim.trace.records import BecameLeader, LostLeadership, Operation
from validation.calibration.measure_slow_disk import (
    ETCD_FLAGS,
    KILL_AFTER_S,
    TIMEOUT_S,
    Write,
    summarize,
    time_failover,
)

PROTOCOLS: dict[str, dict[str, object]] = {
    "etcd": {"name": "etcd-cluster"},
    "etcd-fast": {"name": "etcd-cluster", "heartbeat_interval": "50ms", "election_timeout": "500ms"},
    "consul": {"name": "consul-cluster", "raft_multiplier": 5},
    "consul-fast": {"name": "consul-cluster", "raft_multiplier": 1},
    "consul-fast-boltdb": {"name": "consul-cluster", "raft_multiplier": 1},
}
BEGINS_S = 2


class Experiment(NamedTuple):
    """The columns that the trials of one experiment have in common."""

    system: str
    version: str
    kill: bool
    of: str
    rate: int
    sync_ms: int
    seconds: int


def read_trials() -> dict[Experiment, pd.DataFrame]:
    """Return the real trials of each experiment."""
    table = pd.read_csv(Path(__file__).with_suffix(".csv")).fillna({"failover_ms": math.inf})
    return {Experiment._make(key): trials for key, trials in table.groupby(list(Experiment._fields))}


def simulate_trials(experiment: Experiment, runs: int) -> pd.DataFrame:
    """Return simulated trials, with the columns of the real results."""
    return pd.DataFrame([_simulate_trial(experiment, seed) for seed in range(runs)])


def _simulate_trial(experiment: Experiment, seed: int) -> dict[str, float]:
    ends_s = BEGINS_S + KILL_AFTER_S * experiment.kill + experiment.seconds
    disks = {"of": experiment.of, "fsync": f"{experiment.sync_ms}ms"}
    faults = [{"at": f"{BEGINS_S}s", "disk": disks}]
    if experiment.kill:
        faults.append(
            {"at": f"{BEGINS_S + KILL_AFTER_S}s..{BEGINS_S + KILL_AFTER_S + 1}s", "crash": "leader"}
        )
    protocol = PROTOCOLS[experiment.system]
    if experiment.system in ETCD_FLAGS:
        protocol = protocol | {"preset": f"etcd-{experiment.version[:3]}"}
    patience = {"attempt_timeout": f"{TIMEOUT_S}s", "deadline": f"{TIMEOUT_S}s"}
    scenario = {
        "duration": f"{ends_s + TIMEOUT_S}s",
        "protocol": protocol,
        "workload": {"name": "database-primary", "rate": f"{experiment.rate}/s", "clients": 1, **patience},
        "network": {"latency": "200us"},
        "faults": faults,
    }
    run = simulate(from_dict(scenario), seed, "summary")
    records = run.records
    writes = [_to_write(record) for record in run.details if isinstance(record, Operation)]
    writes = [write for write in writes if BEGINS_S <= write.sent_at < ends_s]
    terms = [record.term for record in records if isinstance(record, BecameLeader)]
    failover_s = math.inf
    if experiment.kill:
        killed = next(record for record in records if isinstance(record, LostLeadership))
        failover_s = time_failover(writes, killed.at_ns / SECOND)
    return {**summarize(writes), "terms": terms[-1] - terms[0], "failover_ms": 1000 * failover_s}


def _to_write(operation: Operation) -> Write:
    done_at = operation.completed_at_ns / SECOND if operation.outcome == "ok" else math.inf
    return Write(operation.at_ns / SECOND, done_at)


def describe(experiment: Experiment, trials: pd.DataFrame) -> str:
    """Return the failover times of some trials, or their latencies as multiples of a sync."""
    if experiment.kill:
        median, worst = trials.failover_ms.median(), trials.failover_ms.max()
        return f"failover p50 {median:5.0f} ms, max {worst:5.0f} ms, {trials.terms.mean():4.1f} terms"
    latencies = (trials.p50_ms.median(), trials.p90_ms.median(), trials.max_ms.max())
    syncs = " ".join(f"{ms / experiment.sync_ms:4.1f}" for ms in latencies)
    late = trials.late.sum() / trials.writes.sum()
    return f"p50, p90, max {syncs} syncs, {late:4.0%} late, {trials.terms.mean():.1f} terms"


def main(runs: str = "10") -> None:
    """Print the real and the simulated results of each experiment, with its number of real trials."""
    for experiment, real in read_trials().items():
        model = simulate_trials(experiment, int(runs))
        print(f"{experiment}, trials: {len(real)}")
        print(f"  real  {describe(experiment, real)}")
        print(f"  model {describe(experiment, model)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
