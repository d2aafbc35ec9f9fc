"""Settings of products that break a rule on a slow network, as files and as scenarios."""

from typing import Any

from analysis.render import Finding
from leadersim._run.loading import from_dict, notices_of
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


def far_apart(protocol: Any, **more: Any) -> Scenario:
    """Return a scenario with a round trip of 300 ms."""
    return from_dict({"duration": "30s", "protocol": protocol, "network": {"latency": "150ms"}, **more})


def broken(scenario: Scenario) -> list[Finding]:
    return [finding for finding in notices_of(scenario) if finding.is_broken_rule]
