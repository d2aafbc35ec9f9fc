"""A search ends near its time limit and at an endless loop, and says what it has cut short."""

import inspect
import json
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._cases.oracle import CaseFinding, Ruling
from leadersim._cli import status
from leadersim._fuzz import budget, families, fuzzer, search
from leadersim._fuzz.scenarios.generate import GROUP_SIZE
from sim.errors import BusyLoop, NotSimulated
from sim.kernel.run_limits import OutOfTime, time_limit
from tests.leadersim.fuzz import looping
from tests.support.loops import impatient  # noqa: F401


def _loop(name: str) -> str:
    line = [each.endswith(f"# {name}") for each in inspect.getsource(looping).splitlines()].index(True) + 1
    return f"tests/leadersim/fuzz/looping.py:{line} in "


@pytest.mark.usefixtures("impatient", "few_reruns")
@pytest.mark.parametrize(
    ("name", "jobs"),
    [
        pytest.param("IN_TIMER", 1, marks=pytest.mark.slow),
        pytest.param("IN_CONSTRUCTOR", 2, marks=pytest.mark.soak),
    ],
)
def test_an_endless_loop_is_a_counterexample(name: str, jobs: int) -> None:
    """The counterexample is shrunk, and `run` and `explain` name the line of the loop."""
    result = leadersim.fuzz(f"{looping.__name__}:{name}", cases=5, jobs=jobs)

    assert _loop(name) in result.scenario["description"]
    assert not result.scenario.get("faults")
    with pytest.raises(BusyLoop, match=_loop(name)):
        leadersim.run(result.scenario)
    assert _loop(name) in " ".join(str(leadersim.explain(result.scenario, jobs=1)).split())


@pytest.mark.slow
def test_an_endless_loop_of_a_service_is_refused_with_its_line() -> None:
    """The loop is ended although the service catches every exception."""
    with pytest.raises(NotSimulated, match=_loop("HOSTED")):
        leadersim.fuzz(f"{looping.__name__}:HOSTED", cases=1)


@pytest.mark.slow
def test_a_hosted_test_case_is_cut_short_and_not_counted(monkeypatch: pytest.MonkeyPatch) -> None:
    """A test case of this service would take several seconds."""
    monkeypatch.setattr(budget, "OVERTIME_MIN_S", 0.3)
    result = leadersim.fuzz(f"{looping.__name__}:POLLING", seconds=0.1)

    assert result.stats.cases == 0
    assert "INCONCLUSIVE" in str(result)


def test_an_unconfirmed_failure_is_inconclusive(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """One unconfirmed failure makes the search inconclusive, although the other test case passes."""
    is_late = iter([False, True])

    def confirmed(*_: Any) -> Ruling:
        if next(is_late, False):
            raise OutOfTime
        return Ruling(None)

    monkeypatch.setattr(families, "confirmed", confirmed)
    monkeypatch.setattr(families, "first_finding", lambda _: CaseFinding("convergence", "leaderless", 0))

    assert status(["fuzz", "bully", "--cases", "2", "--jobs", "1"]) == 3
    screen = capsys.readouterr().out
    assert all(part in screen for part in ("INCONCLUSIVE", "test case 1", "leaderless"))


@pytest.mark.usefixtures("impatient")
def test_a_counterexample_is_announced_and_saved_without_time_to_shrink_it(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    """Standard error is no terminal here, so it has no progress line."""
    monkeypatch.setattr(fuzzer, "time_limit", lambda _: time_limit(0))
    out, copy = tmp_path / "found.yaml", tmp_path / "copy.yaml"
    options = ["--jobs", "1", "--out", str(out), "--out", str(copy)]

    assert status(["fuzz", f"{looping.__name__}:IN_CONSTRUCTOR", *options]) == 1
    said = capsys.readouterr()
    assert _loop("IN_CONSTRUCTOR") in said.err
    assert "[counterexample-not-shrunk]" in said.out
    assert "(not shrunk)" in out.read_text()
    assert copy.read_text() == out.read_text()


@pytest.mark.slow
def test_the_default_search_ends_when_its_work_is_done(monkeypatch: pytest.MonkeyPatch) -> None:
    two_families = leadersim.fuzz("bully", cases=2 * GROUP_SIZE + 1).stats  # and the smallest cluster
    monkeypatch.setattr(budget, "WORK", two_families.work)
    monkeypatch.setattr(search, "CASES_MIN", 1)

    assert leadersim.fuzz("bully").stats.cases == two_families.cases


def test_fuzz_stops_at_the_first_of_two_limits(capsys: pytest.CaptureFixture[str]) -> None:
    status(["fuzz", "bully", "--cases", "50", "--for", "1ms", "--jobs", "1", "--json"])

    assert json.loads(capsys.readouterr().out)["cases"] < 50
