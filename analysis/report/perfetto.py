"""A run as a trace for Perfetto (https://ui.perfetto.dev).

Source: Trace Event Format (Google, 2016), events X, i, s, f and M; Perfetto's notes on JSON traces.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from analysis.measures.state_history import bands, end_ns, nodes_of, stays
from sim.trace.records import EffectJudged, Message, Record, as_dict

if TYPE_CHECKING:
    from analysis.result import Result

Event = dict[str, Any]

LONGEST_NS = 1000
NODES, MESSAGES, FAULTS = 1, 2, 3
"""The processes of the trace. In the first two every node is a thread, in the third every fault."""


def perfetto(run: Result, from_ns: int = 0, to_ns: int | None = None) -> str:
    """Return the states of the nodes, their milestones and writes, the faults, and messages joined by arrows.

    Only what happened from `from_ns` to `to_ns` is in it, both included. Times are microseconds.
    """
    to_ns = end_ns(run.records) if to_ns is None else to_ns
    marked = [*run.records, *(record for record in run.details if type(record) is EffectJudged)]
    marked = [record for record in marked if from_ns <= record.at_ns <= to_ns and _node(record)]
    ends = [end for end in _ends(run.details) if from_ns <= end.at_ns <= to_ns]
    names = dict.fromkeys([*nodes_of(run.records), *map(_node, marked), *(end.node for end in ends)])
    threads = {name: number for number, name in enumerate(names, start=1)}
    events = [
        *_names(threads),
        *_states(run.records, threads, from_ns, to_ns),
        *_faults(run.records, from_ns, to_ns),
        *(_instant(record, threads[_node(record)]) for record in marked),
        *_messages(ends, threads),
    ]
    return json.dumps({"displayTimeUnit": "ns", "traceEvents": events}) + "\n"


def _node(record: Record) -> str:
    return getattr(record, "node", "") or getattr(record, "client", "")


def _names(threads: dict[str, int]) -> Iterator[Event]:
    for process, name in {NODES: "nodes", MESSAGES: "messages", FAULTS: "faults"}.items():
        yield {"ph": "M", "name": "process_name", "pid": process, "args": {"name": name}}
    for process in (NODES, MESSAGES):
        for node, number in threads.items():
            yield {"ph": "M", "name": "thread_name", "pid": process, "tid": number, "args": {"name": node}}


def _states(records: Sequence[Record], threads: dict[str, int], from_ns: int, to_ns: int) -> Iterator[Event]:
    for stay in stays(records):
        since, until = max(stay.from_ns, from_ns), min(stay.to_ns, to_ns)
        if since < until and stay.state not in ("follower", "not started"):
            yield _slice(stay.state, NODES, threads[stay.node], since, until - since, {"term": stay.term})


def _faults(records: Sequence[Record], from_ns: int, to_ns: int) -> Iterator[Event]:
    for number, band in enumerate(bands(records), start=1):
        since, until = max(band.from_ns, from_ns), min(band.to_ns, to_ns)
        if since <= until:
            yield _slice(band.about, FAULTS, number, since, until - since, {})


def _slice(name: str, process: int, thread: int, at_ns: int, length_ns: int, args: Event) -> Event:
    times = {"ts": at_ns / 1000, "dur": length_ns / 1000}
    return {"ph": "X", "name": name, "pid": process, "tid": thread, **times, "args": args}


def _instant(record: Record, thread: int) -> Event:
    told = as_dict(record)
    args = {name: value for name, value in told.items() if name not in ("kind", "at_ns", "node")}
    place = {"pid": NODES, "tid": thread, "ts": record.at_ns / 1000}
    return {"ph": "i", "s": "t", "name": told["kind"], **place, "args": args}


# Messages -----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class _End:
    """One end of a message. `kind`: "send", "receive", or "lose" where it was lost."""

    at_ns: int
    kind: str
    node: str
    peer: str
    number: int
    message: Message


def _ends(details: Sequence[Record]) -> list[_End]:
    """Return both ends of every message in order of time; at one instant, sending comes before arrival."""
    found = []
    for number, message in enumerate(record for record in details if type(record) is Message):
        source, target = message.source, message.target
        found.append(_End(message.sent_at_ns, "send", source, target, number, message))
        if message.outcome == "delivered":
            found.append(_End(message.at_ns, "receive", target, source, number, message))
        else:
            found.append(_End(message.at_ns, "lose", source, target, number, message))
    return sorted(found, key=lambda end: (end.at_ns, end.kind == "receive", end.number))


def _messages(ends: Sequence[_End], threads: dict[str, int]) -> Iterator[Event]:
    for end, length_ns in zip(ends, _lengths(ends), strict=True):
        thread, message = threads[end.node], end.message
        args = message.fields if end.kind != "lose" else {"outcome": message.outcome}
        name = f"{end.kind} {message.type}"
        yield _slice(name, MESSAGES, thread, end.at_ns, length_ns, {"peer": end.peer, **args})
        if end.kind != "lose":
            arrow = {"name": message.type, "cat": "message", "id": end.number, "pid": MESSAGES, "tid": thread}
            phase = {"ph": "s"} if end.kind == "send" else {"ph": "f", "bp": "e"}
            yield arrow | phase | {"ts": end.at_ns / 1000}


def _lengths(ends: Sequence[_End]) -> list[int]:
    """Return how long the slice of each end is: a microsecond, or up to the next one of its node.

    Slices of a thread must not overlap in part.
    """
    lengths: list[int] = []
    following: dict[str, tuple[int, int]] = {}  # node -> the instant of its next ends, and the one after it
    for end in reversed(ends):
        at_ns, after_ns = following.get(end.node, (-1, -1))
        if end.at_ns != at_ns:
            following[end.node] = at_ns, after_ns = end.at_ns, at_ns
        lengths.append(LONGEST_NS if after_ns < 0 else min(LONGEST_NS, after_ns - end.at_ns))
    return lengths[::-1]
