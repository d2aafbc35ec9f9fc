"""DataFrames: their columns and types, with rows and without; and what it costs not to ask for them."""

import subprocess
import sys

import pandas as pd
import pytest

from analysis.examples import split_brain, three_elections
from analysis.results.result import Result
from protocols.api import SECOND
from sim.trace.client_stats import OperationTally
from sim.trace.records import (
    BecameLeader,
    Campaigned,
    LastContact,
    Message,
    Operation,
    ReadyToServe,
    Record,
    Violated,
    WriteReachedStore,
    WriteStalled,
)
from tests.support.paths import ROOT
from tests.support.synthetic_runs import BOUND, crash, recorded, run

COLUMNS = {
    "timeline": {
        "start": "float64", "end": "float64", "length": "float64", "leaders": "object", "split_brain": "bool",
        "served": "float64", "in_period": "bool", "event": "string", "change": "Int64",
    },
    "leader_changes": {
        "onset": "float64", "last_contact": "float64", "from_last_contact": "bool",
        "fault": "Int64", "cause": "string", "graceful": "bool", "planned": "bool",
        "old_leader": "string", "old_term": "Int64", "new_leader": "string", "new_term": "Int64",
        "elected_at": "float64", "election_time": "float64", "blocked_time": "float64",
        "failover_time": "float64", "downtime": "float64", "recovered": "bool",
        "election_time_at_least": "float64", "failover_time_at_least": "float64",
        "detection_time": "float64", "failed_rounds_time": "float64", "candidacy_time": "float64",
        "votes_time": "float64", "announcement_time": "float64", "answer_time": "float64",
    },
    "leaderships": {
        "node": "string", "term": "Int64", "start": "float64", "end": "float64", "length": "float64",
        "ended_by": "string",
    },
    "split_brain": {
        "start": "float64", "end": "float64", "length": "float64", "recovered": "bool",
        "leaders": "object", "terms": "object",
        "fault": "Int64", "cause": "string", "stale_writes": "Int64", "rejected_writes": "Int64",
    },
    "outages": {
        "start": "float64", "end": "float64", "length": "float64", "unserved": "float64",
        "downtime": "float64", "recovered": "bool", "fault": "Int64", "cause": "string",
        "leader_change": "bool", "reason": "string", "reason_downtime": "float64",
    },
    "operations": {
        "invoked_at": "float64", "completed_at": "float64", "latency": "float64", "client": "string",
        "serial": "Int64", "command": "object", "outcome": "string", "value": "object", "attempts": "Int64",
        "node": "string", "term": "Int64",
    },
    "messages": {
        "sent_at": "float64", "time": "float64", "latency": "float64", "source": "string",
        "target": "string", "type": "string", "outcome": "string", "fields": "object",
    },
    "events": {
        "time": "float64", "time_ns": "Int64", "kind": "string", "node": "string", "term": "Int64",
        "values": "object",
    },
}  # fmt: skip


def busy() -> Result:
    """Return a run with something in every table."""
    events: list[Record] = [
        Campaigned(4 * SECOND, "a", 1), BecameLeader(6 * SECOND, "a", 1), ReadyToServe(10 * SECOND, "a", 1),
        LastContact(20 * SECOND, "a", 18 * SECOND),
        BecameLeader(20 * SECOND, "b", 2), ReadyToServe(21 * SECOND, "b", 2), *crash(25 * SECOND, "a", 1),
        WriteStalled(29 * SECOND, "b", 2, 28 * SECOND, 29 * SECOND),
    ]  # fmt: skip
    operations = [
        Operation(3 * SECOND, -1, "k", 2, ("get", "x"), "info", None, 4, "", 0),
        Operation(SECOND, 3 * SECOND, "k", 1, ("put", "x", 1), "ok", 1, 1, "a", 1),
    ]
    messages = [
        Message(5 * SECOND, 4 * SECOND, "a", "b", "RequestVote", "delivered", {"term": 1}, "request vote"),
        Message(6 * SECOND, 6 * SECOND, "a", "c", "RequestVote", "lost", {"term": 1}, "request vote"),
    ]
    return run(recorded(*events, end=30 * SECOND), [*operations, *messages])


@pytest.mark.parametrize("name", sorted(COLUMNS))
def test_columns_and_types_are_the_same_with_and_without_rows(name: str) -> None:
    """Code that was written for one run must work on a run in which nothing happened."""
    empty = run([*recorded(end=0)[:1]], tally=OperationTally(BOUND))
    table = getattr(split_brain() if name == "split_brain" else busy(), name)
    bare = getattr(empty, name)

    assert {column: str(dtype) for column, dtype in table.dtypes.items()} == COLUMNS[name]
    assert {column: str(dtype) for column, dtype in bare.dtypes.items()} == COLUMNS[name]
    assert len(table) > 0
    assert len(bare) == {"events": 1, "timeline": 1}.get(name, 0)


