"""The invariants that are checked during a run. A new one is listed in `registry`."""

from sim.invariants.base import Invariant, Report, View
from sim.invariants.registry import GENERIC, OPT_IN, PROPERTIES, applicable, attach

__all__ = [
    "GENERIC",
    "OPT_IN",
    "PROPERTIES",
    "Invariant",
    "Report",
    "View",
    "applicable",
    "attach",
]
