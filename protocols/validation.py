"""Helpers for the messages with which protocols reject or comment on their settings."""

from __future__ import annotations

from collections.abc import Iterator


def seconds(duration_ns: int) -> str:
    """Format a duration in seconds."""
    return f"{duration_ns / 1e9:g} s"


def one_of(name: str, value: str, known: tuple[str, ...]) -> Iterator[str]:
    """Yield an error message unless a text parameter has one of the known values."""
    if value not in known:
        yield f"{name} must be one of {', '.join(known)}, not {value!r}"
