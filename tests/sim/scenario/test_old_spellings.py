"""Stored scenarios with old spellings give the same runs, and their errors point to the right place."""

import pytest

import leadersim
from sim.errors import ScenarioError

OLD = """\
schema: 2
duration: 4s
protocol: raft
faults:
  - {at: 1s, crash: leader, restart_after: 1s}
  - {at: 2s, latency: 20ms, nodes: n1, for: 1s}
"""
NEW = """\
schema: 3
warm_up: 0s
duration: 4s
protocol: raft
faults:
  - {at: 1s, crash: leader, for: 1s}
  - {at: 2s, latency: 20ms, node: n1, for: 1s}
"""


@pytest.mark.parametrize(
    ("old_overrides", "new_overrides"),
    [
        ([], []),
        (["warm_up=auto"], ["warm_up=auto"]),
        (["faults.0.for=2s"], ["faults.0.for=2s"]),
        (["faults.2={at: 3s, stop: n2, restart_after: 1s}"], ["faults.2={at: 3s, stop: n2, for: 1s}"]),
    ],
)
def test_an_old_scenario_is_read_as_the_current_one(old_overrides, new_overrides):
    old = leadersim.loads(OLD, overrides=old_overrides)
    new = leadersim.loads(NEW, overrides=new_overrides)

    assert old.written == new.written
    assert leadersim.run(old).digest == leadersim.run(new).digest


@pytest.mark.parametrize(
    ("mistake", "place"), [("restart_after: soon", "soon"), ("restart_after: 1s, for: 2s", "restart_after")]
)
def test_a_mistake_is_shown_where_it_is_written(mistake, place):
    text = OLD.replace("restart_after: 1s", mistake)
    with pytest.raises(ScenarioError) as error:
        leadersim.loads(text)

    (problem,) = error.value.problems
    assert text.splitlines()[problem.line - 1][problem.column - 1 :].startswith(place)
