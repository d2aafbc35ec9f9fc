"""Errors for the attributes of results that version 7.0 removed, which say what to use instead."""

from __future__ import annotations

from collections.abc import Callable, Mapping


def explain_missing_attributes(advice: Mapping[str, str]) -> Callable[[object, str], object]:
    """Return a `__getattr__` for a class. `advice` has a sentence for each attribute that was removed."""

    def get_attribute(self: object, name: str) -> object:
        if name in advice:
            message = f"{type(self).__name__}.{name} was removed in version 7.0. {advice[name]}"
            raise AttributeError(message, name=name, obj=None)  # or Python would suggest a private attribute
        # Python also calls this if a property has raised AttributeError. Trying again keeps that error.
        return object.__getattribute__(self, name)

    return get_attribute
