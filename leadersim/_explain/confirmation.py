"""Runs a setting with seeds that had no part in choosing it, and says whether it holds.

Against a breach of safety or a failed limit, no run may have the failure. Against an outage, the setting must
save downtime by more than chance explains. Either way, it must still help if the faults are longer.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property, partial
from itertools import count, islice
from math import inf
from operator import call
from statistics import fmean

from analysis.confidence import Estimate, is_positive
from analysis.verdict.doubts import DOUBTS
from leadersim._cases.editing import Case
from leadersim._explain.ablation import Diagnosis, count_confirming_runs, with_seed
from leadersim._explain.cut import Cut
from leadersim._explain.mitigations import Mitigation, choose_stretch
from leadersim._explain.stretching import stretch_faults
from leadersim._explain.trials import (
    AT_RISK,
    CONFIRMED,
    UNCHANGED,
    UNMET,
    Efficacy,
    Rerun,
    Trial,
    changed,
    measure,
)
from leadersim._run.loading import from_dict
from leadersim._run.trials import estimate_failover_s
from leadersim._sweep.pools import Pool
from sim.kernel.run_limits import work_s

TABLE_SEEDS = 4
"""With how many seeds every candidate runs, as far as half the budget allows. One always runs."""
PAIRS_MIN = 4
PAIRS_MAX = 16
"""With how many further seeds a setting is compared, to see by how much it reduces the harm."""
SAVING_MIN = 0.2
"""The fraction of the downtime that a setting must save to be advised."""
IMPROVEMENT_MIN = 0.05
"""The fraction of the harm below which a saving is not worth naming, however certain it is."""
CLEAN_RUNS_MIN = 12
"""How many runs it takes, at least, to advise a setting against a breach of safety."""
STRETCHED_FAILURES = 4
"""Stretched faults are tried until the unchanged scenario would have failed this often."""


class Confirmation:
    """The reruns of one scenario with changed settings.

    Attributes:
        end_s: The `work_s` after which only runs that are owed are made.
        is_about_limit: Whether the failure is a limit on availability, so that less of it is some help.
    """

    def __init__(
        self, case: Case, diagnosis: Diagnosis, tolerated: Collection[str], pool: Pool, budget_s: float
    ) -> None:
        self._case = case
        self._scenario = from_dict(case)
        self._diagnosis = diagnosis
        self._signature = diagnosis.signature
        self._tolerated = tolerated
        self._budget_s = budget_s
        self._pool = pool
        self._unchanged: list[Rerun] = []
        self.end_s = work_s() + budget_s
        self.is_about_limit = not (self._signature.is_outage or self._signature.is_about_safety)

    @cached_property
    def _failover_s(self) -> Estimate | None:
        return estimate_failover_s(self._scenario)

    def _vary(self, case: Case, seeds: Iterable[int]) -> Iterator[Case]:
        return (with_seed(case, seed, self._case["seed"], self._diagnosis.shift_ns) for seed in seeds)

    def _seeds(self, first: int, others_from: int) -> Iterator[int]:
        yield first
        yield from (seed for seed in count(others_from) if seed != first)

    def _table_seeds(self) -> Iterator[int]:
        """Yield a seed with which the cut scenario fails, if possible the user's, and then others."""
        return self._seeds(next(iter(self._diagnosis.failing), self._case["seed"]), 1)

    def add_seed(self, trials: Sequence[Trial]) -> list[Trial]:
        """Return the trials with a run of the table's next seed. It covers only the diagnosis's cut."""
        cut = self._diagnosis.cut
        # An outage of 1 s misses `availability: ">= 99%"` if the run is cut after 12 s.
        tolerated = {*self._tolerated, *UNMET, *DOUBTS} if cut.duration_ns else {*self._tolerated}
        tolerated |= {"fault-missed", AT_RISK}  # the confirming runs decide about these
        seed = next(islice(self._table_seeds(), len(trials[0].table), None))
        runs = []
        for trial in trials:
            (case,) = self._vary(cut.apply(changed(self._case, *trial.change.settings)), [seed])
            runs.append(partial(measure, self._signature, {*tolerated, *trial.change.excused}, case))
        outcomes = self._pool.map(call, runs)
        pairs = zip(trials, outcomes, strict=True)
        return [replace(each, table=[*each.table, new], is_cut=bool(cut.duration_ns)) for each, new in pairs]

    def confirm(self, trial: Trial, present: Trial, is_owed: bool) -> Trial:
        """Return a trial with the verdict of further runs. If they are `is_owed`, they exceed the budget."""
        change = trial.change
        trial = self._rerun(trial, present, is_owed)
        is_undecided = trial.verdict is Efficacy.UNCONFIRMED and len(trial.confirming) <= 2 * PAIRS_MIN
        if is_undecided and is_owed and self._signature.is_outage:  # one odd seed can hide any saving
            trial = self._rerun(trial, present, is_owed)

        factor = choose_stretch(change, self._scenario, self._diagnosis.needed)
        if self._signature.is_about_safety and change.hastens_failover and self._scenario.faults:
            factor = 2  # a wider margin, such as an earlier `renew_deadline`, may just cover a clock step
        if trial.verdict in CONFIRMED and factor > 1:
            trial = self._stretch(trial, factor)
        if trial.verdict in CONFIRMED and change.delays_failover:
            before_s = self._failover_s
            after_s = estimate_failover_s(from_dict(changed(self._case, *change.settings)))
            trial = replace(trial, failover_s=(before_s, after_s) if before_s and after_s else None)
        return trial

    def is_futile(self, change: Mitigation) -> bool:
        """Return whether a setting is not likely to be advised, since a longer fault would make it unsafe."""
        if not (self._signature.is_about_safety and change.delays_failover):
            return False
        return choose_stretch(change, self._scenario, self._diagnosis.needed) > 1

    def _run_whole(self, change: Mitigation, skipped: int = 0) -> Iterator[Rerun]:
        seeds = islice(self._seeds(self._case["seed"], TABLE_SEEDS + 1), skipped, None)
        cases = self._vary(changed(self._case, *change.settings), seeds)
        tolerated = {*self._tolerated, *change.excused}
        if self._signature.is_about_safety or not change.hastens_failover:
            tolerated.add(AT_RISK)
        return self._pool.map(partial(measure, self._signature, tolerated), cases)

    def _run_unchanged(self, runs: int) -> list[Rerun]:
        """Return the first outcomes of the whole, unchanged scenario, with other seeds than the user's."""
        known = len(self._unchanged)
        self._unchanged += islice(self._run_whole(UNCHANGED, 1 + known), max(0, runs - known))
        return self._unchanged[:runs]

    def _count_runs(self) -> tuple[int, int]:
        """Return how many runs it takes to confirm a setting, and how many to make if there is time."""
        if self._signature.is_outage:
            return 1 + PAIRS_MIN, 1 + PAIRS_MAX
        fewest = CLEAN_RUNS_MIN if self._signature.is_about_safety else 1 + PAIRS_MIN
        counts = count_confirming_runs(self._diagnosis.failures, self._diagnosis.runs)
        if self._diagnosis.recurs and counts[0] > fewest:  # the whole scenario fails more often than its cut
            failures = sum(outcome.has_failed for outcome in self._run_unchanged(PAIRS_MIN))
            if failures:
                counts = min(counts, count_confirming_runs(failures, PAIRS_MIN))
        return max(counts[0], fewest), max(counts[1], fewest)

    def _rerun(self, trial: Trial, present: Trial, is_owed: bool) -> Trial:
        is_strict = not self.is_about_limit or trial.change.further is not None
        needed, wanted = self._count_runs()
        share_s = work_s() + self._budget_s / 4
        runs = list(trial.confirming)
        if runs:  # this is the second attempt
            needed += PAIRS_MIN
        for outcome in self._run_whole(trial.change, len(runs)):
            runs.append(outcome)
            has_failed = any(each.has_failed for each in (*trial.table, *runs))
            if outcome.objection or (has_failed and is_strict):
                verdict = (
                    Efficacy.REJECTED if outcome.objection and not outcome.has_failed else Efficacy.NO_HELP
                )
                return replace(trial, confirming=runs, verdict=verdict)
            if has_failed:  # it can only be an improvement now
                needed, wanted = 1 + PAIRS_MIN, 1 + PAIRS_MAX
            must_go_on = is_owed and len(runs) < min(needed, CLEAN_RUNS_MIN)
            end_s = self.end_s if len(runs) < needed else min(share_s, self.end_s)
            if len(runs) >= wanted or (work_s() > end_s and not must_go_on):
                break
        trial = replace(trial, confirming=runs)
        if len(runs) < needed:
            return trial
        if has_failed or self._signature.is_outage:
            return self._compare(trial, present)
        return replace(trial, verdict=Efficacy.CURE)

    def _compare(self, trial: Trial, present: Trial) -> Trial:
        """Compare the harm seed by seed. The user's seed does not count, since it was chosen for its harm."""
        further = trial.confirming[1:]
        pairs = list(zip(self._run_unchanged(len(further)), further, strict=True))
        gains = [before.harm - after.harm for before, after in pairs]
        saved = fmean(gains)
        if saved == inf:  # the unchanged scenario has raised an exception
            return trial
        verdict = Efficacy.UNCONFIRMED if saved > 0 else Efficacy.NO_HELP
        if is_positive(gains):
            usual = min(present.mean("harm"), fmean(before.harm for before, _ in pairs))
            verdict = Efficacy.IMPROVEMENT if saved >= IMPROVEMENT_MIN * usual else Efficacy.NO_HELP
            if self._signature.is_outage and saved >= SAVING_MIN * usual:
                verdict = Efficacy.CURE if self._prevents_outage(trial) else Efficacy.SHORTENS
        return replace(trial, verdict=verdict, saved=saved)

    def _prevents_outage(self, trial: Trial) -> bool:
        """Return whether no run had so long an outage, and the runs are enough to rule out chance."""
        needed, _ = count_confirming_runs(self._diagnosis.failures, self._diagnosis.runs)
        has_outage = any(outcome.has_outage for outcome in (*trial.table, *trial.confirming))
        return len(trial.confirming) >= needed and not has_outage

    def _stretch(self, trial: Trial, factor: int) -> Trial:
        """Return a cure as a stopgap if it stops helping when the faults are longer."""
        diagnosis = self._diagnosis
        # An irrelevant fault might do a harm of its own if it were longer.
        cut, removed = diagnosis.cut, diagnosis.irrelevant
        if diagnosis.recurs and self._signature.is_about_safety:  # it must survive the other incidents too
            cut, removed = Cut(), frozenset()

        def stretch(runs: int, *settings: str) -> Iterator[Case]:
            case = cut.apply(changed(self._case, *settings), removed)
            seeds = islice(self._table_seeds(), runs)
            return (stretch_faults(each, factor) for each in self._vary(case, seeds))

        def measure_downtime_s(*settings: str) -> float:
            outcomes = self._pool.map(partial(measure, self._signature, ()), stretch(PAIRS_MIN, *settings))
            return fmean(outcome.harm for outcome in outcomes)

        if self._signature.is_outage:  # a longer timeout shortens an outage only by outlasting its fault
            settings = trial.change.settings
            helps = (
                not trial.change.delays_failover
                and measure_downtime_s(*settings) < measure_downtime_s() - (trial.saved or 0) / 2
            )
        else:
            runs = STRETCHED_FAILURES * diagnosis.runs // max(1, diagnosis.failures)
            try:
                helps = all(
                    at is None
                    for at in self._pool.map(self._signature.occurs_at, stretch(runs, *trial.change.settings))
                )
            except Exception:  # the longer run exceeds a limit, or raises
                return replace(trial, verdict=Efficacy.UNCONFIRMED)
        return trial if helps else replace(trial, verdict=Efficacy.STOPGAP, stretch=factor)
