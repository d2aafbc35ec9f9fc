"""All that leadersim knows about the results of earlier releases, apart from `FORMER_KINDS` of traces.

These functions change plain data into today's form as it is read. No other code asks for a format's number.
A name is never used again with another meaning, so most changes need only a line in a table.
tests/repository/test_saved_names.py says when one is missing.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

from analysis.checks import CheckResult, verdict_of
from analysis.measures.metrics import METRICS
from analysis.render.catalogue import fill

RELEASES = {22: "7.0", 23: "7.1"}
"""The formats of sweeps that did not name their release."""
ADDED_FIELDS: dict[str, dict[str, object]] = {
    "recovery-overdue": {"when": ""},
    "downtime-unfinished": {"advice": ""},
    "violation-excused": {
        "what": "{properties:and} was violated",
        "because": "the run broke an assumption ({excuse})",
        "causes": [],
    },
}
"""The fields that findings have gained, with their values for earlier ones. Texts may use the old fields."""
DROPPED = {"random_timeout", "changed_tick"}
"""The columns and the fields of records that are no longer read. Only the test uses this list."""
_CHECK_OF_7_1 = (
    "name", "kind", "outcome", "limit", "observed", "is_lower_bound", "is_unsafe", "counted_by",
    "one_seed_suffices", "reason", "fields", "fix", "seed", "runs", "is_minimum", "wait_s", "is_handover",
    "after_end_s", "never_recovered",
)  # fmt: skip
_OF_SUMMARY_IN_7_1 = (
    "first-leader-late", "first-leader-disturbed", "rare-requests", "asynchronous-replication",
    "reads-not-guaranteed", "safety-not-guaranteed", "leader-not-replaced",
)  # fmt: skip


def upgrade_finding(saved: Mapping[str, Any]) -> dict[str, Any]:
    """Return a saved finding with today's fields."""
    return {**saved, "fields": _add_fields(saved["code"], saved["fields"])}


def upgrade_findings(text: str) -> str:
    """Return a cell of the column `findings` in today's form."""
    found = json.loads(text or "[]")
    return json.dumps([[code, _add_fields(code, fields), *rest] for code, fields, *rest in found])


def upgrade_checks(text: str) -> str:
    """Return a cell of the column `checks` in today's form."""
    checks = []
    for saved in json.loads(text or "[]"):
        check = saved if isinstance(saved, dict) else dict(zip(_CHECK_OF_7_1, saved, strict=False))
        if check.get("fields") is not None:
            check["fields"] = _add_fields(check["reason"], check["fields"])
        checks.append(check)
    return json.dumps(checks)


CELLS = {"findings": upgrade_findings, "checks": upgrade_checks}
"""The columns of `runs` that hold JSON."""


def _add_fields(code: str, fields: Mapping[str, Any]) -> dict[str, Any]:
    added = {name: value for name, value in ADDED_FIELDS.get(code, {}).items() if name not in fields}
    return {**fields, **{name: fill(v, fields) if isinstance(v, str) else v for name, v in added.items()}}


def build_run_row(saved: Mapping[str, Any], measured: Mapping[str, Any]) -> dict[str, Any]:
    """Return the row of `runs` for a `result.json` of 7.0 or 7.1, which has the answers but no rows.

    `measured` is the row that today's code makes of the trace. It supplies what only screens need.
    """
    run = {name: value for name, value in measured.items() if name not in METRICS}
    run.update(saved["metrics"])
    for name, value in saved["metrics"].items():
        if value is not None and run.get(bound := f"{name}_at_least") is not None:
            run[bound] = value if measured[name] is not None else None
    left_out = {*_OF_SUMMARY_IN_7_1, *(notice["code"] for notice in saved["notices"])}
    findings = [finding for finding in saved["summary"]["findings"] if finding["code"] not in left_out]
    today = {(each["name"], each.get("limit", "")): each for each in json.loads(measured["checks"])}
    rows = {(row["name"], row["limit"]): row for row in saved["checks"]}
    checks = [_build_check(rows[key], today.get(key, {}), findings) for key in today | rows if key in rows]
    percentiles = [each["metric"] + "." + each["percentile"] for each in saved["expect"] or ()]
    run["verdict"] = verdict_of([CheckResult(**each) for each in checks if each["name"] not in percentiles])
    reasons = {row["reason"] for row in saved["checks"]}
    own = [each for each in findings if each["metric"] or each["code"] not in reasons]
    run["findings"] = json.dumps([[f["code"], f["fields"], f["metric"], f["detail"]] for f in own])
    run["checks"] = json.dumps(checks)
    return run


def _build_check(
    row: Mapping[str, Any], today: Mapping[str, Any], findings: Sequence[Mapping[str, Any]]
) -> dict[str, Any]:
    """Return the check behind a row of `checks`."""
    if row["reason"] == "too-few-runs":  # the row lacks the value that this run adds to a percentile
        return dict(today)
    check = {name: row[name] for name in ("name", "kind", "outcome", "limit", "observed")}
    check |= {"is_lower_bound": row["lower_bound"], "is_unsafe": row["unsafe"]}
    if all(today.get(name) == check[name] for name in ("outcome", "observed")):
        return {**today, **check}
    for finding in findings:
        is_reason = finding["code"] == row["reason"] and finding["metric"] != row["name"]
        if is_reason and finding["fields"].get("name", row["name"]) == row["name"]:
            check |= {"reason": finding["code"], "fields": finding["fields"]}
    return check | {"is_minimum": today.get("is_minimum", False)}
