"""The interface between a protocol and the environment that runs it.

A protocol is a class whose methods are called one at a time, for each message and timer. It acts only through
the `Host` that it was given, and has no clock, randomness or network of its own. It can therefore be
unit-tested with a `RecordingHost`, and would run unchanged over real sockets.

Each process has one FIFO outbox, and a save is a barrier in it. A message sent after a `save` leaves only
when that save is durable; a message sent before it does not wait. "Persist before replying" is therefore just
the order of two lines.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from dataclasses import Field, dataclass, field, fields
from functools import partial
from typing import (
    Any,
    ClassVar,
    Literal,
    Protocol,
    TypeVar,
    dataclass_transform,
    get_args,
)

from protocols.common.randomness import Random
from protocols.quorum_rules import QuorumRules

MS = 1_000_000
"""One millisecond. All times and durations are integer nanoseconds."""
SECOND = 1000 * MS
"""One second, in nanoseconds."""

NodeId = str
Handler = Callable[[NodeId, Any], None]
T = TypeVar("T")

# Frozen dataclasses cost a third of a run's time, so they are used only under `python -X dev`. The tests run
# every scenario once in that mode, to show that no code mutates a message.
_FROZEN = sys.flags.dev_mode


@dataclass_transform(frozen_default=True)
def message(cls: type[T]) -> type[T]:
    """Class decorator for values passed to `Host.send`.

    Instances must not be mutated, because sender and receiver share them. `python -X dev` enforces this.

    `explain` and the message diagrams call a message by its `label`: a few words for the operation, such as
    "request vote". It is a class attribute without an annotation, or a property if it depends on the
    content. Without one, the name of the class is put into words.

    A leader that loses its role for no visible reason is timed from its last contact with its servers. An
    error reply, or a ping that only tests a connection, may set `is_contact` to False in the same way.

    Args:
        cls: A class with annotated fields.

    Returns:
        The class as a slotted dataclass.

    Example:
        >>> from leadersim.protocol import message
        >>> @message
        ... class Heartbeat:
        ...     term: int
        ...     label = "still leading"
        >>> Heartbeat(3)
        Heartbeat(term=3)
    """
    return dataclass(slots=True, frozen=_FROZEN)(cls)


def label_of(message: Any) -> str:
    """Return the label of a message, or else the name of its class in words."""
    label = getattr(message, "label", None)
    if isinstance(label, str):
        return label
    return re.sub("(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", " ", type(message).__name__).lower()


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def record(cls: type[T]) -> type[T]:
    """Class decorator for values passed to `Host.save`. Instances must not be mutated.

    Args:
        cls: A class with annotated fields.

    Returns:
        The class as a slotted dataclass.

    Example:
        >>> from leadersim.protocol import record
        >>> @record
        ... class Voted:
        ...     term: int
        ...     candidate: str
        >>> Voted(3, "n1").candidate
        'n1'
    """
    return message(cls)


class Timer(Protocol):
    """A named one-shot timer of a process, created by `Host.timer`. A crash cancels it."""

    def set(self, after_ns: float) -> None:
        """Start the timer, replacing any earlier deadline.

        Args:
            after_ns: The delay in nanoseconds, measured on the node's local clock, which may drift.
                A float is rounded up, and a negative delay counts as 0.
        """

    def cancel(self) -> None:
        """Stop the timer. This has no effect if it is not set."""


RestartPolicy = Literal["kubelet", "systemd", "never"] | int
"""Who restarts a process after `Host.exit`, or a fixed delay in nanoseconds."""


class Host(Protocol):
    """A process's only access to the network, its disk, its clocks and the trace."""

    @property
    def id(self) -> NodeId:
        """The name of this node, such as "n1"."""

    @property
    def random(self) -> Random:
        """The random stream of this node."""

    @property
    def tcp(self) -> Any:
        """The TCP stack of the machine, which the built-in protocols use. Its interface is private."""

    def send(self, to: NodeId, message: Any) -> None:
        """Send a message once all records saved so far are durable.

        The network may delay, drop, duplicate or reorder the message. A message to the node itself arrives
        without delay, but only after the current handler has returned. A message whose class sets
        `overtakes_saves = True` leaves at once, as if another thread had sent it.

        Args:
            to: The name of the receiving node.
            message: An instance of a class decorated with `message`.
        """

    def save(self, record: Any) -> None:
        """Write a record to this node's disk. Messages sent afterwards wait until it is durable.

        Args:
            record: An instance of a class decorated with `record`. It is passed to `Storage.apply`.
        """

    def timer(self, name: str, callback: Callable[[], None]) -> Timer:
        """Return this process's timer with the given name. A new timer is not set.

        Args:
            name: The name, which appears in traces. The view of the cluster in `play` and in reports shows
                the time left on a timer that is named "election" or "lease end".
            callback: Called when the timer fires. It is ignored if the timer exists already.
        """

    def now(self) -> int:
        """Return the local monotonic clock, in nanoseconds since an arbitrary start."""

    def wall(self) -> int:
        """Return the local wall clock, in nanoseconds since 1970. It may jump in either direction."""

    def exit(self, reason: str) -> None:
        """End this process when the current handler returns. It stops leading at once.

        Messages that it has sent still travel, unless they wait for the disk. It is restarted according to
        `ProtocolSpec.restart`, unless it was asked to `Stop`.

        Args:
            reason: A short explanation for the trace, such as "leader election lost".
        """

    def lead(self, term: int | None = None) -> None:
        """Report that this node considers itself the leader from now on.

        Args:
            term: The term, epoch or fencing token of this leadership. A protocol that has none, such as a
                plain lease, leaves it out. The simulator then numbers the leaderships, but no store can
                use these numbers for fencing.
        """

    def follow(self, reason: str) -> None:
        """Report that this node no longer considers itself the leader.

        Args:
            reason: A short explanation for the trace, such as "lease expired". After "released" or
                "resigned", the wait for the next holder counts as idle time and not as an outage.
        """

    def note(self, kind: str, *values: Any) -> None:
        """Report a protocol event to the trace and the invariants.

        Args:
            kind: A key of `NOTES`.
            *values: The values that `NOTES` lists for this kind, in that order.
        """

    def noter(self, kind: str) -> Callable[..., None]:
        """Return a function that is equivalent to `note(kind, ...)`, but faster.

        Args:
            kind: A key of `NOTES`.
        """

    def narrate(self, sentence: str, /, **values: Any) -> None:
        """Record a step that this process takes now, and why, for `leadersim explain` to tell.

        Only a full trace keeps it, and it changes nothing in the run. Call it before the `lead` or `follow`
        that it explains. Steps that differ only in their node or in numbers are told once, with their count.

        Args:
            sentence: A constant text in the past tense, without the node as its subject, and with a slot
                for each value to show: "heard nothing from {leader} for {silence_ns}".
            **values: Texts, such as the names of nodes, numbers, or lists of texts. A name that ends in
                `_ns` is a duration in nanoseconds. `lasts_ns` is how long the effect of the step lasts, as
                with a back-off, or None for until the next election. A step from before an incident is told
                if its effect reaches into it. `session` fills the slot `{client}` with the client that the
                note "session_granted" names.
        """


