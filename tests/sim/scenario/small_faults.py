"""A small scenario to which tests add faults, and the errors that these cause."""

import pytest

from leadersim._run.loading import loads
from sim.errors import ScenarioError
from sim.faults import Fault

SMALL = """\
warm_up: 0s
name: small
description: Nothing happens.
duration: 30s
protocol: {name: raft, nodes: 5, leadership_transfer: true, membership: single}
workload: {name: database-primary, rate: 10/s, clients: 3}
network:
  regions: {matrix: {eu: {us: 80ms}}, place: {n1: eu, n2: us}}
faults:
"""


def faults(*entries: str) -> tuple[Fault, ...]:
    """Load the small scenario with these faults; the first one is in line 10."""
    overrides = ["protocol.leadership_transfer=true", "protocol.membership=single"]
    return loads(SMALL + "".join(f"  - {{{entry}}}\n" for entry in entries), "x.yaml", overrides).faults


def wrong(*entries: str) -> list[str]:
    """Return what is wrong with these faults, a line each."""
    with pytest.raises(ScenarioError) as refused:
        faults(*entries)
    return [str(each) for each in refused.value.problems]
