"""Moving a fault by a second does not change the distribution of election time, or the result warns."""

from __future__ import annotations

import pytest
from scipy.stats import ks_2samp

import leadersim

PROTOCOLS = ["raft", "lease", "zookeeper"]
FAULTS = [{"crash": "leader"}, {"isolate": "leader"}, {"pause": "leader", "for": "20s"}]
JOBS = {"workload": {"name": "job-scheduler", "interval": "3s", "fenced": True}}


def sweep(protocol: str, faults: list[dict[str, str]], seeds: range, **keys: object) -> leadersim.Sweep:
    cluster = {
        "protocol": {"name": protocol, "nodes": 3, "timeout": "6s"},
        "network": {"latency": "1ms..5ms"},
    }
    return leadersim.sweep({"duration": "18s", "faults": faults, **cluster, **keys}, seeds=seeds, jobs=1)


def find_warning(result: leadersim.Sweep) -> str:
    return "".join(str(finding) for finding in result.findings if finding.code == "shared-timing")


def assert_same_distribution(early: leadersim.Sweep, late: leadersim.Sweep) -> None:
    assert not find_warning(early)
    assert ks_2samp(early.runs["election_time"], late.runs["election_time"], method="asymp").pvalue > 0.001


@pytest.mark.slow
@pytest.mark.parametrize("workload", [{}, JOBS], ids=["idle", "jobs"])
@pytest.mark.parametrize("fault", FAULTS, ids=str)
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_single_fault(protocol: str, fault: dict[str, str], workload: dict[str, object]) -> None:
    early = sweep(protocol, [{"at": "12s", **fault}], range(20), **workload)
    late = sweep(protocol, [{"at": "13s", **fault}], range(20, 40), **workload)

    assert_same_distribution(early, late)


@pytest.mark.slow
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_second_fault_warns_until_it_has_a_range(protocol: str) -> None:
    """The pause outlasts a renewal interval of 2 s, so all seeds renew when it ends."""
    pause = {"at": "1s", "pause": "leader", "for": "2s"}

    fixed = sweep(protocol, [pause, {"at": "12s", "crash": "leader"}], range(2))
    early = sweep(protocol, [pause, {"at": "12s..14s", "crash": "leader"}], range(20))
    late = sweep(protocol, [pause, {"at": "13s..15s", "crash": "leader"}], range(20, 40))

    assert "at: 12s..14s" in find_warning(fixed)
    assert_same_distribution(early, late)


@pytest.mark.parametrize(
    ("protocol", "timing", "keys", "advice"),
    [
        ("lease", {"at": "12s"}, {"schema": 2}, "at: 12s..14s"),
        ("lease", {"at": "12s..13s"}, {"warm_up": "5s"}, "at: 12s..14s"),
        ("lease", {"at": "12s"}, {"schema": 2, **JOBS}, "at: 12s..15s"),
        ("lease", {"at": "17s"}, {"schema": 2}, "`at: 17s..19s` with `duration: 20s`"),
        ("lease", {"every": "8s"}, {}, "jitter: 2s"),
        ("lease", {"every": "8s", "jitter": "2s"}, {}, ""),
        ("lease", {"rate": "1/min"}, {"schema": 2}, ""),
        ("raft", {"at": "12s"}, {"schema": 2}, ""),
    ],
    ids=str,
)
def test_the_warning(protocol: str, timing: dict[str, str], keys: dict[str, object], advice: str) -> None:
    warning = find_warning(sweep(protocol, [{**timing, "crash": "leader"}], range(2), **keys))

    assert bool(warning) == bool(advice)
    assert advice in warning
