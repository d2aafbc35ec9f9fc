"""The findings of a configuration: those of its runs, counted, and those that need all runs together."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterator, Sequence
from dataclasses import replace
from operator import itemgetter
from statistics import fmean
from typing import Any

from analysis.findings import bound_fields
from analysis.grouping import group_by
from analysis.measures import linearizability
from analysis.render import Finding
from analysis.summary.rows import findings_in
from analysis.summary.runs import Runs
from sim.trace.expectation import VIOLATION_PREFIX

SUBJECTS = ("name", "property", "fault", "notice", "bound", "pattern", "line")
"""The fields that tell apart findings which share a code, but are each about something else."""
_SUMMED = {"fenced-split-brain": "rejected", "uncaught-exception": "count", "program-exited": "count"}
"""The fields that are totals over all runs. Any other field is that of the run with the finding's seed."""
_RANKED_BY = {"job-overlap": "split_brain_time"}
"""The metric by which the worst run is chosen, for findings without a `duration` or a `count`."""


# The findings of single runs, counted -----------------------------------------------------------------


def subject_of(finding: Finding) -> tuple[Hashable, ...]:
    """Return what a finding is about. The findings of several runs on one subject are counted as one."""
    if "property" in finding.fields:  # whether or not an assumption was broken
        return (finding.metric,)
    traceback = finding.detail if "exception" in finding.fields else ""
    return finding.code, traceback, *(finding.fields.get(name) for name in (*SUBJECTS, "expected", "reason"))


def of_single_runs(runs: Runs) -> list[Finding]:
    """Return the findings that any run has, each with the number of such runs and the seed of the worst."""
    by_subject: dict[tuple[Hashable, ...], list[Finding]] = {}
    # A bug in leadersim is more urgent than an exception in the user's code.
    for run in sorted(runs.rows("runs"), key=lambda run: run["verdict"] != "crashed"):
        for finding in findings_in(run):
            by_subject.setdefault(subject_of(finding), []).append(finding)
    found = [_count_over_runs(alike, runs) for alike in by_subject.values()]
    return [finding for finding in found if not _is_redundant(finding, found, runs)]


def _count_over_runs(alike: Sequence[Finding], runs: Runs) -> Finding:
    """Return the worst of the findings on one subject, with the figures that cover all of them."""
    worst = max(alike, key=lambda finding: _size(finding, runs))
    fields = dict(worst.fields)
    if name := _SUMMED.get(worst.code):
        fields[name] = sum(finding.fields[name] for finding in alike)
    for name in fields.keys() & {"delay", "advance"}:
        fields[name] = max(finding.fields[name] for finding in alike)
    return _among(runs, {finding.seed for finding in alike}, replace(worst, fields=fields))


def _size(finding: Finding, runs: Runs) -> Any:
    """Return how bad a finding is, compared with those of other runs on its subject."""
    if finding.code in _RANKED_BY:
        return runs.values(_RANKED_BY[finding.code]).get(finding.seed or 0, 0)
    if "assumption" in finding.fields:
        return not finding.fields["assumption"]
    return finding.fields.get("duration") or finding.fields.get("count") or 0


def _among(runs: Runs, seeds: Collection[object], finding: Finding) -> Finding:
    """Return a finding with the number of runs that have it, unless there is only one run."""
    if runs.runs == 1:
        return finding
    return replace(finding, fields={**finding.fields, "runs": len(seeds), "total": runs.runs})


def _is_redundant(finding: Finding, found: Sequence[Finding], runs: Runs) -> bool:
    """Return whether a finding adds nothing to what the rest of a summary shows."""
    if finding.code == "same-term":
        return any(other.metric == VIOLATION_PREFIX + "election_safety" for other in found)
    if finding.code == "drift-untested":
        return any(other.code == "worst-case-drift" for other in found)
    if finding.code == "failover-impossible":  # only the most common reason is shown
        reasons = (other for other in found if other.code == finding.code)
        return finding is not max(reasons, key=lambda other: other.fields.get("runs", 1))
    return finding.code == "same-leader-again" and runs.runs == 1  # the events of the run show it


