"""The safety properties that are checked while a run proceeds.

`leadership` has those about leaders and fencing, `log` those about replicated logs, `sessions` those about
ZooKeeper's transactions and about sessions, and `programs` the one about hosted programs. `base` has their
base class and their shared state. A new invariant is listed in `registry`.
"""

from sim.invariants.base import Invariant, Report, View
from sim.invariants.registry import GENERIC, OPT_IN, PROPERTIES, attach, find_applicable

__all__ = [
    "GENERIC",
    "OPT_IN",
    "PROPERTIES",
    "Invariant",
    "Report",
    "View",
    "attach",
    "find_applicable",
]
