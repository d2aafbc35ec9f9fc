"""A new leader of Nomad serves as late as a real one did; see `measure_nomad.py`."""

from statistics import median

import pandas as pd
import pytest

from protocols.api import SECOND
from sim.trace.records import BecameLeader, Campaigned
from tests.protocols.products.hashicorp.support import FAULT_S, at, records_of
from tests.support.paths import ROOT
from validation.calibration.measure_nomad import READ_TIMEOUT_S

REAL = pd.read_csv(ROOT / "validation/calibration/nomad.csv")
UNMODELLED_S = 0.1 + READ_TIMEOUT_S
"""A real leader also restores its queues and writes a few entries, and the client notices it by polling."""


def time_failover_s(fault: str, seed: int) -> tuple[float, float]:
    """Return the times from a fault to the last campaign, and until the new leader serves."""
    records = records_of(at(FAULT_S, **{fault: "leader"}), seconds=40, seed=seed, name="nomad-cluster")
    *_, campaigned = (record for record in records if isinstance(record, Campaigned))
    (served,) = (record for record in records if isinstance(record, BecameLeader))
    return campaigned.at_ns / SECOND - FAULT_S, served.at_ns / SECOND - FAULT_S


@pytest.mark.parametrize("fault", ["crash", "transfer"])
def test_a_new_leader_waits_as_long_as_a_real_one_before_it_serves(fault: str) -> None:
    real = REAL[REAL.experiment == fault]

    elected_s, served_s = time_failover_s(fault, seed=0)

    assert served_s - elected_s == pytest.approx(median(real.served_s - real.elected_s), abs=UNMODELLED_S)


@pytest.mark.slow
def test_a_failover_takes_as_long_as_in_real_nomad() -> None:
    served_s = [time_failover_s("crash", seed)[1] for seed in range(20)]

    assert median(served_s) == pytest.approx(median(REAL[REAL.experiment == "crash"].served_s), rel=0.15)
