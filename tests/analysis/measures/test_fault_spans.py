"""When the faults of a run began and ended."""

from analysis.measures.fault_history import FaultHistory, fault_spans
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


def test_a_lasting_fault_is_found_behind_those_that_have_ended() -> None:
    faults = [
        {"at": "0s", "pause": "n1", "for": "99s"},
        {"at": "10s", "pause": "n2", "for": "5s"},
        {"at": "20s", "pause": "n2", "for": "5s"},
        {"at": "22s", "pause": "n3", "for": "1s"},
    ]
    facts = run(
        {"duration": "100s", "protocol": {"name": "raft", "timeout": "4s"}, "faults": faults}
    ).metrics.facts
    history = FaultHistory(facts.start, facts.faults)

    assert history.find_suspect(30 * SECOND, 30 * SECOND) is facts.faults[0].start
    assert history.find_suspect(24 * SECOND, 24 * SECOND) is None  # the third is in effect as well
