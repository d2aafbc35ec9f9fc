"""What a service asks the machine: answered by its node, or refused by call, file and line.

Installed once, in a process that does nothing but run services (`pinned`). Every function here asks
`current`, the program whose turn it is. Without one the simulator itself runs, and gets the real answer.

A refusal cannot be swallowed: a run in which something was refused is no evidence, so `refusals` ends it.
"""

from __future__ import annotations

import copyreg
import datetime
import errno
import gc
import io
import os
import platform
import random
import resource
import signal
import socket
import ssl
import sys
import sysconfig
import time
import uuid
import weakref
from collections.abc import Callable
from contextlib import suppress
from datetime import date as _date
from datetime import datetime as _datetime
from itertools import count
from random import Random as Dice
from typing import Any, NoReturn

from protocols.api import SECOND, NodeId

UPTIME_NS = 86_400 * SECOND
"""What a monotonic clock shows at the start: code takes a time of 0 for "never"."""
ODD_NS = 123_456_789
"""Wall clocks do not start on a full second, which `str(datetime)` would show."""
CPUS = 4
OURS = ("leadersim", "sim", "protocols", "analysis")


class Importing:
    """Who answers while modules are imported, before any node exists: the same in every process."""

    id: NodeId = "import"
    number = 0
    pid = 1

    def __init__(self) -> None:
        self.dice = Dice(0)

    def monotonic(self) -> int:
        """Return the time since the machine was started."""
        return UPTIME_NS

    def wall(self) -> int:
        """Return the time since 1970."""
        return 1_700_000_000 * SECOND + ODD_NS

    def sleep(self, seconds: float) -> None:
        """Refuse: nothing is simulated yet."""
        refuse("time.sleep while modules are imported", "sleep in `main`")


current: Any = None
"""Who answers: the program whose turn it is, for itself."""
refusals: list[str] = []


class NotSimulated(RuntimeError):
    """The service asked for something that would differ in the next run, or that this world does not have."""


def refuse(what: str, instead: str) -> NoReturn:
    """End the run; name the call, the line of the service or library that made it, and the way out."""
    who = "" if current is None else f"{current.id}: "
    refusals.append(f"{who}{what} is not simulated (called at {caller()}); {instead}")
    raise NotSimulated(refusals[-1])


_STANDARD = tuple(sysconfig.get_path(name) for name in ("stdlib", "platstdlib"))
_PACKAGES = tuple(sysconfig.get_path(name) for name in ("purelib", "platlib"))
INSTALLED = _STANDARD + _PACKAGES
_HERE = os.path.dirname(__file__) + os.sep


def caller() -> str:
    """Return the innermost line that is neither Python's nor ours; for a library's also the user's."""
    frame: Any = sys._getframe(1)
    found: list[str] = []
    while frame is not None:
        file = frame.f_code.co_filename
        is_library = file.startswith(_PACKAGES) and not file.startswith(_HERE)  # we are installed there, too
        if is_library > bool(found) or not (is_library or file.startswith((_HERE, "<", *_STANDARD))):
            file = file.removeprefix(os.getcwd() + os.sep).rpartition("site-packages/")[2]
            found.append(f"{file}:{frame.f_lineno} in {frame.f_code.co_name}")
        frame = frame.f_back if is_library or not found else None
    return ", for ".join(found)


class Prints(io.TextIOBase):
    """What programs print: shown with time and node under a full trace, else dropped."""

    shown = False
    _begun = ""

    def write(self, text: str) -> int:
        """Print each line once it is whole, or do not."""
        *lines, self._begun = (self._begun + text).split("\n")
        if self.shown and current is not None and sys.__stderr__ is not None:
            when = f"{(current.monotonic() - UPTIME_NS) / SECOND:9.3f} s  {current.id}  "
            sys.__stderr__.writelines(f"{when}{line}\n" for line in lines)
        return len(text)


# Answers ----------------------------------------------------------------------------------------

_replaced: dict[int, tuple[Any, Any]] = {}
"""By the identity of what was there: that, and what stands in its place."""


def put(module: Any, name: str, new: Any) -> None:
    """Let `module.name` be `new`, also where it was imported from there before."""
    old = getattr(module, name)
    _replaced[id(old)] = old, new
    setattr(module, name, new)


def answer(module: Any, names: str, simulated: Callable[..., Any]) -> None:
    """Let each of `module`'s functions be `simulated` while a service runs."""
    for name in names.split():
        put(module, name, _either(getattr(module, name), simulated))


def _either(real: Callable[..., Any], simulated: Callable[..., Any]) -> Callable[..., Any]:
    def asked(*args: Any, **named: Any) -> Any:
        return real(*args, **named) if current is None else simulated(*args, **named)

    asked.__name__ = asked.__qualname__ = getattr(real, "__name__", "asked")
    asked.__module__ = getattr(real, "__module__", "") or ""
    return asked


