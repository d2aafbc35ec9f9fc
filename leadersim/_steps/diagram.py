"""The message diagram of an execution: a line for each node, an arrow for each message, and what followed."""

import re
import textwrap
from collections import Counter
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field, fields, is_dataclass
from functools import partial
from itertools import groupby
from typing import Any

from analysis.formatting import format_duration
from analysis.grouping import group_by
from analysis.render import Code
from protocols.api import MS, Entry, NodeId, Reply, Request, label_of
from protocols.common.tcp import Reset
from sim.kinds import KINDS
from sim.steps.execution import Execution, SentMessage, Step
from sim.trace.wording import join_words

WIDTH = 80
TEXT_MIN = 40
"""The room for text, even if many nodes make the diagram wider than `WIDTH`."""
VALUE_MAX = 120
"""The length to which a field, such as the state in a snapshot, is cut unless the diagram is verbose."""
EFFECTS_MAX = 40
"""The most effects that are shown for one event. An endless loop may have millions."""
RECOVERY_ROWS = 10
RECOVERY_CHANGES = 4
"""The events and changes of leader that are shown of a recovery. They suffice to see what repeats."""
FOLDED_MIN = 4
"""The fewest repeated timers and heartbeats in a row that are replaced by one line."""
_NOTED_FIELDS = ("entries", "voted_for", "from_index")
"""A protocol with a log reports appends, votes and truncations, so their records would only repeat that."""
_EFFECTS = {
    "campaigned": "{node} campaigns in term {term}",
    "vote_granted": "{node} votes for {candidate} in term {term}",
    "led": "{node} becomes leader in term {term}",
    "service_led": "{node} becomes leader in term {term}",
    "followed": "{node} stops leading: {reason}",
    "service_followed": "{node} stops leading: {reason}",
    "truncated": "{node} removes its entries from index {from_index} on",
    "committed": "{node} commits up to index {index}",
    "restored": "{node} restores a snapshot up to index {index} of term {term}",
    "session_expired": "{node} expires session {session}",
}
"""The sentence for each kind of event. `KINDS` has the names of its values."""
_DISK_EFFECTS = {
    "save_pending": "{node} begins to save {record}",
    "save_completed": "{node} has saved {record}",
    "save_lost": "{node} loses {record}",
}
_ACTIONS = {
    "crash": "{node} crashes",
    "power_off": "{node} loses power",
    "stop": "{node} gets SIGTERM",
    "restart": "{node} restarts",
    "stall_disk": "the disk of {node} stalls",
    "complete_save": "the disk of {node} completes one save",
    "resume_disk": "the disk of {node} resumes",
    "campaign": "{node} is told to campaign",
    "resign": "{node} is told to resign",
    "transfer": "{node} is told to transfer the leadership to {value}",
    "disconnect": "the connections of {node} to {value} are reset",
    "members": "{node} is told to change the members: {value}",
    "wait": "{value} pass",
    "before_timer": "time passes until just before the timer '{value}' of {node}",
    "wall_clock": "the wall clock of {node} is now {value}",
    "recover": "all faults end for the nodes that are running",
}
"""The sentence for each action of a step. Messages, timers and requests are described when they happen."""


@dataclass(slots=True)
class _Row:
    """Something that happened to a node in step `number`, and its effects. A message has a `source`."""

    number: int
    node: NodeId
    text: str
    source: NodeId = ""
    is_timer: bool = False
    is_repeat: bool = False  # whether the timer has fired before, or the message equals the last on its link
    changes_leader: bool = False
    is_kept: bool = False  # whether it may show the cause of the violation, and so is never left out
    effects: list[str] = field(default_factory=list)
    sent: list[SentMessage] = field(default_factory=list)

    @property
    def is_idle(self) -> bool:
        """Whether it is a timer that had no effect on the rest of the diagram."""
        return self.is_timer and not self.effects and not any(sent.has_arrived for sent in self.sent)

    @property
    def is_routine(self) -> bool:
        """Whether it repeats an earlier event and changes nothing, as a heartbeat does."""
        return self.is_repeat and not (self.effects or self.is_kept)


