"""Implements `threading` and `queue` on greenlets: blocking switches to another thread of the `Program`."""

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
    """Replaces `threading.Lock`. Waiters acquire it in FIFO order."""

    def __init__(self) -> None:
        self._held = False
        self._waiters: deque[Waiter] = deque()

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        """Acquire the lock, and return whether that succeeded."""
        if not self._held:
            self._held = True
            return True
        if not blocking or timeout == 0:
            return False
        waiter = program().waiter()
        self._waiters.append(waiter)
        if program().park(waiter, None if timeout < 0 else timeout):
            return True  # `release` passed the lock directly to this thread
        self._waiters.remove(waiter)
        return False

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

    def __init__(self, kind: Any) -> None:
        self._kind = kind
        self._locks: dict[Any, Any] = {}

    def __getattr__(self, name: str) -> Any:
        return getattr(self._own_lock(), name)

    def _own_lock(self) -> Any:
        return self._locks.get(stdlib_patches.current) or self._locks.setdefault(
            stdlib_patches.current, self._kind()
        )

    def __enter__(self) -> Any:
        return self._own_lock().__enter__()

    def __exit__(self, *error: object) -> None:
        self._own_lock().__exit__(*error)


def _lock_factory(kind: Any) -> Any:
    return lambda: kind() if isinstance(stdlib_patches.current, Program) else PerProgramLock(kind)


# Threads ----------------------------------------------------------------------------------------


def _start(thread: Any) -> None:
    if thread._started.is_set():
        raise RuntimeError("threads can only be started once")
    thread._started.set()
    program().start(thread, thread.run)


def _join(thread: Any, timeout: float | None = None) -> None:
    if thread is _current_thread():
        raise RuntimeError("cannot join current thread")
    program().wait_until(lambda: not _is_alive(thread), timeout)


def _is_alive(thread: Any) -> bool:
    return thread in program().threads


def _current_thread() -> Any:
    green_thread = getcurrent()
    return green_thread.thread if isinstance(green_thread, GreenThread) else _real_current_thread()


def _ident() -> int:
    green_thread = getcurrent()
    return green_thread.ident if isinstance(green_thread, GreenThread) else 1


_real_current_thread = threading.current_thread


def install() -> None:
    """Replace the thread primitives, which would otherwise block the simulator."""
    stdlib_patches.replace_attribute(_thread, "allocate_lock", _lock_factory(Lock))
    stdlib_patches.replace_attribute(threading, "Lock", _thread.allocate_lock)
    stdlib_patches.replace_attribute(threading, "_allocate_lock", _thread.allocate_lock)
    stdlib_patches.replace_attribute(threading, "RLock", _lock_factory(threading._PyRLock))  # type: ignore[attr-defined]
    stdlib_patches.patch(threading, "get_ident get_native_id", _ident)
    stdlib_patches.patch(_thread, "get_ident", _ident)
    stdlib_patches.patch(threading, "current_thread", _current_thread)
    stdlib_patches.patch(threading, "main_thread", lambda: next(iter(program().threads)))
    stdlib_patches.patch(threading, "enumerate", lambda: list(program().threads))
    stdlib_patches.patch(threading, "active_count", lambda: len(program().threads))
    stdlib_patches.patch(threading.Thread, "start", _start)
    stdlib_patches.patch(threading.Thread, "join", _join)
    stdlib_patches.patch(threading.Thread, "is_alive", _is_alive)
    stdlib_patches.patch(
        _thread,
        "start_new_thread",
        lambda *_: stdlib_patches.refuse("_thread.start_new_thread", "use threading"),
    )
    stdlib_patches.replace_attribute(threading, "local", import_module("_threading_local").local)
    stdlib_patches.replace_attribute(queue, "SimpleQueue", queue._PySimpleQueue)  # type: ignore[attr-defined]
