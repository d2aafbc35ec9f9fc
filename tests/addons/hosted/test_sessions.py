"""Faults act on kazoo as its documentation lets one calculate.

Its session times out after 10 s. It pings three times in that time, and servers look for expired
sessions every 2 s.
"""

from typing import Any

import pytest

import leadersim
from sim.trace.records import BecameLeader, LostLeadership
from tests.addons.hosted.support import CUT, lock_scenario

pytestmark = pytest.mark.slow
SESSION, PING, TICK = 10, 10 / 3, 2
SLACK = 0.1
"""A few messages of at most 5 ms each."""


def run_kazoo(fault: dict[str, Any]) -> leadersim.Result:
    """Run a minute in which the leader suffers that fault at 20 s."""
    kazoo = {"protocol": {"name": "validation.gallery.hardened.kazoo_election:SPEC"}}
    return leadersim.run(lock_scenario("", [{"at": "20s", **fault}]) | kazoo)


def test_an_isolated_leader_steps_down_before_its_session_expires() -> None:
    """The session ends after its timeout since the last ping; the leader misses the next answer."""
    result = run_kazoo(CUT[0])
    lost = next(r.at_ns / 1e9 - 20 for r in result.records if type(r) is LostLeadership)
    successor = next(r.at_ns / 1e9 - 20 for r in result.records if type(r) is BecameLeader and r.at_ns > 20e9)

    assert lost <= 2 * PING + SLACK
    assert SESSION - PING - SLACK <= successor <= SESSION + TICK + SLACK
    assert result.metrics["split_brain_time"] == 0


@pytest.mark.parametrize(("length", "changes"), [(SESSION - PING - 1, 0), (SESSION + TICK + 1, 1)])
def test_a_pause_costs_the_leadership_if_it_outlasts_the_session(length: float, changes: int) -> None:
    """The last ping may be as old as the time between two."""
    assert (
        run_kazoo({"pause": "leader", "for": f"{length * 1000:.0f}ms"}).metrics["leader_changes"] == changes
    )


@pytest.mark.parametrize(("rate", "changes"), [(-0.5, 0), (-0.9, 1)])
def test_a_slow_clock_delays_the_pings(rate: float, changes: int) -> None:
    """At half the speed they come every 7 s, which is in time; at a tenth every 33 s, which is not."""
    assert (PING / (1 + rate) > SESSION) == bool(changes)
    assert run_kazoo({"clock": {"of": "leader", "rate": f"{rate:.0%}"}}).metrics["leader_changes"] == changes
