"""Scenarios are found by path, by directory, and by the name of a shipped one."""

from pathlib import Path

import pytest

from sim.errors import ScenarioError
from sim.scenario import find, library


@pytest.fixture
def shipped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A library of three scenarios in place of the real one."""
    root = tmp_path / "scenarios"
    for name in ("basics/leader-crash.yaml", "basics/two.yaml", "wan/two.yaml", "basics/notes.txt"):
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text("warm_up: 0s\n", encoding="utf-8")
    (root / "scenario.schema.json").write_text("{}", encoding="utf-8")
    monkeypatch.setattr("sim.scenario.finding.folder", lambda: root)
    monkeypatch.chdir(tmp_path)
    return root


def test_only_yaml_files_are_scenarios(shipped: Path) -> None:
    assert library() == [
        shipped / name for name in ("basics/leader-crash.yaml", "basics/two.yaml", "wan/two.yaml")
    ]


@pytest.mark.parametrize("name", ["basics/leader-crash", "leader-crash"])
def test_a_shipped_scenario_by_name(name: str, shipped: Path) -> None:
    """A shipped scenario is found with or without the name of its folder."""
    assert find([name]) == [shipped / "basics/leader-crash.yaml"]


def test_a_shipped_folder_by_name(shipped: Path) -> None:
    """All scenarios of a folder, sorted."""
    assert find(["basics"]) == [shipped / "basics/leader-crash.yaml", shipped / "basics/two.yaml"]


def test_files_and_directories(shipped: Path, tmp_path: Path) -> None:
    """Files keep their order and occur once.

    Hidden folders are skipped, and a file precedes a shipped name.
    """
    for name in ("a/x.yaml", "a/b/y.yaml", "a/.cache/z.yaml", "leader-crash"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("", encoding="utf-8")

    assert find(["a/x.yaml", "a", "leader-crash"]) == [
        Path("a/x.yaml"),
        Path("a/b/y.yaml"),
        Path("leader-crash"),
    ]


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("empty", "empty:1:1: is a directory without scenarios (*.yaml)"),
        (
            "leader-crush",
            "leader-crush:1:1: is neither a file nor a built-in example; did you mean 'leader-crash'?",
        ),
        ("two", "two:1:1: is ambiguous; choose from basics/two, wan/two"),
    ],
)
def test_an_empty_folder_and_an_unknown_or_ambiguous_name_are_refused(
    name: str, message: str, shipped: Path, tmp_path: Path
) -> None:
    """A directory without scenarios and a name that means nothing, or two things, are the user's mistakes."""
    (tmp_path / "empty").mkdir()

    with pytest.raises(ScenarioError) as refused:
        find([name])

    assert str(refused.value) == message


def test_every_missing_path_is_reported(shipped: Path) -> None:
    with pytest.raises(ScenarioError) as refused:
        find(["nothing-like-it-1", "leader-crash", "nothing-like-it-2"])

    assert [each.file for each in refused.value.problems] == ["nothing-like-it-1", "nothing-like-it-2"]
