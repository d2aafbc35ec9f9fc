"""The HTML element `<leader-lanes>`, which shows the lanes and one trace excerpt in a static page."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from analysis.measures.metrics import Metrics
from analysis.measures.state_history import started
from analysis.summary.lanes import STALE, drawing
from analysis.summary.lanes.messages import messages
from sim.trace.records import Message, Record, Violated

Excerpt = Callable[[int, int], Sequence[Record]]


def element(metrics: Metrics, looks: Sequence[Any]) -> str:
    """Return the element as HTML. `looks` is the result of `close_up`.

    The page must include `asset("lanes.css")` and `asset("lanes.js")` once.
    """
    picture = {**drawing(metrics), "looks": looks}
    data = json.dumps(picture, separators=(",", ":"), default=str).replace("<", "\\u003c")
    return f'<leader-lanes><script type="application/json">{data}</script></leader-lanes>'


@cache
def asset(name: str) -> str:
    """Return the contents of a file in this package."""
    return Path(__file__).with_name(name).read_text("utf-8")


def close_up(metrics: Metrics, excerpt: Excerpt | None) -> list[Any]:
    """Return `[[index in the drawing, messages]]` for the most notable trace excerpt, or [] if there is none.

    In order of preference, that is the first stale write, an election that violated a property, the election
    after the first failover, or the initial election. If the trace has no messages, `excerpt` is called to
    get all trace events between two times.
    """
    picture, run = drawing(metrics), metrics.facts.run
    lost_at = picture["losses"][0][0] if picture["losses"] else 0
    later = [i for i, moment in enumerate(picture["moments"]) if moment[4] != STALE and moment[1] >= lost_at]
    stale = [i for i, moment in enumerate(picture["moments"]) if moment[4] == STALE]
    broken_us = {record.at_ns // 1000 for record in run.records if type(record) is Violated}
    wrong = [i for i, moment in enumerate(picture["moments"]) if moment[1] in broken_us]
    place = next(iter([*stale, *wrong, *later]), None)
    if place is None:
        return []
    _, _, from_us, to_us, *_ = picture["moments"][place]
    start = started(run.records)
    among = {*start.contenders, *start.servers, *start.resources}
    if any(type(record) is Message for record in run.details):
        near = [record for record in run.details if from_us * 1000 <= record.at_ns <= to_us * 1000]
    elif excerpt is not None:
        near = list(excerpt(from_us * 1000, to_us * 1000))
    else:
        return []
    return [[place, messages(near, among)]]
