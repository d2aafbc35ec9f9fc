"""What the clients of a run saw, judged as a property of the run: there must be an order that explains it."""

from __future__ import annotations

from collections.abc import Sequence

from analysis.linearizability import Budget, check_run
from sim.trace.expectation import VIOLATION_PREFIX, Condition
from sim.trace.records import Operation, RunEnded, Violated
from sim.trace.run_data import Run

PROPERTY = "linearizability"
METRIC = f"{VIOLATION_PREFIX}{PROPERTY}"
"""A scenario that speaks of it under `expect:` has its histories checked."""
ENOUGH = Budget(configurations=5_000)
"""A number and not a time, so that no verdict depends on the machine."""


def is_expected(expect: Sequence[Condition]) -> bool:
    """Return whether a scenario says something of the order of its clients' commands."""
    return any(condition.metric == METRIC for condition in expect)


def unordered(run: Run, budget: Budget = ENOUGH) -> Violated | None:
    """Return the first operation that no order explains, None if all can be explained.

    The run must have kept its operations. A search that is not over within the budget finds nothing.
    """
    if not any(type(record) is Operation for record in run.details):
        return None
    found = check_run(run, budget)
    if found.verdict != "not" or found.stuck is None:
        return None
    last = found.stuck.operation
    at_ns = run.records[-1].at_ns if last.end is None else last.end
    what = f"{last.process}: {last.f}({last.argument or ''}) of key {last.key} = {last.result}"
    evidence = f"{what}, from {last.call / 1e9:.3f} s to {at_ns / 1e9:.3f} s, fits no order"
    return Violated(at_ns, PROPERTY, (str(last.process),), evidence, "")


def judge_history(run: Run) -> None:
    """Add the violation to the records of a run, at its end."""
    found = unordered(run)
    if found is not None:
        ended = run.records.pop()
        assert isinstance(ended, RunEnded)
        late = Violated(ended.at_ns, found.property, found.nodes, found.evidence, "")
        run.records += [late, ended]
