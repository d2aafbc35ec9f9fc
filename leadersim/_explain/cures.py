"""Finds the settings that prevent a failure, or shorten an outage.

1. Every candidate runs with the same few seeds as the unchanged scenario. That gives the table.
2. The most promising run again on the whole scenario, with seeds that had no part in choosing them.

The table alone never recommends anything. Any change shifts later random draws, so the unlucky run that the
user asks about looks better with almost every setting.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import partial
from itertools import count, islice
from math import inf
from statistics import fmean, stdev
from typing import NamedTuple

from analysis.render import Severity
from analysis.render.downtime import NOTABLE
from analysis.results.result import Result
from analysis.verdict.doubts import DOUBTS, list_doubts
from analysis.verdict.phase_doubts import SHARED_TIMING, UNTESTED_PHASE
from leadersim._cases.editing import Case, put
from leadersim._explain.ablation import Diagnosis, count_confirming_runs, with_seed
from leadersim._explain.cut import Cut
from leadersim._explain.failure import FailureSignature
from leadersim._explain.mitigations import FENCING, Mitigation, choose_stretch
from leadersim._explain.stretching import stretch_faults
from leadersim._run.loading import from_dict
from leadersim._run.single import run_as_written
from leadersim._run.trials import median_failover_s
from leadersim._sweep.pools import Pool
from protocols.api import SECOND
from sim.attempt import EXCEPTION
from sim.kernel.run_limits import work_s
from sim.syntax.yaml_document import Document, parse_value
from sim.trace.expectation import HIGHER_IS_BETTER, Expectation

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
UNCHANGED = Mitigation((), "")
UNSAFE_SETTINGS = ("unsafe-settings", "stale-leader-after-partition", "no-safety-margin")
"""The broken rules with which settings are not recommended, even if no run shows harm."""
_AT_RISK = "safety-not-guaranteed"
"""The finding that only the length of a timeout keeps a run safe. It must then not be traded for speed."""
_UNMET = ("expectation-failed", "nothing-to-time", "precondition-failed")
"""The findings that a run does not meet the scenario's `expect:` or `preconditions:`."""


class Verdict(StrEnum):
    """What a setting does, from the best to the worst."""

    CURE = "cure"  # no run had the failure
    SHORTENS = "shortens"  # it saves a large part of the downtime, but the outage may still occur
    STOPGAP = "stopgap"  # either of these, but only because a timeout outlasts these faults
    IMPROVEMENT = "improvement"  # it clearly helps, but less; never said of a breach of safety
    UNCONFIRMED = "unconfirmed"  # it looks better in the table, but further runs have not shown that
    NO_HELP = "no-help"
    REJECTED = "rejected"  # a run had another problem


CONFIRMED = (Verdict.CURE, Verdict.SHORTENS, Verdict.STOPGAP)


class Outcome(NamedTuple):
    """What happened in one run. The times are None if an exception ended it."""

    has_failed: bool  # if an outage is explained, whether the run, unlike the user's, never recovered
    harm: float  # the downtime if an outage is explained, and else the amount, or 0 if it has not failed
    amount: float | None = None  # the value of the metric that is explained
    downtime_s: float | None = None
    split_brain_s: float | None = None
    objection: str = ""  # the code of a finding that speaks against the settings
    has_outage: bool = False  # whether any outage is about as long as the one that is explained
    lacks_trouble: bool = False  # whether a precondition asks for trouble that the run did not have


@dataclass(frozen=True, slots=True)
class Trial:
    """A setting, and what came of it.

    Attributes:
        table: Its outcomes with the seeds of the table.
        confirming: Those of the whole scenario, with the user's seed and then with further ones.
        saved: By how much it reduced the mean harm with these further seeds, if they were compared.
        stretch: For a stopgap, how many times as long the faults must be for it to stop helping, at most.
        failover_s: The median failover time after a machine failure, without and with a longer timeout.
    """

    change: Mitigation
    table: Sequence[Outcome] = ()
    confirming: Sequence[Outcome] = ()
    verdict: Verdict = Verdict.NO_HELP
    saved: float | None = None
    stretch: int | None = None
    failover_s: tuple[float, float] | None = None

    @property
    def objection(self) -> str:
        """The code of the first finding that speaks against it, or ""."""
        return next((each.objection for each in (*self.table, *self.confirming) if each.objection), "")

    @property
    def failures(self) -> int:
        """How many runs of the table have the failure."""
        return sum(outcome.has_failed for outcome in self.table)

    def mean(self, name: str) -> float:
        """Return the mean of an attribute of the outcomes in the table, or infinity if none has it."""
        values = [value for outcome in self.table if (value := getattr(outcome, name)) is not None]
        return fmean(values) if values else inf


