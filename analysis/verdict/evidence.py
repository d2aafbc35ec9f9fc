"""The checks that a run has tested something. They are ok or unknown, but never fail."""

from collections.abc import Iterable, Iterator, Sequence

from analysis.grouping import group_by
from analysis.measures.election_time import TIMES_OF_REPLACEMENT, select_changes
from analysis.measures.facts import Facts
from analysis.measures.metrics import (
    METRICS,
    MISSED_FAULTS,
    Metrics,
)
from analysis.verdict.check import CheckResult, report_unknown
from analysis.verdict.fixes import Fix, decide_recovery, let_occur
from analysis.verdict.problems import problem_of
from protocols.api import SECOND
from sim.trace.expectation import (
    VIOLATION_PREFIX,
    Expectation,
    split_percentile,
)
from sim.trace.records import FaultStarted, HiddenProblem

HARM_NOT_SIMULATED = "harm-not-simulated"
LEADER_NOT_REACHED = "leader-not-reached"
NEVER_LED = "named-node-never-led"
OF_OUTAGES = ("outages", "longest_outage", "downtime", "availability")
_NAMED_NODE = ".named_node"
FAILS_AT_ANOTHER_PHASE = "fails-at-another-phase"
_PROLONGED_BY_HANDOVERS = ("election_time", "handover_time", "downtime", "longest_outage", "availability")


def check_evidence(metrics: Metrics, expect: Sequence[Expectation] | None) -> Iterator[CheckResult]:
    """Yield the checks that a run has tested what its scenario asks about."""
    facts = metrics.facts
    with_threshold = [expectation.metric for expectation in expect or () if expectation.is_limit]
    if expect is None:
        yield report_unknown("expect", "expectations-unknown")
    yield _check_recovery(metrics)
    if (facts.first_leader_ns or 0) > facts.start.duration_ns:
        too_late = report_unknown("startup_time", "no-leader")
        yield too_late if facts.start.warm_up_ns else too_late._replace(fix={"warm_up": "auto"})
    if facts.end.reason != "exception":  # or the run did not get as far as its faults
        yield from _check_faults(facts, with_threshold)
        yield from _check_leader_reached(facts, with_threshold)
        yield from _check_named_nodes_led(facts, with_threshold)
    yield from _check_phases(facts)
    yield from _check_invariants_watched(facts)
    yield from _check_limitations(facts, with_threshold)


def _check_recovery(metrics: Metrics) -> CheckResult:
    if overload := metrics.facts.overload:
        since = overload.since_ns / SECOND
        return report_unknown("overload", "workload-overloaded", node=overload.node, since=since)
    if metrics["not_recovered"]:
        return CheckResult("not_recovered", "evidence", "unknown", "0", 1, fix=decide_recovery(metrics.facts))
    return CheckResult("not_recovered", "evidence", "ok", "0", 0)


def _check_faults(facts: Facts, with_threshold: Sequence[str]) -> Iterator[CheckResult]:
    # A fault that never got to its last step may have had its effect there.
    idle = {index: reason for index, reason in facts.end.idle_faults if index not in facts.unfinished_faults}
    in_vain = {
        record.fault
        for record in facts.of(FaultStarted)
        if record.changed_nothing or record.drew_inactive_node or record.custom
    }
    for fault in facts.listed_faults:
        index = fault.fault
        name = f"faults.{index}"
        if index in idle:
            check = report_unknown(name, "fault-without-effect", fault=fault.name, reason=idle[index])
        elif index in facts.cut_short_ns:
            lost = facts.cut_short_ns[index] / SECOND
            check = report_unknown(name, "fault-cut-short", fault=fault.name, duration=lost)
        elif index in facts.unfinished_faults:
            check = report_unknown(name, "fault-unfinished", fault=fault.name)
        elif not fault.hits:
            check = report_unknown(name, "fault-missed", fault=fault.name)
            if fault.random and not fault.occurrences:
                check = check._replace(fix=let_occur(facts, index, with_threshold))
        else:
            check = CheckResult(name, "evidence", "ok")
        # After `crash: leader`, a `crash: n2` finds n2 down in only some of the seeds.
        depends_on_seed = fault.random or (index in idle and index in in_vain)
        yield check._replace(counted_by=MISSED_FAULTS, one_seed_suffices=depends_on_seed)


def _check_leader_reached(facts: Facts, with_threshold: Sequence[str]) -> Iterator[CheckResult]:
    """Yield a check for each fault that has to reach the leader for a limit on election or failover time.

    Without a failover, `power_off: n1` would meet any limit for as long as n1 does not lead. Each fault has
    its own check, so that different seeds can test different faults, and none stands in for another.
    """
    limited = [name for name in with_threshold if name in TIMES_OF_REPLACEMENT]
    if not limited:
        return
    # If a server restarts and the same leader wins again, nobody has had to take over.
    failovers = select_changes(facts.leader_changes, "failover_time")
    has_failover = any(change.new is None or change.new.node != change.old.node for change in failovers)
    occurrences = group_by(facts.faults, lambda span: span.start.fault)
    for fault in facts.listed_faults:
        spans = occurrences.get(fault.fault, [])
        if not any(map(facts.must_reach_leader, spans)):
            continue
        # A deploy stops every node in turn, and its handover is all that it could bring about.
        has_handover = spans[0].start.graceful and bool(facts.leader_changes)
        name = f"faults.{fault.fault}.leader"
        if has_failover or has_handover or any(map(facts.reaches_leader, spans)):
            yield CheckResult(name, "evidence", "ok")
        else:
            check = report_unknown(name, LEADER_NOT_REACHED, fault=fault.name, metric=limited[0])
            yield check._replace(one_seed_suffices=True)


