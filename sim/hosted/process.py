"""Adapts a user's program to a simulated process: its lifecycle, its leadership and its writes."""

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
from sim.hosted.sockets import Addresses, NetworkStack
from sim.workloads.registry import RESOURCE
from sim.workloads.resource import Effect

if TYPE_CHECKING:
    from sim.engine.node import NodeHost

Main = Callable[..., Awaitable[Any] | None]
RESTART_NS = SECOND
"""The delay before a program that exited is restarted, as systemd or Kubernetes would do."""


class IsolatedModules:
    """One program's private copies of the user's modules, so that their globals die with the process.

    `isolate` names installed packages that are treated in the same way.
    """

    def __init__(self, isolate: tuple[str, ...]) -> None:
        self._isolate = isolate
        self._modules: dict[str, ModuleType] = {}
        self._count = 0

    def is_isolated(self, name: str, module: ModuleType | None) -> bool:
        """Return whether each program has its own copy of the module."""
        top = name.partition(".")[0]
        file = getattr(module, "__file__", None)
        if top in self._isolate:
            return True
        return (
            file is not None
            and top not in stdlib_patches.OWN_PACKAGES
            and not file.startswith(stdlib_patches.INSTALLED)
        )

    def enter(self) -> None:
        """Put this program's copies into `sys.modules`."""
        sys.modules.update(self._modules)
        self._count = len(sys.modules)

    def leave(self) -> None:
        """Remove this program's copies from `sys.modules`, including any that it has just imported."""
        if len(sys.modules) != self._count:
            self._modules = {
                name: module for name, module in sys.modules.items() if self.is_isolated(name, module)
            }
        for name in self._modules:
            del sys.modules[name]


class Service:
    """One process of a hosted service. Implements `protocols.api.Process` and `SupportsLeads`."""

    leaderships = 0
    """The highest term of this run. It numbers the leaderships of a service without fencing tokens."""
    instances: list[Service] = []  # noqa: RUF012  keeps finalizers of killed programs from running
    fenced = False
    """Whether the external store of this run checks fencing tokens."""
    first_error = ""
    """The traceback of the first exception that ended a program in this run."""

    def __init__(
        self,
        host: NodeHost,
        names: Addresses,
        main: Main,
        arguments: dict[str, Any],
        writes: tuple[str, ...],
        isolate: tuple[str, ...],
    ) -> None:
        Service.instances.append(self)
        self.host, self.main, self.arguments, self.writes = host, main, arguments, writes
        self._node = host._node
        self.program = program = Program(host, names.number(host.id), self._node.incarnation)
        program.stack = stack = NetworkStack(host, program, names)
        program.service = self
        modules = IsolatedModules(isolate)
        program.enter, program.leave = modules.enter, self._after_turn(modules.leave)
        self.handlers: dict[type, Handler] = {**stack.handlers, Stop: self._on_stop}
        self.is_leader: Callable[[], Any] = lambda: None
        self.term: int | None = None
        self._last_term = self._write_count = 0
        self._expiry = host.timer("leads until", program.turn)
        stores = [node for name in writes if ":" not in name for node in names.find(name, host.id)]
        if stores:
            stack.on_send = lambda node: self.write() if node in stores else None

    # Lifecycle ----------------------------------------------------------------------------------

    def start(self) -> None:
        """Start the main thread."""
        thread = threading.Thread(name="MainThread")
        self.program.turn(lambda: self.program.start(thread, self._run))

    def _run(self) -> None:
        reason = "ended"
        try:
            main = getattr(import_module(self.main.__module__), self.main.__qualname__)
            stdlib_patches.install_stable_hashes()
            for target in self.writes:
                if ":" in target:
                    _count_calls_as_writes(target, self.write)
            if inspect.iscoroutinefunction(main):
                asyncio.run(main(**self.arguments))
            else:
                main(**self.arguments)
        except SystemExit as exit_request:
            reason = f"exited with {exit_request.code}"
        except BaseException as error:
            reason = f"ended by {type(error).__name__}: {error}"[:200]
            Service.first_error = Service.first_error or traceback.format_exc()
            raise
        finally:
            self.exit(reason)

    def exit(self, reason: str) -> None:
        """End the process and schedule its restart."""
        node, kernel = self._node, self._node.kernel
        if not self.program.exited:
            node.crash_after_step(reason)
            kernel.call_at(node.now + RESTART_NS, lambda _: node.start())
        self.program.end()

    def _on_stop(self, source: str, stop: Stop) -> None:
        """Deliver SIGTERM: run the program's handler, or stop at once if it has none."""
        handler = self.program.signals.get(signal.SIGTERM)
        if handler is None:
            stop.done()
        else:
            self.program.turn(handler)

    # Leadership ---------------------------------------------------------------------------------

    def leads(self) -> int | None:
        """Return the term that the program leads now, or None, as its own code would check before acting."""
        stdlib_patches.current, self.program.now = self.program, self.host.now()
        try:
            return self._current_term()
        finally:
            stdlib_patches.current = None

    def _current_term(self) -> int | None:
        """Call `is_leader`, and return the term that the program leads, or None."""
        try:
            value = self.is_leader()
        except Exception as error:
            raise UserError(
                f"the function passed to `leading` raised {type(error).__name__}: {error}"
            ) from error
        if not value:
            return None
        remaining_ns = None if value is True else self._remaining_ns(value)
        if remaining_ns is not None and remaining_ns <= 0:
            return None
        if remaining_ns is not None:
            self._expiry.set(remaining_ns)
        if type(value) is int:
            return value
        if Service.fenced:
            reason = "the function passed to `leading` must return fencing tokens (ints)"
            raise UserError(f"workload.fenced: {reason}; this service has none")
        return self.term or Service.leaderships + 1

    def _remaining_ns(self, value: Any) -> int | None:
        """Return the time until `value` if it is a deadline, and None otherwise."""
        if isinstance(value, datetime.datetime):
            value = value.replace(tzinfo=value.tzinfo or datetime.UTC).timestamp()
        if type(value) is not float:
            return None
        at_ns, program = round(value * SECOND), self.program
        # Wall clocks read about 1.7e9 seconds, whereas monotonic clocks start at one day.
        return at_ns - (program.wall() if value > 1e9 else program.monotonic())

    def _after_turn(self, leave: Callable[[], None]) -> Callable[[], None]:
        def after_turn() -> None:
            leave()
            if not self.program.exited and not stdlib_patches.refusals:
                self._update_leadership()

        return after_turn

    def _update_leadership(self) -> None:
        """Report to the host if the program has gained or lost the leadership."""
        term = self._current_term()
        if term == self.term:
            return
        if self.term is not None:
            self.host.follow("gave up")
        self.term = term
        if term is not None:
            Service.leaderships = max(Service.leaderships, term)
            self._last_term = term
            self.host.lead(term)

    # Writes -------------------------------------------------------------------------------------

    def write(self) -> None:
        """Send a write to the external resource, under the last term that the program led."""
        self._update_leadership()
        self._write_count += 1
        self.host.send(RESOURCE, Effect(self._last_term, self._write_count, (stdlib_patches.caller(),)))


def _count_calls_as_writes(path: str, write: Callable[[], None]) -> None:
    """Wrap `module:function` or `module:Class.method` so that each call first calls `write`."""
    module, _, name = path.partition(":")
    owner: Any = import_module(module)
    *outer, last = name.split(".")
    for attribute in outer:
        owner = getattr(owner, attribute)
    real = getattr(owner, last)

    def wrapper(*args: Any, **kwargs: Any) -> Any:
        write()
        return real(*args, **kwargs)

    setattr(owner, last, wrapper)
