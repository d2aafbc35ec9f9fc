"""The program as a shell sees it: processes, pipes and signals."""

import json
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.paths import ROOT
from tests.support.program import leadersim

TOY = """\
warm_up: 0s
name: toy
description: The leader is killed.
duration: 2s
protocol: {name: raft, nodes: 3}
faults:
  - {at: 1s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  same_term: 0
"""


@pytest.fixture
def toy(tmp_path: Path) -> Path:
    """Return a scenario of two seconds."""
    path = tmp_path / "toy.yaml"
    path.write_text(TOY)
    return path


def environment(**more: str) -> dict[str, str]:
    """Return the environment without what would change the looks."""
    dropped = ("NO_COLOR", "FORCE_COLOR", "CLICOLOR_FORCE", "PYTHONIOENCODING")
    kept = {name: value for name, value in os.environ.items() if name not in dropped}
    return kept | {"PYTHONPATH": str(ROOT)} | more


def started(*arguments: str | Path, folder: Path = ROOT, **more: str) -> subprocess.CompletedProcess[str]:
    """Run the program to its end, in a process of its own."""
    return subprocess.run(
        [sys.executable, "-m", "leadersim", *map(str, arguments)],
        cwd=folder, env=environment(**more), capture_output=True, text=True, timeout=120, check=False,
    )  # fmt: skip


LOADED = """
import sys
from leadersim._cli import status
code = status(sys.argv[1:])
heavy = {"simpy", "numpy", "pydantic", "yaml", "rich", "pandas", "scipy", "pyarrow", "matplotlib", "click"}
heavy.add("leadersim._sweep")
print("loaded:", *sorted(heavy & set(sys.modules)))
sys.exit(code)
"""


@pytest.mark.parametrize("arguments", [["--help"], ["run", "--help"], ["-h"], ["--version"], ["show", "-h"]])
def test_help_loads_nothing_heavy(arguments: list[str]) -> None:
    """`--help` must be there within 0.3 s: click alone is imported, none of what takes longer."""
    done = subprocess.run(
        [sys.executable, "-c", LOADED, *arguments],
        cwd=ROOT, env=environment(), capture_output=True, text=True, check=False,
    )  # fmt: skip

    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout.splitlines()[-1] == "loaded: click"


@pytest.mark.slow
@pytest.mark.parametrize("options", [[], ["--seed=1"], ["--seed=1", "--json"]])
def test_a_single_run_loads_nothing_that_only_sweeps_need(options: list[str]) -> None:
    """Importing them would take longer than the run."""
    command = [sys.executable, "-c", LOADED, "run", "leader-crash", *options]
    output = subprocess.check_output(command, cwd=ROOT, encoding="utf-8")
    loaded = output.splitlines()[-1].split()

    assert {"pandas", "scipy", "pyarrow", "matplotlib"}.isdisjoint(loaded)
    assert ("leadersim._sweep" in loaded) == ("--seed=1" not in options)


def test_version_names_what_decides_a_run() -> None:
    """A digest holds for one version of each."""
    python = ".".join(map(str, sys.version_info[:3]))
    names = [part.split()[0] for part in leadersim("--version").stdout.split(", ")]

    assert names == ["leadersim", "Python", "simpy", "numpy"]
    assert f"Python {python}" in leadersim("--version").stdout


@pytest.mark.slow
def test_run_prints_answer_verdict_and_with_v_the_rest(toy: Path) -> None:
    """One run of a real engine, piped: no colour, no message on stderr, 80 columns."""
    done, more = leadersim("run", toy), started("run", toy, "-v")

    assert done.returncode == 0
    assert more.returncode == 0
    assert more.stderr == ""
    assert done.stdout.startswith("toy\nraft, ")
    assert more.stdout.startswith("toy\nThe leader is killed.\n")
    assert done.stdout.split("\n\n")[-1].startswith("PASSED ")
    lanes = [line[8:] for line in more.stdout.splitlines() if line[:2] in ("n1", "n2", "n3")]
    assert sum("\u00d7" in lane for lane in lanes) == 1
    assert sum("█" in lane for lane in lanes) == 2
    assert max(map(len, more.stdout.splitlines())) <= 80
    assert "\x1b" not in done.stdout + more.stdout


def test_json_and_files_agree(toy: Path, tmp_path: Path) -> None:
    """What is written with --out is what --json prints, whatever the trace level; no file is half there."""
    out = tmp_path / "out"
    done = leadersim("run", toy, "--json", "--out", out, "--trace", "full", "--seed", "3")

    printed = json.loads(done.stdout)
    written = json.loads((out / "result.json").read_text())
    assert set(written) - set(printed) == {
        "drawn", "expect", "leadersim", "level", "notices", "preconditions", "replay", "sums", "values",
        "rows", "version", "judgement",
    }  # fmt: skip
    assert printed == {name: written[name] for name in printed}
    assert printed["digest"] == json.loads(leadersim("run", toy, "--json", "--seed", "3").stdout)["digest"]
    assert [path.name for path in out.iterdir() if path.name.endswith(".part")] == []


