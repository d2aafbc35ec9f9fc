"""The examples that `leadersim show` and the reference print for the built-in faults."""

import pytest

from leadersim._run.loading import loads
from sim.faults import FAULTS


@pytest.mark.parametrize("name", [name for name, fault in FAULTS.items() if fault.example])
def test_the_example_of_a_fault_is_a_valid_entry_of_that_fault(name: str) -> None:
    """The example can be pasted into a scenario. The crash before it gives `restart` a node to start."""
    protocol = "{name: raft, nodes: 5, leadership_transfer: true, membership: joint}"
    protocol = "zookeeper" if name == "reset_connections" else protocol  # it needs TCP
    protocol = "'tests.addons.hosted.hosting:SPEC'" if name == "lose" else protocol  # it needs a program
    protocol = "lease" if name == "delete_lock" else protocol  # it needs a lock
    faults = f"[{{at: 1s, crash: n1}}, {FAULTS[name].example}]"
    scenario = loads(f"warm_up: 0s\nduration: 20s\nprotocol: {protocol}\nfaults: {faults}")

    assert type(scenario.faults[1]) is FAULTS[name]
