"""Records the exceptions that a program does not catch, in any thread, task or future.

The exception of a task or future is uncaught if nobody retrieves it. That is known when the object is
destroyed, or else when the process or the run ends.
"""

import asyncio
import concurrent.futures
import sys
import traceback
import weakref
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from leadersim._addons.hosted.isolation import Missing
from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.stdlib import patches
from leadersim._addons.hosted.stdlib.patches import own, patch
from sim.errors import one_line
from sim.trace.records import ProcessRaised

MESSAGE_MAX = 500


def is_fatal(error: BaseException) -> bool:
    """Return whether an exception is a programming error: built in, and neither OSError nor an exit."""
    deliberate = isinstance(error, OSError | SystemExit | KeyboardInterrupt)
    return type(error).__module__ == "builtins" and not deliberate


def report(error: BaseException, frames: Any = None, caught: bool = False) -> None:
    """Record an exception of the current program. `frames` replace those of its traceback."""
    if isinstance(error, BaseExceptionGroup):
        for member in error.exceptions:
            report(member, caught=caught)
        return
    # A package may reword the failure of one of its own imports.
    for reason in (error, error.__context__) if isinstance(error, ImportError) else (error,):
        if isinstance(reason, Missing):
            patches.abort(str(reason))
    node = program().host._node
    name, message = describe(error)
    place, text = locate(error, frames)
    record = ProcessRaised(
        node.now, node.name, name, message, text, is_fatal(error), place or "its start", caught
    )
    with patches.running(None):
        node.trace.announce(record, name, record.place, record.fatal)


def describe(error: BaseException) -> tuple[str, str]:
    """Return the name of an exception's class as Python prints it, and its message on one line."""
    kind = type(error)
    name = kind.__qualname__ if kind.__module__ == "builtins" else f"{kind.__module__}.{kind.__qualname__}"
    try:
        return name, one_line(error)[:MESSAGE_MAX] if str(error) else ""
    except Exception:
        return name, "<exception str() failed>"


def locate(error: BaseException, frames: Any = None) -> tuple[str, str]:
    """Return the innermost place of an exception and its traceback, both without the simulator's frames."""
    with patches.running(None):
        shown = [
            (patches.short_path(frame.filename), frame.lineno or 0, frame.name, frame.line)
            for frame in frames or traceback.extract_tb(error.__traceback__)
            if not frame.filename.startswith((patches.HOSTING_FOLDER, "<frozen importlib"))
        ]
        place = "{}:{} in {}".format(*shown[-1]) if shown else ""
        return place, sys.intern("".join(traceback.format_list(shown)))


@contextmanager
def reported() -> Iterator[None]:
    """Record an exception of the block and continue, as Python does with hooks and exit functions."""
    try:
        yield
    except SystemExit:
        pass
    except BaseException as error:
        report(error)
        traceback.print_exc()


# Tasks and futures ------------------------------------------------------------------------------


def tasks() -> weakref.WeakKeyDictionary[Any, None]:
    """Create the mapping whose keys are the asyncio tasks of a process. Get it with `own(tasks)`."""
    return weakref.WeakKeyDictionary()


def _failed_futures() -> dict[Any, BaseException]:
    return {}


class Task(asyncio.Task):  # type: ignore[type-arg]
    """A task that its program knows. Being defined in Python, it can also be given a stable hash."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        own(tasks)[self] = None


def report_unretrieved() -> None:
    """Record the exceptions of the current program's tasks and futures that nobody has asked for."""
    failed = [task.exception() for task in list(own(tasks)) if task._log_traceback]
    for error in (*failed, *own(_failed_futures).values()):
        if error.__traceback__ is not None and not isinstance(error, SystemExit | KeyboardInterrupt):
            report(error)
    own(_failed_futures).clear()


def _call_exception_handler(
    loop: Any, context: Any, real: Any = asyncio.BaseEventLoop.call_exception_handler
) -> None:
    error = context.get("exception")
    if getattr(loop, "owner", None) is not program():
        return  # the finalizer of another program's object
    if error is not None and error.__traceback__ is not None and not isinstance(error, SystemExit):
        report(error)
    real(loop, context)


def _set_exception(future: Any, error: Any, real: Any = concurrent.futures.Future.set_exception) -> None:
    if error is not None:
        own(_failed_futures)[future] = error
    real(future, error)


def _retrieving(real: Any) -> Any:
    def retrieve(future: Any, timeout: float | None = None) -> Any:
        try:
            return real(future, timeout)
        finally:
            own(_failed_futures).pop(future, None)

    return retrieve


def install() -> None:
    """Watch tasks, futures and the callbacks of event loops."""
    Task.__module__ = "asyncio.tasks"
    patches.replace_attribute(asyncio.tasks, "Task", Task)
    patch(asyncio.BaseEventLoop, "call_exception_handler", _call_exception_handler)
    future = concurrent.futures.Future
    patch(future, "set_exception", _set_exception)
    patch(future, "result", _retrieving(future.result))
    patch(future, "exception", _retrieving(future.exception))