@pytest.mark.slow
def test_replay_command_replays(toy: Path) -> None:
    """The command that a failure prints gives the same digest, quotes and overrides included."""
    failed = leadersim("run", toy, "--json", "--seed", "5", "--set", "expect={violations: 3}")
    assert failed.returncode == 1
    command = failed.stderr.splitlines()[-1].removeprefix("replay: leadersim ")
    script = f"exec '{sys.executable}' -m leadersim {command} --json"
    again = subprocess.run(
        ["sh", "-c", script], cwd=ROOT, env=environment(), capture_output=True, text=True, check=False
    )

    assert (again.returncode, again.stdout) == (1, failed.stdout)


MINE = """\
from dataclasses import replace
from protocols.raft import SPEC as RAFT

def create(*arguments):
    return {}["no such key"]

SPEC = replace(RAFT, name="mine:SPEC", roles=tuple(replace(role, create=create) for role in RAFT.roles))
"""


@pytest.mark.slow
def test_an_exception_in_the_users_protocol_is_not_reported_as_our_bug(toy: Path, tmp_path: Path) -> None:
    """The traceback begins in their file, and nobody is asked to report a bug."""
    (tmp_path / "mine.py").write_text(MINE)
    done = started("run", toy, "--protocol", "mine:SPEC", folder=tmp_path)

    assert done.returncode == 1
    assert "the exception comes from your code, mine.py" in done.stderr
    assert done.stderr.count("File ") == 1
    assert "please report it" not in done.stderr


def test_missing_file_empty_directory_and_unknown_protocol(toy: Path, tmp_path: Path) -> None:
    """One line each, 2, and nothing on stdout."""
    empty = tmp_path / "empty"
    empty.mkdir()
    cases: list[tuple[list[str | Path], str]] = [
        (["run", tmp_path / "no.yaml"], "neither a file nor a built-in example"),
        (["run", empty], "a directory without scenarios"),
        (["run", toy, "--protocol", "rafft"], "did you mean 'raft'?"),
        (["run", "--dry-run", empty], "a directory without scenarios"),
    ]
    for arguments, message in cases:
        done = leadersim(*arguments)
        assert done.returncode == 2
        assert done.stdout == ""
        assert done.stderr.count("\n") == 1
        assert message in done.stderr


@pytest.mark.slow
def test_closed_pipe_keeps_the_verdict(toy: Path) -> None:
    """The exit code says that the run failed, and there is neither a traceback nor a message."""
    reader, writer = os.pipe()
    os.close(reader)
    done = subprocess.run(
        [sys.executable, "-m", "leadersim", "run", str(toy), "--set", "expect={violations: 3}"],
        cwd=ROOT, env=environment(), stdout=writer, stderr=subprocess.PIPE, text=True, check=False,
    )  # fmt: skip
    os.close(writer)

    assert (done.returncode, done.stderr) == (1, "")


@pytest.mark.slow
def test_interrupt_ends_with_what_is_done() -> None:
    """Ctrl-C in a folder of scenarios: whole lines, one message, 130."""
    process = subprocess.Popen(
        [sys.executable, "-m", "leadersim", "run", "basics", "--json", "--seed", "7"],
        cwd=ROOT, env=environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
        # A job in the background is started deaf to it, and hands that on.
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    )  # fmt: skip
    assert process.stdout is not None
    first = process.stdout.readline()
    process.send_signal(signal.SIGINT)
    rest, err = process.communicate(timeout=60)

    runs = [json.loads(line) for line in [first, *rest.splitlines()]]
    planned = len(list((ROOT / "scenarios" / "basics").glob("*.yaml")))
    assert {run["seed"] for run in runs} == {7}
    assert len(runs) == planned
    finished = sum("digest" in run for run in runs)
    assert err == f"leadersim: interrupted: {finished} of {planned} scenarios finished\n"
    assert process.returncode == 130


@pytest.mark.slow
def test_terminal_without_the_symbols_gets_others(toy: Path) -> None:
    """An ASCII terminal shows ASCII; text that it cannot show does not crash it."""
    done = started("run", toy, "-v", "--set", "description=Führer\u2014los", PYTHONIOENCODING="ascii")

    assert done.returncode == 0
    assert done.stdout.isascii()
    assert "F?hrer?los" in done.stdout


def test_shell_completion_answers(tmp_path: Path) -> None:
    """bash passes the words so far, and the index of the one to complete."""
    asked = {"COMP_WORDS": "leadersim run --prot", "COMP_CWORD": "2"}
    done = started(folder=tmp_path, _LEADERSIM_COMPLETE="bash_complete", **asked)

    assert (done.returncode, done.stdout) == (0, "plain,--protocol\n")


def test_shell_completion_can_be_installed() -> None:
    """What `eval "$(leadersim --completion zsh)"` gets."""
    assert "_LEADERSIM_COMPLETE=zsh_complete" in leadersim("--completion", "zsh").stdout


def test_schema_is_json() -> None:
    """An editor reads it."""
    found = json.loads(leadersim("show", "schema").stdout)

    assert found["$schema"].startswith("https://json-schema.org/")
    assert {"protocol", "faults", "expect"} <= set(found["properties"])


def test_shipped_scenarios_are_listed_by_names_that_can_be_run() -> None:
    """Both the short name and the one with its folder."""
    listed = json.loads(leadersim("show", "scenarios", "--json").stdout)
    (found,) = [each for each in listed if each["name"] == "leader-crash"]

    assert found["library"] == "basics/leader-crash"
    checked = leadersim("run", "--dry-run", found["name"], found["library"])
    assert (checked.returncode, checked.stdout) == (0, f"{found['file']}: ok\n")