@record
class Entry:
    """An entry of a replicated log.

    Attributes:
        term: The term of the leader that created the entry.
        command: The command for the state machine.
    """

    term: int
    command: Any


class ReplicatedLog(Protocol):
    """The read-only view of a log that invariants inspect. Indices start at 1."""

    @property
    def first_index(self) -> int:
        """The index of the oldest retained entry, or `last_index + 1` if there is none."""

    @property
    def last_index(self) -> int:
        """The index of the newest entry, or of the snapshot if there is no entry."""

    def entry(self, index: int) -> Entry:
        """Return the entry at `index`, which lies between `first_index` and `last_index` inclusive.

        Args:
            index: The position in the log, from 1.
        """


class Storage(Protocol):
    """A disk image: the state built from all durable records, which survives a crash.

    An image may also implement `KeepsLog`, `VotingStorage` and `PreloadableStorage`.
    """

    def apply(self, record: Any) -> None:
        """Update the image with a record that has become durable. Records arrive in the order of saving.

        Args:
            record: A value that the process passed to `Host.save`.
        """

    def copy(self) -> Storage:
        """Return an independent copy, which a restarted process may keep and change."""


class EmptyStorage:
    """The storage of a role that persists nothing.

    Example:
        >>> from leadersim.protocol import EmptyStorage
        >>> EmptyStorage().apply("a record")
    """

    def apply(self, record: Any) -> None:
        """Discard a record.

        Args:
            record: What the process saved.
        """

    def copy(self) -> EmptyStorage:
        """Return this object itself, since it has no state."""
        return self


class VotingStorage(Storage, Protocol):
    """The disk image of a server that votes. Invariants inspect the stored vote."""

    @property
    def current_term(self) -> int:
        """The highest term that the server has seen."""

    @property
    def voted_for(self) -> NodeId | None:
        """The candidate that it voted for in that term, if any."""


class PreloadableStorage(Storage, Protocol):
    """A disk image that can start with log entries. A scenario's `initial:` block requires this."""

    def preload(self, length: int) -> None:
        """Fill the empty log with `length` entries.

        Args:
            length: The number of entries. All are of term 1 and uncommitted.
        """


