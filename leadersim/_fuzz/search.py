"""The search loop: runs test cases, on several cores, until one violates a guarantee.

A worker runs a *family* of test cases at a time: one file, or a few generated scenarios or executions.
Results are taken in the order in which the families were planned. Timing and the number of workers
therefore cannot change the result; a time limit only truncates the sequence.

By default a search ends after an amount of *work*, which is counted in simulated events. It therefore ends at
the same test case on every machine. The work of a family must not depend on what its worker ran before.

Coverage does not guide the search. Mutating the test cases that take rare branches, with faults aimed at
those branches, found no more held-out mutants in the same CPU time.
"""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from functools import lru_cache
from itertools import count, islice
from math import inf
from pathlib import Path
from typing import Literal, NamedTuple
from uuid import UUID, uuid4  # noqa: TID251  tells apart equal searches on the same workers

from analysis.formatting import format_count, format_duration
from analysis.measures.facts import Facts
from leadersim._cases.oracle import (
    DEADLINE_FACTOR,
    STEPS_MAX,
    CaseFinding,
    Trial,
    confirmed,
    first_finding,
    liveness_end_ns,
    run_trial,
    step_budget,
)
from leadersim._fuzz.corpus import Corpus
from leadersim._fuzz.evidence import Evidence, collect_evidence, measure_slowest_recovery
from leadersim._fuzz.random_parameters import ParameterSampler
from leadersim._fuzz.scenarios.generate import CASES_PER_SEED, GROUP_SIZE, CaseGenerator, is_shrunk
from leadersim._fuzz.scenarios.long_faults import LONG_EVENTS, list_simultaneous_resumes, with_longer_outage
from leadersim._fuzz.steps.cases import StepCases, explore
from leadersim._steps.replay import Replayer, load_steps
from leadersim._sweep.pools import Pool
from protocols import registry
from protocols.api import ProtocolSpec
from sim.attempt import EXCEPTION, Attempt
from sim.errors import UserError
from sim.kernel.garbage_collection import quiet_collector
from sim.kernel.run_limits import OutOfTime, cpu_s, events, time_limit
from sim.rng.streams import Seed
from sim.steps.file import has_steps, takes_steps
from sim.steps.observation import observe
from sim.syntax.quantities import duration
from sim.trace.records import BecameLeader, BecameServerLeader, RunEnded, get_start

WORK = 4_000_000
"""The default budget of a search, in events of the engine."""
CASE_WORK = 200
STEP_WORK = 1.5
"""The work of generating and judging a test case, and that of one of `Execution.events`."""
CASES_MIN = 100
"""The fewest test cases with which a search passes.

A bug that shows in 3 % of the test cases is then found with a probability of 95 %.
"""
BATCH = 8
"""The smallest number of families in a batch. Batches grow with the search, to occupy more workers."""
SHIPPED = 0.15
"""The fraction of families after the first batch that are shipped scenarios, while any are left."""
RESEEDED = 0.25
"""The share of a search that may go into further seeds of the user's scenarios."""
LONG = 0.15
"""The share of a search that may go into long cases."""
RECOVERY_BATCH = 2
"""The batch, from 0, that begins with the recovery cases. It is the last that begins before `CASES_MIN`."""
STEP_FAMILIES = 6
"""The families of step search that follow each one of scenarios, which costs as much as three or four."""
SPLIT_PERIOD = 2
"""A family of split cases follows one in this many families of other scenarios."""
OVERTIME = 0.4
OVERTIME_MIN_S = 5.0
"""The fraction of its time limit, and the least CPU seconds, by which a search may finish what it began."""
FIRST_MAX = 10**19
"""The highest number of a first test case. The following numbers are used as seeds, which have 64 bits."""


def first_case(seed: int) -> int:
    """Return the number of the first test case for a seed."""
    return seed * CASES_PER_SEED % (1 << 63)


@dataclass(frozen=True, kw_only=True)
class Counterexample(Trial):
    """A test case that violates a guarantee, before shrinking.

    Attributes:
        number: The number of the test case. A search numbers its cases consecutively.
        case: The test case, as the mapping of a scenario or of a step file.
        finding: The violation: its `property`, its `evidence` and its time `at_ns`.
        steps: The number of engine steps that the test case was allowed.
        source: The file from which the test case was read, or None.
        ignore: The properties whose violations may precede the finding.
    """

    number: int
    finding: CaseFinding

    @property
    def _never_elects(self) -> bool:
        """Whether this is a generated scenario that has no leader although it has no faults."""
        if self.source or has_steps(self.case) or self.finding.property != "convergence":
            return False
        stays_down = {"crash", "isolate", "deaf"} & self.case["liveness"].keys()
        return not (self.case["faults"] or stays_down)


