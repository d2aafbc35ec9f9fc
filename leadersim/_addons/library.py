"""`library`: a protocol whose nodes live in another program, such as a Raft library in Go or Rust.

That program is the *adapter*. It reads one event as a line of JSON, passes it to the library, and writes one
line with what the library wants done. docs/reference/adapters.md specifies both. To the engines, the result
is an ordinary protocol, so every command works with it.

An adapter tells its library at once that a save is complete, as an application with blocking writes does
after its fsync. To make that true, what happens to a node while it saves waits until the saves are durable.
"""

from __future__ import annotations

import gc
import json
import os
import shlex
import shutil
import socket
import subprocess
import tempfile
import time  # noqa: TID251  it only limits the wait for an answer
import weakref
from ast import literal_eval
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import asdict, fields, is_dataclass
from functools import cache, lru_cache, partial
from itertools import count
from pathlib import Path
from typing import Annotated, Any, Literal, TypeVar

import psutil
from pydantic import BaseModel, ConfigDict, Field, JsonValue, NonNegativeInt, PositiveInt, ValidationError

from leadersim.errors import AdapterCrashed, AdapterError, BusyLoop, UserError
from leadersim.protocol import (
    Entry,
    Group,
    Handler,
    Host,
    NodeId,
    ProtocolSpec,
    Reply,
    Request,
    Role,
    message,
    record,
)
from sim.interface import call_cache
from sim.kernel import run_limits

VERSION = 1
"""The version of the format of events and answers."""
PATIENCE_S = 10.0
"""How long an adapter may take for one answer, in real seconds."""
POLL_S = 0.2
"""How often a silent adapter is checked for having ended. Its own children may keep its output open."""
TIMERS_MAX = 1000
"""The most timers that a node may fire at one instant. The engines' limit takes minutes to reach."""
LINE_MAX = 16 << 20
"""The longest answer, in bytes."""
STDERR_MAX = 1500
"""How many characters of its standard error are shown when an adapter ends."""
TWINS_FIRST = 20
TWINS_PERIOD = 16
"""The first processes of an adapter, and then one in so many, run twice to show that it is deterministic."""
CPU_PERIOD = 1000
"""The number of events after which the CPU time of an adapter is read."""
COLLECTION_PERIOD = 16
"""The number of adapters that are started between two garbage collections."""
EVENT_COST = 4
CRASH_COST = 2000
"""The work of passing on an event, and of starting an adapter again, in events of the engine."""
PROPOSAL = "request "
"""How the values that clients propose begin. A library may add entries of its own."""

Event = dict[str, object]
Model = TypeVar("Model", bound=BaseModel)


