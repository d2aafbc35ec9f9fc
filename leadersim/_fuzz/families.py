"""The worker's half of a search: runs one family of test cases."""

import sys
from collections.abc import Generator, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import lru_cache
from itertools import islice
from math import inf
from typing import Literal, NamedTuple
from uuid import UUID  # noqa: TID251  tells apart equal searches on the same workers

from analysis.formatting import format_duration
from analysis.measures.facts import Facts
from leadersim._cases.oracle import (
    DEADLINE_FACTOR,
    STEPS_MAX,
    CaseFinding,
    LimitedCase,
    confirmed,
    first_finding,
    liveness_end_ns,
    run_trial,
    step_budget,
)
from leadersim._fuzz.budget import CASE_WORK, STEP_WORK, SearchLimits
from leadersim._fuzz.evidence import Evidence, collect_evidence, measure_slowest_recovery
from leadersim._fuzz.scenarios.generate import GROUP_SIZE, CaseGenerator, is_shrunk
from leadersim._fuzz.scenarios.long_faults import list_simultaneous_resumes, with_longer_outage
from leadersim._fuzz.steps.cases import StepCases, explore
from leadersim._steps.replay import Replayer, load_steps
from protocols import registry
from protocols.api import ProtocolSpec
from sim.attempt import EXCEPTION, Attempt
from sim.errors import UserError
from sim.kernel.garbage_collection import quiet_collector
from sim.kernel.run_limits import OutOfTime, cpu_s, events, time_limit
from sim.steps.file import has_steps
from sim.syntax.quantities import duration
from sim.trace.records import BecameLeader, BecameServerLeader, RunEnded, get_start


@dataclass(frozen=True, kw_only=True)
class Counterexample(LimitedCase):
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
    given: LimitedCase | None = None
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

    trial: LimitedCase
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


FamilyResults = Generator[FamilyResult]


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
        yield from (_run(target, LimitedCase(worker.scenarios.split_case(number))) for number in numbers)
    elif family.kind == "long":
        case = worker.scenarios.long_case(family.number, target.ignore)
        yield _run(target, LimitedCase(case, STEPS_MAX), is_long=True)
    elif family.kind == "recovery":
        yield from _run_recovery_cases(target, worker.scenarios, family.number)
    elif family.given is None:
        for case in map(worker.scenarios.case, numbers):
            yield _run(target, LimitedCase(case, step_budget(case)))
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
            yield _run(target, LimitedCase(scenarios.option_case(number), STEPS_MAX))


def _run_recovery_cases(target: FuzzTarget, scenarios: CaseGenerator, seed: int) -> Iterator[CaseOutcome]:
    longest = scenarios.longest_outage(seed, target.ignore)
    deadline_ns = DEADLINE_FACTOR * duration(longest["liveness"]["within"])
    outcome = _run(target, LimitedCase(longest, STEPS_MAX), is_long=True)
    yield outcome
    if longer := with_longer_outage(longest, outcome.evidence.slowest_recovery_ns, deadline_ns):
        yield _run(target, LimitedCase(longer, DEADLINE_FACTOR * STEPS_MAX), is_long=True)
    tolerates_any_pause = scenarios.long_case_assumptions.pause_ns is None
    if tolerates_any_pause:
        for case in list_simultaneous_resumes(longest, deadline_ns):
            yield _run(target, LimitedCase(case, STEPS_MAX), is_long=True)
    for case in scenarios.list_smallest_cases(seed, target.ignore):
        yield _run(target, LimitedCase(case, STEPS_MAX), is_long=True)
    for case in scenarios.list_deaf_cases(seed):
        yield _run(target, LimitedCase(case, STEPS_MAX))


@quiet_collector()  # the simulated world becomes garbage only when the result of `explore` is dropped
def _explore(target: FuzzTarget, cases: StepCases, number: int) -> CaseOutcome:
    ran = explore(cases.setup(number), number)
    work = round(STEP_WORK * ran.execution.events)
    if ran.finding is None or ran.finding.property in target.ignore:
        return CaseOutcome(
            LimitedCase({"steps": []}),
            elections=ran.elections,
            work=work,
            may_be_stuck=ran.execution.may_be_stuck,
        )
    return CaseOutcome(LimitedCase(cases.written(ran.execution), 0), ran.finding, ran.elections, work=work)


def _replay(target: FuzzTarget, trial: LimitedCase) -> CaseOutcome:
    ignore = [name for name in (*trial.case.get("ignore", ()), *target.ignore) if name != EXCEPTION]
    trial = replace(trial, case=trial.case | {"ignore": list(dict.fromkeys(ignore))})
    replayer = Replayer(load_steps(trial.case))
    if replayer.finding is not None and replayer.finding.property not in target.ignore:
        return CaseOutcome(trial, replayer.finding)
    reason = " ".join(map(str, replayer.result().findings))
    return CaseOutcome(trial, skip_reason=reason, is_incomplete=bool(reason))


def _run(target: FuzzTarget, trial: LimitedCase, is_long: bool = False) -> CaseOutcome:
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


def _unchecked(trial: LimitedCase, attempt: Attempt) -> str:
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
