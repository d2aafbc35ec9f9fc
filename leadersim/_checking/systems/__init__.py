"""The systems that `check` can simulate. Each translates the settings of a product into a protocol."""

from leadersim._checking.systems.registry import FAULT_NAMES, SYSTEMS, system_of

__all__ = ["FAULT_NAMES", "SYSTEMS", "system_of"]
