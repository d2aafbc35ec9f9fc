"""DataFrames: their columns and types, with rows and without; and what it costs not to ask for them."""

from __future__ import annotations

import subprocess
import sys

import pandas as pd
import pytest

from analysis.examples import split_brain
from analysis.result import Result
from protocols.api import SECOND
from sim.trace.client_stats import OperationTally
from sim.trace.records import (
    Campaigned,
    Led,
    Message,
    Operation,
    Record,
    Served,
    Stalled,
    Violated,
    WriteJudged,
)
from tests.support.handmade_runs import BOUND, crash, recorded, run
from tests.support.paths import ROOT

COLUMNS = {
    "elections": {
        "fault_at_s": "float64", "cause": "string", "old_leader": "string", "old_term": "Int64",
        "new_leader": "string", "new_term": "Int64", "serving_leader": "string", "serving_term": "Int64",
        "elected_s": "float64", "announced_s": "float64", "served_s": "float64", "answered_s": "float64",
        "end_s": "float64", "not_recovered": "bool", "until_outage_s": "float64",
        "detection_s": "float64", "candidacy_s": "float64",
        "failed_rounds_s": "float64", "last_round_s": "float64",
        "votes_s": "float64", "first_service_s": "float64", "split_rounds": "Int64",
    },
    "leaderships": {
        "node": "string", "term": "Int64", "from_s": "float64", "to_s": "float64", "duration_s": "float64",
        "ended_by": "string",
    },
    "split_brain": {
        "from_s": "float64", "to_s": "float64", "duration_s": "float64", "nodes": "object", "terms": "object",
        "fault": "Int64", "cause": "string", "stale_writes": "Int64", "rejected_writes": "Int64",
    },
    "outages": {
        "from_s": "float64", "to_s": "float64", "duration_s": "float64", "kind": "string",
        "recovered": "bool", "fault": "Int64", "cause": "string", "old_leader": "string",
        "new_leader": "string", "until_outage_s": "float64", "election_s": "float64",
        "recovery_s": "float64", "downtime_s": "float64",
    },
    "operations": {
        "invoked_at_s": "float64", "completed_at_s": "float64", "latency_s": "float64", "client": "string",
        "serial": "Int64", "command": "object", "outcome": "string", "value": "object", "attempts": "Int64",
        "node": "string", "term": "Int64",
    },
    "messages": {
        "sent_at_s": "float64", "at_s": "float64", "latency_s": "float64", "source": "string",
        "target": "string", "type": "string", "outcome": "string", "fields": "object",
    },
    "events": {
        "at_s": "float64", "at_ns": "Int64", "kind": "string", "node": "string", "term": "Int64",
        "values": "object",
    },
}  # fmt: skip


def busy() -> Result:
    """Return a run with something in every table."""
    events: list[Record] = [
        Campaigned(4 * SECOND, "a", 1), Led(6 * SECOND, "a", 1), Served(10 * SECOND, "a", 1),
        Led(20 * SECOND, "b", 2), Served(21 * SECOND, "b", 2), *crash(25 * SECOND, "a", 1),
        Stalled(29 * SECOND, "b", 2, 28 * SECOND),
    ]  # fmt: skip
    operations = [
        Operation(3 * SECOND, -1, "k", 2, ("get", "x"), "info", None, 4, "", 0),
        Operation(SECOND, 3 * SECOND, "k", 1, ("put", "x", 1), "ok", 1, 1, "a", 1),
    ]
    messages = [
        Message(5 * SECOND, 4 * SECOND, "a", "b", "RequestVote", "delivered", {"term": 1}),
        Message(6 * SECOND, 6 * SECOND, "a", "c", "RequestVote", "lost", {"term": 1}),
    ]
    return run(recorded(*events, end=30 * SECOND), [*operations, *messages])


@pytest.mark.parametrize("name", sorted(COLUMNS))
def test_columns_and_types_are_the_same_with_and_without_rows(name: str) -> None:
    """So that what was written for one run works on a run in which nothing happened."""
    empty = run([*recorded(end=0)[:1]], tally=OperationTally(BOUND))
    table = getattr(split_brain() if name == "split_brain" else busy(), name)
    bare = getattr(empty, name)

    assert {column: str(dtype) for column, dtype in table.dtypes.items()} == COLUMNS[name]
    assert {column: str(dtype) for column, dtype in bare.dtypes.items()} == COLUMNS[name]
    assert len(table) > 0
    assert len(bare) == {"elections": 1, "events": 1}.get(name, 0)


def test_elections_in_seconds_with_missing_values() -> None:
    """a is overtaken by b at 20, without a candidacy; nobody was told, no client asked."""
    table = busy().elections

    assert table["fault_at_s"].tolist() == [0, 20]
    assert table["elected_s"].tolist() == [6, 0]
    assert table["served_s"].tolist() == [10, 1]
    assert table["answered_s"].isna().tolist() == [True, True]
    assert table["detection_s"].fillna(-1).tolist() == [4, -1]
    assert table["new_leader"].tolist() == ["a", "b"]


def test_intervals_in_seconds() -> None:
    """a leads from 6 s to 25 s, and b from 20 s to the end. A write stalls b from 28 s to 29 s."""
    found = busy()

    assert found.leaderships["duration_s"].tolist() == [19, 10]
    assert found.outages[["from_s", "duration_s", "recovered"]].values.tolist()[-1] == [28, 1, True]


def test_operations_in_order_of_invocation() -> None:
    """One that was open at the end has no completion and no latency."""
    table = busy().operations

    assert table["serial"].tolist() == [1, 2]
    assert table["latency_s"].fillna(-1).tolist() == [2, -1]
    assert table["completed_at_s"].isna().tolist() == [False, True]
    assert table["command"].tolist() == [("put", "x", 1), ("get", "x")]


def test_messages_have_a_latency_if_they_arrived() -> None:
    """One that was lost has none, and is listed all the same."""
    table = busy().messages

    assert table["latency_s"].fillna(-1).tolist() == [1, -1]
    assert table["outcome"].tolist() == ["delivered", "lost"]
    assert table["fields"].tolist() == [{"term": 1}] * 2


def test_events_merge_trace_events_and_details() -> None:
    """In order of time; what has no column of its own is in `values`."""
    found = busy()
    found.records.insert(-1, Violated(26 * SECOND, "fencing", ("r",), "x", ""))
    table = found.events

    assert table["at_ns"].is_monotonic_increasing
    assert len(table) == len(found.records) + len(found.details)
    violation = table[table["kind"] == "violated"].iloc[0]
    assert (violation["at_s"], pd.isna(violation["node"]), pd.isna(violation["term"])) == (26, True, True)
    assert violation["values"] == {
        "property": "fencing", "nodes": ("r",), "evidence": "x", "broken_assumption": "",
    }  # fmt: skip


def test_an_effect_keeps_its_resource_in_values() -> None:
    """`node` is who issued it."""
    found = run(recorded(WriteJudged(5, "r", "a", 1, True, 2)))
    row = found.events.iloc[-2]

    assert (row["node"], row["term"], row["values"]["resource"]) == ("a", 1, "r")


def test_a_plain_run_imports_no_table_library() -> None:
    """A verdict and all metrics come without pandas, numpy, scipy and matplotlib."""
    code = (
        "import sys, analysis.result; "
        "print([m for m in ('pandas', 'numpy', 'scipy', 'matplotlib', 'simpy') if m in sys.modules])"
    )
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=True)

    assert done.stdout.strip() == "[]"
