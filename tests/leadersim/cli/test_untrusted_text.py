"""What comes from files is data, to terminals, CI logs and tables; damage is said in a line."""

import json
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from analysis.render import (
    Answer,
    Code,
    Column,
    Conclusion,
    Finding,
    NextStep,
    Paragraph,
    Section,
    Table,
    markdown,
)
from analysis.render.terminal import OutputCapabilities, render
from analysis.summary.summary import Summary
from leadersim import read, run, sweep
from leadersim._cli import status
from leadersim._cli.output.console import json_of
from leadersim._run.loading import from_dict, loads
from sim.errors import ScenarioError, UserError
from sim.shell import quoted
from tests.support.paths import ROOT

TOY = {
    "warm_up": "0s",
    "name": "toy",
    "description": "x",
    "duration": "1s",
    "protocol": {"name": "raft", "nodes": 3},
    "workload": {"name": "database-primary"},
}


FORGERY = "x\r\x1b[K\x1b[8m\x07\x9b2J\u202e\udcff\n::error::no ##vso[x] " + "word " * 9 + "::error::no"


@pytest.mark.parametrize("width", [40, 60, 80, None])
def test_no_text_of_an_answer_controls_a_terminal_or_a_log(width: int | None) -> None:
    """GitHub obeys a line that begins with `::`, also after wrapping, and Azure obeys `##name[` anywhere."""
    table = Table([Column(FORGERY), Column(FORGERY, "number")], [[FORGERY, FORGERY]])
    finding = Finding("notice", {"notice": FORGERY}, place=FORGERY, detail=FORGERY)
    answer = Answer(
        FORGERY,
        [Paragraph(FORGERY)],
        [table, Code(FORGERY), Section(FORGERY, [table])],
        findings=[finding],
        conclusion=Conclusion("fail", "FAILED", FORGERY),
        steps=[NextStep("replay", FORGERY, FORGERY)],
    )
    text = (
        markdown.render(answer)
        if width is None
        else render(answer, OutputCapabilities(width=width, watched=True))
    )

    assert all(line.isprintable() and not line.lstrip().startswith("::") for line in text.split("\n"))
    assert "##vso[" not in text
    assert r"\x1b" in text


def test_foreign_colours_are_escaped_beside_our_own() -> None:
    text = render(
        Answer(conclusion=Conclusion("fail", "FAILED", "\x1b[8mhidden")), OutputCapabilities(color=True)
    )

    assert text == "\x1b[1;31mFAILED  \x1b[0m\\x1b[8mhidden\n"


def test_an_error_is_one_line_also_in_python() -> None:
    with pytest.raises(ScenarioError) as raised:
        loads(json.dumps(TOY | {"\x1b[8m\nPASSED": 1}))

    assert str(raised.value).isprintable()
    assert str(UserError(FORGERY)).isprintable()


def test_json_keeps_its_values_but_has_no_command() -> None:
    text = json_of(["###[error]", FORGERY])

    assert json.loads(text) == ["###[error]", FORGERY]
    assert "##" not in text


@pytest.mark.parametrize("description", ["\x1b[31mred", "\x00", "\x9b1m", "\u202eabc", "a\u2066b"])
def test_texts_of_scenarios_are_printable(description: str) -> None:
    """The rule includes texts that YAML writes as an escape, and those of a mapping."""
    text = json.dumps(TOY | {"description": description})

    with pytest.raises(
        ScenarioError, match=(found := r"description: found the character U\+\w{4}, expected printable")
    ):
        loads(text)
    with pytest.raises(ScenarioError, match=found):
        from_dict(TOY | {"description": description})


@pytest.mark.slow
def test_the_command_guards_its_output(tmp_path: Path) -> None:
    """The whole program, in a folder with a file whose name is a command."""
    (tmp_path / "x\n::error::no\x1b[2J.yaml").write_text("warm_up: 0s\n", encoding="utf-8")
    (tmp_path / "good.yaml").write_text(json.dumps(TOY | {"description": "::error::no"}), encoding="utf-8")
    environment = os.environ | {"PYTHONPATH": str(ROOT)}

    for arguments in (["."], ["good.yaml", "-v"], ["::error::no"], ["good.yaml", "--set", "\n::error::no=1"]):
        command = [sys.executable, "-m", "leadersim", "run", *arguments]
        done = subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
        )
        lines = (done.stdout + done.stderr).splitlines()
        assert done.returncode == (0 if arguments[-1] == "-v" else 2)
        assert not [line for line in lines if line.lstrip().startswith("::") or "\x1b" in line]


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="only some systems have /dev/full")
def test_a_full_disk_is_no_bug_of_ours(tmp_path: Path) -> None:
    """`leadersim run x > file` where the disk is full."""
    command = [sys.executable, "-m", "leadersim", "show", "metrics"]
    with Path("/dev/full").open("w") as full:
        done = subprocess.run(command, cwd=ROOT, stdout=full, stderr=subprocess.PIPE, text=True, check=False)

    assert done.returncode == 2
    assert done.stderr == "leadersim: cannot write the output: No space left on device\n"


