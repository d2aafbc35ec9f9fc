"""When a run ends: not in the middle of a loss of the leader."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields
from typing import TYPE_CHECKING, Any

from sim.trace.cluster_state import State

if TYPE_CHECKING:
    from sim.engine.world import World

PATIENCE = 10
"""So many of the longest timers of the protocol a run waits at its end for a leader."""


class RunEnd:
    """Ends a run when its time is over.

    Without a working leader the run goes on, with no new faults, until one works. It waits for ten times the
    longest timer of the protocol at most. So each time without a leader is known from beginning to end.
    """

    def __init__(self, world: World, client_timeout_ns: int, is_stalled: Callable[[str], bool]) -> None:
        self._world = world
        self._client_timeout_ns = client_timeout_ns
        self._is_stalled = is_stalled  # whether a write of that leader waits for longer than the bound
        self._state: State | None = None
        self._seen = 0
        self._latest_ns = world.scenario.duration_ns + PATIENCE * longest_timer(world.parameters)

    def check(self, _: Any) -> None:
        """End the run if a leader works, or none will; else look again after the bound."""
        world = self._world
        if self._has_leader():
            world.stop("duration")
        elif world.now >= self._latest_ns:
            world.stop("no leader")
        else:
            world.kernel.call_at(min(self._latest_ns, world.now + self._client_timeout_ns), self.check)

    def _has_leader(self) -> bool:
        milestones = self._world.trace.milestones
        if self._state is None:
            self._state = State.of(milestones[0])
        state = self._state
        for record in milestones[self._seen :]:
            state.apply(record)
        self._seen = len(milestones)
        return any(state.works(node) and not self._is_stalled(node) for node in state.beliefs)


def longest_timer(parameters: Any) -> int:
    """Return the longest time that a setting of the protocol names, in nanoseconds.

    Where settings count ticks, the parameters have a `longest_timer` of their own.
    """
    lengths = [getattr(parameters, "longest_timer", 0)]
    for each in fields(parameters):
        value, unit = getattr(parameters, each.name), each.metadata["unit"]
        if unit == "duration_range":
            lengths.append(value[1])
        elif unit == "duration":
            lengths.append(value)
    return max(lengths)
