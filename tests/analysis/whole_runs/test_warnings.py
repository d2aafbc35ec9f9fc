"""A run warns of a risk in its settings even if nothing went wrong in it."""

from typing import Any

import pytest

import leadersim
from tests.support.runs import RAFT_CRASH
from tests.support.short_scenarios import list_codes, run_raft

KUBERNETES = {"name": "kubernetes", "nodes": 2, "lease_duration": "15s", "renew_deadline": "4s"}
HOLDER_CRASH = {"duration": "30s", "protocol": KUBERNETES, "faults": [{"at": "5s", "crash": "leader"}]}


@pytest.mark.parametrize(
    ("protocol", "clocks", "is_risky"),
    [
        ("lease", "{offset: 1h}", False),
        ("lease", "{offset: {uniform: [-5s, 5s]}}", False),
        ("{name: lease, rate_bound: 1%}", "{drift: 0.4%}", False),  # which adds up to more than clock_error
        ("lease", "{offset: 5s, ntp: {every: 4s, mode: step}}", True),
        ("{name: lease, time: client, unsafe: true}", "{offset: {n2: 5s}}", True),
    ],
)
def test_wall_clock_is_a_risk_only_if_it_steps_or_is_compared_with_another(
    protocol: str, clocks: str, is_risky: bool
) -> None:
    result = run_raft(f"protocol: {protocol}", f"clocks: {clocks}")

    assert ("safety-not-guaranteed" in list_codes(result)) == is_risky


def test_worst_clock_does_not_hide_the_others_that_exceed_the_limit() -> None:
    result = run_raft(
        "protocol: lock-server", "names: {n2: east}", "clocks: {drift: {n1: 8%, east: -5%, n3: 1ppm}}"
    )

    assert "8% (n1; east also exceeded the bound)" in result.findings[0].text


def test_timers_that_allow_split_brain_get_a_warning_although_no_run_has_any() -> None:
    """A leader acts for renew_deadline + retry_period = 6 s, and a lease of 5 s may be taken before that."""
    compared = leadersim.compare(
        HOLDER_CRASH, vary={"protocol.lease_duration": ["5s", "15s"]}, seeds=2, jobs=1
    )

    short, long = (summary.as_dict() for summary in compared._summaries)
    assert short["status"] == "pass"
    assert short["findings"][0]["code"] == "stale-leader-after-partition"
    assert "warning" not in [finding["severity"] for finding in long["findings"]]


@pytest.mark.parametrize(
    "protocol",
    [
        "zk-naive-create",
        "etcd-naive-blind-put",
        {"name": "raft", "reads": "unsafe_lease", "check_quorum": True},
    ],
)
def test_what_is_known_to_be_unsafe_has_a_warning_even_without_faults(protocol: Any) -> None:
    assert "unsafe-settings" in list_codes(leadersim.run({"duration": "100ms", "protocol": protocol}))


@pytest.mark.parametrize(("fenced", "warns"), [(False, True), (True, False)])
def test_a_harmless_pause_warns_unless_the_store_is_fenced(fenced: bool, warns: bool) -> None:
    scenario = {
        "duration": "3s",
        "protocol": {"name": "lock-server", "ttl": "3s"},
        "workload": {"name": "external-store", "fenced": fenced},
        "faults": [{"at": "1s", "pause": "leader", "for": "100ms"}],
    }
    result = leadersim.run(scenario)

    assert result.verdict.status == "pass"
    assert ("safety-not-guaranteed" in list_codes(result)) == warns


def test_a_run_without_invariants_says_so() -> None:
    assert "invariants-not-checked" in list_codes(leadersim.run(RAFT_CRASH, trace="off"))
