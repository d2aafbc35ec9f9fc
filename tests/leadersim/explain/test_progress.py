"""`explain` shows its story before any rerun, and keeps what it has found if it is interrupted."""

import sys
from contextlib import suppress
from types import SimpleNamespace

import pytest

import leadersim
from leadersim._cli import status
from leadersim._cli.output.console import Exit
from leadersim._explain import confirmation, explanation
from tests.support.paths import ROOT
from tests.support.screens import command

SCENARIO = ROOT / "tests/data/explain/failed-expectation.yaml"
PARTS = ["What happened", "Which faults are needed", "(unchanged)", "Cost:"]

pytestmark = pytest.mark.usefixtures("hasty")


def interrupt(*_, **__):
    raise KeyboardInterrupt


@pytest.mark.parametrize(
    ("owner", "step", "known"),
    [
        (explanation, "choose_cut", 1),
        (explanation, "find_cures", 2),
        (confirmation, "count_confirming_runs", 3),
    ],
)
def test_an_interrupted_search_prints_each_finished_part_once(owner, step, known, monkeypatch):
    monkeypatch.setattr(owner, step, interrupt)
    done = command("explain", SCENARIO, "--set", "expect={longest_outage: < 150ms}", "--jobs", 1)

    assert done.code == Exit.INTERRUPTED
    assert [done.out.count(part) for part in PARTS] == [1] * known + [0] * (len(PARTS) - known)


def test_the_story_is_printed_before_the_first_rerun_and_not_again(monkeypatch, capsys):
    printed = []
    choose_cut = explanation.choose_cut

    def look(*arguments):
        printed.append(capsys.readouterr().out)
        return choose_cut(*arguments)

    monkeypatch.setattr(explanation, "choose_cut", look)
    status(["explain", str(SCENARIO), "--jobs", "1"])

    assert "What happened" in printed[0]
    assert capsys.readouterr().out.startswith("\nWhich faults are needed")


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_a_notebook_shows_the_story_with_a_bar_and_keeps_it_only_if_interrupted(is_interrupted, monkeypatch):
    shown = []
    display = SimpleNamespace(HTML=str, display=lambda *_, **__: SimpleNamespace(update=shown.append))
    monkeypatch.setitem(sys.modules, "IPython.display", display)
    monkeypatch.setattr("leadersim._explain.progress.in_notebook", lambda: True)
    if is_interrupted:
        monkeypatch.setattr(explanation, "diagnose", interrupt)

    with suppress(KeyboardInterrupt):
        leadersim.explain(SCENARIO)

    assert "What happened" in shown[0]
    assert "<progress" in shown[0]
    assert "<progress" not in shown[-1]
    assert ("What happened" in shown[-1]) == is_interrupted