class Process(Protocol):
    """One incarnation of a node's program. Every restart creates a new instance.

    Only `handlers` and `start` are required. The optional abilities are:

    - `log` (`KeepsLog`): expose a replicated log to the invariants.
    - `leads()` (`SupportsLeads`): check the leadership before acting.
    - `resign()` (`SupportsResign`): give up the leadership.
    - `campaign()` (`SupportsCampaign`): start an election on command.
    - `stays_out_of(term)` (`MayLagBehind`): be exempt from catching up with a leader.
    - `reads_alone()` (`LeaseReader`): answer reads under a lease.
    - `unsynced()` (`UsesPageCache`): write to files without waiting for the disk.
    - `control(daemon, action)` (`RunsDaemons`): let a fault hit one of several programs.
    - Handlers for `Request`, `Refused`, `Stop`, `TransferLeadership` and `ChangeMembers`.
    """

    @property
    def handlers(self) -> Mapping[type, Handler]:
        """The handler of each message class, called as `handler(source, message)`.

        Messages of other classes are ignored.
        """

    def start(self) -> None:
        """Start the process. This is called once, before any handler or timer."""


# Optional abilities of a process ----------------------------------------------------------------
# The simulator looks these up by name. A process needs no base class for them.


class KeepsLog(Protocol):
    """A process or disk image with a replicated log, which the log invariants then check."""

    @property
    def log(self) -> ReplicatedLog:
        """The log. A leader with a log counts as serving from its first commit."""


class SupportsLeads(Protocol):
    """A process that can check whether it still leads, as an application would before it acts.

    Without this method, a process leads from its call of `Host.lead` until its call of `Host.follow`. The
    invariants always go by these calls, so exclusive leadership needs a bound on pauses even with it.
    """

    def leads(self) -> int | None:
        """Return the term in which the process leads, judged by its local clock, or None.

        A process may also answer True or False, which it must do if it has no terms.
        """


class SupportsResign(Protocol):
    """A process that can give up its leadership. See `ProtocolSpec.releases_lock`."""

    def resign(self) -> None:
        """Stop leading, and let another contender take over."""


class SupportsCampaign(Protocol):
    """A process that can be made to start an election. The `campaign` fault requires this."""

    def campaign(self) -> None:
        """Start an election now, without waiting for a timeout."""


class MayLagBehind(Protocol):
    """A process that the rules of its protocol may prevent from following a legitimate leader."""

    def stays_out_of(self, term: int) -> bool:
        """Return whether it cannot follow the leader of `term`, which exempts it from `left_behind`.

        Args:
            term: The term of the current leader.
        """


class LeaseReader(Protocol):
    """A process that answers reads locally while it holds a lease."""

    def reads_alone(self) -> bool:
        """Return whether it would answer a read now without contacting another node."""


class UsesPageCache(Protocol):
    """A process that writes without fsync. Such data survives its crash, but not that of its machine."""

    def unsynced(self) -> Iterable[Any]:
        """Return the records that the kernel would still write to the disk if the process ended now."""


DaemonAction = Literal["crash", "stop", "start", "pause", "resume"]


class RunsDaemons(Protocol):
    """A process that stands for several programs of one machine, which `ProtocolSpec.daemons` lists."""

    def control(self, daemon: str, action: DaemonAction) -> None:
        """Send a signal to one program, or start it. The others keep running.

        Args:
            daemon: The key of the program.
            action: "crash" is SIGKILL, "stop" a graceful shutdown, "pause" SIGSTOP and "resume" SIGCONT.
        """


# Describing a protocol --------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Group:
    """The names of all nodes, by role.

    Attributes:
        contenders: The nodes that compete for the leadership.
        servers: The members of the service that decides who leads. If the contenders decide among themselves,
            as in Raft, they are the servers too.
        clients: The clients of the workload.
        resources: The external resources that leaders write to.
    """

    contenders: tuple[NodeId, ...]
    servers: tuple[NodeId, ...]
    clients: tuple[NodeId, ...] = ()
    resources: tuple[NodeId, ...] = ()


# Parameters ------------------------------------------------------------------------------------

Unit = Literal["duration", "duration_range", "count", "flag", "ratio", "text", "rate", "bytes", "file"]
ParameterKind = Literal[
    "lease", "election_timeout", "tick", "renew_deadline", "renewal", "heartbeat", "poll", "validity",
    "timeout", "safeguard", "pause_bound", "hold_time",
]  # fmt: skip
"""The role of a parameter in its protocol, the most important first. `parameter` describes each kind."""