@dataclass(frozen=True, slots=True)
class FuzzTarget:
    """The protocol to fuzz, and the arguments of `fuzz` that decide what its test cases are."""

    protocol: str
    keep: tuple[str, ...] = ()
    ignore: tuple[str, ...] = ()
    lose_state: bool = False

    @property
    def spec(self) -> ProtocolSpec:
        """The protocol, as the current process has it."""
        return registry.get(self.protocol)


@dataclass(slots=True)
class FuzzStats:
    """What a search has covered.

    Attributes:
        cases: The number of test cases run, without the first run of each file.
        elections: The number of leaders elected in them.
        work: Their cost, in the unit of `WORK`, without that of the option and recovery cases.
        cpu_s: The CPU time of all workers, in seconds.
        unconfirmed: Whether the time ran out while a missed recovery deadline was being confirmed.
        is_finished: Whether the search has reached its limit.
        missed: The user's scenarios and past counterexamples that were not run in full by then.
        checked: The properties whose violation some scenario would have reported.
        unchecked: The guarantees that could not be checked, each with what the protocol lacks for that.
        evidence: What has happened in the scenarios.
    """

    cases: int = 0
    elections: int = 0
    work: int = 0
    cpu_s: float = 0.0
    unconfirmed: bool = False
    is_finished: bool = False
    missed: list[Path] = field(default_factory=list)
    checked: set[str] = field(default_factory=set)
    unchecked: dict[str, str] = field(default_factory=dict)
    evidence: Evidence = field(default_factory=Evidence)

    def __str__(self) -> str:
        return f"{format_count(self.cases, 'test case')} with {format_count(self.elections, 'election')}"


@dataclass(slots=True)
class SearchLimits:
    """When to give up: after `seconds` of CPU time per worker or after `cases`; with neither, at `WORK`."""

    seconds: float | None = None
    cases: int | None = None

    def is_work_done(self, stats: FuzzStats) -> bool:
        """Return whether the default budget applies and is used up."""
        return self.seconds is None and self.cases is None and stats.work >= WORK

    @property
    def budget_s(self) -> float:
        """The CPU seconds after which a worker starts no further test case."""
        return inf if self.seconds is None else self.seconds

    @property
    def overtime_s(self) -> float:
        """The further CPU seconds in which the last test case may finish, and be confirmed and shrunk."""
        return max(OVERTIME_MIN_S, OVERTIME * self.budget_s)


# One family, in a worker ----------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Family:
    """One job for a worker.

    Attributes:
        target: What is fuzzed.
        number: The number of the first case to generate.
        given: The test case to run instead, or None.
        kind: What is generated: ordinary scenarios, option cases, split cases, one long case, the recovery
            cases, or step search.
        cases: The number of test cases after which the worker may stop.
        limits: Those of the search.
        search: Identifies the search, so that each worker can tell how long it has worked for it.
        is_saved: Whether `given` is a past counterexample. Its time is not taken from that of the search.
    """

    target: FuzzTarget
    number: int
    given: Trial | None = None
    kind: Literal["scenarios", "options", "splits", "long", "recovery", "steps"] = "scenarios"
    cases: int = sys.maxsize
    limits: SearchLimits = field(default_factory=SearchLimits)
    search: UUID | None = None
    is_saved: bool = False


@dataclass(frozen=True, slots=True)
class CaseOutcome:
    """The result of one test case.

    Attributes:
        trial: The test case.
        finding: Its first violation or exception, or None.
        elections: The number of leaders elected in it.
        skip_reason: Why it, or a part of it, was not judged. This is reported for the user's files.
        is_incomplete: Whether the part that was not judged could have shown a bug.
        may_be_fixed: Whether that may be due to a fix: it exceeded the assumptions, or a fault hit no node.
        is_cut_short: Whether the time ran out. A `finding` is then unconfirmed.
        work: The cost of generating and running it, in the unit of `WORK`.
        may_be_stuck: As in `Execution`.
        end: Its last record, or None unless it is a scenario that had a leader.
        evidence: What has happened in it, if it is a scenario that was judged in full.
    """

    trial: Trial
    finding: CaseFinding | None = None
    elections: int = 0
    skip_reason: str = ""
    is_incomplete: bool = False
    may_be_fixed: bool = False
    is_cut_short: bool = False
    work: int = 0
    end: RunEnded | None = None
    may_be_stuck: bool = False
    evidence: Evidence = field(default_factory=Evidence)


