"""A database machine with Patroni, PostgreSQL and a watchdog, each of which can fail without the others.

Every member starts with a copy of the same database, as a standby that was shut down, and the DCS is empty.
The members hold their leader race at once, so a run does not spend its first half minute on initdb and on
base backups. That race aligns their loops, with the same phase for every seed. Each loop is therefore woken
once at a random time, so that a fault at a fixed time meets it in a random phase, as a real fault does.
"""

from __future__ import annotations

import json
import os
import stat
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, ClassVar

from leadersim._addons.hosted.network import Addresses
from leadersim._addons.hosted.patroni.config import CONFIG_FILE, DATA, HOME, WATCHDOG, member_config
from leadersim._addons.hosted.patroni.daemon import PatroniProcess, Softdog
from leadersim._addons.hosted.patroni.database import FIRST_POSITION, StoredDatabase
from leadersim._addons.hosted.patroni.eligibility import track
from leadersim._addons.hosted.patroni.parameters import PatroniParameters
from leadersim._addons.hosted.patroni.postgres import Postgres
from leadersim._addons.hosted.patroni.programs import FIRST_FILES
from leadersim._addons.hosted.patroni.sql import refuse_unsimulated
from leadersim._addons.hosted.stdlib import patches
from leadersim._addons.hosted.stdlib.files import FileSystem, Inode
from protocols.api import SECOND, DaemonAction, Group, Handler, NodeId, Stop, TransferLeadership
from protocols.common.replication import Branch, FindPrimary, Position, PrimaryIs
from sim.trace.records import ReasonLogged

if TYPE_CHECKING:
    from sim.nodes.host import NodeHost
    from sim.nodes.node import Node

FORMED_NS = 5 * SECOND
"""The time by which the first leader race is normally over."""
RESTART_NS = SECOND
"""The time after which a Patroni that has exited by itself is started again."""


class Volume(FileSystem):
    """The disk of a machine: its files and its database. Unlike other overlays, it loses nothing."""

    def __init__(self, node: Node) -> None:
        super().__init__()
        self._clock = node.clock
        self.database = StoredDatabase()

    @staticmethod
    def mount(node: Node, config: str) -> Volume:
        """Return the volume of a node. It has Patroni's configuration and, unless wiped, a standby's data."""
        volume = node.disk.image
        if not isinstance(volume, Volume):
            volume = node.disk.image = Volume(node)
            volume.put(CONFIG_FILE, config)
            volume.put(WATCHDOG, "")
            if not node.incarnation:
                for name, text in (FIRST_FILES | {"standby.signal": ""}).items():
                    volume.write(name, text)
        volume._boots = node.boots
        return volume

    def put(self, path: str, text: str) -> None:
        """Replace a file, and create its folders."""
        now_ns = self._clock.wall() + patches.WALL_OFFSET_NS
        with patches.running(None):
            self.entries[path] = Inode(stat.S_IFREG | 0o600, now_ns, text.encode())
            while (path := os.path.dirname(path)).startswith(HOME) and not self.entries.get(path):
                self.entries[path] = Inode(stat.S_IFDIR | 0o700, now_ns)

    def read(self, name: str) -> str | None:
        """Return the text of a file in the data directory, or None if it does not exist."""
        inode = self.entries.get(f"{DATA}/{name}")
        with patches.running(None):
            return os.pread(inode.fd, os.fstat(inode.fd).st_size, 0).decode() if inode else None

    def write(self, name: str, text: str | None) -> None:
        """Replace a file in the data directory, or with None remove it."""
        if text is None:
            self.entries.pop(f"{DATA}/{name}", None)
        else:
            self.put(f"{DATA}/{name}", text)


def _refuse_if_fatal(node: NodeId, exception: str, place: str, is_fatal: bool) -> None:
    if is_fatal:
        refuse_unsimulated(f"what made a thread of Patroni raise {exception} at {place}")


