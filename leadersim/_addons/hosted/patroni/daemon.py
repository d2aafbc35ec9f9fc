"""One process of Patroni: its start and end, its log, and the requests to its REST API."""

from __future__ import annotations

import json
import logging
import os
import pickle
import re
import signal
import socket
import sys
import traceback
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from typing import TYPE_CHECKING, Any, cast

import yaml

from leadersim._addons.hosted import isolation, uncaught
from leadersim._addons.hosted.network import Addresses, SocketEndpoint
from leadersim._addons.hosted.patroni import programs
from leadersim._addons.hosted.patroni.config import API_PORT, CONFIG_FILE
from leadersim._addons.hosted.patroni.postgres import Postgres
from leadersim._addons.hosted.patroni.sql import refuse_unsimulated
from leadersim._addons.hosted.process import HostedProcess
from leadersim._addons.hosted.scheduler import SteadyTimer
from leadersim._addons.hosted.stdlib import patches, signals
from protocols.api import SECOND, Timer
from sim.errors import one_line

if TYPE_CHECKING:
    from sim.nodes.host import NodeHost
    from sim.nodes.node import Node

_REASONS = re.compile(
    r"(?i)demot(ed|ing) self (because|after)|not promoting|failed to update leader lock$|lost leader"
    r"|exceeds maximum replication lag|behind last known cluster timeline|is still alive|removed leader"
    r"|not the healthiest node|not allowed to promote|watchdog (device is )?not (usable|supported)"
    r"|failsafe mode is enabled|^starting primary after failure$|^stopped PostgreSQL|start has timed out"
    r"|no standbys available|commits will be delayed|no healthy members found|is ahead of my wal"
    r"|^running pg_rewind from \w+$|^reinitializing due to diverged timelines$|^Request failed.*/failsafe$"
)
"""The messages of patroni/ha.py that explain why a primary was demoted or kept, or a standby not promoted."""
_PROGRESS = re.compile(r"^promoted self|^acquired session lock|^Error communicating with DCS")
"""Further messages, which are no findings of a run but which `explain` tells."""
_ROUTINE = ("no action.", "promoted self")
_NO_STANDBYS = "No standbys available!"
"""In strict mode, even a routine cycle logs this."""


class ProcessHost:
    """The `Host` of one of several processes on a node. Its timers and connections end with that process."""

    def __init__(self, host: NodeHost, exited: Callable[[str], None]) -> None:
        self._host = host
        self._node = host._node
        self.exit = exited
        self.id = host.id
        self.random = host.random
        self.now = host.now
        self.wall = host.wall
        self.send = host.send
        self.tcp = host.tcp
        self._timers: dict[str, Timer] = {}

    def timer(self, name: str, callback: Callable[[], None]) -> Timer:
        """Return this process's timer with the given name."""
        if name not in self._timers:
            self._timers[name] = self._node.timer(name, callback)
        return self._timers[name]

    def cancel_timers(self) -> None:
        """Cancel the timers of the process."""
        for timer in self._timers.values():
            timer.cancel()


class Softdog:
    """Linux's softdog: a timer of the kernel that resets the machine."""

    def __init__(self, node: Node, reset: Callable[[], None]) -> None:
        self.timeout_s = 60
        self._timer = SteadyTimer(node, "watchdog", reset, in_kernel=True)
        self.disarm = self._timer.cancel

    def feed(self) -> None:
        """Arm the timer, or start it again."""
        self._timer.set(self.timeout_s * SECOND)


class _Log(logging.Handler):
    """Records Patroni's reasons, and ends the run if Patroni continues after a programming error."""

    def __init__(self, daemon: PatroniProcess) -> None:
        super().__init__()
        self._daemon = daemon
        self._said: set[str] = set()  # since the last routine cycle
        self._lasting: set[str] = set()  # what the next routine cycle does not end

    def emit(self, record: logging.LogRecord) -> None:
        error = record.exc_info[1] if record.exc_info else None
        if error is not None and uncaught.is_fatal(error) and record.name.startswith("patroni"):
            # The real REST API of 4.1.6 also raises if it answers a connection that broke before its request.
            has_lost_client = record.name == "patroni.api" and isinstance(error.__context__, OSError)
            if not has_lost_client:
                self._daemon.fail(error)
        if record.name not in ("patroni.ha", "patroni.__main__", "patroni.watchdog.base"):
            return
        message = re.sub(r"(?s)(?<=/failsafe) \(.*", "", record.getMessage())  # without urllib3's error
        if message == _NO_STANDBYS:
            self._lasting.add(message)
        if message.startswith(_ROUTINE):
            self._said = self._lasting
            self._lasting = set()
        elif _REASONS.search(message) and (key := message.replace("demoted", "demoting")) not in self._said:
            self._said.add(key)
            self._daemon.record("Patroni", message)
        if _PROGRESS.search(message):
            self._daemon.narrate('logged "Patroni: {line}"', line=message)