def library(
    name: str,
    command: Sequence[str | Path],
    parameters: type,
    *,
    log: bool = True,
    check: Callable[[Any], Iterable[str]] = lambda parameters: (),
) -> ProtocolSpec:
    """Wrap an election library, written in any language, as a protocol that scenarios can run.

    The library must have no threads, sockets or clock of its own.

    The library is linked into an adapter, a program that exchanges lines of JSON with the simulator.
    docs/guides/library.md shows how to write one. Each call, such as `run` or `sweep`, starts a new adapter
    in each worker, so it always tests your latest build. A sweep of a library cannot be resumed. Use
    `dataclasses.replace` on the result to declare further guarantees or assumptions.

    Args:
        name: The name under which the protocol appears in results.
        command: The path of the adapter program, followed by its arguments. It is run directly, without a
            shell.
        parameters: A frozen dataclass whose fields are declared with `leadersim.protocol.parameter`. It needs
            the field `nodes`, and a duration of the kind "election_timeout" or "lease". The adapter receives
            all its values, with durations in nanoseconds.
        log: Whether the library replicates a log. Clients then write to it, and Raft's log invariants are
            checked. Pass False for a library that only elects a leader.
        check: A function that validates the parameters, and returns one sentence for each problem.

    Returns:
        A `ProtocolSpec`, which you can pass as the protocol to `run`, `sweep` or `fuzz`. A run raises
        `AdapterCrashed` if the adapter exits while handling an event, and `AdapterError` if it is missing,
        hangs, gives an invalid answer or is not deterministic.

    Raises:
        UserError: The platform is Windows, `command` is not a list of strings or paths, or `parameters` lacks
            a required field.

    Example:
        In a module `my_raft.py`, for `leadersim fuzz my_raft:SPEC`:

        >>> from leadersim import library
        >>> from leadersim.examples import raft
        >>> SPEC = library("my-raft", ["target/release/adapter"], raft.Parameters, check=raft.check)
    """
    if os.name != "posix":
        raise UserError("a library needs Linux or macOS; on Windows, use WSL")
    if isinstance(command, str | Path) or not command:
        raise UserError(f"command: found {command!r}, expected a list such as ['./adapter', '--flag']")
    _check_parameters(parameters)
    words = tuple(map(str, command))

    def check_all(settings: Any) -> list[str]:
        if settings.nodes < 2:
            return ["a library needs two nodes or more, since a single one leads before its vote is saved"]
        return list(check(settings))

    create = partial(LogServer if log else Server, words)
    role = Role("contender", "n", lambda settings: settings.nodes, create, LogDisk if log else Disk)
    summary = f"the library behind the adapter {Path(words[0]).name}"
    return ProtocolSpec(
        name,
        summary,
        parameters,
        (role,),
        check=check_all,
        files=_list_files(words),
        has_adapter=True,
        exclusive_leadership=False,
    )


def _check_parameters(parameters: type) -> None:
    declared = {}
    if is_dataclass(parameters):
        declared = {each.name: each.metadata for each in fields(parameters)}
    if "nodes" not in declared:
        raise UserError(f"parameters: found {parameters!r}, expected a dataclass with the field `nodes`")
    kinds = {each.get("kind") for each in declared.values() if each.get("unit", "").startswith("duration")}
    if kinds.isdisjoint(("election_timeout", "lease")):
        raise UserError(
            f'{parameters.__name__} needs a duration with kind="election_timeout" or kind="lease", to tell '
            "how long a failover may take; if the library counts ticks, let the adapter derive them from it"
        )


# The answers of an adapter ----------------------------------------------------------------------


class _Strict(BaseModel):
    # A misspelt key must not count as an optional one that was left out.
    model_config = ConfigDict(extra="forbid", strict=True)


class Hello(_Strict):
    """The answer to `hello`: the kinds of message, and whether the adapter takes the event `campaign`."""

    messages: list[Annotated[str, Field(pattern=r"^[A-Za-z]\w*$")]]
    campaign: bool = False


class Send(_Strict):
    """Send a message, once all that was saved or appended before it is durable."""

    do: Literal["send"]
    to: PositiveInt
    kind: str
    body: JsonValue


class SetTimer(_Strict):
    """Set a timer to fire after some nanoseconds, or cancel it with None."""

    do: Literal["timer"]
    name: str
    after: NonNegativeInt | None


class Save(_Strict):
    """Replace the term, the vote and whatever else the library keeps on disk beside its log."""

    do: Literal["save"]
    term: NonNegativeInt
    vote: NonNegativeInt | None = None
    state: JsonValue = None


class WrittenEntry(_Strict):
    """An entry of the log."""

    term: NonNegativeInt
    value: str


class Append(_Strict):
    """Replace all entries after an index."""

    do: Literal["append"]
    after: NonNegativeInt
    entries: list[WrittenEntry]


class Answer(_Strict):
    """The answer to any other event: the state of the node after it, and what to do, in order."""

    role: Literal["follower", "candidate", "leader"]
    term: NonNegativeInt
    commit: NonNegativeInt | None = None
    leader: NonNegativeInt | None = None
    actions: list[Annotated[Send | SetTimer | Save | Append, Field(discriminator="do")]]


# A node that elects -----------------------------------------------------------------------------


@record
class PersistentState:
    """What the action `save` writes."""

    term: int
    voted_for: NodeId | None
    state: JsonValue = None


