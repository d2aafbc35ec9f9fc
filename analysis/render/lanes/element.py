"""The HTML element `<leader-lanes>`, which shows the lanes, the cluster and trace excerpts in a page."""

from __future__ import annotations

import json
from bisect import bisect_right
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from functools import cache
from operator import attrgetter
from pathlib import Path
from typing import Any, Literal

from analysis.grouping import group_by
from analysis.measures.metrics import Metrics
from analysis.measures.state_history import nodes_of
from analysis.render.finding import violation_code
from analysis.render.lanes.animation import animation, window
from analysis.render.lanes.data import NOBODY, STALE, build_drawing
from analysis.render.lanes.messages import HIDDEN, messages
from sim.trace.records import Message, Record, Violated, get_start
from sim.trace.run_data import Run

Excerpt = Callable[[int, int], Sequence[Record]]
Opened = Literal["", "excerpt", "cluster"]

MAX_EXCERPTS = 20
"""The maximum number of elections, and also of violations, whose messages a page includes."""
MESSAGES_BEFORE_VIOLATION = 30
ANIMATED_MESSAGES = 2000
"""About how many messages a page includes for the view of the cluster. They take about 150 kB."""


def element(
    metrics: Metrics, close_up: Mapping[str, Any], every_excerpt: bool = False, shows: Opened = ""
) -> str:
    """Return the element as HTML. The page must include `asset("lanes.css")` and `asset("lanes.js")` once.

    Args:
        metrics: The metrics of the run.
        close_up: The result of the function `close_up_of`. If it is empty, the run's own details are used.
        every_excerpt: Also include the messages of the other elections, and those that precede the first
            violation of each invariant. This needs a full trace.
        shows: What is open at first, besides the lanes.
    """
    data = build_drawing(metrics)
    run = metrics.facts.run
    excerpts = data["excerpts"]
    close_up = close_up or close_up_of(metrics, None)
    messages_by_index = dict(close_up["excerpts"])
    initial = next(iter(messages_by_index), None)
    if every_excerpt:
        cluster = _cluster(run)
        for index, (_, _, from_us, to_us, *_) in enumerate(excerpts[:MAX_EXCERPTS]):
            messages_by_index.setdefault(index, messages(_between(run.details, from_us, to_us), cluster))
        violations = list(_violation_excerpts(run, {excerpts[index][1] for index in messages_by_index}))
        # Client messages are included, since many invariants are about what clients saw.
        nodes = {*cluster, *get_start(run.records).clients}
        for excerpt in violations[:MAX_EXCERPTS]:
            messages_by_index[len(excerpts)] = messages(_between(run.details, excerpt[2], excerpt[3]), nodes)
            excerpts.append(excerpt)
    data |= {
        "messages": sorted(messages_by_index.items()),
        "initial": initial if shows == "excerpt" else None,
        "animation": close_up["animation"],
        "shows_cluster": shows == "cluster",
    }
    text = json.dumps(data, separators=(",", ":"), default=str).replace("<", "\\u003c")
    return f'<leader-lanes><script type="application/json">{text}</script></leader-lanes>'


def _violation_excerpts(
    run: Run, covered_us: Container[int]
) -> Iterator[tuple[int, int, int, int, str, int]]:
    """Yield an excerpt, as in `build_drawing`, for the first violation of each invariant.

    A violation is skipped if its time is in `covered_us`. The window is set by a number of messages and not
    by a duration, because the time scales of the protocols range from milliseconds to minutes.
    """
    violations = (record for record in run.records if type(record) is Violated and violation_code(record))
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
        from_us = max(run.records[0].at_ns // 1000, from_us - margin_us)
        yield lane, max(0, at_us), from_us, at_us + margin_us, f"Violation of {name}", NOBODY


def _between(details: Sequence[Record], from_us: int, to_us: int) -> list[Record]:
    return [record for record in details if from_us * 1000 <= record.at_ns <= to_us * 1000]


def _cluster(run: Run) -> set[str]:
    """Return the names of all nodes except the clients."""
    start = get_start(run.records)
    return {*start.contenders, *start.servers, *start.resources}


@cache
def asset(name: str) -> str:
    """Return the contents of a file in this package."""
    return Path(__file__).with_name(name).read_text("utf-8")


def close_up_of(metrics: Metrics, excerpt: Excerpt | None) -> dict[str, Any]:
    """Return what a page shows of the most notable event: its `excerpts` and the `animation` around it.

    `excerpts` is `[[index in the drawing, messages]]`, or [] if there is no such event or no message. If the
    trace has no messages, `excerpt` is called to get all trace events between two times.
    """
    data = build_drawing(metrics)
    run = metrics.facts.run
    index = _most_notable(data, run)
    if index is None:  # nobody was elected, so show how that began
        at_us = from_us = to_us = _find_first_outage_us(data)
    else:
        at_us, from_us, to_us = data["excerpts"][index][1:4]
    first_us, last_us = window(run, at_us, ANIMATED_MESSAGES)
    details: Sequence[Record] = run.details
    if not any(type(record) is Message for record in details):
        if excerpt is None:
            return {"excerpts": [], "animation": animation(run.records, (), 0, 0, 0)}
        details = excerpt(min(first_us, from_us) * 1000, max(last_us, to_us) * 1000)
    excerpts = []
    if index is not None:
        excerpts.append([index, messages(_between(details, from_us, to_us), _cluster(run))])
    return {
        "excerpts": excerpts,
        "animation": animation(run.records, details, first_us, last_us, 3 * ANIMATED_MESSAGES, at_us),
    }


def _most_notable(data: Mapping[str, Any], run: Run) -> int | None:
    """Return the index of an excerpt of the drawing, or None if none is notable.

    In order of preference, that is the first stale write, an election that violated an invariant, the
    first election since an outage began or, without outages, the initial one.
    """
    failover_us = _find_first_outage_us(data)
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


def _find_first_outage_us(data: Mapping[str, Any]) -> int:
    """Return when the first outage of a drawing began, or 0 if it has none."""
    return data["outages"][0][0] if data["outages"] else 0
