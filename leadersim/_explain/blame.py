"""Decides whether a failure shows a bug in the protocol."""

from enum import StrEnum

from analysis.measures.metrics import LIVENESS
from leadersim._cases.editing import Case
from leadersim._cases.oracle import COUNT_WITHOUT_FAULTS, DEADLINE_FACTOR, with_deadline
from leadersim._explain.ablation import Diagnosis
from leadersim._explain.failure import FailureSignature
from leadersim._run.loading import from_dict
from sim.cluster.end_of_run import longest_timer


class Blame(StrEnum):
    """What is responsible for a violated property or an exception."""

    BUG = "bug"  # the protocol, within its assumptions
    ASSUMPTION = "assumption"  # the run, which broke an assumption of the protocol
    EXTENSION = "extension"  # perhaps a fault or workload of the user's
    UNSAFE_SETTINGS = "unsafe-settings"  # settings that the protocol's own rules refuse
    DEADLINE = "deadline"  # `liveness.within`, which is shorter than the protocol needs
    SETTINGS_OR_BUG = "settings-or-bug"  # the cluster makes no progress even without faults


def blame_for(case: Case, signature: FailureSignature, diagnosis: Diagnosis) -> Blame | None:
    """Return what is responsible for a test case's failure, or None if no protocol guarantees its absence."""
    if signature.beyond_assumptions:
        return Blame.ASSUMPTION
    if signature.extended:
        return Blame.EXTENSION
    if not signature.is_bug:
        return None
    scenario = from_dict(case)
    protocol = scenario.protocol
    if signature.name in LIVENESS and scenario.liveness is not None:
        ample_ns = max(2 * scenario.liveness.within_ns, DEADLINE_FACTOR * longest_timer(protocol.parameters))
        if signature.finding(with_deadline(case, ample_ns)) is None:
            return Blame.DEADLINE
    if protocol.broken_rules:
        return Blame.UNSAFE_SETTINGS
    needs_a_fault = any(not cause.setting for cause in diagnosis.causes)
    if signature.name in LIVENESS and signature.name not in COUNT_WITHOUT_FAULTS and not needs_a_fault:
        return Blame.SETTINGS_OR_BUG
    return Blame.BUG
