"""The rows of a run that 7.0 or 7.1 saved, whose `result.json` has only what `--json` printed.

That includes every check, metric and finding, and the assumptions. The other tables, and the columns that
only a screen needs, are measured on the trace by today's rules.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from analysis.measures.columns import AT_LEAST, Row, Rows
from analysis.measures.metrics import METRICS
from analysis.summary.rows import parse_checks, write_checks
from analysis.verdict.check import CheckResult, verdict_of
from sim.trace.expectation import Expectation

_FINDINGS_OF_A_SUMMARY = (
    "first-leader-late", "first-leader-disturbed", "rare-requests", "asynchronous-replication",
    "reads-not-guaranteed", "safety-not-guaranteed", "leader-not-replaced",
)  # fmt: skip
"""The findings that a `Summary` derives from the rows, and that therefore do not belong in them."""


def rebuild_rows(saved: Mapping[str, Any], measured: Rows, expect: Sequence[Expectation]) -> Rows:
    """Return the rows of a run, given its `result.json` and the rows that are `measured` on its trace."""
    (today,) = measured["runs"]
    summary = saved["summary"]
    left_out = {*_FINDINGS_OF_A_SUMMARY, *(notice["code"] for notice in saved["notices"])}
    findings = [finding for finding in summary["findings"] if finding["code"] not in left_out]

    run = {name: value for name, value in today.items() if name.removesuffix(AT_LEAST) not in METRICS}
    run |= saved["metrics"]
    run |= _find_lower_bounds(saved, today)

    percentiles = {(each.name, each.text): each for each in expect if each.percentile}
    checks = []
    for row, current in _pair_checks(saved["checks"], parse_checks(today["checks"])):
        percentile = percentiles.get((row["name"], row["limit"]))
        if percentile and current:
            checks.append(_restore_sample(current, percentile, run, today))
        else:
            checks.append(_restore_check(row, current, findings))

    # `explain_check` adds the findings that only say why a check is not ok.
    reasons = {row["reason"] for row in saved["checks"]}
    own = [each for each in findings if each["metric"] or each["code"] not in reasons]
    run["findings"] = json.dumps(
        [[each["code"], each["fields"], each["metric"], each["detail"]] for each in own]
    )
    run["checks"] = write_checks(checks)
    run["verdict"] = verdict_of([check for check in checks if (check.name, check.limit) not in percentiles])
    run["unsafe"] = any(check.is_unsafe for check in checks)
    run["reason"] = next((each["reason"] for each in summary["not_passed"]), "")
    assumptions = [{"seed": saved["seed"], **row} for row in saved["assumptions"]]
    return measured | {"runs": [run], "assumptions": assumptions}


def _find_lower_bounds(saved: Mapping[str, Any], today: Row) -> Row:
    """Return the columns with the lower bounds of the durations that had not ended."""
    summary = saved["summary"]
    longest = {each["name"]: each["max"] for each in summary["distributions"]}
    bounds = {}
    for name, value in saved["metrics"].items():
        if name not in METRICS or not METRICS[name].censored:
            continue
        if value is not None:
            # A total such as `split_brain_time` holds its lower bound, and then has no mean.
            bound = value if summary["means"][name] is None else None
        elif name in longest:
            bound = longest[name] and longest[name]["value"]
        else:
            bound = today[name + AT_LEAST]
        bounds[name + AT_LEAST] = bound
    return bounds


def _pair_checks(rows: Sequence[Row], today: Sequence[CheckResult]) -> list[tuple[Row, CheckResult | None]]:
    """Return each saved row of `checks` with today's check on its subject, if there still is one."""
    unpaired = list(rows)
    pairs: list[tuple[Row, CheckResult | None]] = []
    for current in today:  # in the order of a run's checks, whereas the rows begin with the worst
        row = next(
            (row for row in unpaired if (row["name"], row["limit"], row["kind"]) == current.subject), None
        )
        if row is not None:
            unpaired.remove(row)
            pairs.append((row, current))
    return pairs + [(row, None) for row in unpaired]


def _restore_check(
    row: Row, current: CheckResult | None, findings: Sequence[Mapping[str, Any]]
) -> CheckResult:
    """Return the check behind a row of `checks`. Today's check adds its advice, if it agrees with the row."""
    check = CheckResult(row["name"], row["kind"], row["outcome"], row["limit"], row["observed"])
    agrees = current is not None and (current.outcome, current.observed) == (check.outcome, check.observed)
    if current is not None and agrees and current.reason in ("", row["reason"]):
        check = current
    else:
        check = check._replace(is_minimum=current is not None and current.is_minimum)
        for finding in findings:
            is_reason = finding["code"] == row["reason"] and finding["metric"] != row["name"]
            if is_reason and finding["fields"].get("name", row["name"]) in row["name"]:
                check = check._replace(reason=finding["code"], fields=finding["fields"])
    return check._replace(is_lower_bound=row["lower_bound"], is_unsafe=row["unsafe"])


def _restore_sample(current: CheckResult, expectation: Expectation, run: Row, today: Row) -> CheckResult:
    """Return what the run adds to the check of a percentile. The saved row only says "too few runs"."""
    value = run.get(expectation.metric)
    if value is None or value == today[expectation.metric]:
        return current
    check = CheckResult(current.name, current.kind, "ok", current.limit, value, is_minimum=current.is_minimum)
    return (
        check if expectation.holds(value) else check._replace(outcome="failed", reason="expectation-failed")
    )
