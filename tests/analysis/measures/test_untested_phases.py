"""A limit is unknown if a fault that no seed moves would fail it at another point between two renewals."""

import pytest

import leadersim
from tests.support.runs import run
from tests.support.short_scenarios import list_codes, load
from tests.support.verdicts import list_expected, list_reasons

# The handover makes a new leader just after 10 s. It renews its lease of 15 s every 5 s, for the last time
# just after 35 s. A crash at 40 s thus costs about 10.5 s, and would cost 15 to 15.5 s right after a renewal.
HANDOVER = "{at: 10s, stop: leader, for: 5s}"
CRASH = "{at: 40s, crash: leader}"


def run_after_handover(faults: str, *settings: str) -> leadersim.Result:
    """Run 100 s of that lease, with these faults after the handover."""
    return leadersim.run(load(f"{HANDOVER}, {faults}", "timeout=15s", "duration=100s", *settings))


@pytest.mark.parametrize(
    ("metric", "tight", "ample"),
    [
        ("election_time", "< 14s", "< 16s"),
        ("failover_time", "< 14s", "< 16s"),
        ("longest_outage", "< 14s", "< 16s"),
        ("downtime", "< 14s", "< 17s"),
        ("availability", "> 86%", "> 83%"),
    ],
)
def test_limit_passes_only_if_it_holds_right_after_a_renewal(metric: str, tight: str, ample: str) -> None:
    assert list_reasons(run_after_handover(CRASH, f"expect.{metric}={tight}").verdict) == ("untested-phase",)
    assert run_after_handover(CRASH, f"expect.{metric}={ample}").status == "pass"


def test_finding_names_the_fault_and_replaces_the_warning() -> None:
    scenario = load(f"{HANDOVER}, {CRASH}", "timeout=15s", "duration=70s", "expect.failover_time=< 14s")
    sweep = leadersim.sweep(scenario, seeds=2, jobs=1)
    (finding,) = (each for each in sweep.findings if each.code == "untested-phase")

    assert "shared-timing" not in list_codes(sweep)
    assert finding.fields["advice"] == "`at: 40s..45s`"
    assert 4.5 <= finding.fields["duration"] <= 5


def test_fault_that_begins_the_failure_decides_the_phase() -> None:
    faults = "{at: 40s, pause: leader, for: 6s}, {at: 40.5s..45.5s, crash: leader}"

    result = run_after_handover(faults, "expect.failover_time=< 14s")

    assert list_reasons(result.verdict) == ("untested-phase",)


def test_stopped_leader_that_does_not_hand_over_is_timed_in_the_same_way() -> None:
    """A Kubernetes controller keeps its Lease when it exits, and renews it every 2 s."""
    faults = {"at": "5s", "pause": "leader", "for": "3s"}, {"at": "19.9s", "stop": "leader"}
    handover_s = run("kubernetes", "30s", *faults).metrics["handover_time"]
    assert handover_s is not None

    result = run("kubernetes", "30s", *faults, expect={"handover_time": f"< {handover_s + 0.001:.4f}s"})

    assert list_reasons(result.verdict) == ("untested-phase",)


def test_wait_before_the_failover_counts_too() -> None:
    """The wait is 4 s plus 10.5 s, and could be 4 s plus 15 s."""
    faults = f"{{at: 36s, crash: r1, for: 6s}}, {CRASH}"
    store = "workload={name: external-store, fenced: true}"

    result = run_after_handover(faults, store, "expect.failover_time=< 17s")

    assert list_reasons(result.verdict) == ("untested-phase",)


def test_partitioned_leader_that_keeps_serving_costs_the_same_in_any_phase() -> None:
    result = run_after_handover("{at: 40s, partition: [leader, servers], for: 20s}", "expect.downtime=< 2s")

    assert result.status == "pass"


def test_phase_does_not_matter_if_the_election_waits_for_a_repair() -> None:
    result = run_after_handover("{at: 40s, crash: servers, for: 20s}", "expect.failover_time=< 23s")

    assert result.status == "pass"


def test_phase_does_not_matter_if_the_crash_is_noticed_at_once() -> None:
    faults = {"at": "5s", "pause": "a follower", "for": "1s"}, {"at": "20s", "crash": "leader"}
    failover_s = run("zookeeper-ensemble", "30s", *faults).metrics["failover_time"]
    assert failover_s is not None

    result = run(
        "zookeeper-ensemble", "30s", *faults, expect={"failover_time": f"< {failover_s + 0.001:.4f}s"}
    )

    assert [check.outcome for check in list_expected(result.verdict)] == ["ok"]