def sweep(ours: tuple[str, ...]) -> None:
    """Mend `from time import monotonic` in modules that were imported before; not in `ours`."""
    for module in [each for name, each in sys.modules.items() if not name.startswith(ours)]:
        for key, value in list(getattr(module, "__dict__", {}).items()):
            found = _replaced.get(id(value))
            if found is not None and found[0] is value:
                setattr(module, key, found[1])


def _clock(clock: int) -> int:
    return int(current.wall() if clock == time.CLOCK_REALTIME else current.monotonic())


def _answer_times() -> None:
    answer(time, "monotonic_ns perf_counter_ns process_time_ns thread_time_ns", lambda: current.monotonic())
    answer(time, "monotonic perf_counter process_time thread_time", lambda: current.monotonic() / SECOND)
    answer(time, "time_ns", lambda: current.wall())
    answer(time, "time", lambda: current.wall() / SECOND)
    answer(time, "clock_gettime_ns", _clock)
    answer(time, "clock_gettime", lambda clock: _clock(clock) / SECOND)
    for name in ("localtime", "gmtime", "ctime"):
        real = getattr(time, name)
        answer(time, name, lambda at=None, real=real: real(current.wall() / SECOND if at is None else at))
    strftime, asctime, localtime = time.strftime, time.asctime, time.localtime
    answer(time, "strftime", lambda form, at=None: strftime(form, at or localtime()))
    answer(time, "asctime", lambda at=None: asctime(at or localtime()))
    answer(time, "sleep", lambda seconds: current.sleep(seconds))
    answer(os, "times", lambda: os.times_result((0.0, 0.0, 0.0, 0.0, current.monotonic() / SECOND)))


class _Real(type):
    """Lets a class stand for its base: what it makes, and what is an instance of it, is the base's."""

    def __instancecheck__(cls, each: object) -> bool:
        return isinstance(each, cls.__bases__[0])

    def __subclasscheck__(cls, each: type) -> bool:
        return issubclass(each, cls.__bases__[0])

    def __get_pydantic_core_schema__(cls, source: Any, handler: Any) -> Any:
        return handler.generate_schema(cls.__bases__[0])


