"""`stop` in every registered protocol: it either hands over, or the user is told that it does not."""

import re
from typing import Any

import pytest

import leadersim
from leadersim._run.loading import from_dict
from protocols import registry
from protocols.api import SECOND
from sim.cluster.end_of_run import longest_timer
from sim.trace.records import Crashed, FaultStarted


def hit(action: str, protocol: dict[str, Any]) -> tuple[list[str], Any]:
    """Return the notes on `stop`, and the result of a run in which the first leader is hit."""
    timer_ms = max(longest_timer(registry.get(protocol["name"]).parameters()) // 1_000_000, 500)
    if protocol["name"] == "redis-sentinel":  # its longest timer is only for retries
        timer_ms = 12_000
    if "naive" in protocol["name"]:  # all contenders lead at once, and may poll without a pause
        timer_ms = 1000
        protocol = protocol | {"timeout": "2s"}  # the run watches the fault for two timeouts
    fault = {"when": {"event": "leader_elected"}, "delay": f"{timer_ms // 10}ms", action: "leader"}
    case = from_dict(
        {"warm_up": "0s", "duration": f"{3 * timer_ms}ms", "protocol": protocol, "faults": [fault]}
    )
    result = leadersim.run(case)
    return list(result.metrics.facts.end.notes), result


@pytest.mark.parametrize("name", [name for name in registry.BUILT_IN if not registry.get(name).is_hosted])
def test_a_stop_hands_over_or_says_that_it_does_not(name: str) -> None:
    protocol: dict[str, Any] = {"name": name}
    notices, stopped = hit("stop", protocol)
    failover_s = hit("crash", protocol)[1].metrics["failover_time"]
    if not next(r for r in stopped.records if type(r) is FaultStarted).planned:
        assert stopped.metrics["handover_time"] == stopped.metrics["failover_time"]
        if not notices:
            return
        assert stopped.metrics["failover_time"] == failover_s
        setting = re.search(r"because (\w+) is false", notices[0])
        assert setting is not None
        notices, stopped = hit("stop", protocol | {setting[1]: True})

    start = next(r for r in stopped.records if type(r) is FaultStarted)
    [end] = [r for r in stopped.records if type(r) is Crashed and r.cause == "stop"]
    assert notices == []
    assert start.planned is True
    assert end.at_ns - start.at_ns < SECOND, "it exits by itself, long before it would be killed"
    if "naive" not in name:  # several of those lead at once, so there is no gap
        assert stopped.metrics["handover_time"] < failover_s
