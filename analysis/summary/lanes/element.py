"""`<leader-lanes>`: the lanes of a run, with one moment magnified, in a page that has no engine."""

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
    """Return the element as HTML; `looks` are what `close_up` returns.

    A page has `asset("lanes.css")` and `asset("lanes.js")` once.
    """
    found = {**drawing(metrics), "looks": looks}
    data = json.dumps(found, separators=(",", ":"), default=str).replace("<", "\\u003c")
    return f'<leader-lanes><script type="application/json">{data}</script></leader-lanes>'


@cache
def asset(name: str) -> str:
    """Return a file beside this one."""
    return Path(__file__).with_name(name).read_text("utf-8")


def close_up(metrics: Metrics, excerpt: Excerpt | None) -> list[Any]:
    """Return [[the place of a moment in the drawing, its messages]] for the one moment that is worth it.

    That is the first stale write; else an election that broke a promise; else the one after the first loss of
    a leader; else the first one.
    Where the run has no messages, `excerpt` is asked for them: for all details between two times.
    """
    found, run = drawing(metrics), metrics.facts.run
    lost_at = found["losses"][0][0] if found["losses"] else 0
    later = [i for i, moment in enumerate(found["moments"]) if moment[4] != STALE and moment[1] >= lost_at]
    stale = [i for i, moment in enumerate(found["moments"]) if moment[4] == STALE]
    broken_us = {record.at_ns // 1000 for record in run.records if type(record) is Violated}
    wrong = [i for i, moment in enumerate(found["moments"]) if moment[1] in broken_us]
    place = next(iter([*stale, *wrong, *later]), None)
    if place is None:
        return []
    _, _, from_us, to_us, *_ = found["moments"][place]
    begun = started(run.records)
    among = {*begun.contenders, *begun.servers, *begun.resources}
    if any(type(record) is Message for record in run.details):
        near = [record for record in run.details if from_us * 1000 <= record.at_ns <= to_us * 1000]
    elif excerpt is not None:
        near = list(excerpt(from_us * 1000, to_us * 1000))
    else:
        return []
    return [[place, messages(near, among)]]
