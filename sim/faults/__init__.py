"""The faults of a scenario.

To add a fault, write a subclass of `Fault` in one of the modules that `registry.FAULTS` scans, or in a new
module that you add there. The class declares its keys, its wording, its category and how the fuzzer draws it.
"""

from sim.faults.base import Fault
from sim.faults.parsing import FaultField, check_occurrences
from sim.faults.registry import FAULTS, NAME, fault_name, fault_type

__all__ = ["FAULTS", "NAME", "Fault", "FaultField", "check_occurrences", "fault_name", "fault_type"]
