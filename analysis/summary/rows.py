"""The rows that a run adds to a `Summary`. Workers send them, and sweeps store them."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator

from analysis.measures.clipping import measure_clipping
from analysis.measures.columns import AT_LEAST, Row, Rows, table_rows
from analysis.measures.metrics import METRICS, Metrics
from analysis.measures.outage_reasons import OutageReason
from analysis.render import Finding, Severity
from analysis.verdict import Verdict
from sim.errors import TraceError


def rows_of(metrics: Metrics, verdict: Verdict, names: Iterable[str], tables: Iterable[str]) -> Rows:
    """Return the row of `runs` with the metrics `names`, and the rows of other `tables`, for one run."""
    facts = metrics.facts
    start = facts.start
    fencing = "fenced" if start.fenced else "unfenced"
    findings = [
        [finding.code, finding.fields, finding.metric, finding.detail] for finding in verdict.findings
    ]
    run: Row = {
        "seed": start.seed,
        "digest": facts.run.digest,
        "verdict": verdict.status,
        "reason": next(iter(verdict.reasons), ""),
        "unsafe": any(finding.severity is Severity.UNSAFE for finding in verdict.findings),
        "violated": ", ".join(sorted({violation.property for violation in verdict.violations})),
        "error": "",
        "findings": json.dumps(findings) if findings else "",
        "system": start.system or start.protocol,
        "fencing": fencing if start.resources else "",
        "has_workload": facts.has_workload,
        "ends_with_leader": facts.timeline.moments[-1].reached > 0,
        "served_in_split_brain": facts.served_in_split_brain,
        "split_on_waking": facts.is_split_only_on_waking,
        "acts_alone": start.leaders_act_alone,
        "is_synchronous": start.is_synchronous,
        "health_check_s": start.health_check_ns / 1e9 if start.replication and start.clients else None,
        "start_s": None if start.time_of_day_ns is None else start.time_of_day_ns / 1e9,
        "timeout_s": start.client_timeout_ns / 1e9,
        "duration_s": facts.duration_ns / 1e9,
        "warm_up_s": start.warm_up_ns / 1e9,
        "period_end_s": facts.availability.to_ns / 1e9,
        **measure_clipping(facts)._asdict(),
    }
    parts = [part for outage in facts.outages for part in outage.parts]
    for reason in OutageReason:
        run[reason.column] = sum(part_ns for each, part_ns in parts if each is reason) / 1e9
    for name in names:
        run[name] = metrics[name]
        if name in METRICS and METRICS[name].censored:
            run[name + AT_LEAST] = metrics.at_least(name)
    rows = {"runs": [run]}
    for table in tables:
        rows[table] = (
            list(_expectations(verdict, start.seed)) if table == "expectations" else table_rows(facts, table)
        )
    return rows


def _expectations(verdict: Verdict, seed: int) -> Iterator[Row]:
    for section, outcomes in (("preconditions", verdict.preconditions), ("expect", verdict.expectations)):
        for outcome in outcomes:
            yield {
                "seed": seed,
                "section": section,
                "name": outcome.condition.name,
                "expected": outcome.condition.text,
                "outcome": outcome.word,
                "measured": outcome.measured,
                "at_least": outcome.at_least,
                "reason": outcome.reason,
            }


def findings_in(run: Row) -> list[Finding]:
    """Return the findings in a row of `runs`, beginning with the one that decides its verdict.

    Raises:
        TraceError: The row comes from a damaged file.
    """
    seed = run["seed"]
    if run["error"]:
        return [Finding("simulation-failed", {"message": run["error"].strip().rpartition("\n")[2]}, seed)]
    try:
        found = [
            Finding(code, dict(fields), seed, metric=str(metric), detail=str(detail))
            for code, fields, metric, detail in json.loads(run["findings"] or "[]")
        ]
        for finding in found:
            str(finding)  # this raises an exception for an unknown code, or a missing field
    except (LookupError, TypeError, ValueError, RecursionError) as error:
        raise TraceError(f"the findings of the run with seed {seed} are damaged: {error!r}") from error
    return found
