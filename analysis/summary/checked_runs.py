"""The rows of one configuration with their checks and their verdict, which `analysis.verdict` decides."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property

from analysis.render import (
    Finding,
)
from analysis.summary.findings import (
    suggest_longer_deadlines,
)
from analysis.summary.rows import parse_doubts
from analysis.summary.runs import Runs
from analysis.verdict.all_runs import (
    check_stated_seed,
    complete_checks,
    is_left_to_bands,
    merge_runs,
    select_left_out,
)
from analysis.verdict.check import CheckResult, verdict_of_runs
from analysis.verdict.doubt import Doubt
from sim.trace.expectation import Expectation


class CheckedRuns(Runs):
    """Runs with their checks over all seeds, which alone decide the verdict. `Summary` puts it into words."""

    def __init__(self, expect: Sequence[Expectation], notices: Iterable[Finding]) -> None:
        super().__init__()
        self.expect = expect
        self.notices = tuple(notices)
        self.saved_checks: Sequence[CheckResult] = ()  # of runs that were read from files, as merged then
        self.planned_runs = 0  # a sweep sets this, because it may be interrupted
        self.stated_seed: int | None = None  # the `seed` in the scenario, which pins a course of events
        self.counts_every_run = False  # as a sweep before 7.5 did, which keeps its verdict
        self.defers_to_bands = (
            False  # whether its runs are too short for its faults, unlike those of its bands
        )
        self._checks_of_sweep: tuple[CheckResult, ...] = ()

    @cached_property
    def judged(self) -> CheckedRuns:
        """The runs that decide the verdict. They differ from these only for a `ShownRun`."""
        return self

    @property
    def is_unfinished(self) -> bool:
        """Whether a sweep has planned more runs than it has."""
        return self.runs < self.planned_runs

    @cached_property
    def left_out(self) -> frozenset[int]:
        """The seeds that do not count for the verdict, because they have only missed a precondition."""
        return select_left_out(self._untested, self.runs, self.stated_seed)

    @property
    def runs_counted(self) -> int:
        """The number of runs that have tested something."""
        return self.runs - len(self._untested)

    @property
    def _untested(self) -> Sequence[int]:
        return () if self.counts_every_run else self.aggregate.untested

    @cached_property
    def checks(self) -> list[CheckResult]:
        """The checks over all runs, the worst first."""
        merged = self.saved_checks or list(self._merge_checks())
        if self.defers_to_bands:
            merged = [check for check in merged if not is_left_to_bands(check, self.expect)]
        return complete_checks(merged, self._checks_of_sweep, self.expect, self.runs, self.planned_runs)

    def _merge_checks(self) -> Iterator[CheckResult]:
        yield from check_stated_seed(self._untested, self.runs, self.stated_seed)
        counted = self.without(self.left_out) if self.left_out else self
        for check in merge_runs(counted.aggregate.checks, self.aggregate.checks, self.expect, self.runs):
            is_of_recovery = (check.name, check.kind) == ("not_recovered", "evidence")
            yield suggest_longer_deadlines(check, self, self.notices) if is_of_recovery else check

    def list_doubts(self, metric: str, limited: Iterable[str] = ()) -> dict[int, list[Doubt]]:
        """Return the doubts about a metric that no seed has settled, by the seed of each run that has any.

        `limited` names the metrics that have a limit besides those in `expect:`.
        """
        limited = [*limited, *(each.metric for each in self.expect if each.is_limit)]
        by_seed = {}
        for seed, cell in self.values("doubts").items():
            by_seed[seed] = [doubt for doubt in parse_doubts(cell) if doubt.concerns(metric, limited)]
        settled = {doubt.subject for doubts in by_seed.values() for doubt in doubts if doubt.is_settled}
        for seed, doubts in by_seed.items():
            by_seed[seed] = [doubt for doubt in doubts if doubt.subject not in settled]
        return {seed: doubts for seed, doubts in by_seed.items() if doubts}

    @property
    def limits(self) -> list[CheckResult]:
        """The checks that the user has stated in `expect:`, the worst first."""
        # A condition that allows anything, as those of --safety do, limits nothing.
        stated = [(each.name, each.text, "expect") for each in self.expect if not each.allows_any]
        return [check for check in self.checks if check.subject in stated]

    @cached_property
    def status(self) -> str:
        """The verdict: "pass", "unsafe_as_expected", "inconclusive", "fail", or "crashed".

        "crashed" means that a bug in leadersim ended a run.
        """
        return verdict_of_runs(self.checks, self.judged.verdicts)

    @property
    def verdicts(self) -> Counter[str]:
        """The number of runs with each verdict, when each run is evaluated on its own."""
        return Counter(self.tables.column("runs", "verdict"))
