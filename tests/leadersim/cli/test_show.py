"""What there is can be listed, for people and for programs."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path

import pytest

from analysis.measures.metrics import METRICS
from leadersim.cli import status
from protocols.api import MS, Preset, ProtocolSpec, Setting, parameter
from sim.errors import Problem, ScenarioError
from tests.support.cli_fakes import FakeScenario, install, passing, words

Capture = pytest.CaptureFixture[str]


@dataclass(frozen=True)
class ToyParameters:
    """One parameter of each kind that is written otherwise than it is stored."""

    timeout: tuple[int, int] = parameter((150 * MS, 300 * MS), "duration_range", "How long.", minimum=MS)
    gap: int = parameter(10 * MS, "rate", "How often.")
    quorum: int = parameter(3, "count", "How many.", minimum=1)
    eager: bool = parameter(True, "flag", "At once.")


SLOW = Preset("slow-toy", "A toy for a slow network.", {"timeout": Setting((MS, 2 * MS), "its manual")})
TOY = ProtocolSpec("toy", "A toy\nprotocol", ToyParameters, (), lambda parameters: (), presets=(SLOW,))


@pytest.fixture
def toy(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let the toy be the only protocol."""
    monkeypatch.setattr("protocols.registry.names", lambda: ["toy"])
    monkeypatch.setattr("protocols.registry.get", lambda name: TOY)


@pytest.mark.usefixtures("toy")
def test_protocols_are_listed_as_objects(capsys: Capture) -> None:
    """Defaults and minima are as a scenario writes them."""
    assert status(words("show protocols --json")) == 0
    assert json.loads(capsys.readouterr().out) == [
        {
            "name": "toy",
            "summary": "A toy protocol",
            "parameters": [
                {
                    "name": "timeout", "unit": "duration_range", "default": ["150ms", "300ms"],
                    "doc": "How long.", "minimum": "1ms",
                },
                {"name": "gap", "unit": "rate", "default": "100/s", "doc": "How often.", "minimum": None},
                {"name": "quorum", "unit": "count", "default": 3, "doc": "How many.", "minimum": 1},
                {"name": "eager", "unit": "flag", "default": True, "doc": "At once.", "minimum": None},
            ],
            "presets": [
                {
                    "name": "slow-toy", "summary": "A toy for a slow network.",
                    "settings": [{"name": "timeout", "value": ["1ms", "2ms"], "source": "its manual"}],
                }
            ],
        }
    ]  # fmt: skip


@pytest.mark.usefixtures("toy")
def test_protocols_are_listed_for_people(capsys: Capture) -> None:
    """A parameter and its default as in a file, its meaning beside it."""
    status(words("show protocols"))
    assert capsys.readouterr().out.splitlines() == [
        "toy                                 A toy protocol",
        "  timeout: [150ms, 300ms]           How long.",
        "  gap: 100/s                        How often.",
        "  quorum: 3                         How many.",
        "  eager: true                       At once.",
        "  preset: slow-toy                  A toy for a slow network.",
        "    timeout: [1ms, 2ms]             its manual",
    ]


@pytest.fixture
def example(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """Let one file be the only example."""
    file = tmp_path / "toy.yaml"
    file.write_text("name: toy\ndescription: >\n  A leader\n  is paused.\n")
    monkeypatch.setattr("sim.scenario.loading.names", lambda: {"basics/toy": file})
    return file


def test_scenarios_are_listed_with_name_and_summary(example: Path, capsys: Capture) -> None:
    """The summary is one line, whatever the file has."""
    assert status(words("show scenarios --json")) == 0
    assert json.loads(capsys.readouterr().out) == [
        {"name": "toy", "summary": "A leader is paused.", "library": "basics/toy", "file": str(example)}
    ]


def test_example_is_shown_as_it_is(example: Path, capsys: Capture) -> None:
    """To copy, by its short name or the one with its folder."""
    for name in ("toy", "basics/toy"):
        assert status(["show", name]) == 0
        assert capsys.readouterr().out == example.read_text()


@pytest.mark.usefixtures("example", "toy")
def test_any_other_word_searches(capsys: Capture) -> None:
    """In names and texts, and for the word that leadersim has for it; what is not there is an error."""
    assert status(["show", "freeze"]) == 0
    assert "scenarios\n  basics/toy                        A leader is paused.\n" in capsys.readouterr().out
    assert status(["show", "how", "often"]) == 0
    assert "settings\n  toy: gap " in capsys.readouterr().out
    assert status(["show", "xyzzy"]) == 2
    assert "nothing is called 'xyzzy'" in capsys.readouterr().err


def test_show_alone_says_what_there_is(capsys: Capture) -> None:
    """In 15 lines."""
    assert status(["show"]) == 0
    assert len(capsys.readouterr().out.splitlines()) <= 15


def test_every_metric_is_listed(capsys: Capture) -> None:
    """And the one family whose names depend on the invariants."""
    assert status(words("show metrics --json")) == 0
    found = {each["name"]: each["unit"] for each in json.loads(capsys.readouterr().out)}
    assert found == {name: each.unit for name, each in METRICS.items()} | {
        "detail.violations.<property>": "count"
    }


def test_a_violation_can_be_looked_up(capsys: Capture) -> None:
    """By the name that it has on the screen, whoever judges it."""
    for name, doc in {"election_safety": "ever leads in a term", "convergence": "a leader serves"}.items():
        assert status(["show", name]) == 0
        assert doc in " ".join(capsys.readouterr().out.split())


def test_dry_run_names_good_and_bad_files(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    """The good on stdout, what is wrong with the bad on stderr, and 2."""
    install(monkeypatch, passing, [FakeScenario("good"), FakeScenario("bad")])

    def load(path: Path, *_: object, trusted: object) -> FakeScenario:
        if "bad" in path.name:
            raise ScenarioError([Problem(path.name, 2, 3, "faults.0", "is wrong")])
        return FakeScenario()

    monkeypatch.setattr("leadersim.loading.load", load)
    monkeypatch.setattr("sim.run.topology_of", lambda scenario: scenario)
    monkeypatch.setattr("sim.run.build", lambda layout, seed: None)

    assert status(words("run x --dry-run")) == 2
    assert capsys.readouterr() == ("0-good.yaml: ok\n", "1-bad.yaml:2:3: faults.0: is wrong\n")
    assert status(words("run x --dry-run --json")) == 2
    assert json.loads(capsys.readouterr().out) == [
        {"file": "0-good.yaml", "ok": True, "problems": []},
        {
            "file": "1-bad.yaml", "ok": False,
            "problems": [
                {"file": "1-bad.yaml", "line": 2, "column": 3, "path": "faults.0", "message": "is wrong"}
            ],
        },
    ]  # fmt: skip
