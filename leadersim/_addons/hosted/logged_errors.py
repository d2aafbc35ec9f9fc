"""Records the errors that a program logs, since a library that catches an exception often only logs it.

An error is a record of `logging` at the level ERROR or above, any record with an exception, or a traceback
that is printed. A process records each only once; see `ErrorLogged`.
"""

import logging
import re
import sys
import traceback
from collections.abc import Callable
from typing import Any

from leadersim._addons.hosted import uncaught
from leadersim._addons.hosted.scheduler import Program
from leadersim._addons.hosted.stdlib import patches
from leadersim._addons.hosted.stdlib.patches import own, patch
from sim.trace.records import ErrorLogged

MESSAGE_MAX = 200
_WORD_WITH_DIGIT = re.compile(r"\b\w*\d\w*")


def _recorded() -> set[tuple[str, str]]:
    return set()


def _record(text: str, error: BaseException | None, place: str) -> None:
    """Record the first line of a text that was logged at `place`, and the exception that it is about."""
    owner = patches.current
    if not isinstance(owner, Program) or owner.service.is_server:
        return
    message = text.strip().partition("\n")[0][:MESSAGE_MAX]
    exception = ""
    if error is not None:
        exception, reason = uncaught.describe(error)
        if exception.rpartition(".")[2] not in message or reason not in message:
            summary = ": ".join(filter(None, (exception, reason[:MESSAGE_MAX])))
            message = f"{message} ({summary})" if message else summary
        place = uncaught.locate(error)[0] or place
    pattern = exception or _WORD_WITH_DIGIT.sub("*", message)
    if (place, pattern) not in own(_recorded):
        own(_recorded).add((place, pattern))
        node = owner.host._node
        is_fatal = error is not None and uncaught.is_fatal(error)
        # What a program logs does not affect the run, so the digest does not depend on its log level.
        node.trace.add_observation(ErrorLogged(node.now, node.name, message, pattern, place, is_fatal))


def _call_handlers(
    logger: logging.Logger,
    record: logging.LogRecord,
    real: Callable[..., None] = logging.Logger.callHandlers,
) -> None:
    attached = record.exc_info[1] if isinstance(record.exc_info, tuple) else None
    if record.levelno >= logging.ERROR or attached is not None:
        try:
            text = record.getMessage()
        except Exception:  # `logging` does not let wrong arguments raise either
            text = repr(record.msg)
        place = f"{patches.short_path(record.pathname)}:{record.lineno} in {record.funcName}"
        # Many programs put the exception that they are handling into the text, or leave it out.
        _record(text, sys.exception() if attached is None else attached, place)
    real(logger, record)


def _print_traceback(
    described: traceback.TracebackException,
    *,
    file: Any = None,
    real: Callable[..., None] = traceback.TracebackException.print,
    **options: Any,
) -> None:
    if file in (None, sys.stdout, sys.stderr) and sys.exception() is not None:
        _record("", sys.exception(), patches.caller())
    real(described, file=file, **options)


def install() -> None:
    """Watch `logging` and `traceback`."""
    patch(logging.Logger, "callHandlers", _call_handlers)
    patch(traceback.TracebackException, "print", _print_traceback)
