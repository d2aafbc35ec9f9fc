"""The fuzzer: searches for a scenario in which a protocol violates one of its guarantees.

`fuzz` is the entry point. A test case is an ordinary scenario mapping, and passes through three stages:

1. Generation. `generate` builds the case with a given number from `random_parameters`, `random_faults` and
   `targeted_faults`, scaled by the measurements of `probe`.
2. Judging. `oracle` runs the case and decides whether it is a counterexample. `search` does this for
   consecutive numbers, on several cores.
3. Shrinking. `shrink` reduces the first counterexample; `minimize`, below, supplies its predicate.

The fuzzer is not coverage-guided. docs/corpus.md measures which bugs it finds. `leadersim.diagnosis` explains
why a counterexample fails.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Any

from analysis.linearizability.of_run import METRIC, PROPERTY
from leadersim.arguments import checked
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
from sim.schema.yaml_document import to_yaml as to_yaml

SHRINK_S = 16.0
"""The shrinking budget, in seconds of `work_s`. With many clients the real CPU time is higher."""


@dataclass(frozen=True, slots=True)
class FuzzResult:
    """The result of `fuzz`. It is true if a counterexample was found.

    Attributes:
        protocol: The protocol that was fuzzed.
        stats: What the search covered: the numbers of test `cases` and `elections`, the set of `event_kinds`
            seen, and the CPU seconds `cpu_s`, excluding shrinking.
        counterexample: The first failing test case, or None. It has a `number`, the scenario `case` before
            shrinking, and a `finding` with the violated `property`, the `evidence` and the time `at_ns`.
        scenario: The shrunk counterexample as a scenario mapping, which `leadersim.run` accepts. It is empty
            if there is no counterexample.

    Example:
        >>> import leadersim
        >>> result = leadersim.fuzz("bully", cases=2)
        >>> bool(result), result.stats.cases, result.scenario
        (False, 2, {})
    """

    protocol: str
    stats: FuzzStats
    counterexample: Counterexample | None = None
    scenario: dict[str, Any] = field(default_factory=dict)

    def __bool__(self) -> bool:
        """Return whether a counterexample was found."""
        return self.counterexample is not None

    def __repr__(self) -> str:
        """Return the violation and its scenario, so that a failed assertion in pytest shows them."""
        if self.counterexample is None:
            return f"<no counterexample in {self.stats.cases} test cases of {self.protocol}>"
        finding = self.counterexample.finding
        return f"<{finding.property}: {finding.evidence}\n\n{to_yaml(self.scenario)}>"

    def write(self, path: Path | str) -> None:
        """Write the shrunk counterexample as a scenario file, on which `leadersim run` fails.

        Args:
            path: The YAML file to create or overwrite.

        Raises:
            UserError: The file cannot be written.
        """
        write_text(Path(path), to_yaml(self.scenario))


@checked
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
    """Search for a scenario in which a protocol violates a guarantee, and shrink it.

    Each test case has random settings, hardware, clients and faults, all within the protocol's fault model.
    The search stops at the first counterexample or at the first limit reached. The same seed gives the same
    sequence of test cases for any number of jobs.

    Args:
        protocol: The name of a registered protocol, or "module:SPEC" for your own.
        cases: The maximum number of test cases.
        seconds: The maximum CPU time of the search, in seconds per job. Shrinking takes additional time. If
            neither limit is given, this one is 60.
        seed: Selects the sequence of test cases.
        keep: Names of protocol settings to leave at their defaults.
        ignore: Names of properties whose violations are not reported, or "exception" for exceptions in the
            protocol. `leadersim show properties` lists the properties.
        jobs: The number of processes that run test cases.

    Returns:
        A `FuzzResult`, which is true if a counterexample was found.

    Raises:
        UserError: The protocol, a setting in `keep` or a property in `ignore` does not exist.

    Example:
        >>> import leadersim
        >>> leadersim.fuzz("bully", cases=3)
        <no counterexample in 3 test cases of bully>
    """
    target = fuzz_target(protocol, keep, ignore)
    limits = SearchLimits(60.0 if cases is None and seconds is None else seconds, cases)
    stats = FuzzStats()
    counterexample = find_counterexample(target, first_case(seed), limits, jobs, stats)
    return FuzzResult(protocol, stats, counterexample, minimize(counterexample) if counterexample else {})


def fuzz_target(protocol: str, keep: Sequence[str], ignore: Sequence[str]) -> FuzzTarget:
    """Return the target for these arguments of `fuzz`. Raise `UserError` if a name is unknown."""
    try:
        spec = registry.get(protocol)
    except KeyError as error:
        raise UserError(str(error)) from None
    known = [parameter.name for parameter in fields(spec.parameters)]
    for name in keep:
        if name not in known:
            raise UserError(f"{protocol} has no setting {name!r}; it has {', '.join(known)}")
    for name in ignore:
        if name not in (*PROPERTIES, EXCEPTION):
            raise UserError(f"there is no property {name!r}{nearest(name, (*PROPERTIES, EXCEPTION))}")
    return FuzzTarget(protocol, tuple(keep), tuple(ignore))


def minimize(counterexample: Counterexample, budget_s: float = SHRINK_S) -> dict[str, Any]:
    """Shrink a counterexample to a scenario that violates the same property and describes the violation."""
    violated = counterexample.finding.property

    def fails(case: dict[str, Any], confirm: bool = True) -> int | None:
        finding = judge(case, confirm)[0]
        return finding.at_ns if finding is not None and finding.property == violated else None

    minimal, end_s = counterexample.case, work_s() + budget_s
    if may_need_more_time(
        minimal, violated
    ):  # Confirming a liveness violation or a busy loop is slow. Shrink with a cheap check; confirm once.
        guess = shrink.shrink_faults_and_nodes(minimal, lambda case: fails(case, confirm=False), budget_s / 2)
        minimal = minimal if fails(guess) is None else guess
    if counterexample.finding.is_loop():
        guess = shrink.shrink(minimal, _loops_at, budget_s)
        minimal = minimal if fails(guess) is None else guess
    else:
        minimal = shrink.shrink(minimal, fails, end_s - work_s())
    if may_need_more_time(minimal, violated):
        minimal = with_extended_deadline(minimal)
    finding = check_case(minimal, DEADLINE_FACTOR * step_budget(minimal))
    return annotate(minimal, violated, finding.evidence if finding else counterexample.finding.evidence)


def annotate(case: dict[str, Any], violated: str, evidence: str) -> dict[str, Any]:
    """Return a failing case as a scenario that describes its violation and fails under `leadersim run`."""
    expect = {"expect": {METRIC: 0}} if violated == PROPERTY else {}  # other properties are always checked
    return {**case, "description": f"{violated} is violated: {evidence}", **expect}


def _loops_at(case: dict[str, Any]) -> int | None:
    finding = check_case(case, step_budget(case), loops=True)
    return finding.at_ns if finding is not None and finding.is_loop() else None
