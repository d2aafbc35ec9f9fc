"""Generation of the test cases of step search: a protocol and a number determine an execution."""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache, partial
from typing import Any

from leadersim._cases.oracle import Finding
from leadersim._fuzzing.generate import GROUP_SIZE
from leadersim._fuzzing.random_parameters import ParameterSampler, timeouts_of
from leadersim._fuzzing.scheduler import Scheduler
from leadersim._steps.verdict import judged
from protocols.testing import group_of
from sim.cluster.fault_model import PPB_PER_PPM, strictest_assumptions
from sim.rng.streams import Seed
from sim.steps.execution import Execution, Setup

TURNS = (300, 1000, 2000)
"""The lengths of test cases. Short ones try more weights, and long ones reach deeper states."""
DRIFT_MAX_PPM = 300_000


@dataclass(frozen=True, slots=True)
class StepCase:
    """A test case that has run, its first violation if it has one, and the number of leaders elected."""

    execution: Execution
    finding: Finding | None
    elections: int


class StepCases:
    """Generates and runs the executions of one protocol. Violations of `ignore` do not end them."""

    def __init__(self, sampler: ParameterSampler, ignore: tuple[str, ...]) -> None:
        self.sampler = sampler
        self._ignore = ignore
        self._parameters = lru_cache(maxsize=1)(self._draw_parameters)

    def setup(self, number: int) -> Setup:
        """Return the settings and clocks of a test case. A clock that may drift does so as much as it may."""
        spec, rng = self.sampler.spec, Seed(number).stream("drift")
        parameters = self._parameters(number // GROUP_SIZE)
        drift = {}
        if ppm := strictest_assumptions(spec, parameters).clock_rate_ppm:
            group, ppb = group_of(spec, parameters), min(ppm, DRIFT_MAX_PPM) * PPB_PER_PPM
            drift = {node: rng.choice((-ppb, ppb)) for node in (*group.contenders, *group.servers)}
        return Setup(spec, parameters, number, drift, self._ignore)

    def _draw_parameters(self, group: int) -> Any:
        rng = Seed(group).stream("step settings")
        return self.sampler.for_steps(self.sampler.draw(rng), rng)


def explore(setup: Setup, number: int) -> StepCase:
    """Run the test case with this number."""
    execution, rng = Execution(setup), Seed(number).stream("steps")
    scheduler = Scheduler(execution, rng, timeouts_of(setup.spec, setup.parameters))
    finding = judged(execution, partial(scheduler.drive, rng.choice(TURNS)))
    return StepCase(execution, finding, scheduler.elections)
