"""A small scenario to which tests add lines, and the errors that these cause."""

import pytest

from leadersim._run.loading import loads
from sim.errors import ScenarioError

SMALL = """\
warm_up: 0s
name: small
description: Nothing happens.
duration: 30s
protocol: {name: raft, nodes: 5}
"""


def problems(text: str) -> list[str]:
    """Return what is wrong with a text, a line each."""
    with pytest.raises(ScenarioError) as refused:
        loads(text, "x.yaml")
    return [str(each) for each in refused.value.problems]


def wrong(extra: str) -> list[str]:
    """Return what is wrong with more lines after the small scenario; they begin at line 6."""
    return problems(SMALL + extra)
