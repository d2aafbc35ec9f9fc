"""Export a run as a trace for Perfetto (https://ui.perfetto.dev).

Source: Trace Event Format (Google, 2016), events X, i, s, f and M; Perfetto's notes on JSON traces.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from analysis.measures.state_history import end_ns, fault_spans, nodes_of, state_spans
from sim.trace.records import Message, Record, WriteJudged, as_dict

if TYPE_CHECKING:
    from analysis.result import Result

Event = dict[str, Any]

MAX_SLICE_NS = 1000
NODES, MESSAGES, FAULTS = 1, 2, 3
"""The process IDs in the trace. The first two have a thread per node, and the third a thread per fault."""


def perfetto(run: Result, from_ns: int = 0, to_ns: int | None = None) -> str:
    """Return the JSON trace: node states, trace events, writes, faults, and messages joined by arrows.

    It covers the closed interval from `from_ns` to `to_ns`. The format requires times in microseconds.
    """
    to_ns = end_ns(run.records) if to_ns is None else to_ns
    instants = [*run.records, *(record for record in run.details if type(record) is WriteJudged)]
    instants = [record for record in instants if from_ns <= record.at_ns <= to_ns and _node(record)]
    ends = [end for end in _ends(run.details) if from_ns <= end.at_ns <= to_ns]
    names = dict.fromkeys([*nodes_of(run.records), *map(_node, instants), *(end.node for end in ends)])
    threads = {name: number for number, name in enumerate(names, start=1)}
    events = [
        *_names(threads),
        *_states(run.records, threads, from_ns, to_ns),
        *_faults(run.records, from_ns, to_ns),
        *(_instant(record, threads[_node(record)]) for record in instants),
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
    for span in state_spans(records):
        since, until = max(span.from_ns, from_ns), min(span.to_ns, to_ns)
        if since < until and span.state not in ("follower", "not started"):
            yield _slice(
                span.state, NODES, threads[span.node], since, until - since, {"term": span.term or 0}
            )


def _faults(records: Sequence[Record], from_ns: int, to_ns: int) -> Iterator[Event]:
    for number, span in enumerate(fault_spans(records), start=1):
        since, until = max(span.from_ns, from_ns), min(span.to_ns, to_ns)
        if since <= until:
            yield _slice(span.description, FAULTS, number, since, until - since, {})


def _slice(name: str, process: int, thread: int, at_ns: int, duration_ns: int, args: Event) -> Event:
    times = {"ts": at_ns / 1000, "dur": duration_ns / 1000}
    return {"ph": "X", "name": name, "pid": process, "tid": thread, **times, "args": args}


def _instant(record: Record, thread: int) -> Event:
    fields = as_dict(record)
    args = {name: value for name, value in fields.items() if name not in ("kind", "at_ns", "node")}
    place = {"pid": NODES, "tid": thread, "ts": record.at_ns / 1000}
    return {"ph": "i", "s": "t", "name": fields["kind"], **place, "args": args}


# Messages -----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class _End:
    """One end of a message. `kind` is "send", "receive" or, for a message that was not delivered, "lose"."""

    at_ns: int
    kind: str
    node: str
    peer: str
    number: int
    message: Message


def _ends(details: Sequence[Record]) -> list[_End]:
    """Return both ends of every message in time order. At equal times, receives come last."""
    ends = []
    for number, message in enumerate(record for record in details if type(record) is Message):
        source, target = message.source, message.target
        ends.append(_End(message.sent_at_ns, "send", source, target, number, message))
        if message.outcome == "delivered":
            ends.append(_End(message.at_ns, "receive", target, source, number, message))
        else:
            ends.append(_End(message.at_ns, "lose", source, target, number, message))
    return sorted(ends, key=lambda end: (end.at_ns, end.kind == "receive", end.number))


def _messages(ends: Sequence[_End], threads: dict[str, int]) -> Iterator[Event]:
    for end, duration_ns in zip(ends, _slice_durations(ends), strict=True):
        thread, message = threads[end.node], end.message
        args = message.fields if end.kind != "lose" else {"outcome": message.outcome}
        name = f"{end.kind} {message.type}"
        yield _slice(name, MESSAGES, thread, end.at_ns, duration_ns, {"peer": end.peer, **args})
        if end.kind != "lose":
            arrow = {"name": message.type, "cat": "message", "id": end.number, "pid": MESSAGES, "tid": thread}
            phase = {"ph": "s"} if end.kind == "send" else {"ph": "f", "bp": "e"}
            yield arrow | phase | {"ts": end.at_ns / 1000}


def _slice_durations(ends: Sequence[_End]) -> list[int]:
    """Return the duration of the slice for each end: 1 µs, or less if the node's next end is sooner.

    Perfetto does not allow the slices of a thread to overlap partially.
    """
    durations: list[int] = []
    following: dict[str, tuple[int, int]] = {}  # node -> the next two distinct times of its ends
    for end in reversed(ends):
        at_ns, after_ns = following.get(end.node, (-1, -1))
        if end.at_ns != at_ns:
            following[end.node] = at_ns, after_ns = end.at_ns, at_ns
        durations.append(MAX_SLICE_NS if after_ns < 0 else min(MAX_SLICE_NS, after_ns - end.at_ns))
    return durations[::-1]
