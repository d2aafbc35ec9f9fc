"""The recovery bound of a protocol whose lease is a constant in its code, and not one of its settings."""

from dataclasses import replace

from protocols.api import find_main_timer
from sim.cluster.end_of_run import RECOVERY_TIMERS
from sim.trace.records import get_start
from sim.world import World


def watch_undeclared_lease(world: World) -> None:
    """Raise the recovery bound of a run to suit the timers that its leaders have set."""
    if world.protocol.is_hosted or find_main_timer(world.parameters):
        return

    def note_timers(node: str, reason: str = "") -> None:
        left_ns = max((timer.local_left() or 0 for timer in world.nodes[node].clock.timers), default=0)
        start = get_start(world.trace.events)
        if RECOVERY_TIMERS * left_ns > start.recovery_bound_ns:
            world.trace.events[0] = replace(start, recovery_bound_ns=RECOVERY_TIMERS * left_ns)

    def note_last_leader() -> None:
        if leader := world.leader():
            note_timers(leader)

    world.trace.listen("followed", note_timers)
    world.finalizers.append(note_last_leader)
