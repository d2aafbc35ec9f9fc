"""One number for `clocks.drift` slows each leader's clock, and speeds up those that can replace it."""

from typing import Any

import pytest

import leadersim
from protocols.api import MS
from sim.scenario.hardware import Drift
from sim.trace.records import ClockChanged, Violated
from tests.support.world import S, World

PERCENT = 10_000_000
LEASE = {"name": "lock-server", "ttl": "4s", "waiters": "notify", "rate_bound": 0.1}
CUT_OFF = {"partition": ["leader", "others"]}


def run_with_drift(drift: str, *faults: dict[str, Any], **parts: Any) -> leadersim.Result:
    scenario = {"protocol": LEASE, "duration": "20s", "network": {"latency": "1us"}}
    return leadersim.run(scenario | {"clocks": {"drift": drift}, "faults": list(faults)} | parts)


def list_codes(result: leadersim.Result) -> set[str]:
    return {finding.code for finding in result.findings}


def test_a_clock_is_slow_from_an_election_until_a_crash_and_never_jumps() -> None:
    world = World(2, clocks={"drift": Drift(bound_ppb=25 * PERCENT)}).start()
    node, fired = world.node("n1"), list[int]()
    node.timer("pending", lambda: fired.append(node.now)).set(2 * S)
    world.at(S, lambda: node.start_leading(1))
    world.at(2500 * MS, node.pause)
    world.at(3 * S, node.crash)
    world.at(3500 * MS, node.start)
    world.run(4 * S)

    assert fired == [2 * S]  # 1.25 s in the first second, and 0.75 s in the next
    assert node.clock.now() == (1250 + 750 + 750 + 1250) * MS
    assert node.clock.worst_error_ns() == 250 * MS  # although it is right again now
    assert world.node("n2").clock.now() == 5 * S


@pytest.mark.parametrize("drift", [0.1, 0.15])
def test_each_holder_of_a_lease_overlaps_only_beyond_its_rate_bound(drift: float) -> None:
    """The holder relies on T (1 - r) / (1 + r) of its slow clock, and the server waits T of its fast one."""
    result = run_with_drift(f"{drift:.0%}", {"at": "3s", "for": "5s", **CUT_OFF}, {"at": "12s", **CUT_OFF})
    overlap = 4 * 0.9 / 1.1 / (1 - drift) - 4 / (1 + drift)

    assert result.metrics["leader_changes"] == 2
    assert result.metrics["split_brain_time"] == pytest.approx(2 * overlap, abs=1e-5)  # the latencies
    assert any(violation.broken_assumption for violation in result.violations) == (drift > 0.1)


def test_a_clock_fault_prevails_and_ends_in_the_rate_of_the_new_role() -> None:
    fault = {"at": "2s", "clock": {"of": "leader", "rate": "3%"}, "for": "10s"}
    result = run_with_drift("10%", fault, {"at": "3s", **CUT_OFF}, workload="external-store")
    changes = [record for record in result.records if type(record) is ClockChanged]
    old = next(change.node for change in changes if change.at_ns == 2 * S)

    assert [change.rate_ppm / 10_000 for change in changes if change.node == old] == [10, -10, 3, 3, 10]
    assert {change.node for change in changes} == {"n1", "n2", "n3", "s1"}  # and not the store


def test_a_bound_of_zero_changes_nothing() -> None:
    assert run_with_drift("0%").records == run_with_drift("0%", clocks={"drift": {"all": "0%"}}).records


@pytest.mark.slow
def test_a_hosted_program_is_safe_within_its_margin_and_not_blamed_beyond_it() -> None:
    program = "tests.addons.hosted.cases.drift_margin:SPEC"
    within, beyond = (
        run_with_drift(drift, {"at": "3s", **CUT_OFF}, protocol=program) for drift in ("10%", "15%")
    )
    violations = [record for record in beyond.records if type(record) is Violated]

    assert (within.metrics["leader_changes"], within.metrics["split_brain_time"]) == (1, 0)
    assert beyond.metrics["split_brain_incidents"] == 1
    assert violations
    assert all(violation.broken_assumption for violation in violations)
