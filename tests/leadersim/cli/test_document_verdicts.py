"""Every document and folder has the verdict of the command that wrote it, and never that of an older one."""

import json
import re
import shutil
from pathlib import Path
from unittest.mock import Mock

import pytest

import leadersim
from leadersim._cli import status
from leadersim._run.single import Determinism
from sim.errors import BusyLoop, TraceError
from tests.mutants.subtle import SUBTLE
from tests.support.paths import ROOT

pytestmark = pytest.mark.slow
SCENARIO = "{duration: 2s, protocol: raft}"
OUTS = ["-o", "out.md", "-o", "out.html"]
VERDICT = re.compile(r"\b(PASSED|FAILED|INCONCLUSIVE|NOT FINISHED)\b")


@pytest.fixture(autouse=True)
def _files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("a.yaml", "b.yaml"):
        Path(name).write_text(SCENARIO)
    Path("bug.yaml").write_text((ROOT / "tests/mutants/steps/S01.yaml").read_text("utf-8"))
    Path("fine.yaml").write_text("{protocol: raft, steps: [{node: n1, timer: election}]}")
    Path("vacuous.yaml").write_text("{protocol: raft, steps: [{node: n1, do: restart}]}")


def first_verdicts():
    """Return the first verdict of the Markdown file and of the page, apart from those in their tables."""
    markdown = re.search(rf"^\*\*{VERDICT.pattern}", Path("out.md").read_text("utf-8"), re.MULTILINE)
    page = re.sub(
        r"<(style|script|table|head)\b.*?</\1>", "", Path("out.html").read_text("utf-8"), flags=re.S
    )
    return [markdown[1], VERDICT.search(page)[1]]


def test_a_scenario_that_raises_is_not_left_out(monkeypatch):
    outcomes = [leadersim.run("a.yaml"), BusyLoop("stuck in b")]
    monkeypatch.setattr("leadersim._run.single.run", Mock(side_effect=outcomes))

    assert status(["run", "a.yaml", "b.yaml", "-o", "out", *OUTS]) == 1
    assert first_verdicts() == ["FAILED", "FAILED"]
    assert "stuck in b" in Path("out.md").read_text("utf-8")
    assert leadersim.read("out").runs["verdict"].tolist() == ["pass", "fail"]


@pytest.mark.parametrize(
    ("error", "verdict"), [(BusyLoop("stuck"), "fail"), (KeyboardInterrupt(), "inconclusive")]
)
def test_json_has_a_line_for_a_scenario_without_a_result(error, verdict, monkeypatch, capsys):
    monkeypatch.setattr("leadersim._run.single.run", Mock(side_effect=[leadersim.run("a.yaml"), error]))
    status(["run", "a.yaml", "b.yaml", "--json"])

    lines = map(json.loads, capsys.readouterr().out.splitlines())
    assert [(line["scenario"], line["verdict"]) for line in lines] == [("a", "pass"), ("b", verdict)]


def test_a_sweep_that_is_interrupted_as_it_resumes_reports_its_saved_runs(monkeypatch):
    status(["run", "a.yaml", "--seeds", "2", "--jobs", "1", "-o", "out"])
    monkeypatch.setattr("leadersim._sweep.running.run_chunk", Mock(side_effect=KeyboardInterrupt()))

    assert status(["run", "a.yaml", "--seeds", "4", "--jobs", "1", "--resume", "-o", "out", *OUTS]) == 130
    assert first_verdicts() == ["NOT FINISHED", "NOT FINISHED"]
    assert "2 of 4" in Path("out.md").read_text("utf-8")


def test_a_sweep_that_is_saved_again_is_still_compared_with_itself():
    leadersim.sweep("a.yaml", seeds=2, jobs=1, out="main")
    leadersim.read("main").save("copy")

    assert "compared with itself" in " ".join(
        str(leadersim.read("main", "copy", require=["downtime <= +1s"])).split()
    )


def test_markdown_of_several_scenarios_begins_with_the_worst_verdict():
    Path("b.yaml").write_text("{duration: 2s, protocol: raft, expect: {leader_changes: 9}}")

    assert status(["run", "b.yaml", "a.yaml", *OUTS]) == 1
    assert first_verdicts() == ["FAILED", "FAILED"]
    assert "PASSED" not in Path("out.md").read_text("utf-8")


@pytest.mark.parametrize("scenarios", ["a.yaml", "a.yaml b.yaml"])
def test_a_run_that_is_not_deterministic_fails_everywhere(scenarios, monkeypatch, capsys):
    monkeypatch.setattr(
        "leadersim._run.single.verify_determinism", Mock(side_effect=[Determinism(17), Determinism()])
    )

    assert status(["run", *scenarios.split(), "--verify-determinism", "-o", "out", *OUTS]) != 0
    assert "PASSED  " not in capsys.readouterr().out
    assert first_verdicts() == ["FAILED", "FAILED"]
    assert leadersim.read("out").status == "fail"
    assert "not-deterministic" in [finding.code for finding in leadersim.read("out").findings]