class Disk:
    """The last `PersistentState`. It shows a vote to the invariants once the library has saved one."""

    def __init__(self) -> None:
        self.saved = PersistentState(0, None)

    def apply(self, saved: Any) -> None:
        """Store a record that has become durable."""
        self.saved = saved
        self.current_term = saved.term
        if saved.voted_for is not None or hasattr(self, "voted_for"):
            self.voted_for = saved.voted_for

    def copy(self) -> Disk:
        """Return a copy for a process that starts."""
        other = type(self)()
        other.apply(self.saved)
        return other


@message
class Durable:
    """A node sends this to itself, so that it arrives when its saves are durable."""


@cache
def _define_message(kind: str) -> type:
    """Return the class of a kind of message. Step search, triggers and diagrams tell messages apart by it."""
    return message(type(kind, (), {"__annotations__": {"body": object}}))


class Server:
    """Stands in for one process of a node. The adapter knows the nodes by their numbers, from 1."""

    def __init__(self, command: tuple[str, ...], host: Host, group: Group, parameters: Any, disk: Disk):
        self.host = host
        self.nodes = group.servers
        self.parameters = parameters
        self.numbers: dict[NodeId | None, int] = {node: number for number, node in enumerate(self.nodes, 1)}
        self.saved = disk.saved
        self.role = "follower"
        self.term = disk.saved.term
        self.leader: NodeId | None = None
        self.queue: deque[Event] = deque()  # what has happened while the node waits for its disk
        self.is_saving = False
        self.fired_ns = self.timers_at_once = 0

        self.adapter = _find_adapter(command)
        self.processes: list[int] = []  # validation creates servers that never start
        self.kinds = {kind: _define_message(kind) for kind in self.adapter.hello.messages}
        self.handlers: dict[type, Handler] = dict.fromkeys(self.kinds.values(), self.on_message)
        self.handlers[Durable] = self.on_durable
        if self.adapter.hello.campaign:
            self.campaign = partial(self.handle, {"event": "campaign"})

    def start(self) -> None:
        """Create the node in the adapter, from what is on its disk."""
        self.processes = self.adapter.add_process(self)
        self.handle(self.describe_start())

    def describe_start(self) -> Event:
        """Return the event `start`."""
        saved = self.saved
        return {
            "event": "start",
            "id": self.numbers[self.host.id],
            "settings": asdict(self.parameters),
            "seed": self.host.random.getrandbits(48),  # JavaScript has no larger integers
            "saved": {"term": saved.term, "vote": self.numbers.get(saved.voted_for, 0), "state": saved.state},
        }

    def on_message(self, source: NodeId, content: Any) -> None:
        """Pass on a message of another node."""
        kind = type(content).__name__
        self.handle({"event": "message", "from": self.numbers[source], "kind": kind, "body": content.body})

    def on_timer(self, event: Event) -> None:
        """Pass on a timer."""
        now_ns = self.host.now()
        self.timers_at_once = self.timers_at_once + 1 if now_ns == self.fired_ns else 1
        self.fired_ns = now_ns
        if self.timers_at_once > TIMERS_MAX:
            raise BusyLoop(f"time does not advance: {self.host.id} keeps setting {event['name']!r} to 0 ns")
        self.handle(event)

    def on_durable(self, source: NodeId, durable: Durable) -> None:
        """Catch up on what has happened during the fsync."""
        self.is_saving = False
        self.work()

    def handle(self, event: Event) -> None:
        """Pass an event to the library, now or when its saves are durable."""
        self.queue.append(event)
        if not self.is_saving:
            self.work()

    def work(self) -> None:
        """Pass on all events that wait. They share one fsync, since none can be a reply to another."""
        while self.queue:
            self.ask(self.queue.popleft())
        if self.is_saving:
            self.host.send(self.host.id, Durable())

    def ask(self, event: Event) -> None:
        """Pass on one event, and carry out the answer."""
        answer = self.adapter.ask(self.host.id, self.processes, event | {"now": self.host.now()})
        is_elected = answer.role == "leader" and (self.role, self.term) != ("leader", answer.term)
        self.report_role(answer)
        for action in answer.actions:
            match action:
                case Send():
                    self.send(action)
                case SetTimer():
                    self.set_timer(action)
                case Save():
                    self.save(action)
                case Append():
                    self.append(action)
        # A library may drop entries from its memory at once, and from its disk only with its next append.
        # The invariants must see the log with which it leads.
        if is_elected:
            self.lead()
        self.commit(answer.commit)

    def report_role(self, answer: Answer) -> None:
        """Tell the simulator of a new term, role or leader, except that this node has been elected."""
        is_changed = (answer.role, answer.term) != (self.role, self.term)
        if is_changed and self.role == "leader":
            self.host.follow("saw a higher term" if answer.term > self.term else "stepped down")
        if answer.term != self.term:
            self.host.note("term_seen", answer.term)
        self.role = answer.role
        self.term = answer.term
        if is_changed and self.role == "candidate":
            self.host.note("campaigned", self.term)
        known = self.leader
        self.leader = self.find_node(answer.leader) if answer.leader else None
        if self.leader not in (None, self.host.id) and (is_changed or self.leader != known):
            self.host.note("leader_known", self.leader, self.term)

    def lead(self) -> None:
        """Report the election of this node."""
        self.host.lead(self.term)

    def find_node(self, number: int) -> NodeId:
        """Return the name of the node with a number."""
        if number > len(self.nodes):
            raise self.adapter.reject(f"there is no node {number}, only 1 to {len(self.nodes)}")
        return self.nodes[number - 1]

    def send(self, action: Send) -> None:
        """Carry out `send`."""
        if action.kind not in self.kinds:
            raise self.adapter.reject(f"the answer to hello does not list {action.kind!r} in `messages`")
        self.host.send(self.find_node(action.to), self.kinds[action.kind](action.body))

    def set_timer(self, action: SetTimer) -> None:
        """Carry out `timer`."""
        fired: Event = {"event": "timer", "name": action.name}
        if fired in self.queue:
            self.queue.remove(fired)
        timer = self.host.timer(action.name, partial(self.on_timer, fired))
        if action.after is None:
            timer.cancel()
        else:
            timer.set(action.after)

    def save(self, action: Save) -> None:
        """Carry out `save`."""
        vote = self.find_node(action.vote) if action.vote else None
        if vote is not None and (action.term, vote) != (self.saved.term, self.saved.voted_for):
            self.host.note("vote_granted", vote, action.term)
        self.saved = PersistentState(action.term, vote, action.state)
        self.is_saving = True
        self.host.save(self.saved)

    def append(self, action: Append) -> None:
        """Refuse `append`."""
        raise self.adapter.reject("it appends, but `library` was called with log=False")

    def commit(self, index: int | None) -> None:
        """Do nothing, since there is no log."""