def parameter(
    default: Any,
    unit: Unit,
    doc: str,
    minimum: int | float | None = None,
    choices: Sequence[str] = (),
    *,
    kind: ParameterKind | None = None,
    mitigation: tuple[str | bool | int, str] | None = None,
    requires: str | None = None,
    internal: bool = False,
) -> Any:
    """Declare a field of the parameters dataclass of a protocol or workload.

    Args:
        default: The default, as it is stored (see `unit`).
        unit: How a scenario writes the value, and how it is stored. "duration": `150ms`, an int of
            nanoseconds. "duration_range": `[150ms, 300ms]`, two such ints. "count": an int. "flag": a bool.
            "ratio": `1.2` or `5%`, a float. "text": a str. "rate": `100/s`, the mean gap in nanoseconds.
            "bytes": `1MiB` or an int. "file": a path or a mapping; see `ProtocolSpec.read_config`.
        doc: The description that `leadersim show` prints.
        minimum: The smallest allowed value, as it is stored.
        choices: The values that a text may have, or examples of them. If "true" is one of them, a scenario
            may write `true` and `false` without quotes.
        kind: The role of the parameter. `show` lists parameters with a kind first, and `explain` derives
            its mitigations from it. If no parameter of a protocol has a kind, it halves and doubles every
            duration instead, and reports the cost as unknown.

            - "lease": the duration of a lease or session. It is halved and doubled.
            - "election_timeout": the silence after which an election starts. It is halved and doubled.
            - "renew_deadline": how long a leader tries to renew before it steps down. It is halved.
            - "renewal", "heartbeat", "poll": the interval at which a holder renews its lease, a leader
              sends heartbeats, or a waiting contender asks again. It is halved.
            - "timeout": any other limit on silence that can cost a leader its role. It is only lengthened.
            - "pause_bound": the longest process pause to tolerate. It is raised to the scenario's pauses.
            - "validity": how a holder decides that its lease is still valid. See `mitigation`.
            - "safeguard": an optional protection, such as pre-vote. See `mitigation`.
            - "tick": the unit in which other timeouts are counted. It is not changed.
            - "hold_time": the time after which a leader resigns voluntarily. It is not a timeout.
        mitigation: For a flag, a text or a safeguard, the value to try as a mitigation, as it is stored, and
            its cost in words.
        requires: The name of another parameter. This one has no effect while that one is 0 or false, and
            a scenario that sets it then is refused. "name=value" requires a text to have that value, and
            "not " in front reverses the condition.
        internal: Whether only tests, presets and the fuzzer need the parameter. A scenario can set it, but
            `show` does not list it, and neither an editor nor an error message suggests it.

    Returns:
        A dataclass field whose metadata holds all arguments but `default`.

    Raises:
        ValueError: `kind` is unknown, or `mitigation` is missing where it is required, or given elsewhere.

    Example:
        >>> from leadersim.protocol import SECOND, parameter
        >>> session_ttl = parameter(15 * SECOND, "duration", "Duration of a session.", kind="lease")
        >>> session_ttl.metadata["kind"]
        'lease'
    """
    if kind is not None and kind not in get_args(ParameterKind):
        raise ValueError(f"unknown kind {kind!r}; expected one of {', '.join(get_args(ParameterKind))}")
    if (mitigation is not None) != (kind == "safeguard" or (kind is not None and unit in ("flag", "text"))):
        raise ValueError(
            "`mitigation` is required for a flag or text with a `kind` or a safeguard, and only allowed there"
        )
    metadata = {"unit": unit, "doc": doc, "minimum": minimum, "choices": tuple(choices), "internal": internal}
    tuning = {"kind": kind, "mitigation": mitigation, "requires": requires}
    return field(default=default, metadata=metadata | tuning)


def has_effect(requires: str | None, value_of: Callable[[str], Any]) -> bool:
    """Return whether a parameter's `requires` is met; `value_of` returns the value of a named parameter."""
    if requires is None:
        return True
    name, _, wanted = requires.removeprefix("not ").partition("=")
    value = value_of(name)
    return (value == wanted if wanted else bool(value)) != requires.startswith("not ")


def listed_fields(parameters: Any) -> list[Field[Any]]:
    """Return the fields of a parameters dataclass that are meant for users: all but the internal ones."""
    return [declared for declared in fields(parameters) if not declared.metadata["internal"]]


def effective_fields(parameters: Any) -> list[Field[Any]]:
    """Return the fields of a parameters dataclass that have an effect, given the values of this instance."""
    value_of = partial(getattr, parameters)
    return [each for each in fields(parameters) if has_effect(each.metadata["requires"], value_of)]


def fields_of_kind(parameters: Any, kind: ParameterKind) -> list[Field[Any]]:
    """Return the fields of a parameters dataclass that have the given kind, in declaration order."""
    return [declared for declared in fields(parameters) if declared.metadata["kind"] == kind]


def timeout_fields(parameters: Any) -> list[Field[Any]]:
    """Return the fields that decide how long a leader may be silent. Without kinds, any duration may."""
    effective = effective_fields(parameters)
    if not any(declared.metadata["kind"] for declared in fields(parameters)):
        return [each for each in effective if each.metadata["unit"].startswith("duration")]
    kinds = ("lease", "election_timeout", "renew_deadline", "timeout", "tick")
    return [each for each in effective if each.metadata["kind"] in kinds]


def longest_poll_ns(parameters: Any) -> int:
    """Return how long a contender may take to ask for a lock again; 0 if it does not poll."""
    longest_ns = 0
    for declared in fields_of_kind(parameters, "poll"):
        value = getattr(parameters, declared.name)
        if isinstance(value, tuple):
            longest_ns = max(longest_ns, *value)
        elif isinstance(value, int):  # and not a choice such as `waiters: notify`
            longest_ns = max(longest_ns, value)
    # Clients add jitter to their polling interval: up to 120 % in client-go.
    return 3 * longest_ns


