"""The costs that `explain` gives for a longer timeout."""

import pytest

import leadersim
from leadersim._explain.mitigations import mitigations
from leadersim._run.loading import from_dict, load
from leadersim._run.trials import estimate_failover_s

LEASE = {
    "schema": 3,
    "duration": "30s",
    "warm_up": "auto",
    "protocol": {"name": "lease", "nodes": 2, "timeout": "3s"},
    "network": {"latency": "1ms..5ms"},
}


@pytest.mark.slow
def test_the_limits_of_the_failover_time_mostly_hold_the_median_of_a_lease_that_expires():
    held = 0
    for ttl_s in range(3, 33, 3):
        median = estimate_failover_s(load(from_dict(LEASE), [f"protocol.ttl={ttl_s}s"]))
        # The machine fails evenly between two renewals, and the standby polls ten times as often.
        renewal_s = ttl_s / 3
        held += median.low < ttl_s - renewal_s / 2 + renewal_s / 20 < median.high
        assert median.high - median.low < 2 * renewal_s / 3

    assert held >= 8  # limits of 95% miss three times in ten with a chance of 1%


@pytest.mark.slow
def test_the_figures_of_one_incident_are_not_given_as_those_of_the_scenario():
    faults = [{"at": f"{at_s}s", "pause": "leader", "for": "6s"} for at_s in (5, 25, 45)]
    workload = {"name": "external-store", "rate": "3/s", "work": "333ms"}
    scenario = from_dict(LEASE | {"duration": "60s", "faults": faults, "workload": workload})

    assert "downtime of this incident" in " ".join(str(leadersim.explain(scenario, seed=1, jobs=1)).split())


def test_a_timeout_that_outlasts_only_the_shorter_of_two_faults_is_tried():
    faults = [{"at": "5s", "pause": "leader", "for": "5s"}, {"at": "20s", "crash": "leader", "for": "30s"}]
    scenario = from_dict(LEASE | {"duration": "60s", "faults": faults})

    # A lease survives two thirds of its length, so 9 s is the first multiple of 3 s that survives the pause.
    assert ("protocol.ttl=9s",) in [each.settings for each in mitigations(scenario, needed=[0, 1])]
