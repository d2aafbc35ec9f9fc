"""What a search in Python saves by itself, and the faults of users."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._cli.program import status
from leadersim._fuzz import families, search
from leadersim._fuzz.corpus import CACHE_VARIABLE
from leadersim._fuzz.scenarios.generate import GROUP_SIZE
from leadersim.examples import raft
from leadersim.faults import Fault
from protocols import registry
from sim.kernel.run_limits import events

pytestmark = pytest.mark.slow


class Forgetful(raft.Server):
    """Saves its term, but not its vote."""

    def persist(self, term: int, voted_for: str | None) -> None:
        super().persist(term, None)
        self.voted_for = voted_for


class Stall(Fault):
    """A fault of the user's own."""

    def begin(self, on: Any) -> None:
        """Do nothing."""


OWN_FAULT = f"""
duration: 2s
protocol: example-raft
faults: [{{at: 1s, name: "{__name__}:Stall", for: 1s}}]
"""


@pytest.fixture(autouse=True)
def _in_a_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "cache"))
    monkeypatch.setattr("leadersim._fuzz.result.CASES_MIN", 1)
    monkeypatch.setattr("protocols.registry._registered", {})


def fuzz(server: type[raft.Server], **options: Any) -> leadersim.FuzzResult:
    """Search a spec that no module defines, as a new process would."""
    registry._registered.clear()
    return leadersim.fuzz(replace(raft.SPEC, roles=(replace(raft.SPEC.roles[0], create=server),)), **options)


def test_a_counterexample_is_tried_first_and_changes_nothing_once_it_is_out_of_date() -> None:
    before, found, again = fuzz(raft.Server, cases=2), fuzz(Forgetful), fuzz(Forgetful)

    assert found.file is not None
    assert (again.status, again.file, again.stats.cases) == ("fail", found.file, 0)
    assert fuzz(Forgetful, keep=["nodes"]).stats.cases > 0

    for name, text in {
        "message": "protocol: NAME\nsteps: [{node: n1, receive: Renamed, from: n2}]",
        "setting": "protocol: {name: NAME, renamed: 1}\nduration: 1s",
    }.items():
        found.file.with_stem(f"counterexample-{name}").write_text(text.replace("NAME", found.protocol))
    fixed = fuzz(raft.Server, cases=2)
    assert fixed
    assert str(fixed) == str(before)


def test_a_counterexample_that_cannot_be_saved_is_still_reported() -> None:
    Path("cache").touch()
    result = fuzz(Forgetful, out="cache/out.yaml")

    assert (result.status, result.file) == ("fail", None)


def test_a_fault_of_the_user_is_trusted_only_in_a_given_scenario() -> None:
    Path("own.yaml").write_text(OWN_FAULT)
    command = ["fuzz", "leadersim.examples.raft:SPEC", "own.yaml", "--cases", "2", "--jobs", "1"]

    assert [status(command), status([*command, "--trust"])] == [2, 0]
    assert "trust" in fuzz(raft.Server, corpus=".", cases=1).skipped[0]

    Path("copy.yaml").write_text(OWN_FAULT)
    assert fuzz(raft.Server, start_with="own.yaml", corpus=".", cases=1).skipped == ()


def test_a_given_scenario_is_repeated_with_other_seeds(monkeypatch: pytest.MonkeyPatch) -> None:
    Path("own.yaml").write_text(OWN_FAULT)
    seeds, run = set(), families._run

    def note_seed(target: families.FuzzTarget, trial: Any) -> families.CaseOutcome:
        if "Stall" in str(trial.case):
            seeds.add(trial.case["seed"])
        return run(target, trial)

    monkeypatch.setattr(families, "_run", note_seed)

    first_batch = (search.BATCH - 1) * GROUP_SIZE + 1  # one family has only the smallest cluster

    assert fuzz(raft.Server, start_with="own.yaml", cases=first_batch + 3)
    assert len(seeds) == 1 + 3


def test_saved_counterexamples_do_not_use_up_the_time(monkeypatch: pytest.MonkeyPatch) -> None:
    """The clock counts 5,000 events as a second, and a harmless file has more."""
    found = fuzz(Forgetful)
    assert found.file is not None
    found.file.write_text(f"protocol: {found.protocol}\nduration: 5min\nfaults: [{{at: 0s, isolate: all}}]")
    monkeypatch.setattr(families, "cpu_s", lambda: events() / 5000)

    assert fuzz(Forgetful, seconds=1).status == "fail"
