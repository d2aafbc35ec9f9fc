"""Checks of a user's process, for mistakes that would go unnoticed or look like the simulator's."""

from __future__ import annotations

from contextlib import suppress
from inspect import signature

from protocols.api import NOTES, Process
from sim.errors import UserError, is_our_module


def check_handlers(process: Process) -> None:
    """Raise `UserError` unless messages can reach the handlers."""
    if is_our_module(type(process).__module__):
        return
    owner = type(process).__name__
    for key, handler in process.handlers.items():
        if not isinstance(key, type):
            raise UserError(f"{owner}.handlers has the key {key!r}; expected a class of messages")
        try:
            with suppress(ValueError):  # some built-in functions have no signature
                signature(handler, follow_wrapped=False).bind("source", "message")
        except TypeError:
            name = getattr(handler, "__qualname__", repr(handler))
            raise UserError(
                f"{name}, the handler of {key.__name__}, must take two arguments: the source and the message"
            ) from None


def on_class(source: str, message: type) -> None:
    """Handle a message that is itself a class, which no handler would ever receive."""
    name = message.__name__
    raise UserError(f"{source} sent the class {name}; expected an instance, as in {name}(...)")


def unknown_note(kind: str) -> ValueError:
    """Return the error for a note that is not in `NOTES`, and to which nothing would ever listen."""
    return ValueError(f"unknown kind of note {kind!r}; expected one of {', '.join(NOTES)}")
