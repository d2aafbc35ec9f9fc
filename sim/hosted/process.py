"""Adapts a user's program to a simulated process: its lifecycle, its leadership and its writes."""

from __future__ import annotations

import asyncio
import atexit
import inspect
import logging
import os
import signal
import sys
import threading
import traceback
import weakref
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from typing import TYPE_CHECKING, Any

from protocols.api import MS, SECOND, Handler, Stop
from sim.errors import NotSimulated, UserError
from sim.hosted import isolation, signals, stdlib_patches, threads, uncaught, waiting
from sim.hosted.conditions import Conditions
from sim.hosted.files import Files, FileSystem
from sim.hosted.network import Addresses, NetworkStack
from sim.hosted.scheduler import Program, SteadyTimer, program
from sim.hosted.stdlib_patches import WALL_OFFSET_NS, own, running
from sim.hosted.writes import count_calls
from sim.trace.records import GAVE_UP, ProcessWaiting
from sim.workloads.application import Calls
from sim.workloads.resource import StoreReply

if TYPE_CHECKING:
    from sim.engine.node import NodeHost

Main = Callable[..., Awaitable[Any] | None]
POLL_NS = 10 * MS
"""How often a leader is asked again if the function passed to `leading` reads a clock itself."""
SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
_POD_FILES = {"token": "token", "ca.crt": "certificate", "namespace": "default"}


