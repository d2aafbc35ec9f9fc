"""Records the exceptions that a program does not catch, in any thread, task or future.

The exception of a task or future is uncaught if nobody retrieves it. That is known when the object is
destroyed, or else when the process or the run ends. asyncio keeps track of that itself. For the futures of
thread pools, `_failed_futures` does.
"""

import asyncio
import concurrent.futures.thread
import multiprocessing.pool
import sys
import traceback
import warnings
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from leadersim._addons.hosted.isolation import Missing
from leadersim._addons.hosted.scheduler import Program, program
from leadersim._addons.hosted.stdlib import patches
from leadersim._addons.hosted.stdlib.patches import own, patch
from sim.errors import one_line
from sim.trace.records import ProcessRaised

MESSAGE_MAX = 500
_SCRIPT_MISTAKES = ("access nonexistent global variable", "Error compiling script", "error loading code")
"""What the simulated Redis answers to the NameError and the SyntaxError of a Lua script."""


def is_fatal(error: BaseException) -> bool:
    """Return whether an exception is a programming error. Built-in ones are, except OSError and exits."""
    if any(mistake in describe(error)[1] for mistake in _SCRIPT_MISTAKES):
        return True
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


# What Python only prints ------------------------------------------------------------------------


def _report_printed(error: BaseException, frames: Any = None) -> None:
    """Record an exception that Python prints and ignores. It affects neither the run nor its digest."""
    owner = patches.current
    if not isinstance(owner, Program) or owner.exited or owner.service.is_server:
        return
    node = owner.host._node
    name, message = describe(error)
    place, text = locate(error, frames)
    node.trace.add_observation(
        ProcessRaised(node.now, node.name, name, message, text, place=place or "its start", caught=True)
    )


def _on_unraisable(unraisable: Any, real: Any = sys.unraisablehook) -> None:
    if unraisable.exc_value is not None:
        _report_printed(unraisable.exc_value)
    real(unraisable)


def _show_warning(warning: Any, real: Any = warnings._showwarnmsg_impl) -> None:  # type: ignore[attr-defined]
    if warning.category is RuntimeWarning and "was never awaited" in str(warning.message):
        with patches.running(None):
            frames = [each for each in traceback.extract_stack() if each.filename == warning.filename]
        _report_printed(warning.message, frames)
    real(warning)


# Tasks and futures ------------------------------------------------------------------------------


def tasks() -> weakref.WeakKeyDictionary[Any, None]:
    """Create the mapping whose keys are the asyncio tasks of a process. Get it with `own(tasks)`."""
    return weakref.WeakKeyDictionary()


def _failed_futures() -> dict[Any, BaseException]:
    """Create the mapping from the futures of threads to the exceptions that nobody has retrieved."""
    return {}


def _heirs() -> weakref.WeakKeyDictionary[Any, None]:
    """Create the mapping whose keys are the asyncio futures that take over the exceptions of others."""
    return weakref.WeakKeyDictionary()


class Task(asyncio.Task):  # type: ignore[type-arg]
    """A task that its program knows. Being defined in Python, it can also be given a stable hash."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        own(tasks)[self] = None


def report_unretrieved() -> None:
    """Record the exceptions of the current program's tasks and futures that nobody has asked for."""
    futures = [*own(tasks), *own(_heirs)]
    failed = [(future, future._exception) for future in futures if future._log_traceback]
    failed += own(_failed_futures).items()
    own(_failed_futures).clear()
    in_delivery = _find_in_delivery(futures)
    for future, error in failed:
        if asyncio.isfuture(future):
            future.exception()  # or it would be reported again when it is destroyed
        is_exit = isinstance(error, SystemExit | KeyboardInterrupt | asyncio.CancelledError)
        is_in_delivery = any(each is future for each in in_delivery)
        if error.__traceback__ is not None and not is_exit and not is_in_delivery:
            report(error)


def _find_in_delivery(futures: list[Any]) -> list[object]:
    """Return what the running loops of these futures are about to pass to whoever awaits it.

    A coroutine that makes a blocking call delays that, and the process may be killed in the meantime.
    """
    found: list[object] = []
    for loop in dict.fromkeys(future.get_loop() for future in futures):
        if loop.is_running():
            for handle in loop._ready:
                found += handle._args or ()
    return found


