"""`threading` and `queue` between greenlets: locks that let others run, threads that `Program` runs."""

from __future__ import annotations

import _thread
import queue
import threading
from collections import deque
from importlib import import_module
from typing import Any

from greenlet import getcurrent

from sim.hosted import stdlib_patches
from sim.hosted.scheduler import GreenThread, Program, Waiter, program


class Lock:
    """`threading.Lock`."""

    def __init__(self) -> None:
        self._held = False
        self._waiters: deque[Waiter] = deque()

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        """Take it, or wait for it."""
        if not self._held:
            self._held = True
            return True
        if not blocking or timeout == 0:
            return False
        waiter = program().waiter()
        self._waiters.append(waiter)
        if program().park(waiter, None if timeout < 0 else timeout):
            return True  # whoever released it has handed it over
        self._waiters.remove(waiter)
        return False

    def release(self) -> None:
        """Hand it to the first that waits, if any does."""
        if not self._held:
            raise RuntimeError("release unlocked lock")
        while self._waiters:
            if self._waiters.popleft().wake():
                return
        self._held = False

    def locked(self) -> bool:
        """Return whether somebody holds it."""
        return self._held

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()

    def _at_fork_reinit(self) -> None:
        self.__init__()  # type: ignore[misc]


class Apart:
    """A lock that was made while modules were imported, which all nodes share: each program has its own."""

    def __init__(self, kind: Any) -> None:
        self._kind = kind
        self._locks: dict[Any, Any] = {}

    def __getattr__(self, name: str) -> Any:
        return getattr(self._mine(), name)

    def _mine(self) -> Any:
        return self._locks.get(stdlib_patches.current) or self._locks.setdefault(
            stdlib_patches.current, self._kind()
        )

    def __enter__(self) -> Any:
        return self._mine().__enter__()

    def __exit__(self, *error: object) -> None:
        self._mine().__exit__(*error)


def _made_by(kind: Any) -> Any:
    return lambda: kind() if isinstance(stdlib_patches.current, Program) else Apart(kind)


# Threads ----------------------------------------------------------------------------------------


def _start(thread: Any) -> None:
    if thread._started.is_set():
        raise RuntimeError("threads can only be started once")
    thread._started.set()
    program().start(thread, thread.run)


def _join(thread: Any, timeout: float | None = None) -> None:
    if thread is _current_thread():
        raise RuntimeError("cannot join current thread")
    program().until(lambda: not _is_alive(thread), timeout)


def _is_alive(thread: Any) -> bool:
    return thread in program().threads


def _current_thread() -> Any:
    strand = getcurrent()
    return strand.thread if isinstance(strand, GreenThread) else _real_current_thread()


def _ident() -> int:
    strand = getcurrent()
    return strand.ident if isinstance(strand, GreenThread) else 1


_real_current_thread = threading.current_thread


def install() -> None:
    """Replace what would block the simulator."""
    stdlib_patches.put(_thread, "allocate_lock", _made_by(Lock))
    stdlib_patches.put(threading, "Lock", _thread.allocate_lock)
    stdlib_patches.put(threading, "_allocate_lock", _thread.allocate_lock)
    stdlib_patches.put(threading, "RLock", _made_by(threading._PyRLock))  # type: ignore[attr-defined]
    stdlib_patches.answer(threading, "get_ident get_native_id", _ident)
    stdlib_patches.answer(_thread, "get_ident", _ident)
    stdlib_patches.answer(threading, "current_thread", _current_thread)
    stdlib_patches.answer(threading, "main_thread", lambda: next(iter(program().threads)))
    stdlib_patches.answer(threading, "enumerate", lambda: list(program().threads))
    stdlib_patches.answer(threading, "active_count", lambda: len(program().threads))
    stdlib_patches.answer(threading.Thread, "start", _start)
    stdlib_patches.answer(threading.Thread, "join", _join)
    stdlib_patches.answer(threading.Thread, "is_alive", _is_alive)
    stdlib_patches.answer(
        _thread,
        "start_new_thread",
        lambda *_: stdlib_patches.refuse("_thread.start_new_thread", "use threading"),
    )
    stdlib_patches.put(threading, "local", import_module("_threading_local").local)
    stdlib_patches.put(queue, "SimpleQueue", queue._PySimpleQueue)  # type: ignore[attr-defined]
