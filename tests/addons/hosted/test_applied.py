"""What peers pass to `applied` reaches the invariant `state_machine_safety`."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Any

import pytest

import leadersim
from leadersim._addons.hosted.fuzz.cases import ServiceCases
from leadersim._fuzz.fuzzer import fuzz_target
from leadersim._fuzz.passed import describe_pass
from leadersim._fuzz.search import FuzzStats
from leadersim._fuzz.service_results import Coverage
from leadersim.errors import UserError
from protocols.api import SECOND
from sim.run import simulate
from sim.trace.records import Printed
from tests.addons.hosted import replicas
from tests.support.runs import run_without_warm_up
from tests.support.verdicts import list_failed_properties

RESTART = {"at": "1s", "crash": "n2", "for": "1s"}


def run_replicas(script: str, *faults: dict[str, Any], name: str = "SPEC") -> leadersim.Result:
    protocol = {"name": f"{replicas.__name__}:{name}", "script": script}
    return run_without_warm_up(protocol, "12s", *faults, expect="safety")


@pytest.mark.parametrize("script", ["agree", "snapshots", "propose"])
def test_indices_may_repeat_and_jump_and_only_the_leader_gets_proposals(script: str) -> None:
    assert run_replicas(script, RESTART).metrics["violations.state_machine_safety"] == 0


def test_two_values_at_one_index_fail() -> None:
    verdict = run_replicas("differ").verdict

    assert list_failed_properties(verdict) == ("state_machine_safety",)
    assert verdict.violations[0].evidence.startswith("index 2: n1 applied 'n1', n")


@pytest.mark.parametrize(("name", "fails"), [("SPEC", True), ("IN_MEMORY", False)])
def test_a_write_must_survive_a_restart_unless_the_peers_keep_no_state(name: str, fails: bool) -> None:
    verdict = run_replicas("forget", RESTART, name=name).verdict

    assert [each.property for each in verdict.violations] == ["state_machine_safety"]
    assert bool(list_failed_properties(verdict)) == fails


@pytest.mark.slow
def test_the_loss_of_a_long_log_is_noticed_at_its_first_index() -> None:
    assert list_failed_properties(run_replicas("long", RESTART).verdict) == ("state_machine_safety",)


@pytest.mark.parametrize(
    ("name", "script", "notes"),
    [
        ("SPEC", "agree", {"writes-checked": {"exception": ""}}),
        ("SPEC", "silent", {"writes-not-checked": {}}),
        ("SPEC", "differ", {}),
        ("WITH_SERVER", "silent", {}),
    ],
)
def test_a_passing_run_of_peers_says_whether_writes_were_checked(name, script, notes) -> None:
    findings = run_replicas(script, name=name).verdict.findings

    assert {each.code: each.fields for each in findings if each.code.startswith("writes-")} == notes


def test_a_run_with_an_excused_loss_does_not_claim_that_nothing_was_replaced() -> None:
    findings = run_replicas("forget", RESTART, name="IN_MEMORY").verdict.findings

    assert [bool(each.fields["exception"]) for each in findings if each.code == "writes-checked"] == [True]


def test_proposals_are_unique_and_come_in_bursts_while_the_copy_leads() -> None:
    restart = {"at": "20s", "crash": "n1", "for": "1s"}
    scenario = {
        "protocol": f"{replicas.__name__}:PRINTS",
        "warm_up": "0s",
        "duration": "60s",
        "faults": [restart],
    }
    run = simulate(leadersim.from_dict(scenario), 0, trace="full", echo=True)
    printed = [each for each in run.details if type(each) is Printed]
    lines = [each.line.split(maxsplit=2) for each in printed]
    bursts = Counter((each.at_ns, int(line[1])) for each, line in zip(printed, lines, strict=True))

    assert len({value for _, _, value in lines}) == len(lines)
    assert max(float(age) for age, _, _ in lines) < 10
    assert {(length, padding) for (_, padding), length in bursts.items()} == {(1, 0), (5, 0), (30, 10_000)}
    # With gaps that double from 0.05 s to 0.1 s, six or seven bursts fit into each of the two leaderships.
    assert 12 <= len(bursts) <= 14


def test_a_quarter_of_the_cases_strike_after_a_commit_but_only_if_there_are_writes() -> None:
    cases = ServiceCases(fuzz_target(f"{replicas.__name__}:SPEC", (), ()), 0, SECOND)

    def count_at_commits(cases: ServiceCases) -> int:
        return sum("'applied'" in str(cases.random(number, [])["faults"]) for number in range(400))

    assert count_at_commits(cases) == 0
    assert 74 <= count_at_commits(replace(cases, has_writes=True)) <= 126  # three standard deviations


@pytest.mark.parametrize(
    ("name", "script", "text"),
    [("SPEC", "object", "pass a str"), ("SPEC", "zero", "from 1"), ("WITH_SERVER", "agree", "is for peers")],
)
def test_a_call_that_could_blame_a_correct_program_is_refused(name: str, script: str, text: str) -> None:
    with pytest.raises(UserError, match=text):
        run_replicas(script, name=name)


@pytest.mark.parametrize(("script", "text"), [("count", "equals its index"), ("swapped", "to 1,000,000")])
def test_a_call_that_could_hide_a_lost_write_is_refused(script, text):
    with pytest.raises(UserError, match=text):
        run_replicas(script)


@pytest.mark.parametrize(("checked", "row"), [({"state_machine_safety"}, "Held"), (set(), "Not checked")])
def test_a_pass_says_whether_writes_were_checked(checked: set[str], row: str) -> None:
    target = fuzz_target(f"{replicas.__name__}:SPEC", (), ())

    rows = dict(describe_pass(target, FuzzStats(checked=checked), Coverage(peers=target.spec.peers)))

    assert rows.keys() & {"Held", "Not checked"} == {row}
    assert "write" in rows[row]
