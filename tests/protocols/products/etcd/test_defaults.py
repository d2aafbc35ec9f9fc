"""`etcd` behaves as clientv3 does unless it is configured, and says what that means."""

from typing import Any

import pytest

import leadersim
from leadersim._run.loading import from_dict
from protocols.api import SECOND
from protocols.products.etcd.cluster import ClusterParameters
from protocols.products.etcd.parameters import EtcdParameters
from sim.scenario import Scenario
from tests.support.raft import measured
from tests.support.runs import make_scenario


def etcd_scenario(*faults: dict[str, Any], duration: str = "20s", **settings: Any) -> Scenario:
    protocol = {"name": "etcd", **settings}
    return from_dict(make_scenario(protocol, duration, *faults, network={"latency": "2ms"}))


def test_the_members_have_the_defaults_of_etcd() -> None:
    """A scenario need not name a preset to get pre-vote, for example."""
    assert EtcdParameters().raft == ClusterParameters().raft


def test_the_members_take_the_timers_of_etcd() -> None:
    loaded = etcd_scenario(heartbeat_interval="250ms", election_timeout="5100ms")

    assert loaded.protocol.parameters.election == 5 * SECOND
    assert "5.1 s runs as 5 s" in loaded.notices[0]


@pytest.mark.slow
@pytest.mark.parametrize(("settings", "is_down"), [({}, True), ({"keep_alive_time": "10s"}, False)])
def test_a_client_without_pings_stays_with_an_unreachable_member(
    settings: dict[str, str], is_down: bool
) -> None:
    """The keep-alives go unanswered until the session ends. With pings, the client moves on within 30 s."""
    faults = [{"at": "20s", "isolate": server, "for": "80s"} for server in ("s1", "s2", "s3")]
    cuts = [etcd_scenario(fault, duration="100s", nodes=2, **settings) for fault in faults]

    assert any(measured(cut, "downtime", seed) for cut in cuts for seed in range(4)) == is_down
    assert any("no pings" in line for line in cuts[0].notices) == is_down


@pytest.mark.parametrize("recipe", ["election", "mutex"])
def test_a_contender_leaves_the_queue_on_sigterm(recipe: str) -> None:
    """The leader and the waiting contenders delete their keys, which take a minute to expire."""
    stopped = etcd_scenario(
        {"at": "8s", "stop": "a follower"}, {"at": "10s", "stop": "leader"}, recipe=recipe
    )

    for seed in range(4):
        assert 0 < measured(stopped, "downtime", seed) < 0.1
        assert measured(stopped, "split_brain_time", seed) == 0


def test_values_that_are_raised_have_a_notice() -> None:
    """etcd grants at least 1.5 election timeouts, and gRPC pings at most every 10 s."""
    ttl, pings = etcd_scenario(ttl="1s", keep_alive_time="2s", deadline="request").notices

    assert "1 s to 2 s" in ttl
    assert "2 s to 10 s" in pings


def test_a_contender_uses_no_lease_id_again_after_its_machine_has_booted() -> None:
    """Its clock starts again, and its first lease has expired by then."""
    faults = [{"at": "2s", "power_off": "leader", "for": "8s"}]

    result = leadersim.run({"duration": "15s", "protocol": {"name": "etcd", "ttl": "3s"}, "faults": faults})

    assert (result.status, result.metrics["leader_changes"]) == ("pass", 1)
