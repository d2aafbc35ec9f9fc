"""After an outage of its only server, Curator leads again as the real one did."""

import csv
from statistics import median

import pytest

import leadersim
from protocols.api import SECOND
from sim.trace.records import BecameLeader
from tests.support.paths import ROOT

with (ROOT / "validation/calibration/curator_outage.csv").open(encoding="utf-8", newline="") as file:
    TRIALS = list(csv.DictReader(file))
CURATOR = {"name": "zookeeper", "recipe": "curator", "servers": 1, "nodes": 2, "session_timeout": "10s"}
FAULT_S = 20


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "outage_s"), sorted({(row["fault"], row["outage_s"]) for row in TRIALS}))
def test_a_latch_leads_again_when_the_real_one_did(fault: str, outage_s: str) -> None:
    """The simulated server is away for as long as the real one, which had to start Java."""
    trials = [trial for trial in TRIALS if (trial["fault"], trial["outage_s"]) == (fault, outage_s)]
    simulated_s = []
    for seed, trial in enumerate(trials * 4):
        outage = {"at": f"{FAULT_S}s", fault: "s1", "for": f"{trial['serving_s']}s"}
        result = leadersim.run({"duration": "60s", "protocol": CURATOR, "faults": [outage]}, seed=seed)
        before, after = (record for record in result.records if type(record) is BecameLeader)
        simulated_s.append(after.at_ns / SECOND - FAULT_S)
        # Attempts to reconnect are up to 2.1 s apart, so chance decides whether a client finds a server
        # that returns just before Curator gives up its session, 10.1 s after the crash.
        is_race = 8 < float(trial["serving_s"]) < 10.1
        if fault != "wipe" and not is_race:  # after a wipe, a new znode can have the czxid of the old one
            assert str(after.term == before.term) == trial["same_znode"]

    assert median(simulated_s) == pytest.approx(median(float(trial["led_s"]) for trial in trials), abs=1)
