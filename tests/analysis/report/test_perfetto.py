"""A run for Perfetto, read back by the rules of the format."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from analysis.examples import nothing_happened, split_brain
from analysis.report.perfetto import perfetto
from analysis.result import Result
from leadersim import run
from leadersim._cli import status
from protocols.api import MS


@pytest.fixture(scope="module")
def result() -> Result:
    """Return a second of a cluster under commands, with a crash."""
    settings = [
        "duration=1s",
        "faults.0.at=500ms",
        "faults.1.at=900ms",
        "workload.rate=10/s",
        "network.loss=5%",
    ]
    return run("leader-crash", trace="full", overrides=settings)


def test_perfetto_trace_keeps_the_rules_of_the_format(result: Result) -> None:
    """Every event has its fields; arrows come in pairs; slices of a thread nest or do not touch."""
    told = json.loads(perfetto(result))
    events: list[dict[str, Any]] = told["traceEvents"]

    assert {each["ph"] for each in events} == {"M", "X", "i", "s", "f"}
    assert all({"name", "pid"} <= set(each) for each in events)
    begun = {each["id"]: each["ts"] for each in events if each["ph"] == "s"}
    ended = {each["id"]: each["ts"] for each in events if each["ph"] == "f"}
    assert set(ended) < set(begun)  # some were lost
    assert all(begun[number] <= at for number, at in ended.items())
    threads: dict[tuple[int, int], list[tuple[float, float]]] = {}
    for each in events:
        if each["ph"] == "X":
            threads.setdefault((each["pid"], each["tid"]), []).append((each["ts"], each["dur"]))
    for slices in threads.values():
        ends: list[float] = []
        for at, length in sorted(slices, key=lambda each: (each[0], -each[1])):
            while ends and ends[-1] <= at + 1e-6:
                ends.pop()
            assert not ends or at + length <= ends[-1] + 1e-6
            ends.append(at + length)


def test_window_holds_both_its_ends() -> None:
    """Only what happened from 5.2 to 5.25 s: n2's candidacy and its victory."""
    events = json.loads(perfetto(split_brain(), 5200 * MS, 5250 * MS))["traceEvents"]

    assert [(each["name"], each["ts"]) for each in events if each["ph"] == "i"] == [
        ("campaigned", 5_200_000),
        ("led", 5_250_000),
    ]


def test_run_without_messages_can_be_exported() -> None:
    """Below the trace level `full`, the export has no messages."""
    assert json.loads(perfetto(nothing_happened()))["traceEvents"]


def test_command_writes_the_window_that_is_asked_for(result: Result, tmp_path: Path) -> None:
    """Without --from and --to, the trace covers the whole run."""
    result.write(tmp_path)
    out = tmp_path / "trace.json"
    command = ["report", str(tmp_path), "-o", str(out)]
    assert status([*command, "--from", "500ms", "--to", "600ms"]) == 0
    assert out.read_text() == perfetto(result, 500 * MS, 600 * MS)
    assert status(command) == 0
    assert out.read_text() == perfetto(result)
