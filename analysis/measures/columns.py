"""The name, type and description of every table column, and how the tables of one run are built.

A column whose name ends in `_s` is in seconds, and is read from the attribute of the same name that ends in
`_ns`. Other columns are read from the attribute of their own name, unless `_READERS` has an entry. To add a
column, add the attribute to the class of the rows and a line to `_DEFINITIONS`.
"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Callable, Iterable
from operator import attrgetter
from typing import TYPE_CHECKING, Any, TypeVar

from analysis.measures.election_phases import ELECTED, PHASES
from analysis.measures.facts import Facts
from analysis.measures.metrics import METRICS
from analysis.measures.verdict import bounds
from sim.errors import UserError
from sim.trace.records import AnomalyDetected, Message, Operation, as_dict, kind_of

if TYPE_CHECKING:
    import pandas as pd

Columns = dict[str, str]
"""Column names in order, each with its kind, which is a key of `_KIND_NAMES`."""
_KIND_NAMES = {
    "float": "float", "int": "integer", "bool": "boolean", "text": "string", "any": "object",
    "texts": "tuple of strings", "ints": "tuple of integers",
}  # fmt: skip
_Function = TypeVar("_Function", bound=Callable[..., Any])

_INTERVAL = """
    from_s      float  start, counted from the start of the run
    to_s        float  end, or the end of the run
    duration_s  float  to_s - from_s"""

# One line per column: name, kind, description. "key" and "outcome" are parts of other tables.
_DEFINITIONS = {
    "key": """
    scenario  text  name of the scenario
    protocol  text  name of the protocol
    seed      int   seed of the run; in a sweep, one column `vary.<path>` per varied setting precedes it""",
    "outcome": """
    digest      text   hash of the trace; equal digests mean identical runs
    verdict     text   "pass", "fail", "inconclusive" or, in a sweep, "crashed"
    reason      text   the most serious reason why the run did not pass
    violated    text   the violated properties, separated by commas
    error       text   the exception of a crashed run
    duration_s  float  simulated duration of the run""",
    "elections": f"""
    fault_at_s       float  when a new leader became necessary; the other times count from here
    cause            text   "start", "crash", "pause", "partition", "quorum", "unforced" or another fault
    old_leader       text   the previous leader; empty at the start of the run
    old_term         int    its term; 0 at the start of the run
    new_leader       text   the first node to become leader in a higher term
    new_term         int    its term
    serving_leader   text   the first new leader to commit a command
    serving_term     int    its term
    elected_s        float  {ELECTED["elected"]}
    announced_s      float  {ELECTED["announced"]}
    served_s         float  {ELECTED["served"]}
    answered_s       float  {ELECTED["answered"]}
    end_s            float  until the end of the run; a time that is NaN was not reached by then
    not_recovered    bool   whether the run ended before a new leader was elected
    led_on_s         float  until the old leader stopped working
    detection_s      float  {PHASES["detection"]}
    candidacy_s      float  {PHASES["candidacy"]}
    failed_rounds_s  float  the part of candidacy_s before the first candidacy in the winning term
    last_round_s     float  the rest of candidacy_s
    votes_s          float  {PHASES["votes"]}
    first_service_s  float  {PHASES["first_service"]}
    split_rounds     int    terms with a candidate but no winner""",
    "failovers": f"""{_INTERVAL}
    planned     bool   whether the old leader resigned, or was asked to stop or to hand over
    fault       int    index in the scenario's `faults:` of the fault that caused it; <NA> if none did
    cause       text   action of that fault, such as "crash"
    old_leader  text   the last working leader before it
    new_leader  text   the next working leader, possibly the same node; <NA> if the run ended first
    led_on_s    float  how long the old leader kept working after the fault
    election_s  float  until the next leader was elected; NaN if there was no successful election
    down_s      float  time without a working leader; below duration_s if one worked briefly in between
    recovery_s  float  the part of down_s in which a majority was up and connected""",
    "leaderships": f"""
    node      text  the leader
    term      int   its term{_INTERVAL}
    ended_by  text  "crash", "new term", "end" (of the run), or the protocol's reason for stepping down""",
    "incidents": f"""
    kind    text   "overlap", "same_term", "stale_write" or "lost_write"{_INTERVAL}
    nodes   texts  the nodes involved
    terms   ints   the term of each of these nodes; empty for a lost write
    cause   text   the most likely cause, such as "partition (fault 0)"
    detail  text   further evidence, if any""",
    "anomalies": """
    at_s      float  when it occurred, counted from the start of the run
    anomaly   text   its kind, such as "jobs_run_twice"
    resource  text   the resource at which it occurred
    node      text   the node that caused it; empty if no single node did
    term      int    that node's term, or -1
    amount    int    how many occurrences the row stands for
    detail    text   further evidence, with the responsible line of code if it is known""",
    "assumptions": """
    bound          text   "clock_rate", "clock_error", "pause" or "delay"
    unit           text   unit of the numbers in the row: "ppm" or "s"
    assumed        float  the limit that the protocol assumes; NaN if it has none
    must_tolerate  float  the limit in the scenario's `must_tolerate:`; NaN if it has none
    measured       float  the worst value in the run
    worst_of       text   the node or link with that value
    exceeded_by    float  measured - assumed; NaN if the assumption held""",
    "outages": f"""
    view             text   "system" (no working leader), "leadership" (no leader) or "client"{_INTERVAL}
    no_majority_s    float  the part in which no majority was up and connected
    with_majority_s  float  the rest, in which a leader could have been elected
    cause            text   the most likely cause, such as "start" or "crash (fault 0)\"""",
    "operations": """
    invoked_at_s    float  when the client first sent it, counted from the start of the run
    completed_at_s  float  when it completed; NaN if it was pending at the end of the run
    latency_s       float  completed_at_s - invoked_at_s
    client          text   the client
    serial          int    the client's sequence number for it
    command         any    the command, as a tuple
    outcome         text   "ok", "fail" (certainly not executed) or "info" (unknown), as in Jepsen
    value           any    the result
    attempts        int    requests sent, including retries
    node            text   the node that answered; empty if none did
    term            int    that node's term""",
    "messages": """
    sent_at_s  float  when it was sent, counted from the start of the run
    at_s       float  when it arrived or was dropped
    latency_s  float  at_s - sent_at_s; NaN unless it was delivered
    source     text   the sender
    target     text   the receiver
    type       text   the class of the message
    outcome    text   "delivered", "lost", "cut" (partition), "down" (no process) or "ignored" (no handler)
    fields     any    its contents, as a dict""",
    "events": """
    at_s    float  when it happened, counted from the start of the run
    at_ns   int    the same time in nanoseconds, without rounding
    kind    text   the kind of trace event, such as "led"
    node    text   the node, if the event has one
    term    int    the term, if the event has one
    values  any    the event's other fields, as a dict""",
}


