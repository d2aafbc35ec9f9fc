"""The wording of the steps in a causal chain, and the shapes by which repeated steps are recognised."""

from __future__ import annotations

import re
from collections.abc import Container, Hashable, Iterator, Mapping, Sequence
from dataclasses import fields, is_dataclass
from functools import partial
from typing import Any

from analysis.formatting import format_duration
from protocols import tcp
from protocols.api import MS, NOTES, SECOND, Refused, Reply, Request
from sim.engine.clock import WALL_EPOCH_NS
from sim.engine.steps import Note, Sent, Step, Write
from sim.errors import is_our_module
from sim.trace import records

MAX_VALUE, MAX_NAME = 110, 50
"""The length in characters to which a message or record is shortened, and what a hosted program sends."""
MAX_EFFECTS, MAX_VARIABLES = 5, 3
_TIME = re.compile(r"(^|_)(ns|at|ttl|time|timeout|lease|length|duration|elapsed|until|now|deadline)$")
THREADS = "threads"
"""The timer that runs the threads of a hosted program, whose own timers cannot be told apart."""
_DETAIL = ((9, 9), (2, 4), (1, 3), (-1, 3), (0, 3), (0, 1))
"""The values of `outer` and `inner` for `_format`, from the most to the least detailed."""
_SERIAL = ("request", "serial", "xid", "ticket", "password")
"""Fields of the shipped protocols that only match a reply with its request."""
_ENDINGS = {
    "crash": "is killed",
    "power off": "dies with its machine",
    "stop": "stops",
    "exit": "exits",
    "watchdog": "is reset by its watchdog",
}
_EVENTS: dict[type, str] = {
    records.Led: "leads in term {0.term}",
    records.ServiceLed: "leads the servers in term {0.term}",
    records.Followed: "no longer leads ({0.reason})",
    records.ServiceFollowed: "no longer leads the servers ({0.reason})",
    records.Exited: "exits ({0.reason})",
    records.ProcessRaised: "raises {0.exception}",
    records.Logged: "{0.program} logs `{0.message}`",
    records.AnomalyDetected: "detects {0.anomaly} ({0.detail})",
}
_NOTES = {
    "campaigned": "campaigns in term {0}",
    "vote_granted": "votes for {0} in term {1}",
    "vote_refused": "refuses {0} its vote in term {1} ({2})",
    "committed": "commits index {0}",
    "truncated": "truncates its log from index {0}",
    "restored": "restores a snapshot up to index {0}",
    "session_renewed": "renews session {0} for {1}",
    "session_inherited": "gives session {0} another {1}",
    "session_expired": "finds session {0} expired",
}
SILENT_NOTES = ("appended", "acknowledged", "term_seen", "leader_known", "acquiring")
"""Notes that are not shown, because the writes and messages of the same step say the same."""


def packet(sent: Sent) -> Any:
    """Return a message, or the TCP `packet` in it if a machine keeps its programs' connections apart."""
    inner = getattr(sent.message, "packet", None)
    return inner if is_transport(inner) else sent.message


def is_transport(message: Any) -> bool:
    """Return whether a message belongs to TCP, or tells that its target is down."""
    return type(message).__module__ == tcp.__name__ or type(message) is Refused


def shape(value: Any, members: Container[str], depth: int = 5) -> Hashable:
    """Return a value without what changes between two heartbeats: numbers, keys and clients' commands.

    Classes, flags, words, the names of `members`, and whether something is absent or empty remain.
    """
    if value is None or isinstance(value, bool):
        return value
    if isinstance(value, str):
        return value if value in members or value.replace("_", "").isalpha() else ""
    if isinstance(value, tuple | list) and depth:
        return frozenset(shape(item, members, depth - 1) for item in (*value[:1], *value[-1:]))
    if isinstance(value, Request | Reply):
        return getattr(value, "outcome", "request")
    if hasattr(value, "describe") or isinstance(value, records.Logged):
        return re.sub(r"\w*\d\w*", "", value.describe() if hasattr(value, "describe") else value.message)
    if is_dataclass(value) and depth:
        return type(value).__name__, *(
            shape(getattr(value, each.name), members, depth - 1) for each in fields(value)
        )
    return type(value).__name__


def format_value(value: Any) -> str:
    """Format a message or record in at most `MAX_VALUE` characters. Outer details are left out first."""
    if hasattr(value, "describe"):
        return f"`{value.describe()}`"
    texts = (_format(value, "", outer, inner) for outer, inner in _DETAIL)
    text = next((text for text in texts if len(text) <= MAX_VALUE), None)
    return text or _format(value, "", 0, 1)[: MAX_VALUE - 3] + "..."


