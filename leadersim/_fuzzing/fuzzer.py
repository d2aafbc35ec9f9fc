"""The function `fuzz`: it starts a search, and shrinks and annotates the counterexample."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import fields, replace
from pathlib import Path
from typing import Any

from analysis.linearizability import METRIC, PROPERTY
from leadersim._arguments import checked
from leadersim._cases import shrink
from leadersim._cases.editing import walk
from leadersim._cases.oracle import (
    DEADLINE_FACTOR,
    Trial,
    check_case,
    check_replay,
    judge,
    may_need_more_time,
    step_budget,
    with_extended_deadline,
)
from leadersim._fuzzing.corpus import Seeds
from leadersim._fuzzing.generate import CaseGenerator, case_name
from leadersim._fuzzing.result import FuzzResult
from leadersim._fuzzing.search import (
    Counterexample,
    FuzzTarget,
    Search,
    SearchLimits,
    first_case,
)
from leadersim._sweeps.pools import pool_for
from protocols import registry
from sim.engine.run_limits import work_s
from sim.errors import UserError
from sim.file_kinds import instead_of_protocol
from sim.files import check_writable
from sim.invariants import PROPERTIES
from sim.run import EXCEPTION
from sim.scenario.expectations import SAFETY, SAFETY_CONDITIONS
from sim.schema.base import nearest
from sim.trace.expectation import VIOLATION_PREFIX

SHRINK_S = 16.0
"""The shrinking budget, in seconds of `work_s`. With many clients the real CPU time is higher."""
LARGE, MORE_CASES = 30, 100
"""If a shrunk scenario still has more than `LARGE` values, up to `MORE_CASES` more cases are tried."""


@checked
def fuzz(
    protocol: str,
    *,
    corpus: Path | str | None = None,
    start_with: Path | str | Sequence[Path | str] = (),
    cases: int | None = None,
    seconds: float | None = None,
    seed: int = 0,
    first: int | None = None,
    keep: Sequence[str] = (),
    ignore: Sequence[str] = (),
    out: Path | str | None = None,
    jobs: int = 1,
    scheduler: str | None = None,
) -> FuzzResult:
    """Search for a scenario in which a protocol violates a guarantee, and shrink it.

    Each test case has random settings, hardware, clients and faults, all within the protocol's fault model.
    The shipped scenarios of the protocol are run too. The search stops at the first counterexample or at the
    first limit reached. The same seed and the same files give the same sequence of test cases for any number
    of jobs.

    Args:
        protocol: The name of a registered protocol, or "module:SPEC" for your own.
        corpus: A folder in which counterexamples and useful test cases are kept. The next search runs them
            first. Files in it are not trusted, and one that cannot be used is listed in `FuzzResult.skipped`.
        start_with: Scenario files or folders of your own, which are run before any generated test case.
        cases: The maximum number of test cases.
        seconds: The maximum CPU time of the search, in seconds per job. Shrinking takes additional time. If
            neither limit is given, this one is 60.
        seed: Selects the sequence of test cases.
        first: The number of the first test case, like `--from`. It selects the sequence in place of `seed`.
        keep: Names of protocol settings to leave at their defaults.
        ignore: Names of properties whose violations are not reported, or "exception" for exceptions in the
            protocol. `leadersim show properties` lists the properties. A test case continues after an ignored
            violation, but not after an exception.
        out: The file to which a counterexample is written. By default none is.
        jobs: The number of processes that run test cases.
        scheduler: The address or scheduler file of a Dask cluster to use instead of local processes.

    Returns:
        A `FuzzResult`, which is true if a counterexample was found.

    Raises:
        UserError: The protocol, a setting in `keep` or a property in `ignore` does not exist, a file
            that `start_with` names is missing or cannot be used, the corpus cannot be written, the
            scheduler cannot be reached, or a counterexample cannot be replayed because the protocol is not
            deterministic. Unusable files inside a folder are only listed in `skipped`.
        SweepLost: The scheduler disappeared, or workers keep dying.

    Example:
        >>> import leadersim
        >>> leadersim.fuzz("bully", cases=3)
        <no counterexample in 3 test cases of bully>
    """
    target, folder = fuzz_target(protocol, keep, ignore), None if corpus is None else Path(corpus)
    paths = tuple(map(Path, [start_with] if isinstance(start_with, str | Path) else start_with))
    result = FuzzResult(target, first_case(seed) if first is None else first, folder, paths)
    limits = SearchLimits(60.0 if cases is None and seconds is None else seconds, cases)
    search_into(result, limits, jobs, scheduler)
    if result and out is not None:
        result.write(out)
    return result


def search_into(result: FuzzResult, limits: SearchLimits, jobs: int | None, scheduler: str | None) -> None:
    """Search and shrink. `result` is valid throughout, and therefore also after an interruption."""
    target = result.target
    seeds = Seeds(target.protocol, target.keep, result.corpus, skipped=result.skipped)
    seeds.add(result.scenarios)
    search = Search(target, result.first, result.stats, seeds)
    if result.corpus:
        check_writable(result.corpus / "case.yaml")
    try:
        with pool_for(scheduler, jobs, uses=result.protocol) as pool:
            found = search.run(limits, pool)
        if found:
            found = replace(found, case=found.case | {"name": case_name(registry.get(target.protocol))})
            violated, evidence = found.finding.property, found.finding.evidence
            as_found = annotate(found.case, violated, evidence, found.ignore)
            result.scenario = as_found | {"description": f"{violated} is violated (not shrunk): {evidence}"}
            result.counterexample = found
            try:
                check_replay(Trial(found.case, found.steps, ignore=found.ignore), found.finding)
            except UserError:
                result.counterexample, result.scenario = None, {}
                raise
            # Shrinking an earlier result again would extend its recovery deadline each time.
            is_shrunk = found.case.get("description", "").startswith(f"{violated} is violated: ")
            result.scenario = as_found if is_shrunk else minimize(found)
            if found.source is None and _size(result.scenario) > LARGE and (other := _another(target, found)):
                result.scenario = min(result.scenario, minimize(other), key=_size)
    finally:
        is_new = result.counterexample and result.counterexample.source not in seeds.counterexamples()
        try:
            seeds.save(result.scenario if is_new else None, search.corpus.cases(), search.replayed)
        except UserError as error:  # the result matters more
            result.skipped.append(f"saving the corpus: {error}")


def _size(case: dict[str, Any]) -> int:
    """Return the number of values in a scenario, apart from its expectations."""
    return sum(not isinstance(value, dict | list) for _, value in walk(case | {"expect": []}))


def _another(target: FuzzTarget, found: Counterexample) -> Counterexample | None:
    """Return the next generated test case that violates the same property, if one follows soon.

    A failure that needs a coincidence hardly shrinks, but the same bug often has a simpler trigger.
    """
    generator, end_s = CaseGenerator(target.protocol, target.keep), work_s() + SHRINK_S
    for number in range(found.case["seed"] + 1, found.case["seed"] + 1 + MORE_CASES):
        case = generator.case(number)
        finding = judge(case, ignore=found.ignore)
        if finding is not None and finding.property == found.finding.property:
            return replace(found, case=case, finding=finding, steps=step_budget(case))
        if work_s() > end_s:
            break
    return None


def fuzz_target(protocol: str, keep: Sequence[str], ignore: Sequence[str]) -> FuzzTarget:
    """Return the target for these arguments of `fuzz`. Raise `UserError` if a name is unknown."""
    try:
        spec = registry.get(protocol)
    except KeyError as error:
        wrong = instead_of_protocol(protocol)
        raise UserError(f"{protocol}: {wrong}" if wrong else str(error)) from None
    known = [parameter.name for parameter in fields(spec.parameters)]
    for name in keep:
        if name not in known:
            raise UserError(f"{protocol} has no setting {name!r}; it has {', '.join(known)}")
    for name in ignore:
        if name not in (*PROPERTIES, EXCEPTION):
            raise UserError(f"there is no property {name!r}{nearest(name, (*PROPERTIES, EXCEPTION))}")
    return FuzzTarget(protocol, tuple(keep), tuple(ignore))


def minimize(counterexample: Counterexample, budget_s: float = SHRINK_S) -> dict[str, Any]:
    """Shrink a counterexample to a scenario that violates the same property and describes the violation."""
    violated, ignore = counterexample.finding.property, counterexample.ignore

    def fails(case: dict[str, Any], confirm: bool = True) -> int | None:
        finding = judge(case, confirm, counterexample.steps, ignore)
        return finding.at_ns if finding is not None and finding.property == violated else None

    minimal, end_s = counterexample.case, work_s() + budget_s
    if may_need_more_time(
        minimal, violated
    ):  # Confirming a liveness violation or a busy loop is slow. Shrink with a cheap check; confirm once.
        guess = shrink.shrink_faults_and_nodes(minimal, lambda case: fails(case, confirm=False), budget_s / 2)
        minimal = minimal if fails(guess) is None else guess
    if counterexample.finding.is_loop():
        guess = shrink.shrink(minimal, lambda case: _loops_at(case, counterexample), budget_s)
        minimal = minimal if fails(guess) is None else guess
    else:
        minimal = shrink.shrink(minimal, fails, end_s - work_s())
    if may_need_more_time(minimal, violated):
        minimal = with_extended_deadline(minimal)
    finding = check_case(minimal, DEADLINE_FACTOR * counterexample.steps, ignore=ignore)
    return annotate(minimal, violated, (finding or counterexample.finding).evidence, ignore)


def annotate(
    case: dict[str, Any], violated: str, evidence: str, ignore: Sequence[str] = ()
) -> dict[str, Any]:
    """Return a failing case as a scenario that `leadersim run` fails until the violation is fixed.

    It is judged like a test case, so neither split brain, an end without a leader nor an ignored violation
    fails it.
    """
    allowed = [VIOLATION_PREFIX + name for name in ignore if name not in (EXCEPTION, PROPERTY)]
    if "election_safety" in ignore:
        allowed.append("same_term")
    expect: str | dict[str, Any] = SAFETY
    metric = METRIC if violated == PROPERTY else VIOLATION_PREFIX + violated
    if violated == PROPERTY or metric in SAFETY_CONDITIONS:  # `safety` would not check it
        expect = {**SAFETY_CONDITIONS, **dict.fromkeys(allowed, ">= 0"), metric: 0}
    elif allowed:
        expect = {**SAFETY_CONDITIONS, **dict.fromkeys(allowed, ">= 0")}
    return {**case, "description": f"{violated} is violated: {evidence}", "expect": expect}


def _loops_at(case: dict[str, Any], counterexample: Counterexample) -> int | None:
    finding = check_case(case, counterexample.steps, loops=True, ignore=counterexample.ignore)
    return finding.at_ns if finding is not None and finding.is_loop() else None
