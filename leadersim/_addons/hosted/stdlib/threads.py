"""Implements `threading` and `queue` on greenlets: blocking switches to another thread of the `Program`."""

import _interpreters
import _thread
import contextvars
import multiprocessing.context
import multiprocessing.process
import multiprocessing.synchronize
import queue
import sys
import threading
from collections import deque
from collections.abc import Callable
from functools import partial
from importlib import import_module
from typing import Any

from leadersim._addons.hosted import isolation, uncaught
from leadersim._addons.hosted.scheduler import Program, Waiter, green_thread, program
from leadersim._addons.hosted.stdlib import patches


class Lock:
    """Replaces `threading.Lock`. Waiters acquire it in FIFO order."""

    def __new__(cls, for_one_program: bool = False) -> Any:
        """Return a lock, or one for each program if it is created on import."""
        is_private = for_one_program or isinstance(program(), Program)
        return super().__new__(cls) if is_private else PerProgramLock(Lock, lambda: Lock(True))

    def __init__(self, for_one_program: bool = False) -> None:
        self._held = False
        self._waiters: deque[Waiter] = deque()

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        """Acquire the lock, and return whether that succeeded."""
        if timeout != -1 and not blocking:
            raise ValueError("can't specify a timeout for a non-blocking call")
        if timeout != -1 and timeout < 0:
            raise ValueError("timeout value must be positive")
        if not self._held:
            self._held = True
            return True
        if not blocking or timeout == 0:
            return False
        waiter = program().waiter()
        self._waiters.append(waiter)
        try:  # `release` passes the lock directly to the thread that it wakes
            acquired = program().park(waiter, None if timeout < 0 else timeout)
        except BaseException:  # from the handler of a signal
            if not waiter.wake() and not waiter.timed_out:
                self.release()
            raise
        if not acquired and waiter in self._waiters:
            self._waiters.remove(waiter)
        return acquired

    def release(self) -> None:
        """Release the lock, passing it to the first waiter if there is one."""
        if not self._held:
            raise RuntimeError("release unlocked lock")
        while self._waiters:
            if self._waiters.popleft().wake():
                return
        self._held = False

    def locked(self) -> bool:
        """Return whether the lock is held."""
        return self._held

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()

    def _at_fork_reinit(self) -> None:
        self.__init__()  # type: ignore[misc]


class PerProgramLock:
    """A lock created at import time. All nodes share the object, so it keeps one lock for each program."""

    def __init__(self, kind: type, make: Callable[[], Any]) -> None:
        self._kind = kind
        self._make = make
        self._locks: dict[Any, Any] = {}

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self._kind  # for `isinstance(lock, threading.Lock)`

    def __getattr__(self, name: str) -> Any:
        getattr(self._kind, name)
        # Bound late, because a Condition keeps the methods of its lock.
        return lambda *args, **kwargs: getattr(self._own_lock(), name)(*args, **kwargs)

    def _own_lock(self) -> Any:
        return self._locks.get(patches.current) or self._locks.setdefault(patches.current, self._make())

    def __enter__(self) -> Any:
        return self._own_lock().__enter__()

    def __exit__(self, *error: object) -> None:
        self._own_lock().__exit__(*error)


def _reentrant_lock() -> Any:
    kind = threading._PyRLock  # type: ignore[attr-defined]
    return kind() if isinstance(program(), Program) else PerProgramLock(kind, kind)


# Threads ----------------------------------------------------------------------------------------


def _start(thread: Any) -> None:
    if thread._started.is_set():
        raise RuntimeError("threads can only be started once")
    if patches.current is isolation.SHARED:
        advice = "list that package in `isolate`"
        patches.refuse("a thread that a package shared by all nodes starts on import", advice)
    if isinstance(program(), Program):  # otherwise the service is only being inspected
        # A refusal names this line if the thread runs no code of the user's, as in `Timer(1, os.system)`.
        thread._started_at = patches.caller() or getattr(_current_thread(), "_started_at", "")
        if thread._context is None:
            inherits = sys.flags.thread_inherit_context
            thread._context = contextvars.copy_context() if inherits else contextvars.Context()
        program().start(thread, partial(_run, thread))


