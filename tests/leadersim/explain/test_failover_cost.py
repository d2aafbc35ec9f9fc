"""The failover time that `explain` gives as the cost of a longer timeout."""

import pytest

from leadersim._run.loading import from_dict, load
from leadersim._run.trials import median_failover_s

LEASE = {
    "schema": 3,
    "duration": "30s",
    "warm_up": "auto",
    "protocol": {"name": "lease", "nodes": 2, "timeout": "3s"},
    "network": {"latency": "1ms..5ms"},
    "workload": {"name": "external-store", "rate": "3/s"},
}


@pytest.mark.slow
@pytest.mark.parametrize("ttl_s", [3, 9, 24])
def test_the_median_is_that_of_a_lease_that_expires(ttl_s):
    scenario = load(from_dict(LEASE), [f"protocol.ttl={ttl_s}s"])
    renewal_s = scenario.protocol.parameters.renew_interval / 1e9
    poll_s = scenario.protocol.parameters.poll_interval / 1e9

    # The machine fails evenly between two renewals. The median of 30 such runs has a standard deviation of 9%
    # of a renewal interval.
    expected_s = ttl_s - renewal_s / 2 + poll_s / 2
    assert median_failover_s(scenario) == pytest.approx(expected_s, abs=2 * 0.09 * renewal_s)
