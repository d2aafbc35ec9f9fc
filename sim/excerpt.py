"""Repeats a run in order to show parts of it in full detail, with its messages and timers."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial
from typing import TYPE_CHECKING

from sim.kernel.garbage_collection import quiet_collector
from sim.run import build, execute, topology_of
from sim.trace.node_names import NodeNames
from sim.trace.records import Noted, Record, TimerFired, TimerSet, WriteReachedStore

if TYPE_CHECKING:
    from sim.cluster.cluster import Cluster
    from sim.scenario import Scenario

_BATCH = 1000
"""How many details from outside the periods may pile up in memory."""


def excerpt(scenario: Scenario, seed: int, *periods_ns: tuple[int, int]) -> list[Record]:
    """Return the details of a full trace within some periods, each of which has a start and an end.

    Those of each period follow the earlier details that still apply: the last of each timer, of each node's
    notes of one kind, and of each store's writes. This replays exactly the run of `simulate`, because it adds
    no event to the queue.
    """
    return execute(partial(_excerpt, periods_ns=sorted(periods_ns)), scenario, seed)


@quiet_collector()
def _excerpt(scenario: Scenario, seed: int, periods_ns: Sequence[tuple[int, int]]) -> list[Record]:
    cluster = build(topology_of(scenario), seed, "full", digest=False)
    cluster.costs.weigh = False  # an excerpt does not show the sizes of messages
    details = cluster.trace.details
    assert details is not None
    kept: list[Record] = []
    cluster.begin()
    for from_ns, to_ns in periods_ns:
        kept += _skip_to(from_ns, cluster, details)
        while cluster.kernel.peek() <= to_ns and not cluster.ended:
            cluster.kernel.step()
        kept += details
        details.clear()
    return NodeNames(scenario.names).in_records(kept)


def _skip_to(time_ns: int, cluster: Cluster, details: list[Record]) -> Iterable[Record]:
    """Run until a time without recording messages, and return the details that still apply then."""
    kernel = cluster.kernel
    latest: dict[tuple[str, ...], Record] = {}
    cluster.trace.records_messages = False
    while kernel.peek() < time_ns and not cluster.ended:
        kernel.step()
        if len(details) > _BATCH:
            _keep_latest(details, latest)
    _keep_latest(details, latest)
    cluster.trace.records_messages = True
    return latest.values()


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
