"""The fuzzer: searches for a scenario in which a protocol violates one of its guarantees.

`fuzz` is the entry point. A test case is an ordinary scenario mapping, and passes through these stages:

1. Generation. `generate` builds a case from `random_parameters`, `random_faults` and `targeted_faults`,
   scaled by the measurements of `probe`. Or `corpus` reads it from a file.
2. Judging. `oracle` runs the case and decides whether it is a counterexample, while `branches` records which
   branches of the protocol it takes. `search` does this on several cores, and feeds the corpus.
3. Shrinking. `shrink` reduces the first counterexample; `minimize`, below, supplies its predicate.

`leadersim._diagnosis` explains why a counterexample fails. tests/mutants/corpus.md measures which bugs the
fuzzer finds.
"""

from __future__ import annotations

import textwrap
from collections.abc import Sequence
from dataclasses import dataclass, field, fields, replace
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.linearizability.of_run import METRIC, PROPERTY
from analysis.summary.findings import Finding
from analysis.summary.summary import Summary
from leadersim._arguments import checked
from leadersim._conclusions import Conclusions, preformatted
from leadersim._fuzzing import shrink
from leadersim._fuzzing.branches import Branch, branches_of
from leadersim._fuzzing.corpus import Seeds
from leadersim._fuzzing.generate import CaseGenerator, case_name
from leadersim._fuzzing.oracle import (
    DEADLINE_FACTOR,
    EXCEPTION,
    Trial,
    check_case,
    check_replay,
    judge,
    may_need_more_time,
    step_budget,
    with_extended_deadline,
)
from leadersim._fuzzing.search import (
    Counterexample,
    FuzzStats,
    FuzzTarget,
    Search,
    SearchLimits,
    first_case,
)
from leadersim._runner.replay_command import quoted
from leadersim._runner.single import run
from leadersim._sweeps.pools import pool_for
from protocols import registry
from sim.engine.run_limits import work_s
from sim.errors import UserError
from sim.files import check_writable, write_text
from sim.invariants import PROPERTIES
from sim.scenario.expectations import SAFETY, SAFETY_CONDITIONS
from sim.schema.base import nearest
from sim.schema.yaml_document import to_yaml as to_yaml
from sim.trace.expectation import VIOLATION_PREFIX

if TYPE_CHECKING:
    import pandas as pd

SHRINK_S = 16.0
"""The shrinking budget, in seconds of `work_s`. With many clients the real CPU time is higher."""
LARGE, MORE_CASES = 30, 100
"""If a shrunk scenario still has more than `LARGE` values, up to `MORE_CASES` more cases are tried."""
LINES = 8
"""How many missed branches, and how many skipped files, are printed."""


