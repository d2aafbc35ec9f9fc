"""Explains a failed run: which faults cause the failure, and which settings mitigate it."""
