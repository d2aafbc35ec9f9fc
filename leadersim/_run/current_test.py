"""What the pytest plugin, `fuzz` and sweeps know of the running test. They may not import each other."""

from collections.abc import Iterable
from contextvars import ContextVar
from dataclasses import dataclass, field
from pathlib import Path


@dataclass(frozen=True)
class RunningTest:
    """One call of a test.

    Attributes:
        nodeid: pytest's name for it, with its parameters.
        rootdir: pytest's rootdir, which stays the same if the test changes the working directory.
        pythonpath: The folders in the setting of that name.
        searches: The results of `fuzz` that did not pass.
        unread: Those of them that the test has not looked at.
        evidence: A line for each search that has passed, and that no report has yet.
        warnings: What pytest's summary must say even if the test passes, and no report has yet.
        excuses: Likewise, the notes on excused violations, by the scenario and protocol that had them.
    """

    nodeid: str
    rootdir: Path
    pythonpath: list[Path]
    searches: list[object] = field(default_factory=list)
    unread: set[object] = field(default_factory=set)
    evidence: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    excuses: dict[str, str] = field(default_factory=dict)


current_test: ContextVar[RunningTest | None] = ContextVar("current_test", default=None)


def warn_in_test(warnings: Iterable[object]) -> None:
    """Add warnings to pytest's summary, if a test is running."""
    if test := current_test.get():
        test.warnings.extend(map(str, warnings))
