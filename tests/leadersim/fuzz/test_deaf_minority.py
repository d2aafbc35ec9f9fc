"""Progress while a minority can send but not hear: checked where promised, and never passed unchecked."""

import pytest

import leadersim
from leadersim._cases.oracle import judge
from leadersim._fuzz.scenarios.generate import CaseGenerator
from protocols.registry import BUILT_IN
from tests.mutants.reported import DEAF


def run_with_deaf_leader(**options: bool) -> leadersim.Result:
    liveness = {"heal_at": "1s", "within": "3s", "steady": "3s", "deaf": "leader"}
    protocol = {"name": "raft", "nodes": 3, **options}
    return leadersim.run({"duration": "10s", "protocol": protocol, "liveness": liveness})


def test_raft_with_both_options_replaces_a_leader_that_cannot_hear() -> None:
    result = run_with_deaf_leader(pre_vote=True, check_quorum=True)

    assert (result.status, result.metrics["leader_changes"]) == ("pass", 1)


@pytest.mark.parametrize("option", ["pre_vote", "check_quorum"])
def test_one_option_alone_promises_nothing_and_so_does_not_pass(option: str) -> None:
    result = run_with_deaf_leader(**{option: True})

    assert result.status == "inconclusive"
    assert "liveness-not-checked" in [finding.code for finding in result.findings]
    assert "both pre_vote and check_quorum" in " ".join(str(result).split())


@pytest.mark.parametrize("name", ["lease", "zookeeper", "etcd", "bully"])
def test_a_protocol_without_the_promise_gets_no_such_case(name: str) -> None:
    assert not list(CaseGenerator(name).list_deaf_cases(0))


@pytest.mark.slow
@pytest.mark.parametrize("number", DEAF)
def test_the_cases_expose_each_planted_bug(number: str) -> None:
    with DEAF[number].applied():
        assert any(map(judge, CaseGenerator("raft").list_deaf_cases(0)))


@pytest.mark.slow
@pytest.mark.parametrize("name", BUILT_IN)
def test_no_built_in_protocol_fails_them(name: str) -> None:
    assert not any(map(judge, CaseGenerator(name).list_deaf_cases(0)))
