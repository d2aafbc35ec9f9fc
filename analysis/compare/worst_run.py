"""The one run of a comparison that its findings, its page and its commands all point to."""

from analysis.summary.summary import Summary
from analysis.verdict.check import rank_of
from analysis.verdict.many_runs import rank_check


def rank_worst_run(summary: Summary) -> tuple[object, ...]:
    """Return a key that sorts configurations by their `worst_seed`, the worst first.

    The verdict counts most, and then how bad its reason is. Of runs that pass, one with split brain is worse
    than one with more downtime.
    """
    if not summary.runs:
        return (rank_of(summary.status), True)
    seed = summary.worst_seed
    is_split = seed in summary.above_zero("split_brain_incidents")  # even if it lasted no time
    split_s = summary.above_zero("split_brain_time").get(seed, 0)
    downtime_s = summary.whole_downtimes.get(seed, 0)
    return rank_of(summary.status), False, _rank_reason(summary), -is_split, -split_s, -downtime_s


def _rank_reason(summary: Summary) -> tuple[object, ...]:
    finding = summary.main_finding
    if finding is None or summary.status == "pass":
        return ()
    size = finding.fields.get("duration") or finding.fields.get("count") or 0
    return finding.severity.rank, -size, rank_check(summary.checks[0])
