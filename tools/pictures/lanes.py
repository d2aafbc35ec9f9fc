"""A still picture of the lanes of a run, with the data and the symbols of the player (page/src/Lanes.tsx).

`leadersim.plots.lanes` is not used, because its bytes depend on the version of matplotlib, and it shows
neither the store nor rejected writes.
"""

from collections.abc import Iterator
from typing import Any

from analysis.formatting import round_steps
from analysis.grouping import group_by
from analysis.measures.metrics import Metrics
from analysis.render.lanes import NOBODY, build_drawing
from tools.pictures.svg import render

LEFT, RIGHT, TOP = 76, 772, 40
"""The edges of the lanes in pixels."""
CHARACTER = 7
"""About how wide a character of a label is."""
MAX_TICKS = 10
ROLES = {
    "leads": "leader",
    "follows": "follower",
    "campaigns": "candidate",
    "serves": "leader of the servers",
}


def draw(metrics: Metrics) -> str:
    """Return the lanes of a run as SVG."""
    drawing = build_drawing(metrics)
    end_us: int = drawing["end"]

    def place(at_us: int) -> int:
        return LEFT + round((RIGHT - LEFT) * min(at_us, end_us) / end_us)

    harms = group_by(drawing["anomalies"], lambda anomaly: anomaly[1])
    struck = {lane for _, _, _, lanes, *_ in drawing["faults"] for lane in lanes}
    heights = [44 if lane in struck else 26 for lane in range(len(drawing["nodes"]))]
    heights += [30] * (len(drawing["resources"][:1]) + len(harms))
    step_us = next(step for step in round_steps(on_clock=False) if step * MAX_TICKS >= end_us * 1000) // 1000
    return render(
        "lanes",
        **drawing,
        left=LEFT,
        right=RIGHT,
        top=TOP,
        character=CHARACTER,
        place=place,
        middles=[TOP + sum(heights[: row + 1]) - 13 for row in range(len(heights))],
        ticks=range(0, end_us + 1, step_us),
        frames=list(_frame_faults(drawing)),
        harms={title: sorted({place(at_us) for at_us, *_ in marks}) for title, marks in harms.items()},
        legend=list(_lay_out_legend(drawing)),
    )


def _frame_faults(drawing: dict[str, Any]) -> Iterator[tuple[int, str, int, int, bool]]:
    """Yield the lane, name and interval of each fault, and whether it begins during another one."""
    busy_until_us: dict[int, int] = {}
    for _, noun, _, lanes, from_us, to_us in drawing["faults"]:
        for lane in lanes:
            yield lane, noun, from_us, to_us, from_us < busy_until_us.get(lane, 0)
            busy_until_us[lane] = max(to_us, busy_until_us.get(lane, 0))


def _lay_out_legend(drawing: dict[str, Any]) -> Iterator[tuple[str, int, int]]:
    """Yield the name of each symbol that is drawn, with its x and the number of its line."""
    drawn = {
        condition or ("not leading" if (role, leadership) == ("follows", NOBODY) else ROLES[role])
        for _, role, condition, leadership, *_ in drawing["parts"]
    }
    names = [
        name for name in (*ROLES.values(), "not leading", "partitioned", "paused", "down") if name in drawn
    ]
    names += ["stale write"] if drawing["stale"] else []
    names += ["write rejected by fencing"] if drawing["refused"] else []
    names += ["end of the scenario"] if drawing["duration"] < drawing["end"] else []
    x, line = LEFT, 0
    for name in names:
        width = 52 + (CHARACTER - 1) * len(name)
        if x + width > RIGHT:
            x, line = LEFT, line + 1
        yield name, x, line
        x += width
