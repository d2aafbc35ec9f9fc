"""`run`, `explain` and `check` apply the same rules: what one proposes, the others accept."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import leadersim
from analysis.render import Finding
from leadersim._addons.check.deployment import deployments_of
from leadersim._addons.check.election import Options
from leadersim._addons.check.readers import read
from leadersim._explain.ablation import diagnose
from leadersim._explain.failure import signature_of
from leadersim._explain.mitigations import mitigations
from leadersim._run.loading import from_dict, load, notices_of
from protocols import registry
from protocols.api import MS, Environment
from sim.cluster.topology import Topology
from sim.scenario import Scenario

PRODUCTS = {
    # The code of a rule, a file that breaks it at a round trip of 300 ms, and the same as a protocol.
    "etcd": (
        "timeout-below-ten-round-trips",
        "election-timeout: 1000\nheartbeat-interval: 100",
        {"name": "etcd-cluster"},
    ),
    "consul": (
        "timeout-below-ten-round-trips",
        "server = true\nbootstrap_expect = 3\nperformance { raft_multiplier = 2 }",
        {"name": "consul-cluster", "raft_multiplier": 2},
    ),
    "kubernetes": (
        "no-safety-margin",
        "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"
        "leaderElection: {leaseDuration: 17s, renewDeadline: 10s, retryPeriod: 2s}",
        {"name": "kubernetes", "preset": "kube-scheduler", "lease_duration": "17s"},
    ),
    "zookeeper": (
        "session-too-short",
        "tickTime=2000\ninitLimit=10\nsyncLimit=5\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2",
        {"name": "zookeeper", "session_timeout": "10s"},
    ),
    "patroni": (
        "timers-adjusted",
        "ttl: 25\nloop_wait: 10\nretry_timeout: 10",
        {"name": "patroni", "ttl": "25s"},
    ),
}
CRASH = {"at": "12s..13s", "power_off": "leader"}


def far_apart(protocol: Any, **more: Any) -> Scenario:
    """Return a scenario with a round trip of 300 ms."""
    return from_dict({"duration": "30s", "protocol": protocol, "network": {"latency": "150ms"}, **more})


def broken(scenario: Scenario) -> list[Finding]:
    return [finding for finding in notices_of(scenario) if finding.is_broken_rule]


@pytest.mark.parametrize("product", PRODUCTS)
def test_check_and_run_agree_on_the_rule_and_its_fix(product: str, tmp_path: Path) -> None:
    code, text, protocol = PRODUCTS[product]
    (tmp_path / "file").write_text(text)
    options: dict[str, Any] = {"session_timeout": "10s"} if product == "zookeeper" else {}
    checked = leadersim.check(tmp_path / "file", members=3, rtt="300ms", detail="findings", **options)
    scenario = far_apart(protocol)
    found = broken(scenario)

    assert found[0].code == code
    assert [(each.code, each.fields["fix"]) for each in checked.findings if each.is_broken_rule] == [
        (each.code, each.fields["fix"]) for each in found
    ]
    assert broken(load(scenario, found[0].fields["set"])) == []


@pytest.mark.parametrize("product", PRODUCTS)
def test_explain_proposes_the_fix_and_nothing_that_breaks_a_rule(product: str) -> None:
    scenario = far_apart(PRODUCTS[product][2], faults=[{"at": "12s", "pause": "leader", "for": "12s"}])
    fix = tuple(broken(scenario)[0].fields["set"])
    mended = load(scenario, fix)

    assert mitigations(scenario)[0].settings == fix
    assert [each for each in mitigations(mended, [0]) if broken(load(mended, each.settings))] == []


@pytest.mark.parametrize("product", PRODUCTS)
def test_run_accepts_what_check_may_recommend(product: str, tmp_path: Path) -> None:
    (tmp_path / "file").write_text(PRODUCTS[product][1])
    sizes = ("members=3", "servers=3") if product == "patroni" else ("members=3",)
    (deployment,) = deployments_of(read([str(tmp_path / "file")], Options(sizes, rtt=300 * MS)))
    assert deployment is not None
    candidates = next(deployment.system.candidates(0))

    assert candidates
    assert [each for each in candidates if broken(far_apart(each.block()))] == []


@pytest.mark.parametrize(
    ("protocol", "fix"),
    [
        ("etcd", {"heartbeat_interval": 0.3, "election_timeout": 3}),
        ("hashicorp-raft", {"heartbeat_timeout": 3, "election_timeout": 3}),
        ("nomad-cluster", {"raft_multiplier": 3}),
        ({"name": "vault-cluster", "performance_multiplier": 1}, {"performance_multiplier": 3}),
        ({"name": "consul-lock", "raft_multiplier": 1}, {"raft_multiplier": 3}),
    ],
)
def test_other_users_of_raft_need_ten_round_trips_too(protocol: Any, fix: dict[str, float]) -> None:
    assert broken(far_apart(protocol))[0].fields["fix"] == fix


def test_only_naive_recipes_and_zookeepers_short_session_break_a_rule_by_default() -> None:
    defaults = {name: from_dict({"duration": "1s", "protocol": name}) for name in registry.BUILT_IN}

    assert [name for name, each in defaults.items() if bool(broken(each)) != ("naive" in name)] == [
        "zk-create-watch",
        "zookeeper",
    ]


def test_the_environment_has_the_longest_median_round_trips() -> None:
    """The servers are 140 ms apart, plus twice the median jitter. One link of a contender is slower."""
    regions = {
        "place": {"all": "us", "s2": "eu", "s3": "ap"},
        "matrix": {"us": {"eu": "30ms", "ap": "70ms"}, "eu": {"ap": "140ms"}},
        "jitter": {"uniform": ["0ms", "10ms"]},
    }
    network = {"regions": regions, "links": [{"from": "n1", "to": "s1", "latency": "400ms"}]}
    disk = {"fsync": {"lognormal": {"median": "1ms", "p99": "8ms"}}}
    scenario = from_dict({"duration": "1s", "protocol": "etcd", "network": network, "disk": disk})

    assert Topology(scenario).environment == Environment(150 * MS, 405 * MS, ((8 * MS, 0.01),))


@pytest.mark.slow
def test_a_search_without_time_finds_the_longer_lease_and_names_the_rest() -> None:
    """A standby waits for the lease, so a failover takes 15 s longer with one of 30 s."""
    case = {
        "seed": 1,
        "duration": "90s",
        "protocol": {"name": "kubernetes"},
        "faults": [{"at": "20s", "freeze": "leader", "for": "25s"}],
    }
    incident = leadersim.run(case)
    signature = signature_of(incident, incident.summary.findings[0])
    diagnosis = diagnose(case, signature, budget_s=0.01)
    (longer,) = diagnosis.stopgaps

    assert longer.settings == ("protocol.lease_duration=30s",)
    assert longer.failover_s == pytest.approx((17, 32), abs=2)
    assert ("protocol.renew_deadline=5s",) in [each.settings for each in diagnosis.untried]


@pytest.mark.parametrize("damage", [{}, {"set": [1]}], ids=["missing", "not text"])
def test_saved_advice_is_refused_without_its_settings(damage: dict[str, Any]) -> None:
    fields = {"notice": "a", "remedy": "b"}
    saved = {"code": "unsafe-settings", "place": "", "fields": fields | {"set": ["duration=1s"]}}
    Finding.from_dict(saved)

    with pytest.raises((LookupError, TypeError)):
        Finding.from_dict(saved | {"fields": fields | damage})


@pytest.mark.parametrize(
    ("protocol", "name"),
    [
        ({"name": "redlock"}, "node_timeout"),
        ({"name": "lock-server", "request_timeout": "300ms"}, "request_timeout"),
        ({"name": "lease", "request_timeout": "300ms"}, "request_timeout"),
        ({"name": "shedlock", "request_timeout": "300ms"}, "request_timeout"),
    ],
)
def test_a_wait_for_a_reply_must_outlast_the_round_trip(protocol: dict[str, str], name: str) -> None:
    scenario = far_apart(protocol)
    (rule,) = broken(scenario)
    mended = load(scenario, rule.fields["set"])

    assert rule.code == "timeout-below-round-trip"
    assert rule.fields["parameters"] == [name]
    assert broken(mended) == []
    assert [bool(leadersim.run(each).leaderships.size) for each in (scenario, mended)] == [False, True]


def follow_advice(name: str, latency: str) -> Scenario:
    """Return a scenario with a timeout of 6 s, and with the fix of each rule that it broke."""
    protocol = {"name": name, "timeout": "6s"}
    scenario = from_dict({"duration": "120s", "protocol": protocol, "network": {"latency": latency}})
    return load(scenario, [setting for rule in broken(scenario) for setting in rule.fields["set"]])


@pytest.mark.parametrize("name", ["lease", "kubernetes", "etcd", "zookeeper"])
def test_a_fix_holds_although_a_timeout_derives_the_other_timers(name: str) -> None:
    """A longer lease_duration would lengthen renew_deadline too, and slower etcd servers refuse 6 s."""
    assert broken(follow_advice(name, "1500ms")) == []


@pytest.mark.parametrize("latency", ["900ms", "1500ms"])
@pytest.mark.parametrize("name", ["lease", "lock-server", "redlock", "kubernetes", "etcd", "zookeeper"])
def test_the_advice_for_a_slow_network_lets_a_leader_keep_its_lease(name: str, latency: str) -> None:
    """A lease of 6 s that is renewed after 2 s does not last for three round trips of 1.8 s."""
    assert len(leadersim.run(follow_advice(name, latency)).leaderships) == 1