@dataclass(frozen=True, slots=True)
class Cures:
    """The unchanged scenario, and the trials of all candidates, the best first."""

    present: Trial
    trials: Sequence[Trial]

    def having(self, *verdicts: Verdict) -> list[Trial]:
        """Return the trials with one of some verdicts."""
        return [trial for trial in self.trials if trial.verdict in verdicts]


def find_cures(
    case: Case,
    diagnosis: Diagnosis,
    candidates: Iterable[Mitigation],
    tolerated: Collection[str] = (),
    budget_s: float = 8.0,
    pool: Pool | None = None,
    report: Callable[[Cures], None] = lambda _: None,
) -> Cures:
    """Try candidates against a diagnosed failure. `tolerated` has the codes of findings that may remain.

    Beyond `budget_s`, each candidate still gets one run, and the best one the fewest that can confirm it.
    `report` gets what is known so far, whenever that has grown.
    """
    search = _Search(case, diagnosis, tolerated, budget_s, pool or Pool())
    for present, *trials in search.fill_table([UNCHANGED, *candidates]):
        trials = [search.sort_out(trial, present) for trial in sorted(trials, key=partial(_rank, present))]
        report(_collect(present, trials))
    for index, trial in enumerate(trials):
        if trial.verdict is Verdict.UNCONFIRMED:
            trials[index] = search.judge(trial, present, trials[:index])
            report(_collect(present, trials))
    return _collect(present, trials)


def _collect(present: Trial, ranked: Sequence[Trial]) -> Cures:
    """Sort trials by verdict. Those that may be advised keep their rank, and the others go by their harm."""

    def place(trial: Trial) -> tuple[int, float]:
        return list(Verdict).index(trial.verdict), 0 if trial.verdict in CONFIRMED else trial.mean("harm")

    return Cures(present, sorted(ranked, key=place))


def _rank(present: Trial, trial: Trial) -> tuple[float, ...]:
    """Return a key that sorts the most promising first. Equals keep their order, the cheapest first.

    All that halve the harm are equal. Otherwise the most drastic timeouts would always be advised.
    """
    harm = max(trial.mean("harm"), present.mean("harm") / 2)
    is_dear = trial.change.delays_failover or adds_downtime(trial, present)
    return bool(trial.objection), trial.failures, harm, is_dear


def adds_downtime(trial: Trial, present: Trial) -> bool:
    """Return whether a setting has notably more downtime in the table than the unchanged scenario."""
    return inf > trial.mean("downtime_s") > NOTABLE * present.mean("downtime_s") + 1


