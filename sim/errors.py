"""The errors of the simulator.

    LeadersimError
    +-- UserError          the input is at fault: one clear line, exit code 2, no traceback
    |   +-- ScenarioError  a scenario file, with one `Problem` per mistake
    |   +-- TraceError     a trace file that cannot be read
    +-- BusyLoop           a protocol never lets time go on: the run fails, exit code 1
    +-- SimulatorError     this cannot happen: our own bug, exit code 70

A protocol that violates a property is not an error but a `Violation` in the verdict.
"""

from __future__ import annotations

from dataclasses import dataclass

OUT_OF_MEMORY = "out of memory; take a shorter duration, fewer nodes, or let things happen less often"
"""What the user is told about a MemoryError."""


class LeadersimError(Exception):
    """Base of all errors raised on purpose."""


class UserError(LeadersimError):
    """The input is at fault; the message says where, what was found and what was expected."""


class TraceError(UserError):
    """A trace file is truncated, damaged, or newer than this reader."""


class BusyLoop(LeadersimError):
    """A protocol acts again and again without waiting."""


class SimulatorError(LeadersimError):
    """A rule of the simulator itself was broken; please report it."""


@dataclass(frozen=True, slots=True, order=True)
class Problem:
    """One mistake; line and column count from 1."""

    file: str  # or the argument of the command line that is wrong, such as `--set seed=x`
    line: int
    column: int
    path: str  # "faults.2.crash"; "" for the file as a whole
    message: str

    def __str__(self) -> str:
        where = self.file if self.file.startswith("--") else f"{self.file}:{self.line}:{self.column}"
        return f"{where}: {self.path}: {self.message}" if self.path else f"{where}: {self.message}"


class ScenarioError(UserError):
    """A scenario cannot be used; `problems` has every mistake found, in file order."""

    def __init__(self, problems: list[Problem]) -> None:
        super().__init__("\n".join(map(str, sorted(problems))))
        self.problems = sorted(problems)

    def __reduce__(self) -> tuple[type, tuple[list[Problem]]]:
        """Cross processes whole."""
        return type(self), (self.problems,)


def one_line(error: BaseException) -> str:
    """Return the message of an error on one line, or its type if it has none."""
    return " ".join(str(error).split()) or type(error).__name__


def install_command(extra: str) -> str:
    """Return how to install an optional part. leadersim is not on PyPI, so its name alone would not do."""
    return f'pip install "PATH_OF_THE_CHECKOUT[{extra}]"'