@dataclass(frozen=True, slots=True)
class Role:
    """A kind of node in a protocol, and how to create its processes.

    Attributes:
        name: "contender" or "server"; see `Group`.
        prefix: The prefix of the node names. "n" gives n1, n2 and so on.
        count: A function from the protocol's parameters to the number of nodes.
        create: Called at every start as `create(host, group, parameters, image)`, where `image` is a copy of
            the node's `Storage`. It returns the process.
        storage: A function that returns an empty disk image. Leave it out, or pass None, if the processes
            keep nothing on disk; whatever they save is then discarded.
        create_lossless: Replaces `create` in scenarios whose faults cannot delay or break a connection, as
            docs/concepts/modelling.md lists them. It may leave out TCP, which doubles the cost of a message.
        lossless_pause_ns: The longest pause, in nanoseconds, that the connections certainly survive. A
            scenario with a longer one uses `create`. None means that no pause needs TCP.
    """

    name: Literal["contender", "server"]
    prefix: str
    count: Callable[[Any], int]
    create: Callable[[Host, Group, Any, Any], Process]
    storage: Callable[[], Storage] = EmptyStorage
    create_lossless: Callable[[Host, Group, Any, Any], Process] | None = None
    lossless_pause_ns: int | None = None

    def __post_init__(self) -> None:
        storage: object = self.storage  # users may pass None, which readers then need not handle
        if storage is None:
            object.__setattr__(self, "storage", EmptyStorage)
        if self.name not in ("contender", "server"):
            raise ValueError(f'the name of a role is "contender" or "server", not {self.name!r}')
        if not callable(self.count):
            raise TypeError(f"the count of a role is a function, as in count=lambda parameters: {self.count}")


@dataclass(frozen=True, slots=True)
class Daemon:
    """One of several programs on the machine of a contender, which a fault can hit alone.

    Attributes:
        key: What a fault gives as `process:`.
        name: Its name in sentences.
        restarted_by: The name of the program that restarts it, or "" if only the fault does.
    """

    key: str
    name: str
    restarted_by: str = ""


@dataclass(frozen=True, slots=True)
class Assumptions:
    """The fault model under which a protocol is safe. A limit of None means that it needs none.

    A violation that occurs after a run has exceeded a limit is reported as beyond the assumptions.

    Attributes:
        clock_rate_ppm: The largest rate error of any clock, in parts per million.
        pause_ns: The longest process pause, in nanoseconds.
        stable_storage: Whether data that a disk reported as durable must survive a crash.
        clock_error_ns: The largest difference between a wall clock and true time, in nanoseconds.
        delay_ns: The longest message delay, in nanoseconds.
        down_at_once: The largest number of nodes that are down at the same time. Without stable storage, a
            restarted node counts as down until it leads or knows a leader.

    Example:
        >>> from leadersim.protocol import SECOND, Assumptions
        >>> Assumptions(clock_rate_ppm=500, pause_ns=2 * SECOND).stable_storage
        True
    """

    clock_rate_ppm: int | None = None
    pause_ns: int | None = None
    stable_storage: bool = True
    clock_error_ns: int | None = None
    delay_ns: int | None = None
    down_at_once: int | None = None


class WorkloadNode(Protocol):
    """A client or resource that a workload adds to the cluster."""

    @property
    def create(self) -> Callable[[Host, Any], Process]:
        """A function that creates the node's process from its host and its disk image."""

    @property
    def storage(self) -> Storage:
        """The initial disk image."""


class Workload(Protocol):
    """What the simulator needs from a workload to add it to a cluster."""

    def clients(self, parameters: Any, /) -> tuple[str, ...]:
        """Return the names of the client nodes."""

    def resources(self, parameters: Any, protocol: ProtocolSpec, /) -> tuple[str, ...]:
        """Return the names of the external resources that leaders write to."""

    def attach(self, parameters: Any, world: Any, /) -> Mapping[str, WorkloadNode]:
        """Connect the workload to the simulation that is being built, and return its nodes by name."""


class Hosting(Protocol):
    """Executes the runs of a hosted program, which need an operating-system process of their own."""

    def __call__(self, run: Callable[[Any, int], T], scenario: Any, seed: int, echo: bool, /) -> T:
        """Return `run(scenario, seed)`, called in such a process. `echo` shows the program's output."""


RELEASED = ("released", "resigned")
"""The reasons for `Host.follow` that mean that a leader gave up its leadership on purpose."""


@dataclass(frozen=True, slots=True)
class Environment:
    """The network and the disks of a cluster while no fault is active, as `ProtocolSpec.rules` sees them.

    Attributes:
        round_trip_ns: The median round trip between the two servers that are furthest apart, in nanoseconds.
        contender_round_trip_ns: The same between a contender and a server.
        slow_fsyncs: Durations in nanoseconds, each with the share of fsyncs that take at least so long.

    Example:
        >>> from leadersim.protocol import MS, Environment, get
        >>> etcd = get("etcd-cluster")
        >>> [rule.fix for rule in etcd.rules(etcd.parameters(), Environment(round_trip_ns=140 * MS))]
        [{'election_timeout': 1400000000}]
    """

    round_trip_ns: int = MS
    contender_round_trip_ns: int = MS
    slow_fsyncs: tuple[tuple[int, float], ...] = ()


