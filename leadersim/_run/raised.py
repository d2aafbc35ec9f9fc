"""Repeat a run that an exception ended, to get its trace up to that point."""

from functools import partial

from sim.attempt import EXCEPTION, attempt
from sim.invariants import PROPERTIES
from sim.kernel.run_limits import EVENTS_MAX
from sim.scenario import Scenario
from sim.trace.records import Violated
from sim.trace.run_data import Run

_TRACED_MESSAGES = 100_000
"""A run up to this size keeps its messages."""


def run_until_exception(scenario: Scenario, seed: int) -> Run:
    """Return a run with the exception that ended it, if any, as its last violation."""
    repeat = partial(attempt, scenario, seed, EVENTS_MAX, ignore=tuple(PROPERTIES))
    outcome = repeat()
    if outcome.run.costs.messages <= _TRACED_MESSAGES and not outcome.is_livelock:
        outcome = repeat(trace="full")
    if outcome.error:
        records = outcome.run.records
        records.insert(-1, Violated(records[-1].at_ns, EXCEPTION, (), outcome.error, ""))
    return outcome.run
