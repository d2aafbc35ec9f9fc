"""List the names in saved results. For a release: python -m tests.support.saved_names > names.json"""

import json
from dataclasses import MISSING, fields
from string import Formatter

from analysis.checks import CheckResult
from analysis.measures.columns import stored_columns
from analysis.render.catalogue import catalogue
from analysis.saved.parts import STORED
from sim.interface import Argument
from sim.trace.records import BY_KIND


def list_names() -> dict[str, dict[str, str]]:
    """Return the fields of each record, finding and table. "needed" means that reading fails without it."""
    names = {f"table {table}": stored_columns(table) for table in STORED}
    names["check"] = {
        name: "" if name in CheckResult._field_defaults else "needed" for name in CheckResult._fields
    }
    for kind, record in BY_KIND.items():
        names[f"record {kind}"] = {f.name: "needed" if f.default is MISSING else "" for f in fields(record)}
    for code, entry in catalogue().items():
        slots = {slot for _, slot, _, _ in Formatter().parse(entry.one + entry.many) if slot}
        names[f"finding {code}"] = dict.fromkeys(
            sorted(slots - {"runs", "total", *Argument.__members__}), "needed"
        )
    return names


if __name__ == "__main__":
    print(json.dumps(list_names(), separators=(",", ":")))
