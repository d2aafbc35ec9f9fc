"""A standby's polls are independent of the first leader's renewals."""

from statistics import mean

import pytest

from protocols.api import SECOND
from sim.trace.records import BecameLeader
from tests.support.runs import run

POLL_INTERVAL_S = 5
SEEDS = 300


@pytest.mark.slow
@pytest.mark.parametrize("name", ["lease", "lock-server", "leadersim.examples.lease:SPEC"])
def test_a_standby_finds_an_expired_lease_after_half_a_poll_interval(name: str) -> None:
    """The lease is renewed every 5 s and lasts 15 s, so it expires a multiple of 5 s after it was granted.

    The wait for the next poll is then uniform from 0 to 5 s, and its mean of 2.5 s has a standard error of
    0.083 s. If the standby kept the phase with which it lost the first race, the mean would be 1.67 s.
    """
    protocol = {"name": name, "nodes": 2, "ttl": "15s", "poll_interval": f"{POLL_INTERVAL_S}s"}
    if name == "lease":  # the others renew after a third of the lease by default
        protocol["renew_interval"] = "5s"
    waits_s = []
    for seed in range(SEEDS):
        failure = {"at": "12s", "power_off": "leader"}
        result = run(protocol, "35s", failure, seed=seed, warm_up="0s", network={"latency": "100us"})
        first, second = (record for record in result.records if type(record) is BecameLeader)
        waits_s.append((second.at_ns - first.at_ns) / SECOND % POLL_INTERVAL_S)

    assert mean(waits_s) == pytest.approx(POLL_INTERVAL_S / 2, abs=0.25)
