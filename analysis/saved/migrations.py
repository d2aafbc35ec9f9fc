"""The differences between what earlier releases saved and today's names.

A name is never used again for another quantity, so a change needs at most a line in one of these tables, and
no chain of versions. tests/repository/test_saved_names.py says when a line is missing.
"""

import json
from collections.abc import Mapping
from typing import Any

from analysis.render import Finding
from analysis.render.catalogue import fill

FORMER_KINDS: dict[str, str] = {}
"""Today's name of each kind of record that a release has saved under another."""
DROPPED = {
    "fault_started": ("names_node",),
    "run_started": ("random_timeout", "changed_tick"),
    "runs": ("random_timeout", "changed_tick"),
}
"""The fields and columns that are no longer read, by today's kind of their record or by their table."""
ADDED_FIELDS: dict[str, dict[str, object]] = {
    "recovery-overdue": {"when": ""},
    "downtime-unfinished": {"advice": ""},
    "no-fsync": {"accept": "--set accept=no-fsync"},
    "requirement-beyond-model": {"size": ""},
    "violation-excused": {
        "what": "{properties:and} was violated",
        "because": "the run broke an assumption ({excuse})",
        "causes": [],
    },
}
"""The fields that findings have gained, with their values for earlier ones. Texts may use the old fields."""
RELEASE_OF_FORMAT = {22: "7.0.0", 23: "7.1.0"}
"""The formats of sweeps whose configurations do not name their release."""
CHECK_BY_POSITION = (
    "name", "kind", "outcome", "limit", "observed", "is_lower_bound", "is_unsafe", "counted_by",
    "one_seed_suffices", "reason", "fields", "fix", "seed", "runs", "is_minimum", "wait_s", "is_handover",
    "after_end_s", "never_recovered",
)  # fmt: skip
"""Those formats saved a check as a list of these fields, with which `CheckResult` therefore has to begin."""


def read_notice(saved: Mapping[str, Any]) -> Finding:
    """Return the finding that any release has saved with `Finding.as_dict`."""
    return Finding.from_dict({**saved, "fields": _add_fields(saved["code"], saved["fields"])})


def upgrade_findings(cell: str) -> str:
    """Return a cell of the column `findings` with today's fields."""
    if not _may_lack_fields(cell):
        return cell
    findings = []
    for code, fields, *rest in json.loads(cell):
        findings.append([code, _add_fields(code, fields), *rest])
    return json.dumps(findings)


def upgrade_checks(cell: str) -> str:
    """Return a cell of the column `checks` in which the findings behind the checks have today's fields."""
    if not _may_lack_fields(cell):
        return cell
    checks = []
    for saved in json.loads(cell):
        check = saved if isinstance(saved, dict) else dict(zip(CHECK_BY_POSITION, saved, strict=False))
        if check.get("fields") is not None:
            check["fields"] = _add_fields(check["reason"], check["fields"])
        checks.append(check)
    return json.dumps(checks)


UPGRADES = {"findings": upgrade_findings, "checks": upgrade_checks}
"""The columns of `runs` that hold JSON."""


def _may_lack_fields(cell: str) -> bool:
    """Return whether a cell has to be parsed. Parsing all of them would double the time to read a sweep."""
    return any(code in cell for code in ADDED_FIELDS)


def _add_fields(code: str, fields: Mapping[str, Any]) -> dict[str, Any]:
    completed = dict(fields)
    for name, value in ADDED_FIELDS.get(code, {}).items():
        if name not in fields:
            completed[name] = fill(value, fields) if isinstance(value, str) else value
    return completed