class _Search:
    def __init__(
        self, case: Case, diagnosis: Diagnosis, tolerated: Collection[str], budget_s: float, pool: Pool
    ) -> None:
        self._case = case
        self._scenario = from_dict(case)
        self._diagnosis = diagnosis
        self._signature = diagnosis.signature
        self._is_outage = self._signature.period_ns is not None
        self._tolerated = tolerated
        self._budget_s = budget_s
        self._end_s = work_s() + budget_s
        self._pool = pool
        self._unchanged: list[Outcome] = []

    def _vary(self, case: Case, seeds: Iterable[int]) -> Iterator[Case]:
        return (with_seed(case, seed, self._case["seed"], self._diagnosis.shift_ns) for seed in seeds)

    def _seeds(self, first: int, others_from: int) -> Iterator[int]:
        yield first
        yield from (seed for seed in count(others_from) if seed != first)

    def _table_seeds(self) -> Iterator[int]:
        """Yield a seed with which the cut scenario fails, if possible the user's, and then others."""
        return self._seeds(next(iter(self._diagnosis.failing), self._case["seed"]), 1)

    def fill_table(self, changes: Sequence[Mitigation]) -> Iterator[list[Trial]]:
        """Run every change with the same seeds, within the cut. Yield the table after each seed."""
        cut = self._diagnosis.cut
        # An outage of 1 s misses `availability: ">= 99%"` if the run is cut after 12 s.
        tolerated = {*self._tolerated, *_UNMET, *DOUBTS} if cut.duration_ns else {*self._tolerated}
        tolerated |= {"fault-missed", _AT_RISK}  # the confirming runs decide about these
        cases = [cut.apply(changed(self._case, *change.settings)) for change in changes]
        start_s = work_s()
        rounds: list[list[Outcome]] = []
        for seed in islice(self._table_seeds(), TABLE_SEEDS):
            runs = (next(self._vary(case, [seed])) for case in cases)
            rounds.append([*self._pool.map(partial(measure, self._signature, tolerated), runs)])
            yield [Trial(change, table) for change, *table in zip(changes, *rounds, strict=True)]
            if (work_s() - start_s) * (1 + 1 / len(rounds)) > self._budget_s / 2:
                break
        self._end_s = max(self._end_s, work_s() + self._budget_s / 2)

    def sort_out(self, trial: Trial, present: Trial) -> Trial:
        """Return a trial with the verdict of the table, which is at best `UNCONFIRMED`."""
        if trial.failures and (self._is_outage or self._signature.is_about_safety):
            return trial
        if trial.objection:
            return replace(trial, verdict=Verdict.REJECTED)
        if trial.mean("harm") >= present.mean("harm"):
            return trial
        return replace(trial, verdict=Verdict.UNCONFIRMED)

    def judge(self, trial: Trial, present: Trial, better: Sequence[Trial]) -> Trial:
        """Return a promising trial with the verdict of further runs, if they are worth their time."""
        found = [each for each in better if each.verdict in CONFIRMED]
        # A shorter timeout may be a cure although a longer one was only a stopgap.
        cures = [each for each in found if each.verdict is not Verdict.STOPGAP]
        alike = found if trial.change.delays_failover else cures
        goes_further = any({*each.change.paths} <= {*trial.change.paths} for each in alike)
        has_enough = len(cures) == 2
        factor = choose_stretch(trial.change, self._scenario, self._diagnosis.needed)
        if self._signature.is_about_safety and trial.change.hastens_failover and self._scenario.faults:
            factor = 2  # a wider margin, such as an earlier `renew_deadline`, may just cover a clock step
        # Until one is confirmed, the candidates share a number of runs beyond the budget.
        spent = sum(len(each.confirming) for each in better if not self._is_futile(each))
        is_owed = spent + PAIRS_MIN < CLEAN_RUNS_MIN and not cures and not self._is_futile(trial)
        if goes_further or has_enough or (work_s() > self._end_s and not is_owed):
            return trial
        trial = self._confirm(trial, present, is_owed)
        is_undecided = trial.verdict is Verdict.UNCONFIRMED and len(trial.confirming) <= 2 * PAIRS_MIN
        if is_undecided and is_owed and self._is_outage:  # among so few pairs, one odd seed hides any saving
            trial = self._confirm(trial, present, is_owed)
        if trial.verdict in CONFIRMED and factor > 1:
            trial = self._stretch(trial, factor)
        if trial.change.delays_failover and trial.verdict in CONFIRMED and not found:
            before_s = median_failover_s(self._scenario)
            after_s = median_failover_s(from_dict(changed(self._case, *trial.change.settings)))
            trial = replace(trial, failover_s=(before_s, after_s) if before_s and after_s else None)
        return trial

    def _is_futile(self, trial: Trial) -> bool:
        """Return whether a trial is not likely to be advised, since a longer fault would make it unsafe."""
        can_outlast = choose_stretch(trial.change, self._scenario, self._diagnosis.needed) > 1
        return self._signature.is_about_safety and trial.change.delays_failover and can_outlast

    def _run_whole(self, change: Mitigation, skipped: int = 0) -> Iterator[Outcome]:
        seeds = islice(self._seeds(self._case["seed"], TABLE_SEEDS + 1), skipped, None)
        cases = self._vary(changed(self._case, *change.settings), seeds)
        # Fencing cannot make a fault miss its target, so a missed fault does not count against it.
        tolerated = {*self._tolerated, "fault-missed"} if change.settings == FENCING else self._tolerated
        if self._signature.is_about_safety or not change.hastens_failover:
            tolerated = {*tolerated, _AT_RISK}
        return self._pool.map(partial(measure, self._signature, tolerated), cases)

    def _run_unchanged(self, runs: int) -> list[Outcome]:
        """Return the first outcomes of the whole, unchanged scenario, with other seeds than the user's."""
        known = len(self._unchanged)
        self._unchanged += islice(self._run_whole(UNCHANGED, 1 + known), max(0, runs - known))
        return self._unchanged[:runs]

    def _count_runs(self) -> tuple[int, int]:
        """Return how many runs it takes to confirm a setting, and how many to make if there is time."""
        if self._is_outage:
            return 1 + PAIRS_MIN, 1 + PAIRS_MAX
        fewest = CLEAN_RUNS_MIN if self._signature.is_about_safety else 1 + PAIRS_MIN
        counts = count_confirming_runs(self._diagnosis.failures, self._diagnosis.runs)
        if self._diagnosis.recurs and counts[0] > fewest:  # the whole scenario fails more often than its cut
            failures = sum(outcome.has_failed for outcome in self._run_unchanged(PAIRS_MIN))
            if failures:
                counts = min(counts, count_confirming_runs(failures, PAIRS_MIN))
        return max(counts[0], fewest), max(counts[1], fewest)

    def _confirm(self, trial: Trial, present: Trial, is_owed: bool) -> Trial:
        is_strict = self._signature.is_about_safety
        needed, wanted = self._count_runs()
        share_s = work_s() + self._budget_s / 4
        runs = list(trial.confirming)
        if runs:  # this is the second attempt
            needed += PAIRS_MIN
        for outcome in self._run_whole(trial.change, len(runs)):
            runs.append(outcome)
            has_failed = any(each.has_failed for each in (*trial.table, *runs))
            if outcome.objection or (has_failed and (is_strict or self._is_outage)):
                verdict = Verdict.NO_HELP if outcome.has_failed else Verdict.REJECTED
                return replace(trial, confirming=runs, verdict=verdict)
            if has_failed:  # it can only be an improvement now
                needed, wanted = 1 + PAIRS_MIN, 1 + PAIRS_MAX
            must_go_on = is_owed and len(runs) < min(needed, CLEAN_RUNS_MIN)
            end_s = self._end_s if len(runs) < needed else min(share_s, self._end_s)
            if len(runs) >= wanted or (work_s() > end_s and not must_go_on):
                break
        trial = replace(trial, confirming=runs)
        if len(runs) < needed:
            return trial
        if has_failed or self._is_outage:
            return self._compare(trial, present)
        return replace(trial, verdict=Verdict.CURE)

    def _compare(self, trial: Trial, present: Trial) -> Trial:
        """Compare the harm seed by seed. The user's seed does not count, since it was chosen for its harm."""
        from scipy.special import stdtrit  # imported late: it is slow

        further = trial.confirming[1:]
        pairs = list(zip(self._run_unchanged(len(further)), further, strict=True))
        gains = [before.harm - after.harm for before, after in pairs]
        saved = fmean(gains)
        if saved == inf:  # the unchanged scenario has raised an exception
            return trial
        verdict = Verdict.UNCONFIRMED if saved > 0 else Verdict.NO_HELP
        if saved > stdtrit(len(gains) - 1, 0.99) * stdev(gains) / len(gains) ** 0.5:
            usual = min(present.mean("harm"), fmean(before.harm for before, _ in pairs))
            verdict = Verdict.IMPROVEMENT if saved >= IMPROVEMENT_MIN * usual else Verdict.NO_HELP
            if self._is_outage and saved >= SAVING_MIN * usual:
                verdict = Verdict.CURE if self._prevents_outage(trial) else Verdict.SHORTENS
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

        if self._is_outage:  # a longer timeout shortens an outage only by outlasting its fault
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
                return replace(trial, verdict=Verdict.UNCONFIRMED)
        return trial if helps else replace(trial, verdict=Verdict.STOPGAP, stretch=factor)


