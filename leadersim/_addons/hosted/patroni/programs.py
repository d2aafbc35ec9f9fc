"""PostgreSQL's programs and the watchdog device, as Patroni reaches them through subprocess, psutil and os.

No real program is ever started. One that is not listed here ends the run.
"""

import fcntl
import multiprocessing.pool
import os
import re
import signal
import subprocess
import sys
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from types import ModuleType, SimpleNamespace
from typing import Any, NoReturn

import psutil

from leadersim._addons.hosted.patroni import sql
from leadersim._addons.hosted.patroni.config import has_checksums
from leadersim._addons.hosted.patroni.database import DEFAULTS
from leadersim._addons.hosted.patroni.postgres import RECORD_SIZE, Postgres, history_file, lsn
from leadersim._addons.hosted.patroni.sql import local_server, refuse_unsimulated
from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.stdlib import patches
from leadersim._addons.hosted.stdlib.patches import patch
from protocols.api import MS, SECOND

EXEC_NS = 5 * MS
"""The time that a short program takes."""
SPAWN_NS = 700 * MS
"""The time to start the helper that starts the postmaster: a new Python, which imports Patroni."""
LAUNCHER_PID = 2
"""The process ID of that helper."""
IS_READY_TIMEOUT_S = 3
_SETTINGS = (
    "cluster_name hot_standby hot_standby_feedback listen_addresses max_connections port wal_keep_size "
    "max_locks_per_transaction max_prepared_transactions max_replication_slots max_wal_senders wal_level "
    "max_worker_processes track_commit_timestamp"
)
_LIMITS = {
    "connections": 100,
    "worker_processes": 8,
    "wal_senders": 10,
    "prepared_xacts": 0,
    "locks_per_xact": 64,
}
FIRST_FILES = {"PG_VERSION": "15\n", "global/pg_control": "", "postgresql.conf": "", "pg_hba.conf": ""}
"""The files of a new data directory."""