# A node that also replicates a log --------------------------------------------------------------


@record
class LogWrite:
    """What the action `append` writes."""

    after: int
    entries: Sequence[Entry]


class Log(list[Entry]):
    """The entries from index 1, as the invariants read them."""

    first_index = 1
    last_index = property(len)

    def entry(self, index: int) -> Entry:
        """Return the entry at an index."""
        return self[index - 1]


class LogDisk(Disk):
    """A disk with a log. A library that has one must save its votes."""

    def __init__(self) -> None:
        super().__init__()
        self.current_term = 0
        self.voted_for = None
        self.log = Log()

    def apply(self, saved: Any) -> None:
        """Store a record that has become durable."""
        if isinstance(saved, LogWrite):
            self.log[saved.after :] = saved.entries
        else:
            super().apply(saved)

    def copy(self) -> Disk:
        """Return a copy for a process that starts."""
        other = super().copy()
        other.apply(LogWrite(0, self.log))
        return other


class LogServer(Server):
    """Mirrors the log for the invariants. It is the key-value store too, so that no adapter needs one."""

    def __init__(self, command: tuple[str, ...], host: Host, group: Group, parameters: Any, disk: LogDisk):
        super().__init__(command, host, group, parameters, disk)
        self.log = disk.log
        self.commit_index = 0
        self.store: dict[object, object] = {}
        # By client and serial, so that a retry is harmless.
        self.results: dict[tuple[NodeId, int], object] = {}
        self.waiting: set[tuple[NodeId, int]] = set()
        self.handlers[Request] = self.on_request

    def describe_start(self) -> Event:
        """Return the event `start`, with the log."""
        entries = [{"term": entry.term, "value": entry.command} for entry in self.log]
        return super().describe_start() | {"log": entries}

    def on_request(self, client: NodeId, request: Request) -> None:
        """Propose the request of a client, reads included, if this node leads."""
        if self.role == "leader":
            self.waiting.add((client, request.serial))
            value = f"{PROPOSAL}{(client, request.serial, request.command)!r}"
            self.handle({"event": "propose", "value": value})
        else:
            self.host.send(client, Reply(client, request.serial, "not_leader", None, self.leader, self.term))

    def ask(self, event: Event) -> None:
        """Pass on one event, unless it is a proposal that has waited until the node no longer leads."""
        if event["event"] != "propose" or self.role == "leader":
            super().ask(event)

    def lead(self) -> None:
        """Report the election. A leader serves from its first commit, or at once if it has none to make."""
        super().lead()
        if not self.log or self.log[-1].term != self.term:
            self.host.note("committed", self.commit_index, self.term)

    def append(self, action: Append) -> None:
        """Carry out `append`."""
        log = self.log
        after = action.after
        entries = [Entry(new.term, new.value) for new in action.entries]
        if after > len(log):
            raise self.adapter.reject(f"it appends after index {after}, but its log ends at {len(log)}")
        self.is_saving = True
        self.host.save(LogWrite(after, tuple(entries)))
        while entries and after < len(log) and log[after] == entries[0]:  # rewriting one is no truncation
            after += 1
            entries = entries[1:]
        if after < len(log):
            del log[after:]
            self.host.note("truncated", after + 1)
        if entries:
            log += entries
            self.host.note("appended", after, log.entry(after).term if after else 0, entries)

    def commit(self, index: int | None) -> None:
        """Execute the entries up to the commit index."""
        if index is None:
            raise self.adapter.reject("it has no `commit`; for a library without a log, pass log=False")
        if index == self.commit_index:
            return
        self.host.note("committed", index, self.term)
        if entries := self.log[self.commit_index : index]:
            self.host.note("applied", self.commit_index + 1, entries)
        self.commit_index = index
        for entry in entries:
            if request := _read_proposal(entry.command):
                self.execute(*request)

    def execute(self, client: NodeId, serial: int, command: tuple[object, ...]) -> None:
        """Execute a request at most once, and answer the client if it waits here."""
        if (client, serial) not in self.results:
            self.results[client, serial] = self.apply(command)
        if (client, serial) in self.waiting and self.role == "leader":
            result = self.results[client, serial]
            self.host.send(client, Reply(client, serial, "ok", result, self.host.id, self.term))
        self.waiting.discard((client, serial))

    def apply(self, command: tuple[object, ...]) -> object:
        """Apply a get, put or compare-and-set to the store, and return its result."""
        match command:
            case ("get", key):
                return self.store.get(key)
            case ("put", key, value):
                self.store[key] = value
            case ("cas", key, expected, value):
                if self.store.get(key) != expected:
                    return False
                self.store[key] = value
                return True
        return None


