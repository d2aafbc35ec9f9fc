"""Records when a workload sends a node more than its processor can handle."""

from collections import Counter

from protocols.api import Reply, Request
from sim.kernel.recorder import Trace
from sim.trace.records import CpuOverloaded
from sim.workloads.resource import Durable

MIN_SHARE = 0.1
"""The share of a node's work from which the workload's own messages explain that it is saturated.

It is low because each of them causes several others, such as an acknowledgement from each replica.
"""


def watch_for_overload(trace: Trace) -> None:
    """Write a `CpuOverloaded` record whenever a node is saturated, unless that is the protocol's doing."""

    def on_saturated(node: str, since_ns: int, arrivals: Counter[type]) -> None:
        own = arrivals[Request] + arrivals[Reply] + arrivals[Durable]
        if own >= MIN_SHARE * arrivals.total():
            trace.add_observation(CpuOverloaded(trace.now, node, since_ns))

    trace.listen("saturated", on_saturated)