@pytest.mark.parametrize("scenarios", ["a.yaml", "a.yaml b.yaml", "a.yaml --seeds 2 --jobs 1"])
@pytest.mark.parametrize(
    ("steps", "code", "label"), [("bug.yaml", 1, "FAILED"), ("vacuous.yaml", 3, "INCONCLUSIVE")]
)
def test_a_step_file_counts_for_the_scenarios_beside_it(scenarios, steps, code, label, capsys):
    with SUBTLE["S01"].applied():
        assert status(["run", steps, "fine.yaml", *scenarios.split(), "-o", "out", *OUTS]) == code

    assert VERDICT.findall(capsys.readouterr().out)[-1] == label
    assert first_verdicts() == [label, label]
    assert steps in Path("out.md").read_text("utf-8")
    assert leadersim.read("out").status == {1: "fail", 3: "inconclusive"}[code]


def test_a_folder_passes_once_its_step_file_does():
    with SUBTLE["S01"].applied():
        status(["run", "bug.yaml", "a.yaml", "-o", "out"])

    assert status(["run", "bug.yaml", "a.yaml", "-o", "out"]) == 0
    assert leadersim.read("out").ok


@pytest.mark.parametrize("options", ["", "--seeds 2 --jobs 1 --resume"])
def test_a_command_that_dies_in_a_step_file_leaves_no_pass(options, monkeypatch):
    command = ["run", "fine.yaml", "a.yaml", *options.split(), "-o", "out", "-o", "out.md"]
    assert status(command) == 0
    assert leadersim.read("out").ok
    monkeypatch.setattr("leadersim._cli.step_runner.Replayer", Mock(side_effect=GeneratorExit()))

    with pytest.raises(GeneratorExit):  # like SIGKILL, nothing catches it
        status(command)

    assert leadersim.read("out").status == "inconclusive"
    assert not Path("out.md").exists()


@pytest.mark.parametrize("other", ["failing.yaml", "vacuous.yaml"])
@pytest.mark.parametrize("options", ["", "--seeds 2 --jobs 1"])
def test_a_result_that_is_copied_into_a_folder_of_runs_does_not_hide_them(other, options):
    Path("failing.yaml").write_text("{duration: 2s, protocol: raft, expect: {leader_changes: 9}}")
    status(["run", "a.yaml", other, "-o", "out"])
    shutil.rmtree("out/a-raft-1")
    status(["run", "a.yaml", *options.split(), "-o", "passing"])
    leadersim.run("failing.yaml").write("passing/worst-1")
    assert leadersim.read("passing").ok
    shutil.copytree("passing", "out", dirs_exist_ok=True)

    with pytest.raises(TraceError, match="would be left out"):
        leadersim.read("out")


def test_explain_needs_no_trust_for_data_beside_its_scenario():
    Path("ms.csv").write_text("rtt_ms\n1\n2\n")
    Path("a.yaml").write_text("{duration: 2s, protocol: raft, network: {latency: {empirical: ms.csv}}}")

    assert status(["explain", "a.yaml", "--jobs", "1"]) == 3  # nothing to explain


def test_a_document_of_step_files_begins_with_the_worst_verdict():
    with SUBTLE["S01"].applied():
        assert status(["run", "fine.yaml", "bug.yaml", *OUTS]) == 1

    assert first_verdicts() == ["FAILED", "FAILED"]


@pytest.mark.parametrize("finished", [0, 1])
def test_interrupted_runs_are_not_finished(finished, monkeypatch):
    outcomes = [leadersim.run("a.yaml")] * finished + [KeyboardInterrupt()]
    monkeypatch.setattr("leadersim._run.single.run", Mock(side_effect=outcomes))

    assert status(["run", "a.yaml", "b.yaml", *OUTS]) == 130
    assert first_verdicts() == ["NOT FINISHED", "NOT FINISHED"]


@pytest.mark.parametrize(
    ("command", "work"),
    [
        ("run a.yaml", "leadersim._cli.single_runs.SingleRuns.run"),
        ("run a.yaml", "leadersim._run.loading.load_or_skip"),
        ("run fine.yaml", "leadersim._cli.step_runner.StepRunner.run"),
        ("run a.yaml --seeds 2 -o old.svg", "leadersim._cli.sweep_runner.SweepRunner.run"),
        ("compare a.yaml --protocol raft,lease", "leadersim._cli.sweep_runner.SweepRunner.run"),
        ("explain a.yaml", "leadersim._explain.explanation.explain_loaded"),
        ("check etcd", "leadersim._addons.check.results.Check._simulate"),
        ("report saved", "leadersim._reporting.read"),
    ],
)
def test_a_stopped_command_leaves_no_older_document(command, work, monkeypatch):
    leadersim.run("a.yaml").write("saved")
    older = [Path("old.md"), *([Path("old.svg")] if "svg" in command else [])]
    for path in older:
        path.write_text("PASSED")
    monkeypatch.setattr(work, Mock(side_effect=KeyboardInterrupt()))

    assert status([*command.split(), "-o", "old.md"]) == 130
    assert [path for path in older if path.exists()] == []


@pytest.mark.parametrize("command", ["run", "run --seeds 2", "explain", "report"])
def test_invalid_input_leaves_an_older_document_alone(command):
    Path("old.md").write_text("kept")

    assert status([*command.split(), "absent.yaml", "-o", "old.md"]) == 2
    assert Path("old.md").read_text("utf-8") == "kept"
