"""The data of the space-time diagram in a report."""

from __future__ import annotations

import base64
import gzip
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from operator import attrgetter
from typing import Any

from analysis.measures.state_history import bands, end_ns, started
from analysis.result import Result
from analysis.summary.lanes import parts
from analysis.summary.lanes.messages import shortened
from sim.trace.records import (
    ClockChanged,
    FaultEnded,
    LinksCut,
    LinksHealed,
    Message,
    Operation,
    Record,
    RunEnded,
    RunStarted,
    as_dict,
)

MOST_MESSAGES = 200_000
_NO_MARKS = (RunStarted, RunEnded, LinksCut, LinksHealed, FaultEnded)
_DRIFT = re.compile(r"([+-][\d.e+-]+) ppm")
_OFFSET = re.compile(r"([+-][\d.e+-]+) ms")


def timeline(run: Result) -> dict[str, Any]:
    """Return the data of a run's diagram; times in ns, nodes by their place in `nodes`.

    Beyond `MOST_MESSAGES` the first ones are kept, and `dropped` says how many are missing.
    """
    begun = started(run.records)
    sent = sorted((r for r in run.details if type(r) is Message), key=attrgetter("sent_at_ns"))
    others = (node for message in sent for node in (message.source, message.target))
    named = (*begun.contenders, *begun.servers, *begun.resources, *begun.clients)
    nodes = list(dict.fromkeys((*named, *others)))
    place = {node: number for number, node in enumerate(nodes)}
    return {
        "end": end_ns(run.records),
        "nodes": nodes,
        "parts": [
            [place[one.node], one.role, one.condition, one.reign, one.from_ns, one.to_ns]
            for one in parts(run.records)
        ],
        "bands": [[band.from_ns, band.to_ns, band.about] for band in bands(run.records)],
        "incidents": [
            [found.from_ns, found.to_ns, found.kind, ", ".join(found.nodes)]
            for found in run.metrics.facts.incidents
        ],
        "marks": list(_marks(run, place)),
        "clocks": clock_errors(run, nodes),
        "messages": _messages(sent[:MOST_MESSAGES], place),
        "dropped": max(0, len(sent) - MOST_MESSAGES),
    }


def packed(data: Mapping[str, Any]) -> str:
    """Return data as JSON, compressed, in letters that need no escaping."""
    text = json.dumps(data, separators=(",", ":"), default=str).encode()
    return base64.b64encode(gzip.compress(text, 4, mtime=0)).decode()


def _marks(run: Result, place: Mapping[str, int]) -> Iterator[list[Any]]:
    """Yield [at, lane or -1, kind, record] for every milestone and client operation, in order of time."""
    operations = [r for r in run.details if type(r) is Operation]
    for record in sorted([*run.records, *operations], key=attrgetter("at_ns")):
        if type(record) not in _NO_MARKS:
            told = as_dict(record)
            kind = told.pop("kind")
            yield [told.pop("at_ns"), _lane(record, place), kind, told]


def _lane(record: Record, place: Mapping[str, int]) -> int:
    names = ("client",) if type(record) is Operation else ("resource", "node", "client")
    lanes = (place.get(getattr(record, name, "")) for name in names)
    return next((lane for lane in lanes if lane is not None), -1)


def _messages(sent: Sequence[Message], place: Mapping[str, int]) -> dict[str, Any]:
    types = list(dict.fromkeys(message.type for message in sent))
    outcomes = list(dict.fromkeys(message.outcome for message in sent))
    type_of = {name: number for number, name in enumerate(types)}
    outcome_of = {name: number for number, name in enumerate(outcomes)}
    before = [0, *(message.sent_at_ns for message in sent)]
    return {
        "types": types,
        "outcomes": outcomes,
        "gap": [message.sent_at_ns - earlier for message, earlier in zip(sent, before, strict=False)],
        "took": [message.at_ns - message.sent_at_ns for message in sent],
        "source": [place[message.source] for message in sent],
        "target": [place[message.target] for message in sent],
        "type": [type_of[message.type] for message in sent],
        "outcome": [outcome_of[message.outcome] for message in sent],
        "fields": [shortened(message.fields) for message in sent],
    }


def clock_errors(run: Result, nodes: Sequence[str]) -> dict[str, list[list[float]]]:
    """Return for each node with a wrong wall clock the corners [at_ns, error_ns] of its error over time.

    They follow from the drift and offset drawn at the start, and from every later change. Between two corners
    the error changes evenly.
    """
    to_ns = end_ns(run.records)
    changes = [record for record in run.records if type(record) is ClockChanged]
    found = {}
    for node in nodes:
        rate = _number(_DRIFT, run.drawn.get(f"{node} clock drift", ""))
        error = _number(_OFFSET, run.drawn.get(f"{node} clock offset", "")) * 1e6
        corners = _corners(rate, error, [change for change in changes if change.node == node], to_ns)
        if any(error for _, error in corners):
            found[node] = corners
    return found


def _corners(rate: float, error: float, changes: Sequence[ClockChanged], to_ns: int) -> list[list[float]]:
    at, corners = 0, [[0.0, error]]
    for change in changes:
        error += (change.at_ns - at) * rate / 1e6
        corners.append([change.at_ns, error])
        at, rate, error = change.at_ns, change.rate_ppm, error + change.step_ns
        corners.append([at, error])
    return [*corners, [to_ns, error + (to_ns - at) * rate / 1e6]]


def _number(pattern: re.Pattern[str], text: str) -> float:
    match = pattern.fullmatch(text)
    return float(match[1]) if match else 0.0
