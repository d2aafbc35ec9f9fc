"""What every fault is: when it begins, how long it lasts, on what it acts, and how it is undone.

Each kind of fault is one class, a subclass of `Fault`. Its fields are the keys of its entry in `faults:`,
and `begin` does it. The class also says whether `heal` ends it and which other faults contradict it.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from math import prod
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal

from pydantic import ConfigDict, Field

from sim.faults.rates import Often
from sim.faults.triggers import Trigger
from sim.rng.distributions import Distribution
from sim.schema.base import Duration, Model, PositiveDuration
from sim.schema.distributions import Lasting
from sim.schema.quantities import Counted, Rate, Written, duration
from sim.schema.selectors import EACH, Nodes, Selector, words_of
from sim.trace.records import FaultStarted, kind_of

if TYPE_CHECKING:
    from protocols.api import Assumptions, Group
    from sim.engine.kernel import Kernel, Steps
    from sim.engine.node import Node
    from sim.engine.world import World
    from sim.rng.streams import Stream

TIMINGS = ("at", "every", "rate", "seen", "when")
BESIDE = {  # each key that refines a timing, and the timings that it goes with
    "first": ("every",),
    "jitter": ("every", "when"),
    "until": ("every", "rate", "seen"),
    "from": ("rate", "seen"),
    "delay": ("when",),
    "times": ("when",),
}

NETWORK = "shape of the network"
"""What faults act on that divide the whole network: of two at once nobody can say which groups there are."""


def _in_schema(schema: dict[str, Any], kind: type[Fault]) -> None:
    """Tell editors that there is one timing, what goes with which, and whether there is a length."""
    schema["oneOf"] = [{"required": [timing]} for timing in TIMINGS]
    schema["dependentSchemas"] = {
        key: {"anyOf": [{"required": [timing]} for timing in timings]} for key, timings in BESIDE.items()
    }
    if kind.no_length():
        del schema["properties"]["for"]


@dataclass(frozen=True, slots=True)
class Between:
    """A time that each run draws, all from `earliest` to `latest` alike: `20s..25s`."""

    earliest: int
    latest: int

    def draw(self, stream: Stream) -> int:
        """Return the time of this run."""
        return stream.randrange(self.earliest, self.latest + 1)


def _time(written: Any, _: Any) -> int | Between:
    """Read a time, or two with dots between them."""
    if not isinstance(written, str) or ".." not in written:
        return duration(written)
    earliest, latest = (duration(end.strip()) for end in written.split("..", 1))
    if earliest >= latest:
        raise ValueError(f"found {written!r}, expected the earlier time first, such as 20s..25s")
    return Between(earliest, latest)


def _time_schema() -> dict[str, Any]:
    one = duration.pattern.strip("^$")
    return {
        "type": "string",
        "pattern": rf"^{one}(?: *\.\. *{one})?$",
        "description": "a duration such as 20s, or a range such as 20s..25s",
    }


def with_article(noun: str) -> str:
    """Return a noun with its indefinite article: "a crash", "an isolation"."""
    return f"{'an' if noun.startswith(tuple('aeiou')) else 'a'} {noun}"


def in_words(value: Any) -> str:
    """Return a value from a scenario file as a short phrase."""
    if isinstance(value, Mapping) and "uniform" in value:
        return " to ".join(map(in_words, value["uniform"]))
    if isinstance(value, Mapping):
        return ", ".join(
            in_words(part) if key == "of" else key if part is True else f"{key} {in_words(part)}"
            for key, part in value.items()
        )
    if isinstance(value, list | tuple):
        return " | ".join(map(in_words, value))
    return str(value).replace("_", " ")


class Fault(Model):
    """An entry of `faults:`."""

    model_config = ConfigDict(json_schema_extra=_in_schema)

    at: Annotated[int | Between, Written(_time, _time_schema, "time")] | None = Field(
        None, description="once, at this time; 20s..25s: each run draws a time between them"
    )
    every: PositiveDuration | None = Field(None, description="periodically")
    first: Duration | None = Field(None, description="with every: the first time (default: after one period)")
    jitter: Duration | None = Field(
        None, description="with every or when: each time is up to this much later"
    )
    rate: Often | None = Field(None, description="at random, so often on average (exponential gaps)")
    seen: Counted | None = Field(None, description="at random, as often as it was counted: 4 in 18 months")
    from_: Duration | None = Field(
        None, alias="from", description="with rate or seen: not before (default 0s)"
    )
    until: Duration | None = Field(None, description="with every, rate or seen: not from then on")
    when: Trigger | None = Field(None, description="when something happens")
    delay: Duration | None = Field(None, description="with when: so much later")
    times: Annotated[int, Field(ge=1, le=10**6)] | None = Field(
        None, description="with when: how many times at most (default 1)"
    )
    stream: Annotated[int, Field(ge=0, le=10**6)] | None = Field(
        None, description="which random numbers it draws (default: its place in the list, from 0)"
    )
    description: str = Field("", description="why; shown in results")
    for_: Lasting | None = Field(None, alias="for", description="for how long (default: until healed)")

    name: ClassVar[str]
    noun: ClassVar[str]
    past: ClassVar[str]
    category: ClassVar[str] = ""
    planned: ClassVar[bool] = False
    acts_on: ClassVar[str] = ""
    heals: ClassVar[bool] = False
    at_once: ClassVar[bool] = False
    command: ClassVar[Any] = None
    hint: ClassVar[str] = ""
    example: ClassVar[str] = ""  # an entry of `faults:` in YAML, for `leadersim show` and the reference

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        cls.name = kind_of(cls).removesuffix("_fault")
        cls.noun = vars(cls).get("noun", kind_of(cls).replace("_", " "))
        cls.past = vars(cls).get("past", f"was hit by {with_article(cls.noun)}")
        cls.category = cls.category or cls.name

    @classmethod
    def main_key(cls) -> str:
        """Return the key of the first field that the subclass adds, usually its targets; "" if none."""
        own = (
            info.alias or name for name, info in cls.model_fields.items() if name not in Fault.model_fields
        )
        return next(own, "")

    @classmethod
    def describe(cls, entry: Mapping[str, Any]) -> str:
        """Return a noun phrase for an entry of `faults:`, without its timing: "pause of the leader"."""
        value = entry.get(cls.main_key(), True)
        if value is True:
            return cls.noun
        words = in_words(value)
        if isinstance(value, Mapping) and "of" not in value:
            return f"{cls.noun} {words}"
        article = "the " if words in ("leader", "service leader", "followers", "servers") else ""
        return f"{cls.noun} of {article}{words}"

    @classmethod
    def fuzz_weight(cls, tolerated: Assumptions) -> int:
        """Return how often the fuzzer draws `random_entry`, relative to other faults.

        The default, 0, means never. The built-in faults have weights from 1 to 5, which the fuzzer sets
        itself. Only faults that are registered under their `name` are asked.

        Args:
            tolerated: The fault model of the test case. Return 0 if the fault would exceed it.
        """
        return 0

    @classmethod
    def random_entry(cls, rng: Stream, target: str | list[str], duration: str) -> dict[str, Any]:
        """Return an entry of `faults:` for the fuzzer, without its timing.

        The default sets the targets and the duration. Override it if the fault has other required keys.

        Args:
            rng: The only source of randomness that may be used.
            target: A randomly chosen selector, such as "leader", or a list of node names.
            duration: A random duration on the scale of the protocol's timeouts, such as "1500us".
        """
        key = "restart_after" if "restart_after" in cls.model_fields else "for"
        return {cls.main_key(): target} | ({} if cls.at_once else {key: duration})

    @classmethod
    def start_record(cls, at_ns: int, index: int, targets: Nodes, description: str = "") -> FaultStarted:
        """Return the trace event for the start of such a fault, which is entry `index` of `faults:`."""
        traits = cls.noun, cls.past, cls.category, cls.planned, cls.at_once
        return FaultStarted(at_ns, index, cls.name, targets, description, *traits)

    def begin(self, on: ActiveFault) -> Steps | None:
        """Do it, and tell `on` how to undo it.

        With a `yield` in it, this is a SimPy process: the fault is over when it returns. If the fault ends
        before, the process is closed where it waits, and its `finally` blocks run.
        """
        raise NotImplementedError

    def touches(self, groups: tuple[Nodes, ...]) -> frozenset[Any]:
        """Return what it acts on, as pairs of `acts_on` and a node, or a link where it has two selectors.

        `groups` are the nodes that its selectors mean.
        """
        if not (self.acts_on and groups):
            return frozenset()
        links = ((a, b) for a in groups[0] for b in groups[-1] if a != b)
        return frozenset((self.acts_on, each) for each in (groups[0] if len(groups) == 1 else links))

    def stream_at(self, index: int) -> int:
        """Return the number in the names of its random streams, if it stands at that place in `faults:`."""
        return index if self.stream is None else self.stream

    def ends(self, other: Fault) -> bool:
        """Return whether it ends `other`, if that is on."""
        return False

    @property
    def classes(self) -> dict[tuple[str, ...], str]:
        """The classes of message or record that it names, by their keys."""
        return {("when", *keys): name for keys, name in self.when.classes.items()} if self.when else {}

    @property
    def duplicates(self) -> bool:
        """Whether messages may arrive twice while it is on."""
        return False

    @property
    def lasts(self) -> bool:
        """Whether anything is left that could end."""
        return not self.at_once

    @classmethod
    def no_length(cls) -> str:
        """Return why `for` cannot be said; "" if it can."""
        if "restart_after" in cls.model_fields:
            return "expected restart_after, which is when the process starts again"
        return "which happens at once" if cls.at_once else ""

    @property
    def length_ns(self) -> int | Distribution | None:
        """How long it lasts, or what draws that each time; None: until healed, or to the end of the run."""
        length_ns: int | Distribution | None = getattr(self, "restart_after", self.for_)
        return length_ns

    def often(self, group: Group) -> Rate | None:
        """Return how often it comes at random in the whole cluster; None: at times of its own."""
        one = self.seen.rate if self.seen else self.rate
        named = set[str]().union(*map(words_of, self.selectors))
        many = prod(len(getattr(group, role)) for word, role in EACH.items() if word in named)
        return one and Rate(one.per_second * many, max(1, one.period_ns // many))

    def occurrences(self, group: Group, duration_ns: int) -> int:
        """Return how often it is scheduled in a run: on average if at random, and 0 if it is triggered."""
        span_ns = max(0, min(duration_ns, self.until or duration_ns) - self.first_time[1])
        if self.every is not None:
            return -(-span_ns // self.every)
        rate = self.often(group)
        return int(self.at is not None) if rate is None else span_ns // rate.period_ns

    @property
    def fixed_at(self) -> int | None:
        """When it begins, if that is one time in every run."""
        return None if isinstance(self.at, Between) else self.at

    @property
    def first_time(self) -> tuple[str, int]:
        """The key that says when it first begins, and that time; with `when`, how long after the event.

        Of a range it is the end.
        """
        if self.at is not None:
            return "at", self.at.latest if isinstance(self.at, Between) else self.at
        if self.every is not None:
            return "first", self.every if self.first is None else self.first
        return ("from", self.from_ or 0) if self.when is None else ("delay", self.delay or 0)

    @cached_property
    def selectors(self) -> tuple[Selector, ...]:
        """Every selector in it, in the order of its fields."""
        common = Fault.model_fields
        own = (value for name, value in self if name not in common)
        return tuple(_selectors(tuple(own)))


def _selectors(value: Any) -> Iterator[Selector]:
    if isinstance(value, Selector):
        yield value
    elif isinstance(value, Model):
        yield from _selectors(tuple(part for _, part in value))
    elif isinstance(value, tuple):
        for part in value:
            yield from _selectors(part)


Mode = Annotated[
    Literal["drop", "hold"], Field(description="messages are lost, or wait until it is healed (default drop)")
]
Needed = Annotated[Lasting, Field(alias="for", description="for how long")]
"""The length of a fault that must have one: `for_: Needed`."""


# In the run -------------------------------------------------------------------------------------

Held = dict[Hashable, dict["ActiveFault | None", Any]]
"""What faults hold: for each thing, such as ("down", "n1"), the faults that hold it, the newest last."""


@dataclass(eq=False, slots=True)
class ActiveFault:
    """A fault that has begun: where it acts, and how it is undone."""

    fault: Fault
    index: int  # in `faults:`, from 0
    world: World
    stream: Stream  # the fault's own randomness
    groups: tuple[Nodes, ...]  # the nodes of each selector
    held: Held
    end_all: Callable[[Callable[[Fault], bool]], None]  # ends the other faults that are on and chosen
    _undo: list[Callable[[], Any]] = field(default_factory=list)

    @property
    def env(self) -> Kernel:
        """The SimPy environment; times are integer nanoseconds."""
        return self.world.kernel

    @property
    def stream_number(self) -> int:
        """For the names of further streams."""
        return self.fault.stream_at(self.index)

    @property
    def nodes(self) -> list[Node]:
        """The machines of the first selector."""
        return [self.world.nodes[name] for name in self.groups[0]]

    @property
    def targets(self) -> Nodes:
        """The names of all nodes that the fault names."""
        return tuple(dict.fromkeys(node for group in self.groups for node in group))

    def at_end(self, undo: Callable[[], Any]) -> None:
        """Call `undo` when the fault ends; what came last is undone first."""
        self._undo.append(undo)

    def end(self) -> None:
        """Undo everything."""
        while self._undo:
            self._undo.pop()()

    def hold(self, thing: Hashable, undo: Callable[[], Any]) -> None:
        """Hold something that several faults may hold; the last one to end calls its `undo`."""
        holders = self.held.setdefault(thing, {})
        holders[self] = None

        def release() -> None:
            if self in holders:
                del holders[self]
                if not holders:
                    undo()

        self.at_end(release)

    def replace(self, thing: Hashable, value: Any, again: Callable[[Any], Any], usual: Any = None) -> None:
        """Hold something that has a value, of which the newest counts.

        When the fault that counts ends, its `again` gets the newest value left, at last the usual one.
        """
        holders = self.held.setdefault(thing, {})
        if not holders:
            holders[None] = usual
        holders[self] = value

        def release() -> None:
            counts = next(reversed(holders)) is self
            del holders[self]
            if counts:
                again(next(reversed(holders.values())))
            if len(holders) == 1:
                holders.clear()

        self.at_end(release)

    def cut(self, pairs: list[tuple[str, str]], mode: Literal["drop", "hold"]) -> None:
        """Cut links until the fault ends."""
        self.world.network.cut(self, pairs, mode)
        self.at_end(lambda: self.world.network.heal(self))
