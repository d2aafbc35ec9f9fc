"""Errors, exit codes and colours in unusual circumstances."""

from __future__ import annotations

import io
import json
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest

from leadersim import replay, sweep
from leadersim._cli import status
from leadersim._cli.output.console import Exit, look
from leadersim.errors import SweepLost, UserError


def test_an_empty_variable_does_not_force_colour() -> None:
    pipe = io.StringIO()
    assert look(pipe, None, {"CLICOLOR_FORCE": ""}) == look(pipe, None, {})


def test_more_seeds_than_can_be_counted_are_invalid_input() -> None:
    assert status(["run", "leader-crash-stop", "--seeds", f"0..{2**64 - 1}"]) == Exit.BAD_INPUT


def test_a_sweep_that_loses_its_workers_is_incomplete(monkeypatch: pytest.MonkeyPatch) -> None:
    def lost(*_: object) -> Iterator[object]:
        yield from ()
        raise SweepLost("all workers are dead")

    monkeypatch.setattr("leadersim._cli.sweep_runner.run_sweep", lost)
    assert status(["run", "leader-crash-stop", "--seeds", "2"]) == Exit.INCOMPLETE


def test_replay_refuses_a_bare_list_of_steps() -> None:
    with pytest.raises(UserError, match="expected a step file or a mapping"):
        replay([{"node": "n1", "timer": "election"}])  # type: ignore[arg-type]


def test_a_refused_folder_can_be_resumed_while_the_error_is_kept(tmp_path: Path) -> None:
    """A notebook keeps the last traceback."""
    sweep("leader-crash-stop", seeds=range(1), out=tmp_path)
    with pytest.raises(UserError) as kept:
        sweep("leader-crash-stop", seeds=range(1), out=tmp_path)

    assert sweep("leader-crash-stop", seeds=range(1), out=tmp_path, resume=True).summary.runs == 1, kept


def test_fuzz_stops_at_the_first_of_two_limits(capsys: pytest.CaptureFixture[str]) -> None:
    status(["fuzz", "bully", "--cases", "50", "--for", "1ms", "--jobs", "1", "--json"])

    assert json.loads(capsys.readouterr().out)["cases"] < 50


@pytest.mark.slow
@pytest.mark.usefixtures("few_reruns")
def test_the_advice_of_explain_passes_although_the_file_expects_harm(
    capsys: pytest.CaptureFixture[str],
) -> None:
    status(["explain", "09-pause", "--jobs", "1"])
    advice = capsys.readouterr().out.partition("try: leadersim")[2].replace("\\\n", "")

    assert status([*shlex.split(advice), "--seeds", "3"]) == Exit.PASS
