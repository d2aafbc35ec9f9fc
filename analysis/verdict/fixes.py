"""The changes to a scenario that would decide what a run has left unknown."""

from collections.abc import Iterable, Mapping
from math import ceil

from analysis.measures.facts import Facts
from analysis.measures.late_writes import find_isolations
from protocols.api import SECOND
from protocols.common.tcp import ORPHAN_RETRY_LIMIT

Fix = Mapping[str, str | int | list[str]]
"""Values for a scenario by their paths, as `--set` takes them. A number is of seconds, or else of `seeds`."""
NO_FIX: Fix = {}
EXPECT_NOT_RECOVERED = "expect.not_recovered"


def combine_fixes(fixes: Iterable[Fix]) -> Fix:
    """Return one fix that serves for all of these.

    >>> combine_fixes([{"duration": 40, "accept": ["a"]}, {"duration": 35, "accept": ["b"]}])
    {'duration': 40, 'accept': ['a', 'b']}
    """
    combined: dict[str, str | int | list[str]] = {}
    for fix in fixes:
        for path, value in fix.items():
            earlier = combined.setdefault(path, value)
            if isinstance(value, int) and isinstance(earlier, int):
                combined[path] = (min if path.endswith(".grace_period") else max)(earlier, value)
            elif isinstance(value, list) and isinstance(earlier, list):
                combined[path] = sorted({*earlier, *value})
            elif path == EXPECT_NOT_RECOVERED and value != earlier:
                # To allow the outage would also excuse the runs that could have recovered.
                combined[path] = "0"
    if "duration" in combined:  # to end a fault as well would hide what the longer run is meant to show
        return {path: value for path, value in combined.items() if not path.endswith(".for")}
    return combined


def state_recovery(facts: Facts) -> Fix:
    """Return the expectation that says whether a run may end in its outage.

    If no election is possible, no protocol could recover, so the scenario should expect the outage. Otherwise
    the protocol should have recovered, and the scenario should require that.
    """
    is_impossible = facts.timeline.ends_in(facts.timeline.blocked) and not facts.was_stopped
    return {EXPECT_NOT_RECOVERED: "1" if is_impossible else "0"}


def decide_recovery(facts: Facts) -> Fix:
    """Return what decides a run that ended in an outage. To end a fault sooner would change the question."""
    expectation = state_recovery(facts)
    if facts.was_stopped or not facts.end.last_repair_ns:
        return expectation
    longer: Fix = {"duration": ceil(facts.end.last_repair_ns / SECOND)}
    # Of several faults, the one that causes the outage may be permanent, and waiting alone would not decide.
    return {**longer, **expectation} if len(_find_lasting_faults(facts)) > 1 else longer


def let_old_leader_return(facts: Facts) -> Fix:
    """Return what ends the faults once the successor has written, and before TCP gives an old write up."""
    replaced_ns = max((change.to_ns for change in facts.leader_changes), default=facts.duration_ns)
    end_ns = replaced_ns + 2 * facts.start.client_timeout_ns
    return {
        f"faults.{fault}.for": max(1, ceil((end_ns - from_ns) / SECOND))
        for fault, from_ns in _find_lasting_faults(facts).items()
    }


def shorten_isolations(facts: Facts) -> Fix:
    """Return what reconnects a replaced leader to its store while TCP is still retransmitting its writes."""
    last_retransmission_ns = ORPHAN_RETRY_LIMIT // 2
    fix = {}
    for isolation in find_isolations(facts):
        length_ns = isolation.replaced_ns + 2 * facts.start.client_timeout_ns - isolation.from_ns
        if not length_ns < last_retransmission_ns < isolation.to_ns - isolation.from_ns:
            continue
        for span in facts.faults:
            cuts_links = span.start.category == "partition" or bool(span.start.isolated)
            if cuts_links and span.from_ns == isolation.from_ns:
                fix[f"faults.{span.start.fault}.for"] = ceil(length_ns / SECOND)
    return fix


def _find_lasting_faults(facts: Facts) -> dict[int, int]:
    """Return when each fault that outlasted a run began, by its index."""
    begun_ns: dict[int, int] = {}
    for span in facts.faults:
        fault = span.start
        hits = facts.interruptions_by(fault)
        was_restarted = bool(hits) and all(hit.to_ns is not None for hit in hits)
        is_over = span.was_undone or was_restarted or fault.at_once or fault.missed
        if not is_over and fault.fault < len(facts.start.faults):  # `liveness:` has faults without an entry
            begun_ns.setdefault(fault.fault, span.from_ns)
    return begun_ns


def lengthen(facts: Facts, by_s: float) -> Fix:
    """Return the `duration` with which a run would go on for that much longer, unless it was stopped."""
    return {} if facts.was_stopped else {"duration": ceil(facts.duration_ns / SECOND + by_s)}


def add_requests(facts: Facts) -> Fix:
    """Return a workload, or a higher rate, with which requests would show what a fault does."""
    if not facts.has_workload:
        return {"workload": "database-primary"}
    return {"workload.rate": "100/s"} if facts.run.tally.ended else {}