class Service:
    """One process of a hosted service. Implements `protocols.api.Process` and `SupportsLeads`."""

    leaderships = 0
    """The highest term of this run. It numbers the leaderships of a service without fencing tokens."""
    instances: list[Service] = []  # noqa: RUF012  keeps finalizers of killed programs from running
    fenced = False
    """Whether the external store of this run checks fencing tokens."""

    def __init__(
        self,
        host: NodeHost,
        names: Addresses,
        main: Main,
        arguments: dict[str, Any],
        writes: tuple[str, ...],
        api_server: str | None = None,
        is_server: bool = False,
    ) -> None:
        """Create the process. With the host name of a Kubernetes `api_server`, it runs in a pod."""
        Service.instances.append(self)
        self.host, self.main, self.arguments, self.writes = host, main, arguments, writes
        self._node = node = host._node
        self.program = program = Program(host, names.number(host.id), node.incarnation)
        program.stack = stack = NetworkStack(host, program, names)
        program.service = self
        program.state[FileSystem] = files = FileSystem.of(node)
        files.provide("/etc/hostname", f"{host.id}\n", program.wall())
        files.provide("/proc/sys/kernel/overflowuid", "65534\n", program.wall())  # filelock needs it
        environment = {"HOSTNAME": host.id}
        if api_server is not None:
            address = names.address[names.find(api_server, host.id)[0]]
            environment |= {"KUBERNETES_SERVICE_HOST": address, "KUBERNETES_SERVICE_PORT": "8080"}
            for name, text in _POD_FILES.items():
                files.provide(f"{SERVICE_ACCOUNT}/{name}", text, program.wall())
        self._namespace = isolation.Namespace(environment)
        program.enter, program.leave = self._namespace.activate, self._after_turn
        self._conditions: Conditions | None = None
        self.term: int | None = None
        self._last_term = 0
        self._calls = Calls(node, retry_ns=0) if writes else None
        self._started = self._gone = False
        self._is_overdue = False  # whether `until` last returned a deadline in the past
        # A deadline also passes while the process is paused: its code would see that when it resumes.
        self._expiry = SteadyTimer(node, "leads until", self._recheck, in_kernel=False)
        listeners = node.trace.of_node(host.id)
        listeners["resumed"].append(lambda _: program.resume())
        listeners["crashed"].append(self._end)
        if not is_server:
            node.trace.listen("run_ending", self._record_waiting)
        node.trace.listen("run_ending", self._end)
        stores = [store for name in writes if ":" not in name for store in names.find(name, host.id)]
        if stores:
            stack.on_send = lambda peer: self.write() if peer in stores else None

    @property
    def handlers(self) -> dict[type, Handler]:
        """The handlers of messages. `Stop` is among them only if SIGTERM does not simply kill the process."""
        survives = not self._started or signals.is_handled(self.program, signal.SIGTERM)
        replies = {StoreReply: self._calls.on_reply} if self._calls else {}
        return {**self.program.stack.handlers, **replies, **({Stop: self._on_stop} if survives else {})}

    @contextmanager
    def _inside(self) -> Iterator[None]:
        """Run a block in the program's context, but outside its turn."""
        previous, self.program.now = isolation.Namespace.active, self.host.now()
        self._namespace.activate()
        try:
            with running(self.program):
                yield
        finally:
            if stdlib_patches.current is not None:  # it has interrupted the turn of another program
                previous.activate()

    # Lifecycle ----------------------------------------------------------------------------------

    def start(self) -> None:
        """Start the main thread."""
        self._started = True
        self.program.turn(lambda: self.program.start(threading.Thread(name="MainThread"), self._run))

    def _run(self) -> None:
        """Run `main`, and then exit as the interpreter does."""
        reason = "exited with status 0"
        try:
            self._call_main()
        except SystemExit as request:
            reason = self._report_exit(request)
        except BaseException as error:
            reason = f"ended by {type(error).__name__}"
            uncaught.report(error)
            with uncaught.reported():
                sys.excepthook(*sys.exc_info())
        with uncaught.reported():
            threads.shut_down()
        for function, args, kwargs in reversed(own(isolation.exit_functions)[:]):
            with uncaught.reported():
                function(*args, **kwargs)
        with uncaught.reported():
            logging.shutdown(logging._handlerList)  # type: ignore[attr-defined]
        for file in list(own(Files).objects):
            with suppress(OSError, ValueError):
                file.flush()
        self.exit(reason)

    def _call_main(self) -> None:
        sys.argv = [self.main.__module__]
        started_ns = self.program.wall_ns() + WALL_OFFSET_NS
        vars(logging)["_startTime"] = started_ns if sys.version_info >= (3, 13) else started_ns / SECOND
        for target in self.writes:
            if ":" in target:
                count_calls(target)
        main = getattr(import_module(self.main.__module__), self.main.__qualname__)
        if inspect.iscoroutinefunction(main):
            asyncio.run(main(**self.arguments))
        elif inspect.iscoroutine(result := main(**self.arguments)):  # a decorator hides that it is one
            asyncio.run(result)

    def _report_exit(self, request: SystemExit, frames: Any = None) -> str:
        """Record an explicit exit, unless the process was told to stop. Return the reason for the trace."""
        code = request.code
        if not self._node.stopping:
            uncaught.report(SystemExit(code or 0).with_traceback(request.__traceback__), frames)
        if code is None:
            status = 0
        elif isinstance(code, int):
            status = code & 0xFF
        else:
            status = 1
        return f"exited with status {status}"

    def exit_at_once(self, status: int) -> None:
        """Implement `os._exit`."""
        self.exit(self._report_exit(SystemExit(status), traceback.extract_stack()))

    def exit(self, reason: str) -> None:
        """End the process. The kernel still delivers what it has sent."""
        self.host.exit(reason)
        self.program.end()

    def _on_stop(self, source: str, stop: Stop) -> None:
        self.program.turn(lambda: signals.deliver(signal.SIGTERM))

    def _record_waiting(self, _: str) -> None:
        """Record where the program waits at the end of a run, unless one running program leads."""
        nodes = {each._node for each in Service.instances}
        if self.program.exited or sum(not n.paused and n.leading_term is not None for n in nodes) == 1:
            return
        with running(self.program):
            places = waiting.places(self.program)
        self._node.trace.add_event(ProcessWaiting(self._node.now, self.host.id, places))

    def _end(self, _: str) -> None:
        """Settle the accounts of a process that has ended, or whose run has."""
        if self._gone:
            return
        self._gone = self.program.exited = True
        with self._inside():
            uncaught.report_unretrieved()
            if files := self.program.state.get(Files):
                with running(None):
                    files.release()
        if stdlib_patches.refusals:
            raise NotSimulated(stdlib_patches.refusals[0])

    # Leadership ---------------------------------------------------------------------------------

    def leads(self) -> int | None:
        """Return the term that the program leads now, or None, as its own code would check before acting."""
        if self.program.exited:
            return None
        with self._inside():
            return self._current_term()

    def declare(self, *functions: Callable[[], Any] | None) -> None:
        """Implement `leading`."""
        self._conditions = Conditions(*functions)

    def _current_term(self) -> int | None:
        """Return the term that the program leads, or None, and have it asked again when that may change."""
        readings, self._is_overdue = self.program.clock_readings, False
        belief = self._conditions.evaluate() if self._conditions else None
        if belief is None:
            return None
        if belief.remaining_ns is not None and belief.remaining_ns <= 0:
            self._is_overdue = True
            return None
        if self.program.clock_readings != readings:
            self._expiry.set(min(belief.remaining_ns or POLL_NS, POLL_NS))
        elif belief.remaining_ns is not None:
            self._expiry.set(belief.remaining_ns)
        if belief.token is not None:
            return belief.token
        if Service.fenced:
            raise UserError(
                "workload.fenced: this service has no fencing tokens; name them with `leading(token=...)`"
            )
        return self.term or Service.leaderships + 1

    def _after_turn(self) -> None:
        if files := self.program.state.get(Files):
            files.refresh()
        if not self.program.exited:
            self._update_leadership()

    def _recheck(self) -> None:
        if not self.program.exited:
            with self._inside():
                self._update_leadership()

    def _update_leadership(self) -> None:
        """Report to the host if the program has gained or lost the leadership."""
        term = self._current_term()
        if term == self.term:
            return
        if self.term is not None:
            self.host.follow("its deadline passed" if self._is_overdue else GAVE_UP)
        self.term = term
        if term is not None:
            for other in Service.instances:  # a clock may have passed its deadline unnoticed
                if other is not self and other.term is not None:
                    other._recheck()
            Service.leaderships = max(Service.leaderships, term)
            self._last_term = term
            self.host.lead(term)

    # Writes -------------------------------------------------------------------------------------

    def write(self) -> None:
        """Send a write to the external resource, under the last term that the program led."""
        self._update_leadership()
        assert self._calls is not None
        self._calls.write_once(self._last_term, (stdlib_patches.caller(),))


def _finalizers() -> list[Any]:
    """Return a list for the finalizers of a process, and have them called at exit, as `weakref` does."""
    atexit.register(_call_finalizers)
    return []


def _call_finalizers() -> None:
    while own(_finalizers):
        if (finalizer := own(_finalizers).pop()).atexit:
            with uncaught.reported():
                finalizer()


def install() -> None:
    """Replace `os._exit`, which would end the simulator, and give each process its own finalizers."""
    create: Any = weakref.finalize.__init__

    def add_finalizer(finalizer: Any, /, *args: Any, **kwargs: Any) -> None:
        create(finalizer, *args, **kwargs)
        own(_finalizers).append(finalizer)

    stdlib_patches.patch(os, "_exit", lambda status: program().service.exit_at_once(status))
    stdlib_patches.patch(weakref.finalize, "__init__", add_finalizer)
    weakref.finalize._registered_with_atexit = True  # type: ignore[attr-defined]  # it has those of all processes
