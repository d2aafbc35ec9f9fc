"""Under faults, programs see on simulated sockets what `validation/sockets` recorded on those of Linux."""

import json
from typing import Any

import pytest
import yaml

import leadersim
from protocols.api import SECOND
from sim.trace.records import ProcessRaised
from tests.support.paths import ROOT
from validation.sockets.program import ADDRESSES, CONNECT_AT_S, DURATION_S

TIMELINES = yaml.safe_load((ROOT / "validation" / "sockets" / "timelines.yaml").read_text("utf-8"))
RECORDINGS = yaml.safe_load((ROOT / "validation" / "sockets" / "recorded.yaml").read_text("utf-8"))[
    "recordings"
]
SCHEDULING_S = 0.1
"""The allowance for waking or killing a real process: half of the shortest retransmission timeout."""
TIMER_WHEEL = 1 / 8
"""A timer of Linux is never early, and late by at most this part of its length (kernel/time/timer.c).

That also bounds a chain of timers, none of which starts before the connection. One retransmission more or
less would double or halve a delay.
"""


def interruptible(fault: dict[str, Any]) -> dict[str, Any]:
    """Lengthen a pause by up to 1 ms, because the loader refuses a crash during one of fixed length."""
    if "pause" in fault:
        return fault | {"for": {"uniform": [fault["for"], fault["for"].replace("s", ".001s")]}}
    return fault


def simulate(timeline: dict[str, Any]) -> dict[str, list[Any]]:
    """Return the observations of each node, as pairs of seconds and outcome."""
    protocol = {
        "name": "tests.addons.hosted.socket_scripts:SPEC",
        "nodes": 2,
        "timeline": json.dumps(timeline),
    }
    scenario = {
        "warm_up": "0s",
        "name": "sockets",
        "description": "A client and a server.",
        "duration": f"{DURATION_S}s",
        "protocol": protocol,
        "network": {"latency": "50us"},
        "nodes": {"restart": "never"},
        "faults": [interruptible(fault) for fault in timeline["faults"]],
    }
    observed: dict[str, list[Any]] = {node: [] for node in ADDRESSES}
    for record in leadersim.run(scenario).records:
        if type(record) is not ProcessRaised or record.exception == "SystemExit":
            continue
        if record.at_ns < DURATION_S * SECOND:  # a run may go on to see the end of an outage
            assert record.exception.endswith(".Observation"), record.traceback
            observed[record.node].append(json.loads(record.message))
    return observed


@pytest.mark.parametrize("name", TIMELINES)
def test_both_sides_observe_what_they_do_on_linux(name: str) -> None:
    """A call that never returned on Linux must not return in the simulation either."""
    assert RECORDINGS[name]["timeline"] == TIMELINES[name], (
        "the timeline has changed: run `validation/sockets`"
    )

    for node, simulated in simulate(TIMELINES[name]).items():
        real = RECORDINGS[name]["observed"][node]
        both = f"{node}\nLinux:     {real}\nsimulated: {simulated}"
        assert [outcome for _, outcome in simulated] == [outcome for _, outcome in real], both
        for (simulated_s, _), (real_s, _) in zip(simulated, real, strict=True):
            rounding_s = TIMER_WHEEL * (simulated_s - CONNECT_AT_S)
            assert -SCHEDULING_S <= real_s - simulated_s <= SCHEDULING_S + rounding_s, both
