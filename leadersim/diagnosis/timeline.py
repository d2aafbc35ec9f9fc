"""The moment at which a run went wrong: what happened to those involved, and the messages they heard last."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from analysis.formatting import format_duration
from analysis.measures.state_history import started
from leadersim.diagnosis.failure import Symptom
from leadersim.fuzzing.oracle import EXCEPTION, run_case
from leadersim.loading import from_dict
from leadersim.runner.single import simulate
from sim.trace.records import (
    Crashed,
    EffectJudged,
    FaultEnded,
    FaultStarted,
    Followed,
    Led,
    Message,
    Paused,
    Resumed,
    ServiceLed,
    Started,
    Violated,
)
from sim.trace.run_data import Run

LINES = 10
HEARD = 2
"""So many messages are shown for each node involved: the last ones that it heard."""
SHOWN_BY_NODE = ("crash", "pause")
"""Categories of faults that need no line of their own, because each affected node gets one."""
FIELDS, SMALL = 3, 100_000

Line = tuple[int, str]
"""When it happened, in ns, and what."""


def moment(world: Mapping[str, Any], symptom: Symptom) -> list[Line]:
    """Return what led to the first violation, or to the end of a run without one; the last is the gravest."""
    run = traced(world, symptom)
    broken = next((r for r in run.records if type(r) is Violated and r.property == symptom.name), None)
    if broken is None:
        return [*_events(run.records, run.records[-1].at_ns)][-LINES:]
    begun = started(run.records)
    members = {*begun.contenders, *begun.servers}
    messages = [r for r in run.details if type(r) is Message and {r.source, r.target} <= members]
    before = [*reversed([*_heard(messages, broken)]), *_events(run.records, broken.at_ns)]
    return [*sorted(before, key=lambda line: line[0])[1 - LINES :], (broken.at_ns, broken.evidence)]


def traced(world: Mapping[str, Any], symptom: Symptom) -> Run:
    """Return the run with every message. An exception that ends it stands there as a violation."""
    if symptom.name != EXCEPTION:
        return simulate(from_dict(world), world["seed"], "full", digest=False)
    tried = run_case(world, trace="full", loops=symptom.loops)
    if tried.error:
        records = tried.run.records
        records.insert(-1, Violated(records[-1].at_ns, EXCEPTION, (), tried.error, ""))
    return tried.run


def _events(records: Sequence[Any], until_ns: int) -> Iterator[Line]:
    started_faults = {record.fault: record for record in records if type(record) is FaultStarted}
    for record in records:
        text = _told(record, started_faults) if record.at_ns <= until_ns else ""
        if text:
            yield record.at_ns, text


def _told(record: Any, faults: Mapping[int, FaultStarted]) -> str:
    """Return what a record says in a few words; "" if it is of no interest here."""
    match record:
        case Led() | ServiceLed():
            return f"{record.node} leads in term {record.term}"
        case Followed():
            return f"{record.node} no longer leads: {record.reason}"
        case Crashed():
            return f"{record.node} crashes"
        case Paused():
            return f"{record.node} is paused"
        case Resumed():
            return f"{record.node} resumes"
        case Started() if record.incarnation:
            return f"{record.node} restarts"
        case FaultStarted() if record.planned or record.category not in SHOWN_BY_NODE:
            return f"{record.noun} begins for {', '.join(record.targets) or 'the cluster'}"
        case FaultEnded() if faults[record.fault].category not in SHOWN_BY_NODE:
            return f"{faults[record.fault].noun} ends"
        case EffectJudged() if record.accepted:
            return f"{record.resource} accepts a write of {record.node} from term {record.term}"
    return ""


def _heard(messages: Sequence[Message], broken: Violated) -> Iterator[Line]:
    """Yield the last messages that the nodes involved heard from others."""
    left = dict.fromkeys(broken.nodes, HEARD)
    for each in reversed(messages):
        heard = each.outcome == "delivered" and each.at_ns <= broken.at_ns and each.source != each.target
        if heard and left.get(each.target, 0):
            left[each.target] -= 1
            age = format_duration(each.at_ns - each.sent_at_ns)
            yield each.at_ns, f"{each.target} hears {_content(each)} from {each.source}, {age} old"


def _content(message: Message) -> str:
    """Return a message with its first small numbers and flags. Large numbers are readings of a clock."""
    said = [
        f"{name}={value}"
        for name, value in message.fields.items()
        if isinstance(value, int) and abs(value) < SMALL
    ]
    return f"{message.type}({', '.join(said[:FIELDS])})" if said else message.type
