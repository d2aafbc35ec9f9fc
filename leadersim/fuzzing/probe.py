"""What a protocol does with its settings when nothing but its leader dies: how fast, and at which cost.

Faults that are far shorter or longer than that change no leader, and say little.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from leadersim.fuzzing.oracle import run_case
from leadersim.fuzzing.random_faults import us
from leadersim.loading import from_dict
from protocols.api import ChangeMembers, TransferLeadership
from sim.cluster.cluster import Cluster
from sim.cluster.topology import Topology
from sim.faults.triggers import EVENTS
from sim.run import build, quiet_collector
from sim.trace.records import Led

STEPS = 3000
"""Where so many steps of the engine bring no second leader, a short run will hardly see one."""


@dataclass(frozen=True, slots=True)
class ProbeResult:
    """What was seen; all is 0 or empty if the protocol fails at once, which is for the trial to tell.

    replaced_ns: how long nobody led after the leader had died for good; 0 if nobody took over.
    steps_per_ns: how much the engine had to do.
    orders: what an administrator can tell the processes.
    """

    replaced_ns: int = 0
    steps_per_ns: float = 0
    orders: tuple[str, ...] = ()


@quiet_collector()
def probe(protocol: Mapping[str, Any], latency_ns: float, lasts_ns: int, silent: bool = False) -> ProbeResult:
    """Let a protocol elect a leader, and another one after it; `silent`: its machine dies with it."""
    about = {"schema": 2, "name": "rehearsal", "description": "The leader dies.", "duration": us(lasts_ns)}
    case = {**about, "protocol": protocol, "network": {"latency": us(latency_ns)}}
    cluster = build(Topology(from_dict(case)), 0, "off")
    try:
        cluster.start()
        orders = _orders(cluster)
        replaced_ns, steps = _replaced(cluster, silent)
    except Exception:  # a bug of the protocol, which the trial will find
        return ProbeResult()
    return ProbeResult(replaced_ns, steps / max(1, cluster.now), orders)


def _replaced(cluster: Cluster, silent: bool) -> tuple[int, int]:
    """Return after how long another node leads in place of one that dies, and the steps so far."""
    kernel, records, seen, died_ns = cluster.kernel, cluster.trace.milestones, 0, 0
    for steps in range(STEPS):
        if not kernel.queue:
            break
        kernel.step()
        if len(records) == seen:
            continue
        leaders = [record for record in records[seen:] if type(record) is Led]
        seen = len(records)
        if leaders and died_ns:
            return cluster.now - died_ns, steps
        if leaders:
            died_ns = cluster.now
            cluster.nodes[leaders[0].node].crash(host_up=not silent)
    return 0, steps


def _orders(cluster: Cluster) -> tuple[str, ...]:
    found = []
    for role, nodes in (("leader", cluster.group.contenders), ("service leader", cluster.group.servers)):
        processes = [cluster.nodes[node].process for node in nodes]
        if all(process and TransferLeadership in process.handlers for process in processes):
            found.append(f"transfer {role}")
    contending = [cluster.nodes[node].process for node in cluster.group.contenders]
    if all(process and ChangeMembers in process.handlers for process in contending):
        found.append("members")
    if all(hasattr(process, "campaign") for process in contending):
        found.append("campaign")
    return tuple(found)


# Under faults ---------------------------------------------------------------------------------------

Event = tuple[str, str]
"""An event of `when:`, and its class of record or message; "" if it has none."""


@dataclass(frozen=True, slots=True)
class EventProfile:
    """How often each event happened in the first `STEPS` steps of a world, and how long these took."""

    events: Mapping[Event, int]
    length_ns: int

    @property
    def step_ns(self) -> float:
        """How much simulated time a step of the engine brings, at least."""
        return self.length_ns / STEPS


def profile_events(case: Mapping[str, Any]) -> EventProfile:
    """Run the beginning of a world, and count what faults could be aimed at."""
    # "saved" has the same records as "saving".
    names = {kind: event for event, kind in EVENTS.items() if event != "saved"}
    tried = run_case(case, STEPS, names)
    events = {(names[kind], about): count for (kind, about), count in sorted(tried.event_counts.items())}
    return EventProfile(events, max(1, tried.run.records[-1].at_ns))
