"""Decide whether an exception was raised in the user's code or is a bug in leadersim."""

import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from sim.attempt import find_user_module
from sim.errors import LeadersimError, ProtocolMistake, is_user_code
from sim.scenario import Scenario


class UserTraceback(NamedTuple):
    """The first of the user's files in a traceback, and the formatted traceback from that frame on."""

    file: str
    text: str


def user_traceback(error: BaseException | None) -> UserTraceback | None:
    """Return the user's part of a traceback, or None if all frames are in leadersim or installed packages.

    The causes of the exception are searched too, because SimPy raises a new exception when one of its
    processes fails.
    """
    if error is None:
        return None
    entry = error.__traceback__
    while entry is not None:
        if is_user_code(entry.tb_frame):
            file = entry.tb_frame.f_code.co_filename
            return UserTraceback(file, "".join(traceback.format_exception(type(error), error, entry)).strip())
        entry = entry.tb_next
    return user_traceback(error.__cause__)


@contextmanager
def blame_user_protocol(scenario: Scenario, seed: int) -> Iterator[None]:
    """Turn what looks like a bug in leadersim into a `ProtocolMistake`, if the protocol is the user's.

    A method that returns the wrong type or lacks an argument fails in its caller, so the traceback has none
    of the user's frames.
    """
    try:
        yield
    except LeadersimError, MemoryError:
        raise
    except Exception as error:
        module = find_user_module(scenario.protocol.spec)
        if not module or user_traceback(error):
            raise
        raise ProtocolMistake(
            f"the likely cause of this exception (seed {seed}) is a mistake in your module {module}; check "
            f"what its methods take and return, and tell us if they are right\n{traceback.format_exc()}"
        ) from None
