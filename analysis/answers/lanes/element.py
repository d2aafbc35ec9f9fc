"""The HTML element `<leader-lanes>`, which shows the lanes and trace excerpts in a static page."""

from __future__ import annotations

import json
from bisect import bisect_right
from collections.abc import Callable, Container, Iterator, Sequence
from functools import cache
from operator import attrgetter
from pathlib import Path
from typing import Any

from analysis.answers.lanes.data import NOBODY, STALE, drawing
from analysis.answers.lanes.messages import HIDDEN, messages
from analysis.grouping import group_by
from analysis.measures.metrics import Metrics
from analysis.measures.state_history import nodes_of, started
from sim.trace.records import Message, Record, Violated
from sim.trace.run_data import Run

Excerpt = Callable[[int, int], Sequence[Record]]


MAX_EXCERPTS = 20
"""The maximum number of elections, and also of violations, whose messages a page includes."""
MESSAGES_BEFORE_VIOLATION = 30


def element(
    metrics: Metrics, close_up: Sequence[Any], every_excerpt: bool = False, folded: bool = False
) -> str:
    """Return the element as HTML. The page must include `asset("lanes.css")` and `asset("lanes.js")` once.

    Args:
        metrics: The metrics of the run.
        close_up: The result of the function `close_up`. The element initially shows this excerpt.
        every_excerpt: Also include the messages of the other elections, and those that precede the first
            violation of each invariant. This needs a full trace.
        folded: Show no excerpt until the reader asks for one.
    """
    data, run = drawing(metrics), metrics.facts.run
    excerpts = data["excerpts"]
    messages_by_index = dict(close_up)
    initial = next(iter(messages_by_index), None)
    if every_excerpt:
        for index, (_, _, from_us, to_us, *_) in enumerate(excerpts[:MAX_EXCERPTS]):
            messages_by_index.setdefault(index, messages(_between(run, from_us, to_us), _cluster(run)))
        violations = list(_violation_excerpts(run, {excerpts[index][1] for index in messages_by_index}))
        # Client messages are included, since many invariants are about what clients saw.
        nodes = {*_cluster(run), *started(run.records).clients}
        for excerpt in violations[:MAX_EXCERPTS]:
            messages_by_index[len(excerpts)] = messages(_between(run, excerpt[2], excerpt[3]), nodes)
            excerpts.append(excerpt)
    data |= {"messages": sorted(messages_by_index.items()), "initial": None if folded else initial}
    text = json.dumps(data, separators=(",", ":"), default=str).replace("<", "\\u003c")
    return f'<leader-lanes><script type="application/json">{text}</script></leader-lanes>'


def _violation_excerpts(run: Run, covered_us: Container[int]) -> Iterator[list[Any]]:
    """Yield an excerpt, as in `drawing`, for the first violation of each invariant.

    A violation is skipped if its time is in `covered_us`. The window is set by a number of messages and not
    by a duration, because the time scales of the protocols range from milliseconds to minutes.
    """
    violations = (record for record in run.records if type(record) is Violated)
    lanes = nodes_of(run.records)
    arrivals_us = sorted(r.at_ns // 1000 for r in run.details if type(r) is Message and r.type not in HIDDEN)
    for name, (violation, *_) in group_by(violations, attrgetter("property")).items():
        at_us = violation.at_ns // 1000
        if at_us in covered_us:
            continue
        before_us = arrivals_us[: bisect_right(arrivals_us, at_us)][-MESSAGES_BEFORE_VIOLATION:]
        from_us = min(before_us, default=at_us)
        margin_us = max(2000, (at_us - from_us) // 8)
        lane = next((lanes.index(node) for node in violation.nodes if node in lanes), 0)
        yield [lane, at_us, max(0, from_us - margin_us), at_us + margin_us, f"Violation of {name}", NOBODY]


def _between(run: Run, from_us: int, to_us: int) -> list[Record]:
    return [record for record in run.details if from_us * 1000 <= record.at_ns <= to_us * 1000]


def _cluster(run: Run) -> set[str]:
    """Return the names of all nodes except the clients."""
    start = started(run.records)
    return {*start.contenders, *start.servers, *start.resources}


@cache
def asset(name: str) -> str:
    """Return the contents of a file in this package."""
    return Path(__file__).with_name(name).read_text("utf-8")


def close_up(metrics: Metrics, excerpt: Excerpt | None) -> list[Any]:
    """Return `[[index in the drawing, messages]]` for the most notable trace excerpt, or [] if there is none.

    In order of preference, that is the first stale write, an election that violated an invariant, the
    first election since an outage began or, without outages, the initial one. If the trace has no messages,
    `excerpt` is called to get all trace events between two times.
    """
    data, run = drawing(metrics), metrics.facts.run
    excerpts = data["excerpts"]
    failover_us = data["outages"][0][0] if data["outages"] else 0
    violations_us = {record.at_ns // 1000 for record in run.records if type(record) is Violated}
    stale = [i for i, item in enumerate(excerpts) if item[4] == STALE]
    violating = [i for i, item in enumerate(excerpts) if item[1] in violations_us]
    later = [i for i, item in enumerate(excerpts) if item[4] != STALE and item[1] >= failover_us]
    index = next(iter([*stale, *violating, *later]), None)
    if index is None:
        return []
    _, _, from_us, to_us, *_ = excerpts[index]
    if any(type(record) is Message for record in run.details):
        near = _between(run, from_us, to_us)
    elif excerpt is not None:
        near = list(excerpt(from_us * 1000, to_us * 1000))
    else:
        return []
    return [[index, messages(near, _cluster(run))]]
