"""Continues a run in a fork, and leaves the original as it was.

This needs Linux and a process with one real thread, such as that of a hosted run.
"""

from __future__ import annotations

import ctypes
import os
import signal
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from multiprocessing.connection import Pipe
from pathlib import Path
from typing import TypeVar, cast

from sim.engine import run_limits

T = TypeVar("T")
_PR_SET_PDEATHSIG = 1


def die_with(parent: int) -> None:
    """Have this process killed when its parent, which has this process id, ends; see prctl(2)."""
    ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))
    if os.getppid() != parent:  # it has ended already
        os._exit(1)


def in_fork(function: Callable[[], T]) -> T | None:
    """Return `function()`, called in a fork, and add its cost to the totals of this process.

    Return None if it fails, or if a file lock is involved, which a fork cannot release by closing its file.
    The run in this process must then be abandoned.
    """
    if _has_file_lock():
        return None
    with _files_restored():
        result = _call(function)
    return None if _has_file_lock() else result


def _call(function: Callable[[], T]) -> T | None:
    parent, timer, events = os.getpid(), signal.getitimer(signal.ITIMER_REAL), run_limits.events()
    reader, writer = Pipe(duplex=False)
    # `os.fork` would run the handlers of `os.register_at_fork`, which declare the simulated threads dead.
    child = ctypes.PyDLL(None).fork()
    if child < 0:
        return None
    if not child:
        try:
            die_with(parent)
            signal.setitimer(signal.ITIMER_REAL, *timer)  # a fork does not inherit the watchdog's timer
            writer.send((function(), run_limits.events() - events))
        finally:
            os._exit(0)
    writer.close()
    try:
        result, events = reader.recv()
    except (EOFError, OSError):
        result, events = None, 0
    reader.close()
    usage = os.wait4(child, 0)[2]
    run_limits.add(events, usage.ru_utime + usage.ru_stime)
    return cast(T | None, result)


def _open_files() -> list[Path]:
    """Return the descriptors of regular files, without the standard streams."""
    return [path for path in Path("/proc/self/fd").iterdir() if int(path.name) > 2 and path.is_file()]


def _has_file_lock() -> bool:
    return any(b"\nlock:" in Path("/proc/self/fdinfo", path.name).read_bytes() for path in _open_files())


@contextmanager
def _files_restored() -> Iterator[None]:
    """Afterwards restore what a fork shares: the offsets of all files, and the nodes' files in memory."""
    with ExitStack() as undo:
        for path in _open_files():
            fd, status = int(path.name), path.stat()
            undo.callback(os.lseek, fd, os.lseek(fd, 0, os.SEEK_CUR), os.SEEK_SET)
            if os.readlink(path).startswith("/memfd:file "):
                undo.callback(os.utime, path, ns=(status.st_atime_ns, status.st_mtime_ns))
                undo.callback(path.write_bytes, path.read_bytes())
        yield
