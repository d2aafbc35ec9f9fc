"""The result of `fuzz`, and how it is printed."""

from __future__ import annotations

import textwrap
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.summary.findings import Finding
from analysis.summary.summary import Summary
from leadersim._cases.oracle import DEADLINE_FACTOR, check_case
from leadersim._conclusions import Conclusions, preformatted
from leadersim._fuzzing.branches import Branch, branches_of
from leadersim._fuzzing.search import (
    Counterexample,
    FuzzStats,
    FuzzTarget,
)
from leadersim._replay_command import quoted
from leadersim._runner.single import run
from protocols import registry
from sim.errors import UserError
from sim.files import write_text
from sim.invariants import PROPERTIES
from sim.run import EXCEPTION
from sim.schema.yaml_document import to_yaml

if TYPE_CHECKING:
    import pandas as pd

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
            scope = f"Only the guarantees of {self.protocol} were checked, within its fault model."
            if self.target.ignore:
                scope += f" Ignored: {', '.join(self.target.ignore)}."
            if EXCEPTION in self.target.ignore:
                scope += " An exception still ends its test case."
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
        if not taken and not branches.all:
            return ["Its source code cannot be measured, so there is no report of coverage."]
        if not taken:
            return []
        missed, in_use = branches.missed(taken), branches.in_use(taken)
        total = f"The test cases took {len(taken):,} of the {len(in_use):,} branches in its code."
        if not missed:
            return [total]
        lines = [f"{total} It never happened that:", *(f"  {each}" for each in missed[:LINES])]
        if len(missed) > LINES:
            lines.append(f"  and {len(missed) - LINES:,} more, which --json lists")
        return lines

    def _skipped_lines(self) -> list[str]:
        lines = [f"Skipped {line}" for line in self.skipped[:LINES]]
        if len(self.skipped) > LINES:
            lines.append(f"Skipped {len(self.skipped) - LINES:,} more files.")
        return lines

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
        is_hosted = registry.get(self.protocol).is_hosted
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
