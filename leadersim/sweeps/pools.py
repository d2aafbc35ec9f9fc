"""Pools that run chunks: in this process, in local worker processes, or on a Dask cluster."""

from __future__ import annotations

import gc
import logging
import multiprocessing
import multiprocessing.util
import os
import signal
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import BrokenExecutor, Future, ProcessPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from threading import Lock, Thread
from types import ModuleType
from typing import Any, TypeVar

from leadersim.errors import SweepLost
from leadersim.sweeps.worker import CODE, Done, Work, code_version, run_chunk
from sim.errors import UserError, install_command, one_line

A = TypeVar("A")
B = TypeVar("B")
PATIENCE_S = 10
RETRIES = 3
WINDOWS_WORKERS_MAX = 61
"""The most workers that `ProcessPoolExecutor` accepts on Windows."""


class Pool:
    """The base class of pools. It runs each chunk in this process when the chunk is submitted."""

    workers = 1
    """How many chunks run at once."""

    def submit(self, work: Work) -> Future[Done]:
        """Submit a chunk. BrokenExecutor, raised here or by the future, means that the workers died.

        This implementation lets KeyboardInterrupt reach the caller instead of storing it in the future.
        """
        future: Future[Done] = Future()
        try:
            future.set_result(run_chunk(work))
        except Exception as error:
            future.set_exception(error)
        return future

    def check_workers(self) -> None:
        """Raise SweepLost if no worker is left. Called whenever no chunk has finished for `PATIENCE_S`."""

    def rebuild(self) -> None:
        """Replace broken workers. Submitted chunks are lost."""

    def close(self) -> None:
        """Stop the workers immediately, even in the middle of a chunk."""


# Processes of this machine --------------------------------------------------------------------------


class LocalPool(Pool):
    """Worker processes of this machine.

    They are started with `spawn` on every operating system. It is the only method that Windows has, and
    unlike `forkserver` it shares no server process with the caller's own use of `multiprocessing`.

    Args:
        workers: The number of processes.
        low_priority: Whether they yield the processor to other processes, where the system allows that.
    """

    def __init__(self, workers: int, low_priority: bool = False) -> None:
        self.workers = min(workers, WINDOWS_WORKERS_MAX) if sys.platform == "win32" else workers
        self._low_priority = low_priority
        self._executor = self._new()

    def _new(self) -> ProcessPoolExecutor:
        context = multiprocessing.get_context("spawn")
        with _starting_processes():  # the executor's queues start the resource tracker of multiprocessing
            return ProcessPoolExecutor(self.workers, context, _prepare_worker, (self._low_priority,))

    def submit(self, work: Work) -> Future[Done]:
        """Submit a chunk. This may start a process."""
        return self.call(run_chunk, work, work.needs_main)

    def call(self, function: Callable[[A], B], argument: A, needs_main: bool = False) -> Future[B]:
        """Call a picklable function in a worker process."""
        try:
            with _starting_processes(needs_main):
                return self._executor.submit(function, argument)
        except (OSError, EOFError) as error:  # the process was killed while it started
            raise BrokenExecutor(one_line(error)) from error

    def rebuild(self) -> None:
        """Start new processes."""
        self.close()
        self._executor = self._new()

    def close(self) -> None:
        """Kill the processes. They hold no state that cannot be recomputed."""
        for process in list((self._executor._processes or {}).values()):
            process.kill()
        self._executor.shutdown(wait=True, cancel_futures=True)


_starting = Lock()


@contextmanager
def _starting_processes(needs_main: bool = False) -> Iterator[None]:
    """Make the processes that `multiprocessing` starts in this block safe; then restore the caller's state.

    `multiprocessing` has no arguments for any of this: it reads process-wide state when it starts a child.

    Args:
        needs_main: Whether the children must import the caller's main module. Otherwise they do not,
            because a script that starts a sweep at its top level would start it again in every worker.
    """
    util: Any = multiprocessing.util
    with _starting, ExitStack() as restore:
        # Children run as `python -c ...`, which imports from the working directory first unless it has -P.
        # PYTHONSAFEPATH would not do: children inherit the option -E, with which pipx starts commands.
        flags = util._args_from_interpreter_flags
        restore.callback(setattr, util, "_args_from_interpreter_flags", flags)
        util._args_from_interpreter_flags = lambda: [*flags(), "-P"]

        if not needs_main:
            restore.callback(sys.modules.__setitem__, "__main__", sys.modules["__main__"])
            sys.modules["__main__"] = ModuleType("__main__")

        # Starting a child fixes the default start method, after which `set_start_method` would raise.
        if multiprocessing.get_start_method(allow_none=True) is None:
            restore.callback(multiprocessing.set_start_method, None, force=True)

        # Children inherit the mask, so Ctrl-C does not make them print a traceback while they import.
        if hasattr(signal, "pthread_sigmask"):
            mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
            restore.callback(signal.pthread_sigmask, signal.SIG_SETMASK, mask)
        yield


