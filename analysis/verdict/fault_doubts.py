"""The doubts whether the faults of a run have tested anything."""

from collections.abc import Iterator
from math import ceil

from analysis.grouping import group_by
from analysis.measures.election_time import TIMES_OF_REPLACEMENT, select_changes
from analysis.measures.facts import Facts
from analysis.measures.fault_history import ListedFault
from analysis.measures.metrics import Metrics
from analysis.verdict.doubt import Doubt, without_bound
from analysis.verdict.fixes import Fix
from protocols.api import SECOND
from sim.trace.records import FaultStarted

OF_OUTAGES = ("outages", "longest_outage", "downtime", "availability")
NAMED_NODE = ".named_node"
"""The end of the name of a check that only several runs together have to meet."""


def list_due_faults(facts: Facts) -> list[ListedFault]:
    """Return the entries of `faults:`, unless an exception has kept the run from getting that far."""
    return [] if facts.end.reason == "exception" else facts.listed_faults


def _doubt_fault(fault: ListedFault, **fields: object) -> Doubt:
    subject = f"faults.{fault.fault}"
    return Doubt({}, subject, {"fault": fault.name, **fields}, one_seed_suffices=fault.random)


def find_idle_faults(metrics: Metrics) -> Iterator[Doubt]:
    """A fault affected no node, link or disk that was in use."""
    facts = metrics.facts
    reasons = dict(facts.end.idle_faults)
    for fault in list_due_faults(facts):
        # A fault that never got to its last step may have had its effect there.
        if fault.fault not in reasons or fault.fault in facts.unfinished_faults:
            continue
        # After `crash: leader`, a `crash: n2` finds n2 down in only some of the seeds.
        own = [record for record in facts.of(FaultStarted) if record.fault == fault.fault]
        was_in_vain = any(each.changed_nothing or each.drew_inactive_node or each.custom for each in own)
        doubt = _doubt_fault(fault, reason=reasons[fault.fault])
        yield doubt._replace(one_seed_suffices=fault.random or was_in_vain)


def find_shortened_faults(metrics: Metrics) -> Iterator[Doubt]:
    """A fault waited for a leader, and a separate repair then ended it over a tenth too soon."""
    facts = metrics.facts
    for fault in list_due_faults(facts):
        if fault.fault in facts.cut_short_ns:
            yield _doubt_fault(fault, duration=facts.cut_short_ns[fault.fault] / SECOND)


def find_unfinished_faults(metrics: Metrics) -> Iterator[Doubt]:
    """A fault of your own did not get to its last step."""
    for fault in list_due_faults(metrics.facts):
        if fault.fault in metrics.facts.unfinished_faults:
            yield _doubt_fault(fault)


def find_missed_faults(metrics: Metrics) -> Iterator[Doubt]:
    """A fault never occurred, or matched no node."""
    facts = metrics.facts
    for fault in list_due_faults(facts):
        if fault.hits:
            continue
        fix: Fix = {}
        if fault.random and not fault.occurrences:  # five occurrences in a run give it its chance
            fix = {f"faults.{fault.fault}.rate": f"{ceil(5 * 3600 * SECOND / facts.start.duration_ns)}/h"}
        yield _doubt_fault(fault)._replace(fix=fix)


def find_spared_leader(metrics: Metrics) -> Iterator[Doubt]:
    """A fault that names or draws a contender spared the leader, and no other node took over.

    `power_off: n1` would meet any limit for as long as n1 does not lead. Each fault has a doubt of its own,
    so that different seeds can test different faults, and none stands in for another.
    """
    facts = metrics.facts
    occurrences = group_by(facts.faults, lambda span: span.start.fault)
    for fault in list_due_faults(facts):
        spans = occurrences.get(fault.fault, [])
        if not any(map(facts.must_reach_leader, spans)):
            continue
        # If a server restarts and the same leader wins again, nobody has had to take over.
        failovers = select_changes(facts.leader_changes, "failover_time")
        has_failover = any(change.new is None or change.new.node != change.old.node for change in failovers)
        # A deploy stops every node in turn, and its handover is all that it could bring about.
        has_handover = spans[0].start.graceful and bool(facts.leader_changes)
        yield Doubt(
            without_bound(TIMES_OF_REPLACEMENT),
            f"faults.{fault.fault}.leader",
            {"fault": fault.name},
            one_seed_suffices=True,
            is_settled=has_failover or has_handover or any(map(facts.reaches_leader, spans)),
        )


def find_named_followers(metrics: Metrics) -> Iterator[Doubt]:
    """A fault names a contender that led in none of several seeds.

    If n2 crashes again and again, only the first crash can find it leading, so faults that name the same
    contenders count as one.
    """
    facts = metrics.facts
    named = dict(facts.start.named_contenders)
    spans = [span for span in facts.faults if span.start.fault in named]
    for contenders, alike in group_by(spans, lambda span: named[span.start.fault]).items():
        if not any(map(facts.must_reach_leader, alike)):
            continue
        index = min(index for index in named if named[index] == contenders)
        advice = "Select `leader` or `a follower` in the fault."
        fix: Fix = {}
        if not facts.start.warm_up_ns:
            advice = "Without a warm-up, the same node may lead first in every run."
            fix = {"warm_up": "auto"}
        yield Doubt(
            without_bound(OF_OUTAGES),
            f"faults.{index}{NAMED_NODE}",
            {"fault": facts.start.faults[alike[0].start.fault], "advice": advice},
            fix,
            one_seed_suffices=True,
            is_settled=any(map(facts.reaches_leader, alike)),
        )