class FamilyResult(NamedTuple):
    """What a worker returns for a family."""

    outcomes: list[CaseOutcome]
    used_s: float  # of CPU time
    left_s: float  # of the worker's budget


FamilyResults = Generator[FamilyResult, None, None]


class _Worker:
    """The state that a process keeps between the families of one search."""

    def __init__(self, target: FuzzTarget) -> None:
        self.joined_s = cpu_s()
        self.scenarios = CaseGenerator(target.protocol, target.keep, target.lose_state)
        self.step_cases = StepCases(target.protocol, target.keep, target.ignore)


@lru_cache
def _worker(target: FuzzTarget, search: UUID | None) -> _Worker:
    return _Worker(target)


def run_family(family: Family) -> FamilyResult:
    """Run the test cases of a family in order."""
    started_s = cpu_s()
    outcomes = []
    worker = _worker(family.target, family.search)
    end_s = worker.joined_s + family.limits.budget_s
    with (
        time_limit(end_s + family.limits.overtime_s - started_s),
        suppress(OutOfTime),  # while a test case is being generated
    ):
        if family.given is None:
            worker.scenarios.reset_caches()
        counted = events()
        for outcome in islice(_outcomes(family, worker), family.cases):
            # Every search has these cases. They come on top of the budget, so they displace no other case.
            is_extra = family.kind in ("options", "recovery")
            work = 0 if is_extra else outcome.work + CASE_WORK + events() - counted
            outcomes.append(replace(outcome, work=work))
            counted = events()
            if outcome.finding is not None or cpu_s() >= end_s:
                break
    used_s = cpu_s() - started_s
    if family.is_saved:
        worker.joined_s += used_s
        return FamilyResult(outcomes, used_s, inf)
    return FamilyResult(outcomes, used_s, end_s - cpu_s())


def _outcomes(family: Family, worker: _Worker) -> Iterator[CaseOutcome]:
    target = family.target
    numbers = range(family.number, family.number + GROUP_SIZE)
    if family.kind == "steps":
        yield from (_explore(target, worker.step_cases, number) for number in numbers)
    elif family.kind == "options":
        yield from _run_option_cases(target, worker.scenarios, numbers)
    elif family.kind == "splits":
        yield from (_run(target, Trial(worker.scenarios.split_case(number))) for number in numbers)
    elif family.kind == "long":
        case = worker.scenarios.long_case(family.number, target.ignore)
        yield _run(target, Trial(case, STEPS_MAX), is_long=True)
    elif family.kind == "recovery":
        yield from _run_recovery_cases(target, worker.scenarios, family.number)
    elif family.given is None:
        for case in map(worker.scenarios.case, numbers):
            yield _run(target, Trial(case, step_budget(case)))
    elif has_steps(family.given.case):
        yield _replay(target, family.given)
    else:
        try:
            yield _run(target, family.given)
        except UserError as error:  # the file asks for too much memory, for example
            yield CaseOutcome(family.given, skip_reason=str(error), is_incomplete=True)


def _run_option_cases(target: FuzzTarget, scenarios: CaseGenerator, numbers: range) -> Iterator[CaseOutcome]:
    for number in numbers:
        if number < len(scenarios.options):
            yield _run(target, Trial(scenarios.option_case(number), STEPS_MAX))


