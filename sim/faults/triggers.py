"""Triggers: events that start a fault or stop the run.

For example: `when: {event: leader_elected, term: ">= 3"}`.
"""

from __future__ import annotations

import re
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, Annotated, Any, Self

from pydantic import Field, ValidationInfo, model_validator

from protocols.api import NOTES
from sim.faults.class_names import ClassName, find_unknown_class
from sim.syntax.base import Context, Model, PositiveDuration, nearest
from sim.syntax.mistakes import Mistake, raise_all
from sim.syntax.quantities import Syntax, describe
from sim.syntax.selectors import SelectorContext, TriggerTargets, resolve
from sim.trace.expectation import OPERATORS
from sim.trace.records import kind_of

if TYPE_CHECKING:
    from protocols.common.tcp import Connection
    from sim.rng.streams import Stream
    from sim.world import World

REQUEST_SENT = "request_sent"
EVENTS: dict[str, str] = {
    "leader_elected": "led",  # a node starts to act as leader
    "leader_lost": "followed",  # it steps down, or crashes as leader
    "leader_serves": "served",  # a new leader is elected and, if it has a log, past its first commit
    "service_leader_elected": "service_led",  # a server of a coordination service becomes its leader
    "service_leader_lost": "service_followed",
    "crashed": "crashed",
    "restarted": "started",
    "paused": "paused",
    "resumed": "resumed",
    "saving": "saving",  # a record was handed to the disk, and is not durable yet
    "saved": "saved",  # a record became durable
    "received": "received",  # a message from another node reached the process
    REQUEST_SENT: REQUEST_SENT,  # a hosted program sends a request; see `leadersim._addons.hosted.requests`
    **{kind: kind for kind in NOTES},  # what protocols report
}
"""Maps each event name in a scenario to its kind in `sim.kinds`."""

_WITH_RECORD = ("saving", "saved")
_MAY_LAST = ("leader_elected", "leader_serves")
_WITHOUT_TERM = (
    *("crashed", "restarted", "paused", "resumed", "received", REQUEST_SENT, *_WITH_RECORD),
    *(kind for kind, values in NOTES.items() if "term" not in values),
)
_TERM = re.compile(r"(==|!=|<=|>=|<|>)?\s*(0|[1-9][0-9]{0,17})")


@dataclass(eq=False, slots=True)
class Request:
    """A request that a hosted program is sending. It is the value of the event `request_sent`."""

    node: str
    connection: Connection  # the sender's end
    text: str  # as a full trace shows it
    sent_ns: int
    answered_ns: int | None = None
    instead_of_reply: Callable[[], object] | None = None  # if set, it is called, and the reply is dropped

    def let_reply_pass(self) -> None:
        """Have the program get the reply after all."""
        self.instead_of_reply = None


@dataclass(frozen=True, slots=True, eq=False)
class RecordedRequest:
    """A request, and the circumstances in which it was sent.

    Attributes:
        node: The sender.
        text: The request in the language of the program.
        sent_ns: When it was sent.
        answered_ns: When its reply arrived, or None if none did.
        role: "holder" if the sender led, "waiter" if another node did, "candidate" if none did, and "" for
            a server.
        line: The source line that sent it.
        stack: The file and line of each call that led to it.
        tolerated: The kinds of fault under which the sender guaranteed at most one leader.
    """

    node: str
    text: str
    sent_ns: int
    answered_ns: int | None
    role: str
    line: str
    stack: tuple[tuple[str, int], ...]
    tolerated: tuple[str, ...]


def begins_like(text: str, pattern: str) -> bool:
    """Return whether a request begins with a pattern, in which only `*` is special.

    >>> begins_like("GET /jobs/7?watch=1", "GET /jobs/*?"), begins_like("GET /jobs/70", "GET /jobs/*?")
    (True, False)
    """
    return fnmatchcase(text, re.sub(r"[\[?]", r"[\g<0>]", pattern) + "*")


@dataclass(frozen=True, slots=True)
class TermCondition:
    """A condition on the term of an event, such as `>= 3`. `operator` is a key of `OPERATORS`."""

    operator: str
    value: int

    def holds(self, term: int) -> bool:
        """Return whether `term` satisfies it."""
        return OPERATORS[self.operator](term, self.value)


def _term(value: object, _: Context) -> TermCondition:
    """Parse a number, or an operator and a number."""
    match = _TERM.fullmatch(str(value)) if type(value) in (int, str) else None
    if match is None:
        raise ValueError(f'found {describe(value)}, expected a term such as 3, or a condition such as ">= 3"')
    return TermCondition(match[1] or "==", int(match[2]))


def _term_schema() -> dict[str, Any]:
    return {"anyOf": [{"type": "integer", "minimum": 0}, {"type": "string", "pattern": f"^{_TERM.pattern}$"}]}


TermField = Annotated[TermCondition, Syntax(_term, _term_schema)]