@dataclass(frozen=True, slots=True)
class BrokenRule:
    """A rule that the settings break, although the product accepts them.

    `run` and `check` warn about it, and no command recommends such settings.

    Attributes:
        code: The code of its finding. For a protocol of your own, use `BrokenRule.unsafe`.
        parameters: The names of the parameters that the rule is about, beginning with the one to change.
        fix: The values that satisfy it, as they are stored, by parameter. It is empty if there are none.
        source: Where the rule is stated, or from what it follows.
        fields: The further fields of the finding, with durations in seconds.
        only_if_stated: Whether the product has no default for the first parameter. The protocol's default is
            then a guess, and the rule applies only to a scenario that sets the parameter.

    Example:
        >>> from leadersim.protocol import SECOND, BrokenRule
        >>> BrokenRule.unsafe("the lease ends before it is renewed", lease=2 * SECOND).parameters
        ('lease',)
    """

    code: str
    parameters: tuple[str, ...]
    fix: Mapping[str, Any]
    source: str
    fields: Mapping[str, Any] = field(default_factory=dict)
    only_if_stated: bool = False

    @classmethod
    def unsafe(cls, reason: str, /, **fix: Any) -> BrokenRule:
        """Return the rule that settings must be safe, even if the faults of a scenario do no harm.

        Args:
            reason: Why they are unsafe, as a clause.
            **fix: The values that make them safe, as they are stored.
        """
        return cls("unsafe-settings", tuple(fix), fix, "the protocol's own guarantees", {"notice": reason})


