"""Compares `redis-sentinel` with a table that `measure_sentinel` wrote.

python -m validation.calibration.sentinel [FILE] [RUNS]

No parameter of the model was fitted. The experiment `held-out` was compared only when the model was finished.
"""

import math
import sys
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

import leadersim
from leadersim._run.loading import from_dict
from protocols.api import MS, SECOND
from sim.trace.records import BecameLeader, FaultStarted
from validation.calibration import measured

TABLE = Path(__file__).with_name("sentinel.csv")
UNITS = {"down_after_milliseconds": "ms", "failover_timeout": "ms", "min_replicas_max_lag": "s"}


class Medians(NamedTuple):
    """The time to the promotion, which is infinite without one, and the period of lost writes."""

    failover_ms: float
    lost_period_ms: float


def scenario(group: measured.Group) -> dict[str, Any]:
    """Return the scenario that repeats a group's trials."""
    kind, _, length = group.fault.partition(" for ")
    faults: dict[str, dict[str, Any]] = {
        "kill": {"crash": "n1"},
        "stop": {"stop": "n1"},
        "restart": {"crash": "n1", "for": length},
        "pause": {"pause": "n1", "for": length},
        "partition": {"partition": [["n1", "c1"], ["others"]], "for": length},
        "partition-with-sentinel": {"partition": [["n1", "s1", "c1"], ["others"]], "for": length},
    }
    settings = {
        name: text + UNITS[name] if name in UNITS else int(text) for name, text in group.settings.items()
    }
    patience = {"attempt_timeout": "60s", "deadline": "60s"} if kind == "pause" else {}  # it stays with n1
    down_after_s = int(group.settings.get("down_after_milliseconds", 30_000)) / 1000
    return {
        "warm_up": "0s",
        "duration": f"{15 + (float(length[:-1]) + 20 if length else down_after_s + 3)}s",
        "protocol": {"name": "redis-sentinel", **settings},
        "network": {"latency": "100us"},
        "workload": {"name": "database-primary", "rate": "10/s", "clients": 1, **patience},
        "faults": [{"at": "5s..15s", **faults[kind]}],
    }


def of_model(group: measured.Group, runs: int) -> Medians:
    """Return the medians of the model."""
    case, failovers, periods = from_dict(scenario(group)), [], []
    for seed in range(runs):
        result = leadersim.run(case, seed=seed)
        began = next(record.at_ns for record in result.records if type(record) is FaultStarted)
        promotions = (
            record.at_ns for record in result.records if type(record) is BecameLeader and record.term
        )
        failovers.append((next(promotions, math.inf) - began) / MS)
        periods.append((result.metrics["lost_write_period"] or 0) * SECOND / MS)
    return Medians(median(failovers), median(periods))


def of_trials(group: measured.Group) -> Medians:
    """Return the medians of the real system."""
    return Medians(
        median(float(trial["leader_ms"] or math.inf) for trial in group.trials),
        median(float(trial["lost_period_ms"] or 0) for trial in group.trials),
    )


def main(table: str | Path = TABLE, runs: str = "21") -> None:
    """Print the real and the simulated medians of each group."""
    print("failover (ms)  lost period (ms)\n  real  model    real  model")
    for group in measured.read(Path(table)):
        pairs = zip(of_trials(group), of_model(group, int(runs)), strict=True)
        settings = (f"{name}={value}" for name, value in group.settings.items())
        print(*(f"{real:6.0f} {model:6.0f} " for real, model in pairs), group.fault, *settings, flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
