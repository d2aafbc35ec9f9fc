"""The lanes: one row per node over time.

`data` computes what is drawn, `close_up` chooses the messages to show, and `element` renders both as HTML.
"""

from analysis.render.lanes.data import (
    NOBODY,
    FaultOccurrence,
    LaneSegment,
    build_drawing,
    find_shown_end_ns,
    first_anomalies,
    list_fault_occurrences,
    outages,
    parts,
    roles,
)

__all__ = [
    "NOBODY",
    "FaultOccurrence",
    "LaneSegment",
    "build_drawing",
    "find_shown_end_ns",
    "first_anomalies",
    "list_fault_occurrences",
    "outages",
    "parts",
    "roles",
]