class Remark(str):
    """A notice that only gives background, such as a derived default or a general trait of a client library.

    It is shown with --verbose. Any other notice is shown with every result of its scenario.

    Example:
        >>> from leadersim.protocol import Remark
        >>> Remark("request_timeout is 5 s")
        'request_timeout is 5 s'
    """

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class ProtocolSpec:
    """The description of a protocol, from which scenarios are validated and clusters are built.

    Attributes:
        name: The name under which scenarios refer to the protocol.
        summary: A one-line description.
        parameters: A frozen dataclass whose fields are declared with `parameter`.
        roles: The kinds of node. Without a "server" role, the contenders are the servers too.
        check: A function from the parameters to the reasons why they are refused, one sentence for each. By
            default all are accepted.
        rules: A function from the parameters and an `Environment` to a `BrokenRule` for each rule that
            accepted settings break. `run`, `tune`, `explain` and `check` all apply these rules.
        term_name: The protocol's own word for a term, such as "epoch" or "ballot".
        assumptions: The fault model under which the protocol is safe.
        assume: A function from the parameters to the assumptions. If given, it replaces `assumptions`.
        exclusive_leadership: Whether two nodes that consider themselves leader at the same time are a
            violation. This is true for leases, and false for Raft.
        ordered_terms: Whether a later leadership always has a higher term. If false, terms only identify
            acquisitions, as Redlock's random values do. To allow fencing, contenders must then report
            `acquiring` with the term before each attempt, and implement `SupportsResign`.
        releases_lock: Whether `SupportsResign.resign` frees a lock that any contender, including this one,
            can then acquire. Only then does the workload distributed-lock resign after each critical
            section. A leadership transfer, an exit and a lease that is left to expire are not releases.
        quorum_rules: A function from the parameters to what a leader needs in order to be elected, to remain
            leader and to serve. The default is a majority of the servers; see `QuorumRules`.
        replication: Whether the contenders are a primary and its replicas, which store the clients' writes
            themselves and may lose confirmed ones in a failover, as PostgreSQL and Redis do.
        schedule: For a protocol whose leader runs a scheduled job, as with ShedLock. A function from the
            parameters to the interval between runs and the duration of the job, in nanoseconds. The first
            run is due at the start, and a duration of 0 means until the next one. A run for which no node
            begins to lead is counted as a missed job.
        daemons: The programs of a contender, if it has several. It then implements `RunsDaemons`.
        read_config: Reads the product's own configuration, which the parameter `config` of the unit "file"
            names. It takes the text of the file or a mapping, and the names of the parameters that the
            scenario sets. It returns values for the parameters, which the scenario's override, or raises
            ValueError. The value of `config` has an attribute `written`, a mapping without secrets that
            replaces the path when the scenario is saved.
        times_ns: The time scales of the protocol in nanoseconds, used if no parameter is a duration.
        presets: The product defaults that a scenario can select with `preset:`.
        guarantees: The names of the invariants that are checked in addition to the generic ones.
        conditions: A function from the parameters to conditional guarantees. It maps the name of an invariant
            to the further assumptions that it needs, or to None if these parameters do not guarantee it. The
            invariant is no longer checked once the run exceeds those assumptions.
        workload: For a protocol that issues its own writes, the workload that checks them. It replaces the
            scenario's workload, and its parameters are None.
        hosting: Executes the runs of a hosted program; `service` sets it. None for a state machine.
        tolerates: For a service, the faults under which it promises at most one leader; see `service`.
        notices: A function from the parameters to what the user should know about them: one line for each
            value that the real program derives, rounds or caps. A line that holds for the defaults too should
            be a `Remark`.
        not_modelled: The keys of settings that users expect and the model lacks, each with an explanation.
        restart: How a process is restarted after `Host.exit`, unless the scenario sets `nodes.restart`.
            "kubelet": after 1 s, and then with a back-off from 10 s to 5 min. "systemd": after 100 ms, but at
            most five starts in 10 s. "never". An int is a fixed delay in nanoseconds.

    Example:
        >>> from leadersim.protocol import get
        >>> raft = get("raft")
        >>> raft.exclusive_leadership, [role.name for role in raft.roles]
        (False, ['contender'])
    """

    name: str
    summary: str
    parameters: type
    roles: tuple[Role, ...]
    check: Callable[[Any], Iterable[str]] = lambda parameters: ()
    term_name: str = "term"
    assumptions: Assumptions = Assumptions()
    assume: Callable[[Any], Assumptions] | None = None
    exclusive_leadership: bool = False
    ordered_terms: bool = True
    releases_lock: bool = False
    quorum_rules: Callable[[Any], QuorumRules] = lambda parameters: QuorumRules()
    replication: bool = False
    schedule: Callable[[Any], tuple[int, int]] | None = None
    daemons: tuple[Daemon, ...] = ()
    read_config: Callable[[str | Mapping[str, Any], Container[str]], Mapping[str, Any]] | None = None
    times_ns: tuple[int, ...] = (100_000_000,)
    presets: tuple[Preset, ...] = ()
    guarantees: tuple[str, ...] = ()
    conditions: Callable[[Any], Mapping[str, Assumptions | None]] = lambda parameters: {}
    workload: Workload | None = None
    hosting: Hosting | None = None
    notices: Callable[[Any], Iterable[str]] = lambda parameters: ()
    not_modelled: tuple[tuple[str, str], ...] = ()
    restart: RestartPolicy = "systemd"
    rules: Callable[[Any, Environment], Iterable[BrokenRule]] = lambda parameters, environment: ()
    tolerates: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        for declared in fields(self.parameters):
            if "unit" not in declared.metadata:
                name = f"{self.parameters.__name__}.{declared.name}"
                raise TypeError(f"{name} must be declared as `= parameter(default, unit, doc)`")

    @property
    def is_hosted(self) -> bool:
        """Whether the protocol is a real program, whose code, timers and messages only its runs can see."""
        return self.hosting is not None

    @property
    def is_service(self) -> bool:
        """Whether `leadersim.service` made it from a user's program, unlike a hosted database."""
        return self.is_hosted and not self.replication

    def assumed(self, parameters: Any) -> Assumptions:
        """Return the protocol's assumptions for an instance of its parameters dataclass.

        Args:
            parameters: An instance of the dataclass `ProtocolSpec.parameters`.
        """
        return self.assumptions if self.assume is None else self.assume(parameters)

    def guarantees_for(self, parameters: Any) -> tuple[str, ...]:
        """Return the names of the non-generic invariants that hold with these parameters.

        Args:
            parameters: An instance of the dataclass `ProtocolSpec.parameters`.
        """
        conditions = self.conditions(parameters)
        names = [*self.guarantees, *conditions]
        if self.exclusive_leadership:
            names.append("exclusive_leadership")
            if self.ordered_terms:
                names.append("token_order")
        return tuple(name for name in dict.fromkeys(names) if conditions.get(name, True) is not None)


# Clients ---------------------------------------------------------------------------------------


@message
class Request:
    """A client's command, which servers execute at most once (Raft paper, §8).

    Attributes:
        client: The client's name. Together with `serial` it identifies the command.
        serial: The client's sequence number, from 1. Several commands may be outstanding at a time.
        oldest: The lowest outstanding serial. Servers may forget the replies to lower ones.
        command: `("put", key, value)`, `("get", key)` or `("cas", key, old, new)`.
    """

    client: NodeId
    serial: int
    oldest: int
    command: tuple[Any, ...]

    @property
    def label(self) -> str:
        """The operation and its key."""
        return " ".join(map(str, self.command[:2]))


@message
class Reply:
    """The answer to a `Request`.

    Attributes:
        client: The client of the request.
        serial: The serial of the request.
        outcome: "ok" if the command was executed, "not_leader" if this server certainly did not execute it,
            and "unknown" if the server lost its leadership before it knew the result.
        value: The result, if the outcome is "ok".
        leader: A hint at the current leader, if the server has one.
        term: The server's term.
    """

    client: NodeId
    serial: int
    outcome: Literal["ok", "not_leader", "unknown"]
    value: Any
    leader: NodeId | None
    term: int

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return {"ok": "ok", "not_leader": "not the leader", "unknown": "outcome unknown"}[self.outcome]


