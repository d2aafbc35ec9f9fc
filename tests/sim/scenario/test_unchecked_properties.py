"""A condition on a property that a run does not check would always hold, so it is refused."""

import pytest

import leadersim
from sim.errors import ScenarioError

LIVENESS = "liveness: {heal_at: 1s, within: 1s}"


@pytest.mark.parametrize(
    ("protocol", "more", "name", "reason"),
    [
        ("raft", "", "exclusive_leadership", "raft does not guarantee it"),
        ("kubernetes", "", "log_matching", "kubernetes has no replicated log"),
        ("raft", "", "convergence", "no `liveness` with `within`"),
        ("raft", LIVENESS, "stability", "no `liveness` with `steady`"),
        ("raft", "", "convergance", "did you mean 'convergence'"),
    ],
)
@pytest.mark.parametrize("block", ["expect: {{{}: 0}}", "preconditions: [{} == 0]"])
def test_an_unchecked_property_is_refused(
    protocol: str, more: str, name: str, reason: str, block: str
) -> None:
    condition = block.format(f"violations.{name}")

    with pytest.raises(ScenarioError, match=reason):
        leadersim.loads(f"protocol: {protocol}\nduration: 3s\n{more}\n{condition}")


def test_checked_properties_and_mere_permissions_are_accepted() -> None:
    expect = "{violations.convergence: 0, violations.log_matching: 0, "
    expect += "violations.token_order: '>= 0'}"

    assert len(leadersim.loads(f"protocol: raft\nduration: 3s\n{LIVENESS}\nexpect: {expect}").expect) == 3


def test_a_run_without_invariants_does_not_meet_a_condition_on_them() -> None:
    scenario = {"protocol": "raft", "duration": "1s", "expect": {"violations.election_safety": 0}}

    assert leadersim.run(scenario).verdict.status == "pass"
    assert leadersim.run(scenario, trace="off").verdict.status == "inconclusive"


@pytest.mark.parametrize("total", ["violations", "violations.assumptions_broken"])
def test_no_total_of_violations_is_zero_without_invariants(total: str) -> None:
    scenario = {"protocol": "raft", "duration": "1s", "expect": {total: 0}}

    assert leadersim.run(scenario).verdict.status == "pass"
    assert leadersim.run(scenario, trace="off").verdict.status == "inconclusive"
