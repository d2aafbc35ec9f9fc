"""The lanes: one row per node over time.

`data` computes what is drawn, `messages` adds the messages of a close-up, and `element` renders both as HTML.
"""

from analysis.render.lanes.data import (
    NOBODY,
    LaneSegment,
    Strike,
    build_drawing,
    first_anomalies,
    outages,
    parts,
    roles,
    strikes,
)

__all__ = [
    "NOBODY",
    "LaneSegment",
    "Strike",
    "build_drawing",
    "first_anomalies",
    "outages",
    "parts",
    "roles",
    "strikes",
]