class Datetime(_datetime, metaclass=_Real):
    """`datetime.now` is written in C and reads the real clock."""

    def __new__(cls, *args: Any, **named: Any) -> Any:
        return _datetime.__new__(_datetime if cls is Datetime else cls, *args, **named)

    @classmethod
    def now(cls, tz: Any = None) -> Any:
        """Return the node's wall clock."""
        microseconds = time.time_ns() // 1000
        utc = _datetime(1970, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(microseconds=microseconds)
        return utc.replace(tzinfo=None) if tz is None else utc.astimezone(tz)

    @classmethod
    def utcnow(cls) -> Any:
        """Return the same: every node is in UTC."""
        return cls.now()

    @classmethod
    def today(cls) -> Any:
        """Return the same."""
        return cls.now()


class Date(_date, metaclass=_Real):
    """`date.today`, too, is written in C."""

    def __new__(cls, *args: Any, **named: Any) -> Any:
        return _date.__new__(_date if cls is Date else cls, *args, **named)

    @classmethod
    def today(cls) -> Any:
        """Return the day on the node's wall clock."""
        return Datetime.now().date()


def _answer_dates() -> None:
    for name, real, ours in (("datetime", _datetime, Datetime), ("date", _date, Date)):
        ours.__module__, ours.__qualname__ = "datetime", name  # pickle looks it up there
        copyreg.pickle(real, lambda each, ours=ours: (ours, each.__reduce_ex__(2)[1]))  # type: ignore[misc]
        put(datetime, name, ours)


class Random(Dice):
    """`random.Random()` seeds itself from the machine, in C."""

    def __init__(self, seed: Any = None) -> None:
        if seed is None and current is not None:
            seed = current.dice.getrandbits(64)
        super().__init__(seed)


def _answer_chance() -> None:
    answer(os, "urandom", lambda count: current.dice.randbytes(count))
    answer(os, "getrandom", lambda count, flags=0: current.dice.randbytes(count))
    answer(ssl, "RAND_bytes", lambda count: current.dice.randbytes(count))
    put(random, "_urandom", os.urandom)  # secrets, SystemRandom
    answer(uuid, "uuid1", lambda *_: uuid.UUID(bytes=current.dice.randbytes(16), version=1))
    answer(uuid, "getnode", lambda: 0x0200_0000_0000 + current.number)
    functions = (name for name in vars(Dice) if hasattr(random, name) and name[0] != "_")
    for name in (*functions, "random", "getrandbits"):
        answer(random, name, lambda *a, _name=name, **k: getattr(current.dice, _name)(*a, **k))
    put(random, "Random", Random)


def _answer_identity() -> None:
    answer(socket, "gethostname getfqdn", lambda *_: current.id)
    answer(platform, "node", lambda: current.id)
    answer(os, "getpid", lambda: current.pid)
    answer(os, "getppid", lambda: 1)
    answer(resource, "getrusage", lambda who: resource.struct_rusage((0.0,) * 16))
    answer(os, "uname", lambda: os.uname_result(("Linux", current.id, "6.1.0", "#1", "x86_64")))
    answer(os, "cpu_count", lambda: CPUS)
    answer(os, "sched_getaffinity", lambda pid: set(range(CPUS)))
    answer(os, "getloadavg", lambda: (0.0, 0.0, 0.0))


_ages: dict[int, tuple[int, Any]] = {}
"""By the address of an object: its hash, and what forgets that when it dies."""
_next_age = count().__next__


def _age(each: Any) -> int:
    """Return the hash of an object: when it was first asked for. By default it is the address."""
    known = _ages.get(id(each))
    return _remember(each, _next_age()) if known is None else known[0]


def _remember(each: Any, hashed: int) -> int:
    at = id(each)
    try:
        _ages[at] = hashed, weakref.ref(each, lambda _: _ages.pop(at, None))
    except TypeError:  # an object with `__slots__` may have no place for that
        return object.__hash__(each)
    return hashed


def hash_by_age() -> None:
    """Let no address order the sets of objects whose classes are new; objects that exist keep their hash."""
    objects = gc.get_objects()
    classes = dict.fromkeys(
        each
        for each in objects
        if issubclass(type(each), type)
        and not issubclass(each, type)
        and not str(each.__module__).startswith(OURS)  # they use no such sets
        and each.__hash__ is object.__hash__
    )
    for each in objects:
        if type(each) in classes:
            _remember(each, object.__hash__(each))
    for each in classes:
        with suppress(TypeError):  # it is written in C
            type.__setattr__(each, "__hash__", _age)
    gc.freeze()  # the next call looks at what is new


# Refusals ---------------------------------------------------------------------------------------

_ONE_PROCESS = "this world has one process on each node: give the other one a name in `servers`"
_ALONE = "call it outside of this test, or hand in what it returns"
_REFUSED = {
    # The audit event (docs.python.org, "Audit events table"), what it is, and the way out.
    **dict.fromkeys(("subprocess.Popen", "os.posix_spawn", "os.spawn", "os.system"), _ONE_PROCESS),
    **dict.fromkeys(("os.fork", "os.forkpty", "os.exec"), _ONE_PROCESS),
    "os.kill": "use the faults `crash` and `stop` of a scenario",
    **dict.fromkeys(("socket.__new__", "socket.connect", "socket.bind", "socket.sendto"), _ALONE),
    **dict.fromkeys(("os.remove", "os.rename", "os.rmdir", "os.mkdir", "os.truncate"), _ALONE),
    **dict.fromkeys(("os.link", "os.symlink", "os.chmod", "sqlite3.connect"), _ALONE),
}
_SOCKETS_IN_C = (
    *("grpc._cython.cygrpc", "MySQLdb._mysql", "confluent_kafka.cimpl", "pycurl"),
    *("psycopg2._psycopg", "psycopg_c.pq", "psycopg_binary.pq", "psycopg.pq._pq_ctypes"),
)
_FILES = "services have no simulated files yet: log to stderr, keep state in a server or in memory"
_MACHINE = ("/proc/", "/sys/", "/dev/", "/etc/machine-id/", "/etc/hostname/")
_WRITING = os.O_WRONLY | os.O_RDWR | os.O_APPEND | os.O_CREAT | os.O_TRUNC


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    """Refuse what no patch can answer, whichever way it was called."""
    if current is None or (arguments and "__pycache__" in str(arguments[0])):
        return
    if event == "import" and arguments[0] in _SOCKETS_IN_C:
        told = f"{arguments[0]} is not simulated, since its sockets are in C (called at {caller()})"
        raise ImportError(f"{told}; let this test do without it")
    if event in ("open", "os.listdir", "os.scandir"):
        path, flags = arguments[0], arguments[-1]
        if path == os.devnull or isinstance(path, int):
            return
        if event == "open" and isinstance(flags, int) and flags & _WRITING:
            refuse(f"writing {path}", _FILES)
        if f"{path}/".startswith(_MACHINE):
            if isinstance(current, Importing):  # psutil and others look, and do without
                raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), path)
            refuse(f"reading {path}", _ALONE)
    elif event in _REFUSED:
        refuse(event, _REFUSED[event])


def _refuse_calls() -> None:
    plain = "give the service an address without TLS in this test, such as redis:// or http://"
    for name in ("wrap_socket", "wrap_bio"):
        answer(ssl.SSLContext, name, lambda *_, **__: refuse("TLS", plain))
    for name in ("alarm", "setitimer", "pause", "sigwait", "sigtimedwait"):
        told = f"signal.{name}", "use threading.Timer or asyncio.sleep"
        answer(signal, name, lambda *_, told=told: refuse(*told))


def install() -> None:
    """Answer and refuse from now on."""
    _answer_times()
    _answer_dates()
    _answer_chance()
    _answer_identity()
    _refuse_calls()
    sys.addaudithook(_audit)