def _format(value: Any, name: str, outer: int, inner: int, is_ours: bool = False) -> str:
    """Keep `outer` plain fields of an object that contains others, and `inner` of one that does not.

    If `outer` is -1, only the objects that directly contain the innermost ones keep a field. `is_ours` says
    that the value belongs to a shipped protocol, whose large numbers are identifiers if they are not times.
    """
    if isinstance(value, Request):
        return f"Request({value.client} #{value.serial}: {_format(value.command, '', outer, inner)})"
    if is_dataclass(value):
        is_ours = is_our_module(type(value).__module__)
        items = [(each.name, getattr(value, each.name)) for each in fields(value)]
        items = [(key, item) for key, item in items if not (is_ours and key in _SERIAL)]
        items = [(key, item) for key, item in items if item != "" and not callable(item)]
        plain = [key for key, item in items if not _is_nested(item)]
        words = [key for key, item in items if key in ("kind", "outcome", "error")]
        height = _height(value)
        kept = [*words, *plain[: inner if height == 1 else int(height == 2) if outer < 0 else outer]]
        parts = [
            f"{key}=" * (key in plain) + _format(item, key, outer, inner, is_ours)
            for key, item in items
            if key in kept or key not in plain
        ]
        return type(value).__name__ + (f"({', '.join(parts)})" if parts else "")
    part = partial(_format, name=name, outer=outer, inner=inner, is_ours=is_ours)
    if isinstance(value, tuple | list):
        if _is_nested(value) and len(value) == 1:
            return part(value[0])
        if len(value) > (1 if _is_nested(value) and outer < 9 else 5):
            return f"[{len(value) - 1} more, {part(value[-1])}]"
        return f"[{', '.join(map(part, value))}]"
    if type(value) is int and abs(value) >= MS:  # a time in nanoseconds, or an identifier
        # A wall clock is shown as the time since the start of the run.
        times_ns = [
            ns for ns in (value, value - WALL_EPOCH_NS) if _TIME.search(name) and abs(ns) < 10**6 * SECOND
        ]
        number = hex(value) if is_ours and name != "term" else str(value)
        return f"{times_ns[0] / SECOND:.6g}s" if times_ns else number
    if isinstance(value, set | frozenset):
        return f"{{{', '.join(sorted(map(part, value)))}}}"
    return re.sub(" at 0x[0-9a-f]+", "", str(value))  # an address would differ from run to run


def _height(value: Any) -> int:
    """Return how many objects are nested in one another here, counting the last item of each sequence."""
    if is_dataclass(value):
        return 1 + max((_height(getattr(value, each.name)) for each in fields(value)), default=0)
    return _height(value[-1]) if _is_nested(value) else 0


def _parts(value: Any, depth: int = 5) -> Iterator[int]:
    """Yield the identities of the objects that a message or record contains."""
    items = [getattr(value, each.name) for each in fields(value)] if is_dataclass(value) else value
    for item in items if depth and isinstance(items, tuple | list) else ():
        if _is_nested(item):
            yield id(item)
            yield from _parts(item, depth - 1)


def _name(message: Any) -> str:
    """Return the class of a message, and that of the operation which it carries, if any."""
    if hasattr(message, "describe"):
        text = message.describe()
        return f"`{text if len(text) <= MAX_NAME else text[: MAX_NAME - 3] + '...'}`"
    inner = [getattr(message, each.name) for each in fields(message)] if is_dataclass(message) else []
    return type(message).__name__ + "".join([f"({type(v).__name__})" for v in inner if is_dataclass(v)][:1])


def _is_nested(value: Any) -> bool:
    return is_dataclass(value) or (
        isinstance(value, tuple | list) and bool(value) and is_dataclass(value[-1])
    )


def format_time(at_ns: int) -> str:
    """Format a simulated time to the millisecond, which keeps the steps of one exchange apart."""
    return f"{at_ns / SECOND:.3f} s"


def describe_event(
    event: Any,
    faults: Mapping[tuple[int, tuple[str, ...]], records.FaultStarted],
    names: Sequence[str],
    groups: Sequence[Sequence[str]],
) -> str:
    """Return a fault, or what it does to a node, as a clause; "" if other lines tell it.

    `faults` has the starts of faults by index and targets, and `names` the description of each entry of
    `faults:`. `groups` has the nodes of each selector of this occurrence.
    """
    match event:
        case records.Crashed():
            return f"{event.node} {_ENDINGS.get(event.cause, 'crashes')}"
        case records.Paused():
            return f"{event.node} {'freezes with its machine' if event.frozen else 'is paused'}"
        case records.Resumed():
            return f"{event.node} resumes"
        case records.StartRefused():
            return f"{event.node} cannot start: {event.reason}"
        case records.Started():
            return f"{event.node} restarts" if event.incarnation else ""
    has_ended = type(event) is records.FaultEnded
    fault = faults[event.fault, event.targets] if has_ended else event
    by_node = fault.category in ("crash", "pause")  # each affected node has an event of its own
    if fault.missed or (by_node and (has_ended or not fault.planned)):
        return ""
    name = names[fault.fault] if fault.fault < len(names) else fault.noun
    if not all(re.search(rf"\b{target}\b", name) for target in fault.targets):
        sides = list(dict.fromkeys(", ".join(group) for group in groups if group))
        separator = " to " if fault.action in ("cut", "degrade") else " | "
        name += f" ({separator.join(sides) or ', '.join(fault.targets)})"
    return name + (" ends" if has_ended else " begins" * (not fault.at_once))


