"""Read saved results, and write reports. Both may repeat a run of a sweep, which the analysis cannot."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis import sweep
from analysis.result import Result
from leadersim._arguments import checked
from leadersim._run.drawing import draw
from sim.syntax.trust import Trusted

if TYPE_CHECKING:
    from analysis.tables.per_run import Source
    from sim.engine.recorder import Level


@checked
def read(
    path: str | Path, leave_out: Collection[str] = (), *, trusted: Trusted = False
) -> Result | sweep.Sweep:
    """Load what `Result.write`, `Sweep.save`, or `out` of a sweep or command has saved. No code in it is run.

    Args:
        path: A trace file, the directory of one run, a directory of such directories, or that of a sweep.
        leave_out: Kinds of trace events to skip. Skipping "noted" saves most of the time for a full trace.
        trusted: Whether `Sweep.result` may import the modules and read the files that a saved scenario
            names, as for `load`.

    Returns:
        A `Result` for one run, and otherwise a `Sweep`, with the summary that the command printed.

    Raises:
        TraceError: There is no run at that path, the directory holds different kinds of results, or a file is
            corrupt, truncated or from another version.

    Example:
        >>> import tempfile
        >>> import leadersim
        >>> with tempfile.TemporaryDirectory() as directory:
        ...     leadersim.examples.three_elections().write(directory)
        ...     leadersim.read(directory).metrics["leader_changes"]
        1
    """
    saved = sweep.read(Path(path), leave_out)
    if isinstance(saved, Result):
        return saved
    return replace(saved, rerun=partial(_rerun, trusted=trusted), draw=draw)


def _rerun(values: Mapping[str, Any], seed: int, trace: Level, trusted: Trusted) -> Result:
    from leadersim._run.loading import from_dict
    from leadersim._run.single import rerun

    return rerun(from_dict(values, "the saved scenario", trusted=trusted), seed, trace)


@checked
def report(source: Source, *, trusted: Trusted = False) -> str:
    """Return a self-contained HTML report on one run, many runs or a comparison.

    The report of one run opens with the lanes and the verdict, and then says what happened, for how long, and
    what was harmed. `Explanation.write` writes the same page with what would have prevented it. That of many
    runs has the verdict, the three results, the distributions of the times and the worst run. Metrics,
    settings and messages are folded away. A run has the messages of its most notable election or stale write.
    With trace level `full` it also has those of its first 20 elections, and those that precede the first
    violation of each invariant.

    Args:
        source: A `Result`, a `Sweep`, a path that `read` accepts, or a list of these. Single results are
            summarised together, and each sweep separately.
        trusted: As for `read`. The report says so if it needs this in order to show the worst run.

    Returns:
        The text of the HTML file. The same results always give the same text, and all text from a scenario
        or trace is escaped.

    Raises:
        TraceError: A file is missing, corrupt or from another version.
        UserError: The source is empty, or is none of the above.

    Example:
        >>> import leadersim
        >>> "2.8 s, unfenced" in leadersim.report(leadersim.examples.split_brain())
        True
    """
    from analysis.report.page import report as page
    from analysis.tables.per_run import items

    saved = partial(read, leave_out=("noted",), trusted=trusted)
    listed = list(items(source))
    is_saved = any(isinstance(item, Path) for item in listed)
    return page([saved(item) if isinstance(item, Path) else item for item in listed], is_saved=is_saved)