def _run(thread: Any) -> None:
    try:
        thread._context.run(thread.run)
    except BaseException as error:
        if not isinstance(error, SystemExit):
            uncaught.report(error)
        with uncaught.reported():
            threading.excepthook(threading.ExceptHookArgs((*sys.exc_info(), thread)))


def _join(thread: Any, timeout: float | None = None) -> None:
    if not thread._started.is_set():
        raise RuntimeError("cannot join thread before it is started")
    if thread is _current_thread():
        raise RuntimeError("cannot join current thread")
    program().wait_until(lambda: not _is_alive(thread), timeout)


def _is_alive(thread: Any) -> bool:
    return isinstance(program(), Program) and thread in program().threads


def _main_thread() -> Any:
    return program().main_thread if isinstance(program(), Program) else _current_thread()


def _all_threads() -> list[Any]:
    return list({_main_thread(): None} | (program().threads if isinstance(program(), Program) else {}))


def _current_thread() -> Any:
    green = green_thread()
    return _real_main_thread if green is None else green.thread


def _ident() -> int:
    green = green_thread()
    return 1 if green is None else green.ident


def _current_frames() -> dict[int, Any]:
    if not isinstance(program(), Program):
        return {_ident(): patches.innermost(sys._getframe())}
    frames = {green.ident: green.gr_frame for green in program().green_threads.values()}
    frames[_ident()] = sys._getframe()
    return {ident: patches.innermost(frame) for ident, frame in frames.items() if frame}


_real_main_thread = threading.main_thread()


def shut_down() -> None:
    """Wait for thread pools and non-daemon threads, as `threading._shutdown` does when Python exits."""
    threading._SHUTTING_DOWN = True  # type: ignore[attr-defined]
    for call in reversed(threading._threading_atexits):  # type: ignore[attr-defined]
        call()
    program().finished(program().main_thread)
    program().wait_until(lambda: all(thread.daemon for thread in program().threads))


def install() -> None:
    """Replace the thread primitives, which would otherwise block the simulator."""
    patches.replace_attribute(_thread, "allocate_lock", Lock)
    patches.replace_attribute(threading, "Lock", _thread.allocate_lock)
    patches.replace_attribute(threading, "_allocate_lock", _thread.allocate_lock)
    patches.replace_attribute(threading, "RLock", _reentrant_lock)
    patches.patch(threading, "get_ident", _ident)
    patches.patch(threading, "get_native_id", lambda: _current_thread().native_id if green_thread() else 1)
    patches.patch(sys, "_current_frames", _current_frames)
    patches.patch(_thread, "get_ident", _ident)
    patches.patch(threading, "current_thread", _current_thread)
    patches.patch(threading, "main_thread", _main_thread)
    patches.patch(threading, "enumerate", _all_threads)
    patches.patch(threading, "active_count", lambda: len(_all_threads()))
    patches.patch(threading.Thread, "start", _start)
    patches.patch(threading.Thread, "join", _join)
    patches.patch(threading.Thread, "is_alive", _is_alive)
    patches.refuse_calls(_thread, "start_new start_new_thread start_joinable_thread", "use threading")
    patches.patch(_interpreters, "create", lambda *_, **__: patches.refuse("a subinterpreter", "use threads"))
    patches.refuse_calls(_thread, "interrupt_main", "use os.kill(os.getpid(), signal.SIGINT)")
    # multiprocessing's ThreadPool needs one of its locks, which within one process is an ordinary lock.
    patches.patch(multiprocessing.context.BaseContext, "Lock", lambda context: threading.Lock())
    refusal = "multiprocessing", patches.ONE_PROCESS
    for owner, name in (
        (multiprocessing.process.BaseProcess, "start"),
        (multiprocessing.synchronize.SemLock, "__init__"),
    ):
        patches.patch(owner, name, lambda *_, **__: patches.refuse(*refusal))
    patches.replace_attribute(threading, "local", import_module("_threading_local").local)
    patches.replace_attribute(queue, "SimpleQueue", queue._PySimpleQueue)  # type: ignore[attr-defined]
