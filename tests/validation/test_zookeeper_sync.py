"""Slow disks make a ZooKeeper ensemble hold an election as often as they made the real one."""

import pandas as pd
import pytest
from scipy.stats import fisher_exact

import leadersim
from tests.support.paths import ROOT

REAL = pd.read_csv(ROOT / "validation/calibration/zookeeper_sync.csv")
ENSEMBLE = {"name": "zookeeper-ensemble", "tick_time": "2s", "init_limit": 5, "sync_limit": 2}
RUNS = 16


def has_election(arrival: str, sync_ms: int, seed: int) -> bool:
    """Repeat a trial. As kazoo did, the client waits for its writes instead of sending them again."""
    workload = {"name": "database-primary", "rate": "2/s", "clients": 1, "arrival": arrival}
    # The real sync follows the delay, and takes a few milliseconds.
    disks = {"of": "all", "fsync": f"{sync_ms + 2}ms..{sync_ms + 8}ms"}
    scenario = {
        "warm_up": "2s",
        "duration": "32s",
        "protocol": ENSEMBLE,
        "workload": workload | {"attempt_timeout": "30s", "deadline": "30s"},
        "faults": [
            {"at": "0s", "pause": "c1", "for": "1s..2s"},  # so that steady writes meet any phase of the tick
            {"at": "3s..5s", "disk": disks, "for": "20s"},
        ],
    }
    return bool(leadersim.run(scenario, seed=seed).metrics["leadership_lost"])


@pytest.mark.slow
@pytest.mark.parametrize(("arrival", "sync_ms"), sorted(set(zip(REAL.arrival, REAL.sync_ms, strict=True))))
def test_the_fraction_of_runs_with_an_election_is_that_of_the_real_trials(arrival: str, sync_ms: int) -> None:
    real = REAL[(REAL.arrival == arrival) & (REAL.sync_ms == sync_ms)].election

    simulated = sum(has_election(arrival, sync_ms, seed) for seed in range(RUNS))

    counts = [[real.sum(), len(real) - real.sum()], [simulated, RUNS - simulated]]
    assert fisher_exact(counts).pvalue > 0.01
