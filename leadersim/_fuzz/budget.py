"""The limits of a search, and how its work is counted."""

from dataclasses import dataclass
from math import inf

WORK = 4_000_000
"""The default budget of a search, in events of the engine."""
CASE_WORK = 200
STEP_WORK = 1.5
"""The work of generating and judging a test case, and that of one of `Execution.events`."""
OVERTIME = 0.4
OVERTIME_MIN_S = 5.0
"""The fraction of its time limit, and the least CPU seconds, by which a search may finish what it began."""


@dataclass(slots=True)
class SearchLimits:
    """When to give up: after `seconds` of CPU time per worker or after `cases`; with neither, at `WORK`."""

    seconds: float | None = None
    cases: int | None = None

    def is_work_done(self, work: float) -> bool:
        """Return whether the default budget applies, and this much `work` uses it up."""
        return self.seconds is None and self.cases is None and work >= WORK

    @property
    def budget_s(self) -> float:
        """The CPU seconds after which a worker starts no further test case."""
        return inf if self.seconds is None else self.seconds

    @property
    def overtime_s(self) -> float:
        """The further CPU seconds in which the last test case may finish, and be confirmed and shrunk."""
        return max(OVERTIME_MIN_S, OVERTIME * self.budget_s)
