"""A fault that acts in steps is the cause of what each step does, and no other fault is."""

from typing import Any

import leadersim
from leadersim.faults import Crash, Degrade, Fault, Flap, Targets
from protocols.api import MS, SECOND


class LateKill(Fault):
    """Kill the targets two seconds after the fault has started."""

    nodes: Targets

    def begin(self, on: Any) -> Any:
        """Wait, and then kill."""
        yield on.env.timeout(2_000_000_000)
        for node in on.nodes:
            node.crash()


def changes(protocol: Any, duration: str, *faults: Fault) -> list[Any]:
    """Return the leader changes of a run in which a harmless fault starts at every full second."""
    decoy = Degrade({"latency": "1ms"}, every="1s", for_="100ms")
    scenario = leadersim.Scenario(duration=duration, protocol=protocol, faults=[*faults, decoy])
    return leadersim.run(scenario).metrics.facts.leader_changes


def test_a_later_step_is_timed_like_the_same_fault_on_its_own() -> None:
    late_kill: Any = LateKill  # its constructor takes keys as a scenario writes them
    (late,) = changes("raft", "4s", late_kill("leader", at="1s"))
    (plain,) = changes("raft", "4s", Crash("leader", at="3s"))

    assert (late.cause, late.onset_ns) == ("late_kill", 3_000_000_000)
    assert late.election == plain.election


def test_a_later_flap_is_not_blamed_on_a_fault_that_starts_at_the_same_instant() -> None:
    """The links are down from 1 s, 2 s and so on. Sooner or later that outlasts an election timeout.

    A leader that this cuts off had its last contact just before the full second.
    """
    flap = Flap({"between": ["leader", "others"], "down": "170ms", "up": "830ms"}, at="1s", for_="29s")

    later = [change for change in changes("raft", "30s", flap) if change.to_ns > 2_000_000_000]
    beside_decoy = [change for change in later if change.onset_ns % SECOND > 900 * MS]

    assert {change.cause for change in beside_decoy} == {"unknown"}
    assert {change.cause for change in later} <= {"flap", "unknown"}


def test_a_run_that_ends_before_the_last_step_of_a_fault_does_not_pass() -> None:
    """The kill is due at 5.9 s, and the watch of the fault's start ends at 4.9 s."""
    late_kill: Any = LateKill
    scenario = leadersim.Scenario(duration="4s", protocol="raft", faults=[late_kill("leader", at="3.9s")])

    assert leadersim.run(scenario).checks.reason[0] == "fault-unfinished"
