"""Runs one world until the first promise is broken."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from analysis.linearizability import Budget
from analysis.linearizability.of_run import PROPERTY, unordered
from leadersim.loading import from_dict
from sim.cluster.end_of_run import longest_timer
from sim.engine.kernel import Livelock
from sim.engine.run_limits import EVENTS_MAX
from sim.run import Attempt, attempt
from sim.schema.quantities import duration, written_duration
from sim.trace.records import Violated
from sim.trace.run_data import Run

EXCEPTION = "exception"
"""What a find is called that is an exception in the protocol's code."""

STEPS = (2_500, 7_500, 20_000)
"""A run of fuzzing ends after so many steps of the engine: short worlds are cheap, and long ones see more."""

STUCK = ("unfinished_change", "step_down")
"""What no settings excuse, however hopeless they are."""

SLOW = ("convergence", "lasting_split", "left_behind", *STUCK)
"""What may only need more time."""

DEADLINE_FACTOR = 16
"""How many times as long such a world gets before it counts. Correct Raft has needed eleven."""

FEW = Budget(configurations=1_000)
"""For the order of commands. What breaks it shows within 200; more would cost half as much as the runs."""

Case = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Finding:
    """The first broken promise of a world."""

    property: str
    evidence: str
    at_ns: int

    def is_loop(self) -> bool:
        """Return whether it is a busy loop."""
        return self.evidence.startswith(Livelock.__name__)


def run_case(case: Case, steps: int = EVENTS_MAX, listen: Iterable[str] = (), **how: Any) -> Attempt:
    """Run a world until something breaks, as `sim.run.attempt` does."""
    return attempt(from_dict(case), case["seed"], steps, tuple(listen), **how)


def first_finding(tried: Attempt) -> Finding | None:
    """Return what broke first in a run."""
    if tried.error:
        return Finding(EXCEPTION, tried.error, tried.run.records[-1].at_ns)
    for record in tried.run.records:
        if type(record) is Violated and not record.broken_assumption:
            return Finding(record.property, record.evidence, record.at_ns)
    found = None if PROPERTY in tried.lapsed else unordered(tried.run, FEW)
    return None if found is None else Finding(PROPERTY, found.evidence, found.at_ns)


def step_budget(case: Case) -> int:
    """Return how long a world of a hunt runs."""
    return max(STEPS) if "liveness" in case else STEPS[case["seed"] % len(STEPS)]


def check_case(case: Case, steps: int = EVENTS_MAX, loops: bool = False) -> Finding | None:
    """Run a world; return what broke first."""
    return first_finding(run_case(case, steps, loops=loops))


def judge(case: Case, surely: bool = True) -> tuple[Finding | None, Run]:
    """Run a world of a hunt; a cluster that only needs longer to recover is no finding.

    To make sure of that takes many times as long. A guess does without.
    """
    most = step_budget(case)
    tried = run_case(case, most)
    found = first_finding(tried)
    if found is None or not may_need_more_time(case, found.property):
        return found, tried.run
    if found.property not in STUCK and any(check_case(twin, most) for twin in _without_faults(case)):
        return None, tried.run  # its settings are hopeless
    later = check_case(with_extended_deadline(case), DEADLINE_FACTOR * most) if surely else found
    return found if later is not None and later.property == found.property else None, tried.run


def _without_faults(case: Case) -> Iterator[Case]:
    """Yield the world without faults; where some servers stay dead, also with the leader among them."""
    yield {**case, "faults": []}
    if case["liveness"].get("without") == "minority":
        yield {
            **case,
            "faults": [],
            "liveness": {**case["liveness"], "without": "minority with the leader"},
        }


def may_need_more_time(case: Case, broken_property: str) -> bool:
    """Return whether more time could mend what broke. A calm world had plenty."""
    return broken_property in SLOW and "steady" not in case["liveness"]


def with_extended_deadline(case: Case) -> dict[str, Any]:
    """Return the world with much longer to recover, also than the longest timer."""
    within = duration(case["liveness"]["within"])
    longer = max(DEADLINE_FACTOR * within, 3 * longest_timer(from_dict(case).protocol.parameters))
    liveness = {**case["liveness"], "within": written_duration(longer)}
    return {
        **case,
        "liveness": liveness,
        "duration": written_duration(duration(case["duration"]) - within + longer),
    }