def _run_recovery_cases(target: FuzzTarget, scenarios: CaseGenerator, seed: int) -> Iterator[CaseOutcome]:
    longest = scenarios.longest_outage(seed, target.ignore)
    deadline_ns = DEADLINE_FACTOR * duration(longest["liveness"]["within"])
    outcome = _run(target, Trial(longest, STEPS_MAX), is_long=True)
    yield outcome
    if longer := with_longer_outage(longest, outcome.evidence.slowest_recovery_ns, deadline_ns):
        yield _run(target, Trial(longer, DEADLINE_FACTOR * STEPS_MAX), is_long=True)
    tolerates_any_pause = scenarios.long_case_assumptions.pause_ns is None
    if tolerates_any_pause:
        for case in list_simultaneous_resumes(longest, deadline_ns):
            yield _run(target, Trial(case, STEPS_MAX), is_long=True)
    for case in scenarios.list_smallest_cases(seed, target.ignore):
        yield _run(target, Trial(case, STEPS_MAX), is_long=True)
    for case in scenarios.list_deaf_cases(seed):
        yield _run(target, Trial(case, STEPS_MAX))


@quiet_collector()  # the simulated world becomes garbage only when the result of `explore` is dropped
def _explore(target: FuzzTarget, cases: StepCases, number: int) -> CaseOutcome:
    ran = explore(cases.setup(number), number)
    work = round(STEP_WORK * ran.execution.events)
    if ran.finding is None or ran.finding.property in target.ignore:
        return CaseOutcome(
            Trial({"steps": []}), elections=ran.elections, work=work, may_be_stuck=ran.execution.may_be_stuck
        )
    return CaseOutcome(Trial(cases.written(ran.execution), 0), ran.finding, ran.elections, work=work)


def _replay(target: FuzzTarget, trial: Trial) -> CaseOutcome:
    ignore = [name for name in (*trial.case.get("ignore", ()), *target.ignore) if name != EXCEPTION]
    trial = replace(trial, case=trial.case | {"ignore": list(dict.fromkeys(ignore))})
    replayer = Replayer(load_steps(trial.case))
    if replayer.finding is not None and replayer.finding.property not in target.ignore:
        return CaseOutcome(trial, replayer.finding)
    reason = " ".join(map(str, replayer.result().findings))
    return CaseOutcome(trial, skip_reason=reason, is_incomplete=bool(reason))


def _run(target: FuzzTarget, trial: Trial, is_long: bool = False) -> CaseOutcome:
    trial = replace(trial, ignore=target.ignore)
    attempt = None
    try:
        attempt = run_trial(trial)
        # Extending the deadline of a saved counterexample once more would pass a file that `run` fails.
        may_extend = trial.source is None or not is_shrunk(trial.case)
        finding, false_alarm, recovered = confirmed(trial, attempt, may_extend)
    except OutOfTime:
        return CaseOutcome(trial, first_finding(attempt) if attempt else None, is_cut_short=True)
    if is_long and recovered is not None:  # a pass must say how long this recovery took
        attempt = recovered
        false_alarm = ""
    elections = sum(isinstance(record, (BecameLeader, BecameServerLeader)) for record in attempt.run.records)
    if attempt.broken_assumption:
        return CaseOutcome(
            trial, skip_reason=attempt.broken_assumption, is_incomplete=True, may_be_fixed=True
        )
    if trial.source and (unchecked := _unchecked(trial, attempt)):
        return CaseOutcome(trial, finding, elections, unchecked, is_incomplete=True)
    if trial.source and (missed := _list_missed_faults(attempt)):
        reason = f"this fault found no node to apply to: {missed[0]}"
        return CaseOutcome(trial, finding, elections, reason, is_incomplete=True, may_be_fixed=True)
    if false_alarm:
        return CaseOutcome(
            trial, finding, elections, f"only its liveness check was skipped, because it {false_alarm}"
        )
    end = attempt.run.records[-1]
    if not (elections and isinstance(end, RunEnded)):
        return CaseOutcome(trial, finding, elections)
    evidence = collect_evidence(attempt.run.records)
    if is_long and finding is None:
        evidence |= Evidence(slowest_recovery_ns=measure_slowest_recovery(Facts(attempt.run)))
    return CaseOutcome(trial, finding, elections, end=end, evidence=evidence)


def _list_missed_faults(attempt: Attempt) -> list[str]:
    return [fault.name for fault in Facts(attempt.run).listed_faults if not (fault.hits or fault.random)]


