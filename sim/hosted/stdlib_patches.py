"""Patches that make the standard library deterministic: clocks, randomness and host identity.

They are installed once, in the fork server. Each patched function delegates to `current`, the program whose
turn it is. When `current` is None the simulator itself is running, and the real function is called.

Calls that cannot be simulated are refused with their file and line. A service may catch the exception, so
refusals are also recorded in `refusals`, which aborts the run: its result would not be trustworthy.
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
from random import Random as _Random
from typing import Any, NoReturn

from protocols.api import SECOND, NodeId
from sim.errors import NotSimulated

UPTIME_NS = 86_400 * SECOND
"""The initial reading of monotonic clocks. It is not 0, which programs often use to mean "never"."""
WALL_OFFSET_NS = 123_456_789
"""Keeps wall clocks off whole seconds, for which `str(datetime)` omits the fraction."""
CPUS = 4
OWN_PACKAGES = ("leadersim", "sim", "protocols", "analysis")


class ImportContext:
    """Stands in for a program while the service is first imported, before any node exists."""

    id: NodeId = "import"
    number = 0
    pid = 1

    def __init__(self) -> None:
        self.rng = _Random(0)

    def monotonic(self) -> int:
        """Return a fixed monotonic time, in nanoseconds."""
        return UPTIME_NS

    def wall(self) -> int:
        """Return a fixed wall time, in nanoseconds since the Unix epoch."""
        return 1_700_000_000 * SECOND + WALL_OFFSET_NS

    def sleep(self, seconds: float) -> None:
        """Refuse to sleep, because the simulation has not started."""
        refuse("time.sleep while modules are imported", "sleep in `main`")


current: Any = None
"""The `Program` whose turn it is, an `ImportContext`, or None while the simulator itself runs."""
refusals: list[str] = []


def refuse(what: str, instead: str) -> NoReturn:
    """Abort the run with a message that names the call, its source line, and what to do `instead`."""
    prefix = "" if current is None else f"{current.id}: "
    refusals.append(f"{prefix}{what} is not simulated (called at {caller()}); {instead}")
    raise NotSimulated(refusals[-1])


_STANDARD = tuple(sysconfig.get_path(name) for name in ("stdlib", "platstdlib"))
_PACKAGES = tuple(sysconfig.get_path(name) for name in ("purelib", "platlib"))
INSTALLED = _STANDARD + _PACKAGES
_HERE = os.path.dirname(__file__) + os.sep


def caller() -> str:
    """Describe the innermost frame outside the standard library and this package.

    If that frame is in an installed library, the user's frame that called the library is appended.
    """
    frame: Any = sys._getframe(1)
    locations: list[str] = []
    while frame is not None:
        file = frame.f_code.co_filename
        is_library = file.startswith(_PACKAGES) and not file.startswith(_HERE)  # leadersim may be there too
        if is_library > bool(locations) or not (is_library or file.startswith((_HERE, "<", *_STANDARD))):
            file = file.removeprefix(os.getcwd() + os.sep).rpartition("site-packages/")[2]
            locations.append(f"{file}:{frame.f_lineno} in {frame.f_code.co_name}")
        frame = frame.f_back if is_library or not locations else None
    return ", for ".join(locations)


class ServiceOutput(io.TextIOBase):
    """Replaces stdout and stderr. Only a full trace shows the output, prefixed with time and node."""

    shown = False
    _partial_line = ""

    def write(self, text: str) -> int:
        """Buffer `text`, and print each completed line if output is shown."""
        *lines, self._partial_line = (self._partial_line + text).split("\n")
        if self.shown and current is not None and sys.__stderr__ is not None:
            when = f"{(current.monotonic() - UPTIME_NS) / SECOND:9.3f} s  {current.id}  "
            sys.__stderr__.writelines(f"{when}{line}\n" for line in lines)
        return len(text)


# Patches ----------------------------------------------------------------------------------------

_replaced: dict[int, tuple[Any, Any]] = {}
"""The original and its replacement, by the `id` of the original."""


def replace_attribute(module: Any, name: str, new: Any) -> None:
    """Set `module.name` to `new`, and record the change for `patch_imported_names`."""
    old = getattr(module, name)
    _replaced[id(old)] = old, new
    setattr(module, name, new)


def patch(module: Any, names: str, simulated: Callable[..., Any]) -> None:
    """Make the functions `names` (separated by spaces) call `simulated` while a service runs."""
    for name in names.split():
        replace_attribute(module, name, _dispatcher(getattr(module, name), simulated))


def _dispatcher(real: Callable[..., Any], simulated: Callable[..., Any]) -> Callable[..., Any]:
    def dispatch(*args: Any, **kwargs: Any) -> Any:
        return real(*args, **kwargs) if current is None else simulated(*args, **kwargs)

    dispatch.__name__ = dispatch.__qualname__ = getattr(real, "__name__", "dispatch")
    dispatch.__module__ = getattr(real, "__module__", "") or ""
    return dispatch


def patch_imported_names(excluded: tuple[str, ...]) -> None:
    """Update names bound before patching, as by `from time import monotonic`, except in `excluded`."""
    for module in [loaded for name, loaded in sys.modules.items() if not name.startswith(excluded)]:
        for key, value in list(getattr(module, "__dict__", {}).items()):
            replacement = _replaced.get(id(value))
            if replacement is not None and replacement[0] is value:
                setattr(module, key, replacement[1])


def _clock(clock: int) -> int:
    return int(current.wall() if clock == time.CLOCK_REALTIME else current.monotonic())


def _patch_time() -> None:
    patch(time, "monotonic_ns perf_counter_ns process_time_ns thread_time_ns", lambda: current.monotonic())
    patch(time, "monotonic perf_counter process_time thread_time", lambda: current.monotonic() / SECOND)
    patch(time, "time_ns", lambda: current.wall())
    patch(time, "time", lambda: current.wall() / SECOND)
    patch(time, "clock_gettime_ns", _clock)
    patch(time, "clock_gettime", lambda clock: _clock(clock) / SECOND)
    for name in ("localtime", "gmtime", "ctime"):
        real = getattr(time, name)
        patch(time, name, lambda at=None, real=real: real(current.wall() / SECOND if at is None else at))
    strftime, asctime, localtime = time.strftime, time.asctime, time.localtime
    patch(time, "strftime", lambda form, at=None: strftime(form, at or localtime()))
    patch(time, "asctime", lambda at=None: asctime(at or localtime()))
    patch(time, "sleep", lambda seconds: current.sleep(seconds))
    patch(os, "times", lambda: os.times_result((0.0, 0.0, 0.0, 0.0, current.monotonic() / SECOND)))


class _StandIn(type):
    """Metaclass for a replacement class: `isinstance` and `issubclass` treat it as its base class."""

    def __instancecheck__(cls, obj: object) -> bool:
        return isinstance(obj, cls.__bases__[0])

    def __subclasscheck__(cls, subclass: type) -> bool:
        return issubclass(subclass, cls.__bases__[0])

    def __get_pydantic_core_schema__(cls, source: Any, handler: Any) -> Any:
        return handler.generate_schema(cls.__bases__[0])


class Datetime(_datetime, metaclass=_StandIn):
    """Replaces `datetime.datetime`, whose `now` is written in C and reads the real clock."""

    def __new__(cls, *args: Any, **kwargs: Any) -> Any:
        """Create a real `datetime`, unless a subclass is being instantiated."""
        return _datetime.__new__(_datetime if cls is Datetime else cls, *args, **kwargs)

    @classmethod
    def now(cls, tz: Any = None) -> Any:
        """Return the node's wall clock."""
        microseconds = time.time_ns() // 1000
        utc = _datetime(1970, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(microseconds=microseconds)
        return utc.replace(tzinfo=None) if tz is None else utc.astimezone(tz)

    @classmethod
    def utcnow(cls) -> Any:
        """Return the node's wall clock. Every node is in UTC."""
        return cls.now()

    @classmethod
    def today(cls) -> Any:
        """Return the node's wall clock."""
        return cls.now()


class Date(_date, metaclass=_StandIn):
    """Replaces `datetime.date`, whose `today` is written in C."""

    def __new__(cls, *args: Any, **kwargs: Any) -> Any:
        """Create a real `date`, unless a subclass is being instantiated."""
        return _date.__new__(_date if cls is Date else cls, *args, **kwargs)

    @classmethod
    def today(cls) -> Any:
        """Return the day on the node's wall clock."""
        return Datetime.now().date()


def _patch_datetime() -> None:
    for name, real, stand_in in (("datetime", _datetime, Datetime), ("date", _date, Date)):
        stand_in.__module__, stand_in.__qualname__ = "datetime", name  # pickle looks it up there
        copyreg.pickle(real, lambda value, stand_in=stand_in: (stand_in, value.__reduce_ex__(2)[1]))  # type: ignore[misc]
        replace_attribute(datetime, name, stand_in)


class Random(_Random):
    """Replaces `random.Random`, which seeds itself from the operating system in C."""

    def __init__(self, seed: Any = None) -> None:
        if seed is None and current is not None:
            seed = current.rng.getrandbits(64)
        super().__init__(seed)


def _patch_random() -> None:
    patch(os, "urandom", lambda count: current.rng.randbytes(count))
    patch(os, "getrandom", lambda count, flags=0: current.rng.randbytes(count))
    patch(ssl, "RAND_bytes", lambda count: current.rng.randbytes(count))
    replace_attribute(random, "_urandom", os.urandom)  # secrets, SystemRandom
    patch(uuid, "uuid1", lambda *_: uuid.UUID(bytes=current.rng.randbytes(16), version=1))
    patch(uuid, "getnode", lambda: 0x0200_0000_0000 + current.number)
    functions = (name for name in vars(_Random) if hasattr(random, name) and name[0] != "_")
    for name in (*functions, "random", "getrandbits"):
        patch(random, name, lambda *a, _name=name, **k: getattr(current.rng, _name)(*a, **k))
    replace_attribute(random, "Random", Random)


def _patch_identity() -> None:
    patch(socket, "gethostname getfqdn", lambda *_: current.id)
    patch(platform, "node", lambda: current.id)
    patch(os, "getpid", lambda: current.pid)
    patch(os, "getppid", lambda: 1)
    patch(resource, "getrusage", lambda prefix: resource.struct_rusage((0.0,) * 16))
    patch(os, "uname", lambda: os.uname_result(("Linux", current.id, "6.1.0", "#1", "x86_64")))
    patch(os, "cpu_count", lambda: CPUS)
    patch(os, "sched_getaffinity", lambda pid: set(range(CPUS)))
    patch(os, "getloadavg", lambda: (0.0, 0.0, 0.0))


_hashes: dict[int, tuple[int, Any]] = {}
"""The hash of each object, by its `id`, and a weak reference that removes the entry when it dies."""
_next_hash = count().__next__


def _stable_hash(obj: Any) -> int:
    """Return a hash that numbers objects in the order of first use, instead of depending on their address."""
    known = _hashes.get(id(obj))
    return _remember(obj, _next_hash()) if known is None else known[0]


def _remember(obj: Any, hashed: int) -> int:
    address = id(obj)
    try:
        _hashes[address] = hashed, weakref.ref(obj, lambda _: _hashes.pop(address, None))
    except TypeError:  # objects with `__slots__` may not support weak references
        return object.__hash__(obj)
    return hashed


def install_stable_hashes() -> None:
    """Give newly defined classes `_stable_hash`, so that memory addresses do not order sets of objects.

    Existing instances keep their hash, because they may already be in a set or a dict.
    """
    objects = gc.get_objects()
    classes = dict.fromkeys(
        obj
        for obj in objects
        if issubclass(type(obj), type)
        and not issubclass(obj, type)
        and not str(obj.__module__).startswith(OWN_PACKAGES)  # the simulator has no such sets
        and obj.__hash__ is object.__hash__
        and not vars(obj).get("_is_protocol")  # `isinstance` would then require a hash
    )
    for obj in objects:
        if type(obj) in classes:
            _remember(obj, object.__hash__(obj))
    for obj in classes:
        with suppress(TypeError):  # classes written in C are immutable
            type.__setattr__(obj, "__hash__", _stable_hash)
    gc.freeze()  # so that the next call sees only new objects


# Refusals ---------------------------------------------------------------------------------------

_ONE_PROCESS = "each node runs one process: add the other program to `servers`"
_STUB_IT = "call it outside the simulation, or pass its result in"
_REFUSED = {
    # The advice for each refused audit event (docs.python.org, "Audit events table").
    **dict.fromkeys(("subprocess.Popen", "os.posix_spawn", "os.spawn", "os.system"), _ONE_PROCESS),
    **dict.fromkeys(("os.fork", "os.forkpty", "os.exec"), _ONE_PROCESS),
    "os.kill": "use the faults `crash` and `stop` of a scenario",
    **dict.fromkeys(("socket.__new__", "socket.connect", "socket.bind", "socket.sendto"), _STUB_IT),
    **dict.fromkeys(("os.remove", "os.rename", "os.rmdir", "os.mkdir", "os.truncate"), _STUB_IT),
    **dict.fromkeys(("os.link", "os.symlink", "os.chmod", "sqlite3.connect"), _STUB_IT),
}
_SOCKETS_IN_C = (
    *("grpc._cython.cygrpc", "MySQLdb._mysql", "confluent_kafka.cimpl", "pycurl"),
    *("psycopg2._psycopg", "psycopg_c.pq", "psycopg_binary.pq", "psycopg.pq._pq_ctypes"),
)
_FILES = "services have no simulated files yet: log to stderr, keep state in a server or in memory"
_HOST_PATHS = ("/proc/", "/sys/", "/dev/", "/etc/machine-id/", "/etc/hostname/")
_WRITING = os.O_WRONLY | os.O_RDWR | os.O_APPEND | os.O_CREAT | os.O_TRUNC


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    """Audit hook that refuses file writes, subprocesses and real sockets, however they are reached."""
    if current is None or (arguments and "__pycache__" in str(arguments[0])):
        return
    if event == "import" and arguments[0] in _SOCKETS_IN_C:
        reason = f"{arguments[0]} is not simulated, since its sockets are in C (called at {caller()})"
        raise ImportError(f"{reason}; use a pure-Python client or a stub in this test")
    if event in ("open", "os.listdir", "os.scandir"):
        path, flags = arguments[0], arguments[-1]
        if path == os.devnull or isinstance(path, int):
            return
        if event == "open" and isinstance(flags, int) and flags & _WRITING:
            refuse(f"writing {path}", _FILES)
        if f"{path}/".startswith(_HOST_PATHS):
            if isinstance(
                current, ImportContext
            ):  # psutil and others probe these paths and cope without them
                raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), path)
            refuse(f"reading {path}", _STUB_IT)
    elif event in _REFUSED:
        refuse(event, _REFUSED[event])


def _refuse_calls() -> None:
    advice = "give the service an address without TLS in this test, such as redis:// or http://"
    for name in ("wrap_socket", "wrap_bio"):
        patch(ssl.SSLContext, name, lambda *_, **__: refuse("TLS", advice))
    for name in ("alarm", "setitimer", "pause", "sigwait", "sigtimedwait"):
        reason = f"signal.{name}", "use threading.Timer or asyncio.sleep"
        patch(signal, name, lambda *_, reason=reason: refuse(*reason))


def install() -> None:
    """Install the patches and the audit hook. This cannot be undone."""
    _patch_time()
    _patch_datetime()
    _patch_random()
    _patch_identity()
    _refuse_calls()
    sys.addaudithook(_audit)
