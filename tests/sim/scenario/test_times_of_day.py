"""A scenario has a title and a start, and its points in time can be written as times of day."""

import json
from pathlib import Path
from typing import Any

import pytest

import leadersim
from analysis.saved import traces as files
from leadersim._cases.oracle import liveness_end_ns
from leadersim._explain.injected import liveness_faults
from leadersim.config import Liveness
from leadersim.faults import Crash
from protocols.api import MS, SECOND
from sim.errors import Problem, ScenarioError
from sim.faults.base import TimeRange
from sim.trace.records import get_start
from tests.support.trace_files import write_trace

HEAD = "protocol: raft\nduration: 6min\n"


def problems(text: str) -> list[Problem]:
    with pytest.raises(ScenarioError) as caught:
        leadersim.loads(HEAD + text)
    return list(caught.value.problems)


@pytest.mark.parametrize(
    ("written", "expected_ns"),
    [
        ("14:00:00", 50_400 * SECOND),
        ("14:00", 50_400 * SECOND),
        ('"14:00:00.250"', 50_400_250 * MS),
        ("9:05", 32_700 * SECOND),
        ("09:05:01", 32_701 * SECOND),
        ("00:00", 0),
    ],
)
def test_the_start_is_counted_from_midnight(written: str, expected_ns: int) -> None:
    assert leadersim.loads(f"{HEAD}start: {written}").start_ns == expected_ns


@pytest.mark.parametrize(
    ("written", "advice"),
    [
        ("2026-03-01 14:00:00", "leave the date out"),
        ("2026-03-01T14:00:00Z", "leave the date out"),
        ("14:00 UTC", "leave the time zone out"),
        ("14:00:00+01:00", "leave the time zone out"),
        ("50400", "in quotes"),
        ("2:00pm", "24-hour clock"),
        ("24:00", "24-hour clock"),
    ],
)
def test_an_invalid_start_is_the_only_error(written: str, advice: str) -> None:
    faults = "[{at: 14:01..14:02, crash: n1}, {at: 14:03, crash: n2}, {at: 14:04, crash: n2}]"

    (problem,) = problems(f"start: {written}\nfaults: {faults}")

    assert (problem.line, problem.column, problem.path) == (3, 8, "start")
    assert advice in problem.message


def test_every_point_in_time_may_be_a_time_of_day_past_midnight() -> None:
    scenario = leadersim.loads(
        HEAD + "start: 23:59\nliveness: {heal_at: 00:04, within: 10s, crash: n1}\nfaults:\n"
        "- {at: 23:59:30.5..00:00:10, crash: n1}\n"
        "- {every: 10s, first: 00:00, until: 00:01, pause: n2, for: 1s}\n"
        "- {rate: 1/min, from: 00:02:00, until: 3m30s, pause: n3, for: 1s}\n"
    )
    once, periodic, random = scenario.faults

    assert once.at == TimeRange(30_500 * MS, 70 * SECOND)
    assert (periodic.first, periodic.until) == (60 * SECOND, 120 * SECOND)
    assert (random.from_, random.until) == (180 * SECOND, 210 * SECOND)
    assert liveness_end_ns(scenario.written) == 310 * SECOND + 1
    assert liveness_faults(scenario.written)["crash"]["at"] == "5min"


@pytest.mark.parametrize(
    ("start", "at", "message"),
    [
        ("seed: 1", "14:01", "add a line such as `start: 14:00:00`"),
        ("start: 14:00", "13:59:59", "before the start at 14:00:00"),
        ("start: 14:00", "14:06:01", "after the end of the run at 14:06:00"),
        ("start: 14:00", "14:06", "expected a time before 14:06:00"),
        ("start: 23:58", "00:30", "after the end of the run at 00:04:00"),
        ("start: 00:01", "23:59", "before the start at 00:01:00"),
        ("start: 14:00", "14:02..14:01", "the earlier time first"),
        ("start: 14:00", "14:61", "24-hour clock"),
    ],
)
def test_a_wrong_time_of_day_is_refused_at_its_place(start: str, at: str, message: str) -> None:
    (problem,) = problems(f"{start}\nfaults:\n- {{at: {at}, crash: leader}}")

    assert (problem.line, problem.column, problem.path) == (5, 8, "faults.0.at")
    assert message in problem.message


def test_times_of_day_survive_every_copy() -> None:
    scenario = leadersim.loads(HEAD + "title: 'INC-1: x'\nstart: 14:00\nfaults: [{at: 14:01:20, crash: n1}]")
    copies = [
        leadersim.loads(scenario.to_yaml()),
        leadersim.from_dict(json.loads(json.dumps(scenario.as_dict()))),
        leadersim.load(scenario, {"seed": 2}),
    ]

    assert {(copy.title, copy.faults[0].at) for copy in copies} == {("INC-1: x", 80 * SECOND)}
    assert leadersim.load(scenario, ["faults.0.at=14:02"]).faults[0].at == 120 * SECOND
    assert leadersim.load(scenario, ["start=14:01"]).faults[0].at == 20 * SECOND


def test_the_classes_of_blocks_leave_times_of_day_to_their_scenario() -> None:
    scenario = leadersim.Scenario(
        protocol="raft",
        duration="6m",
        start="23:59",
        liveness=Liveness(heal_at="00:03", within="5s"),
        faults=[Crash("leader", at="23:59:50..00:00:10")],
    )

    assert scenario.faults[0].at == TimeRange(50 * SECOND, 70 * SECOND)


def test_a_title_has_one_line() -> None:
    (problem,) = problems("title: |\n  one\n  two\n")

    assert "several lines" in problem.message


def test_a_saved_trace_has_the_users_words_and_the_same_digest(tmp_path: Path) -> None:
    plain: dict[str, Any] = {
        "protocol": "raft",
        "warm_up": "0s",
        "duration": "2s",
        "faults": [{"at": "1s", "crash": "n1"}],
    }
    words = {"title": "INC-1", "description": "It broke.", "start": "00:01"}
    told = leadersim.run(plain | words | {"faults": [{"at": "00:01:01", "crash": "n1"}]})
    write_trace(tmp_path / "trace.jsonl", told.records)

    start = get_start(files.read(tmp_path / "trace.jsonl"))

    assert (start.title, start.description, start.time_of_day_ns) == ("INC-1", "It broke.", 60 * SECOND)
    assert told.digest == leadersim.run(plain).digest