def _call_exception_handler(
    loop: Any, context: Any, real: Any = asyncio.BaseEventLoop.call_exception_handler
) -> None:
    error = context.get("exception")
    if getattr(loop, "owner", None) is not program():
        return  # the finalizer of another program's object
    if error is not None and error.__traceback__ is not None and not isinstance(error, SystemExit):
        report(error)
    real(loop, context)


def _watching(real: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a function whose result may be a future that takes over an exception, as that of `gather` does."""

    def create(*args: Any, **kwargs: Any) -> Any:
        future = real(*args, **kwargs)
        if not isinstance(future, Task):
            own(_heirs)[future] = None
        return future

    return create


def _set_exception(future: Any, error: Any, real: Any = concurrent.futures.Future.set_exception) -> None:
    if error is not None and not getattr(future, "_is_abandoned", False):
        own(_failed_futures)[future] = error
    real(future, error)


def _forget(future: Any) -> None:
    own(_failed_futures).pop(future, None)


def _get_snapshot(future: Any, real: Any = concurrent.futures.Future._get_snapshot) -> Any:  # type: ignore[attr-defined]
    """Return the state of a future to asyncio, whose own future takes over the exception."""
    snapshot = real(future)
    if future._exception is not None:
        _forget(future)
    return snapshot


def _cancel(future: Any, real: Any = concurrent.futures.Future.cancel) -> Any:
    # When one call of `Executor.map` fails, it raises that exception and cancels the other calls. The program
    # has no way to retrieve their exceptions.
    if sys.exception() is not None:
        future._is_abandoned = True
        _forget(future)
    return real(future)


def _setting(real: Callable[..., None]) -> Callable[..., None]:
    """Wrap the method with which a `ThreadPool` of multiprocessing stores the outcome of a call."""

    def store(result: Any, *outcome: Any) -> None:
        real(result, *outcome)
        if result.ready() and not result._success and result._error_callback is None:
            own(_failed_futures)[result] = result._value

    return store


def _retrieving(real: Callable[..., Any]) -> Callable[..., Any]:
    def retrieve(future: Any, *args: Any, **kwargs: Any) -> Any:
        try:
            return real(future, *args, **kwargs)
        finally:
            _forget(future)

    return retrieve


def _reporting(real: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a function whose exceptions a thread pool only logs."""

    def call(*args: Any) -> Any:
        try:
            return real(*args)
        except Exception as error:
            report(error)
            raise

    return call


def install() -> None:
    """Watch tasks, futures, the callbacks of event loops and thread pools, and what Python only prints."""
    patch(sys, "unraisablehook", _on_unraisable)
    patch(warnings, "_showwarnmsg_impl", _show_warning)

    Task.__module__ = "asyncio.tasks"
    patches.replace_attribute(asyncio.tasks, "Task", Task)
    patches.replace_attribute(asyncio.tasks, "eager_task_factory", asyncio.create_eager_task_factory(Task))
    patch(asyncio.BaseEventLoop, "call_exception_handler", _call_exception_handler)
    for name in ("gather", "shield", "wrap_future"):
        patch(asyncio, name, _watching(getattr(asyncio, name)))

    future = concurrent.futures.Future
    patch(future, "set_exception", _set_exception)
    patch(future, "cancel", _cancel)
    for name in ("result", "exception"):
        patch(future, name, _retrieving(getattr(future, name)))
    patch(future, "_get_snapshot", _get_snapshot)
    add_callback = future.add_done_callback
    patch(future, "add_done_callback", lambda future, fn: add_callback(future, _reporting(fn)))
    worker = concurrent.futures.thread.WorkerContext
    patch(worker, "initialize", _reporting(worker.initialize))

    for result in (multiprocessing.pool.ApplyResult, multiprocessing.pool.MapResult):
        patch(result, "_set", _setting(vars(result)["_set"]))
    for name in ("get", "successful"):
        patch(
            multiprocessing.pool.ApplyResult,
            name,
            _retrieving(getattr(multiprocessing.pool.ApplyResult, name)),
        )
