"""`leadersim show` as text and as JSON, and `run --dry-run`."""

import json
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest
from pydantic import Field

from analysis.measures.metrics import METRICS
from analysis.render.catalogue import catalogue
from analysis.render.terminal import OutputCapabilities
from leadersim._cli import status
from leadersim._cli.commands.show import TOPICS
from protocols import registry
from protocols.api import MS, Preset, ProtocolSpec, Setting, parameter
from sim.errors import Problem, ScenarioError
from sim.faults import FAULTS, Fault
from sim.invariants import PROPERTIES
from sim.syntax.selectors import Targets
from tests.support.cli_fakes import FakeScenario, install, passing, words

Capture = pytest.CaptureFixture[str]


@dataclass(frozen=True)
class ToyParameters:
    """One parameter of each kind that is written otherwise than it is stored."""

    timeout: tuple[int, int] = parameter(
        (150 * MS, 300 * MS), "duration_range", "How long.", minimum=MS, kind="election_timeout"
    )
    gap: int = parameter(10 * MS, "rate", "How often.")
    nodes: int = parameter(3, "count", "How many.", minimum=1)
    eager: bool = parameter(True, "flag", "At once.")


SLOW = Preset("slow-toy", "A toy for a slow network.", {"timeout": Setting((MS, 2 * MS), "its manual")})
TOY = ProtocolSpec(
    "toy",
    "A toy\nprotocol",
    ToyParameters,
    (),
    check=lambda parameters: (),
    presets=(SLOW,),
    exclusive_leadership=False,
)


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
            "family": "Your own",
            "timers": [],
            "parameters": [
                {
                    "name": "timeout", "unit": "duration_range", "default": ["150ms", "300ms"],
                    "doc": "How long.", "minimum": "1ms", "kind": "election_timeout", "requires": None,
                },
                {
                    "name": "gap", "unit": "rate", "default": "100/s",
                    "doc": "How often.", "minimum": None, "kind": None, "requires": None,
                },
                {
                    "name": "nodes", "unit": "count", "default": 3,
                    "doc": "How many.", "minimum": 1, "kind": None, "requires": None,
                },
                {
                    "name": "eager", "unit": "flag", "default": True,
                    "doc": "At once.", "minimum": None, "kind": None, "requires": None,
                },
            ],
            "presets": [
                {
                    "name": "slow-toy", "summary": "A toy for a slow network.",
                    "settings": [{"name": "timeout", "value": ["1ms", "2ms"], "source": "its manual"}],
                }
            ],
        }
    ]  # fmt: skip


def shown(arguments: str, capsys: Capture) -> list[str]:
    """Return the lines that `show` prints, without empty ones and without alignment."""
    assert status(["show", *arguments.split()]) == 0
    return [" ".join(line.split()) for line in capsys.readouterr().out.splitlines() if line]


