"""Helpers for the messages with which protocols reject or comment on their settings."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import fields
from typing import Any


def seconds(duration_ns: int) -> str:
    """Format a duration in seconds."""
    return f"{duration_ns / 1e9:g} s"


def check_choices(parameters: Any) -> Iterator[str]:
    """Yield an error message for each parameter whose value is not among its `choices`.

    A text that may be empty is free-form, and its `choices` are only examples.
    """
    for declared in fields(parameters):
        choices, value = declared.metadata["choices"], getattr(parameters, declared.name)
        if choices and "" not in choices and value not in choices:
            yield f"{declared.name} must be one of {', '.join(choices)}, not {value!r}"


def round_up(value: int, step: int) -> int:
    """Return the smallest multiple of `step` that is at least `value`."""
    return value + -value % step