def measure(signature: FailureSignature, tolerated: Collection[str], case: Case) -> Outcome:
    """Run a test case, and return what speaks for and against its settings."""
    try:
        result = _for_judging(run_as_written(case, case["seed"], digest=False))
    except Exception:  # the setting is refused, or the protocol raises with it
        return Outcome(signature.name == EXCEPTION, inf, objection="simulation-failed")
    metrics = result.metrics
    downtime_s = metrics["downtime"] or 0
    if not metrics["not_recovered"]:  # how long a run waits in vain depends on the timeouts
        downtime_s += metrics.facts.downtime_after_end_ns / SECOND
    amount = metrics[signature.amount] if signature.amount else None
    if signature.period_ns is not None:
        has_failed = bool(metrics["not_recovered"]) and "not-recovered" not in tolerated
        harm = downtime_s
    else:
        has_failed = signature.find_in(result) is not None
        has_failed = has_failed or (signature.is_guaranteed and not signature.is_absent(case))
        harm = (amount or 1) if has_failed else 0
    # A run that has the failure fails its checks anyway, so only a breach of safety is news.
    objections = [each.code for each in result.findings if each.severity is Severity.UNSAFE]
    if not has_failed:
        objections += _list_objections(result, signature.amount)
    against = (code for code in objections if code not in tolerated)
    outcome = Outcome(has_failed, harm, amount, downtime_s, metrics["split_brain_time"], next(against, ""))
    limit = signature.condition if signature.period_ns else None
    trouble = filter(_asks_for_trouble, result.scenario.preconditions if result.scenario else ())
    return outcome._replace(
        has_outage=limit is not None and limit.holds(metrics["longest_outage"]) is False,
        lacks_trouble=any(not each.holds(metrics[each.metric]) for each in trouble),
    )