@lru_cache(maxsize=4096)  # each node reads the same entries
def _read_proposal(value: str) -> tuple[NodeId, int, tuple[object, ...]] | None:
    """Return the client, the serial and the command in the value of an entry, if it has them."""
    if not value.startswith(PROPOSAL):
        return None
    with suppress(SyntaxError, ValueError):  # the library has damaged it, and no client gets an answer
        match literal_eval(value.removeprefix(PROPOSAL)):
            case (str(client), int(serial), (("get", _) | ("put", _, _) | ("cas", _, _, _)) as command):
                return client, serial, command
    return None


# The adapter's process --------------------------------------------------------------------------

_starts = count(1)


def _find_adapter(command: tuple[str, ...]) -> Adapter:
    """Return the running adapter of this call. That of an earlier call may have loaded older code."""
    adapters: dict[object, Adapter] = call_cache.get({})
    if command not in adapters or not adapters[command].stop.alive:
        # The cycles of finished runs keep their adapters alive, which would use up the file descriptors.
        if next(_starts) % COLLECTION_PERIOD == 0:
            gc.collect()
        adapters[command] = Adapter(command)
    return adapters[command]


def _list_files(command: tuple[str, ...]) -> tuple[Path, ...]:
    """Return the program, which may not be built yet, and the arguments that are files, such as a script."""
    names = (shutil.which(command[0]) or command[0], *filter(os.path.isfile, command[1:]))
    return tuple(Path(name).absolute() for name in names)


