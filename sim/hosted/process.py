"""A user's program as a process of the simulation: its life, whether it leads, and what it writes."""

from __future__ import annotations

import asyncio
import datetime
import inspect
import signal
import sys
import threading
import traceback
from collections.abc import Awaitable, Callable
from importlib import import_module
from types import ModuleType
from typing import TYPE_CHECKING, Any

from protocols.api import SECOND, Handler, Stop
from sim.errors import UserError
from sim.hosted import stdlib_patches
from sim.hosted.scheduler import Program
from sim.hosted.sockets import Names, Wire
from sim.workloads.registry import RESOURCE
from sim.workloads.resource import Effect

if TYPE_CHECKING:
    from sim.engine.node import NodeHost

Main = Callable[..., Awaitable[Any] | None]
RESTART_NS = SECOND
"""A program that ends is started again after this time, as by systemd or Kubernetes."""


class Modules:
    """The user's own modules, imported anew for each program: their globals are its memory and end with it.

    `isolate` names installed packages that keep state in globals, too.
    """

    def __init__(self, isolate: tuple[str, ...]) -> None:
        self._isolate = isolate
        self._mine: dict[str, ModuleType] = {}
        self._count = 0

    def is_mine(self, name: str, module: ModuleType | None) -> bool:
        """Return whether each program has its own copy of that module."""
        top = name.partition(".")[0]
        file = getattr(module, "__file__", None)
        if top in self._isolate:
            return True
        return (
            file is not None
            and top not in stdlib_patches.OURS
            and not file.startswith(stdlib_patches.INSTALLED)
        )

    def enter(self) -> None:
        """Let imports find this program's copies."""
        sys.modules.update(self._mine)
        self._count = len(sys.modules)

    def leave(self) -> None:
        """Take them away again."""
        if len(sys.modules) != self._count:
            self._mine = {name: each for name, each in sys.modules.items() if self.is_mine(name, each)}
        for name in self._mine:
            del sys.modules[name]


class Service:
    """One process: implements `protocols.api.Process`, and `Predicate`."""

    leaderships = 0
    """How many began in this run: their terms, where the service has no token of its own."""
    kept: list[Service] = []  # noqa: RUF012  a killed program runs no `finally`, and closes nothing
    fenced = False
    """Whether the store of this run refuses old leaders, by their tokens."""
    first_error = ""
    """How the first program ended that did so by an exception."""

    def __init__(
        self,
        host: NodeHost,
        names: Names,
        main: Main,
        arguments: dict[str, Any],
        writes: tuple[str, ...],
        isolate: tuple[str, ...],
    ) -> None:
        Service.kept.append(self)
        self.host, self.main, self.arguments, self.writes = host, main, arguments, writes
        self._node = host._node
        self.program = program = Program(host, names.number(host.id), self._node.incarnation)
        program.wire = wire = Wire(host, program, names)
        program.service = self
        modules = Modules(isolate)
        program.enter, program.leave = modules.enter, self._after_turn(modules.leave)
        self.handlers: dict[type, Handler] = {**wire.handlers, Stop: self._on_stop}
        self.believes: Callable[[], Any] = lambda: None
        self.term: int | None = None
        self._last = self._written = 0
        self._expiry = host.timer("leads until", program.turn)
        stores = [node for name in writes if ":" not in name for node in names.find(name, host.id)]
        if stores:
            wire.said = lambda node: self.write() if node in stores else None

    # Life ---------------------------------------------------------------------------------------

    def start(self) -> None:
        """Begin with the main thread."""
        thread = threading.Thread(name="MainThread")
        self.program.turn(lambda: self.program.start(thread, self._run))

    def _run(self) -> None:
        why = "ended"
        try:
            main = getattr(import_module(self.main.__module__), self.main.__qualname__)
            stdlib_patches.hash_by_age()
            for each in self.writes:
                if ":" in each:
                    _tell_of_calls(each, self.write)
            if inspect.iscoroutinefunction(main):
                asyncio.run(main(**self.arguments))
            else:
                main(**self.arguments)
        except SystemExit as left:
            why = f"exited with {left.code}"
        except BaseException as error:
            why = f"ended by {type(error).__name__}: {error}"[:200]
            Service.first_error = Service.first_error or traceback.format_exc()
            raise
        finally:
            self.exit(why)

    def exit(self, why: str) -> None:
        """End the process; it is started again soon."""
        node, kernel = self._node, self._node.kernel
        if not self.program.over:
            node.crash_after_step(why)
            kernel.call_at(node.now + RESTART_NS, lambda _: node.start())
        self.program.end()

    def _on_stop(self, source: str, stop: Stop) -> None:
        """Do what the program does at SIGTERM; without a handler it just ends."""
        react = self.program.signals.get(signal.SIGTERM)
        if react is None:
            stop.done()
        else:
            self.program.turn(react)

    # Leading ------------------------------------------------------------------------------------

    def leads(self) -> int | None:
        """Ask the program whether it leads, as its own code would before it acts."""
        stdlib_patches.current, self.program.now = self.program, self.host.now()
        try:
            return self._ask()
        finally:
            stdlib_patches.current = None

    def _ask(self) -> int | None:
        """Return the term under which it leads just now; None: it does not."""
        try:
            said = self.believes()
        except Exception as error:
            raise UserError(f"what `leading` was given ended by {type(error).__name__}: {error}") from error
        if not said:
            return None
        until_ns = None if said is True else self._until(said)
        if until_ns is not None and until_ns <= 0:
            return None
        if until_ns is not None:
            self._expiry.set(until_ns)
        if type(said) is int:
            return said
        if Service.fenced:
            told = "a store can refuse old leaders only if `leading` returns their fencing tokens, as ints"
            raise UserError(f"workload.fenced: {told}; this service has none")
        return self.term or Service.leaderships + 1

    def _until(self, said: Any) -> int | None:
        """Return for how long it leads from now, if it says until when."""
        if isinstance(said, datetime.datetime):
            said = said.replace(tzinfo=said.tzinfo or datetime.UTC).timestamp()
        if type(said) is not float:
            return None
        at_ns, program = round(said * SECOND), self.program
        # A wall clock is at some 1.7e9 seconds, a monotonic one begins at a day.
        return at_ns - (program.wall() if said > 1e9 else program.monotonic())

    def _after_turn(self, leave: Callable[[], None]) -> Callable[[], None]:
        def look() -> None:
            leave()
            if not self.program.over and not stdlib_patches.refusals:
                self._look()

        return look

    def _look(self) -> None:
        """Say so if the program has begun to think that it leads, or has ceased to: turns change that."""
        term = self._ask()
        if term == self.term:
            return
        if self.term is not None:
            self.host.follow("gave up")
        self.term = term
        if term is not None:
            Service.leaderships = max(Service.leaderships, term)
            self._last = term
            self.host.lead(term)

    # Writing ------------------------------------------------------------------------------------

    def write(self) -> None:
        """The program writes to the world outside, as the leader that it was last."""
        self._look()
        self._written += 1
        self.host.send(RESOURCE, Effect(self._last, self._written, (stdlib_patches.caller(),)))


def _tell_of_calls(path: str, write: Callable[[], None]) -> None:
    """Let each call of `module:function` or `module:Class.method` count as a write of this program."""
    module, _, name = path.partition(":")
    owner: Any = import_module(module)
    *outer, last = name.split(".")
    for each in outer:
        owner = getattr(owner, each)
    real = getattr(owner, last)

    def called(*args: Any, **named: Any) -> Any:
        write()
        return real(*args, **named)

    setattr(owner, last, called)
