"""`fuzz` and `explain` run services in the fork server, and count that work against their budgets."""

import sys
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._addons.hosted.fuzz import screen
from leadersim._addons.hosted.fuzz.cases import ServiceCases
from leadersim._cases.oracle import check_case
from leadersim._cases.shrink import shrink
from leadersim._cli.output.console import find_modules_here
from leadersim._explain.ablation import diagnose
from leadersim._explain.failure import FailureSignature
from leadersim._fuzz.fuzzer import fuzz_target
from protocols.api import SECOND
from sim.errors import UserError
from sim.faults.triggers import RecordedRequest
from sim.kernel.run_limits import RunLimits, work_s
from sim.run import simulate
from sim.syntax.yaml_document import to_yaml
from sim.trace.records import BecameLeader, Message, Started
from tests.addons.hosted.support import CUT, PAUSE, lock_scenario, planted_scenario
from tests.support.verdicts import list_failed_properties

TWO = FailureSignature("exclusive_leadership", beyond_assumptions=True)
RAFT, LEASE = "leadersim.examples.raft:SPEC", "leadersim.examples.lease:SPEC"


@pytest.mark.slow
def test_the_partition_explains_the_split_brain() -> None:
    """A long isolation of the holder of an unchecked lock causes split brain. A short pause does not."""
    case = lock_scenario("THREAD", [{"at": "5s", "pause": "leader", "for": "1s"}, *CUT]) | {"seed": 3}
    begun = work_s()
    found = diagnose(case, TWO, budget_s=0.5)

    assert found.failures == found.runs
    assert [(part.necessary, part.irrelevant) for part in found.ablations] == [(False, True), (True, False)]
    assert work_s() - begun > 0.5


@pytest.mark.slow
def test_shrinking_a_service_ends_with_its_budget() -> None:
    """The budget counts the work of the fork server."""
    tried = []

    def fails(case: dict[str, object]) -> int | None:
        tried.append(case)
        return TWO.occurs_at(case)

    workload = {"name": "external-store", "rate": "1/s"}  # so that one run costs less than the budget
    shrink(lock_scenario("THREAD", CUT) | {"seed": 1, "workload": workload}, fails, budget_s=0.2)

    assert 1 < len(tried) < 12


def search(name: str, **options: Any) -> leadersim.FuzzResult:
    """Search a service of `planted.py`. Two test cases precede the faults at its requests."""
    return leadersim.fuzz(f"tests.addons.hosted.planted:{name}", **options)


@pytest.mark.slow
def test_a_counterexample_shows_what_the_program_logged() -> None:
    result = search("COMPLAINING", cases=4)

    assert [each.code for each in result.failures[0].findings] == ["liveness-violated", "error-logged"]
    assert "no lock" in " ".join(str(result).split())


@pytest.mark.slow
def test_the_search_goes_on_and_saves_a_failing_scenario_for_each_cause(tmp_path: Path) -> None:
    result = search("TWO_BUGS", cases=10, out=tmp_path / "bug.yaml", corpus=tmp_path / "corpus")

    assert {(each.cause.property, each.cause.command) for each in result.failures} == {
        ("uncaught_exception", ""),
        ("progress", "SETNX lock"),
        ("progress", "EXPIRE lock"),
    }
    for failure in result.failures:
        assert failure.file is not None
        replayed = leadersim.run(leadersim.load(failure.file, trusted=[result.protocol])).verdict
        assert failure.cause.property in list_failed_properties(replayed)
        assert failure.findings[0] in replayed.findings
    assert len(result.as_dict()["failures"]) == len({each.file for each in result.failures}) == 3

    again = search("TWO_BUGS", cases=3, corpus=tmp_path / "corpus")
    assert {each.cause for each in again.failures} == {each.cause for each in result.failures}
    assert len([*(tmp_path / "corpus").iterdir()]) == 3


@pytest.mark.slow
def test_two_leaders_after_a_reset_fail_unless_they_are_ignored() -> None:
    assert {each.cause.property for each in search("HOPEFUL", cases=4).failures} == {"exclusive_leadership"}
    assert search("HOPEFUL", cases=4, ignore=["exclusive_leadership"]).counterexample is None


@pytest.mark.slow
def test_a_search_passes_once_it_has_tried_every_fault_at_every_request() -> None:
    """The lock has one command, which it sends while another copy leads and while none does.

    Each gets four resets and, since the lock states a deadline, two pauses. Up to ten recovery cases follow.
    """
    short = search("CORRECT", cases=2 + 11)
    without_recovery = search("CORRECT", cases=2 + 12 + 1)
    whole = search("CORRECT", cases=2 + 12 + 10)

    assert whole.coverage is not None
    assert whole.coverage.requests == 2
    assert whole.coverage.planned == 12
    assert whole.status == "pass"
    assert without_recovery.status == "inconclusive"
    assert without_recovery.as_dict()["findings"][0]["code"] == "recovery-not-tested"
    reason = short.as_dict()["findings"][0]
    assert short.status == "inconclusive"
    assert reason["fields"] == {"tried": 11, "planned": 12}