def test_the_timeline_has_one_row_for_each_state() -> None:
    """Each leader serves 30 ms after its election. The second one crashes too, and has no successor."""
    timeline = three_elections().timeline.fillna({"event": "", "change": -1})
    rows = timeline[["start", "end", "leaders", "served", "in_period", "event", "change"]]

    assert list(rows.itertuples(index=False, name=None)) == [
        (0, 0.15, (), 0, False, "", -1),
        (0.15, 0.18, ("n1",), 0, False, "", -1),
        (0.18, 10, ("n1",), 1, True, "", -1),
        (10, 10.25, (), 0, True, "leader failed", 0),
        (10.25, 10.28, ("n2",), 0, True, "successor elected", 0),
        (10.28, 25, ("n2",), 1, True, "", -1),
        (25, 30, (), 0, True, "leader failed", 1),
    ]


def test_a_leader_change_without_a_fault_has_its_times() -> None:
    """a has its last contact at 18 s. b overtakes it at 20 s, and is ready a second later."""
    assert busy().leader_changes.iloc[0].dropna().to_dict() == {
        "onset": 18, "last_contact": 18, "from_last_contact": True, "cause": "none", "planned": False,
        "graceful": False,
        "old_leader": "a", "old_term": 1, "new_leader": "b", "new_term": 2, "elected_at": 20,
        "election_time": 2, "blocked_time": 0, "failover_time": 3, "downtime": 1, "recovered": True,
        "detection_time": 2,
    }  # fmt: skip


def test_leader_changes_are_in_seconds() -> None:
    """The first is complete. The second is censored, and no majority is left for it."""
    complete, censored = (row.dropna().to_dict() for _, row in three_elections().leader_changes.iterrows())
    both = {"from_last_contact": False, "cause": "crash", "graceful": False, "planned": False}

    assert complete == both | {
        "onset": 10, "fault": 0, "old_leader": "n1", "old_term": 1, "new_leader": "n2", "new_term": 2,
        "elected_at": 10.25, "election_time": 0.25, "blocked_time": 0, "failover_time": 0.28,
        "downtime": 0.28, "recovered": True,
        "detection_time": 0.2, "failed_rounds_time": 0, "candidacy_time": 0, "votes_time": 0.05,
        "announcement_time": 0.26, "answer_time": 0.3, "last_contact": 10,
    }  # fmt: skip
    assert censored == both | {
        "onset": 25, "fault": 1, "old_leader": "n2", "old_term": 2, "blocked_time": 5, "downtime": 5,
        "recovered": False, "election_time_at_least": 5, "failover_time_at_least": 5, "last_contact": 25,
    }  # fmt: skip


def test_intervals_are_in_seconds() -> None:
    """a leads from 6 s to 25 s, and b from 20 s to the end. A write stalls b from 28 s to 29 s."""
    found = busy()

    assert found.leaderships["length"].tolist() == [19, 10]
    assert found.outages[["start", "length", "recovered"]].values.tolist()[-1] == [28, 1, True]


def test_operations_are_in_order_of_invocation() -> None:
    """One that was open at the end has no completion and no latency."""
    table = busy().operations

    assert table["serial"].tolist() == [1, 2]
    assert table["latency"].fillna(-1).tolist() == [2, -1]
    assert table["completed_at"].isna().tolist() == [False, True]
    assert table["command"].tolist() == [("put", "x", 1), ("get", "x")]


def test_messages_have_a_latency_if_they_arrived() -> None:
    """One that was lost has none, and is listed all the same."""
    table = busy().messages

    assert table["latency"].fillna(-1).tolist() == [1, -1]
    assert table["outcome"].tolist() == ["delivered", "lost"]
    assert table["fields"].tolist() == [{"term": 1}] * 2


def test_events_merge_trace_events_and_details() -> None:
    """In order of time; what has no column of its own is in `values`."""
    found = busy()
    found.records.insert(-1, Violated(26 * SECOND, "fencing", ("r",), "x", ""))
    table = found.events

    assert table["time_ns"].is_monotonic_increasing
    assert len(table) == len(found.records) + len(found.details)
    violation = table[table["kind"] == "violated"].iloc[0]
    assert (violation["time"], pd.isna(violation["node"]), pd.isna(violation["term"])) == (26, True, True)
    assert violation["values"] == {
        "property": "fencing", "nodes": ("r",), "evidence": "x", "broken_assumption": "", "excuses": (),
    }  # fmt: skip


def test_a_write_has_its_sender_as_node_and_its_store_in_values() -> None:
    """`node` is who issued it."""
    found = run(recorded(WriteReachedStore(5, "r", "a", 1, True, 2)))
    row = found.events.iloc[-2]

    assert (row["node"], row["term"], row["values"]["resource"]) == ("a", 1, "r")


@pytest.mark.slow
def test_a_plain_run_imports_no_table_library() -> None:
    """A verdict and all metrics come without pandas, numpy, scipy and matplotlib."""
    code = (
        "import sys, analysis.results.result; "
        "print([m for m in ('pandas', 'numpy', 'scipy', 'matplotlib', 'simpy') if m in sys.modules])"
    )
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=True)

    assert done.stdout.strip() == "[]"
