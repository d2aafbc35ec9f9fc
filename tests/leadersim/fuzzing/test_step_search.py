"""Step search: its test cases can be replayed, and its counterexamples are short."""

from __future__ import annotations

from pathlib import Path

import pytest

import leadersim
from leadersim._fuzzing.step_cases import StepCases, explore
from leadersim._steps.replay import Replayer, load_steps
from protocols import registry
from sim.steps.file import takes_steps
from tests.mutants.subtle import SUBTLE
from tools.corpus.alarms import PROTOCOLS


@pytest.mark.parametrize("protocol", [name for name in PROTOCOLS if takes_steps(registry.get(name))])
def test_a_test_case_raises_no_alarm_and_its_file_repeats_it(protocol: str) -> None:
    cases = StepCases(protocol, (), ())
    for number in (0, 5):
        ran = explore(cases.setup(number), number, turns=150)
        again = Replayer(load_steps(cases.written(ran.execution))).execution

        assert ran.finding is None
        assert (again.steps, again.now_ns) == (ran.execution.steps, ran.execution.now_ns)


@pytest.mark.slow
def test_a_counterexample_is_short_and_is_tried_first_next_time(tmp_path: Path) -> None:
    with SUBTLE["S01"].applied():
        found = leadersim.fuzz("raft", cases=500, corpus=tmp_path)
        again = leadersim.fuzz("raft", cases=1, corpus=tmp_path)

    assert len(found.scenario["steps"]) <= 12
    assert again.scenario == found.scenario
    assert not leadersim.fuzz("raft", cases=1, corpus=tmp_path)


@pytest.mark.slow
def test_the_number_of_workers_does_not_change_the_result() -> None:
    one, three = (leadersim.fuzz("raft", cases=48, seed=2, jobs=jobs).stats for jobs in (1, 3))

    assert (one.cases, one.elections, one.branches) == (three.cases, three.elections, three.branches)
