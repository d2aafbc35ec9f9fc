"""The contract between a protocol and whatever runs it.

A protocol is a class whose methods are called one at a time with what happened, and which acts only
through the narrow `Host` that it was given. It reads no clock, no randomness and no network of its
own, so that it can be unit-tested with a `RecordingHost` (`protocols.testing`) and would run
unchanged over real sockets.

The outbox is one FIFO per process and a save is a barrier: what is sent after a `save` leaves only
once that save is durable, what is sent before it does not wait. "Persist before replying" is thus
the order of two lines.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import Field, dataclass, field, fields
from typing import (
    Any,
    ClassVar,
    Concatenate,
    Literal,
    ParamSpec,
    Protocol,
    TypeVar,
    dataclass_transform,
    get_args,
)

MS = 1_000_000
"""One millisecond. All times and durations are integer nanoseconds."""
SECOND = 1000 * MS
"""One second, in nanoseconds."""

NodeId = str
Handler = Callable[[NodeId, Any], None]
T = TypeVar("T")
P = ParamSpec("P")

# Freezing costs a third of a whole run, so it is on under `python -X dev` only; the tests run every
# scenario once in that mode, which proves that nobody mutates a message.
_FROZEN = sys.flags.dev_mode


@dataclass_transform(frozen_default=True)
def message(cls: type[T]) -> type[T]:
    """Make `cls` a slotted dataclass that must not be changed once it was built."""
    return dataclass(slots=True, frozen=_FROZEN)(cls)


@dataclass_transform(frozen_default=True)
def record(cls: type[T]) -> type[T]:
    """Do the same to a record: what is written to disk (`Host.save`), or kept of a run."""
    return message(cls)


class Timer(Protocol):
    """A named alarm of one process; `set` replaces what was set before."""

    def set(self, after_ns: int) -> None:
        """Fire once, `after_ns` nanoseconds from now on the node's *local* clock."""

    def cancel(self) -> None:
        """Do not fire; harmless when nothing is set."""


class Random(Protocol):
    """The node's own stream; the same draws for the same seed on every machine and version."""

    def random(self) -> float:
        """Return a float in [0, 1)."""

    def randrange(self, start: int, stop: int) -> int:
        """Return an integer in [start, stop)."""

    def choice(self, items: Sequence[T]) -> T:
        """Return one of `items`."""


class Host(Protocol):
    """All that a process can do."""

    @property
    def id(self) -> NodeId:
        """This node's name."""

    @property
    def random(self) -> Random:
        """This node's own stream."""

    def send(self, to: NodeId, message: Any) -> None:
        """Send; unreliable. To itself: delivered at once after the barrier, never re-entrantly."""

    def save(self, record: Any) -> None:
        """Write to the log of this node; a barrier for everything sent afterwards."""

    def timer(self, name: str, callback: Callable[[], None]) -> Timer:
        """Return this process's timer of that name, not set yet."""

    def now(self) -> int:
        """Return the local monotonic clock, in nanoseconds since an arbitrary start."""

    def wall(self) -> int:
        """Return the local wall clock, in nanoseconds since 1970; it may step."""

    def connect(self, to: NodeId) -> None:
        """Be told, by a `Refused`, when the process that runs at `to` now ends and its machine stays up.

        What the operating system tells the other end of a TCP connection. It holds for these two
        incarnations; a process that handles no `Refused` is not told.
        """

    def lead(self, term: int) -> None:
        """Say that this node thinks from now on that it leads, under `term`."""

    def follow(self, reason: str) -> None:
        """Say that this node no longer thinks that it leads, and why."""

    def note(self, kind: str, *values: Any) -> None:
        """Report a protocol event, one of the kinds in `NOTES`, for traces and checkers."""

    def noter(self, kind: str) -> Callable[..., None]:
        """Return a function of the values that reports events of that kind, for what is reported often."""


@record
class Entry:
    """One slot of a replicated log: the term of the leader that made it, and its command."""

    term: int
    command: Any


class ReplicatedLog(Protocol):
    """What checkers may look at, from outside: the attribute `log` of a process or image that keeps one."""

    @property
    def first_index(self) -> int:
        """Index of the oldest entry still there; `last_index + 1` when there is none."""

    @property
    def last_index(self) -> int:
        """Index of the newest entry, or of the snapshot when there is none."""

    def entry(self, index: int) -> Entry:
        """Return the entry at `index`, first_index <= index <= last_index."""


