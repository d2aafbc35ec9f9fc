"""The columns of every table, how each is read, and the tables of one run.

A column whose name ends in `_s` is a length or an instant in seconds. It is read from the attribute in `_ns`
of what the row is about. So a new column is an attribute there, and a word here.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from analysis.measures.facts import Facts
from analysis.measures.metrics import METRICS
from analysis.measures.verdict import bounds
from sim.errors import UserError
from sim.trace.records import Damaged, Message, Operation, as_dict, kind_of

if TYPE_CHECKING:
    import pandas as pd

Columns = dict[str, str]
"""Name -> kind, in order: "float", "int" (may be missing), "bool", "text" (may be missing), "texts" and
"ints" (tuples), "any"."""

_MARKS = {"#": "int", "?": "bool", "*": "any", "+": "texts", "^": "ints", "%": "float"}


def columns(names: str) -> Columns:
    """Return columns by name; a mark before the name says of which kind it is, if it is no text.

    >>> columns("node #term from_s ?not_recovered")
    {'node': 'text', 'term': 'int', 'from_s': 'float', 'not_recovered': 'bool'}
    """
    return {
        name.lstrip("".join(_MARKS)): "float" if name.endswith("_s") else _MARKS.get(name[0], "text")
        for name in names.split()
    }


KEY: Columns = columns("scenario protocol #seed")
"""The first columns of every table of many runs; in those of a sweep `vary.<path>` comes before the seed."""

OUTCOME: Columns = columns("digest verdict reason violated error duration_s")

TABLES: dict[str, Columns] = {
    "elections": columns(
        """fault_at_s cause old_leader #old_term new_leader #new_term serving_leader #serving_term
        elected_s announced_s served_s answered_s end_s ?not_recovered
        led_on_s detection_s candidacy_s failed_rounds_s last_round_s votes_s first_service_s #split_rounds"""
    ),
    "failovers": columns(
        """from_s to_s duration_s ?planned #fault cause old_leader new_leader led_on_s election_s down_s
        recovery_s"""
    ),
    "leaderships": columns("node #term from_s to_s duration_s ended_by"),
    "incidents": columns("kind from_s to_s duration_s +nodes ^terms cause detail"),
    "anomalies": columns("at_s anomaly resource node #term #amount detail"),
    "assumptions": columns("bound unit %assumed %granted %measured worst_of %exceeded_by"),
    "outages": columns("view from_s to_s duration_s no_majority_s with_majority_s cause"),
    "operations": columns(
        """invoked_at_s completed_at_s latency_s client #serial *command outcome *value #attempts
        node #term"""
    ),
    "messages": columns("sent_at_s at_s latency_s source target type outcome *fields"),
    "events": columns("at_s #at_ns kind node #term *values"),
    "runs": OUTCOME
    | {name: "int" if each.unit in ("count", "bytes") else "float" for name, each in METRICS.items()},
}
"""The tables with a row for each thing that happened in a run, and that with a row for each run."""


def reader(name: str) -> Callable[[Any], Any]:
    """Return how a column is read from a row: the attribute, or seconds from nanoseconds."""
    if not name.endswith("_s"):
        return attrgetter(name)
    value_ns = attrgetter(name.removesuffix("_s") + "_ns")

    def seconds(row: Any) -> float | None:
        found = value_ns(row)
        return None if found is None else found / 1e9

    return seconds


def readers(table: str) -> dict[str, Callable[[Any], Any]]:
    """Return how each column of a table is read."""
    return {name: _OTHERS.get((table, name)) or reader(name) for name in TABLES[table]}


def _values(row: Any) -> dict[str, Any]:
    others = ("at_ns", "kind", "node", "term")
    return {name: value for name, value in as_dict(row).items() if name not in others}


_OTHERS: dict[tuple[str, str], Callable[[Any], Any]] = {
    ("anomalies", "anomaly"): attrgetter("harm"),
    ("failovers", "fault"): lambda loss: loss.fault and loss.fault.fault,
    ("failovers", "cause"): lambda loss: loss.fault and loss.fault.action,
    ("operations", "invoked_at_s"): reader("at_s"),
    ("operations", "completed_at_s"): lambda row: (
        row.completed_at_ns / 1e9 if row.completed_at_ns >= 0 else None
    ),
    ("operations", "latency_s"): lambda row: (
        (row.completed_at_ns - row.at_ns) / 1e9 if row.completed_at_ns >= 0 else None
    ),
    ("messages", "latency_s"): lambda row: (
        (row.at_ns - row.sent_at_ns) / 1e9 if row.outcome == "delivered" else None
    ),
    ("events", "kind"): lambda row: kind_of(type(row)),
    ("events", "node"): lambda row: getattr(row, "node", None),
    ("events", "term"): lambda row: getattr(row, "term", None),
    ("events", "values"): _values,
}
"""The columns that are no attribute of what the row is about."""


# Tables of one run -------------------------------------------------------------------------------

_DTYPES = {"float": "float64", "int": "Int64", "bool": "bool", "text": "string"}
LEVELS = {"operations": ("summary", "full"), "messages": ("full",)}
"""The trace levels that have a table; all levels have the others."""

_ROWS: dict[str, Callable[[Facts], Iterable[Any]]] = {
    "elections": lambda facts: facts.elections,
    "failovers": lambda facts: facts.failovers,
    "leaderships": lambda facts: facts.leaderships,
    "incidents": lambda facts: facts.incidents,
    "anomalies": lambda facts: facts.of(Damaged),
    "assumptions": lambda facts: bounds(facts.run.records),
    "outages": lambda facts: facts.outages,
    "operations": lambda facts: sorted(
        (r for r in facts.run.details if type(r) is Operation), key=attrgetter("at_ns")
    ),
    "messages": lambda facts: (record for record in facts.run.details if type(record) is Message),
    "events": lambda facts: sorted([*facts.run.records, *facts.run.details], key=attrgetter("at_ns")),
}


def frame(facts: Facts, name: str) -> pd.DataFrame:
    """Return one table of one run, without scenario, protocol and seed.

    Raises:
        UserError: the trace level of the run does not have it.
    """
    import pandas as pd

    level = facts.run.level
    if level not in LEVELS.get(name, (level,)):
        raise UserError(f"{name} are kept at trace level {' or '.join(LEVELS[name])}, not {level}")
    rows, read = list(_ROWS[name](facts)), readers(name)
    return pd.DataFrame(
        {column: series(map(read[column], rows), kind) for column, kind in TABLES[name].items()}
    )


def series(values: Iterable[Any], kind: str) -> pd.Series[Any]:
    """Return values of a kind of column as a series of the type that tables have."""
    import pandas as pd

    return pd.Series(list(values), dtype=_DTYPES.get(kind, "object"))
