"""What is wrong with a run, said so that it can be looked for in other runs."""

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
from sim.scenario import Scenario
from sim.trace.expectation import Condition
from sim.trace.records import Violated

World = Mapping[str, Any]
MEANING = {
    "stale_write": "stale writes",
    "election_safety": "two leaders in one term",
    "exclusive_leadership": "two leaders at once",
    "token_order": "a new leader with an old token",
    "convergence": "no leader after everything was healed",
    "lasting_split": "two leaders long after everything was healed",
    "left_behind": "a member that does not catch up",
    "unfinished_change": "a change of members that never ends",
    "step_down": "a leader that goes on alone",
    "stability": "a loss of the leader without a reason",
    "linearizability": "answers that no order explains",
    EXCEPTION: "an exception",
}
"""Properties in words, as what their violation brings; others are said by name."""


HARMS = (
    "lost_writes",
    "detail.anomalies.updates_overwritten",
    "detail.anomalies.jobs_run_twice",
    "detail.anomalies.two_in_critical_section",
    "detail.anomalies.duplicate_numbers",
    "detail.anomalies.older_after_newer",
    "detail.anomalies.admitted_over_limit",
)
"""Metrics of what two leaders do; what no leader costs is not among them."""


@dataclass(frozen=True, slots=True)
class Symptom:
    """A property that is violated, or a metric that is not as it should be.

    excused: also after an assumption of the protocol was broken.
    loops: the exception is that of a busy loop.
    """

    name: str
    condition: Condition | None = None
    excused: bool = False
    loops: bool = False

    @property
    def is_bug(self) -> bool:
        """Whether a promise was broken though all that the protocol assumes was kept."""
        return not self.excused and self.condition is None

    @property
    def meaning(self) -> str:
        """What is wrong, in words."""
        if self.loops:
            return "a busy loop"
        if self.name in HARMS:
            return self.name.rpartition(".")[2].replace("_", " ")
        if self.condition is not None:
            return f"{self.name} that is not {self.condition.text}"
        return MEANING.get(self.name, self.name.replace("_", " "))

    def shown_at(self, world: World) -> int | None:
        """Return when a run of this world shows it, in ns; None if it does not."""
        if self.condition is None and not self.excused:
            found = check_case(world, loops=self.loops)
            return found.at_ns if found is not None and found.property == self.name else None
        scenario = from_dict(world)
        run = simulate(scenario, world["seed"], digest=False)
        if self.condition is not None:
            measured = Metrics(run)[self.condition.metric]
            wrong = measured is not None and not self.condition.holds(measured)
            return run.records[-1].at_ns if wrong else None
        times = (r.at_ns for r in run.records if type(r) is Violated and r.property == self.name)
        return next(times, None)


def symptom_of(scenario: Scenario, seed: int) -> Symptom | None:
    """Return the gravest thing that is wrong in a run: what fails it, or the damage that it shows."""
    try:
        run = simulate(scenario, seed, digest=False)
    except UserError:
        raise
    except Exception as error:
        return Symptom(EXCEPTION, loops=isinstance(error, BusyLoop))
    measured = Metrics(run)
    verdict = judge(run, scenario.preconditions, scenario.expect, measured)
    unexcused = [each for each in verdict.violations if not each.broken_assumption]
    if unexcused:
        return Symptom(unexcused[0].property)
    if any(each.property == "stale_write" for each in verdict.violations):
        return Symptom("stale_write", excused=True)
    for metric in HARMS:
        if measured[metric]:
            return Symptom(metric, Condition(metric, "==", 0, "0", 0))
    for outcome in verdict.expectations:
        if outcome.ok is False:
            return Symptom(outcome.condition.metric, outcome.condition)
    return Symptom(verdict.violations[0].property, excused=True) if verdict.violations else None
