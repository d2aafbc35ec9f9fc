"""Chooses the messages that a page shows of a run: those of its elections, and those that it animates."""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from itertools import islice
from operator import attrgetter
from typing import Any

from analysis.grouping import group_by
from analysis.measures.metrics import Metrics
from analysis.measures.state_history import nodes_of
from analysis.render.finding import violation_code
from analysis.render.lanes.animation import animation, window
from analysis.render.lanes.data import NOBODY, STALE, build_drawing
from analysis.render.lanes.messages import HIDDEN, messages
from sim.trace.records import Message, Record, Violated, get_start
from sim.trace.run_data import Run

Excerpt = Callable[..., Sequence[Record]]
"""Repeats a run, and returns its details within some periods. Each is a pair of times in nanoseconds."""

ANIMATED_MESSAGES = 2000
"""About how many messages a page includes for the view of the cluster. They take about 150 kB."""
ELECTIONS_MAX = 200
ELECTION_MESSAGES = 2000
"""A page includes no further election once it has this many, or this many of their messages (350 kB)."""
REPLAYED_MESSAGES = 500_000
"""A repeated run covers the elections within about this many messages, which take a few seconds."""
MESSAGES_BEFORE_VIOLATION = 30

_at_ns = attrgetter("at_ns")


def close_up_of(metrics: Metrics, excerpt: Excerpt | None) -> dict[str, Any]:
    """Return the `excerpts` of the elections, and the `animation` around the most notable event.

    `excerpts` is a list of `[index in the drawing, messages]`, which begins with the most notable. If the
    trace has no messages, `excerpt` is called once to get them.
    """
    data = build_drawing(metrics)
    run = metrics.facts.run
    periods = {index: (each[2], each[3]) for index, each in enumerate(data["excerpts"])}
    notable = _most_notable(data, run)
    if notable is None:  # nobody was elected, so show how that began
        at_us = _find_first_incident_us(data)
    else:
        at_us = data["excerpts"][notable][1]
        periods = {notable: periods[notable]} | periods
    animated = window(run, at_us, ANIMATED_MESSAGES)

    details: Sequence[Record] = run.details
    if not has_messages(run):
        if excerpt is None:
            return {"excerpts": [], "animation": animation(run.records, (), 0, 0, 0)}
        first_us, last_us = window(run, at_us, REPLAYED_MESSAGES)
        for index, (_, elected_us, *_) in enumerate(data["excerpts"]):
            if index != notable and not first_us <= elected_us <= last_us:
                del periods[index]
        periods = dict(islice(periods.items(), ELECTIONS_MAX))
        details = excerpt(
            *((from_us * 1000, to_us * 1000) for from_us, to_us in (animated, *periods.values()))
        )
    return {
        "excerpts": list(_list_messages(run, details, periods)),
        "animation": animation(run.records, details, *animated, 3 * ANIMATED_MESSAGES, at_us),
    }


def has_messages(run: Run) -> bool:
    """Return whether the trace of a run has recorded its messages."""
    return any(type(record) is Message for record in run.details)


def _list_messages(
    run: Run, details: Sequence[Record], periods: Mapping[int, tuple[int, int]]
) -> Iterator[list[object]]:
    """Yield the index and the messages of each period, until there are `ELECTION_MESSAGES`."""
    in_order = sorted(details, key=_at_ns)
    cluster = _cluster(run)
    count = 0
    for index, (from_us, to_us) in periods.items():
        sent = messages(_between(in_order, from_us, to_us), cluster)
        yield [index, sent]
        count += len(sent)
        if count >= ELECTION_MESSAGES:
            return


def _most_notable(data: Mapping[str, Any], run: Run) -> int | None:
    """Return the index of an excerpt of the drawing, or None if none is notable.

    In order of preference, that is the first stale write, an election that violated an invariant, the
    first election since an outage or split brain began or, without either, the initial one.
    """
    failover_us = _find_first_incident_us(data)
    violations_us = {record.at_ns // 1000 for record in run.records if type(record) is Violated}
    violating = []
    later = []
    for index, (_, at_us, _, _, title, _) in enumerate(data["excerpts"]):
        if title == STALE:
            return index
        if at_us in violations_us:
            violating.append(index)
        if at_us >= failover_us:
            later.append(index)
    return min(violating or later, default=None)


def _find_first_incident_us(data: Mapping[str, Any]) -> int:
    """Return when the first outage or split brain of a drawing began, or 0 if it has neither."""
    starts_us: list[int] = [incident[0] for incident in (*data["outages"], *data["split_brain"])]
    return min(starts_us, default=0)


def violation_excerpts(
    run: Run, covered_us: Container[int]
) -> Iterator[tuple[list[object], list[list[object]]]]:
    """Yield an excerpt, as in `build_drawing`, and its messages for the first violation of each invariant.

    This needs a full trace. A violation is skipped if its time is in `covered_us`. The window is set by a
    number of messages and not by a duration, because the time scales of the protocols range from
    milliseconds to minutes.
    """
    violations = (record for record in run.records if type(record) is Violated and violation_code(record))
    lanes = nodes_of(run.records)
    # Client messages are included, since many invariants are about what clients saw.
    nodes = {*_cluster(run), *get_start(run.records).clients}
    in_order = sorted(run.details, key=_at_ns)
    arrivals_us = [r.at_ns // 1000 for r in in_order if type(r) is Message and r.type not in HIDDEN]
    for name, (violation, *_) in group_by(violations, attrgetter("property")).items():
        at_us = violation.at_ns // 1000
        if at_us in covered_us:
            continue
        before_us = arrivals_us[: bisect_right(arrivals_us, at_us)][-MESSAGES_BEFORE_VIOLATION:]
        from_us = min(before_us, default=at_us)
        margin_us = max(2000, (at_us - from_us) // 8)
        lane = next((lanes.index(node) for node in violation.nodes if node in lanes), 0)
        from_us = max(run.records[0].at_ns // 1000, from_us - margin_us)
        to_us = at_us + margin_us
        excerpt = [lane, max(0, at_us), from_us, to_us, f"Violation of {name}", NOBODY]
        yield excerpt, messages(_between(in_order, from_us, to_us), nodes)


def _between(in_order: Sequence[Record], from_us: int, to_us: int) -> Sequence[Record]:
    first = bisect_left(in_order, from_us * 1000, key=_at_ns)
    last = bisect_right(in_order, to_us * 1000, key=_at_ns)
    return in_order[first:last]


def _cluster(run: Run) -> set[str]:
    """Return the names of all nodes except the clients."""
    start = get_start(run.records)
    return {*start.contenders, *start.servers, *start.resources}