def _asks_for_trouble(precondition: Expectation) -> bool:
    """Return whether a cure may well miss a precondition, such as `leader_changes >= 1`."""
    return not precondition.holds(0) and precondition.metric not in HIGHER_IS_BETTER


def _list_objections(result: Result, metric: str) -> Iterator[str]:
    """Yield the codes of the findings that speak against a run's settings, even if its scenario expects them.

    A setting that brings a doubt about, on the run or on the `metric` that is explained, may only evade the
    test. A doubt that another seed can settle says nothing about the setting.
    """
    checks = result._summary.checks
    by_chance = {check.reason for check in checks if check.outcome == "unknown" and check.one_seed_suffices}
    for finding in result.findings:
        is_bad = finding.verdict != "pass" or finding.code in (*UNSAFE_SETTINGS, _AT_RISK)
        if is_bad and finding.code not in by_chance:
            yield finding.code
    for doubts in result._summary.list_doubts(metric).values():
        yield from (doubt.code for doubt in doubts if not doubt.one_seed_suffices)


def _for_judging(result: Result) -> Result:
    """Return a run with the checks by which its settings are judged.

    They lack `>= 0`, which hides what the run left unknown, and the preconditions that ask for trouble.
    """
    limits = [condition for condition in result.expect or () if not condition.allows_any]
    preconditions = [each for each in result.preconditions or () if not _asks_for_trouble(each)]
    return replace(result, expect=limits, preconditions=preconditions)


def tolerated_findings(incident: Result, explained: str) -> frozenset[str]:
    """Return the codes of the findings that do not count against a mitigation, which cannot prevent them.

    `explained` is the metric of the finding that it has to prevent.
    """
    found = _for_judging(incident).findings
    tolerated = {finding.code for finding in found if finding.severity is Severity.INCONCLUSIVE}
    codes = {finding.code for finding in found}
    tolerated |= codes & {*UNSAFE_SETTINGS}
    tolerated |= {doubt.code for doubt in list_doubts(incident.metrics) if not doubt.is_settled}
    tolerated |= {UNTESTED_PHASE, SHARED_TIMING}  # the reruns move the faults themselves
    if explained != "longest_outage":  # a write that is still on its way may be the very harm
        tolerated.discard("stale-writes-pending")
    if incident.metrics["not_recovered"]:  # the faults may have ended the cluster for good
        tolerated.update(["not-recovered", "outages-recurring"])
    if any(span.start.random for span in incident.metrics.facts.faults):  # some seeds are unlucky
        tolerated.update(["ended-too-early", "nothing-written"])
    if explained == "lost_writes" and incident.scenario and incident.scenario.protocol.spec.replication:
        # Synchronous replication saves the writes of a replaced primary, but that remains a primary.
        tolerated |= codes & {"split-brain"}
    if incident.verdict.ok and explained != "longest_outage":  # the scenario may demand the very harm
        tolerated.update(_UNMET)
    return frozenset(tolerated)


def changed(case: Case, *settings: str) -> Case:
    """Return the test case with settings applied, each given as `--set` takes it."""
    for setting in settings:
        dotted, _, written = setting.partition("=")
        case = put(case, tuple(dotted.split(".")), parse_value(written, Document(setting, {})))
    return case
