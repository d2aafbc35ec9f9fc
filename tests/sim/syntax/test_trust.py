"""Untrusted scenarios cannot run code, read files outside their folder, or leak file contents."""

import json
import os
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from leadersim import read, report, run, sweep
from leadersim._cli import status
from leadersim._run.loading import from_dict, load, loads
from sim.errors import ScenarioError
from sim.scenario import Scenario
from sim.syntax.data_files import LINES_MAX

HEAD = "warm_up: 0s\nname: theirs\ndescription: x\nduration: 2s\n"
RAFT = "protocol: {name: raft, nodes: 3}\n"
TRAP = """\
from pathlib import Path
Path(__file__).with_name("executed").touch()
from leadersim.faults import Fault
from protocols.raft import SPEC
from sim.workloads.external_store import SPEC as WORK
class Nothing(Fault):
    def begin(self, on):
        yield on.env.timeout(1000)
"""
NAMES_CODE = {
    "protocol": "protocol: {name: 'trap:SPEC', nodes: 3}\n",
    "workload": RAFT + "workload: {name: 'trap:WORK'}\n",
    "fault": RAFT + "faults: [{at: 1s, name: 'trap:Nothing'}]\n",
}


UNREACHED = ("--set", "preconditions=[leader_changes >= 99]")  # so that it says how to run it again


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Go to a folder with a module that leaves a mark when it is executed."""
    inside = tmp_path / "theirs"
    inside.mkdir()
    (inside / "trap.py").write_text(TRAP, encoding="utf-8")
    monkeypatch.chdir(inside)
    monkeypatch.setattr(sys, "path", [*sys.path])
    yield inside
    sys.modules.pop("trap", None)


def written(text: str) -> str:
    """Write a scenario into the folder and return its name."""
    Path("x.yaml").write_text(HEAD + text, encoding="utf-8")
    return "x.yaml"


@pytest.mark.parametrize("kind", NAMES_CODE)
def test_code_needs_trust(kind: str, folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """On the command line a scenario runs its own code only with --trust, and the replay line says so."""
    file, executed = written(NAMES_CODE[kind]), folder / "executed"

    assert status(["run", file]) == 2
    assert re.search(
        r"^x.yaml:\d+:\d+: .*'trap:\w+' refers to Python code, .*--trust$", capsys.readouterr().err
    )
    assert status(["run", file, "--seeds", "2"]) == 2
    assert status(["run", file, "--dry-run"]) == 2
    assert status(["run", file, "--dry-run", "--trust"]) == 2
    assert not executed.exists()

    assert status(["run", file, "--trust", *UNREACHED]) == 3
    assert re.search("replay: leadersim run x.yaml .* --trust\n", capsys.readouterr().out)
    assert executed.exists()


def test_what_the_command_line_names_is_trusted(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """The module that the user typed, also where the file names it too; a dry run executes not even that."""
    file = written(NAMES_CODE["protocol"])

    assert status(["run", file, "--dry-run", "--protocol", "trap:SPEC"]) == 2
    assert not (folder / "executed").exists()
    assert status(["run", file, "--protocol", "trap:SPEC", *UNREACHED]) == 3
    assert re.search("replay: leadersim run .* --protocol trap:SPEC", told := capsys.readouterr().out)
    assert "--trust" not in told


def test_python_callers_are_trusted_unless_they_say_no(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """`trusted=False` is for mappings of a browser as well; a list says what is allowed all the same."""
    file = written(NAMES_CODE["protocol"])
    monkeypatch.syspath_prepend(folder)
    values = {
        "warm_up": "0s",
        "name": "x",
        "description": "x",
        "duration": "1s",
        "protocol": {"name": "trap:SPEC"},
    }

    refusals: list[Callable[[], Scenario]] = [
        lambda: load(file, trusted=False),
        lambda: load(file, protocol="trap:SPEC", trusted=False),
        lambda: loads(Path(file).read_text("utf-8"), trusted=False),
        lambda: from_dict(values, trusted=False),
        lambda: load(file, trusted=["another:SPEC"]),
    ]
    for refused in refusals:
        with pytest.raises(ScenarioError, match="'trap:SPEC' refers to Python code,"):
            refused()
    assert "trap" not in sys.modules
    assert load(file, trusted=["trap:SPEC"]).needs_trust is False
    assert run(file).replay == "leadersim run x.yaml --seed 1 --trust"


@pytest.mark.parametrize("file", ["result.json", "sweep.json"])
def test_a_saved_result_cannot_add_trust_to_a_command(file: str) -> None:
    scenario = written(RAFT + "preconditions: [leader_changes >= 99]\n")
    if file == "result.json":
        run(scenario).write("out")
    else:
        sweep(scenario, seeds=2, jobs=1, out="out")
    path = Path("out", file)
    saved = json.loads(path.read_text())
    for described in saved.get("configurations", [saved]):
        described["replay"]["trust"] = True
    path.write_text(json.dumps(saved))
    Path("out/checks.json").unlink(missing_ok=True)  # its checksum would expose the edit

    shown = json.dumps(read("out").as_dict())

    assert "leadersim run x.yaml" in shown
    assert "--trust" not in shown


@pytest.mark.slow
@pytest.mark.parametrize(
    ("edit", "warns"),
    [({}, False), ({"protocol": "trap:SPEC"}, True), ({"overrides": ["title=trap:SPEC"]}, True)],
)
def test_a_report_warns_if_a_saved_command_names_a_module(edit: dict[str, object], warns: bool) -> None:
    run(written(RAFT)).write("out")
    path = Path("out/result.json")
    saved = json.loads(path.read_text())
    saved["replay"] |= edit
    path.write_text(json.dumps(saved))

    assert ("imports Python code" in report("out")) == warns


# Files ------------------------------------------------------------------------------------------


def fsync(file: str, trusted: bool = False) -> Scenario:
    """Load a scenario whose disk is as slow as a file says."""
    return load(written(f"{RAFT}disk: {{fsync: {{empirical: {file}}}}}\n"), trusted=trusted)


def test_files_of_its_own_folder_may_be_read(folder: Path) -> None:
    """Subfolders may be read, but no sibling folder, link or absolute path."""
    table = "fsync_ms\n1\n2\n"
    (folder / "below").mkdir()
    for place in (folder, folder / "below", folder.parent):
        (place / "data.csv").write_text(table, encoding="utf-8")
    (folder / "link.csv").symlink_to(folder.parent / "data.csv")

    assert fsync("data.csv").disk == fsync("below/data.csv").disk
    for outside in ("../data.csv", "link.csv", str(folder.parent / "data.csv"), "../absent.csv"):
        with pytest.raises(ScenarioError, match=r"is outside the scenario's folder|leads out of its"):
            fsync(outside)
    assert fsync("link.csv", trusted=True).needs_trust
    assert fsync("../data.csv", trusted=True).needs_trust
    with pytest.raises(ScenarioError, match="is outside the scenario's folder"):
        loads(Path("x.yaml").read_text("utf-8"), trusted=False)  # a text has no folder


def test_a_link_to_a_file_elsewhere_is_no_scenario(folder: Path) -> None:
    """A folder of scenarios cannot make us read, and quote, a file with passwords."""
    secret = folder.parent / "secret.yaml"
    secret.write_text("password: hunter2\n", encoding="utf-8")
    Path("x.yaml").symlink_to(secret)

    with pytest.raises(ScenarioError, match="leads out of its folder") as refused:
        load("x.yaml", trusted=False)
    assert "password" not in str(refused.value)


@pytest.mark.parametrize(
    "text", ["hunter2", "A=hunter2\0B=hunter2", "user hunter2\n5 hunter2\nfive hunter2\n", "1\nhunter2\n"]
)
@pytest.mark.parametrize(
    "written_as", ["f", "{file: f, unit: ms}", "{file: f, column: x}", "{file: f, column: user}"]
)
def test_errors_do_not_quote_what_is_no_table(text: str, written_as: str) -> None:
    """A scenario may name any file, and its errors end in public logs."""
    Path("f").write_text(text, encoding="utf-8")

    with pytest.raises(ScenarioError) as refused:
        fsync(written_as, trusted=True)
    assert "hunter2" not in str(refused.value)


def test_pipes_devices_and_overlong_files_are_refused(folder: Path) -> None:
    """A pipe without a writer would keep us waiting for ever, and a device never ends."""
    os.mkfifo("pipe")
    Path("long.csv").write_text("x_ms\n" + "1\n" * LINES_MAX, encoding="utf-8")

    with pytest.raises(ScenarioError, match="cannot be read: it is not a regular file"):
        load("pipe")
    for endless in ("pipe", "/dev/zero"):
        with pytest.raises(ScenarioError, match=f"cannot read .*{endless}: it is not a regular file"):
            fsync(endless, trusted=True)
    with pytest.raises(ScenarioError, match="has more lines than the limit of 1000000"):
        fsync("long.csv")


def test_explain_asks_for_trust_like_run(folder: Path) -> None:
    """Nothing goes wrong in this scenario, which is exit code 3."""
    file = written(NAMES_CODE["protocol"])

    assert status(["explain", file]) == 2
    assert not (folder / "executed").exists()
    assert status(["explain", file, "--protocol", "trap:SPEC"]) == 3