@pytest.mark.slow
def test_a_pause_at_a_request_shows_a_lease_that_is_counted_from_the_reply() -> None:
    (failure,) = search("FROM_THE_REPLY", cases=20).failures

    assert (failure.cause.property, failure.cause.command) == ("exclusive_leadership", "SET lock")
    assert [fault["pause"] for fault in failure.scenario["faults"]] == ["that node"]
    assert failure.struck is not None


def test_scripts_are_distinct_requests_but_no_trigger_has_their_hash() -> None:
    texts = "EVALSHA 758ee2fc 1 lock", "GET lock", "EVALSHA c55a7a2b 1 lock"
    recorded = [RecordedRequest("n1", text, 0, None, "holder", "", (), ()) for text in texts]
    target = fuzz_target("tests.addons.hosted.planted:CORRECT", (), ())
    _, cases = ServiceCases(target, 0, SECOND).at_requests(recorded)

    triggers = [case["faults"][0]["when"] for case in cases]
    assert [(each["request"], each["nth"]) for each in triggers] == [
        ("EVALSHA", 1),
        ("GET lock", 1),
        ("EVALSHA", 2),
    ]


@pytest.mark.slow
def test_what_no_lease_prevents_is_listed_apart(tmp_path: Path) -> None:
    (tmp_path / "pause.yaml").write_text(to_yaml(planted_scenario("WITHOUT_DEADLINE", PAUSE)))
    result = search("WITHOUT_DEADLINE", cases=13, start_with=tmp_path, out=tmp_path / "out.yaml")

    assert result.coverage is not None
    assert result.coverage.random
    assert result.ok
    assert {property for property, _ in result.coverage.unguaranteed} == {"exclusive_leadership"}
    assert result.coverage.files.keys() == result.coverage.unguaranteed.keys()
    for key, file in result.coverage.files.items():
        replayed = leadersim.run(leadersim.load(file, trusted=[result.protocol]))
        assert key in {(each.property, each.broken_assumption) for each in replayed.violations}


@pytest.mark.slow
def test_a_service_that_fails_without_faults_is_searched_no_further() -> None:
    result = search("WITHOUT_EXPIRY", cases=5)

    assert result.stats.cases == 1
    assert result.scenario["faults"] == []
    assert result.status == "fail"


def test_a_lease_that_is_longer_than_declared_is_measured() -> None:
    """A waiter tries every 1.3 s, so it takes over up to that long after the expiry."""
    coverage = search("UNDERSTATED", cases=1).coverage

    assert coverage is not None
    assert 1 <= coverage.lease_s <= 4
    assert coverage.is_lease_measured


@pytest.mark.slow
def test_a_call_that_is_not_simulated_ends_only_its_test_case() -> None:
    result = search("ALERTING", cases=5)

    assert result.stats.cases == 5
    assert len(result.skipped) == 3
    assert result.status == "inconclusive"


@pytest.mark.slow
def test_a_search_cannot_pass_without_the_requests_after_a_crash() -> None:
    result = search("REPAIRING", cases=22)

    assert result.coverage is not None
    assert result.coverage.random, "the faults at the other requests have been tried"
    assert result.status == "inconclusive"


def test_refused_run_is_counted_in_real_time() -> None:
    """The simulated uptime of a service's host, one day, must not count as the fuzzer's CPU time."""
    fenced = lock_scenario("THREAD", []) | {"workload": {"name": "external-store", "fenced": True}}
    with pytest.raises(UserError, match="fencing tokens"):
        leadersim.run(fenced)

    assert RunLimits.elsewhere_s < 3600


@pytest.mark.slow
def test_a_service_is_found_from_other_folders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """`explain` works in the folder of the scenario, and the service is in that of the user."""
    (tmp_path / "in_this_folder.py").write_text("from tests.addons.hosted.lock import COROUTINE as SPEC\n")
    monkeypatch.setattr(sys, "path", [*sys.path])
    monkeypatch.chdir(tmp_path)
    find_modules_here()
    monkeypatch.chdir("/")

    assert (
        check_case(lock_scenario("COROUTINE", []) | {"seed": 1, "protocol": {"name": "in_this_folder:SPEC"}})
        is None
    )


def test_the_abridged_events_of_a_service_keep_an_early_election() -> None:
    run = simulate(leadersim.from_dict({"protocol": RAFT, "duration": "1s"}), 0, trace="full")
    led = next(record for record in run.records if type(record) is BecameLeader)
    started = next(record for record in run.records if type(record) is Started)
    vote = next(each for each in run.details if type(each) is Message and each.target == led.node)
    latest = [started] * screen.EVENTS_MAX

    assert screen._abridge([started, vote, led, started, *latest]) == [vote, led, *latest]