class Adapter:
    """A running adapter. It holds the processes of many runs, and is killed when nothing refers to it."""

    def __init__(self, command: tuple[str, ...]) -> None:
        self.name = shlex.join(Path(word).name if os.path.isabs(word) else word for word in command)
        self._numbers = count(1)
        self._ended: deque[int] = deque()  # the processes that the adapter may forget
        self._events = 0
        self._cpu_s = 0.0
        self._asked = "hello"
        self._line = b""
        resources = ExitStack()
        self.stop = weakref.finalize(self, resources.close)
        self._spawn(command, resources)
        try:
            self.hello = self._exchange({"event": "hello", "version": VERSION}, Hello)
        except AdapterCrashed as crash:  # no library has run yet, so this is no finding
            raise AdapterError(str(crash)) from None

    def _spawn(self, command: tuple[str, ...], resources: ExitStack) -> None:
        self._stderr = resources.enter_context(tempfile.TemporaryFile(buffering=0))  # noqa: SIM115
        # Unlike a pipe, a socket has a timeout for writing too.
        self._socket, theirs = map(resources.enter_context, socket.socketpair())
        # The guard kills its process group when its input ends. It therefore also ends the children of a
        # wrapper script, and an adapter that hangs while this process is killed.
        guard = subprocess.Popen(
            ["/bin/sh", "-c", "read _; kill -9 0"], stdin=subprocess.PIPE, process_group=0
        )
        try:
            self._child = resources.enter_context(
                subprocess.Popen(
                    command,
                    stdin=theirs.fileno(),
                    stdout=theirs.fileno(),
                    stderr=self._stderr,
                    process_group=guard.pid,
                    env=os.environ | {"PYTHONHASHSEED": "0"},  # or Python's sets differ between processes
                )
            )
            resources.callback(self._child.kill)
        except OSError as error:
            raise AdapterError(f"cannot start the adapter {command[0]}: {error.strerror}") from None
        finally:
            resources.enter_context(guard)
            theirs.close()

    def add_process(self, server: Server) -> list[int]:
        """Return the number of a new process and, for some, that of a twin which gets the same events."""
        number = next(self._numbers)
        processes = [2 * number]
        if number <= TWINS_FIRST or number % TWINS_PERIOD == 0:
            processes.append(2 * number + 1)
        # The engines tell a process neither of its crash nor of the end of its run.
        weakref.finalize(server, self._ended.extend, processes).atexit = False
        return processes

    def ask(self, node: NodeId, processes: list[int], event: Event) -> Answer:
        """Return the answer to an event. Raise `AdapterCrashed` or `AdapterError` if there is none."""
        self._asked = f"the event {event['event']} of {node}"
        if event["event"] == "start":
            event = event | {"forget": [self._ended.popleft() for _ in range(len(self._ended))]}
        answer = self._exchange(event | {"process": processes[0]}, Answer)
        for twin in processes[1:]:
            first = self._line
            repeated = event | {"process": twin}
            if "forget" in repeated:
                repeated["forget"] = []
            if self._exchange(repeated, Answer) != answer:
                raise self.reject(
                    "it is not deterministic, since a process with the same seed and events answered "
                    f"{_quote(first, self._line)}; give each process random numbers of its own from `seed`, "
                    "read no clock but `now`, and do not depend on the order of a hash table",
                    _quote(self._line, first),
                )
        run_limits.add(EVENT_COST, 0.0)
        self._events += 1
        if self._events % CPU_PERIOD == 0:
            self._count_cpu()
        return answer

    def reject(self, reason: str, quoted: str = "") -> AdapterError:
        """Kill the adapter, and return the error for its last answer."""
        self.stop()
        line = quoted or _quote(self._line)
        return AdapterError(f"the adapter {self.name} answered {self._asked} with {line}, but {reason}")

    def _exchange(self, event: Event, model: type[Model]) -> Model:
        try:
            self._socket.settimeout(PATIENCE_S)
            self._socket.sendall(json.dumps(event).encode() + b"\n")
            self._line = self._read_line()
            answer = model.model_validate_json(self._line)
        except ValidationError as error:
            raise self.reject(_describe_problem(error)) from None
        except TimeoutError:
            self.stop()
            raise AdapterError(
                f"the adapter {self.name} did not answer {self._asked} within {PATIENCE_S:g} s; it is in a "
                "loop, or does not end its answer with a newline and flush it"
            ) from None
        except (EOFError, ConnectionError):
            raise self._describe_crash() from None
        except BaseException:  # after Ctrl-C, the answer must not reach the next run
            self.stop()
            raise
        if self._stderr.tell():  # a crash shows only what its own event has printed
            self._stderr.seek(0)
            self._stderr.truncate()
        return answer

    def _read_line(self) -> bytes:
        line = bytearray()
        deadline_s = time.monotonic() + PATIENCE_S
        self._socket.settimeout(POLL_S)
        while time.monotonic() < deadline_s:
            try:
                part = self._socket.recv(1 << 16)
            except TimeoutError:
                if self._child.poll() is None:
                    continue
                part = b""
            if not part:
                raise EOFError
            line += part
            if b"\n" in part or len(line) > LINE_MAX:
                return bytes(line)
        raise TimeoutError

    def _describe_crash(self) -> AdapterCrashed:
        with suppress(subprocess.TimeoutExpired):  # it may have closed its output before its last words
            self._child.wait(1)
        self._stderr.seek(0)
        words = " ".join(self._stderr.read(LINE_MAX).decode(errors="replace").split())
        self.stop()
        run_limits.add(CRASH_COST, 0.0)
        if len(words) > STDERR_MAX:  # Go begins with the reason, and Python ends with it
            words = f"{words[: STDERR_MAX // 2]} ... {words[-STDERR_MAX // 2 :]}"
        code = self._child.returncode
        how = f"exit code {code}" if code >= 0 else f"signal {-code}"
        ending = f"the adapter {self.name} ended with {how} during {self._asked}"
        return AdapterCrashed(f"{ending}: {words}" if words else ending)

    def _count_cpu(self) -> None:
        """Add the CPU time of the adapter to that of the simulator, so that time limits include it."""
        with suppress(psutil.Error):
            child = psutil.Process(self._child.pid)
            used_s = sum(sum(each.cpu_times()[:2]) for each in (child, *child.children(recursive=True)))
            run_limits.add(0, max(0.0, used_s - self._cpu_s))
            self._cpu_s = used_s


def _describe_problem(error: ValidationError) -> str:
    problem = error.errors()[0]
    if not problem["loc"]:
        return "that is not one JSON object; answer each event once, and write logs to the standard error"
    return f"{'.'.join(map(str, problem['loc']))} is invalid: {problem['msg']}"


def _quote(line: bytes, other: bytes = b"") -> str:
    """Return a part of a line for a message: its start, or the place where it differs from another."""
    pairs = enumerate(zip(line, other, strict=False))
    start = max(0, next((index for index, (ours, theirs) in pairs if ours != theirs), 0) - 60)
    text = line[start:].strip().decode(errors="replace")
    if start:
        text = f"...{text}"
    return f"`{text[:160]}...`" if len(text) > 160 else f"`{text}`"