def _prepare_worker(low_priority: bool) -> None:
    """Leave Ctrl-C to the parent, and exit with it: a worker would wait for ever for one that was killed."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    gc.freeze()  # the imported modules live as long as the worker, so the collector need not visit them
    if low_priority and hasattr(os, "nice"):
        os.nice(5)
    parent = multiprocessing.parent_process()

    def exit_with_parent() -> None:
        if parent is not None:
            parent.join()
            os._exit(1)

    Thread(target=exit_with_parent, daemon=True).start()


def cores() -> int:
    """Return the number of cores that this process may use."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


# Many machines --------------------------------------------------------------------------------------


class DaskPool(Pool):
    """The workers of a Dask scheduler, given by its address (`tcp://host:8786`) or its scheduler file.

    Dask moves work and results between machines and replaces dead workers, so `rebuild` does nothing. Workers
    write no files and need no shared disk.
    """

    def __init__(self, scheduler: str) -> None:
        self._option = f"--scheduler {scheduler}"
        with ExitStack() as stack:
            self._client = _connect(scheduler, stack)
            if not self._has_workers():
                raise UserError(f"{self._option}: has no workers; start some with `dask worker`")
            _check(self._client)
            self.workers = max(1, sum(self._client.nthreads().values()))
            self._executor = self._client.get_executor(retries=RETRIES, pure=False)
            stack.callback(self._executor.shutdown, wait=False)
            self._cleanup = stack.pop_all()

    def _has_workers(self) -> bool:
        try:
            self._client.wait_for_workers(1, timeout=PATIENCE_S)
        except TimeoutError:
            return False
        return True

    def submit(self, work: Work) -> Future[Done]:
        """Submit a chunk. If its worker dies, Dask retries it on another one."""
        future: Future[Done] = self._executor.submit(run_chunk, work)
        return future

    def check_workers(self) -> None:
        """Raise SweepLost if all workers are dead and none joins in time; Dask would wait for ever."""
        try:
            alive = self._has_workers()
        except (OSError, RuntimeError) as error:
            raise SweepLost(f"{self._option}: the scheduler does not answer: {one_line(error)}") from error
        if not alive:
            raise SweepLost(f"{self._option}: all workers are dead, and no new one joined in {PATIENCE_S} s")

    def close(self) -> None:
        """Cancel the unfinished chunks and disconnect. The cluster keeps running."""
        with suppress(OSError, TimeoutError):  # the scheduler may already be gone
            self._cleanup.close()


def _connect(scheduler: str, stack: ExitStack) -> Any:
    """Return a Dask client. Closing `stack` closes it, and restores the levels of Dask's loggers."""
    option = f"--scheduler {scheduler}"
    try:
        from distributed import Client
    except ImportError as error:
        message = f"{option}: needs Dask, which is not installed: {install_command('cluster')}"
        raise UserError(message) from error
    is_address = "://" in scheduler
    if not is_address and not Path(scheduler).is_file():
        raise UserError(f"{option}: neither an address like tcp://host:8786 nor a scheduler file")
    for name in dict.fromkeys(["distributed", *logging.root.manager.loggerDict]):
        if name.partition(".")[0] == "distributed":  # we report a failed connection; Dask need not too
            logger = logging.getLogger(name)
            stack.callback(logger.setLevel, logger.level)
            logger.setLevel(logging.CRITICAL + 1)
    where = {"address" if is_address else "scheduler_file": scheduler}
    try:
        client = Client(**where, timeout=PATIENCE_S, set_as_default=False)
    except (OSError, TimeoutError, ValueError) as error:
        raise UserError(f"{option}: no Dask scheduler answers there: {one_line(error)}") from error
    stack.callback(client.close, timeout=PATIENCE_S)
    return client


def _check(client: Any) -> None:
    """Refuse workers with a different code version, because their results could differ from ours."""
    for worker, version in client.run(code_version, on_error="return").items():
        if isinstance(version, BaseException):
            raise UserError(f"the worker {worker} cannot import leadersim: {one_line(version)}")
        if version != CODE:
            raise UserError(f"the worker {worker} has leadersim {version}, not {CODE}: install the same")