def _check_named_nodes_led(facts: Facts, with_threshold: Sequence[str]) -> Iterator[CheckResult]:
    """Yield a check for each fault that names a contender, if there is a limit on outages.

    `crash: n2` meets any such limit for as long as n2 does not lead. If n2 crashes again and again, only the
    first crash can find it leading, so faults that name the same contenders count as one.
    """
    limited = [name for name in with_threshold if name in OF_OUTAGES]
    named = dict(facts.start.named_contenders)
    spans = [span for span in facts.faults if span.start.fault in named and limited]
    for contenders, alike in group_by(spans, lambda span: named[span.start.fault]).items():
        if not any(map(facts.must_reach_leader, alike)):
            continue
        index = min(index for index in named if named[index] == contenders)
        name = f"faults.{index}{_NAMED_NODE}"
        if any(map(facts.reaches_leader, alike)):
            yield CheckResult(name, "evidence", "ok")
            continue
        advice = "Select `leader` or `a follower` in the fault."
        fix: Fix = {}
        if not facts.start.warm_up_ns:
            advice = "Without a warm-up, the same node may lead first in every run."
            fix = {"warm_up": "auto"}
        fault = facts.start.faults[alike[0].start.fault]
        check = report_unknown(name, NEVER_LED, fault=fault, metric=limited[0], advice=advice)
        yield check._replace(one_seed_suffices=True, fix=fix)


def is_of_all_runs(check: CheckResult) -> bool:
    """Return whether a check concerns the runs together, and so is no part of the verdict on one of them."""
    return needs_several_runs(check) or bool(split_percentile(check.name, METRICS)[1])


def needs_several_runs(check: CheckResult) -> bool:
    """Return whether a check is void for a single run, whose user has chosen its leader with the seed."""
    return check.name.endswith(_NAMED_NODE)


def _check_phases(facts: Facts) -> Iterator[CheckResult]:
    for phase in facts.end.failing_phases:
        yield report_unknown(
            "phase",
            FAILS_AT_ANOTHER_PHASE,
            fault=facts.start.faults[phase.fault],
            later=phase.delay_ns / SECOND,
            check=phase.check,
            advice=dict(facts.start.aligned_faults)[phase.fault],
            settings=[f"{path}={value}" for path, value in phase.settings],
        )


def _check_invariants_watched(facts: Facts) -> Iterator[CheckResult]:
    if facts.run.level == "off":
        yield report_unknown("invariants", "invariants-not-checked")
    for name, lack in facts.end.unobserved:
        yield report_unknown(VIOLATION_PREFIX + name, "guarantee-not-checked", property=name, needed=lack)
    for name in facts.end.skipped:
        skipped = ", ".join(facts.end.skipped)
        yield report_unknown(VIOLATION_PREFIX + name, "liveness-not-checked", properties=skipped)


def _check_limitations(facts: Facts, with_threshold: Sequence[str]) -> Iterator[CheckResult]:
    for limitation in facts.end.deviations:
        if not would_matter(limitation.hides, with_threshold):
            continue
        name = limitation.name
        # To accept a limitation with a remedy would pass a scenario that has tested nothing.
        if limitation.remedy is None:
            advice = " If you accept this limitation, the verdict applies only to the model."
            fix: Fix = {"accept": [*facts.end.accepted, name]}
        else:
            advice = ""  # the warning says what to change
            fix = dict(limitation.remedy)
        fields = {"name": name, "notice": limitation.warning, "hides": limitation.hides, "advice": advice}
        yield report_unknown(f"model.{name}", HARM_NOT_SIMULATED, **fields)._replace(fix=fix)


def would_matter(hidden: HiddenProblem | None, with_threshold: Iterable[str]) -> bool:
    """Return whether a problem that a model omits could turn a pass into a failure.

    A safety violation always could. A longer outage fails a run only if the user has set a threshold on a
    metric that it changes. That is nearly any metric, so all count except those that are checked by default.

    Args:
        hidden: What a known limitation of the model hides, or None.
        with_threshold: The metrics on which the user has set a threshold.

    >>> would_matter("stale reads", []), would_matter("outages", []), would_matter("outages", ["downtime"])
    (True, False, True)
    """
    if hidden == "a slow handover":
        return any(name in _PROLONGED_BY_HANDOVERS for name in with_threshold)
    if hidden == "outages":
        return any(
            not problem_of(name) and name not in ("not_recovered", MISSED_FAULTS) for name in with_threshold
        )
    return hidden is not None