@message
class Refused:
    """Notification that a machine is up but its process is not running (connection refused).

    A process that handles this class receives it after sending to such a node.

    Attributes:
        target: The node whose process is not running.
    """

    target: NodeId

    kind: ClassVar[str] = "refused"
    label = "connection refused"
    is_contact = False


# Events that protocols report -------------------------------------------------------------------


NOTES: dict[str, tuple[str, ...]] = {
    # Elections.
    "campaigned": ("term",),  # became a candidate in that term
    "vote_granted": ("candidate", "term"),
    "vote_refused": ("candidate", "term", "reason"),
    # An attempt to acquire the leadership under this token begins. Only without `ordered_terms`.
    "acquiring": ("token",),
    "leader_known": ("leader", "term"),  # first heard of that leader in that term
    "term_seen": ("term",),  # the node's own term (Raft's current_term) is now this
    # Whether the leader has a quorum of followers, where it can lose them although all are up and reachable.
    "followed_by_quorum": ("has_quorum",),
    # The replicated log. Entries are `Entry` objects, and indices start at 1.
    "appended": ("prev_index", "prev_term", "entries"),  # to the node's log, after prev_index
    "truncated": ("from_index",),  # the entries from this index on were removed
    "acknowledged": ("server", "index"),  # the leader now counts that server's copy of its log up to index
    "committed": ("index", "term"),  # commit index, and the term of the node that reports it
    "applied": ("first_index", "entries"),  # to the state machine, in order
    "restored": ("index", "term"),  # the state machine was replaced by a snapshot up to index
    "membership": ("voters", "outgoing", "learners"),  # the configuration that this node now uses
    # A primary with replicas executed a client's write; reported by `protocols.common.replication.Commits`.
    "written": ("client", "serial", "position"),
    # Client sessions, reported by each server.
    "session_granted": ("session", "client"),  # that client opens it through this server
    "session_opened": ("session",),  # the transaction that opens it was applied here
    "session_closed": ("session",),  # the transaction that closes it was applied here
    "znode_created": ("path", "session"),  # an ephemeral node of that session
    "znode_removed": ("path", "session", "deleted"),  # deleted: explicitly, not by expiry
    "session_renewed": ("session", "length"),  # the leader extended it to `length` ns from now
    "session_inherited": ("session", "length"),  # a new leader lets it last for `length` ns from now
    "session_expired": ("session",),  # the leader found it expired, and will close it
    # By this process's clock, that node's lease now ends `length` ns from now, or is gone if that is 0.
    "lease_observed": ("holder", "length"),
    # The process detected that the condition of a guarantee (`ProtocolSpec.conditions`) no longer holds.
    "condition_broken": ("property",),
}


# Admin commands ---------------------------------------------------------------------------------


@message
class TransferLeadership:
    """Admin command to hand over the leadership (Ongaro's dissertation, §3.10).

    Attributes:
        to: The successor, or None to let the leader choose the most suitable node.
    """

    to: NodeId | None = None

    label = "transfer leadership"


@message
class ChangeMembers:
    """Admin command to change the membership. Nodes that it does not name keep their status.

    Attributes:
        voters: The nodes that become voting members.
        learners: The nodes that become non-voting members.
        removed: The nodes that leave the cluster.
    """

    voters: tuple[NodeId, ...] = ()
    learners: tuple[NodeId, ...] = ()
    removed: tuple[NodeId, ...] = ()

    label = "change members"


@message
class Stop:
    """Request to shut down gracefully (SIGTERM).

    A process that does nothing on SIGTERM must have no handler for this class. It then ends at once, the user
    is told so, and the failover does not count as a planned handover. A process that shuts down in order
    but does not hand over its leadership has a handler, and the attribute `hands_over = False`.

    Attributes:
        done: The function that the process calls when it is ready to exit. `Host.exit` does the same.
    """

    done: Callable[[], None]

    label = "SIGTERM"


# Presets ----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Setting:
    """The value of one parameter in a `Preset`.

    Attributes:
        value: The value as it is stored, for example nanoseconds rather than "100ms".
        source: Where the value is documented.
    """

    value: Any
    source: str


@dataclass(frozen=True, slots=True)
class Preset:
    """The default settings of a product. Parameters that it omits keep the protocol's defaults.

    Attributes:
        name: The name that a scenario gives as `preset:`.
        summary: A one-line description.
        settings: The settings, by parameter name.

    Example:
        >>> from leadersim.protocol import SECOND, Preset, Setting
        >>> Preset("acme-1", "Acme 1.0", {"lease": Setting(SECOND, "acme.conf")}).values()
        {'lease': 1000000000}
    """

    name: str
    summary: str
    settings: Mapping[str, Setting]

    def values(self) -> dict[str, Any]:
        """Return the stored value of each parameter that the preset sets."""
        return {name: setting.value for name, setting in self.settings.items()}