class Popen:
    """A program. It runs in the thread that waits for it, except for the postmaster, which starts at once."""

    def __init__(self, command: list[str], **_: Any) -> None:
        self._name = os.path.basename(command[0])
        self._arguments = command[1:]
        self._output = ""
        self._errors = ""
        self._status: int | None = None
        self._is_killed = False
        self._server = server = local_server()
        if self._name == "postgres" and self._arguments[0] == "-D" and "-C" not in self._arguments:
            if server.phase == "down":
                server.start(dict(option[2:].split("=", 1) for option in self._arguments[3:]))
            self.pid = server.pid
            self._status = 0

    def wait(self) -> int:
        """Run the program unless it has ended, and return its exit status."""
        if self._status is None:
            if self._name not in self._PROGRAMS:
                refuse_unsimulated(f"the program {self._name}")
            run = getattr(self, f"_{self._name}")
            if self._work(EXEC_NS):
                self._status = run(self._server, self._arguments) or 0
            else:
                self._status = 1
        return self._status

    def communicate(self, *_: Any) -> tuple[bytes, bytes]:
        """Run the program, and return its output and its errors."""
        self.wait()
        return self._output.encode(), self._errors.encode()

    def is_running(self) -> bool:
        """Return whether it has yet to end."""
        return self._status is None and not self._is_killed

    def kill(self) -> None:
        """End it before it has any effect."""
        self._is_killed = True
        program().notify()

    terminate = kill

    def _work(self, duration_ns: int) -> bool:
        """Take some time. Return False if the program is killed meanwhile."""
        return not program().wait_until(lambda: self._is_killed, duration_ns / SECOND)

    def __getattr__(self, name: str) -> NoReturn:
        refuse_unsimulated(f"the attribute {name} of a subprocess")

    _PROGRAMS: tuple[str, ...] = (
        "postgres",
        "pg_ctl",
        "pg_isready",
        "pg_controldata",
        "pg_waldump",
        "pg_rewind",
        "pg_basebackup",
    )

    def _postgres(self, server: Postgres, arguments: list[str]) -> int:
        if arguments == ["--version"]:
            self._output = "postgres (PostgreSQL) 15.10\n"
        elif arguments == ["--describe-config"]:
            self._output = "\n".join([*_SETTINGS.split(), *DEFAULTS])
        elif "-C" in arguments:
            self._output = server.read_settings().get(arguments[arguments.index("-C") + 1], "")
        elif "--single" not in arguments:
            refuse_unsimulated(f"postgres {arguments[0]}")
        elif self._work(server.recovery_ns):
            server.shut_down_cleanly(as_standby=False)
        return self._is_killed

    def _pg_ctl(self, server: Postgres, arguments: list[str]) -> int:
        if arguments[0] == "promote":
            return not server.promote()
        if arguments[0] != "reload":
            refuse_unsimulated(f"pg_ctl {arguments[0]}")
        server.reload()
        return server.phase == "down"

    def _pg_isready(self, server: Postgres, arguments: list[str]) -> int:
        answers = program().wait_until(lambda: not server.is_paused, IS_READY_TIMEOUT_S)
        if not answers or server.phase == "down":
            return 2
        return 0 if server.phase == "running" else 1

    def _pg_controldata(self, server: Postgres, arguments: list[str]) -> None:
        database = server.database
        in_recovery = "recovery" in database.state
        fields = {
            "Database system identifier": sql.SYSTEM_ID,
            "Database cluster state": database.state,
            "Latest checkpoint location": lsn(database.checkpoint.offset),
            "Latest checkpoint's TimeLineID": len(database.checkpoint.history),
            "Minimum recovery ending location": lsn(database.position.offset if in_recovery else 0),
            "Min recovery ending loc's timeline": len(database.position.history) if in_recovery else 0,
            "wal_log_hints setting": "on" if database.wal_log_hints else "off",
            "Data page checksum version": int(has_checksums(server.parameters)),
            **{f"max_{name} setting": limit for name, limit in _LIMITS.items()},
        }
        self._output = "".join(f"{name}: {value}\n" for name, value in fields.items())

    def _pg_waldump(self, server: Postgres, arguments: list[str]) -> None:
        """Print the checkpoint of a shutdown, which is the only record that Patroni looks for."""
        start = server.database.checkpoint.offset
        self._output = (
            f"rmgr: XLOG len (rec/tot): 114/ 114, tx: 0, lsn: {start >> 32:X}/{start & 0xFFFFFFFF:08X}, "
            "prev 0/00000001, desc: CHECKPOINT_SHUTDOWN shutdown\n"
        )
        if arguments[-1] != "1":
            end = lsn(start + RECORD_SIZE)
            self._errors = f"error in WAL record at {lsn(start)}: invalid record length at {end}: wanted 24"

    def _pg_rewind(self, server: Postgres, arguments: list[str]) -> int:
        return arguments != ["--help"] and self._copy(server, arguments, {})

    def _pg_basebackup(self, server: Postgres, arguments: list[str]) -> int:
        return self._copy(server, arguments, FIRST_FILES)

    def _copy(self, server: Postgres, arguments: list[str], files: dict[str, str]) -> int:
        """Replace the data by that of the source, which must answer at the beginning and at the end."""
        source = re.findall(r"(?:host=|@)(\w+)", " ".join(arguments))[0]
        copied = sql.inspect(source) and self._work(server.parameters.rewind_time) and sql.inspect(source)
        if not copied:
            return 1
        database = server.database
        position = copied.database.position
        database.position = position
        database.checkpoint = copied.database.checkpoint
        server.on_position(position)
        database.state = "in archive recovery"
        database.slots = {}
        history = {f"pg_wal/{len(position.history):08X}.history": history_file(position)}
        for name, text in (files | history).items():
            server.files.write(name, text)
        return 0


class Process:
    """Stands for `psutil.Process`. Only the postmaster can be found, and its launcher, which ends at once."""

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self._server = local_server()
        if pid != LAUNCHER_PID:
            self.send_signal(0)

    def is_running(self) -> bool:
        """Return whether the process exists. The one that launches the postmaster has always exited."""
        return self._server.phase != "down" and self._server.pid == self.pid

    def send_signal(self, number: int) -> None:
        """Send one of the signals that stop PostgreSQL, or 0."""
        if not self.is_running():
            raise psutil.NoSuchProcess(self.pid)
        if number == signal.SIGKILL:
            self._server.kill()
        elif number:
            self._server.stop("immediate" if number == signal.SIGQUIT else "fast")

    def kill(self) -> None:
        """Send SIGKILL."""
        self.send_signal(signal.SIGKILL)

    def suspend(self) -> None:
        """Do nothing, because Patroni kills the process at the same instant."""

    def wait(self, timeout: float | None = None) -> None:
        """Wait until it has ended."""
        if not program().wait_until(lambda: not self.is_running(), timeout):
            raise psutil.TimeoutExpired(timeout or 0)

    def create_time(self) -> float:
        """Return when it started, in seconds since 1970."""
        return self._server.started_at_ns / SECOND

    def ppid(self) -> int:
        """Return the ID of the process that started it."""
        return os.getpid() if self.pid == LAUNCHER_PID else LAUNCHER_PID

    def status(self) -> str:
        """Return its state, which is never that of a zombie."""
        self.send_signal(0)
        return psutil.STATUS_RUNNING

    def children(self, recursive: bool = False) -> list[Process]:
        """Return no backends. They end with the postmaster."""
        return []

    def __getattr__(self, name: str) -> NoReturn:
        refuse_unsimulated(f"psutil's Process.{name}")


