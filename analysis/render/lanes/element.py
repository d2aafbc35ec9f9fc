"""The HTML element `<leader-lanes>`, which shows the lanes, the cluster and trace excerpts in a page."""

import json
import re
from collections.abc import Mapping
from functools import cache
from itertools import islice
from pathlib import Path
from typing import Any, Literal

from analysis.measures.metrics import Metrics
from analysis.render.lanes.close_up import close_up_of, has_messages, violation_excerpts
from analysis.render.lanes.data import build_drawing

Opened = Literal["", "excerpt", "cluster"]

MAX_VIOLATIONS = 20
"""The maximum number of violations whose messages a page includes."""
_MAX_SAFE_INTEGER = 2**53 - 1
_MANY_DIGITS = re.compile(r"[\[,:]-?\d{16}")


def element(metrics: Metrics, close_up: Mapping[str, Any], shows: Opened = "") -> str:
    """Return the element as HTML. The page must include `asset("lanes.css")` and `asset("lanes.js")` once.

    Args:
        metrics: The metrics of the run.
        close_up: The result of the function `close_up_of`. If it is empty, the run's own details are used.
        shows: What is open at first, besides the lanes.
    """
    data = build_drawing(metrics)
    run = metrics.facts.run
    excerpts = data["excerpts"]
    close_up = close_up or close_up_of(metrics, None)
    messages_by_index = dict(close_up["excerpts"])
    initial = next(iter(messages_by_index), None)
    if has_messages(run):
        covered_us = {excerpts[index][1] for index in messages_by_index}
        for excerpt, sent in islice(violation_excerpts(run, covered_us), MAX_VIOLATIONS):
            messages_by_index[len(excerpts)] = sent
            excerpts.append(excerpt)
    data |= {
        "messages": sorted(messages_by_index.items()),
        "initial": initial if shows == "excerpt" else None,
        "animation": close_up["animation"],
        "shows_cluster": shows == "cluster",
    }
    text = to_json(data).replace("<", "\\u003c")
    return f'<leader-lanes><script type="application/json">{text}</script></leader-lanes>'


def to_json(data: object) -> str:
    """Return data for a page. An integer that JavaScript would round becomes text.

    >>> to_json({"session": [2**63 + 1, 7]})
    '{"session":["9223372036854775809",7]}'
    """
    text = json.dumps(data, separators=(",", ":"), default=str)
    if not _MANY_DIGITS.search(text):
        return text
    return json.dumps(json.loads(text, parse_int=_read_integer), separators=(",", ":"))


def _read_integer(digits: str) -> int | str:
    return digits if abs(int(digits)) > _MAX_SAFE_INTEGER else int(digits)


@cache
def asset(name: str) -> str:
    """Return the contents of a file in this package."""
    return Path(__file__).with_name(name).read_text("utf-8")