def describe_trigger(step: Step, received: Sequence[Sent]) -> str:
    """Return what began a step of a process, as a clause."""
    if received:
        source = received[0].source
        # A signal or an operator's command has the node as its source too, but no step sent it.
        origin = f" from {source}" if source != step.node else " from itself" * bool(received[0].step)
        return f"{step.node} receives {' and '.join(format_value(s.message) for s in received[:2])}{origin}"
    if step.kind == "timer" and step.trigger != THREADS:
        since = f" after {format_duration(step.at_ns - step.cause.at_ns)}" if step.cause else ""
        return f"{step.node}'s timer '{step.trigger}' fires{since}"
    if step.kind == "message":
        is_open = isinstance(packet(step.trigger), tcp.Open | tcp.Opened)
        return f"{step.node}'s connection with {step.trigger.source} {'opens' if is_open else 'ends'}"
    return f"{step.node} runs"


def describe_effects(
    step: Step, received: Sequence[Sent], effects: Sequence[Any], lost: Container[Sent]
) -> str:
    """Return what a step did, in order. The messages in `lost` were overdue and had not arrived at the end.

    The order shows whether a message waits for a write.
    """
    shown = {part for sent in received for part in _parts(sent.message)}
    targets: dict[str, list[str]] = {}  # by clause; empty for a clause that sends nothing
    for effect in effects:
        if not isinstance(effect, Sent):
            targets.setdefault(_describe_change(step, effect, shown), [])
        else:
            # The details of a message are in the line of the step that receives it.
            target = "itself" if effect.target == step.node else effect.target
            target += " (undelivered)" * (effect in lost)
            targets.setdefault(f"sends {_name(effect.message)} to ", []).append(target)
    clauses = [text + ", ".join(dict.fromkeys(nodes)) for text, nodes in targets.items() if text]
    more = len(clauses) - MAX_EFFECTS
    return "; ".join(clauses if more <= 1 else [*clauses[:MAX_EFFECTS], f"and {more} more"])


def describe_variables(changes: Mapping[str, tuple[Any, Any]], is_ours: bool) -> str:
    """Return the new values of some variables, flags and times first.

    Counters are left out, and so are the identifiers of a shipped protocol (`is_ours`).
    """
    texts = {
        name: _format(new, name.rpartition(".")[2], 0, 0, is_ours)
        for name, (old, new) in changes.items()
        if not (type(old) is int and new == old + 1)
    }
    names = [name for name, text in texts.items() if "0x" not in text]
    names.sort(key=lambda name: texts[name].isdigit())
    return "sets " * bool(names) + ", ".join(f"{name}={texts[name]}" for name in names[:MAX_VARIABLES])


def _describe_change(step: Step, effect: Any, shown: set[int]) -> str:
    """Return an effect other than a message, or "". A record that stores what is `shown` is only named."""
    match effect:
        case Write():
            return _describe_write(step, effect, shown)
        case Note("applied", (_, entries)):
            commands = tuple(
                e.command for e in entries if is_dataclass(e.command) and type(e.command) is not Request
            )
            return f"applies {format_value(commands)}" * bool(commands)
        case Note("vote_granted", (step.node, _)):
            return ""  # a candidate's own vote
        case Note(kind, values) if kind not in SILENT_NOTES:
            pairs = zip(NOTES[kind], values, strict=False)
            texts = [_format(value, name, 0, 3, name == "session") for name, value in pairs]
            named = ", ".join(map("=".join, zip(NOTES[kind], texts, strict=False)))
            return _NOTES[kind].format(*texts) if kind in _NOTES else f"reports {kind}({named})"
        case records.WriteJudged():
            verb = "accepts" if effect.accepted else "rejects"
            return f"{verb} a write of term {effect.term} after one of term {effect.highest}"
        case _:
            return _EVENTS.get(type(effect), "").format(effect)


def _describe_write(step: Step, write: Write, shown: set[int]) -> str:
    record, synced_at_ns = write.record, write.synced_at_ns
    text = format_value(record) if shown.isdisjoint(_parts(record)) else f"it as {type(record).__name__}"
    if synced_at_ns is None:
        return f"saves {text} (not synced)"
    is_slow = synced_at_ns - step.at_ns >= 10 * MS
    return f"saves {text}" + f" (synced at {format_time(synced_at_ns)})" * is_slow
