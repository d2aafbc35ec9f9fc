"""Decide whether an exception was raised in the user's code or is a bug in leadersim."""

from __future__ import annotations

import traceback
from typing import NamedTuple

from sim.errors import is_user_code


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
