"""While its three servers are out for 30 s, ZooKeeper's sessions fare as the real ones did."""

import pandas as pd
import pytest

import leadersim
from protocols.api import SECOND
from sim.trace.records import Narrated
from tests.support.paths import ROOT

REAL = pd.read_csv(ROOT / "validation/calibration/zookeeper_sessions.csv")
ZOOKEEPER = {"name": "zookeeper", "nodes": 5, "session_timeout": "10s", "tick_time": "500ms"}
FAULTS: dict[str, dict[str, object]] = {
    "all killed": {"crash": "servers"},
    "two killed": {"crash": ["s1", "s2"]},
    "all paused": {"pause": "servers"},
}
LOSSES = ("gave up its session", "learned that its session had expired")
OUTAGE_S = 30
TRIALS = 10


def simulate(outage: str) -> pd.Series[float]:
    """Return, for each session that a client lost, how long after the fault it did."""
    lost_s = []
    for trial in range(TRIALS):
        fault_s = 10 + trial * 0.3
        fault = {"at": f"{fault_s:.1f}s", "for": f"{OUTAGE_S}s", **FAULTS[outage]}
        scenario = {"duration": "60s", "protocol": ZOOKEEPER, "faults": [fault]}
        for record in leadersim.run(scenario, seed=trial, trace="full").details:
            if type(record) is Narrated and record.sentence.startswith(LOSSES):
                lost_s.append(record.at_ns / SECOND - fault_s)
    return pd.Series(lost_s, dtype=float)


@pytest.mark.slow
def test_every_client_gives_up_when_the_real_ones_did_if_no_server_runs() -> None:
    """The real times have a standard deviation of 1 s, so two means of 50 differ by less than 0.6 s."""
    real = REAL[REAL.outage == "all killed"]

    lost_s = simulate("all killed")

    assert len(lost_s) == (real.session == "given up").sum()
    assert lost_s.mean() == pytest.approx(real.after_s.mean(), abs=0.6)


@pytest.mark.slow
def test_a_server_without_a_quorum_keeps_the_clients_from_giving_up() -> None:
    real = REAL[REAL.outage == "two killed"]

    assert len(simulate("two killed")) == (real.session != "kept").sum()


@pytest.mark.slow
def test_nobody_gives_up_on_paused_servers_which_then_expire_some_sessions() -> None:
    """The sessions of one trial tend to share their fate, so ten trials give only a rough share."""
    real = REAL[REAL.outage == "all paused"]

    lost_s = simulate("all paused")

    assert (lost_s < OUTAGE_S).sum() == (real.session == "given up").sum()
    assert len(lost_s) / len(real) == pytest.approx((real.session == "expired").mean(), abs=0.4)
