"""Helpers for the messages with which protocols reject or comment on their settings."""


def seconds(duration_ns: int) -> str:
    """Format a duration in seconds."""
    return f"{duration_ns / 1e9:g} s"


def round_up(value: int, step: int) -> int:
    """Return the smallest multiple of `step` that is at least `value`."""
    return value + -value % step
