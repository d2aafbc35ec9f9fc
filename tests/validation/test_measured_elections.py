"""Elections in the models of etcd, Sentinel and ZooKeeper agree with measurements of real processes."""

from statistics import median
from typing import Any

import pytest
from scipy.stats import fisher_exact

from leadersim._run.loading import from_dict
from protocols.api import MS
from sim.run import simulate
from sim.scenario import ScenarioError
from sim.trace.records import BecameLeader, LostLeadership
from tests.support.raft import measured
from validation.conformance.outcomes import QUANTILES, quantiles_agree

REJOINS_MS = (
    1370, 1510, 1820, 1830, 1840, 2090, 2110, 2380, 2400, 2420, 2630, 2710, 2710, 2800, 3220,
    3260, 3480, 3590, 3600, 3630, 3640, 3840, 3910, 3910, 4110, 4140, 4380, 5220, 6000, 6300,
)  # fmt: skip
"""The time without a leader after a member with a stale log and a higher term returned to etcd 3.4.23, with
heartbeats every 300 ms and an election timeout of 1.5 s."""


def times_ms(records: Any, kind: type[BecameLeader | LostLeadership]) -> list[int]:
    return [record.at_ns // MS for record in records if type(record) is kind]


@pytest.mark.slow
def test_a_stale_member_that_returns_to_etcd_delays_the_election_again_and_again() -> None:
    """The timers are ten times the measured ones, as in etcd#12959, which reports a minute."""
    timers = {"heartbeat_interval": "3s", "election_timeout": "15s"}
    scenario = from_dict(
        {
            "warm_up": "0s",
            "duration": "5min",
            "protocol": {"name": "etcd-cluster", "preset": "etcd-3.4", **timers},
            "workload": {"name": "database-primary", "rate": "6/min", "clients": 1},
            "faults": [{"at": "60s..65s", "isolate": "a follower", "for": "70s"}],
            "stop_when": {"event": "leader_elected", "nth": 2},
        }
    )

    runs = [simulate(scenario, seed, "off").records for seed in range(60)]

    gaps = [times_ms(records, BecameLeader)[1] - times_ms(records, LostLeadership)[0] for records in runs]
    for level in QUANTILES.values():
        assert quantiles_agree([10 * gap for gap in REJOINS_MS], gaps, level)


@pytest.mark.soak
def test_sentinel_with_a_short_down_after_sometimes_promotes_a_second_replica() -> None:
    """Redis 7.0.15 did in 1 of 29 trials; see also redis#8607."""
    protocol = {"name": "redis-sentinel", "down_after_milliseconds": "500ms", "failover_timeout": "1s"}
    faults = [{"at": "3s..5s", "crash": "leader"}]
    scenario = from_dict({"duration": "10s", "protocol": protocol, "faults": faults})

    twice = sum(
        len(times_ms(simulate(scenario, seed, "off").records, BecameLeader)) > 2 for seed in range(60)
    )

    assert twice > 0
    assert fisher_exact([[twice, 60 - twice], [1, 28]]).pvalue > 0.05


def test_etcd_has_only_one_model_and_that_loses_leaders_under_heavy_packet_loss() -> None:
    keys = {"duration": "2min", "network": {"latency": {"uniform": ["1ms", "3ms"]}, "loss": "25%"}}
    cluster = from_dict({**keys, "protocol": {"name": "etcd-cluster", "preset": "etcd-3.5"}})

    assert times_ms(simulate(cluster, 1, "off").records, LostLeadership)
    with pytest.raises(ScenarioError, match="etcd-cluster"):
        from_dict({**keys, "protocol": {"name": "raft", "preset": "etcd-3.5"}})


def test_zookeeper_needs_no_preset_to_fail_over_as_measured() -> None:
    """ZooKeeper 3.8.0 took 0.37 s."""
    scenario = from_dict(
        {
            "duration": "20s",
            "protocol": {"name": "zookeeper-ensemble", "tick_time": "2s"},
            "network": {"latency": "150us"},
            "faults": [{"at": "10s..12s", "crash": "leader"}],
        }
    )

    times = [measured(scenario, "failover_time", seed) for seed in range(15)]

    assert median(times) == pytest.approx(0.37, rel=0.1)
