"""Members of etcd that restart campaign as soon as real ones did; see `measure_etcd_restart.py`."""

import pandas as pd
import pytest

from leadersim._run.loading import from_dict
from protocols.api import MS
from sim.run import simulate
from sim.trace.records import BecameLeader, CandidacyChanged
from tests.support.paths import ROOT
from validation.conformance.outcomes import QUANTILES, quantiles_agree

TABLE = pd.read_csv(ROOT / "validation/calibration/etcd_restart.csv", dtype={"starts_ms": str})
REAL = dict(list(TABLE.groupby(["version", "members", "restarted"])))
RESTART_MS = 1000


def time_election_ms(version: str, members: int, starts_ms: str, seed: int) -> tuple[int, int]:
    """Start the members as far apart as in a real trial. Return when one campaigns, and when one leads."""
    restarts = [
        {"at": f"{RESTART_MS + int(after_ms)}ms", "restart": f"n{number}"}
        for number, after_ms in enumerate(starts_ms.split(), 1)
    ]
    scenario = {
        "duration": "8s",
        "protocol": {"name": "etcd-cluster", "preset": f"etcd-{version[:3]}", "nodes": members},
        "network": {"latency": "200us"},
        "faults": [{"at": "500ms", "crash": "all"}, *restarts],
    }
    records = [each for each in simulate(from_dict(scenario), seed).records if each.at_ns >= RESTART_MS * MS]
    campaigned = next(each for each in records if isinstance(each, CandidacyChanged | BecameLeader))
    led = next(each for each in records if isinstance(each, BecameLeader))
    return campaigned.at_ns // MS - RESTART_MS, led.at_ns // MS - RESTART_MS


@pytest.mark.slow
@pytest.mark.parametrize(("version", "members", "restarted"), REAL)
def test_restarted_members_elect_as_soon_as_real_ones(version: str, members: int, restarted: int) -> None:
    """Two of three members skip no ticks, because each is connected to only one peer."""
    real = REAL[version, members, restarted]

    runs = [time_election_ms(version, members, starts, seed) for seed, starts in enumerate(real.starts_ms)]

    campaigns_ms, elections_ms = zip(*runs, strict=True)
    for level in QUANTILES.values():
        assert quantiles_agree(list(real.campaign_ms), campaigns_ms, level)
        assert quantiles_agree(list(real.leader_ms), elections_ms, level)
