"""Runs an execution, and decides whether it violates a guarantee."""

from collections.abc import Callable

from analysis.measures import linearizability
from leadersim._cases.oracle import CaseFinding
from protocols.common.callbacks import NeverRuns
from sim.attempt import EXCEPTION, describe_error
from sim.errors import UserError
from sim.kernel.kernel import Livelock
from sim.kernel.watchdog import EndlessLoop, watch_for_loops
from sim.steps.execution import Execution, StepPreempted, TooManyTimers


def judged(execution: Execution, drive: Callable[[], None]) -> CaseFinding | None:
    """Start an execution, let `drive` take its steps, and return the first violation or exception."""
    raised = None
    try:
        with watch_for_loops(lambda: execution.events):
            execution.start()
            drive()
    except (
        StepPreempted,
        TooManyTimers,
    ):  # a candidate of the shrinker, which would make an inconclusive file
        return None
    except NeverRuns as mistake:
        raise UserError(str(mistake)) from None
    except UserError:
        raise
    except (Exception, EndlessLoop, SystemExit) as error:
        evidence = describe_error(error, execution.setup.spec)
        raised = CaseFinding(EXCEPTION, evidence, execution.now_ns, isinstance(error, Livelock | EndlessLoop))
    decision = linearizability.check(execution.operations.values())
    if isinstance(decision, linearizability.NotLinearizable):
        execution.world.report(linearizability.PROPERTY, (), decision.evidence)
    if execution.violation is None:
        return raised
    return CaseFinding(*execution.violation, execution.now_ns)
