"""`fuzz` and `explain` run services in the fork server, and count that work against their budgets."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

import leadersim
from leadersim._cases.oracle import check_case
from leadersim._cases.shrink import shrink
from leadersim._cli.output.console import find_modules_here
from leadersim._diagnosis.ablation import diagnose
from leadersim._diagnosis.failure import FailureSignature
from leadersim._fuzzing.search import FuzzSearch, FuzzStats, FuzzTarget, SearchLimits
from leadersim._sweeps.pools import Pool
from sim.engine.run_limits import RunLimits, work_s
from sim.errors import UserError
from tests.sim.hosted.test_locks import CUT, scenario

TWO = FailureSignature("exclusive_leadership")


@pytest.mark.slow
def test_the_partition_explains_the_split_brain() -> None:
    """A long isolation of the holder of an unchecked lock causes split brain. A short pause does not."""
    case = scenario("THREAD", [{"at": "5s", "pause": "leader", "for": "1s"}, *CUT]) | {"seed": 3}
    begun = work_s()
    found = diagnose(case, TWO, budget_s=0.5)

    assert found.failures == found.runs
    assert [(part.necessary, part.irrelevant) for part in found.ablations] == [(False, True), (True, False)]
    assert work_s() - begun > 0.5


def test_shrinking_a_service_ends_with_its_budget() -> None:
    """The budget counts the work of the fork server."""
    tried = []

    def fails(case: dict[str, object]) -> int | None:
        tried.append(case)
        return TWO.occurs_at(case)

    workload = {"name": "external-store", "rate": "1/s"}  # so that one run costs less than the budget
    shrink(scenario("THREAD", CUT) | {"seed": 1, "workload": workload}, fails, budget_s=0.2)

    assert 1 < len(tried) < 12


@pytest.mark.slow
def test_fuzz_finds_split_brain_and_its_scenario_fails_in_a_run() -> None:
    """Redis forgets the lock in a crash, and a lease ends while its holder is cut off."""
    stats = FuzzStats()
    found = FuzzSearch(FuzzTarget("tests.sim.hosted.lock:THREAD"), 0, stats).run(
        SearchLimits(cases=10), Pool()
    )

    assert found is not None
    assert found.finding.property == "exclusive_leadership"
    assert stats.cpu_s > 0.1
    broken = {each.property for each in leadersim.run(found.case, seed=found.number).violations}
    assert "exclusive_leadership" in broken


def test_refused_run_is_counted_in_real_time() -> None:
    """The simulated uptime of a service's host, one day, must not count as the fuzzer's CPU time."""
    fenced = scenario("THREAD", []) | {"workload": {"name": "external-store", "fenced": True}}
    with pytest.raises(UserError, match="fencing tokens"):
        leadersim.run(fenced)

    assert RunLimits.elsewhere_s < 3600


@pytest.mark.slow
def test_a_service_is_found_from_other_folders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """`explain` works in the folder of the scenario, and the service is in that of the user."""
    (tmp_path / "in_this_folder.py").write_text("from tests.sim.hosted.lock import COROUTINE as SPEC\n")
    monkeypatch.setattr(sys, "path", [*sys.path])
    monkeypatch.chdir(tmp_path)
    find_modules_here()
    monkeypatch.chdir("/")

    assert (
        check_case(scenario("COROUTINE", []) | {"seed": 1, "protocol": {"name": "in_this_folder:SPEC"}})
        is None
    )
