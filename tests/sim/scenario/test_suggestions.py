"""A key that is a reasonable guess, and not a typo, gets the right suggestion."""

import pytest

from leadersim._run.loading import loads
from sim.scenario import ScenarioError


@pytest.mark.parametrize(
    ("text", "override", "suggestion"),
    [
        ("faults: [{at: 1s, kill: leader}]", "", "crash"),
        ("faults: [{at: 1s, suspend: leader, for: 1s}]", "", "pause"),
        ("faults: [{time: 1s, crash: leader}]", "", "at"),
        ("faults: [{at: 1s, isolate: leader, duration: 1s}]", "", "for"),
        ("faults: [{at: 1s, crash: primary}]", "", "leader"),
        ("nemesis: []", "", "faults"),
        ("members: 5", "", "protocol.nodes"),
        ("nodes: 5", "", "protocol.nodes"),
        ("", "members=5", "protocol.nodes"),
        ("", "protocol.members=5", "nodes"),
        ("", "protocol={name: etcd, members: 5}", "servers"),
        ("", "heartbeat_interval=10ms", "protocol.heartbeat_interval"),
        ("", "latncy=5ms", "network.latency"),
        ("", "packet_loss=5%", "network.loss"),
        ("", "fsync=5ms", "disk.fsync"),
        ("network: {delay: 5ms}", "", "latency"),
    ],
)
def test_a_guess_gets_the_right_suggestion(text: str, override: str, suggestion: str) -> None:
    """Spelling alone would suggest nothing, or something else: `membership` for `members`."""
    with pytest.raises(ScenarioError) as caught:
        loads(f"duration: 5s\nprotocol: raft\n{text}\n", overrides=[override] if override else [])
    (problem,) = caught.value.problems

    assert problem.message.endswith(f"did you mean '{suggestion}'?")


@pytest.mark.parametrize(
    ("name", "suggestion"),
    [
        ("k8s", "'kubernetes'"),
        ("k3s", "'kubernetes'"),
        ("k8s-lease", "'kubernetes'"),
        ("Raft", "'raft'"),
        ("zk", "'zookeeper' or 'zookeeper-ensemble'"),
        ("ZooKeeper", "'zookeeper'"),
        ("pg", "'patroni' or 'lease'"),
        ("redis", "'redis-sentinel'"),
        ("sentinel", "'redis-sentinel'"),
        ("consul", "'consul-cluster' or 'consul-lock'"),
        ("vault", "'vault-cluster'"),
        ("etcd-clster", "'etcd-cluster'"),
    ],
)
def test_another_name_of_a_product_suggests_its_protocols(name: str, suggestion: str) -> None:
    with pytest.raises(ScenarioError, match=rf"did you mean {suggestion}\?"):
        loads(f"duration: 1s\nprotocol: {name}")


@pytest.mark.parametrize(
    ("protocol", "advice"),
    [
        ("{name: lease, ttl: 6s}", "lower renew_interval or raise ttl"),
        ("{name: lock-server, renew_fraction: 1}", "lower renew_fraction or raise ttl"),
        (
            "{name: etcd-cluster, heartbeat_interval: 500ms}",
            "raise election_timeout or lower heartbeat_interval",
        ),
    ],
)
def test_a_broken_rule_names_the_settings_to_change(protocol: str, advice: str) -> None:
    with pytest.raises(ScenarioError, match=advice):
        loads(f"duration: 1s\nprotocol: {protocol}")