def test_cells_of_tables_are_no_formulas(tmp_path: Path) -> None:
    """A spreadsheet would execute them; numbers with a sign stay what they are."""
    result = run(TOY)
    result.write(tmp_path / "a")
    trace, told = tmp_path / "a" / "trace.jsonl", tmp_path / "a" / "result.json"
    for file in (trace, told):
        file.write_text(file.read_text("utf-8").replace('"raft"', '"=cmd()"'), encoding="utf-8")

    assert status(["report", str(tmp_path / "a"), "-o", str(tmp_path / "x.csv")]) == 0
    assert ",'=cmd()," in (tmp_path / "x.csv").read_text("utf-8")


# Damage -------------------------------------------------------------------------------------------


def _of_type(text: str) -> str:
    return text.replace('"at_ns":0', '"at_ns":"0"', 1)


def _control(text: str) -> str:
    return text.replace('"toy"', '"toy\\u001b[2J"', 1)


def _deep(text: str) -> str:
    return text.splitlines()[0] + "\n" + "[" * 100_000


@pytest.mark.parametrize("damage", [_of_type, _control, _deep])
def test_damaged_results_are_told_in_a_line(
    damage: Callable[[str], str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Wrong types, control characters, nesting: the file and the line, exit code 2, and no traceback."""
    run(TOY, trace="summary").write(tmp_path)
    trace = tmp_path / "trace.jsonl"
    trace.write_text(damage(trace.read_text("utf-8")), encoding="utf-8")
    capsys.readouterr()

    assert status(["report", str(trace), "-o", str(tmp_path / "x.html")]) == 2
    told = capsys.readouterr().err
    assert told.startswith(f"leadersim: {trace}:")
    assert told.count("\n") == 1


def test_records_that_contradict_each_other_are_damage(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """What no check of one record finds fails in the middle of a picture."""
    run(TOY, trace="summary").write(tmp_path)
    monkeypatch.setattr("leadersim._cli.commands.report._draw", lambda *_: [][0])
    capsys.readouterr()

    assert status(["report", str(tmp_path / "trace.jsonl"), "-o", str(tmp_path / "x.png")]) == 2
    assert ": its records contradict each other (IndexError: " in capsys.readouterr().err


@pytest.mark.parametrize("shell", ["bash", "sh"])
def test_a_quoted_command_is_one_line_that_runs_no_other(shell: str, tmp_path: Path) -> None:
    """A shell that lacks $'...', as dash does, gets the wrong text, but must not run it."""
    names = ["a b", "$(touch X)", "`touch X`", "'\";touch X", "~", "", "\\'\ntouch X\n'", "\té\u202e1\udcff"]
    command = quoted(["printf", "%s\\0", *names])
    printed = subprocess.run([shell, "-c", command], cwd=tmp_path, capture_output=True, check=True).stdout

    assert command.isprintable()
    assert list(tmp_path.iterdir()) == []
    if shell == "bash":
        assert printed.split(b"\0")[:-1] == [os.fsencode(name) for name in names]


def test_a_terminal_does_not_break_the_command_in_a_message() -> None:
    command = "leadersim check 'a folder/with a very long name/deployment.yaml'"
    screen = render(
        Answer(blocks=[Code(f"is a manifest; use: {command}")]), OutputCapabilities(width=40, watched=True)
    )

    assert screen.splitlines()[-1].strip() == command


@pytest.mark.slow
@pytest.mark.parametrize("file", ["result.json", "sweep.json"])
def test_a_saved_result_chooses_only_the_scenario_of_its_replay_command(file: str, tmp_path: Path) -> None:
    if file == "result.json":
        run(TOY).write(tmp_path)
    else:
        sweep(TOY, seeds=2, jobs=1, out=tmp_path)
    saved = json.loads((tmp_path / file).read_text())
    owner = saved if file == "result.json" else saved["configurations"][0]

    owner["replay"] |= {"source": "-o;x", "overrides": ["$(y)"], "program": "rm"}
    (tmp_path / file).write_text(json.dumps(saved))
    (tmp_path / "checks.json").unlink(missing_ok=True)  # its checksum would expose the edit
    summary = read(tmp_path)._summary
    assert isinstance(summary, Summary)
    assert summary.replay(1) == "leadersim run './-o;x' --seed 1 --set '$(y)'"

    owner["replay"] = "rm x"
    (tmp_path / file).write_text(json.dumps(saved))
    with pytest.raises(UserError, match="invalid replay command"):
        read(tmp_path)
