"""Evaluates the functions that a program has passed to `leading`."""

import datetime
import inspect
import time  # noqa: TID251  only for the time zone
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from leadersim._addons.hosted.scheduler import MAX_WAIT_NS, program
from leadersim._addons.hosted.stdlib.patches import UPTIME_NS, WALL_OFFSET_NS
from protocols.api import SECOND
from sim.errors import NotSimulated, UserError


@dataclass(frozen=True, slots=True)
class Belief:
    """A program's belief that it leads, with the time to its deadline and its token if it states them."""

    remaining_ns: int | None = None
    token: int | None = None


@dataclass(frozen=True, slots=True)
class Conditions:
    """The arguments of `leading`."""

    is_leader: Callable[[], Any] | None
    until: Callable[[], Any] | None
    token: Callable[[], Any] | None

    def evaluate(self) -> Belief | None:
        """Call the functions in order, and return None as soon as one of them says that it does not lead."""
        remaining_ns = token = None
        if self.is_leader is not None and not _truth(_call(self.is_leader)):
            return None
        if self.until is not None:
            if not (deadline := _call(self.until)):
                return None
            remaining_ns = _remaining_ns(deadline)
        if self.token is not None:
            token = _call(self.token)
            is_term_zero = self.is_leader is not None and type(token) is int and token == 0
            if not (token or is_term_zero):
                return None
            if type(token) is not int or token < 0:
                raise UserError(f"`leading`: `token` returned {token!r}; return an int of 0 or more, or None")
        return Belief(remaining_ns, token)


def _call(function: Callable[[], Any]) -> Any:
    program().may_block = False
    try:
        value = function()
    except NotSimulated:
        raise
    except Exception as error:
        raise UserError(f"the function passed to `leading` raised {type(error).__name__}: {error}") from error
    finally:
        program().may_block = True
    if inspect.iscoroutine(value):
        value.close()
        raise UserError("`leading` cannot await a coroutine; return state that the service already has")
    return value


def _truth(value: Any) -> bool:
    """Return the truth of a value. A deadline is refused, since it would stay true after it has passed."""
    if isinstance(value, float | datetime.datetime):
        raise UserError(
            f"`leading(f)` takes a truth value, but f returned a {type(value).__name__}; "
            "name a deadline or a fencing token, as in `leading(until=f, token=g)`"
        )
    return bool(value)


def _remaining_ns(deadline: Any) -> int:
    if isinstance(deadline, datetime.datetime):
        if deadline.tzinfo is None and (time.timezone or time.altzone):
            raise UserError("`leading`: a naive datetime is ambiguous outside UTC; return an aware one")
        deadline = deadline.replace(tzinfo=deadline.tzinfo or datetime.UTC).timestamp()
    # Wall clocks read about 1.7e9 seconds, whereas monotonic clocks start at one day.
    if isinstance(deadline, bool) or not isinstance(deadline, int | float) or not abs(deadline) < 1e10:
        raise UserError(
            f"`leading`: `until` returned {deadline!r}; return a datetime, None, or seconds as "
            "`time.monotonic()` or `time.time()` counts them"
        )
    now_ns = program().wall_ns() + WALL_OFFSET_NS if deadline > 1e9 else program().now + UPTIME_NS
    return min(round(deadline * SECOND) - now_ns, MAX_WAIT_NS)
