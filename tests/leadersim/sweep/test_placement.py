"""The arguments of a call decide whether the user's code runs from memory or from its saved files."""

import importlib
import os
from collections.abc import Callable
from functools import partial
from pathlib import Path
from types import ModuleType

import pytest

import leadersim
from analysis.render import Answer
from leadersim._sweep import pool_choice, pools, running
from leadersim._sweep.placement import Placement, choose_placement
from leadersim._sweep.user_code import UserCode
from leadersim.errors import UserError
from leadersim.examples import lease
from sim.interface import command_line, one_call
from sim.steps.observation import observe

LEASE = f"{lease.__name__}:SPEC"
BROKEN_LEASE = """\
import dataclasses, os, pathlib
from leadersim.examples import lease

SHARE = 0.01  # the bug: the server ends a lease long before its holder does

@dataclasses.dataclass(frozen=True)
class Settings(lease.SPEC.parameters):
    pass

class Server(lease.Server):
    def start(self):
        pathlib.Path(__file__).with_name(f"{os.getpid()}.pid").touch()
        self.ttl = int(self.ttl * SHARE)
        super().start()

roles = lease.SPEC.roles[0], dataclasses.replace(lease.SPEC.roles[1], create=Server)
SPEC = dataclasses.replace(lease.SPEC, roles=roles, parameters=Settings)
"""


@pytest.fixture
def module(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    """Return a newly imported broken lease, in a process that has two cores to itself."""
    (tmp_path / f"{tmp_path.name}.py").write_text(BROKEN_LEASE)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delenv("PYTEST_XDIST_WORKER")
    monkeypatch.setenv("LEADERSIM_COUNTEREXAMPLES", str(tmp_path / "cache"))
    monkeypatch.setattr(pools, "cores", lambda: 2)
    return importlib.import_module(tmp_path.name)


def scenario_of(module: ModuleType) -> dict[str, str]:
    return {"protocol": f"{module.__name__}:SPEC", "duration": "5s"}


def sweep(module: ModuleType, jobs: int | None) -> Answer:
    return leadersim.sweep(scenario_of(module), seeds=2, jobs=jobs)._answer()


def fuzz(module: ModuleType, jobs: int | None) -> Answer:
    return leadersim.fuzz(module.SPEC, cases=2, jobs=jobs)._answer()


def explain(module: ModuleType, jobs: int | None) -> Answer:
    return leadersim.explain(scenario_of(module), jobs=jobs).incident._summary.answer()


def list_codes(answer: Answer) -> set[str]:
    return {finding.code for finding in answer.findings}


@pytest.mark.slow
@pytest.mark.parametrize("call", [sweep, fuzz, explain])
def test_by_default_no_worker_runs_the_code(
    call: Callable[[ModuleType, None], Answer],
    module: ModuleType,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(pool_choice, "SERIAL_S", 0)  # so that workers would pay off
    monkeypatch.setattr(running, "PROBE_S", 0)

    assert "saved-files" not in list_codes(call(module, None))
    assert [file.stem for file in tmp_path.glob("*.pid")] == [str(os.getpid())]


@pytest.mark.slow
@pytest.mark.parametrize("call", [sweep, fuzz, explain])
def test_with_two_jobs_only_the_saved_file_runs(
    call: Callable[[ModuleType, int], Answer],
    module: ModuleType,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(module, "SHARE", 1)

    assert list_codes(call(module, 2)) >= {"invariant-violated", "saved-files"}
    assert not (tmp_path / f"{os.getpid()}.pid").exists()


@pytest.mark.slow
def test_an_edited_default_reaches_only_workers(module: ModuleType) -> None:
    """A single contender cannot have split brain."""
    one_node = '    nodes: int = lease.parameter(1, "count", "The number of contenders.")'
    Path(str(module.__file__)).write_text(BROKEN_LEASE.replace("    pass", one_node))

    assert leadersim.sweep(scenario_of(module), seeds=1).status == "fail"
    assert leadersim.sweep(scenario_of(module), seeds=1, jobs=2).status == "pass"


@pytest.mark.slow
def test_a_file_that_workers_cannot_import_is_an_error(module: ModuleType) -> None:
    Path(str(module.__file__)).write_text("def unfinished(")

    with pytest.raises(UserError, match="SyntaxError"):
        sweep(module, 2)


@pytest.mark.slow
def test_workers_import_from_the_directory_that_a_notebook_has_changed_to(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "lease_after_cd.py").write_text(BROKEN_LEASE)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend("")

    assert "invariant-violated" in list_codes(sweep(importlib.import_module("lease_after_cd"), 2))


@pytest.mark.slow
def test_a_sweep_says_when_it_reuses_saved_runs(
    module: ModuleType, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    resume = partial(leadersim.sweep, scenario_of(module), seeds=1, out=tmp_path / "out", resume=True)
    assert "sweep-resumed" not in list_codes(resume()._answer())
    monkeypatch.setattr(module, "SHARE", 1)

    assert list_codes(resume()._answer()) >= {"invariant-violated", "sweep-resumed"}
    assert "saved-files" not in list_codes(resume(jobs=2)._answer())
    assert "sweep-resumed" in list_codes(leadersim.read(tmp_path / "out")._answer())


@pytest.mark.parametrize(
    ("uses", "scheduler", "expected"),
    [
        ("raft", None, Placement.ANYWHERE),
        ({"protocol": "raft", "faults": [{"name": f"{__name__}:Fault"}]}, None, Placement.CALLER),
        ({"protocol": "raft", "workload": f"{__name__}:WORK"}, None, Placement.CALLER),
        (LEASE, "tcp://127.0.0.1:9", Placement.WORKERS),
    ],
)
def test_faults_workloads_and_clusters_follow_the_rule(
    uses: object, scheduler: str | None, expected: Placement
) -> None:
    assert choose_placement(UserCode.of(uses), None, scheduler) is expected


def test_the_command_line_may_use_all_cores() -> None:
    with command_line():
        assert choose_placement(UserCode.of(LEASE), None, None) is Placement.ANYWHERE


def test_the_default_pool_has_all_cores_except_under_xdist(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pools, "cores", lambda: 3)
    with pool_choice.pool_for(None, None) as default, pool_choice.pool_for(None, 2) as chosen:
        assert (default.workers, chosen.workers) == (1, 2)
    monkeypatch.delenv("PYTEST_XDIST_WORKER")
    with pool_choice.pool_for(None, None) as default:
        assert default.workers == 3


def test_the_cores_are_limited_by_the_quota_of_a_container(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("loky.backend.context._cpu_count_cgroup", lambda of_machine: 1)

    assert pools.cores() == 1


def test_what_a_patched_protocol_did_is_forgotten_after_the_call() -> None:
    with one_call(), pytest.MonkeyPatch.context() as patch:
        patch.setattr(lease.Contender, "start", lambda self: self.host.lead())
        assert not observe(lease.SPEC).has_terms
    with one_call():
        assert observe(lease.SPEC).has_terms
