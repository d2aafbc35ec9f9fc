"""Checks the client history of a finished run for linearizability, and records any violation."""

from __future__ import annotations

from collections.abc import Sequence

from analysis.linearizability import Budget, check_run
from sim.trace.expectation import VIOLATION_PREFIX, Condition
from sim.trace.records import Operation, RunEnded, Violated
from sim.trace.run_data import Run

PROPERTY = "linearizability"
METRIC = f"{VIOLATION_PREFIX}{PROPERTY}"
"""A scenario that names this metric under `expect:` has its client histories checked."""
DEFAULT_BUDGET = Budget(configurations=5_000)
"""Limits configurations rather than time, so that the verdict does not depend on the machine."""


def is_expected(expect: Sequence[Condition]) -> bool:
    """Return whether a scenario has an expectation about linearizability."""
    return any(condition.metric == METRIC for condition in expect)


def find_violation(run: Run, budget: Budget = DEFAULT_BUDGET) -> Violated | None:
    """Return a violation for the first operation that cannot be linearized, or None if there is none.

    The run must have recorded its operations. A search that exhausts the budget also returns None.
    """
    if not any(type(record) is Operation for record in run.details):
        return None
    result = check_run(run, budget)
    if result.verdict != "not" or result.violation is None:
        return None
    op = result.violation.operation
    at_ns = run.records[-1].at_ns if op.end is None else op.end
    description = f"{op.process}: {op.f}({op.argument or ''}) of key {op.key} = {op.result}"
    evidence = f"{description}, from {op.call / 1e9:.3f} s to {at_ns / 1e9:.3f} s, cannot be linearized"
    return Violated(at_ns, PROPERTY, (str(op.process),), evidence, "")


def record_violation(run: Run) -> None:
    """Check the run, and insert any violation into its records just before `RunEnded`."""
    violation = find_violation(run)
    if violation is not None:
        ended = run.records.pop()
        assert isinstance(ended, RunEnded)
        at_end = Violated(ended.at_ns, violation.property, violation.nodes, violation.evidence, "")
        run.records += [at_end, ended]
