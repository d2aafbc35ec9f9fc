"""Runs an execution, and decides whether it violates a guarantee."""

from __future__ import annotations

from collections.abc import Callable

from analysis import linearizability
from leadersim._cases.oracle import Finding
from sim.engine.kernel import Livelock
from sim.engine.watchdog import EndlessLoop, watched
from sim.run import EXCEPTION, described
from sim.steps.execution import Execution, TooManyTimers


def judged(execution: Execution, drive: Callable[[], None]) -> Finding | None:
    """Start an execution, let `drive` take its steps, and return the first violation or exception."""
    try:
        with watched(lambda: execution.events):
            execution.start()
            drive()
    except TooManyTimers:
        return None
    except (Exception, EndlessLoop) as error:
        if execution.violation is None:
            return Finding(
                EXCEPTION, described(error), execution.now_ns, isinstance(error, Livelock | EndlessLoop)
            )
    decision = linearizability.check(execution.operations.values())
    if isinstance(decision, linearizability.Conflict):
        execution.world.report(linearizability.PROPERTY, (), decision.evidence)
    if execution.violation is None:
        return None
    return Finding(*execution.violation, execution.now_ns)
