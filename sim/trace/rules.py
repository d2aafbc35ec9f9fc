"""The rules for reading records on which the engine and the analysis must agree."""

from collections.abc import Sequence

from sim.trace.records import FaultEnded, FaultStarted, Record, get_start


def find_end_of_follow_up_ns(records: Sequence[Record], awaited_ns: Sequence[int] = ()) -> int:
    """Return until when a run lasts at least, and until when the outages and leader changes that begin count.

    That is the scenario's `duration`, or one follow-up after a fault last began or ended, if that is later.

    Args:
        records: The records of the run, or those that it has so far.
        awaited_ns: When the faults will end that the run is still waiting for.
    """
    start = get_start(records)
    changes_ns = list(awaited_ns)
    last_ns = find_last_fault_change_ns(records)
    if last_ns is not None:
        changes_ns.append(last_ns)
    if not changes_ns:
        return start.duration_ns
    return max(start.duration_ns, max(changes_ns) + start.watch_ns)


def find_last_fault_change_ns(records: Sequence[Record]) -> int | None:
    """Return when a fault last began or ended, or None if none has begun."""
    for event in reversed(records):
        if isinstance(event, FaultStarted | FaultEnded):
            return event.at_ns
    return None


LOST_COMMIT = frozenset(
    {
        "leader_completeness",
        "state_machine_safety",
        "log_matching",
        "committed_immutable",
        "acknowledged_lost",
    }
)
"""Properties whose violation means that a committed or confirmed write was lost or changed."""