class PatroniProcess(HostedProcess):
    """A process that runs `patroni /simulated/patroni.yml`.

    It controls its machine's `postgres` and `watchdog`. `record` takes a program and a line of its log.
    """

    def __init__(
        self,
        host: NodeHost,
        names: Addresses,
        postgres: Postgres,
        watchdog: Softdog,
        record: Callable[[str, str], None],
        exited: Callable[[str], None],
    ) -> None:
        self.postgres = postgres
        self.watchdog = watchdog
        self.record = record
        self.narrate = host.narrate
        self.watchdog_fd: int | None = None
        self._requests: list[tuple[SocketEndpoint, Callable[[int, str], None]]] = []
        self._host = ProcessHost(host, exited)
        super().__init__(cast(Any, self._host), names, lambda: None, {}, (), is_server=True)

    def _call_main(self) -> None:
        sys.argv = ["patroni", CONFIG_FILE]
        for name in [name for name in os.environ if name.startswith(("PATRONI_", "NOTIFY_SOCKET"))]:
            del os.environ[name]  # those of a real Patroni would override the file, with paths and passwords
        logging.getLogger().addHandler(_Log(self))
        try:
            import_module("patroni.__main__").main()
        except Exception as error:
            if uncaught.is_fatal(error):
                self.fail(error)
            self.record("Patroni", f"exits after {one_line(error)}")

    def fail(self, error: BaseException) -> None:
        """End the run because of an exception that a real Patroni is not expected to raise."""
        frame = traceback.extract_tb(error.__traceback__)[-1]
        place = f"{patches.short_path(frame.filename)}:{frame.lineno}"
        refuse_unsimulated(f"what made Patroni raise {type(error).__name__}: {one_line(error)} at {place}")

    def _report_exit(self, request: SystemExit, frames: Any = None) -> str:
        if request.code:
            self.record("Patroni", f"exits with {request.code}")
        return "exited"

    # Signals ------------------------------------------------------------------------------------

    def terminate(self) -> None:
        """Send SIGTERM."""
        self.program.turn(lambda: signals.deliver(signal.SIGTERM))

    def kill(self) -> None:
        """End the process. The kernel closes its connections, and the watchdog stays armed."""
        self._end("")
        self._host.cancel_timers()
        self.program.stack.connections.end()
        for _, answer in self._requests:
            answer(0, "")

    # The REST API -------------------------------------------------------------------------------

    def request(self, method: str, path: str, body: object, answer: Callable[[int, str], None]) -> None:
        """Send an HTTP request from this machine, and pass the status and the text of the response on.

        The status is 0 if the connection is refused or closed. A paused process answers when it resumes.
        """
        stack = self.program.stack
        listener = stack.ports.get((socket.SOCK_STREAM, API_PORT))
        if listener is None or not listener.listening:
            answer(0, "")
            return
        ours = SocketEndpoint(stack)
        theirs = SocketEndpoint(stack)
        ours.other, theirs.other = theirs, ours
        content = "" if body is None else json.dumps(body)
        theirs.inbox += (
            f"{method} {path} HTTP/1.0\r\nContent-Length: {len(content)}\r\n\r\n{content}".encode()
        )
        listener.backlog.append(theirs)
        self._requests.append((ours, answer))
        self.program.notify()

    def _update_leadership(self) -> None:
        """Pass on the responses that are complete. This is called after each turn."""
        complete = [(end, answer) for end, answer in self._requests if end.eof]
        for end, answer in complete:
            self._requests.remove((end, answer))
            head, _, text = end.inbox.decode().partition("\r\n\r\n")
            status = int(head.split()[1]) if head else 0
            answer(status, text)


def prepare() -> None:
    """Do once, in the fork server, what would otherwise take most of the time of each run."""
    with patches.running(None):
        for module in ("patroni.machine", "servers.etcd_port", "servers.zookeeper_port"):
            import_module(f"{__package__.rpartition('.')[0]}.{module}")
    # Patroni replaces a function of urllib3, so each process needs its own. The others keep no state.
    isolation.isolate(["patroni", "urllib3", "etcd"])
    with patches.running(isolation.SHARED):
        for module in ("dns.resolver", "dateutil.parser", "dateutil.tz", "kazoo.client"):
            import_module(module)
        with suppress(ModuleNotFoundError):  # only older releases of those need it
            import_module("six")
    programs.install()
    load = yaml.safe_load
    known = dict[str, bytes]()

    def load_once(source: Any) -> Any:  # each process reads Patroni's long table of PostgreSQL's settings
        text = source if isinstance(source, str) else source.read()
        if text not in known:
            known[text] = pickle.dumps(load(text))
        return pickle.loads(known[text])

    yaml.safe_load = load_once  # type: ignore[assignment]
    for module in (
        "__main__",
        "api",
        "config",
        "config_generator",
        "dcs.etcd3",
        "dcs.zookeeper",
        "watchdog.linux",
    ):
        with suppress(ModuleNotFoundError):  # older releases lack some
            import_module(f"patroni.{module}")
    import_module("patroni.ha")
