"""Failure signatures: what went wrong in a run, in a form that can be looked for in other runs."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from analysis.measures.metrics import Metrics
from analysis.measures.verdict import judge
from leadersim.fuzzing.oracle import EXCEPTION, check_case
from leadersim.loading import from_dict
from leadersim.runner.single import simulate
from sim.errors import BusyLoop, UserError
from sim.faults import NAME
from sim.scenario import Scenario
from sim.trace.expectation import Condition
from sim.trace.records import Violated

PHRASES = {
    "stale_write": "stale writes",
    "election_safety": "two leaders in one term",
    "exclusive_leadership": "two leaders at once",
    "token_order": "a new leader with an old token",
    "convergence": "no leader after everything was healed",
    "lasting_split": "two leaders long after everything was healed",
    "left_behind": "a member that does not catch up",
    "unfinished_change": "a membership change that never completes",
    "step_down": "an isolated leader that does not step down",
    "stability": "a leader change without a fault",
    "linearizability": "a history that is not linearizable",
    EXCEPTION: "an exception",
}
"""A phrase for the violation of each property. Other properties are reported by name."""


ANOMALY_METRICS = (
    "lost_writes",
    "detail.anomalies.updates_overwritten",
    "detail.anomalies.jobs_run_twice",
    "detail.anomalies.two_in_critical_section",
    "detail.anomalies.duplicate_numbers",
    "detail.anomalies.older_after_newer",
    "detail.anomalies.admitted_over_limit",
)
"""Metrics that count anomalies caused by split brain. Those caused by an outage are not included."""


@dataclass(frozen=True, slots=True)
class FailureSignature:
    """A violated property, or a metric that fails a condition.

    Attributes:
        name: The name of the property or metric.
        condition: The condition that the metric fails; None for a property.
        excused: Whether violations count even after an assumption of the protocol was broken.
        loops: Whether the failure is the exception that ends a busy loop.
        extended: Whether the scenario has a fault or workload of the user's, which may be what raises.
    """

    name: str
    condition: Condition | None = None
    excused: bool = False
    loops: bool = False
    extended: bool = False

    @property
    def is_bug(self) -> bool:
        """Whether a guarantee was violated although all assumptions of the protocol held.

        No protocol guarantees that an external store gets no stale writes: only fencing prevents those.
        """
        return not (self.excused or self.extended) and self.condition is None and self.name != "stale_write"

    @property
    def phrase(self) -> str:
        """The failure as a noun phrase, such as "stale writes"."""
        if self.loops:
            return "a busy loop"
        if self.name in ANOMALY_METRICS:
            return self.name.rpartition(".")[2].replace("_", " ")
        if self.condition is not None:
            return f"{self.name} that is not {self.condition.text}"
        return PHRASES.get(self.name, self.name.replace("_", " "))

    def occurs_at(self, case: Mapping[str, Any]) -> int | None:
        """Run a test case, and return when this failure occurs, in nanoseconds; None if it does not."""
        if self.condition is None and not self.excused:
            finding = check_case(case, loops=self.loops)
            return finding.at_ns if finding is not None and finding.property == self.name else None
        scenario = from_dict(case)
        run = simulate(scenario, case["seed"], digest=False)
        if self.condition is not None:
            measured = Metrics(run)[self.condition.metric]
            failed = measured is not None and not self.condition.holds(measured)
            return run.records[-1].at_ns if failed else None
        times = (r.at_ns for r in run.records if type(r) is Violated and r.property == self.name)
        return next(times, None)


def signature_of(scenario: Scenario, seed: int) -> FailureSignature | None:
    """Run a scenario, and return its most serious failure; None if there is none.

    In order: an exception, a violation within the protocol's assumptions, a stale write, another anomaly, a
    failed expectation, and any other violation.
    """
    try:
        run = simulate(scenario, seed, digest=False)
    except UserError:
        raise
    except Exception as error:
        extended = any(NAME in entry for entry in scenario.written.get("faults", ()))
        extended |= scenario.workload is not None and ":" in scenario.workload.name
        return FailureSignature(EXCEPTION, loops=isinstance(error, BusyLoop), extended=extended)
    measured = Metrics(run)
    verdict = judge(run, scenario.preconditions, scenario.expect, measured)
    unexcused = [violation for violation in verdict.violations if not violation.broken_assumption]
    if unexcused:
        return FailureSignature(unexcused[0].property)
    if any(violation.property == "stale_write" for violation in verdict.violations):
        return FailureSignature("stale_write", excused=True)
    for metric in ANOMALY_METRICS:
        if measured[metric]:
            return FailureSignature(metric, Condition(metric, "==", 0, "0", 0))
    for outcome in verdict.expectations:
        if outcome.ok is False:
            return FailureSignature(outcome.condition.metric, outcome.condition)
    return FailureSignature(verdict.violations[0].property, excused=True) if verdict.violations else None
