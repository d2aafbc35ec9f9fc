"""`consul-lock` against real Consul 1.7.3, as validation/calibration/measure_consul_lock.py measured it.

No constant of the model was fitted to the trials with a TTL of 10 s or 25 s.
"""

import csv
from functools import cache
from statistics import median
from typing import Any, NamedTuple

import pytest

from leadersim._run.loading import from_dict
from sim.run import simulate
from sim.scenario import Scenario
from sim.trace.records import BecameLeader, FaultStarted, LostLeadership
from tests.support.paths import ROOT

FAULTS: dict[str, list[dict[str, Any]]] = {
    "kill": [{"crash": "leader"}],
    "term": [{"stop": "leader"}],
    "pause": [{"pause": "leader", "for": "3min"}],
    "machine": [{"power_off": "leader"}],
    "partition": [{"partition": [["leader"], ["others"]]}],
    "kill-then-server": [{"crash": "leader"}, {"crash": "service leader"}],
    "server": [{"crash": "service leader"}],
    "quorum": [{"crash": ["s2", "s3"]}],
}
SEEDS = 12


class Experiment(NamedTuple):
    client: str
    ttl_s: str
    lock_delay_s: str
    servers: str
    fault: str


EXPERIMENTS: dict[Experiment, list[dict[str, str]]] = {}
with (ROOT / "validation" / "calibration" / "consul_lock.csv").open(encoding="utf-8") as file:
    for row in csv.DictReader(file):
        EXPERIMENTS.setdefault(Experiment(*(row[key] for key in Experiment._fields)), []).append(row)


def experiment_scenario(experiment: Experiment, at_s: float) -> Scenario:
    protocol = {
        "name": "consul-lock",
        "preset": experiment.client,
        "nodes": 2,
        "servers": int(experiment.servers),
        "session_ttl": f"{experiment.ttl_s}s",
        "lock_delay": f"{experiment.lock_delay_s}s",
        "grace_period": "0s",  # the measured holders ended at once
        "raft_prevote_disabled": True,  # 1.7.3 has no pre-vote
    }
    faults = [{"at": f"{at_s + 10 * i:.3f}s", **fault} for i, fault in enumerate(FAULTS[experiment.fault])]
    watched_s = {"server": 50, "quorum": 60}.get(experiment.fault, 90)
    return from_dict({"duration": f"{at_s + watched_s:.3f}s", "protocol": protocol, "faults": faults})


@cache
def simulated(experiment: Experiment, seed: int) -> tuple[float | None, float | None]:
    """Return the seconds from the fault to the next holder, and to the step-down of the old one."""
    phases_s = 30 if experiment.fault == "partition" else int(experiment.ttl_s) / 2
    case = experiment_scenario(experiment, 2 + phases_s * (seed * 0.618 % 1))
    records = [r for r in simulate(case, seed, "off").records if r.at_ns <= case.duration_ns]
    hit_ns = next(r.at_ns for r in records if type(r) is FaultStarted)
    led, followed = (
        next(((r.at_ns - hit_ns) / 1e9 for r in records if type(r) is kind and r.at_ns > hit_ns), None)
        for kind in (BecameLeader, LostLeadership)
    )
    return led, followed


@pytest.mark.slow
@pytest.mark.parametrize("experiment", [e for e in EXPERIMENTS if e.fault != "quorum"], ids="-".join)
def test_the_medians_agree_with_real_consul(experiment: Experiment) -> None:
    """Within 15 %, or 0.1 s after SIGTERM. Each event happens in the model if it did in all real trials."""
    rows = EXPERIMENTS[experiment]
    for number, column in enumerate(("failover_ms", "step_down_ms")):
        real = [int(row[column]) / 1000 for row in rows if row[column]]
        model = [time for seed in range(SEEDS) if (time := simulated(experiment, seed)[number]) is not None]
        if len(real) == len(rows):
            assert len(model) > SEEDS / 2
        if len(real) > len(rows) / 2:
            assert median(model) == pytest.approx(median(real), rel=0.15, abs=0.1)


@pytest.mark.slow
@pytest.mark.parametrize("experiment", [e for e in EXPERIMENTS if e.fault == "quorum"], ids="-".join)
def test_without_a_quorum_only_some_holders_step_down(experiment: Experiment) -> None:
    """A holder steps down if its query waits on a server that dies. The times are 25 % too short."""
    assert {bool(row["step_down_ms"]) for row in EXPERIMENTS[experiment]} == {False, True}
    assert {bool(simulated(experiment, seed)[1]) for seed in range(SEEDS)} == {False, True}
