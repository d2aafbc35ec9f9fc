"""Whose mistake an exception is: leadersim's, or that of code which a user has written."""

from __future__ import annotations

import sysconfig
import traceback
from typing import NamedTuple

OURS = ("leadersim", "analysis", "sim", "protocols")


class UserTraceback(NamedTuple):
    """A file of the user's, and the traceback from there on."""

    file: str
    text: str


def user_traceback(error: BaseException | None) -> UserTraceback | None:
    """Return where an exception came through code that is neither leadersim's nor installed, if it did.

    Its causes count too: SimPy raises anew what ends one of its processes, such as a restart.
    """
    if error is None:
        return None
    at = error.__traceback__
    installed = tuple(sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib"))
    while at is not None:
        package = str(at.tb_frame.f_globals.get("__name__", "")).partition(".")[0]
        file = at.tb_frame.f_code.co_filename
        if package not in OURS and not file.startswith((*installed, "<")):
            return UserTraceback(file, "".join(traceback.format_exception(type(error), error, at)).strip())
        at = at.tb_next
    return user_traceback(error.__cause__)