def test_the_list_of_protocols_has_one_line_for_each(
    capsys: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A last line points to the details."""
    monkeypatch.setattr(registry, "_registered", {})  # earlier tests may have registered their own
    *lines, footer = shown("protocols", capsys)

    assert [line for line in lines if line in registry.FAMILIES] == list(registry.FAMILIES)
    assert sorted(line.split()[0] for line in lines if line not in registry.FAMILIES) == registry.names()
    assert "leadersim show raft" in footer


@pytest.mark.usefixtures("toy")
def test_a_protocol_starts_with_its_node_count_and_the_parameters_that_have_a_kind(capsys: Capture) -> None:
    """The other parameters share a line, and a preset is only named."""
    lines = shown("toy", capsys)
    start = lines.index("Main settings, with their defaults")

    assert lines[start + 1 : start + 7] == [
        "nodes: 3 How many.",
        "timeout: [150ms, 300ms] How long.",
        "Other settings",
        "gap: 100/s, eager: true",
        "Presets (--set protocol.preset=NAME)",
        "slow-toy A toy for a slow network.",
    ]
    assert "its manual" not in " ".join(lines)


@pytest.mark.usefixtures("toy")
def test_verbose_describes_every_parameter_and_the_sources_of_presets(capsys: Capture) -> None:
    """Nothing that the compact form leaves out is lost."""
    assert {"gap: 100/s How often.", "timeout: [1ms, 2ms] its manual"} <= set(shown("toy -v", capsys))


def test_a_new_fault_is_listed_and_described(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    """`show` needs only the fault's class."""

    class Flood(Fault):
        """Flood the rack.

        The details follow.
        """

        flood: Targets = Field(description="the wet nodes")
        depth: int = Field(2, description="in metres")

    monkeypatch.setitem(FAULTS, "flood", Flood)

    assert "flood Flood the rack." in shown("faults", capsys)
    assert {
        "- {at: 10s, flood: ...}",
        "flood the wet nodes (required)",
        "depth in metres (default 2)",
    } <= set(shown("flood", capsys))


def test_a_fault_is_shown_with_its_example_and_nested_keys(capsys: Capture) -> None:
    """`for` is listed only for a fault that accepts it."""
    disk, crash = shown("disk", capsys), shown("crash", capsys)

    assert f"- {FAULTS['disk'].example}" in disk
    assert {"of", "stall", "for"} <= {line.split()[0] for line in disk}
    assert any(line.startswith("for ") for line in crash)


def test_a_topic_selects_among_things_of_the_same_name(capsys: Capture) -> None:
    """`ring` is a protocol and a fault."""
    assert status(["show", "ring"]) == 0
    out, err = capsys.readouterr()

    assert "Chang-Roberts" in out
    assert "leadersim show faults ring" in err
    assert f"- {FAULTS['ring'].example}" in shown("fault ring", capsys)


@pytest.fixture
def example(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """Let one file be the only example."""
    file = tmp_path / "basics" / "toy.yaml"
    file.parent.mkdir()
    file.write_text("name: toy\ndescription: >\n  A leader\n  is paused.\n")
    monkeypatch.setattr("sim.scenario.finding.folder", lambda: tmp_path)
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
    assert status(["show", "suspend"]) == 0
    assert "scenarios\n  basics/toy  A leader is paused.\n" in capsys.readouterr().out
    assert status(["show", "how", "often"]) == 0
    assert "settings\n  gap  How often. (toy)\n" in capsys.readouterr().out
    assert status(["show", "xyzzy"]) == 2
    assert "nothing matches" in capsys.readouterr().err


def test_show_alone_says_what_there_is(capsys: Capture) -> None:
    """The overview has at most 15 lines."""
    assert status(["show"]) == 0
    assert len(capsys.readouterr().out.splitlines()) <= 15


def test_every_metric_is_listed(capsys: Capture) -> None:
    """The list includes the family of metrics whose names depend on the invariants."""
    assert status(words("show metrics --json")) == 0
    found = {each["name"]: each["unit"] for each in json.loads(capsys.readouterr().out)}
    assert found == {name: each.unit for name, each in METRICS.items()} | {"violations.<property>": "count"}


def test_a_violation_can_be_looked_up(capsys: Capture) -> None:
    """Safety and liveness properties are both found by the name that a failed run prints."""
    for name in ("election_safety", "convergence"):
        assert " ".join(shown(name, capsys)) == f"{name} {PROPERTIES[name]}"


@pytest.mark.slow
def test_every_finding_is_listed_and_has_its_paragraph(capsys: Capture) -> None:
    """No example or protocol may hide a code, because a screen prints only the code."""
    listed = {line.split()[0] for line in shown("findings", capsys)}
    others = {item["name"] for name, topic in TOPICS.items() if name != "findings" for item in topic.items()}

    assert listed >= catalogue().keys()
    assert others.isdisjoint(catalogue())
    assert " ".join(shown("stale-write", capsys)).endswith(catalogue()["stale-write"].about)


def test_the_search_finds_findings(capsys: Capture) -> None:
    matches = json.loads(" ".join(shown("stale writes --json", capsys)))

    assert ("findings", "stale-write") in [(match["kind"], match["name"]) for match in matches]


@pytest.mark.slow
@pytest.mark.parametrize("topic", TOPICS)
def test_every_screen_fits_a_terminal(topic: str, monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    """Only example files are printed as they are."""
    monkeypatch.setattr(
        "leadersim._cli.output.console.current_look", lambda: OutputCapabilities(width=80, watched=True)
    )
    screens = [[], [topic], [topic, "a"]]
    if topic != "scenarios":
        screens.append([topic, "-v"])
    for arguments in screens:
        assert status(["show", *arguments]) == 0
        assert [line for line in capsys.readouterr().out.splitlines() if len(line) > 80] == []


def test_dry_run_names_good_and_bad_files(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    """The good on stdout, what is wrong with the bad on stderr, and 2."""
    install(monkeypatch, passing, [FakeScenario("good"), FakeScenario("bad")])

    def load(path: Path, *_: object, protocol: object, trusted: object) -> FakeScenario:
        if "bad" in path.name:
            raise ScenarioError([Problem(path.name, 2, 3, "faults.0", "is wrong")])
        return FakeScenario()

    monkeypatch.setattr("leadersim._run.loading.load", load)
    monkeypatch.setattr("leadersim._run.loading.notices_of", lambda scenario: ())
    monkeypatch.setattr("sim.run.topology_of", lambda scenario: scenario)
    monkeypatch.setattr("sim.run.build", lambda layout, seed: None)

    assert status(words("run x --dry-run")) == 2
    assert capsys.readouterr() == ("0-good.yaml: ok\n", "1-bad.yaml:2:3: faults.0: is wrong\n")
    assert status(words("run x --dry-run --json")) == 2
    assert json.loads(capsys.readouterr().out) == [
        {"file": "0-good.yaml", "ok": True, "problems": [], "findings": []},
        {
            "file": "1-bad.yaml", "ok": False, "findings": [],
            "problems": [
                {"file": "1-bad.yaml", "line": 2, "column": 3, "path": "faults.0", "message": "is wrong"}
                | {"is_refusal": False, "corrected_line": ""}
            ],
        },
    ]  # fmt: skip


def test_main_settings_start_with_the_lease_and_omit_what_has_no_effect(capsys: Capture) -> None:
    """etcd's client inherits Raft's parameters. Raft's `clock_drift_bound` is only for lease reads."""
    etcd = [line.partition(":")[0] for line in shown("etcd", capsys)]
    main, _, others = " ".join(shown("raft", capsys)).partition("Other settings")

    assert etcd.index("ttl") < etcd.index("election_timeout")
    assert "clock_drift_bound:" not in main
    assert "clock_drift_bound:" in others


def test_another_release_is_not_suggested(capsys: Capture) -> None:
    status(["show", "curator-5.5"])
    assert "curator-5" not in capsys.readouterr().err


def test_a_protocol_in_the_working_directory_is_shown_by_its_module(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    module = tmp_path.name
    (tmp_path / f"{module}.py").write_text(f"from {__name__} import TOY as SPEC")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.path", [*sys.path])

    assert status(["show", f"{module}:SPEC"]) == 0
    assert "eager" in capsys.readouterr().out
    assert status(["show", f"{module}:MISSING"]) == 2
    assert "MISSING" in capsys.readouterr().err
