"""A misspelt kind of event is an error. Otherwise its listener would never be called."""

import pytest

import leadersim
from protocols import registry
from protocols.api import Group
from sim.invariants import registry as invariants
from sim.invariants.base import Invariant
from sim.kernel.kernel import Kernel
from sim.kernel.recorder import Trace
from sim.steps.world import StepWorld

UNKNOWN = "unknown kind of event 'lead'; did you mean 'led'?"


def test_a_run_does_not_claim_to_check_an_invariant_whose_handler_is_misspelt(monkeypatch):
    class Misspelt(Invariant):
        name = "misspelt"

        def on_lead(self, node, term):
            self.report(node, (node,), "it led")

    monkeypatch.setattr(invariants, "GENERIC", (*invariants.GENERIC, Misspelt))
    with pytest.raises(ValueError, match=f"Misspelt.on_lead: {UNKNOWN}"):
        leadersim.run({"duration": "2s", "protocol": "raft"})


def test_a_trace_refuses_an_unknown_kind():
    trace = Trace(Kernel(), "digest")
    with pytest.raises(ValueError, match=UNKNOWN):
        trace.listen("lead", print)
    with pytest.raises(ValueError, match=UNKNOWN):
        trace.emit("lead", "n1", 1)
    with pytest.raises(ValueError, match=UNKNOWN):
        trace.of_node("n1")["lead"].append(print)


def test_the_world_of_step_files_refuses_an_unknown_kind():
    raft = registry.get("raft")
    world = StepWorld(raft, raft.parameters(), Group(("n1",), ("n1",)), post=print, report=print)
    with pytest.raises(ValueError, match=UNKNOWN):
        world.listen("lead", print)
    with pytest.raises(ValueError, match=UNKNOWN):
        world.note("n1", "lead", 1)
