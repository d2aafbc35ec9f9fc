"""A process in which nothing differs between runs, and that does nothing but run services.

`call` hands a run to it, from whatever process: the command line, a notebook, a worker of a campaign.
It has a fixed hash seed, since that orders sets. It imports the service once, and forks for each run: so no
run finds what another one left in the modules.
"""

from __future__ import annotations

import atexit
import ctypes
import gc
import os
import select
import signal
import subprocess
import sys
import time  # noqa: TID251  how much work runs were, and nothing in them
import traceback
from collections.abc import Callable
from functools import partial
from importlib import import_module
from importlib.machinery import SourceFileLoader
from multiprocessing.connection import Connection, Pipe
from pathlib import Path
from threading import Lock
from typing import TYPE_CHECKING, Any, NoReturn

from protocols import registry
from protocols.api import ProtocolSpec
from sim.engine import run_limits
from sim.errors import BusyLoop, SimulatorError, UserError

if TYPE_CHECKING:
    from sim.scenario import Scenario

FIXED_ADDRESSES = 0x0040000
"""ADDR_NO_RANDOMIZE of personality(2), for sets of functions. Some containers forbid it."""
inside = False
"""Whether this is such a process."""
FIXED = {"PYTHONHASHSEED": "0", "TZ": "UTC"}
NEEDED = ("PATH", "HOME", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "PYTHONHOME", "PYTHONDONTWRITEBYTECODE")
"""What the interpreter itself may need. The rest comes late: coverage begins by its environment."""
MOST = 4
"""Services that are kept ready at once."""
GONE = 3
"""How a run ends when nobody waits for it any more."""
BEGINNING, WEIGHT = 3000, 4
"""In events of built-in protocols: what the start of a run costs, and what one of its events does."""
STILL_S = 10
"""CPU seconds without progress of simulated time after which a program is taken to hang."""


# In the process that asks ---------------------------------------------------------------------------


class Pinned:
    """A process that is ready to run one service."""

    def __init__(self, module: str) -> None:
        self._lock = Lock()
        self._channel, theirs = Pipe()
        root = Path(__file__).parents[__name__.count(".")]
        personality = getattr(ctypes.CDLL(None), "personality", lambda persona: 0)
        self._process = subprocess.Popen(
            [
                sys.executable,
                "-P",  # import nothing from the working directory
                "-c",
                f"import sys; sys.path.insert(0, {str(root)!r}); from {__name__} import serve; serve()",
            ],
            stdin=theirs.fileno(),
            env={name: os.environ[name] for name in NEEDED if name in os.environ} | FIXED,
            preexec_fn=lambda: personality(FIXED_ADDRESSES),
        )
        theirs.close()
        atexit.register(self.close)
        self._channel.send((module, sys.path, dict(os.environ)))
        kind, told = self._channel.recv()
        if kind == "refused":
            self.close()
            raise UserError(told)

    def run(self, request: partial[Any]) -> Any:
        """Return what became of one run, and count its work."""
        with self._lock:
            self._channel.send(request)
            try:
                kind, answer, *work = self._channel.recv()
            except EOFError:
                raise SimulatorError("the process that runs services has died; see what it printed") from None
            except BaseException:
                self.close()  # interrupted: what it still says belongs to nobody
                raise
        run_limits.add(*work)
        if kind == "refused":
            raise UserError(answer)
        if kind == "looped":
            raise BusyLoop(answer)
        if kind == "failed":
            raise SimulatorError(answer)
        return answer

    def close(self) -> None:
        """End it, with the run under way."""
        self._channel.close()
        self._process.kill()
        self._process.wait()


_ready: dict[tuple[int, str], Pinned] = {}
_choosing = Lock()


def call(function: Callable[..., Any], scenario: Scenario, /, *arguments: Any, **named: Any) -> Any:
    """Call a function of `sim.run` that runs a scenario with a service, in a process of its own."""
    module = scenario.protocol.name.partition(":")[0]
    with _choosing:
        key = os.getpid(), module
        if key not in _ready or _ready[key]._process.poll() is not None:
            _ready[key] = Pinned(module)
        pinned = _ready[key] = _ready.pop(key)
        while len(_ready) > MOST:
            _ready.pop(next(iter(_ready))).close()
    return pinned.run(partial(function, scenario, *arguments, **named))


# In the process itself ------------------------------------------------------------------------------


