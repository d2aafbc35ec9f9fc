"""Repeats a run in order to show a part of it in full detail, with its messages and timers."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from sim.kernel.garbage_collection import quiet_collector
from sim.run import build, execute, topology_of
from sim.trace.node_names import NodeNames
from sim.trace.records import Noted, Record, TimerFired, TimerSet, WriteReachedStore

if TYPE_CHECKING:
    from sim.scenario import Scenario

_BATCH = 1000
"""How many details from before the excerpt may pile up in memory."""


def excerpt(scenario: Scenario, seed: int, from_ns: int, to_ns: int) -> list[Record]:
    """Return the details of a full trace from `from_ns` to `to_ns`, or to the end of the run.

    They follow the earlier details that still apply: the last of each timer, of each node's notes of one
    kind, and of each store's writes. This replays exactly the run of `simulate`, because it adds no event to
    the queue.
    """
    return execute(partial(_excerpt, from_ns=from_ns, to_ns=to_ns), scenario, seed)


@quiet_collector()
def _excerpt(scenario: Scenario, seed: int, from_ns: int, to_ns: int) -> list[Record]:
    cluster = build(topology_of(scenario), seed, "full")
    # An excerpt shows no digest, no sizes and no earlier messages, which are most of a full trace's cost.
    cluster.trace.digest = None
    cluster.trace.messages_from_ns = from_ns
    kernel = cluster.kernel
    details = cluster.trace.details
    assert details is not None
    earlier: dict[tuple[str, ...], Record] = {}
    cluster.begin()
    while kernel.peek() < from_ns and not cluster.ended:
        kernel.step()
        if len(details) > _BATCH:
            _keep_latest(details, earlier)
    _keep_latest(details, earlier)
    while kernel.peek() <= to_ns and not cluster.ended:
        kernel.step()
    return NodeNames(scenario.names).in_records([*earlier.values(), *details])


def _keep_latest(details: list[Record], latest: dict[tuple[str, ...], Record]) -> None:
    """Empty `details`, and keep the last record about each subject in `latest`, in the order of the trace."""
    for record in details:
        if subject := _subject(record):
            latest.pop(subject, None)
            latest[subject] = record
    details.clear()


def _subject(record: Record) -> tuple[str, ...]:
    """Return the timer, note or store whose state a detail describes, or () if it has no lasting effect."""
    match record:
        case TimerSet() | TimerFired():
            return record.node, record.name
        case Noted(values=values):  # a session's id may be a list
            return record.node, record.note, str(values.get("session")), str(values.get("holder"))
        case WriteReachedStore():
            return (record.resource,)
    return ()
