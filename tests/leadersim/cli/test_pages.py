"""What the page and the Markdown of a command begin with, and what they say when something is missing."""

import html
import re
import shlex
import sys

import pytest

import leadersim
from analysis.portable_paths import hide_folders, replace_paths_in_report
from leadersim._cli import status

RAISING = """
from dataclasses import replace
from leadersim.examples import raft

class Server(raft.Server):
    def persist(self, term, voted_for):
        if self.host.now() > 0 and term >= 2:
            raise KeyError("<b>term</b>")
        super().persist(term, voted_for)

SPEC = replace(raft.SPEC, roles=(replace(raft.SPEC.roles[0], create=Server),))
"""
CRASH = "{duration: 2s, protocol: {name: raft, nodes: 3}, faults: [{at: 1s, crash: leader}]}"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [str(tmp_path), *sys.path])
    (tmp_path / "crash.yaml").write_text(CRASH)
    yield tmp_path
    for module in ("raising", "plain"):
        sys.modules.pop(module, None)


def read_text(path):
    """Return the words of a page, without its scripts and styles."""
    body = re.sub(r"<(script|style)\b.*?</\1>", "", path.read_text(), flags=re.DOTALL)
    return html.unescape(re.sub("<[^>]+>", "", body))


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "explain"])
def test_the_verdict_precedes_the_timeline(folder, command):
    status([command, "crash.yaml", "--seed", "1", "--jobs", "1", "-o", "x.html", "-o", "x.md"])
    page = (folder / "x.html").read_text()
    title, verdict, *_ = (folder / "x.md").read_text().split("\n\n")

    assert page.index('<p class="conclusion') < page.index("<leader-lanes>")
    assert title == "## crash"
    assert verdict.startswith(("**PASSED**", "**CONCLUSION**"))


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [["--seed", "1"], ["--seeds", "2", "--jobs", "1"]], ids=["run", "sweep"])
def test_a_run_that_raised_has_its_time_its_place_and_its_timeline(folder, seeds):
    """The first follower times out within 300 ms of the crash, and then saves its term."""
    (folder / "raising.py").write_text(RAISING)
    assert status(["run", "crash.yaml", "--protocol", "raising:SPEC", *seeds, "-o", "x.html"]) == 1
    found = re.search(r"ended the run at (\S+) s: (.*)", read_text(folder / "x.html"))

    assert found
    assert 1 < float(found[1]) <= 1.305
    assert found[2] == "KeyError: '<b>term</b>' (raising.py:8 in persist)"
    assert "<leader-lanes>" in (folder / "x.html").read_text()


@pytest.mark.slow
def test_a_report_on_a_protocol_of_the_user_names_the_option_that_gives_a_timeline(folder):
    (folder / "plain.py").write_text("from leadersim.examples.raft import SPEC")
    (folder / "own.yaml").write_text(CRASH.replace("raft", "'plain:SPEC'"))
    for name in ("main", "pr"):
        status(["run", "own.yaml", "--trust", "--seeds", "2", "--jobs", "1", "-o", name])
    status(["report", "main", "pr", "-o", "x.html"])
    text = read_text(folder / "x.html")

    assert "write the report again with --trust" in text
    assert "add --trust to the replay command" in text
    status(["report", "main", "pr", "--trust", "-o", "x.html"])
    assert "<leader-lanes>" in (folder / "x.html").read_text()


@pytest.mark.slow
def test_a_verbose_page_has_every_event(folder):
    """Each of the 39 crashes is an event."""
    (folder / "long.yaml").write_text(
        "{duration: 40s, protocol: raft, faults: [{at: 1s, every: 1s, crash: n1, for: 100ms}]}"
    )
    status(["run", "long.yaml", "--seed", "1", "-v", "-o", "x.html", "-o", "x.md"])

    for name in ("x.html", "x.md"):
        assert read_text(folder / name).count("n1 crashed, back after") == 39


def test_fuzz_refuses_to_write_yaml_into_a_page(folder, capsys):
    assert status(["fuzz", "raft", "--cases", "1", "--jobs", "1", "-o", "fuzz.html"]) == 2
    assert ".yaml" in capsys.readouterr().err


def test_explain_says_that_it_deleted_an_older_page(folder, capsys):
    (folder / "calm.yaml").write_text("{duration: 1s, protocol: raft}")
    (folder / "old.html").write_text("an earlier explanation")
    status(["explain", "calm.yaml", "--seed", "1", "--jobs", "1", "-o", "old.html", "-o", "new.html"])
    lines = capsys.readouterr().err.splitlines()

    assert not (folder / "old.html").exists()
    assert ["old.html" in line for line in lines if "deleted" in line] == [True]


def test_a_path_with_an_apostrophe_is_made_portable(tmp_path_factory):
    file = tmp_path_factory.mktemp("elsewhere") / "Ann's tests" / "it's.yaml"
    file.parent.mkdir()
    file.write_text(CRASH)
    result = leadersim.run(file, overrides={"expect.downtime": "0s"})
    markdown = result.as_markdown()
    command = next(line for line in markdown.splitlines() if line.startswith("leadersim run"))

    assert shlex.split(command)[:3] == ["leadersim", "run", "it's.yaml"]
    assert "elsewhere" not in markdown + leadersim.report(result)
    assert hide_folders(f'File "{file}", line 1') == 'File "it\'s.yaml", line 1'


def test_a_path_cannot_take_a_quotation_mark_out_of_a_command():
    command = shlex.join(["leadersim", "run", "/a b", "--set", "x/; rm y"])

    assert replace_paths_in_report(command, ["/a b' --set 'x/;"]) == command