class Storage(Protocol):
    """What survives a crash: the records saved so far, folded into an image."""

    def apply(self, record: Any) -> None:
        """Fold one record, in the order of saving; called when it is durable."""

    def copy(self) -> Storage:
        """Return an independent copy, which a restarted process may keep and change."""


class VotingStorage(Storage, Protocol):
    """The same for a server that votes: checkers look at its vote from outside."""

    @property
    def current_term(self) -> int:
        """The newest term that it has seen."""

    @property
    def voted_for(self) -> NodeId | None:
        """Who has its vote in that term."""


class Process(Protocol):
    """One incarnation of one node; it may have `resign()`: give up the leadership, its work is done."""

    @property
    def handlers(self) -> Mapping[type, Handler]:
        """For each class of message: what to call with (source, message). Others are ignored."""

    def start(self) -> None:
        """Begin; called once, before anything else."""


class SupportsLeads(Protocol):
    """A process that can be asked whether it leads, as its own code would ask before it acts.

    A process without this method is taken to believe what it last said by `Host.lead` and `Host.follow`.
    """

    def leads(self) -> int | None:
        """Return the term under which it leads, judged now by its local clock; None: it does not."""


class MayLagBehind(Protocol):
    """A process that may be unable to follow a rightful leader, by the rules of its protocol."""

    def stays_out_of(self, term: int) -> bool:
        """Return whether that is so for the leader of `term`; then it need not catch up (`left_behind`)."""


class LeaseReader(Protocol):
    """A process that may answer reads without asking anybody, for as long as it has a lease."""

    def reads_alone(self) -> bool:
        """Return whether it would do so now."""


@dataclass(frozen=True, slots=True)
class Group:
    """Who is who: node names by role, in order.

    Contenders want to lead. Servers are the members of a service that decides who does; where the
    contenders decide among themselves, as in Raft, they are the servers too.
    """

    contenders: tuple[NodeId, ...]
    servers: tuple[NodeId, ...]
    clients: tuple[NodeId, ...] = ()
    resources: tuple[NodeId, ...] = ()


# Parameters ------------------------------------------------------------------------------------

Unit = Literal["duration", "duration_range", "count", "flag", "ratio", "text", "rate"]
ParameterKind = Literal[
    "lease", "election_timeout", "tick", "renew_deadline", "renewal", "heartbeat", "poll", "validity",
    "safeguard", "pause_bound", "hold_time",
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
    mitigation: tuple[str | bool, str] | None = None,
    requires: str | None = None,
) -> Any:
    """Declare a field of the parameters dataclass of a protocol or workload.

    Args:
        default: The default, as it is stored (see `unit`).
        unit: How a scenario writes the value, and how it is stored. "duration": `150ms`, an int of
            nanoseconds. "duration_range": `[150ms, 300ms]`, two such ints. "count": an int. "flag": a bool.
            "ratio": `1.2` or `5%`, a float. "text": a str. "rate": `100/s`, the mean gap in nanoseconds.
        doc: The description that `leadersim show` prints.
        minimum: The smallest allowed value, as it is stored.
        choices: The values that a text may have, or examples of them.
        kind: The role of the parameter. `show` lists parameters with a kind first, and `explain` and
            `year --halve` derive their mitigations from it. If no parameter of a protocol has a kind, they
            halve and double every duration instead, and report the cost as unknown.

            - "lease": the duration of a lease or session. It is halved and doubled.
            - "election_timeout": the silence after which an election starts. It is halved and doubled.
            - "renew_deadline": how long a leader tries to renew before it steps down. It is halved.
            - "renewal", "heartbeat", "poll": the interval at which a holder renews its lease, a leader
              sends heartbeats, or a waiting contender asks again. It is halved.
            - "pause_bound": the longest process pause to tolerate. It is raised to the scenario's pauses.
            - "validity": how a holder decides that its lease is still valid. See `mitigation`.
            - "safeguard": an optional protection, such as pre-vote. See `mitigation`.
            - "tick": the unit in which other timeouts are counted. It is not changed.
            - "hold_time": the time after which a leader resigns voluntarily. It is not a timeout.
        mitigation: For a flag or text, the value to try as a mitigation, and its cost in words.
        requires: The name of another parameter. This one has no effect while that one is 0 or false.

    Returns:
        A dataclass field whose metadata holds all arguments but `default`.

    Raises:
        ValueError: `kind` is unknown, or a flag or text has a kind without a `mitigation`, or vice versa.

    Example:
        >>> session_ttl = parameter(15 * SECOND, "duration", "Duration of a session.", kind="lease")
        >>> session_ttl.metadata["kind"]
        'lease'
    """
    if kind is not None and kind not in get_args(ParameterKind):
        raise ValueError(f"unknown kind {kind!r}; expected one of {', '.join(get_args(ParameterKind))}")
    if (mitigation is not None) != (kind is not None and unit in ("flag", "text")):
        raise ValueError("`mitigation` is required for a flag or text with a `kind`, and only allowed there")
    metadata = {"unit": unit, "doc": doc, "minimum": minimum, "choices": tuple(choices)}
    tuning = {"kind": kind, "mitigation": mitigation, "requires": requires}
    return field(default=default, metadata=metadata | tuning)


