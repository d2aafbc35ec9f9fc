"""What peers pass to `applied` reaches the invariant `state_machine_safety`."""

from __future__ import annotations

from typing import Any

import pytest

import leadersim
from leadersim._fuzz.fuzzer import fuzz_target
from leadersim._fuzz.passed import describe_pass
from leadersim._fuzz.search import FuzzStats
from leadersim._fuzz.service_results import Coverage
from leadersim.errors import UserError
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


@pytest.mark.parametrize(
    ("name", "script", "text"),
    [("SPEC", "object", "pass a str"), ("SPEC", "zero", "from 1"), ("WITH_SERVER", "agree", "is for peers")],
)
def test_a_call_that_could_blame_a_correct_program_is_refused(name: str, script: str, text: str) -> None:
    with pytest.raises(UserError, match=text):
        run_replicas(script, name=name)


@pytest.mark.parametrize(("checked", "row"), [({"state_machine_safety"}, "Held"), (set(), "Not checked")])
def test_a_pass_says_whether_writes_were_checked(checked: set[str], row: str) -> None:
    target = fuzz_target(f"{replicas.__name__}:SPEC", (), ())

    rows = dict(describe_pass(target, FuzzStats(checked=checked), Coverage(peers=target.spec.peers)))

    assert rows.keys() & {"Held", "Not checked"} == {row}
    assert "write" in rows[row]
