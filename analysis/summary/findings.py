"""Derive the findings of one run, or of many, from their rows. The catalogue puts them into words."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from statistics import fmean
from typing import Any

from analysis.answers import Finding, Severity, by_severity
from analysis.formatting import (
    format_duration,
    format_value,
)
from analysis.measures.columns import Row
from analysis.measures.leader_changes import TIMES
from analysis.measures.metrics import NEEDS_WORKLOAD, format_metric
from analysis.measures.timeline import OutageReason
from analysis.measures.verdict import violation_code
from analysis.summary.runs import ANOMALY_CODES, Runs
from protocols.api import SECOND
from sim.trace.expectation import PERCENTILES, VIOLATION_PREFIX, split_percentile

UNTESTED = ("no-fault-struck", "first-leader-late", "ended-too-early", "nothing-written")
"""The warnings that the runs may not have tested what they were meant to."""
_RULING_OUT = (*UNTESTED, "unsafe-settings", "stale-writes-pending")
LATEST_START = "detail.anomalies.late_start.max"
_STUCK = ("convergence", "lasting_split")
"""The liveness properties that a hosted program violates by waiting forever."""
_BOUNDS = {"clock_rate": "clock drift", "clock_error": "clock error", "delay": "message delay"}


def findings(runs: Runs, protocol: str, percentiles: Sequence[Row]) -> list[Finding]:
    """Return the findings of some runs, the most severe first.

    `percentiles` has a row of `expectations` for each expectation that is checked over all runs together.
    """
    finder = _Finder(runs, protocol)
    found = [*finder.crashes()]
    if runs.values("period_s"):
        found += [
            *finder.violations(), *finder.anomalies(), *finder.split_brain(), *finder.exceptions(),
            *finder.no_leader(), *finder.not_recovered(), *finder.expectations(percentiles),
            *finder.clients(), *finder.untested(), *finder.late_first_leader(), *finder.unfinished(),
            *finder.nothing_written(), *finder.measurement(),
        ]  # fmt: skip
        found += finder.assumptions(any(finding.severity is Severity.UNSAFE for finding in found))
    elif not found:
        found.append(Finding("no-runs"))
    return by_severity(found)


def disqualification(found: Iterable[Finding], tolerated: Container[str] = ()) -> Finding | None:
    """Return why a configuration must not be recommended, or None if it may be.

    This is the one rule for advice. A configuration is recommended only if nothing unsafe happened, its
    settings are not known to be unsafe, it recovered and met its expectations, and the runs tested what they
    were meant to. Unlike the verdict, this holds even for harm that the scenario expects.

    Args:
        found: The findings of the configuration's runs.
        tolerated: The codes of findings that no setting could prevent.
    """
    for finding in found:
        rules_out = finding.severity.rank < Severity.WARNING.rank or finding.code in _RULING_OUT
        if rules_out and finding.code not in tolerated:
            return finding
    return None


def missed_in_every_run(runs: Runs) -> list[Row]:
    """Return a row of `faults` for each random fault that never hit a node in a sweep. One run has none."""
    if runs.runs < 2:
        return []
    hit = {row["fault"] for row in runs.rows("faults") if row["hits"]}
    missed = {row["fault"]: row for row in runs.rows("faults") if row["random"] and row["fault"] not in hit}
    return list(missed.values())


def measured_value(row: Row) -> str | None:
    """Return the value in a row of `expectations`, in the notation of a scenario file, or None."""
    metric, _ = split_percentile(row["name"])
    if row["at_least"] is not None:
        return f"> {format_metric(metric, row['at_least'])}"
    if row["measured"] is None:
        return None
    return format_metric(metric, row["measured"])


def _highest(values: Mapping[int, Any]) -> dict[int, Any]:
    """Return values by seed, with the highest first."""
    return dict(sorted(values.items(), key=lambda item: -item[1]))


def _grouped(rows: Iterable[Row], *columns: str) -> list[list[Row]]:
    groups: dict[tuple[Any, ...], list[Row]] = {}
    for row in rows:
        groups.setdefault(tuple(row[column] for column in columns), []).append(row)
    return list(groups.values())


def _seeds(rows: Iterable[Row]) -> list[int]:
    return list(dict.fromkeys(row["seed"] for row in rows))


class _Finder:
    """Each public method yields the findings on one subject."""

    def __init__(self, runs: Runs, protocol: str) -> None:
        self._runs, self._protocol = runs, protocol
        outages = runs.values("outages")
        self._never_served = [
            s for s, value in runs.values("availability").items() if not value and not outages[s]
        ]
        self._faults = _grouped(runs.rows("faults"), "fault")
        self._is_random = bool(self._faults) and all(any(r["random"] for r in rows) for rows in self._faults)

    def _found(
        self, code: str, seeds: Collection[int], metric: str = "", detail: str = "", **fields: Any
    ) -> Finding:
        """Return a finding that the runs with these seeds have. The first of them shows it best."""
        if self._runs.runs > 1:
            fields |= {"runs": len(seeds), "total": self._runs.runs}
        return Finding(code, fields, next(iter(seeds)), detail=detail, metric=metric)

    def _largest(self, code: str, metric: str, field: str, **fields: Any) -> Iterator[Finding]:
        """Yield a finding if a metric is above zero in any run, with its largest value as `field`."""
        if values := _highest(self._runs.above_zero(metric)):
            yield self._found(code, values, metric, **{field: max(values.values())}, **fields)

    def _waiting(self, seed: int) -> str:
        """Return the lines at which the threads and tasks of a stuck program wait."""
        places = self._runs.values("waiting").get(seed)
        return f"Where the program waits at the end of the run with seed {seed}:\n{places}" if places else ""

    # Safety -------------------------------------------------------------------------------------

    def crashes(self) -> Iterator[Finding]:
        if errors := [run for run in self._runs.rows("runs") if run["error"]]:
            errors.sort(key=lambda run: run["verdict"] != "crashed")
            last_line = errors[0]["error"].strip().rpartition("\n")[2]
            yield self._found("simulation-failed", _seeds(errors), message=last_line)

    def violations(self) -> Iterator[Finding]:
        # A violation that `expect:` allows must not hide the one for which a run fails.
        unexpected = set(self._runs.above_zero("unexpected").values())
        rows = sorted(
            self._runs.rows("violations"),
            key=lambda row: (row["property"] not in unexpected, bool(row["broken_assumption"])),
        )
        groups = _grouped(rows, "property")
        for group in groups:
            first = group[0]
            name, assumption = first["property"], first["broken_assumption"]
            code = violation_code(name, bool(assumption))
            metric, seeds = VIOLATION_PREFIX + name, _seeds(group)
            if name == "exception":  # added by `explain` to a run that an exception ended
                yield self._found("simulation-failed", seeds, metric, message=first["evidence"])
            elif code in ("invariant-violated", "assumption-broken", "liveness-violated"):
                detail = self._waiting(first["seed"]) if name in _STUCK else ""
                fields = {"property": name, "evidence": first["evidence"], "assumption": assumption}
                yield self._found(code, seeds, metric, detail, **fields)
        if not any(group[0]["property"] == "election_safety" for group in groups):
            yield from self._largest("same-term", "same_term", "count")

    def anomalies(self) -> Iterator[Finding]:
        runs = self._runs
        found: list[Finding] = []
        for metric, code in ANOMALY_CODES.items():
            fields = (
                {"delay": max(runs.values(LATEST_START).values(), default=0)} if code == "late-job" else {}
            )
            found += self._largest(code, metric, "count", **fields)
        yield from found or self._largest("anomaly", "detail.anomalies", "count")
        has_replicas = runs.setting("health_check_s") is not None
        if has_replicas and runs.runs_with("lost_writes"):
            yield Finding("writes-not-replicated")
        elif has_replicas and runs.rows("leader_changes"):
            yield Finding("asynchronous-replication")

    def split_brain(self) -> Iterator[Finding]:
        runs = self._runs
        if not (times := _highest(runs.above_zero("split_brain_time"))):
            return
        fields = {
            "duration": max(times.values()),
            "incidents": runs.values("split_brain_incidents")[next(iter(times))],
        }
        if runs.setting("fencing") == "fenced":
            rejected = sum(runs.values("detail.writes.refused").values())
            yield self._found(
                "fenced-split-brain", times, "split_brain_incidents", rejected=rejected, **fields
            )
        else:
            yield self._found("split-brain", times, "split_brain_incidents", **fields)
        if runs.setting("is_scheduled"):
            yield self._found("job-overlap", times)
        if ongoing := runs.above_zero("detail.at_end.split_brain"):
            yield self._found("split-brain-at-end", ongoing)

    def exceptions(self) -> Iterator[Finding]:
        for group in _grouped(self._runs.rows("exceptions"), "fatal", "exception", "traceback"):
            first = group[0]
            code, metric = "program-exited", ""
            if first["fatal"]:
                code, metric = "uncaught-exception", VIOLATION_PREFIX + "uncaught_exception"
            message = ": ".join(filter(None, (first["exception"], first["message"].partition("\n")[0])))
            fields = {"node": first["node"], "count": sum(row["count"] for row in group), "message": message}
            yield self._found(
                code, _seeds(group), metric, first["traceback"], exception=first["exception"], **fields
            )

    # Recovery -----------------------------------------------------------------------------------

    def no_leader(self) -> Iterator[Finding]:
        runs = self._runs
        if never := self._never_served:
            metric = "not_recovered" if runs.values("not_recovered")[never[0]] else ""
            yield self._found("no-leader", never, metric, self._waiting(never[0]))
            elected = runs.above_zero("detail.leaderships").keys() - runs.values("startup_time").keys()
            if useless := [seed for seed in never if seed in elected]:
                yield self._found("leader-never-served", useless)
        if overdue := runs.above_zero("recovery_timeouts"):
            detail, bound = self._waiting(next(iter(overdue))), runs.setting("recovery_bound_s")
            yield self._found("recovery-overdue", overdue, "recovery_timeouts", detail, bound=bound)

    def not_recovered(self) -> Iterator[Finding]:
        runs, never = self._runs, set(self._never_served)
        downtime = runs.values("downtime")
        lost = _highest({s: downtime.get(s, 0) for s in runs.above_zero("not_recovered") if s not in never})
        if lost:
            yield self._found("not-recovered", lost, "not_recovered", self._waiting(next(iter(lost))))
        obstacles = {s: text for s, text in runs.above_zero("obstacle").items() if s in lost or s in never}
        for obstacle, _ in Counter(obstacles.values()).most_common(1):
            seeds = [seed for seed, text in obstacles.items() if text == obstacle]
            yield self._found("failover-impossible", seeds, obstacle=obstacle)
        lasting = [row for row in runs.rows("outages") if not row["recovered"] and row["seed"] in lost]
        if no_quorum := [row for row in lasting if row["reason"] == OutageReason.NO_QUORUM]:
            yield self._found("quorum-lost", _seeds(no_quorum))

    def clients(self) -> Iterator[Finding]:
        runs = self._runs
        if runs.runs_with("may_miss_outages"):
            yield Finding("only-leadership-measured")
        intervals = runs.values("detail.operations.interval").values()
        if intervals and self._faults and fmean(intervals) > runs.setting("timeout_s"):
            yield Finding("rare-requests", {"interval": fmean(intervals)})
        down, longest = runs.values("downtime"), runs.values("longest_outage")  # not if it is censored
        stale = runs.values("detail.anomalies.staleness.max")
        if waits := {s: t for s, t in stale.items() if s in longest and t > max(down[s], longest[s]) + 2}:
            yield self._found("subscriber-outdated", _highest(waits), duration=max(waits.values()))

    # What the scenario asks for -----------------------------------------------------------------

    def expectations(self, percentiles: Sequence[Row]) -> Iterator[Finding]:
        runs = self._runs
        unmet = (row for row in runs.rows("expectations") if row["outcome"] != "met")
        for group in _grouped(unmet, "section", "name", "expected", "outcome"):
            finding = _unmet(group[0])
            yield self._found(finding.code, _seeds(group), **finding.fields)
        for row in percentiles:
            metric, _ = split_percentile(row["name"])
            has_no_changes = metric in TIMES and not runs.times(metric)
            if row["outcome"] == "undecided" and has_no_changes:
                yield replace(_unmet(row), code="nothing-to-time")  # more runs would not help
            elif row["outcome"] != "met":
                yield _unmet(row)
        if unknown := [run for run in runs.rows("runs") if run["reason"] == "expectations-unknown"]:
            yield self._found("expectations-unknown", _seeds(unknown))

    def untested(self) -> Iterator[Finding]:
        runs = self._runs
        if any(row["property"] == "exception" for row in runs.rows("violations")):
            return  # the run did not get that far
        if unchecked := [run for run in runs.rows("runs") if run["reason"] == "liveness-not-checked"]:
            yield self._found("liveness-not-checked", _seeds(unchecked), properties=unchecked[0]["unchecked"])
        never_hit = {row["fault"] for row in missed_in_every_run(runs)}
        for rows in self._faults:
            missed = [row for row in rows if not row["hits"]]
            if missed and (not missed[0]["random"] or missed[0]["fault"] in never_hit):
                yield self._found("fault-missed", _seeds(missed), fault=missed[0]["name"])
        random = [rows for rows in self._faults if rows[0]["random"]]
        unstruck = [rows[0]["name"] for rows in random if not any(row["occurrences"] for row in rows)]
        if unstruck and len(unstruck) == len(self._faults):
            yield Finding("no-fault-struck")
        elif runs.runs == 1:  # in several runs, they count as missed
            yield from (Finding("fault-never-struck", {"fault": name}) for name in unstruck)

    def late_first_leader(self) -> Iterator[Finding]:
        runs, never = self._runs, set(self._never_served)
        periods, early = runs.values("period_s"), runs.above_zero("detail.early_faults")
        startups = {seed: time for seed, time in runs.values("startup_time").items() if seed not in never}
        slow = {seed: time for seed, time in startups.items() if time > periods[seed] / 2 > 0}
        disturbed = {seed: time for seed, time in startups.items() if seed in early}
        if affected := _highest(slow | disturbed):
            # One run in twenty may be unlucky enough to have no leader yet when a fault strikes.
            # Random faults often strike that early, and matter only if they delay the leader for long.
            late = slow if self._is_random else affected
            code = "first-leader-late" if len(late) > runs.runs // 20 else "first-leader-disturbed"
            yield self._found(code, affected, duration=max(affected.values()))

    def unfinished(self) -> Iterator[Finding]:
        if seeds := self._runs.above_zero("detail.at_end.paused_leaders"):
            # With random faults some runs end like this, however long they are.
            is_inevitable = self._is_random and self._runs.runs > 1
            yield self._found("paused-at-end" if is_inevitable else "ended-too-early", seeds)
        if pending := _highest(self._runs.above_zero("detail.at_end.pending_writes")):
            yield self._found("stale-writes-pending", pending, count=max(pending.values()))

    def nothing_written(self) -> Iterator[Finding]:
        runs = self._runs
        counts_only_stale_writes = runs.values("stale_writes") and not runs.values("lost_writes")
        kinds = "detail.writes.accepted", "detail.writes.refused", "stale_writes"
        has_no_writes = all(runs.runs_with(kind) == 0 for kind in kinds)
        if counts_only_stale_writes and has_no_writes and not self._never_served:
            yield Finding("nothing-written")

    # Notes --------------------------------------------------------------------------------------

    def assumptions(self, was_unsafe: bool) -> Iterator[Finding]:
        is_fenced = self._runs.setting("fencing") == "fenced"
        rows = (
            row for row in self._runs.rows("assumptions") if row["assumed"] is not None and row["measured"]
        )
        for group in _grouped(rows, "bound"):
            worst = max(group, key=lambda row: row["measured"])
            fields = {
                "protocol": self._protocol,
                "bound": _BOUNDS.get(worst["bound"], worst["bound"]),
                "assumed": _bound_text(worst["assumed"], worst["unit"]),
                "measured": _bound_text(worst["measured"], worst["unit"]),
                "where": worst["worst_of"].replace(">", " to "),  # a link is named n1>s1
            }
            is_notable = worst["bound"] != "delay" or worst["measured"] >= worst["assumed"] / 10
            if worst["exceeded_by"] and not is_fenced:
                code = "assumption-exceeded" if was_unsafe else "safety-not-guaranteed"
                yield Finding(code, fields, worst["seed"])
            elif is_notable:  # every run has some delay
                yield Finding("safety-margin", fields, worst["seed"])

    def measurement(self) -> Iterator[Finding]:
        runs = self._runs
        if not runs.checks_writes:
            yield Finding("no-workload")
        else:
            yield Finding("client-timeout", {"timeout": runs.setting("timeout_s")})
        if interval := runs.setting("health_check_s"):
            yield Finding("health-check", {"interval": interval})
        elif interval is not None:
            yield Finding("no-health-check")
        changes = runs.rows("leader_changes")
        again = [row for row in changes if row["new_leader"] == row["old_leader"]]
        if again and runs.runs > 1:  # the events of a single run show it
            yield self._found("same-leader-again", _seeds(again))


def _unmet(row: Row) -> Finding:
    """Return the finding for a row of `expectations` whose condition does not hold, or is undecided."""
    metric, percentile = split_percentile(row["name"])
    fields = {"name": row["name"], "expected": row["expected"], "measured": measured_value(row)}
    finding = Finding("expectation-undecided", fields)
    if row["section"] == "preconditions":
        return replace(finding, code="precondition-failed")
    if row["outcome"] == "not met":
        return replace(finding, code="expectation-failed")
    if metric in NEEDS_WORKLOAD and row["measured"] is not None:
        return replace(finding, code="needs-workload")
    if row["obstacle"]:
        return Finding("history-undecided", {"obstacle": row["obstacle"]})
    if row["at_least"] is None and percentile and PERCENTILES[percentile][1] > 1:
        return Finding("too-few-runs", fields | {"needed": PERCENTILES[percentile][1]})
    if row["at_least"] is None and metric in TIMES:
        return replace(finding, code="nothing-to-time")
    return finding


def _bound_text(value: float, unit: str) -> str:
    if unit == "s":
        return format_duration(value * SECOND)
    return format_value(float(f"{value:.3g}"), "ppm")
