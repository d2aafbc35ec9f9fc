"""What a page shows of a run that an exception ended. It has no results, but a timeline up to that point."""

from analysis.formatting import format_instant
from analysis.measures.columns import Row
from analysis.portable_paths import hide_folders
from analysis.results.result import Result
from analysis.results.sweep import Sweep
from analysis.summary.summary import Summary
from sim.errors import UserError


def repeat_until_exception(sweep: Sweep, summary: Summary, row: Row) -> Result:
    """Return the run of a row of `runs` up to its exception, or raise UserError."""
    # Another verdict than "fail" may mean that the run has killed its process.
    if sweep.rerun is None or summary not in sweep._scenarios or summary.saved_by or row["verdict"] != "fail":
        raise refuse_timeline(row)
    run = sweep.rerun(sweep._scenarios[summary], seed=row["seed"], trace="digest", until_exception=True)
    if not describe_exception(run):
        raise refuse_timeline(row)
    return run


def refuse_timeline(row: Row) -> UserError:
    """Return the reason why a page lacks the timeline of a run that an exception ended."""
    last_line = row["error"].strip().rpartition("\n")[2]
    return UserError(f"an exception ended it: {last_line}")


def describe_exception(run: Result) -> str:
    """Return the sentence with the time and the place of a run's exception, or "" if it had none."""
    for violation in run.violations:
        if violation.property == "exception":
            time = format_instant(violation.at_ns, run.metrics.facts.start.time_of_day_ns, decimals=3)
            return f"An exception ended the run at {time}: {hide_folders(violation.evidence)}"
    return ""
