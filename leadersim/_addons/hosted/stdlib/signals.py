"""Implements `signal` and `os.kill` for one process. Handlers run in its main thread, as in CPython."""

import errno
import math
import os
import signal
import sys
import threading
from contextlib import suppress
from functools import partial
from importlib import import_module
from typing import Any

from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.stdlib import patches
from leadersim._addons.hosted.stdlib.patches import own, patch
from protocols.api import SECOND

_DEFAULT = int(signal.SIG_DFL)
_IGNORE = int(signal.SIG_IGN)
_HARMLESS = (signal.SIGCHLD, signal.SIGCONT, signal.SIGURG, signal.SIGWINCH)
"""The signals whose default action is to do nothing."""
_STOPPING = (signal.SIGSTOP, signal.SIGTSTP, signal.SIGTTIN, signal.SIGTTOU)
_USE_A_FAULT = "use the faults `crash`, `stop` and `pause` of a scenario"


class Signals:
    """The handlers and the interval timer of a process."""

    def __init__(self) -> None:
        self.handlers: dict[int, Any] = {
            signal.SIGINT: signal.default_int_handler,
            signal.SIGPIPE: _IGNORE,
            signal.SIGXFSZ: _IGNORE,
        }
        self.wakeup_fd = -1
        self.received = 0  # the number of signals that were handled
        self._due_ns = self._interval_ns = 0

    def set_timer(self, which: int, seconds: float, interval: float = 0.0) -> tuple[float, float]:
        """Implement `signal.setitimer`."""
        owner = program()
        previous = self.timer(which)
        self._due_ns = seconds and owner.now + math.ceil(seconds * SECOND)  # type: ignore[assignment]
        self._interval_ns = math.ceil(interval * SECOND)
        timer = owner.host.timer("SIGALRM", partial(owner.turn, self._expire))
        if seconds:
            timer.set(self._due_ns - owner.now)
        else:
            timer.cancel()
        return previous

    def timer(self, which: int) -> tuple[float, float]:
        """Implement `signal.getitimer`."""
        if which != signal.ITIMER_REAL:
            patches.refuse("a timer of CPU time", "use ITIMER_REAL")
        return max(0, self._due_ns - program().now) / SECOND, self._interval_ns / SECOND

    def _expire(self) -> None:
        self.set_timer(signal.ITIMER_REAL, self._interval_ns / SECOND, self._interval_ns / SECOND)
        deliver(signal.SIGALRM)


def is_handled(owner: Any, number: int) -> bool:
    """Return whether a program has replaced the default action of a signal."""
    return Signals in owner.state and owner.state[Signals].handlers.get(number, _DEFAULT) != _DEFAULT


def deliver(number: int) -> None:
    """Send a signal to the current program."""
    signals = own(Signals)
    handler = signals.handlers.get(number, _DEFAULT)
    if callable(handler):
        signals.received += 1
        if signals.wakeup_fd != -1:
            with suppress(OSError):
                os.write(signals.wakeup_fd, bytes([number]))
        program().interrupt(lambda: handler(int(number), patches.innermost(sys._getframe())))
        program().notify()
    elif handler == _DEFAULT and number in _STOPPING:
        patches.refuse("a process that stops itself", _USE_A_FAULT)
    elif handler == _DEFAULT and number not in _HARMLESS:
        program().service.exit(f"killed by {signal.Signals(number).name}")


def _require_main_thread(function: str) -> None:
    if threading.current_thread() is not threading.main_thread():
        raise ValueError(f"{function} only works in main thread of the main interpreter")


def _set_handler(number: int, handler: Any) -> Any:
    _require_main_thread("signal")
    previous = _handler(number)
    if not callable(handler) and handler not in (_DEFAULT, _IGNORE):
        raise TypeError("signal handler must be signal.SIG_IGN, signal.SIG_DFL, or a callable object")
    if number in (signal.SIGKILL, signal.SIGSTOP):
        raise OSError(errno.EINVAL, os.strerror(errno.EINVAL))
    own(Signals).handlers[number] = handler
    return previous


def _handler(number: int) -> Any:
    if not 0 < number < signal.NSIG:
        raise ValueError("signal number out of range")
    return own(Signals).handlers.get(number, _DEFAULT)


def _set_wakeup_fd(fd: int, **_: Any) -> int:
    _require_main_thread("set_wakeup_fd")
    previous = own(Signals).wakeup_fd
    own(Signals).wakeup_fd = fd
    return previous


def _alarm(seconds: int) -> int:
    remaining, _ = own(Signals).set_timer(signal.ITIMER_REAL, seconds)
    return max(1, round(remaining)) if remaining else 0


def _pause() -> None:
    before = own(Signals).received
    program().wait_until(lambda: own(Signals).received != before)


def _kill(pid: int, number: int) -> None:
    """Implement `os.kill` on a machine whose only processes are this one and its supervisor."""
    if pid == program().pid:
        if number:
            deliver(number)
    elif pid > 1:
        raise ProcessLookupError(errno.ESRCH, os.strerror(errno.ESRCH))
    elif number:
        patches.refuse("a signal to another process", _USE_A_FAULT)


def install() -> None:
    """Replace the functions that handle and send signals."""
    in_c = import_module("_signal")
    patch(in_c, "signal", _set_handler)
    patch(in_c, "getsignal", _handler)
    patch(signal, "set_wakeup_fd", _set_wakeup_fd)
    patch(signal, "siginterrupt", lambda number, flag: None)
    patch(signal, "raise_signal", deliver)
    patch(signal, "alarm", _alarm)
    patch(signal, "setitimer", lambda *arguments: own(Signals).set_timer(*arguments))
    patch(signal, "getitimer", lambda which: own(Signals).timer(which))
    patch(signal, "pause", _pause)
    patch(os, "kill", _kill)
    patch(os, "abort", lambda: program().service.exit("killed by SIGABRT"))
    waiting = "sigwait sigwaitinfo sigtimedwait pthread_sigmask pthread_kill pidfd_send_signal"
    patches.refuse_calls(signal, waiting, "install a handler with signal.signal")
