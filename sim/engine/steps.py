"""Records what each node does step by step, and which earlier step caused each one.

A step is one activation of a process: it handles a message or a timer, or it starts. The causes are the edges
of Lamport's happens-before relation ("Time, Clocks, and the Ordering of Events", CACM 1978). `explain` uses
them. A `StepRecorder` queues no event and draws no random number, so the run is the same with and without it.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Container, Iterator, Mapping
from copy import copy
from dataclasses import dataclass, field, is_dataclass
from functools import partial
from inspect import getmembers_static, ismemberdescriptor
from typing import Any, Literal

from protocols import tcp
from protocols.api import NOTES, Handler
from sim.engine.network.link import content
from sim.engine.node import Node
from sim.engine.recorder import Trace
from sim.trace import records

_OWN_STEP = (
    records.Started, records.Crashed, records.Paused, records.Resumed, records.StartRefused,
    records.FaultStarted, records.FaultEnded,
)  # fmt: skip
"""Trace events that happen to a node or the cluster, and are therefore not the effect of a step."""
_EFFECTS = (
    records.Led, records.Followed, records.ServiceLed, records.ServiceFollowed, records.Exited,
    records.ProcessRaised, records.Logged,
)  # fmt: skip


@dataclass(eq=False, slots=True)
class Step:
    """One activation of a process, or a trace event such as a crash.

    Attributes:
        index: Its position among all steps.
        at_ns: The simulated time.
        node: The node, or "" for a fault.
        kind: What began it. "code" is anything else that runs code, such as a thread that wakes up.
        trigger: The `Sent` message, the name of the timer, or the trace event.
        cause: The step that sent the message, or that last set the timer.
        effects: `Sent`, `Write` and `Note` objects and trace events, in order.
        delivery: For a message, its number among all deliveries; see `StepRecorder`.
        changes: The old and new values of the process's variables that it changed, if the step was watched.
    """

    index: int
    at_ns: int
    node: str
    kind: Literal["message", "timer", "event", "code"]
    trigger: Any = None
    cause: Step | None = None
    effects: list[Any] = field(default_factory=list)
    delivery: int = 0
    changes: dict[str, tuple[Any, Any]] = field(default_factory=dict)


@dataclass(eq=False, slots=True)
class Sent:
    """A message, with the step that sent it (None if that is unknown) and the steps that handled it."""

    source: str
    target: str
    message: Any
    step: Step | None = None
    receipts: list[Step] = field(default_factory=list)


@dataclass(eq=False, slots=True)
class Write:
    """A saved record. `synced_at_ns` is None if its fsync did not complete."""

    record: Any
    synced_at_ns: int | None = None


@dataclass(frozen=True, slots=True)
class Note:
    """An event that a protocol reported; see `protocols.api.NOTES`."""

    kind: str
    values: tuple[Any, ...]


class StepRecorder:
    """Observes the nodes of one run, which must not have started; implements `sim.engine.node.Observer`.

    Args:
        trace: The trace of the run.
        nodes: Its nodes.
        from_ns: Before this time only trace events are recorded, which bounds the cost of a long run.
        drop: The number of a delivery that the receiver does not get, or 0. If the message is a TCP segment,
            its retransmissions are dropped too.
        watch: The indexes of the steps whose `changes` are wanted. Finding them is slow.
    """

    def __init__(
        self, trace: Trace, nodes: Mapping[str, Node], from_ns: int, drop: int = 0, watch: Container[int] = ()
    ) -> None:
        self.steps: list[Step] = []
        self.current: Step | None = None  # the step whose handler is running, or has raised
        self._trace, self._nodes, self._from_ns = trace, nodes, from_ns
        self._drop, self._dropped, self._deliveries = drop, (None, ""), 0
        self._watch, self._events_seen = watch, 0
        self._latest: dict[str, Step] = {}
        self._in_flight: dict[int, tuple[Any, Sent]] = {}  # by the id of the copy, which is kept alive here
        self._unsynced: defaultdict[str, deque[Write]] = defaultdict(deque)
        self._timers: dict[tuple[str, str], tuple[int, Step | None]] = {}  # the deadline, and what set it
        for node in nodes.values():
            node.observer = self
        trace.listen("saving", self._saving)
        trace.listen("saved", self._saved)
        trace.listen("crashed", self._crashed)
        for kind in NOTES:
            trace.listen(kind, partial(self._noted, kind))

    # Called by the nodes ------------------------------------------------------------------------

    def sending(self, source: str, target: str, message: Any) -> Any:
        """Return a copy to send. A process may send one object many times, and each needs an identity."""
        if self._trace.now < self._from_ns:
            return message
        step, parcel = self._step_of(source), copy(message)
        sent = Sent(source, target, message, step)
        step.effects.append(sent)
        self._in_flight[id(parcel)] = parcel, sent
        return parcel

    def handling(self, node: str, handler: Handler, source: str, parcel: Any) -> None:
        """Pass a message to its handler as one step."""
        self._deliveries += 1
        if self._drop and self._drops(node, parcel):
            return
        if self._trace.now < self._from_ns:
            handler(source, parcel)
            return
        _, sent = self._in_flight.get(id(parcel)) or (None, Sent(source, node, parcel))
        step = self._begin(node, "message", sent, sent.step)
        step.delivery = self._deliveries
        sent.receipts.append(step)
        self._run(step, partial(handler, source, sent.message))

    def firing(self, node: str, name: str, callback: Callable[[], None]) -> None:
        """Call a timer's callback as one step."""
        if self._trace.now < self._from_ns:
            callback()
        else:
            _, cause = self._timers.pop((node, name), (0, None))
            self._run(self._begin(node, "timer", name, cause), callback)

    def _drops(self, node: str, parcel: Any) -> bool:
        payload = content(parcel)
        if self._deliveries == self._drop:
            self._dropped = payload, node
            return True
        return payload is not parcel and payload is self._dropped[0] and node == self._dropped[1]

    # Steps and their effects --------------------------------------------------------------------

    def collect_events(self) -> None:
        """Assign the new trace events to steps. Call this once more at the end of the run."""
        events = self._trace.events[self._events_seen :]
        self._events_seen += len(events)
        for event in events:
            if isinstance(event, _OWN_STEP):
                self._add(event.at_ns, getattr(event, "node", ""), "event", event)
            elif isinstance(event, _EFFECTS):
                self._step_at(event.node, event.at_ns).effects.append(event)
            elif isinstance(event, records.WriteJudged | records.AnomalyDetected):
                self._step_at(event.resource, event.at_ns).effects.append(event)

    def _add(self, at_ns: int, node: str, kind: Any, trigger: Any = None, cause: Step | None = None) -> Step:
        step = self._latest[node] = Step(len(self.steps), at_ns, node, kind, trigger, cause)
        self.steps.append(step)
        return step

    def _begin(self, node: str, kind: str, trigger: Any, cause: Step | None) -> Step:
        self.collect_events()
        return self._add(self._trace.now, node, kind, trigger, cause)

    def _run(self, step: Step, call: Callable[[], None]) -> None:
        outer, self.current = self.current, step
        process = self._nodes[step.node].process
        before = dict(_variables(process, "", set())) if step.index in self._watch else None
        self._note_timers(step.node, None)  # those set outside any handler, as at the start of the process
        call()
        if before is not None:
            after = _variables(process, "", set())
            step.changes = {name: (old, new) for name, new in after if (old := before.get(name, new)) != new}
        self.collect_events()
        self.current = outer
        self._note_timers(step.node, step)

    def _note_timers(self, node: str, step: Step | None) -> None:
        for timer in self._nodes[node].clock.timers:
            key = node, timer.name
            if timer.deadline >= 0 and timer.deadline != self._timers.get(key, (-1,))[0]:
                self._timers[key] = timer.deadline, step

    def _step_at(self, node: str, at_ns: int) -> Step:
        """Return the node's latest step. Code that runs at the same instant, outside a handler, joins it."""
        latest = self._latest.get(node)
        return latest if latest is not None and latest.at_ns == at_ns else self._add(at_ns, node, "code")

    def _step_of(self, node: str) -> Step:
        self.collect_events()
        return self._step_at(node, self._trace.now)

    def _crashed(self, node: str) -> None:
        self._unsynced[node].clear()
        self._timers = {key: value for key, value in self._timers.items() if key[0] != node}

    def _saving(self, node: str, record: Any) -> None:
        write = Write(record)
        self._unsynced[node].append(write)
        if self._trace.now >= self._from_ns:
            self._step_of(node).effects.append(write)

    def _saved(self, node: str, count: int) -> None:
        unsynced = self._unsynced[node]
        for _ in range(min(count, len(unsynced))):
            unsynced.popleft().synced_at_ns = self._trace.now

    def _noted(self, kind: str, node: str, *values: Any) -> None:
        if self._trace.now >= self._from_ns:
            self._step_of(node).effects.append(Note(kind, values))


_SIMULATOR = __name__.removesuffix("engine.steps")  # the prefix of its modules, which is longer in a wheel


def _variables(owner: Any, path: str, seen: set[int]) -> Iterator[tuple[str, Any]]:
    """Yield the numbers, flags and texts among the attributes of a process and of its components."""
    seen.add(id(owner))
    slots = (name for name, _ in getmembers_static(type(owner), ismemberdescriptor))
    values = {name: getattr(owner, name, None) for name in slots} | getattr(owner, "__dict__", {})
    for name, value in values.items():
        module = type(value).__module__
        if value is None or isinstance(value, int | float | str):
            yield path + name, value
        elif (
            module not in ("builtins", tcp.__name__)
            and not module.startswith(_SIMULATOR)
            and not callable(value)
        ):
            is_record = is_dataclass(value) and value.__dataclass_params__.frozen  # type: ignore[union-attr]
            if not is_record and id(value) not in seen and path.count(".") < 3:
                yield from _variables(value, f"{path}{name}.", seen)
