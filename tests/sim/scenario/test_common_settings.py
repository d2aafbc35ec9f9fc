"""`timeout`, `nodes`, `latency` and `drift` mean the same for every protocol."""

import pytest

import leadersim
from leadersim.errors import ScenarioError
from protocols import registry
from protocols.api import MS, SECOND
from sim.run import topology_of

LEASE = {"duration": "1s", "protocol": {"name": "lease", "ttl": "9s", "renew_interval": "5s"}}
RAFT = {"duration": "1s", "protocol": {"name": "raft", "heartbeat_interval": "10ms", "nodes": 4}}


@pytest.mark.parametrize(
    ("protocol", "expected"),
    [
        ("raft", {"election_timeout": (3 * SECOND, 6 * SECOND), "heartbeat_interval": SECOND}),
        ("lease", {"ttl": 3 * SECOND, "renew_interval": SECOND}),
        ("zookeeper", {"session_timeout": 3 * SECOND, "tick_time": 200 * MS}),
        ("zookeeper-ensemble", {"tick_time": 600 * MS, "sync_limit": 5}),
        (
            "kubernetes",
            {"lease_duration": 3 * SECOND, "renew_deadline": 2 * SECOND, "retry_period": 400 * MS},
        ),
        ("etcd", {"ttl": 3 * SECOND, "election_timeout": SECOND, "heartbeat_interval": 100 * MS}),
        ("vault-cluster", {"performance_multiplier": 3}),
        ("leadersim.examples.lease:SPEC", {"ttl": 3 * SECOND, "poll_interval": 100 * MS}),
    ],
)
def test_timeout_replaces_the_timers_of_the_file(protocol: str, expected: dict[str, object]) -> None:
    scenario = leadersim.load(RAFT, {"timeout": "3s"}, protocol=protocol)
    assert {name: getattr(scenario.protocol.parameters, name) for name in expected} == expected
    assert scenario.dropped == ()
    assert leadersim.loads(scenario.to_yaml()).protocol == scenario.protocol


@pytest.mark.parametrize(
    "overrides",
    [
        ["timeout=3s", "protocol.renew_interval=2s"],
        ["protocol.renew_interval=2s", "timeout=3s"],
        ["protocol={name: lease, timeout: 3s, renew_interval: 2s}"],
    ],
)
def test_a_timer_that_is_given_beside_timeout_wins(overrides: list[str]) -> None:
    parameters = leadersim.load(LEASE, overrides).protocol.parameters
    assert (parameters.ttl, parameters.renew_interval) == (3 * SECOND, 2 * SECOND)


@pytest.mark.parametrize(
    ("protocol", "main_timer", "timeout"),
    [
        ("raft", "election_timeout=150ms..300ms", "150ms"),
        ("lease", "ttl=1s", "1s"),
        ("zookeeper", "session_timeout=30s", "30s"),
    ],
)
def test_the_other_timers_follow_a_main_timer_that_replaces_timeout(
    protocol: str, main_timer: str, timeout: str
) -> None:
    file = {"duration": "1s", "protocol": {"name": protocol, "timeout": "4s"}}
    scenario = leadersim.load(file, [f"protocol.{main_timer}"])
    assert scenario.protocol == leadersim.load(file, {"timeout": timeout}).protocol
    assert not any("4s gives" in notice for notice in scenario.notices)


def test_a_protocol_that_refuses_the_timeout_runs_once_its_own_timer_is_given() -> None:
    """The scenario's `timeout` of 4 s is too short for a Consul session."""
    scenario = leadersim.load("crashed-leader", {"protocol.session_ttl": "20s"}, protocol="consul-lock")
    assert scenario.protocol.parameters.session_ttl == 20 * SECOND


def test_the_main_timer_never_contradicts_timeout_silently() -> None:
    with pytest.raises(ScenarioError, match="leave one of them out"):
        leadersim.load(LEASE, ["protocol.ttl=8s", "timeout=3s"])
    scenario = leadersim.load(LEASE, ["timeout=3s", "protocol.ttl=8s"])
    assert any("ttl 8s takes precedence" in notice for notice in scenario.notices)
    assert "timeout=8s" in str(leadersim.compare(scenario, ["lease", "lock-server"], seeds=1))


@pytest.mark.parametrize(
    ("protocol", "timeout", "reason"),
    [
        ("consul-lock", "4s", "at least 10 s"),
        ("patroni", "10s", "at least 20 s"),
        ("etcd", "1s", "at least 2 s"),
        ("kubernetes", "2500ms", "multiple of 1 s"),
        ("hashicorp-raft", "8ms", "leader_lease_timeout would be too short"),
    ],
)
def test_a_timeout_is_neither_raised_nor_rounded(protocol: str, timeout: str, reason: str) -> None:
    with pytest.raises(ScenarioError, match=reason):
        leadersim.load(RAFT, {"timeout": timeout}, protocol=protocol)


def test_a_comparison_goes_on_after_a_refusal_but_not_after_a_typing_error() -> None:
    result = leadersim.compare(LEASE, ["lease", "etcd"], vary={"timeout": ["1s", "2s"]}, seeds=1)
    assert result.runs[["protocol", "timeout"]].values.tolist() == [
        ["lease", 1],
        ["lease", 2],
        ["etcd", 2],
    ]
    assert [notice.code for notice in result.notices] == ["setting-refused"]
    with pytest.raises(ScenarioError):
        leadersim.compare(LEASE, ["lease", "etcd"], vary={"timeout": ["1x", "2s"]}, seeds=1)


def test_a_comparison_says_that_the_timeouts_differ() -> None:
    notice = leadersim.compare(LEASE, ["lease", "raft"], seeds=1).notices[0]
    assert "lease 9s and raft 150ms" in str(notice)


@pytest.mark.parametrize("protocol", ["raft", "lease", "zookeeper"])
@pytest.mark.parametrize(("pause", "leaders"), [("2400ms", 1), ("9s", 2)])
def test_equal_timeouts_tolerate_equal_pauses(protocol: str, pause: str, leaders: int) -> None:
    # Each is heard from every third of the timeout, so it survives a pause of less than two thirds.
    scenario = {
        "duration": "30s",
        "protocol": {"name": protocol, "nodes": 3, "timeout": "4s"},
        "faults": [{"at": "16s..20s", "pause": "leader", "for": pause}],
    }
    for seed in range(4):
        assert leadersim.run(scenario, seed=seed).leaderships["node"].nunique() == leaders


@pytest.mark.parametrize("protocol", registry.BUILT_IN)
def test_nodes_counts_the_contenders(protocol: str) -> None:
    for overrides, count in ({}, 4), ({"nodes": 5}, 5):
        assert len(topology_of(leadersim.load(RAFT, overrides, protocol=protocol)).group.contenders) == count


def test_the_short_names_stand_for_paths() -> None:
    written = leadersim.load(RAFT, ["latency=7ms", "drift=1%", "nodes={start: 1ms}"]).written
    assert written["network"] == {"latency": "7ms"}
    assert written["clocks"] == {"drift": "1%"}
    assert written["nodes"] == {"start": "1ms"}


def test_a_setting_of_the_servers_points_to_their_protocol() -> None:
    scenario = leadersim.load(RAFT, ["protocol={name: etcd, election_timeout: 2s}"])
    assert "name: etcd-cluster" in scenario.notices[-1]
    with pytest.raises(ScenarioError, match="belongs to etcd-cluster"):
        leadersim.load(RAFT, ["protocol={name: etcd, snapshot_count: 5}"])