def serve() -> None:
    """Import a service, and fork for each run that is asked for."""
    global inside
    inside = True
    channel = Connection(os.dup(0))
    try:
        module = _import(channel)
    except Exception as error:
        refused = str(error) if "not simulated" in str(error) else f"{type(error).__name__}: {error}"
        channel.send(("refused", refused))
        return
    _set_aside(module)
    channel.send(("ready", ""))
    gc.collect()
    gc.freeze()
    status = 0
    while status != GONE and select.select([channel], [], []):  # this process stays as it is: the fork reads
        child = os.fork()
        if not child:
            _run_once(channel)
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        if status not in (0, GONE):
            channel.send(("failed", f"a run ended with status {status}", 0, 0))


def _import(channel: Connection) -> str:
    """Import the engine, then the service; return its module."""
    import psutil  # noqa: F401  for the memory limit; each fork would import it again

    import sim.hosted.process
    import sim.run
    import sim.workloads.external_store  # noqa: F401
    from sim.hosted import sockets, stdlib_patches, threads

    for part in (stdlib_patches, threads, sockets):
        part.install()
    stdlib_patches.sweep((*stdlib_patches.OURS, "importlib", "_frozen_importlib", "subprocess"))
    sys.stdout = sys.stderr = stdlib_patches.Prints()
    module, sys.path[:], environment = channel.recv()
    os.environ.update(environment | FIXED)
    stdlib_patches.current = stdlib_patches.Importing()
    try:
        import_module(module)
    finally:
        stdlib_patches.current = None
    stdlib_patches.hash_by_age()
    return str(module)


def _set_aside(module: str) -> None:
    """Remove the user's modules: each program imports them anew, from code that is ready."""
    from sim.hosted.process import Modules

    modules, codes = Modules(()), {}
    for name, each in vars(sys.modules[module]).items():
        if isinstance(each, ProtocolSpec):  # nobody must import it again to find this
            registry.register(each, f"{module}:{name}")
    for name, each in list(sys.modules.items()):
        if name != "__main__" and modules.is_mine(name, each):
            loader = getattr(each, "__loader__", None)
            if isinstance(loader, SourceFileLoader):
                codes[loader.path] = loader.get_code(name)
            del sys.modules[name]
    read = SourceFileLoader.get_code
    ready = lambda self, name: codes.get(self.path) or read(self, name)  # noqa: E731
    setattr(SourceFileLoader, "get_code", ready)  # noqa: B010


def _run_once(channel: Connection) -> NoReturn:
    """Do one run, answer, and end: nothing that a service registered is called."""
    code = 1
    try:
        outcome = _outcome(channel.recv())
        channel.send((*outcome, BEGINNING + WEIGHT * run_limits.events(), time.process_time()))
        code = 0
    except (BrokenPipeError, EOFError):
        code = GONE
    except BaseException:
        traceback.print_exc(file=sys.__stderr__)
    finally:
        os._exit(code)


def _outcome(request: partial[Any]) -> tuple[str, Any]:
    from sim.hosted import stdlib_patches
    from sim.hosted.process import Service
    from sim.run import simulate

    sys.dont_write_bytecode = True
    scenario = request.args[0]
    stdlib_patches.Prints.shown = "full" in request.args  # the level of the trace
    Service.fenced = getattr(getattr(scenario.workload, "parameters", None), "fenced", False)
    _watch_for_standstill()
    gc.disable()  # a killed program must not run its `finally` blocks in the turn of another one
    try:
        answer = request()
    except UserError as error:
        return "refused", str(error)
    except BusyLoop as error:
        return "looped", str(error)
    except Exception:
        return (
            ("refused", stdlib_patches.refusals[0])
            if stdlib_patches.refusals
            else ("failed", traceback.format_exc())
        )
    finally:
        stdlib_patches.current = None  # a refusal may have left it; the clock is the real one again
    if request.func is simulate and Service.first_error and not Service.leaderships:
        told = f"nobody ever led; the first program ended so:\n{Service.first_error}"
        return "refused", f"{scenario.protocol.name}: {told}"
    return "done", answer


def _watch_for_standstill() -> None:
    """Refuse a program that computes for ever while simulated time stands still."""
    from sim.hosted import stdlib_patches

    seen: list[Any] = [None]

    def look(*_: Any) -> None:
        program = stdlib_patches.current
        now = program and (program.id, program.monotonic())
        if now and now == seen[0]:
            stdlib_patches.refuse("waiting without sleeping", "time passes only while a program waits")
        seen[0] = now

    signal.signal(signal.SIGVTALRM, look)
    signal.setitimer(signal.ITIMER_VIRTUAL, STILL_S, STILL_S)