# The findings of all runs together --------------------------------------------------------------------


def of_all_runs(runs: Runs) -> Iterator[Finding]:
    """Yield the findings that depend on how many runs have something, and the notes on the figures."""
    if runs.values("period"):  # at least one run has finished
        faults = group_by(runs.rows("faults"), itemgetter("fault")).values()
        random = [rows for rows in faults if any(row["random"] for row in rows)]
        yield from _find_late_first_leader(runs, 0 < len(random) == len(faults))
        yield from _on_the_workload(runs, bool(faults))


def _find_late_first_leader(runs: Runs, are_all_random: bool) -> Iterator[Finding]:
    """Yield whether the first leader came too late for the faults."""
    periods, early = runs.values("period"), runs.above_zero("early_faults")
    # After a warm-up the wait for a leader is downtime, and the run has a finding of its own.
    skipped = {*_find_seeds_never_served(runs), *runs.above_zero("warm_up_length")}
    startups = {seed: time for seed, time in runs.values("startup_time").items() if seed not in skipped}
    slow = {seed: time for seed, time in startups.items() if time > periods[seed] / 2 > 0}
    if affected := slow | {seed: time for seed, time in startups.items() if seed in early}:
        # One run in twenty may be unlucky enough to have no leader yet when a fault strikes.
        # Random faults often strike that early, and matter only if they delay the leader for long.
        late = slow if are_all_random else affected
        code = "first-leader-late" if len(late) > runs.runs // 20 else "first-leader-disturbed"
        worst = max(affected, key=affected.__getitem__)
        yield _among(runs, affected, Finding(code, {"duration": affected[worst]}, worst))


def _find_seeds_never_served(runs: Runs) -> set[int]:
    outages, startups = runs.values("outages"), runs.values("startup_time")
    unavailable = (seed for seed, share in runs.values("availability").items() if not share)
    return {seed for seed in unavailable if not outages[seed] or seed not in startups}


def _on_the_workload(runs: Runs, has_faults: bool) -> Iterator[Finding]:
    """Yield what the workload could and could not measure."""
    if runs.checks_writes:
        yield Finding("client-timeout", {"timeout": runs.setting("client_deadline")})
    else:
        yield Finding("no-workload")
    intervals = runs.values("operations.interval").values()
    if intervals and has_faults and fmean(intervals) > runs.setting("client_deadline"):
        yield Finding("rare-requests", {"interval": fmean(intervals)})
    interval = runs.setting("health_check_interval")
    if interval is None:  # there is no primary with replicas
        return
    changes = runs.rows("leader_changes")
    if changes:
        yield Finding("health-check", {"interval": interval}) if interval else Finding("no-health-check")
    has_failover = any(change["new_leader"] and not change["planned"] for change in changes)
    if runs.runs_with("lost_writes"):
        yield Finding("writes-not-replicated")
    elif has_failover and not runs.setting("is_synchronous"):
        yield Finding("asynchronous-replication")


def on_assumptions(runs: Runs, protocol: str, was_unsafe: bool) -> Iterator[Finding]:
    """Yield, for each limit that the protocol assumes, how close the worst run came to it."""
    rows = (row for row in runs.rows("assumptions") if row["assumed"] is not None and row["measured"])
    for group in group_by(rows, itemgetter("bound", "assumed", "property")).values():
        worst = max(group, key=lambda row: row["measured"])
        fields = bound_fields(protocol, worst)
        is_notable = worst["bound"] != "delay" or worst["measured"] >= worst["assumed"] / 10
        if worst["exceeded_by"] and runs.setting("fencing") != "fenced":
            if worst["property"] == linearizability.PROPERTY:
                yield Finding("reads-not-guaranteed", fields, worst["seed"])
            elif not was_unsafe:  # otherwise each run has named the limits that can explain its harm
                yield Finding("safety-not-guaranteed", fields, worst["seed"])
        elif is_notable:  # every run has some delay
            yield Finding("safety-margin", fields, worst["seed"])