class Trigger(Model):
    """An event in the run. Only events that match every given key count."""

    event: str = Field(description="the name of the event", json_schema_extra={"enum": list(EVENTS)})
    node: TriggerTargets | None = Field(None, description="count only events at these nodes")
    term: TermField | None = Field(
        None, description='count only events whose election term meets this condition, such as 3 or ">= 3"'
    )
    nth: Annotated[int, Field(ge=1, le=10**9)] = Field(
        1, description="trigger only on every nth matching event: 2 means the second, the fourth and so on"
    )
    record: ClassName | None = Field(
        None,
        description="with the events saving and saved: count only disk records of this type, such as "
        "hard_state",
    )
    message: ClassName | None = Field(
        None, description="with the event received: count only messages of this type, such as request_vote"
    )
    request: Annotated[str, Field(min_length=1, max_length=200)] | None = Field(
        None,
        description="with the event request_sent: count only requests that begin with this text, where * "
        "stands for any text",
    )
    lasting: PositiveDuration | None = Field(
        None,
        description="with the events leader_elected and leader_serves: trigger once the node has led for "
        "this long",
    )

    @model_validator(mode="after")
    def _check_keys(self, info: ValidationInfo[Context]) -> Self:
        raise_all(Mistake(text).at(key) for key, text in self._find_misfits())
        raise_all(self._find_impossible_keys(info.context))
        return self

    def _find_impossible_keys(self, context: Context) -> Iterator[Mistake]:
        """Yield a mistake for each reason why the scenario's protocol can never have this event."""
        spec = context.protocol
        if spec is None or spec.is_hosted:  # the classes of a program are loaded in another process
            return
        if self.event == REQUEST_SENT:
            yield Mistake(
                "this event exists only when you test your own service; for the messages of "
                f"{context.protocol_name}, use `received`"
            ).at("event")
        yield from find_unknown_class("record", self.record)
        yield from find_unknown_class("message", self.message)

    def _find_misfits(self) -> Iterator[tuple[str, str]]:
        """Yield each key that does not fit the event, with the reason."""
        event = self.event
        if event not in EVENTS:
            yield "event", f"unknown event '{event}'{nearest(event, EVENTS)}"
        if self.record is not None and event not in _WITH_RECORD:
            yield "record", f"`record` applies only to {' and '.join(_WITH_RECORD)}, not to {event}"
        if self.message is not None and event != "received":
            yield "message", f"`message` applies only to the event received, not to {event}"
        if self.request is not None and event != REQUEST_SENT:
            yield "request", f"`request` applies only to the event {REQUEST_SENT}, not to {event}"
        if self.term is not None and event in _WITHOUT_TERM:
            yield "term", f"the event {event} has no term"
        if self.lasting is not None and event not in _MAY_LAST:
            yield "lasting", f"only {' and '.join(_MAY_LAST)} accept `lasting`, not {event}"

    # At run time --------------------------------------------------------------------------------

    def watch(self, world: World, stream: Stream, callback: Callable[[str, Request | None], None]) -> None:
        """Call `callback(node, request)` whenever the trigger fires. It ignores the warm-up.

        Args:
            world: The running simulation.
            stream: The source of randomness for random selectors.
            callback: Called with the name of the node at which the event occurred, and its request if any.
        """
        seen = 0

        def count(node: str, request: Request | None = None) -> None:
            nonlocal seen
            seen += 1
            if seen % self.nth == 0:
                callback(node, request)

        def on_event(node: str, *values: Any) -> None:
            if world.now < 0 or not self._matches(node, values, world, stream):
                return
            if self.lasting is None:
                count(node, values[0] if self.event == REQUEST_SENT else None)
            else:
                _if_still_leader(world, node, values[0], self.lasting, count)

        if self.event == "saved":
            _each_record(world, on_event)
        elif world.group.has_lock_service:
            world.trace.listen(EVENTS[self.event], on_event)
        else:  # the leader of the contenders is the service leader too
            world.trace.listen(EVENTS[self.event.removeprefix("service_")], on_event)

    def _matches(self, node: str, values: tuple[Any, ...], world: World, stream: Stream) -> bool:
        if self.event == "restarted" and values[0] == 0:
            return False  # the first start of a process is not a restart
        if self.node is not None and node not in resolve(self.node, SelectorContext(world, stream, node)):
            return False
        if self.term is not None and not self.term.holds(values[self._term_position]):
            return False
        if self.request is not None:
            return begins_like(values[0].text, self.request)
        named = self.record or self.message
        return named is None or kind_of(type(values[0])) == named

    @property
    def _term_position(self) -> int:
        return NOTES[self.event].index("term") if self.event in NOTES else 0


def _if_still_leader(
    world: World, node: str, term: int, duration_ns: int, callback: Callable[[str], None]
) -> None:
    """Call `callback(node)` after `duration_ns`, if the node has led in that term without interruption."""
    leader = world.nodes[node]
    incarnation = leader.incarnation

    def check(_: object) -> None:
        if leader.leading_term == term and leader.incarnation == incarnation:
            callback(node)

    world.kernel.call_at(world.now + duration_ns, check)


def _each_record(world: World, on_event: Callable[[str, Any], None]) -> None:
    """Call `happened(node, record)` for every record that becomes durable; the disk only counts them."""
    waiting: defaultdict[str, deque[object]] = defaultdict(deque)

    def on_saved(node: str, count: int) -> None:
        for _ in range(count):
            on_event(node, waiting[node].popleft())

    world.trace.listen("saving", lambda node, record: waiting[node].append(record))
    world.trace.listen("saved", on_saved)
    # A record that was not durable when the process ended never will be.
    world.trace.listen("crashed", lambda node: waiting[node].clear())
