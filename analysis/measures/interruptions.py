"""The times in which a process was down or paused, as the records show them.

A fault's own duration does not tell these times. It may hit its targets one after the other, another fault
may restart them sooner or keep them down longer, and a process with a corrupt disk never starts again.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.trace.records import Crashed, FaultStarted, Paused, Resumed, Started


@dataclass(eq=False, slots=True)
class Interruption:
    """One crash or pause of one process, unless the process has brought it about itself.

    Attributes:
        start: The crash or the pause.
        fault: The fault that made it, if that is known. The crash of the liveness check has none.
        end: The restart, the resumption, or the crash that ended a pause. None if the run ended first.
    """

    start: Crashed | Paused
    fault: FaultStarted | None
    end: Started | Resumed | Crashed | None = None

    @property
    def node(self) -> str:
        """The node whose process it was."""
        return self.start.node

    @property
    def from_ns(self) -> int:
        """When it began."""
        return self.start.at_ns

    @property
    def to_ns(self) -> int | None:
        """When it ended, or None."""
        return None if self.end is None else self.end.at_ns


def is_told_by(fault: FaultStarted, interruptions: Sequence[Interruption]) -> bool:
    """Return whether a fault's clause, such as "n1 and n2 crashed", and one duration tell all that it did.

    Otherwise each of its interruptions has to be shown by itself.
    """
    hit_each_target_once = sorted(hit.node for hit in interruptions) == sorted(fault.targets)
    ended_together = len({hit.to_ns for hit in interruptions}) == 1
    if fault.generic or not (hit_each_target_once and ended_together):
        return False
    return all(_is_announced(fault, hit.start) for hit in interruptions)


def _is_announced(fault: FaultStarted, start: Crashed | Paused) -> bool:
    """Return whether an interruption is of the fault's category, and began with the fault."""
    if isinstance(start, Paused):
        return fault.category == "pause" and start.at_ns == fault.at_ns
    # A process takes some time to exit after SIGTERM.
    return fault.category == "crash" and (start.at_ns == fault.at_ns or start.cause == "stop")
