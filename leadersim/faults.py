"""The base class and the field types for writing a fault.

Subclass `Fault`, declare the fault's scenario keys as fields, and implement `begin`. A scenario refers to the
class as `name: "module:Class"`. The field types parse what a scenario file writes:

- `Targets`: a node selector, such as `leader` or `[n1, n2]`.
- `Duration`, `PositiveDuration`: a time such as `500ms`, stored as integer nanoseconds.

Example:
    >>> from leadersim.faults import Fault, PositiveDuration, Targets
    >>> class Reboot(Fault):
    ...     '''Crash a node and start it again.'''
    ...     nodes: Targets
    ...     down: PositiveDuration
    ...     def begin(self, on):
    ...         on.nodes[0].crash("reboot")
    ...         yield on.env.timeout(self.down)
    ...         on.nodes[0].start()
"""

from __future__ import annotations

from sim.faults.base import ActiveFault, Fault
from sim.schema.base import Duration, PositiveDuration
from sim.schema.selectors import Targets

__all__ = ["ActiveFault", "Duration", "Fault", "PositiveDuration", "Targets"]