@dataclass(repr=False)
class FuzzResult:
    """The result of `fuzz`. It is true if a counterexample was found. `print` shows it as the command does.

    Attributes:
        target: What was searched: the `protocol`, and the names in `keep` and `ignore`.
        first: The number of the first test case.
        stats: What the search covered: the numbers of test `cases` and `elections`, and the CPU seconds
            `cpu_s`, excluding shrinking.
        corpus: The folder in which test cases are kept between searches, or None.
        scenarios: The scenario files and folders from which the search started, besides those in that folder.
        skipped: One line for each of these files, or part of one, that could not be used, with the reason.
        counterexample: The first failing test case, or None. It has a `number`, the scenario `case` before
            shrinking, and a `finding` with the violated `property`, the `evidence` and the time `at_ns`.
        scenario: The shrunk counterexample as a scenario mapping, which `leadersim.run` accepts. It is empty
            if there is no counterexample.
        file: Where `write` has saved it, or None.

    Example:
        >>> import leadersim
        >>> result = leadersim.fuzz("bully", cases=2)
        >>> bool(result), result.stats.cases, result.scenario
        (False, 2, {})
    """

    target: FuzzTarget
    first: int
    corpus: Path | None = None
    scenarios: tuple[Path, ...] = ()
    stats: FuzzStats = field(default_factory=FuzzStats)
    skipped: list[str] = field(default_factory=list)
    counterexample: Counterexample | None = None
    scenario: dict[str, Any] = field(default_factory=dict)
    file: Path | None = None

    @property
    def protocol(self) -> str:
        """The protocol that was fuzzed."""
        return self.target.protocol

    @cached_property
    def summary(self) -> Summary | Conclusions:
        """The summary of the counterexample's run, or else a statement of what was searched.

        Either has a `headline`, `lines` and `findings`.
        """
        if self.counterexample is None:
            ignored = f" Ignored: {', '.join(self.target.ignore)}." * bool(self.target.ignore)
            ignored += " An exception still ends its test case." * (EXCEPTION in self.target.ignore)
            scope = f"Only the guarantees of {self.protocol} were checked, within its fault model.{ignored}"
            notes = [scope, *self._coverage_lines(), *self._skipped_lines()]
            text = f"No counterexample in {self.stats}." if self.stats.cases else "No test case was finished."
            return Conclusions([Finding("margin", text)], notes)
        if self.counterexample.finding.property == EXCEPTION:  # the run does not finish
            text, topic = f"An exception ended the simulation: {self._evidence}", "exceptions"
        elif self._later_exception:
            text, topic = f"{self.scenario['description']}. {self._later_exception}", "violated invariants"
        else:
            return run(self.scenario).summary
        return Conclusions([Finding("violation", text, self.scenario["seed"], True, (topic,))], [])

    @cached_property
    def _later_exception(self) -> str:
        """A warning if `leadersim run`, which does not stop at the violation, ends with a traceback."""
        if self.counterexample is None or self.counterexample.finding.property == EXCEPTION:
            return ""
        steps = DEADLINE_FACTOR * self.counterexample.steps
        later = check_case(self.scenario, steps, ignore=tuple(PROPERTIES))
        return f"After the violation, the run ends with {later.evidence}." if later else ""

    @property
    def coverage(self) -> pd.DataFrame:
        """A DataFrame with one row for each branch in the code of the protocol. The columns are:

        - `file` (string) and `line` (integer): where the branch is.
        - `function` (string): its function, with the name of the class.
        - `condition` (string): what must happen for it to be taken, such as "`term < self.term` is true".
        - `cases` (integer): the number of test cases that took it.

        Classes and top-level functions that never ran are left out. For a hosted program there are no rows.
        """  # noqa: D415
        import pandas as pd

        branches, taken = branches_of(self.protocol), self.stats.branches
        rows = [_described(branches.all[index]) | {"cases": taken[index]} for index in branches.in_use(taken)]
        return pd.DataFrame(rows, columns=["file", "line", "function", "condition", "cases"])

    def _coverage_lines(self) -> list[str]:
        branches, taken = branches_of(self.protocol), self.stats.branches
        if not taken:
            return (
                []
                if branches.all
                else ["Its source code cannot be measured, so there is no report of coverage."]
            )
        missed = branches.missed(taken)
        total = (
            f"The test cases took {len(taken):,} of the {len(branches.in_use(taken)):,} branches in its code."
        )
        more = [f"  and {len(missed) - LINES:,} more, which --json lists"] * (len(missed) > LINES)
        return [
            total + " It never happened that:" * bool(missed),
            *(f"  {each}" for each in missed[:LINES]),
            *more,
        ]

    def _skipped_lines(self) -> list[str]:
        more = [f"Skipped {len(self.skipped) - LINES:,} more files."] * (len(self.skipped) > LINES)
        return [*(f"Skipped {line}" for line in self.skipped[:LINES]), *more]

    @property
    def command(self) -> str:
        """The command that continues the search, or that finds and shrinks the counterexample again."""
        arguments = ["leadersim", "fuzz", self.protocol, *map(str, self.scenarios)]
        for option, names in (("--keep", self.target.keep), ("--ignore", self.target.ignore)):
            arguments += [option, ",".join(names)] if names else []
        arguments += ["--corpus", str(self.corpus)] if self.corpus else []
        return quoted([*arguments, "--from", str(self.first + (0 if self else self.stats.cases))])

    @property
    def _evidence(self) -> str:
        return str(self.scenario["description"].partition(": ")[2])

    def as_dict(self) -> dict[str, Any]:
        """Return the result as `--json` prints it.

        Returns:
            A dict with the `counterexample` or None, the counts of the search, the branches that were
            `never_taken`, the files that were `skipped`, and the command to `continue`.
        """
        stats, found, branches = self.stats, self.counterexample, branches_of(self.protocol)
        reported = found and {
            "property": found.finding.property,
            "evidence": found.finding.evidence,
            "case": found.number,
            "file": self.file and str(self.file),
            "scenario": self.scenario,
        }
        return {
            "protocol": self.protocol,
            "counterexample": reported,
            "cases": stats.cases,
            "elections": stats.elections,
            "branches": len(branches.in_use(stats.branches)),
            "branches_taken": len(stats.branches),
            "never_taken": [_described(branch) for branch in branches.missed(stats.branches)],
            "skipped": self.skipped,
            "cpu_s": round(stats.cpu_s, 1),
            "continue": self.command,
        }

    def __str__(self) -> str:
        if self.counterexample is None:
            return f"{self.summary}\nContinue: {self.command}"
        violated, file = self.counterexample.finding.property, self.file
        trust = " --trust" if ":" in self.protocol else ""  # a scenario runs no code by itself
        headline = "An exception" if violated == EXCEPTION else f"{violated} is violated"
        # Without a file the screen is the only copy, so it shows every key.
        hidden = ("schema", "name", "description", "expect") if file else ()
        shown = {key: value for key, value in self.scenario.items() if key not in hidden}
        name = quoted([str(file)]) if file else "FILE"
        is_hosted = registry.get(self.protocol).runner is not None
        details = [f.detail.rstrip() for f in self.summary.findings if f.detail] if is_hosted else []
        origin = self.counterexample.source or f"test case {self.counterexample.number}"
        return (
            f"{headline} in {origin}:\n"
            f"{textwrap.fill(self._evidence, 78, initial_indent='  ', subsequent_indent='  ')}\n\n"
            + "".join(f"{detail}\n\n" for detail in details)
            + f"{textwrap.indent(to_yaml(shown), '  ')}\n"
            f"Found after {self.stats}.\n"
            + "".join(f"{line}\n" for line in (self._later_exception, *self._skipped_lines()) if line)
            + ("" if file else "Copy the scenario above into a FILE.\n")
            + f"Repeat: leadersim run {name}{trust}\nWhy:    leadersim explain {name}{trust}"
        )

    def _repr_html_(self) -> str:
        return preformatted(str(self))

    def __bool__(self) -> bool:
        """Return whether a counterexample was found."""
        return self.counterexample is not None

    def __repr__(self) -> str:
        """Return the violation and its scenario, so that a failed assertion in pytest shows them."""
        if self.counterexample is None:
            return f"<no counterexample in {self.stats.cases} test cases of {self.protocol}>"
        finding = self.counterexample.finding
        return f"<{finding.property}: {finding.evidence}\n\n{to_yaml(self.scenario)}>"

    def write(self, path: Path | str) -> None:
        """Write the shrunk counterexample as a scenario file, on which `leadersim run` fails.

        Args:
            path: The YAML file to create or overwrite.

        Raises:
            UserError: There is no counterexample, or the file cannot be written.
        """
        if not self:
            raise UserError(f"{path} was not written: there is no counterexample")
        write_text(Path(path), to_yaml(self.scenario))
        self.file = Path(path)


def _described(branch: Branch) -> dict[str, Any]:
    return {name: getattr(branch, name) for name in ("file", "line", "function", "condition")}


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
    return sum(not isinstance(value, dict | list) for _, value in shrink.walk(case | {"expect": []}))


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
        raise UserError(str(error)) from None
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
    allowed += ["same_term"] * ("election_safety" in ignore)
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
