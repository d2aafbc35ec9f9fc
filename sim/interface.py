"""The user's call, of a public function or of the command: what it keeps and trusts, and how it is worded.

Errors and advice say `overrides` in Python, and `--set` on the command line.

>>> print(Argument.OVERRIDES.given("nodes=7"))
overrides={'nodes': '7'}
>>> with command_line():
...     print(Argument.OVERRIDES.given("nodes=7"))
--set nodes=7

Worker processes do not know who has called, so a message from inside a run names a key of the scenario.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from enum import Enum, auto
from typing import Any

_is_command_line = False
call_cache: ContextVar[dict[object, Any]] = ContextVar("call_cache")
"""What the runs of one call share, but an edit of the user's code would put out of date, such as an adapter.

Read it with `call_cache.get({})`, so that nothing is kept outside a call.
"""
_trusts_links: ContextVar[bool] = ContextVar("trusts_links")


class GivenArgument(str):
    """An argument with its value, as the caller would write it. Unlike a file, it has no lines."""


class Argument(Enum):
    """An argument of the public functions that is also an option. `str` gives the caller's name for it."""

    CASES = auto()
    FSYNC = auto()
    HEALTH_CHECK = auto()
    JOBS = auto()
    KEEP = auto()
    MEMBERS = auto()
    OUT = auto()
    OVERRIDES = auto()
    PROTOCOL = auto()
    PROTOCOLS = auto()
    RESUME = auto()
    RTT = auto()
    SCHEDULER = auto()
    SECONDS = auto()
    SEEDS = auto()
    SESSION_TIMEOUT = auto()
    SETTINGS = auto()
    TRACE = auto()
    TRUSTED = auto()
    VARY = auto()

    def __str__(self) -> str:
        keyword = self.name.lower()
        if _is_command_line:
            return _RENAMED.get(self, f"--{keyword.replace('_', '-')}")
        return f"`{keyword}`"

    def given(self, value: str | int) -> GivenArgument:
        """Return the argument with a value, which is True for a flag and `path=value` for a setting."""
        if _is_command_line:
            return GivenArgument(self if value is True else f"{self} {value}")
        return GivenArgument(f"{self.name.lower()}={self._convert(value)!r}")

    def _convert(self, value: str | int) -> object:
        path, equals, text = str(value).partition("=")
        match self:
            case Argument.OVERRIDES | Argument.SETTINGS:
                return {path: text} if equals else [value]
            case Argument.VARY:
                return {path: [text] if equals else []}
            case Argument.PROTOCOLS:
                return [value]
        return value


_RENAMED = {
    Argument.OVERRIDES: "--set",
    Argument.PROTOCOLS: "--protocol",
    Argument.SECONDS: "--for",
    Argument.SETTINGS: "--set",
    Argument.TRUSTED: "--trust",
}


def is_command_line() -> bool:
    """Return whether the caller is the command `leadersim`, for advice that has no counterpart in Python."""
    return _is_command_line


@contextmanager
def command_line() -> Iterator[None]:
    """Name options instead of arguments in this block, in all threads. The block is `one_call`."""
    global _is_command_line
    before = _is_command_line
    _is_command_line = True
    try:
        with one_call():
            yield
    finally:
        _is_command_line = before


@contextmanager
def one_call(trusted: bool = True) -> Iterator[None]:
    """Make this block a call of the user, or a part of the call that is under way.

    The parts of a call share one `call_cache`. A call from Python trusts symbolic links, and the command does
    so only after `trust_links`. A part can give up that trust, but never gain it.
    """
    is_caller_trusting = _trusts_links.get(not _is_command_line)
    previous_trust = _trusts_links.set(trusted and is_caller_trusting)
    previous_cache = call_cache.set(call_cache.get({}))
    try:
        yield
    finally:
        call_cache.reset(previous_cache)
        _trusts_links.reset(previous_trust)


def trust_links() -> None:
    """Follow every symbolic link for the rest of this call, as `--trust` asks."""
    _trusts_links.set(True)


def trusts_links() -> bool:
    """Return whether a symbolic link may lead anywhere. Outside a call it may not."""
    return _trusts_links.get(False)
