"""Schema 1 files are upgraded on loading; everywhere else an old name is an error that gives the new one."""

from __future__ import annotations

import warnings
from pathlib import Path

import pytest

import leadersim
from leadersim._cli import status
from leadersim._loading import from_dict, load, loads
from sim.scenario import ScenarioError

OLD = """\
schema: 1
name: toy
about: The leader is killed.
duration: 3s
protocol: {name: raft}
faults: [{at: 500ms, crash: leader, about: power cut}]
converge: {heal_at: 1s, within: 2s}
bound: 2s
grants: {pause: 1s}
reach: [two_leaders == 0s, leader_changes >= 1]
expect: {detail.elections.unfinished: 0, detail.damage: 0, detail.damage.jobs_run_twice: 0}
"""
NEW = """\
schema: 2
name: toy
description: The leader is killed.
duration: 3s
protocol: {name: raft}
faults: [{at: 500ms, crash: leader, description: power cut}]
liveness: {heal_at: 1s, within: 2s}
client_timeout: 2s
must_tolerate: {pause: 1s}
preconditions: [split_brain_time == 0s, leader_changes >= 1]
expect: {not_recovered: 0, detail.anomalies: 0, detail.anomalies.jobs_run_twice: 0}
"""
MINIMAL = "duration: 1s\nprotocol: raft\n"


def problems(text: str, *overrides: str) -> list[str]:
    """Return the messages with which a scenario is refused."""
    with pytest.raises(ScenarioError) as caught:
        loads(text, "x.yaml", overrides)
    return list(map(str, caught.value.problems))


def test_schema_1_loads_silently_as_its_schema_2_equivalent(capsys: pytest.CaptureFixture[str]) -> None:
    """Nothing is printed or warned from Python, so a suite that runs with `-W error` still passes."""
    with warnings.catch_warnings(action="error"):
        old, new = loads(OLD), loads(NEW)

    assert list(old.written.items()) == list(new.written.items())
    assert (old.preconditions, old.expect) == (new.preconditions, new.expect)  # with their line numbers
    assert (old.upgraded, new.upgraded) == (True, False)
    assert capsys.readouterr() == ("", "")


def test_a_mapping_is_upgraded_without_being_modified() -> None:
    """The caller may use the mapping again."""
    values = {"schema": 1, "duration": "1s", "protocol": "raft", "expect": {"two_leaders": "0s"}}

    assert from_dict(values).expect[0].metric == "split_brain_time"
    assert (values["schema"], values["expect"]) == (1, {"two_leaders": "0s"})


def test_errors_in_a_schema_1_file_keep_their_positions() -> None:
    """A value that could not be parsed is reported once, although its key is renamed afterwards."""
    text = OLD.replace("within: 2s", "within: 2").replace("bound: 2s", "bound: 010")
    places = [line.split(" ")[0] for line in problems(text.replace("unfinished: 0", "unfinished: x"))]

    assert places == ["x.yaml:7:33:", "x.yaml:8:8:", "x.yaml:11:39:"]


@pytest.mark.parametrize("header", ["", "schema: 2\n"])
def test_old_names_are_errors_without_schema_1(header: str) -> None:
    """Each old key and metric name is reported with its replacement."""
    hints = [line.partition("it was renamed to ")[2] for line in problems(OLD.replace("schema: 1\n", header))]

    assert hints == [
        *("'description'", "'description'", "'liveness'", "'client_timeout'", "'must_tolerate'"),
        *("'preconditions'", "'not_recovered'", "'detail.anomalies'"),
        "'detail.anomalies.jobs_run_twice'",
    ]


def test_both_names_of_a_key_are_an_error() -> None:
    """Neither value is dropped silently."""
    assert problems(OLD + "description: Another.\n") == [
        "x.yaml:3:1: about: unknown key 'about'; it was renamed to 'description'"
    ]


@pytest.mark.parametrize(
    ("override", "new"),
    [("reach=[]", "preconditions"), ("expect.two_leaders=0s", "split_brain_time")],
)
def test_overrides_use_the_new_names_even_on_a_schema_1_file(override: str, new: str) -> None:
    """Only the file is upgraded."""
    (problem,) = problems(OLD, override)

    assert problem.endswith(f"it was renamed to '{new}'")


def test_an_old_metric_name_is_refused_with_the_new_one(capsys: pytest.CaptureFixture[str]) -> None:
    """This holds for a result and for an option of the command line."""
    with pytest.raises(KeyError, match="renamed to 'split_brain_time'"):
        leadersim.run(loads(MINIMAL)).metrics["two_leaders"]

    assert status(["tune", "leader-crash", "--vary", "seed=1,2", "--minimise", "two_leaders"]) == 2
    assert "renamed to 'split_brain_time'" in capsys.readouterr().err


def test_the_command_line_prints_one_notice_per_file(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The file is loaded once for each varied value."""
    file = tmp_path / "old.yaml"
    file.write_text(OLD.partition("expect")[0], encoding="utf-8")

    assert status(["run", str(file), "--vary", "protocol.nodes=3,5", "--seeds", "2", "--jobs", "1"]) == 0
    (notice,) = [line for line in capsys.readouterr().err.splitlines() if "schema 1" in line]
    assert "old.yaml" in notice
    assert "reach -> preconditions" in notice


@pytest.mark.parametrize(
    ("file", "name"),
    [("Leader_Crash v2.yaml", "leader-crash-v2"), ("_.yml", "scenario"), ("a" * 99 + "-b.yaml", "a" * 99)],
)
def test_the_name_defaults_to_that_of_the_file(tmp_path: Path, file: str, name: str) -> None:
    """`written` has the name too, so that a copy of the scenario gives the same digest."""
    (tmp_path / file).write_text(MINIMAL, encoding="utf-8")
    scenario = load(tmp_path / file)

    assert (scenario.schema_version, scenario.name, from_dict(scenario.written).name) == (2, name, name)


def test_a_scenario_without_a_file_is_named_scenario() -> None:
    """Texts and mappings have no file name."""
    assert loads(MINIMAL).name == from_dict({"duration": "1s", "protocol": "raft"}).name == "scenario"
