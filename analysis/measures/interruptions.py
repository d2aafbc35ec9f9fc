"""The times in which a process was down or paused, as the records show them.

A fault's own duration does not tell these times. It may hit its targets one after the other, another fault
may restart them sooner or keep them down longer, and a process with a corrupt disk never starts again.
"""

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
