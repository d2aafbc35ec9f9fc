"""The recordings in `validation/bugs` show what their page claims. Only the tests of the soak need Go."""

import shutil
import signal
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

import leadersim
from leadersim._run.loading import from_dict
from sim.errors import UserError
from validation.bugs import page, symptoms
from validation.bugs.__main__ import main
from validation.bugs.catalogue import BUGS, Bug
from validation.bugs.runs import Seeds, checksum, record, recorded, run_model, shows
from validation.bugs.symptoms import History, Leadership
from validation.conformance import libraries
from validation.conformance.combinations import CLIENT_GO, Combination
from validation.conformance.machine import Program
from validation.conformance.outcomes import recorded as recorded_outcomes
from validation.conformance.page import with_sections

NAMED = {bug.name: bug for bug in BUGS}
SUCCESSOR, DEADLOCK = NAMED["client-go-releases-successor"], NAMED["etcd-pre-vote-deadlock"]


@pytest.mark.parametrize("bug", BUGS, ids=list(NAMED))
def test_the_recording_is_current_and_shows_the_bug(bug: Bug) -> None:
    """`python -m validation.bugs --record` renews it."""
    recording = recorded(bug)

    assert recording.checksum == checksum(bug)
    assert list(recording.releases) == [*bug.introduced, bug.affected, bug.fixed]
    assert shows(bug, recording)


@pytest.mark.parametrize(
    ("affected", "fixed"),
    [(Seeds([0], []), Seeds([], [])), (Seeds([], []), Seeds([], [])), (Seeds([0], [0]), Seeds([0], [0]))],
    ids=["no symptom", "never fails", "not fixed"],
)
def test_a_verdict_alone_is_no_reproduction(affected: Seeds, fixed: Seeds) -> None:
    releases = {DEADLOCK.affected: affected, DEADLOCK.fixed: fixed}

    assert not shows(DEADLOCK, replace(recorded(DEADLOCK), releases=releases))


@pytest.mark.parametrize(
    ("symptom", "with_it", "other_failure"),
    [
        (symptoms.two_successors, [("n2", 18, 37), ("n3", 26)], [("n1", 0, 37), ("n2", 18)]),
        (symptoms.waits_for_expiry, [("n1", 0, 5), ("n2", 21)], [("n1", 0, 5)]),
        (symptoms.never_elects, [("n1", 0, 5)], [("n1", 0, 5), ("n2", 29)]),
        (symptoms.no_successor, [("n1", 0, 5), ("n2", 16)], [("n1", 0, 5), ("n2", 14)]),
        (symptoms.elects_late, [("n1", 0, 5), ("n1", 21)], []),
        (symptoms.deposed_on_return, [("n1", 0, 12)], [("n1", 0, 6), ("n2", 8)]),
        (symptoms.never_steps_down, [("n1", 0), ("n2", 7)], [("n1", 0, 9), ("n2", 7)]),
        (symptoms.nonvoter_leads, [("n1", 0, 5), ("n4", 6)], [("n4", 0, 5), ("n2", 6)]),
    ],
)
def test_a_symptom_tells_its_bug_from_another_failure(symptom: Any, with_it: Any, other_failure: Any) -> None:
    """The fault lasts from 5 s to 10 s."""
    assert symptom(History([Leadership(*each) for each in with_it], 5, 10))
    assert not symptom(History([Leadership(*each) for each in other_failure], 5, 10))


@pytest.mark.slow
def test_the_pages_are_up_to_date() -> None:
    """`python -m validation.bugs.page` renews them."""
    assert with_sections(page.SUMMARY, page.summary) == page.SUMMARY.read_text("utf-8")
    assert with_sections(page.DETAILS, page.bugs, page.models) == page.DETAILS.read_text("utf-8")


@pytest.mark.slow
def test_the_model_releases_the_lease_of_a_successor_unless_it_has_the_fix() -> None:
    assert run_model(SUCCESSOR).with_symptom
    assert run_model(SUCCESSOR, release_checks_holder=True) == Seeds([], [])


def test_the_client_go_of_the_conformance_suite_has_that_fix() -> None:
    """Only the paused leader loses its leadership. With the bug, its successor sometimes does too."""
    settings = CLIENT_GO.defaults | {"release_on_cancel": True}

    runs = recorded_outcomes(Combination(CLIENT_GO, "pause in a renewal", settings))

    assert max(run.lost for run in runs) == 1


@pytest.fixture
def without_go(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(shutil, "which", lambda *names, **options: None)
    monkeypatch.setattr(libraries, "BUILT", tmp_path)
    libraries.load.cache_clear()


@pytest.mark.usefixtures("without_go")
def test_without_go_one_line_says_what_to_install() -> None:
    result = CliRunner().invoke(main, [])

    (line,) = result.output.splitlines()
    assert "https://go.dev/dl" in line
    assert result.exit_code == 1


@pytest.mark.usefixtures("without_go")
@pytest.mark.parametrize(
    ("program", "settings", "message"),
    [
        ("hashicorp", {"version": "v1.6.1"}, "no pre-vote"),
        ("hashicorp", {"nonvoters": 3}, "fewer than nodes"),
        ("etcdraft", {"version": "v3.4.0"}, "not supported"),
        ("clientgo", {"version": "../latest"}, "must be a release"),
    ],
)
def test_what_a_release_cannot_do_is_refused(program: str, settings: dict[str, Any], message: str) -> None:
    with pytest.raises(UserError, match=message):
        from_dict({"duration": "9s", "protocol": {"name": f"{libraries.__name__}:{program}", **settings}})


@pytest.fixture
def wasm() -> Any:
    if not shutil.which("go"):
        pytest.skip("needs Go")
    return pytest.importorskip("validation.conformance.wasm")


@pytest.mark.soak
def test_a_recording_is_reproduced_and_its_instances_are_freed(wasm: Any) -> None:
    """A run starts five processes, and this makes 21 runs."""
    assert record(DEADLOCK) == recorded(DEADLOCK)
    assert len(wasm._resources) <= 2 * 5


@pytest.mark.soak
@pytest.mark.usefixtures("wasm")
def test_ctrl_c_waits_until_the_program_is_suspended(monkeypatch: pytest.MonkeyPatch) -> None:
    finished = []

    def interrupted(*arguments: Any) -> None:
        signal.raise_signal(signal.SIGINT)
        finished.append(True)

    monkeypatch.setattr(Program, "random_get", interrupted)
    with pytest.raises(KeyboardInterrupt):
        leadersim.run(from_dict(DEADLOCK.scenario))

    assert finished
