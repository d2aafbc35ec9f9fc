"""The phases of failovers, and what of it was waiting for disks."""

import pandas as pd
import pytest

from analysis import tables
from analysis.examples import nothing_happened, three_elections
from analysis.tables.phase_breakdown import PHASES, writes_under_way
from sim.trace.records import (
    BecameLeader,
    Campaigned,
    FirstAnswerReceived,
    FsyncCompleted,
    Message,
    ReadyToServe,
    Record,
    SaveStarted,
    Started,
)
from tests.support.synthetic_runs import crash, crash_fault, recorded, run

S = 10**9


def failover(*events: Record, details: list[Record]) -> pd.Series:
    """Return the row of phases of b's election after a, leader of term 1, has crashed at 10 s."""
    first: list[Record] = [
        Campaigned(1 * S, "a", 1),
        BecameLeader(2 * S, "a", 1),
        ReadyToServe(3 * S, "a", 1),
    ]
    records = recorded(*first, *crash_fault(10 * S, "a", 1), *events, end=60 * S)
    return tables.failover_phases(run(records, details)).iloc[0]


ELECTED: list[Record] = [
    Campaigned(12 * S, "b", 2),
    Campaigned(13 * S, "c", 2),
    Campaigned(16 * S, "c", 3),
    Campaigned(17 * S, "b", 3),
    BecameLeader(20 * S, "b", 3),
    ReadyToServe(24 * S, "b", 3),
    FirstAnswerReceived(29 * S, "k", "b", 3),
]


def test_every_second_is_in_one_phase() -> None:
    """A failed round in term 2 from 12 to 16; in term 3, c sets out before b, who wins."""
    row = failover(*ELECTED, details=[])

    assert [row[f"{phase}_time"] for phase in PHASES if phase != "disk"] == [0, 2, 4, 1, 3, 4, 5]
    assert pd.isna(row["disk_time"])
    assert row["total_time"] == 19


def test_blocked_time_is_a_phase_of_its_own() -> None:
    """There is no majority from 10.5 to 11.5, which would otherwise be detection."""
    row = failover(*crash(10 * S + S // 2, "c"), Started(11 * S + S // 2, "c", 1), *ELECTED, details=[])

    assert (row["blocked_time"], row["detection_time"], row["total_time"]) == (1, 1, 19)


def test_disks_on_the_path_are_split_off() -> None:
    """b writes its vote from 17 to 18; c, whose vote arrives last, from 18.5 to 19; x does not matter."""
    details: list[Record] = [
        SaveStarted(17 * S, "b", "Vote", {}),
        FsyncCompleted(18 * S, "b", 1),
        SaveStarted(18 * S + S // 2, "c", "Vote", {}),
        FsyncCompleted(19 * S, "c", 1),
        SaveStarted(17 * S, "x", "Vote", {}),
        FsyncCompleted(20 * S, "x", 1),
        Message(20 * S, 19 * S, "c", "b", "Reply", "delivered", {}, "ok"),
        SaveStarted(20 * S, "b", "Entry", {}),
        SaveStarted(21 * S, "b", "Entry", {}),
        FsyncCompleted(22 * S, "b", 2),
    ]
    row = failover(*ELECTED, details=details)

    assert row["disk_time"] == pytest.approx(1.5 + 2)
    assert row["votes_time"] == pytest.approx(3 - 1.5)
    assert row["first_service_time"] == pytest.approx(4 - 2)
    assert sum(row[f"{phase}_time"] for phase in PHASES) == row["total_time"]


def test_a_crash_ends_what_was_being_written() -> None:
    """Nothing of it will ever become durable."""
    records = recorded(*crash(5, "a"))

    assert writes_under_way(records, [SaveStarted(3, "a", "x", {})]) == {"a": [(3, 5)]}


def test_failover_that_is_not_over_is_open() -> None:
    """Its phases are missing, and means are over the others."""
    rows = tables.failover_phases(three_elections())

    assert rows["not_recovered"].tolist() == [False, True]
    assert rows["detection_time"].mean() == pytest.approx(0.2)


def test_run_without_failovers_has_empty_phases() -> None:
    """The start of a run is no fail-over."""
    assert tables.failover_phases(nothing_happened()).empty