class DatabaseMachine:
    """Implements `protocols.api.Process` and `RunsDaemons`. It leads while its PostgreSQL accepts writes."""

    _terms: ClassVar[dict[Branch, int]] = {FIRST_POSITION.history[0]: 1}  # each run has its own process

    def __init__(self, host: NodeHost, group: Group, parameters: PatroniParameters) -> None:
        self.host = host
        self._node = host._node
        self._parameters = parameters
        self._names = Addresses((*group.contenders, *group.servers), {})
        volume = Volume.mount(self._node, json.dumps(member_config(parameters, host.id, group)))
        self.postgres = Postgres(host, parameters, volume.database, volume, self._terms, self._wake_patroni)
        self.postgres.on_position = partial(track(parameters).on_position, host)
        track(parameters).on_position(host, self.position if volume.read("PG_VERSION") else None)
        self.watchdog = Softdog(self._node, self._reset)
        self._patroni: PatroniProcess | None = None
        self._is_stopping = False  # Patroni has received SIGTERM
        self._stopped: Callable[[], None] = lambda: None
        self._checkers: list[NodeId] = []  # the clients that wait for the health check in progress
        # Signals take effect in a timer, so that they wait while the whole node is paused.
        self._actions: deque[Callable[[], None]] = deque()
        self._act = host.timer("signals", self._on_actions)
        self._restart = host.timer("systemd", self.start)
        if not self._node.incarnation:
            phase_ns = host.random.randrange(0, max(1, parameters.timers["loop_wait"]) * SECOND)
            host.timer("phase", self._wake_loop).set(FORMED_NS + phase_ns)
            self._node.trace.of_node(host.id)["process_raised"].append(_refuse_if_fatal)
        self.handlers: dict[type, Handler] = {
            **self.postgres.handlers,
            FindPrimary: self._on_health_check,
            TransferLeadership: self._on_switchover,
            Stop: self._on_stop,
        }

    @property
    def position(self) -> Position:
        """The end of PostgreSQL's WAL."""
        return self.postgres.position

    def record(self, program: str, message: str) -> None:
        """Record why a program of this machine did something."""
        self._node.trace.add_event(ReasonLogged(self._node.now, self.host.id, program, message))

    def _reset(self) -> None:
        self.record("watchdog", f"resets the machine after {self.watchdog.timeout_s} s without a keepalive")
        self._node.reboot("watchdog", self._parameters.boot_time)

    # Patroni ------------------------------------------------------------------------------------

    def start(self) -> None:
        """Start Patroni, which starts PostgreSQL. One that is still shutting down is killed first."""
        if self._is_stopping:
            self._kill_patroni()
        if self._patroni is None:
            self._is_stopping = False
            self._patroni = PatroniProcess(
                self.host,
                self._names,
                self.postgres,
                self.watchdog,
                self.record,
                lambda reason: self._later(self._on_exit),
            )
            self._patroni.start()

    def _wake_patroni(self) -> None:
        if self._patroni is not None:
            self._patroni.program.notify()

    def _on_exit(self) -> None:
        if self._patroni is not None and self._patroni.program.exited:
            self._kill_patroni()
            if not self._is_stopping:
                self._restart.set(RESTART_NS)

    def _kill_patroni(self) -> None:
        patroni = self._patroni
        self._patroni = None
        self._restart.cancel()
        if patroni is not None:
            patroni.kill()
        self._stopped()

    def _stop_patroni(self) -> None:
        self._is_stopping = True
        if self._patroni is None:
            self._kill_patroni()
        elif not self._patroni.program.suspended:
            self._patroni.terminate()

    def _suspend_patroni(self, suspended: bool) -> None:
        if self._patroni is not None and self._patroni.program.suspended != suspended:
            self._patroni.program.suspended = suspended
            if self._is_stopping:
                self._patroni.terminate()
            self._patroni.program.turn()

    # Faults -------------------------------------------------------------------------------------

    def control(self, daemon: str, action: DaemonAction) -> None:
        """Send a signal to Patroni or PostgreSQL. Only Patroni starts PostgreSQL."""
        postgres = self.postgres
        actions: dict[tuple[str, str], Callable[[], None]] = {
            ("patroni", "crash"): self._kill_patroni,
            ("patroni", "stop"): self._stop_patroni,
            ("patroni", "start"): self.start,
            ("patroni", "pause"): partial(self._suspend_patroni, True),
            ("patroni", "resume"): partial(self._suspend_patroni, False),
            ("postgres", "crash"): postgres.kill,
            ("postgres", "stop"): partial(postgres.stop, "fast"),
            ("postgres", "start"): lambda: None,
            ("postgres", "pause"): postgres.pause,
            ("postgres", "resume"): postgres.resume,
        }
        self._later(actions[daemon, action])

    def _later(self, action: Callable[[], None]) -> None:
        self._actions.append(action)
        self._act.set(0)

    def _on_actions(self) -> None:
        while self._actions:
            self._actions.popleft()()

    def _on_stop(self, source: NodeId, stop: Stop) -> None:
        self._stopped = stop.done
        self._stop_patroni()

    # The REST API -------------------------------------------------------------------------------

    def _request(self, method: str, path: str, body: object, answer: Callable[[int, str], None]) -> None:
        if self._patroni is None:
            answer(0, "")
        else:
            self._patroni.request(method, path, body, answer)

    def _wake_loop(self) -> None:
        self._request("PATCH", "/config", {"absent": None}, lambda status, text: None)  # changes nothing

    def _on_health_check(self, source: NodeId, _: FindPrimary) -> None:
        self._checkers.append(source)
        if len(self._checkers) == 1:
            self._request("GET", "/primary", None, self._on_health)

    def _on_health(self, status: int, text: str) -> None:
        checkers = self._checkers
        self._checkers = []
        for client in dict.fromkeys(checkers):
            self.host.send(client, PrimaryIs(self.host.id if status == 200 else None))

    def _on_switchover(self, source: NodeId, command: TransferLeadership) -> None:
        """Do what `patronictl switchover` does."""

        def on_response(status: int, text: str) -> None:
            if status != 200:
                self.record("patronictl", f"switchover: {text or 'Patroni does not answer'}")

        body = {"leader": self.host.id} | ({"candidate": command.to} if command.to else {})
        self._request("POST", "/switchover", body, on_response)