def fields_of_kind(parameters: Any, kind: ParameterKind) -> list[Field[Any]]:
    """Return the fields of a parameters dataclass that have the given kind, in declaration order."""
    return [declared for declared in fields(parameters) if declared.metadata["kind"] == kind]


@dataclass(frozen=True, slots=True)
class Role:
    """One kind of node of a protocol, and how to make its processes."""

    name: Literal["contender", "server"]
    prefix: str  # names are prefix + number, from 1
    count: Callable[[Any], int]  # from the parameters
    create: Callable[[Host, Group, Any, Any], Process]  # host, group, parameters, stored image
    storage: Callable[[], Storage]


@dataclass(frozen=True, slots=True)
class Assumptions:
    """What a protocol needs to be safe; None: it needs nothing of the kind."""

    clock_rate_ppm: int | None = None  # no clock runs faster or slower by more
    pause_ns: int | None = None  # no process stands still for longer
    stable_storage: bool = True
    clock_error_ns: int | None = None  # no wall clock is further from the truth
    delay_ns: int | None = None  # no message takes longer
    # No more nodes are down at once; without stable storage, until they lead or know a leader.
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


class Runner(Protocol):
    """Executes a run in another operating-system process."""

    def __call__(
        self, function: Callable[Concatenate[Any, P], T], scenario: Any, /, *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Call `function(scenario, *args, **kwargs)` in the other process, and return its result."""


@dataclass(frozen=True, slots=True)
class ProtocolSpec:
    """Everything that a scenario and a cluster need to know of a protocol."""

    name: str
    summary: str
    parameters: type  # a frozen dataclass of `parameter` fields
    roles: tuple[Role, ...]  # contenders are servers too where no role "server" is declared
    check: Callable[[Any], Iterable[str]]  # parameters -> broken rules, one sentence each
    term_name: str = "term"
    assumptions: Assumptions = Assumptions()
    assume: Callable[[Any], Assumptions] | None = None  # parameters -> assumptions, where they depend on them
    exclusive_leadership: bool = False  # True: two leaders at once are a bug (leases), not Raft
    # False: terms tell acquisitions apart and no more (a random value); see sim.cluster.leader_events.
    # The contenders note
    # `acquiring` before each attempt, with the term that it is for, and have a method `resign`: so they can
    # be fenced all the same (sim.workloads.fencing).
    ordered_terms: bool = True
    # True: the servers know nothing of each other, and a contender needs a majority of them (Redlock).
    independent_servers: bool = False
    times_ns: tuple[int, ...] = (100_000_000,)  # on which time scales it works, if no setting is a time
    presets: tuple[Preset, ...] = ()  # what `preset:` in a scenario may name
    guarantees: tuple[str, ...] = ()  # properties of its own, by name, beside the generic ones
    # parameters -> property -> what it takes beside the assumptions; None: not promised with these settings.
    # Such a promise is not judged any more once its condition is broken.
    conditions: Callable[[Any], Mapping[str, Assumptions | None]] = lambda parameters: {}
    # What judges its writes, in place of the scenario's workload: it writes by itself.
    workload: Workload | None = None
    # Where runs take place, if not in this process: calls a function of `sim.run` there, with its arguments.
    runner: Runner | None = None

    def assumed(self, parameters: Any) -> Assumptions:
        """Return what the protocol needs to be safe when it is set so."""
        return self.assumptions if self.assume is None else self.assume(parameters)

    def guarantees_for(self, parameters: Any) -> tuple[str, ...]:
        """Return the names of its promises beside the generic ones, when it is set so."""
        conditions = self.conditions(parameters)
        names = [*self.guarantees, *conditions]
        if self.exclusive_leadership:
            names += ["exclusive_leadership", "token_order"][: 1 + self.ordered_terms]
        return tuple(name for name in dict.fromkeys(names) if conditions.get(name, True) is not None)


# Clients ---------------------------------------------------------------------------------------
# A command is a tuple: ("put", key, value), ("get", key), ("cas", key, old, new).


@message
class Request:
    """A client's command. (client, serial) names it; a server executes it at most once (Raft §8).

    Clients number their commands from 1 and may have several open at a time; `oldest` is the lowest
    serial that is still open, so that servers may forget the replies below it.
    """

    client: NodeId
    serial: int
    oldest: int
    command: tuple[Any, ...]


@message
class Reply:
    """The answer to a `Request`.

    outcome: "ok" done, `value` is the result; "not_leader" certainly not done here and `leader` may
    be a hint; "unknown" the server cannot tell (it lost its leadership meanwhile).
    """

    client: NodeId
    serial: int
    outcome: Literal["ok", "not_leader", "unknown"]
    value: Any
    leader: NodeId | None
    term: int


@message
class Refused:
    """Told to a sender that handles it: the target's machine is up but its process is not running."""

    target: NodeId

    kind: ClassVar[str] = "refused"


# Events that protocols report -------------------------------------------------------------------


NOTES: dict[str, tuple[str, ...]] = {
    # liveness of the election
    "campaigned": ("term",),  # became a candidate in that term
    "vote_granted": ("candidate", "term"),
    "vote_refused": ("candidate", "term", "reason"),
    # begins to acquire what that token will stand for; of protocols without `ordered_terms`
    "acquiring": ("token",),
    "leader_known": ("leader", "term"),  # first heard of that leader in that term
    "term_seen": ("term",),  # the node's own term (Raft's current_term) is now this
    # a replicated log; entries are `Entry` objects, indices start at 1
    "appended": ("prev_index", "prev_term", "entries"),  # to the own log, after prev_index
    "truncated": ("from_index",),  # entries from that index on were removed from the own log
    "committed": ("index", "term"),  # commit index, and the term of the node that reports it
    "applied": ("first_index", "entries"),  # to the state machine, in order
    "restored": ("index", "term"),  # the state machine was replaced by a snapshot up to index
    "membership": ("voters", "outgoing", "learners"),  # in force from now on at this node
    # sessions of clients, at each server
    "session_opened": ("session",),  # the transaction that opens it was applied here
    "session_closed": ("session",),  # the transaction that closes it was applied here
    "znode_created": ("path", "session"),  # an ephemeral node of that session
    "znode_removed": ("path", "session", "deleted"),  # by that session; deleted: by its wish, not its end
    "session_renewed": ("session", "length"),  # the leader lets it last so many nanoseconds from now
    "session_expired": ("session",),  # the leader finds that its time is over, and will close it
    # what only the process can tell; that promise is not judged any more (`ProtocolSpec.conditions`)
    "condition_broken": ("property",),
}


# Orders of an administrator ---------------------------------------------------------------------


Operation = Literal["transfer", "members"]


@message
class TransferLeadership:
    """Let another node lead, `to` or whichever is best fit (Dissertation §3.10)."""

    to: NodeId | None = None


@message
class ChangeMembers:
    """Change who the members are: these get a vote, these only learn, and these are no members any more."""

    voters: tuple[NodeId, ...] = ()
    learners: tuple[NodeId, ...] = ()
    removed: tuple[NodeId, ...] = ()


@message
class Stop:
    """End in an orderly way, and call `done` then (SIGTERM). Without a handler the process just ends."""

    done: Callable[[], None]


# Presets ----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Setting:
    """One parameter of a preset: its value as it is stored (ns, not "100ms"), and where it is from."""

    value: Any
    source: str


@dataclass(frozen=True, slots=True)
class Preset:
    """A product's defaults; a parameter that it does not name keeps the protocol's own default."""

    name: str
    summary: str
    settings: Mapping[str, Setting]

    def values(self) -> dict[str, Any]:
        """Return the stored value of each parameter that the preset sets."""
        return {name: setting.value for name, setting in self.settings.items()}
