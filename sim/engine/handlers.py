"""Tables of message handlers, and checks for mistakes in a user's own that would otherwise go unnoticed."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from inspect import signature
from typing import NamedTuple

from protocols.api import NOTES, Handler, Process
from sim.errors import UserError, is_our_module


class UniformHandlers(dict[type, Handler]):
    """A table with one handler for all but the `exceptions`, for a node that is down, paused or busy."""

    __slots__ = ("_handler",)

    def __init__(self, handler: Handler, exceptions: Mapping[type, Handler] | None = None) -> None:
        super().__init__(exceptions or {})
        self._handler = handler

    def __missing__(self, cls: type) -> Handler:
        return self._handler


def ignore(source: str, message: object) -> None:
    """Do nothing: the process handles no messages of this class."""


class Wakeup(NamedTuple):
    """Work that TCP has for a process. It queues among the messages while the process is paused or busy."""

    work: Callable[[], None]


def on_wakeup(source: str, wakeup: Wakeup) -> None:
    """Do the work that TCP has queued."""
    wakeup.work()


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
