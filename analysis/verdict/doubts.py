"""The one list of doubts. `expect:`, `report --require`, the year and `explain` all ask it.

- A doubt about the whole run makes it inconclusive (`analysis.verdict.evidence`).
- A doubt about a metric leaves a limit unknown that holds for the observed value, but not for the worst one
  (`analysis.verdict.conditions`). It does the same to a limit on a change of the mean
  (`analysis.compare.limits`), and to a year (`analysis.compare.year`).

Each function's docstring begins with the situation that it finds, and `docs/reference/rules.md` shows that.
If several doubts leave one check unknown, the first gives the reason.
"""

from collections.abc import Callable, Iterator

from analysis.measures.metrics import Metrics
from analysis.verdict import (
    client_doubts,
    end_doubts,
    fault_doubts,
    limitation_doubts,
    model_doubts,
    phase_doubts,
)
from analysis.verdict.doubt import Doubt

DOUBTS: dict[str, Callable[[Metrics], Iterator[Doubt]]] = {
    # Did the faults test anything?
    "workload-overloaded": model_doubts.find_overload,
    "no-leader": client_doubts.find_late_first_leader,
    "fault-without-effect": fault_doubts.find_idle_faults,
    "fault-cut-short": fault_doubts.find_shortened_faults,
    "fault-unfinished": fault_doubts.find_unfinished_faults,
    "fault-missed": fault_doubts.find_missed_faults,
    "leader-not-reached": fault_doubts.find_spared_leader,
    "named-node-never-led": fault_doubts.find_named_followers,
    "fails-at-another-phase": phase_doubts.find_failing_phase,
    # Could the simulation show a problem?
    "invariants-not-checked": model_doubts.find_unwatched_invariants,
    "guarantee-not-checked": model_doubts.find_unobserved_guarantees,
    "liveness-not-checked": model_doubts.find_skipped_liveness,
    "harm-not-simulated": limitation_doubts.find_limitations,
    "latency-not-used": model_doubts.find_unused_latency,
    "reads-not-checked": model_doubts.find_unchecked_reads,
    # Did the run last long enough?
    "split-brain-not-counted": end_doubts.find_unfinished_split_brain,
    "downtime-unfinished": end_doubts.find_unfinished_downtime,
    "expectation-undecided": end_doubts.find_lower_bounds,
    "ended-too-early": end_doubts.find_paused_leader,
    "harm-unfinished": end_doubts.find_growing_harm,
    "stale-writes-pending": end_doubts.find_pending_writes,
    # Did it see what the clients would?
    "startup-not-counted": client_doubts.find_uncounted_startup,
    "needs-workload": client_doubts.find_unseen_outages,
    "untested-phase": phase_doubts.find_untested_phases,
    "shared-timing": phase_doubts.find_brief_faults,
    "handover-abandoned": client_doubts.find_abandoned_handover,
    "nothing-written": client_doubts.find_unused_store,
    "spared-by-timing": client_doubts.find_lucky_timing,
    "needs-fast-leader": client_doubts.find_untested_drift,
    "most-clients-waited": client_doubts.find_waiting_majority,
    "failed-writes-not-timed": client_doubts.find_untimed_writes,
    "fault-outlasts-run": end_doubts.find_unseen_ends,
    "fault-lasts-longer": end_doubts.find_further_harm,
}
"""The function that finds each doubt, by the code of its finding."""


def list_doubts(metrics: Metrics) -> list[Doubt]:
    """Return all doubts of a run."""
    return [doubt._replace(code=code) for code, find in DOUBTS.items() for doubt in find(metrics)]
