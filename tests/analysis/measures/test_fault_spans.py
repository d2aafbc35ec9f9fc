"""When the faults of a run began and ended."""

from __future__ import annotations

from analysis.measures.fault_history import fault_spans
from leadersim import run
from protocols.api import SECOND


def test_a_clock_step_does_not_end_a_drift_that_begins_with_it() -> None:
    """Both hit the same clock at the same instant, and only the step is instantaneous."""
    faults = [
        {"at": "1s", "clock": {"of": "n1", "rate": "10%"}, "for": "2s"},
        {"at": "1s", "clock": {"of": "n1", "step": "1s"}},
    ]
    result = run({"duration": "4s", "protocol": "raft", "faults": faults})

    assert [span.to_ns for span in fault_spans(result.records)] == [3 * SECOND, SECOND]