class Diagram:
    """Watches an execution from its start. With `verbose`, it shows every save, message and timer."""

    def __init__(self, execution: Execution, verbose: bool) -> None:
        self._execution = execution
        self._verbose = verbose
        self._nodes = list(execution.machines)
        self._lane = max(map(len, self._nodes)) + 1
        self._rows = [_Row(0, "", "all nodes start")]
        self._number = 0
        self._actions: dict[int, str] = {}  # by the number of the step
        self._fired: set[tuple[NodeId, str]] = set()
        self._firings: Counter[tuple[int, NodeId, str]] = Counter()  # by step and timer
        # The last message of each link since anything changed. After a change, it may mean something else.
        self._last_text: dict[tuple[NodeId, NodeId], str] = {}
        self._last_sent: dict[NodeId, _Row] = {}
        self._arrivals: dict[SentMessage, _Row] = {}
        self._sent_in: dict[SentMessage, int] = {}
        listen = execution.world.listen
        for kind in _EFFECTS:
            listen(kind, partial(self._on_note, kind))
        for kind in _DISK_EFFECTS:
            listen(kind, partial(self._on_disk, kind))
        listen("saved", self._on_saved)
        listen("started", self._on_started)
        listen("exited", lambda node, reason: self._effect(f"{node} exits: {reason}"))
        listen("appended", self._on_appended)
        listen("membership", self._on_membership)
        listen("replied", self._on_replied)
        listen("sent", self._on_sent)
        listen("received", self._on_received)
        listen("fired", self._on_fired)
        listen("requested", self._on_requested)

    def begin(self, number: int, step: Step) -> None:
        """Note that a step is about to be taken."""
        self._number = number
        value = step.value
        self._actions[number] = step.action
        if step.action == "wait":
            value = format_duration(value, compact=True)
        elif step.action == "wall_clock":
            value = f"{format_duration(abs(value), compact=True)} {'behind' if value < 0 else 'ahead'}"
        elif step.action == "members":
            value = _members(asdict(value))
        if step.action in _ACTIONS:
            self._add(step.node, _ACTIONS[step.action].format(node=step.node, value=value))

    def cancel(self, reason: str) -> None:
        """Note that the current step cannot be taken."""
        self._rows = [row for row in self._rows if row.number != self._number]
        self.add_impossible(reason)

    def add_impossible(self, reason: str) -> None:
        """Note that the rest of the current step cannot be taken."""
        self._add("", f"IMPOSSIBLE: {reason}")

    # Events -------------------------------------------------------------------------------------

    def _add(self, node: NodeId, text: str) -> None:
        self._rows.append(_Row(self._number, node, text))
        self._last_text.clear()

    def _effect(self, text: str) -> None:
        self._last_text.clear()
        effects = self._rows[-1].effects
        if len(effects) < EFFECTS_MAX:
            effects.append(text)
        else:
            effects[-1] = "..."

    def _on_note(self, kind: str, node: NodeId, *values: Any) -> None:
        self._effect(_EFFECTS[kind].format(node=node, **dict(zip(KINDS[kind], values, strict=True))))
        if kind in ("led", "followed"):
            self._rows[-1].changes_leader = True

    def _on_disk(self, kind: str, node: NodeId, record: Any) -> None:
        self._effect(_DISK_EFFECTS[kind].format(node=node, record=self._shown(record)))

    def _on_saved(self, node: NodeId, record: Any) -> None:
        has_log = self._execution.world.durable_log(node) is not None
        if self._verbose or not (has_log and any(hasattr(record, name) for name in _NOTED_FIELDS)):
            self._on_disk("save_completed", node, record)

    def _on_started(self, node: NodeId, incarnation: int) -> None:
        world = self._execution.world
        if incarnation and (vote := world.durable_vote(node)):
            term = vote[0]
            candidate = vote[1] or "none"
            self._effect(f"its disk has term {term}, vote: {candidate}")
        if incarnation and (log := world.log(node)):
            self._effect(f"its log ends at index {log.last_index}")

    def _on_appended(self, node: NodeId, prev_index: int, prev_term: int, entries: tuple[Entry, ...]) -> None:
        for index, entry in enumerate(entries, prev_index + 1):
            self._effect(f"{node} appends index {index} of term {entry.term}")

    def _on_membership(self, node: NodeId, *groups: tuple[NodeId, ...]) -> None:
        members = _members(dict(zip(KINDS["membership"], groups, strict=True)))
        self._effect(f"{node} has {members}")

    def _on_replied(self, node: NodeId, reply: Reply) -> None:
        is_read = reply.outcome == "ok" and self._execution.operations[reply.serial].command[0] == "get"
        answer = reply.value if is_read else reply.label
        self._effect(f"{node} answers request {reply.serial}: {answer}")

    def _on_sent(self, node: NodeId, sent: SentMessage) -> None:
        self._sent_in[sent] = self._number
        self._rows[-1].sent.append(sent)
        self._last_sent[node] = self._rows[-1]
        if self._verbose:
            self._effect(f"{node} sends {sent.step.value} number {sent.step.number} to {sent.step.node}")

    def _on_received(self, node: NodeId, sent: SentMessage) -> None:
        message = _get_content(sent)
        text = label_of(message)
        if not isinstance(message, Reset) and (values := self._fields(message)):
            text += f": {values}"
        delay_ns = self._execution.now_ns - sent.sent_ns
        rests_on_time = self._execution.assumed.clock_rate_ppm is not None
        is_late = rests_on_time and delay_ns >= MS
        is_fault = sent.has_arrived or is_late  # which the reader must see
        is_repeat = self._last_text.get((sent.step.source, node)) == text and not is_fault
        self._last_text[sent.step.source, node] = text
        if sent.has_arrived:
            text += f" (duplicate, sent in step {self._sent_in[sent]})"
        elif is_late:
            text += f" (sent in step {self._sent_in[sent]}, {format_duration(delay_ns)} earlier)"
        elif self._sent_in[sent] < self._number - 1:
            text += f" (sent in step {self._sent_in[sent]})"
        self._rows.append(_Row(self._number, node, text, sent.step.source, is_repeat=is_repeat))
        self._arrivals[sent] = self._rows[-1]
        if sent.channel is not None and not self._execution.is_open(node, sent.step.source, sent.message):
            self._effect(f"{node} discards it, because its connection is gone")

    def _on_fired(self, node: NodeId, name: str) -> None:
        self._firings[self._number, node, name] += 1
        firings = self._firings[self._number, node, name]
        when = f"{self._execution.now_ns / 1e9:.3f} s"
        text = f"timer '{name}' fires at {when}"
        if firings > 1 and self._actions.get(self._number) == "repeat" and not self._verbose:
            text = f"timer '{name}' fires {firings:,} times, until {when}"
        is_repeat = (node, name) in self._fired
        self._rows.append(_Row(self._number, node, text, is_timer=True, is_repeat=is_repeat))
        self._fired.add((node, name))

    def show_causes(self, is_stuck: bool) -> None:
        """Keep what may have caused the violation, which is one of liveness if `is_stuck`.

        That is the event that elected each leader, and the last messages of the leaders or the stuck nodes.
        """
        world = self._execution.world
        for node in world.processes if is_stuck else world.leading:
            rows = [row for row in self._rows if row.node == node]
            changes = [row for row in rows if row.changes_leader]
            received = [row for row in rows if row.source]
            for row in (*changes[-1:], *received[-1:]):
                row.is_kept = True
            if node in self._last_sent:
                self._keep_sending(node, is_stuck)
        while is_stuck and not self._verbose and self._rows[-1].is_idle:  # one would seem the only live timer
            self._rows.pop()

    def _keep_sending(self, node: NodeId, is_stuck: bool) -> None:
        """Keep the last event in which a node sent something, with its arrows or else with a sentence."""
        row = self._last_sent[node]
        own = [sent for sent in row.sent if sent.step.source == node]
        arrivals = [self._arrivals[sent] for sent in own if sent.has_arrived]
        for kept in (row, *arrivals):
            kept.is_kept = True
        if arrivals or self._verbose:
            return
        if is_stuck or row.is_idle:
            for label, alike in group_by(own, lambda sent: label_of(_get_content(sent))).items():
                targets = join_words(sorted({sent.step.node for sent in alike}))
                row.effects.append(f"{node} sends '{label}' to {targets}")
            if self._actions.get(row.number) != "recover":  # a recovery loses nothing
                row.effects.append(self._describe_loss(node))

    def _describe_loss(self, node: NodeId) -> str:
        """Say how many messages a node has sent since the last one that arrived."""
        lost = 0
        for sent in reversed(self._sent_in):
            if sent.step.source == node:
                if sent.has_arrived:
                    break
                lost += 1
        return f"its last {lost:,} messages do not arrive" if lost > 1 else "it does not arrive"

    def _on_requested(self, node: NodeId, request: Request) -> None:
        command = " ".join(map(str, request.command))
        time_s = self._execution.now_ns / 1e9
        self._add(node, f"client request {request.serial} at {time_s:.6f} s: {command}")

    def _fields(self, value: Any) -> str:
        """Return the fields of a message or record, apart from those that have their defaults."""
        named: dict[object, object] = {}
        for each in fields(value) if is_dataclass(value) else ():
            part = getattr(value, each.name)
            if isinstance(part, dict) and len(fields(value)) == 1:  # such as the body of a library's message
                named |= part
            elif self._verbose or part != each.default:
                named[each.name] = part
        parts = []
        for name, part in named.items():
            text = self._shown(part)
            if not self._verbose and len(text) > VALUE_MAX:
                text = f"{text[:VALUE_MAX]}..."
            parts.append(f"{name}={text}")
        return " ".join(parts)

    def _shown(self, value: Any) -> str:
        if isinstance(value, Entry) and not self._verbose:
            return f"Entry(term={value.term})"
        if is_dataclass(value):
            return f"{type(value).__name__}({self._fields(value)})"
        if isinstance(value, tuple | list):
            return f"[{', '.join(map(self._shown, value))}]"
        if isinstance(value, dict):
            return f"{{{' '.join(f'{key}={self._shown(part)}' for key, part in value.items())}}}"
        if type(value) is int and 0 < value >> 32 < 1000 and value & 0xFFFF_FFFF < 1000:  # a zxid
            return hex(value)
        return re.sub(" at 0x[0-9a-fA-F]+", "", str(value))

    # Drawing ------------------------------------------------------------------------------------

    def drawn(self) -> Code:
        """Return the diagram as text, with time running downwards."""
        digits = len(str(self._number))
        lanes = "|".ljust(self._lane) * len(self._nodes)
        wrap = partial(
            textwrap.wrap, width=max(TEXT_MIN, WIDTH - digits - 2 - len(lanes)), break_on_hyphens=False
        )
        lines = [" " * (digits + 2) + "".join(node.ljust(self._lane) for node in self._nodes).rstrip()]
        previous = None
        for row in self._fold(list(self._visible_rows())):
            first, *rest = wrap(row.text, subsequent_indent="    ") or [""]
            for effect in row.effects:
                rest += wrap(effect, initial_indent="=> ", subsequent_indent="    ")
            number = "" if row.number == previous else row.number
            lines.append(f"{number:>{digits}}  {self._marked(lanes, row)}{first}")
            lines += [f"{'':{digits}}  {lanes}{line}" for line in rest]
            previous = row.number
        return Code("\n".join(lines))

    def _visible_rows(self) -> Iterator[_Row]:
        """Yield the rows, without the idle timers that were only due on the way."""
        for number, group in groupby(self._rows, lambda row: row.number):
            *earlier, last = group
            rows = [row for row in earlier if self._verbose or not row.is_idle]
            is_needed = self._actions.get(number) in ("timer", "repeat") or last is self._rows[-1]
            if self._verbose or is_needed or not last.is_idle:
                rows.append(last)
            if self._actions.get(number) == "recover" and not self._verbose:
                rows = list(_abridge(rows))
            yield from rows

    def _fold(self, rows: list[_Row]) -> Iterator[_Row]:
        """Yield the rows, with one line in place of each long series of timers and heartbeats."""

        def is_foldable(row: _Row) -> bool:
            is_abridged = self._actions.get(row.number) == "recover"
            return row.is_routine and not (self._verbose or is_abridged or row is rows[-1])

        for may_fold, group in groupby(rows, is_foldable):
            series = list(group)
            if may_fold and len(series) >= FOLDED_MIN:
                text = f"... {len(series):,} repeated timers and messages, until step {series[-1].number}"
                yield _Row(series[0].number, "", text)
            else:
                yield from series

    def _marked(self, lanes: str, row: _Row) -> str:
        if not row.node:
            return lanes
        to = self._nodes.index(row.node) * self._lane
        if not row.source:
            return f"{lanes[:to]}*{lanes[to + 1 :]}"
        start = self._nodes.index(row.source) * self._lane
        left, right = sorted((start, to))
        shaft = "-" * (right - left - 2)
        arrow = f"+{shaft}>|" if start < to else f"|<{shaft}+"
        return lanes[:left] + arrow + lanes[right + 1 :]


def _abridge(rows: list[_Row]) -> Iterator[_Row]:
    """Yield the first events and changes of leader of a recovery, the events to keep, and the last."""
    changes = [index for index, row in enumerate(rows) if row.changes_leader]
    kept = [index for index, row in enumerate(rows) if row.is_kept]
    shown = {*range(RECOVERY_ROWS), *changes[:RECOVERY_CHANGES], *kept, len(rows) - 1}
    for is_shown, indices in groupby(range(len(rows)), shown.__contains__):
        group = [rows[index] for index in indices]
        if is_shown or len(group) == 1:
            yield from group
        else:
            yield _Row(group[0].number, "", f"... {len(group):,} more events")


def _get_content(sent: SentMessage) -> object:
    """Return a message without the TCP packet that may carry it."""
    return getattr(sent.message, "carried", sent.message)


def _members(groups: dict[str, tuple[NodeId, ...]]) -> str:
    return "; ".join(f"{name} {', '.join(nodes)}" for name, nodes in groups.items() if nodes)
