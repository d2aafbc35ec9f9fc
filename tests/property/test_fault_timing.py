"""Moving a fault by a second does not change the distribution of election time, or the result warns."""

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


@pytest.mark.slow
@pytest.mark.parametrize("first", [{"crash": "leader"}, {"partition": ["leader", "others"]}], ids=str)
def test_a_crash_or_a_partition_does_not_align_rafts_seeds(first: dict[str, str]) -> None:
    """Heartbeats are 2 s apart, so aligned seeds would show the shift of 1 s."""
    fault = {"at": "1s", "for": "14s", **first}
    times = []
    for at_s, seeds in ((30, range(40)), (31, range(40, 80))):
        result = sweep("raft", [fault, {"at": f"{at_s}s", "crash": "leader"}], seeds, duration="35s")
        assert not find_warning(result)
        crashes = result.leader_changes.query("onset >= 30")
        times.append(crashes.onset - crashes.last_contact)

    assert ks_2samp(*times, method="asymp").pvalue > 0.001


@pytest.mark.parametrize(
    "first",
    [{"pause": "leader"}, {"stop": "leader"}, {"isolate": "leader", "mode": "hold"}],
    ids=str,
)
def test_a_pause_or_a_handover_aligns_rafts_seeds(first: dict[str, str]) -> None:
    faults = [{"at": "1s", "for": "3s", **first}, {"at": "12s", "crash": "leader"}]

    assert "at: 12s..14s" in find_warning(sweep("raft", faults, range(2)))


@pytest.mark.parametrize(
    ("protocol", "timing", "keys", "advice"),
    [
        ("lease", {"at": "12s"}, {"warm_up": "0s"}, "at: 12s..14s"),
        ("lease", {"at": "12s..13s"}, {"warm_up": "5s"}, "at: 12s..14s"),
        ("lease", {"at": "12s"}, {"warm_up": "0s", **JOBS}, "at: 12s..15s"),
        ("lease", {"at": "17s"}, {"warm_up": "0s"}, "`at: 17s..19s` with `duration: 20s`"),
        (
            "lease",
            {"at": "17s"},
            {"warm_up": "0s", "expect": {"availability": ">= 9%"}},
            "(try `at: 15s..17s`)",
        ),
        ("lease", {"every": "8s"}, {}, "jitter: 2s"),
        ("lease", {"every": "8s", "jitter": "2s"}, {}, ""),
        ("lease", {"rate": "1/min"}, {"warm_up": "0s"}, ""),
        ("raft", {"at": "12s"}, {"warm_up": "0s"}, ""),
    ],
    ids=str,
)
def test_the_warning(protocol: str, timing: dict[str, str], keys: dict[str, object], advice: str) -> None:
    warning = find_warning(sweep(protocol, [{**timing, "crash": "leader"}], range(2), **keys))

    assert bool(warning) == bool(advice)
    assert advice in warning