def _definitions(table: str) -> list[list[str]]:
    return [line.split(maxsplit=2) for line in _DEFINITIONS[table].strip().splitlines()]


TABLES: dict[str, Columns] = {
    table: {name: kind for name, kind, _ in _definitions(table)} for table in _DEFINITIONS
}
"""The columns of each table, without those of `KEY`."""
KEY = TABLES.pop("key")
"""The first columns of every table that can hold several runs."""
OUTCOME = TABLES.pop("outcome")
TABLES["runs"] = OUTCOME | {
    name: "int" if metric.unit in ("count", "bytes") else "float" for name, metric in METRICS.items()
}


def with_columns(function: _Function) -> _Function:
    """Replace each docstring line of the form `{columns of TABLE}` by a list of that table's columns."""

    def listed(match: re.Match[str]) -> str:
        indent, table = match.groups()
        columns: list[tuple[str, str, str]]
        if table == "metrics":
            columns = [(name, metric.unit, metric.doc) for name, metric in METRICS.items()]
        else:
            columns = [
                (name, "seconds" if name.endswith("_s") else _KIND_NAMES[kind], doc)
                for name, kind, doc in _definitions(table)
            ]
        items = (f"- `{name}` ({unit}): {doc}." for name, unit, doc in columns)
        wrapper = textwrap.TextWrapper(110, initial_indent=indent, subsequent_indent=indent + "  ")
        return "\n".join(map(wrapper.fill, items))

    function.__doc__ = re.sub(r"(?m)^( *)\{columns of (\w+)\}$", listed, function.__doc__ or "")
    return function


def reader(name: str) -> Callable[[Any], Any]:
    """Return a function that reads a column from a row object, converting nanoseconds to seconds."""
    if not name.endswith("_s"):
        return attrgetter(name)
    value_ns = attrgetter(name.removesuffix("_s") + "_ns")

    def seconds(row: Any) -> float | None:
        time_ns = value_ns(row)
        return None if time_ns is None else time_ns / 1e9

    return seconds


def readers(table: str) -> dict[str, Callable[[Any], Any]]:
    """Return the reader of each column of a table."""
    return {name: _READERS.get((table, name)) or reader(name) for name in TABLES[table]}


def _values(row: Any) -> dict[str, Any]:
    others = ("at_ns", "kind", "node", "term")
    return {name: value for name, value in as_dict(row).items() if name not in others}


_READERS: dict[tuple[str, str], Callable[[Any], Any]] = {
    ("failovers", "fault"): lambda failover: failover.fault and failover.fault.fault,
    ("failovers", "cause"): lambda failover: failover.fault and failover.fault.action,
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
"""Readers of the columns that are not plain attributes of the row object."""


# Tables of one run -------------------------------------------------------------------------------

_DTYPES = {"float": "float64", "int": "Int64", "bool": "bool", "text": "string"}
LEVELS = {"operations": ("summary", "full"), "messages": ("full",)}
"""The tables that only some trace levels record, and those levels."""

_ROWS: dict[str, Callable[[Facts], Iterable[Any]]] = {
    "elections": lambda facts: facts.elections,
    "failovers": lambda facts: facts.failovers,
    "leaderships": lambda facts: facts.leaderships,
    "incidents": lambda facts: facts.incidents,
    "anomalies": lambda facts: facts.of(AnomalyDetected),
    "assumptions": lambda facts: bounds(facts.run.records),
    "outages": lambda facts: facts.outages,
    "operations": lambda facts: sorted(
        (r for r in facts.run.details if type(r) is Operation), key=attrgetter("at_ns")
    ),
    "messages": lambda facts: (record for record in facts.run.details if type(record) is Message),
    "events": lambda facts: sorted([*facts.run.records, *facts.run.details], key=attrgetter("at_ns")),
}


def frame(facts: Facts, name: str) -> pd.DataFrame:
    """Build one table of one run, without the columns of `KEY`.

    Raises:
        UserError: The run's trace level does not record the rows of this table.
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
    """Return a series with the dtype that tables use for this kind of column."""
    import pandas as pd

    return pd.Series(list(values), dtype=_DTYPES.get(kind, "object"))
