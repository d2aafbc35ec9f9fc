"""Looks for bugs in a protocol: random worlds within what it promises to bear, and the first that breaks it.

    assert not leadersim.fuzz("mine:SPEC", cases=500)

`worlds` draws them, `trial` runs one, `search` goes through many, `small` makes a find small, and
`explaining` says why a run went wrong, with the help of `hardships`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Any

import yaml

from analysis.linearizability.of_run import METRIC, PROPERTY
from leadersim.fuzzing import shrink
from leadersim.fuzzing.oracle import (
    DEADLINE_FACTOR,
    EXCEPTION,
    check_case,
    judge,
    may_need_more_time,
    step_budget,
    with_extended_deadline,
)
from leadersim.fuzzing.search import (
    Counterexample,
    FuzzStats,
    FuzzTarget,
    SearchLimits,
    find_counterexample,
    first_case,
)
from protocols import registry
from sim.engine.run_limits import work_s
from sim.errors import UserError
from sim.files import write_text
from sim.invariants import PROPERTIES
from sim.schema.base import nearest

SHRINK_S = 16.0
"""Work to make a find small in, as `sim.engine.run_limits.work_s` counts it. With many clients CPU time
is more."""


@dataclass(frozen=True, slots=True)
class FuzzResult:
    """What came of a hunt; it is true if a bug was found."""

    protocol: str
    stats: FuzzStats
    counterexample: Counterexample | None = None
    scenario: dict[str, Any] = field(default_factory=dict)  # the smallest one that fails

    def __bool__(self) -> bool:
        """Return whether a promise was broken."""
        return self.counterexample is not None

    def __repr__(self) -> str:
        """Return what pytest shows of `assert not leadersim.fuzz(...)`."""
        if self.counterexample is None:
            return f"<nothing found in {self.stats.cases} cases of {self.protocol}>"
        return f"<{self.counterexample.finding.property}: {self.counterexample.finding.evidence}\n\n{to_yaml(self.scenario)}>"

    def write(self, path: Path | str) -> None:
        """Write the scenario to a file that `leadersim run` fails on."""
        write_text(Path(path), to_yaml(self.scenario))


def fuzz(
    protocol: str,
    *,
    cases: int | None = None,
    seconds: float | None = None,
    seed: int = 0,
    keep: Sequence[str] = (),
    ignore: Sequence[str] = (),
    jobs: int = 1,
) -> FuzzResult:
    """Look for a bug in a protocol, for so many worlds or so much CPU time on each core (else 60 s).

    The same seed finds the same. Settings in `keep` stay at their defaults; violations of the properties in
    `ignore` are passed over.

    Raises:
        UserError: there is no such protocol, setting or property.
    """
    target = fuzz_target(protocol, keep, ignore)
    limits = SearchLimits(60.0 if cases is None and seconds is None else seconds, cases)
    seen = FuzzStats()
    found = find_counterexample(target, first_case(seed), limits, jobs, seen)
    return FuzzResult(protocol, seen, found, minimize(found) if found else {})


def fuzz_target(protocol: str, keep: Sequence[str], ignore: Sequence[str]) -> FuzzTarget:
    """Return what to hunt, or refuse names that mean nothing."""
    try:
        spec = registry.get(protocol)
    except KeyError as error:
        raise UserError(str(error)) from None
    known = [each.name for each in fields(spec.parameters)]
    for name in keep:
        if name not in known:
            raise UserError(f"{protocol} has no setting {name!r}; it has {', '.join(known)}")
    for name in ignore:
        if name not in (*PROPERTIES, EXCEPTION):
            raise UserError(f"there is no property {name!r}{nearest(name, (*PROPERTIES, EXCEPTION))}")
    return FuzzTarget(protocol, tuple(keep), tuple(ignore))


def minimize(counterexample: Counterexample, budget_s: float = SHRINK_S) -> dict[str, Any]:
    """Return the smallest scenario that breaks the same promise."""
    promise = counterexample.finding.property

    def fails(case: dict[str, Any], surely: bool = True) -> int | None:
        found = judge(case, surely)[0]
        return found.at_ns if found is not None and found.property == promise else None

    small, end_s = counterexample.case, work_s() + budget_s
    if may_need_more_time(
        small, promise
    ):  # to make sure takes many times as long: do that once for all faults
        guess = shrink.shrink_faults_and_nodes(small, lambda case: fails(case, surely=False), budget_s / 2)
        small = small if fails(guess) is None else guess
    if counterexample.finding.is_loop():  # likewise
        guess = shrink.shrink(small, _loops_at, budget_s)
        small = small if fails(guess) is None else guess
    else:
        small = shrink.shrink(small, fails, end_s - work_s())
    if may_need_more_time(small, promise):
        small = with_extended_deadline(small)
    found = check_case(small, DEADLINE_FACTOR * step_budget(small))
    return annotate(small, promise, found.evidence if found else counterexample.finding.evidence)


def annotate(case: dict[str, Any], promise: str, evidence: str) -> dict[str, Any]:
    """Return a counterexample as a scenario that says what it violates, and fails under `leadersim run`."""
    expect = {"expect": {METRIC: 0}} if promise == PROPERTY else {}  # others fail a run in any case
    return {**case, "description": f"{promise} is broken: {evidence}", **expect}


def _loops_at(case: dict[str, Any]) -> int | None:
    found = check_case(case, step_budget(case), loops=True)
    return found.at_ns if found is not None and found.is_loop() else None


def to_yaml(scenario: dict[str, Any]) -> str:
    """Return a scenario as the text of a file."""
    text: str = yaml.safe_dump(
        scenario, sort_keys=False, allow_unicode=True, width=100, default_flow_style=None
    )
    return text