class _ThreadPool(ThreadPoolExecutor):
    """Replaces multiprocessing's `ThreadPool`, which needs a real pipe. Patroni used it before 4.1."""

    def map(self, function: Callable[..., Any], items: Iterable[Any]) -> list[Any]:  # type: ignore[override]
        return list(super().map(function, items))

    def close(self) -> None:
        self.shutdown()

    join = close


class _PipeEnd(SimpleNamespace):
    """One end of a pipe of multiprocessing. It is given the other methods that its user calls."""

    def close(self, *_: object) -> None:
        pass

    def __enter__(self) -> None:
        pass

    __exit__ = close


def _spawn_context(method: str) -> SimpleNamespace:
    """Stand for multiprocessing where it starts the launcher of the postmaster.

    The launcher's function is called in this process, when Patroni asks it for the ID of the postmaster.
    Since 4.1.6 it waits for a permission and an acknowledgement. Patroni asks only after giving the first,
    and gives the second whenever the postmaster exists, so the launcher receives both at once.
    """
    program().sleep(SPAWN_NS / SECOND)
    launchers: list[Callable[[], object]] = []
    pids: list[int] = []

    def make_process(target: Callable[..., object], args: tuple[object, ...]) -> SimpleNamespace:
        launchers.append(partial(target, *args))
        return SimpleNamespace(pid=LAUNCHER_PID, start=lambda: None, join=lambda: None)

    def launch() -> int:
        launchers.pop()()
        return pids.pop()

    of_patroni = _PipeEnd(recv=launch, send=lambda answer: None)
    of_launcher = _PipeEnd(recv=lambda: True, send=pids.append, poll=lambda *timeout: True)
    return SimpleNamespace(Pipe=lambda duplex=True: (of_patroni, of_launcher), Process=make_process)


def _ioctl(fd: int, request: int, argument: Any, *_: Any) -> None:
    """Implement the requests of linux/watchdog.h as softdog does."""
    daemon = program().service
    number = request & 0xFF
    watchdog = daemon.watchdog
    daemon.watchdog_fd = fd
    if number == 0:  # WDIOC_GETSUPPORT
        argument.options = 0x8180  # SETTIMEOUT, MAGICCLOSE and KEEPALIVEPING
    elif number == 6:  # WDIOC_SETTIMEOUT
        watchdog.timeout_s = argument.value
        watchdog.feed()
    elif number == 7:  # WDIOC_GETTIMEOUT
        argument.value = watchdog.timeout_s
    else:
        refuse_unsimulated(f"the ioctl {request:#x}")


def install() -> None:
    """Replace what Patroni imports to reach PostgreSQL and the watchdog."""
    write = os.write

    def write_or_feed(fd: int, data: bytes) -> int:
        daemon = program().service
        if fd != daemon.watchdog_fd:
            return write(fd, data)
        if data == b"V":  # the magic character, which precedes the closing
            daemon.watchdog_fd = None
            daemon.watchdog.disarm()
        else:
            daemon.watchdog.feed()
        return len(data)

    patch(os, "write", write_or_feed)
    patch(fcntl, "ioctl", _ioctl)
    patch(os, "setsid", lambda: None)
    patch(subprocess, "call", lambda command, **_: Popen(command).wait())
    patch(subprocess, "check_output", lambda command, **_: Popen(command).communicate()[0])
    patch(multiprocessing, "get_context", _spawn_context)
    vars(subprocess)["Popen"] = Popen
    vars(multiprocessing.pool)["ThreadPool"] = _ThreadPool
    # The simulator itself still needs the real psutil, to measure its memory.
    simulated = {"Process": Process, "Popen": Popen, "wait_procs": lambda *_, **__: ([], [])}
    facade = sys.modules["psutil"] = ModuleType("psutil")
    vars(facade)["__getattr__"] = lambda name: (
        simulated[name] if patches.current and name in simulated else getattr(psutil, name)
    )
    sys.modules["psycopg2"] = sys.modules["psycopg2.extensions"] = sql
