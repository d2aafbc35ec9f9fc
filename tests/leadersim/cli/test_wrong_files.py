"""A command that is given the wrong kind of file says what it is, and names the right command."""

import json
import shutil
from pathlib import Path

import pytest

import leadersim
from leadersim._cli import status
from leadersim._cli.output.console import Exit
from leadersim.errors import ScenarioError
from sim.scenario.finding import library
from sim.untrusted.file_kinds import FileKind, detect_file_kind, mismatch
from tests.addons.check.support import NOT_READ
from tests.support.runs import RAFT_CRASH

DATA = Path(__file__).parents[2] / "data"
RIGHT = {
    "scenario.yaml": "leadersim run scenario.yaml",
    "deploy.yaml": "leadersim check deploy.yaml",
    "zoo.cfg": "leadersim check zoo.cfg",
    "out": "leadersim report out",
    "out/trace.jsonl": "leadersim report out/trace.jsonl",
    "out/result.json": "leadersim report out",
    "mine.py": "--protocol mine:SPEC",
    "page.html": "open it in a browser",
}
SCENARIO = ("scenario.yaml",)
ACCEPTED = {
    "run {}": SCENARIO,
    "run {} --seeds 2": SCENARIO,
    "compare {} --protocol raft,bully": SCENARIO,
    "compare {} --vary protocol.nodes=3,5": SCENARIO,
    "explain {}": SCENARIO,
    "fuzz bully {}": SCENARIO,
    "play {} --no-browser": SCENARIO,
    "check {}": ("deploy.yaml", "zoo.cfg"),
    "report {}": (*SCENARIO, "out", "out/trace.jsonl"),
}


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder with one file of each kind."""
    folder = tmp_path_factory.mktemp("files")
    (folder / "scenario.yaml").write_text("duration: 1s\nprotocol: raft\n")
    shutil.copy(DATA / "configs" / "k8s-operator-bundle.yaml", folder / "deploy.yaml")
    shutil.copy(DATA / "configs" / "zoo.cfg", folder)
    leadersim.examples.split_brain().write(folder / "out")
    (folder / "mine.py").write_text("import leadersim\n")
    (folder / "page.html").write_text("<!DOCTYPE html>\n<title>A report</title>\n")
    return folder


@pytest.fixture(autouse=True)
def _in_folder(files: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(files)


@pytest.mark.parametrize("command", ACCEPTED)
def test_each_command_names_the_right_one(command: str, capsys: pytest.CaptureFixture[str]) -> None:
    for file in RIGHT.keys() - ACCEPTED[command]:
        code = status(command.format(file).split())
        text, errors = capsys.readouterr()

        if command.startswith("check"):  # there it is a finding
            assert (code, errors) == (2, ""), text
            assert RIGHT[file] in text.splitlines()[0]
            continue
        assert code == 2, (file, text, errors)
        assert text == "", (file, text, errors)
        assert errors.count("\n") == 1, (file, text, errors)
        assert errors.endswith(f"{RIGHT[file]}\n")


@pytest.mark.parametrize(
    ("file", "right"), [("mine.py", "fuzz mine:SPEC"), ("scenario.yaml", "fuzz PROTOCOL scenario.yaml")]
)
def test_fuzz_takes_a_protocol_first(file: str, right: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert status(["fuzz", file]) == 2
    assert capsys.readouterr().err.endswith(f"leadersim {right}\n")


def test_load_has_one_problem() -> None:
    with pytest.raises(ScenarioError, match=r"leadersim check deploy\.yaml") as raised:
        leadersim.load("deploy.yaml")

    assert len(raised.value.problems) == 1


def test_all_scenarios_and_configurations_are_recognised() -> None:
    configurations = (FileKind.MANIFEST, FileKind.CONFIGURATION)

    assert [path.name for path in library() if detect_file_kind(path) is not FileKind.SCENARIO] == []
    readable = [path for path in (DATA / "configs").iterdir() if path.name not in NOT_READ]
    assert [path.name for path in readable if detect_file_kind(path) not in configurations] == []


@pytest.mark.parametrize(
    "text", ["", "protocl: raft", "protocol:\n  name: etcd-cluster\n  election-timeout: 1s", "{duration: 1s}"]
)
def test_a_faulty_scenario_is_left_to_the_loader(text: str, tmp_path: Path) -> None:
    (tmp_path / "faulty.yaml").write_text(text)

    assert detect_file_kind(tmp_path / "faulty.yaml") is None


@pytest.mark.parametrize(
    ("name", "command"),
    [
        ("a$(b).yaml", "leadersim check 'a$(b).yaml'"),
        ("-o.yaml", "leadersim check ./-o.yaml"),
        ("a;b.py", "--protocol 'a;b:SPEC'"),
    ],
)
def test_the_right_command_quotes_the_name(
    name: str, command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    shutil.copy("deploy.yaml", tmp_path / name)
    monkeypatch.chdir(tmp_path)

    assert mismatch(name, FileKind.SCENARIO).endswith(command)


def test_the_output_of_json_is_not_taken_for_a_scenario(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "result.txt").write_text(json.dumps(leadersim.run(RAFT_CRASH).as_dict()))

    assert status(["run", str(tmp_path / "result.txt")]) == Exit.BAD_INPUT
    assert "is the output of --json" in capsys.readouterr().err