def _unchecked(trial: Trial, attempt: Attempt) -> str:
    """Return which part of a user's scenario did not run, or "" if all of it did."""
    end = attempt.run.records[-1]
    if isinstance(end, RunEnded) and "progress" in end.checked:  # the run ends once each contender has led
        return ""
    ended_ns = end.at_ns
    if ended_ns + 1 >= min(get_start(attempt.run.records).duration_ns, liveness_end_ns(trial.case) or inf):
        return ""
    if attempt.error:
        return (
            f"everything after {format_duration(ended_ns)} was skipped, because the run raised "
            f"{attempt.error}"
        )
    return (
        f"everything after {format_duration(ended_ns)} was skipped, because the run reached the size limit "
        "of a test case; use `leadersim run` to run all of it"
    )


# Planning -------------------------------------------------------------------------------------------


class FuzzSearch:
    """One search. Its `stats` are valid at all times, and so also after an interruption."""

    def __init__(
        self, target: FuzzTarget, first: int, stats: FuzzStats, corpus: Corpus | None = None
    ) -> None:
        self.target = target
        self.first = first
        self.stats = stats
        self.corpus = corpus or Corpus(target.protocol, target.keep)
        self._finished: set[Path] = set()  # also the files that are beyond the assumptions
        self._to_reseed: deque[CaseOutcome] = deque()
        self._reseeded_work = self._long_work = 0
        self._long_numbers = count(first)
        self._unobserved: dict[str, str] = {}  # as in `RunEnded`, of any scenario
        self._seeds = count(first + CASES_PER_SEED // 2)  # far from those that people choose
        self.left_s = inf  # of the budget of the worker that has used most; negative in overtime

    def run(self, limits: SearchLimits, pool: Pool) -> Counterexample | None:
        """Return the first counterexample, or None at the limits."""
        stats = self.stats
        search = uuid4()
        last = sys.maxsize if limits.cases is None else limits.cases

        def limited(family: Family) -> Family:
            return replace(family, cases=last - stats.cases, limits=limits, search=search)

        def run_families(families: Iterable[Family]) -> FamilyResults:
            return pool.map(run_family, map(limited, families))

        with closing(self._run_batches(run_families)) as results:
            for result in results:
                self.left_s = min(self.left_s, result.left_s)
                stats.cpu_s += result.used_s
                for outcome in result.outcomes[: last - stats.cases]:
                    if found := self._take(outcome):
                        return found
                # However costly its test cases are, a correct protocol must be able to pass.
                is_done = limits.is_work_done(stats) and stats.cases >= CASES_MIN
                if is_done or stats.cases >= last or self.left_s <= 0:
                    break
        self.corpus.skip_rest(self._finished)
        stats.missed = [path for path in self.corpus.required() if path not in self._finished]
        stats.unchecked |= self._find_unchecked()
        stats.is_finished = True
        return None

    def _find_unchecked(self) -> dict[str, str]:
        checked = self.stats.checked
        lacks = {name: lack for name, lack in self._unobserved.items() if name not in checked}
        has_terms = observe(self.target.spec).has_terms
        if not has_terms and "exclusive_leadership" not in checked:
            # Each leadership gets a number of its own, so no invariant could see two leaders.
            lacks["election_safety"] = (
                "a term in `host.lead`, or `exclusive_leadership=True` in its spec; "
                "to test only liveness, ignore election_safety"
            )
            checked -= {"election_safety", "monotone_term"}
        return lacks

    def _run_batches(self, run: Callable[[Iterable[Family]], FamilyResults]) -> FamilyResults:
        """Yield the results of the files, and then those of batches without end.

        A batch begins with long and reseeded cases. Their number depends on the work done so far, so they
        cannot start until the previous batch has ended. The ordinary families depend on no result, so the
        workers run them ahead, across the ends of batches.
        """
        saved = self.corpus.counterexamples()
        files = []
        for trial in self.corpus.own():
            files.append(Family(self.target, self.first, trial, is_saved=trial.source in saved))
        yield from run(files)

        planned = 0
        with closing(run(self._families())) as ordinary:
            for index in count():
                size = max(BATCH, planned // 8)
                planned += size
                dependent = [*self._plan_long_cases(index), *islice(self._reseeded(), size)]
                with closing(run(dependent)) as results:
                    for family, result in zip(dependent, results, strict=True):
                        if family.kind == "long":
                            self._long_work += sum(outcome.work for outcome in result.outcomes)
                        yield result
                yield from islice(ordinary, size)

    def _plan_long_cases(self, batch: int) -> list[Family]:
        """Return the recovery cases if they are due, and as many long cases as their share of work allows."""
        if self.target.spec.is_hosted:  # their length needs a probe's rate of events
            return []
        affordable = max(0, int(LONG * self.stats.work - self._long_work)) // LONG_EVENTS
        families = [Family(self.target, self.first, kind="recovery")] if batch == RECOVERY_BATCH else []
        for number in islice(self._long_numbers, affordable):
            families.append(Family(self.target, number, kind="long"))
        return families

    def _reseeded(self) -> Iterator[Family]:
        """Yield the user's scenarios in turn with new seeds, until they have had their share of the work."""
        while self._to_reseed and self._reseeded_work < RESEEDED * self.stats.work:
            ran = self._to_reseed[0]
            self._to_reseed.rotate(-1)
            self._reseeded_work += ran.work
            case = ran.trial.case | {"seed": next(self._seeds)}
            yield Family(self.target, self.first, Trial(case, ran.trial.steps))

    def _families(self) -> Iterator[Family]:
        """Yield families without end."""
        target = self.target
        spec = target.spec
        rng = Seed(self.first).stream("families")
        shipped = self.corpus.shipped(rng.copy())
        # Each kind of test case is numbered separately.
        scenario_numbers = count(self.first, GROUP_SIZE)
        step_numbers = count(self.first, GROUP_SIZE)
        split_numbers = count(self.first, GROUP_SIZE)
        step_families = STEP_FAMILIES if takes_steps(spec) else 0
        for index in count():
            if index >= BATCH and rng.chance(SHIPPED) and (scenario := next(shipped, None)):
                yield Family(target, self.first, scenario)
            else:
                yield Family(target, next(scenario_numbers))
                if index == 0:  # a bug that every option shows is easier to understand in an opening case
                    yield from self._plan_option_cases()
                for number in islice(step_numbers, step_families):
                    yield Family(target, number, kind="steps")
                if index % SPLIT_PERIOD == 1 and not spec.is_hosted:  # splits need a probe's failover time
                    yield Family(target, next(split_numbers), kind="splits")

    def _plan_option_cases(self) -> list[Family]:
        options = ParameterSampler(self.target.spec, self.target.keep).list_options()
        return [Family(self.target, number, kind="options") for number in range(0, len(options), GROUP_SIZE)]

    def _take(self, outcome: CaseOutcome) -> Counterexample | None:
        """Count a test case, and return it if it is a counterexample."""
        stats = self.stats
        trial = outcome.trial
        number = self.first + stats.cases
        if outcome.is_cut_short:
            reason = "The time ran out before it ended, so it is not counted."
            if outcome.finding is not None:
                stats.unconfirmed = True
                reason = (
                    f"It failed ({outcome.finding.evidence}), but the time ran out before the search could "
                    "tell whether it only needs a longer deadline."
                )
            self.corpus.skip(trial.source or f"test case {number}", reason)
            return None
        if trial.source:
            self._take_file(trial.source, outcome)
        else:
            stats.cases += 1
            stats.work += outcome.work
            stats.elections += outcome.elections
        if outcome.end is not None and not self.corpus.is_cached(trial.source):
            stats.checked.update(outcome.end.checked)
            stats.evidence |= outcome.evidence
            self._unobserved.update(outcome.end.unobserved)
        if outcome.may_be_stuck:
            stats.unchecked["convergence"] = (
                "shorter timers, because one cluster had no leader for the whole of its test case"
            )
        if outcome.finding is None:
            return None
        return Counterexample(**vars(trial), number=number, finding=outcome.finding)

    def _take_file(self, path: Path, outcome: CaseOutcome) -> None:
        """Note how much of a file was judged."""
        is_steps = has_steps(outcome.trial.case)
        # A fix may narrow the assumptions, or remove the event that triggers a fault.
        is_counterexample = path in self.corpus.counterexamples() or is_shrunk(outcome.trial.case)
        is_fixed = outcome.may_be_fixed and is_counterexample
        if is_fixed or not outcome.is_incomplete:
            self._finished.add(path)
        if outcome.skip_reason and outcome.finding is None:
            self.corpus.skip(path, outcome.skip_reason)
        if path in self.corpus.scenarios and not (is_steps or outcome.skip_reason):
            self._to_reseed.append(outcome)
