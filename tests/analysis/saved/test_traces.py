"""Trace files: written whole, read back as they were, and refused with file and line if corrupt."""

import json
from pathlib import Path
from typing import Any

import pytest

from analysis.saved.traces import FORMAT, VERSION, in_order, read
from sim.errors import TraceError, UserError
from sim.trace.records import (
    BY_KIND,
    AnomalyDetected,
    AnomalyTotal,
    BecameLeader,
    BecameServerLeader,
    BoundMeasured,
    Campaigned,
    CandidacyChanged,
    ClientFailed,
    ClockChanged,
    ClockRead,
    CpuOverloaded,
    Crashed,
    DeliveryOverdue,
    DiskBlocked,
    DiskWritten,
    ElectionAssessed,
    ErrorLogged,
    Exited,
    FaultContinued,
    FaultEnded,
    FaultStarted,
    FirstAnswerReceived,
    FsyncCompleted,
    LastContact,
    LeaderKnown,
    LeadershipChecked,
    LinksCut,
    LinksHealed,
    LockDeleted,
    LostLeadership,
    LostServerLeadership,
    Measured,
    MembersChanged,
    Message,
    Narrated,
    NodeAssessed,
    Noted,
    Operation,
    Paused,
    Printed,
    ProcessRaised,
    ProcessWaiting,
    ReadsChecked,
    ReadyToServe,
    ReasonLogged,
    Record,
    Resumed,
    RunEnded,
    RunStarted,
    SaveStarted,
    Started,
    StartRefused,
    StateLost,
    TimerFired,
    TimerSet,
    TokenSeen,
    Violated,
    WaitBegan,
    WorkCancelled,
    WritePending,
    WriteReachedStore,
    WriteStalled,
)
from tests.support.trace_files import write_trace

# One of every kind, in order of time, with what JSON might spoil: nested tuples, quotes, letters of all
# alphabets, line separators, integers beyond 2**53 and a float.
SAMPLE: list[Record] = [
    RunStarted(0, "a \"name\"", "raft", 2**64 - 1, 10**10, ("n1", "n2"), ("n1", "n2"), ("c1",), (), 10**9),
    Started(0, "n1", 0),
    Campaigned(1, "n1", 1),
    BecameLeader(2, "n1", 1),
    LeaderKnown(3, "n2", "n1", 1),
    ReadyToServe(4, "n1", 1),
    FirstAnswerReceived(5, "c1", "n1", 1),
    Operation(5, -1, "c1", 1, ("cas", "k", None, "v"), "info", None, 3, "", 0),
    Operation(5, 6, "c1", 2, ("get", "käse\u2028"), "ok", "日本", 1, "n1", 1),
    Message(6, 5, "n1", "n2", "AppendEntries", "delivered", {"term": 1, "entries": [[1, ["put", "k", 2]]]},
            "append entries"),
    SaveStarted(7, "n1", "HardState", {"current_term": 1, "voted_for": None}),
    FsyncCompleted(8, "n1", 2), TimerSet(8, "n1", "election", 1), TimerFired(9, "n1", "election"),
    Narrated(10, "n1", "gave up on {leader}", {"leader": "n2"}, 3), ClockRead(10, "n1", -0.5, 7),
    Printed(10, "n1", "<b>leading</b>"),
    Noted(10, "n1", "vote_refused", {"candidate": "n2", "term": 2, "reason": "log is\nolder"}),
    WriteStalled(11, "n1", 1, 2**53 + 1, 2**53 + 3),
    MembersChanged(11, "n1", ("n1", "n2"), ("n1",), ()),
    Paused(12, "n1"), Resumed(13, "n1"), DiskBlocked(13, "n1", True),
    LinksCut(14, (("n1", "n2"), ("n2", "n1"))), LinksHealed(15, ()),
    FaultStarted(16, 0, "crash", ("n1",), "why"),
    FaultContinued(17, 0, ("n1",)),
    FaultEnded(17, 0, "crash", ("n1", "n2")),
    ClockChanged(18, "n1", -5, 0.1),
    WriteReachedStore(19, "r1", "n1", 1, True, 0),
    AnomalyDetected(19, "jobs_run_twice", "r1", "n1", 1, 2, "job 7"),
    TokenSeen(19, "r1", "n1", 1),
    WritePending(19, "r1", "n1", 2),
    WorkCancelled(19, "n1", 21),
    AnomalyTotal(19, "jobs_run_twice", 2),
    BoundMeasured(19, "pause", None, 10**9, 5, "n1"),
    ReadsChecked(19, False, ""),
    Violated(20, "election_safety", ("n1", "n2"), "both lead in 1", ""),
    LockDeleted(20, "n1", 0, 19),
    BecameServerLeader(20, "s1", 7),
    LostServerLeadership(20, "s1", 7, "no quorum"),
    LostLeadership(21, "n1", 1, "crashed"),
    Crashed(21, "n1", "crash", False),
    NodeAssessed(21, "n1", True, False, False), NodeAssessed(21, "n2", False, True, False),
    ElectionAssessed(21, "no quorum", "One of two."), ElectionAssessed(21, None, ""),
    CandidacyChanged(21, "n2", True),
    Measured(21, "n1", "timeout", 0.15),
    WaitBegan(21, "n1", "waited {lasts_ns}", 3), LastContact(21, "n1", 14), ClientFailed(21, "c1", 5, 21),
    ClientFailed(21, "c2", 5, 21, last_sent_ns=6, idle_since_ns=8),
    DeliveryOverdue(21, "r1", 5, 21), CpuOverloaded(21, "n1", 5),
    Exited(21, "n2", "lease lost", -1),
    StartRefused(22, "n1", "checksum mismatch"),
    DiskWritten(22, "n1"),
    LeadershipChecked(22, "n1", False),
    StateLost(22, ("n1",), "n1's disk was wiped"),
    ProcessRaised(22, "n2", "KeyError", "1", "  File \"a.py\", line 1, in f\n", True),
    ErrorLogged(22, "n2", "lost n1", "lost *", "a.py:1 in f", True),
    ProcessWaiting(23, "n2", ("a.py:1 in f",)),
    ReasonLogged(23, "n2", "Patroni", "demoted self"),
    RunEnded(23, "duration"),
]  # fmt: skip


@pytest.fixture
def written(tmp_path: Path) -> Path:
    """Return a file with the sample, as JSON lines."""
    path = tmp_path / "trace.jsonl"
    write_trace(path, SAMPLE)
    return path


# Round trips -------------------------------------------------------------------------------------


def test_the_sample_has_every_kind() -> None:
    """A new kind of record must be added above."""
    assert set(BY_KIND.values()) == {type(record) for record in SAMPLE}


def test_every_kind_of_record_comes_back_as_it_was(tmp_path: Path) -> None:
    """Equal records, tuples as tuples, numbers to the last digit."""
    path = tmp_path / "new" / "directory" / "trace.jsonl"
    write_trace(path, SAMPLE)

    assert read(path) == SAMPLE
    assert list(path.parent.iterdir()) == [path]


def test_records_are_written_in_order_of_time(tmp_path: Path) -> None:
    """`run_started` first and `run_ended` last, simultaneous ones in the order given."""
    first, *middle, last = SAMPLE
    write_trace(tmp_path / "trace.jsonl", [last, *middle[10:], *middle[:10], first])

    records = read(tmp_path / "trace.jsonl")
    assert sorted(records, key=lambda record: record.at_ns) == records
    assert in_order([last, *middle, first]) == records
    assert (type(records[0]), type(records[-1])) == (RunStarted, RunEnded)


def test_the_first_line_says_what_the_file_is_and_each_record_has_its_kind(written: Path) -> None:
    """Versioned JSON lines, one object a line."""
    header, *lines = written.read_text("utf-8").splitlines()

    assert json.loads(header) == {"format": FORMAT, "version": VERSION}
    kinds = [json.loads(line)["kind"] for line in lines]
    assert sorted(BY_KIND) == sorted(set(kinds))
    assert "links_cut" in kinds


# Corruption --------------------------------------------------------------------------------------


def _error(path: Path) -> str:
    with pytest.raises(TraceError) as caught:
        read(path)
    return str(caught.value)


def _lines(path: Path) -> list[bytes]:
    return path.read_bytes().splitlines(keepends=True)


@pytest.mark.parametrize("kept", [1, 2, 15, len(SAMPLE)])
def test_a_file_that_ends_after_a_whole_line_is_truncated(written: Path, kept: int) -> None:
    """The last record must be `run_ended`."""
    written.write_bytes(b"".join(_lines(written)[:kept]))

    assert f"{written}: truncated: the last record is not run_ended" == _error(written)


@pytest.mark.parametrize("lost", [3, 10])
def test_a_file_that_ends_within_a_line_names_it(written: Path, lost: int) -> None:
    """The line that cannot be parsed."""
    written.write_bytes(written.read_bytes()[:-lost])

    assert _error(written).startswith(f"{written}:{len(SAMPLE) + 1}: not a record: ")


NO_KIND = "it does not begin with a known kind"
CORRUPTIONS = {
    "no JSON": (b'{"kind":"paused",at_ns: 1}', "paused: Invalid JSON"),
    "no UTF-8": (b'{"kind":"paused","at_ns":1,"node":"\xff\xfe"}', "paused: Invalid JSON"),
    "a bomb": (b'{"kind":"noted","values":' + b"[" * 100_000, "noted: Invalid JSON"),
    "no object": (b"[1, 2]", NO_KIND),
    "an unknown kind": (b'{"kind":"exploded","at_ns":1}', NO_KIND),
    "a kind that is no text": (b'{"kind":["paused"],"at_ns":1}', NO_KIND),
    "no kind": (b'{"at_ns":1,"node":"n1"}', NO_KIND),
    "a field missing": (b'{"kind":"paused","at_ns":1}', "paused.node: "),
    "a wrong type": (b'{"kind":"paused","at_ns":"1","node":"n1"}', "paused.at_ns: "),
    "a wrong type in a list": (b'{"kind":"links_cut","at_ns":1,"links":[["n1",2]]}', "links_cut.links.0.1: "),
    "an unknown choice": (
        b'{"kind":"election_assessed","at_ns":1,"blocked":"x","explanation":""}',
        "election_assessed.blocked: ",
    ),
    "a field too many": (b'{"kind":"run_ended","at_ns":1,"reason":"x","so":1}', "run_ended.so: "),
}


def test_a_list_that_has_a_default_may_be_left_out(written: Path) -> None:
    """The last record is read without `checked` and `skipped`."""
    last = b'{"kind":"run_ended","at_ns":23,"reason":"duration"}\n'
    written.write_bytes(b"".join([*_lines(written)[:-1], last]))

    assert read(written) == SAMPLE


@pytest.mark.parametrize("corruption", CORRUPTIONS)
def test_a_corrupt_line_is_named(written: Path, corruption: str) -> None:
    """File and line, and what is wrong with it."""
    line, message = CORRUPTIONS[corruption]
    lines = _lines(written)
    lines[6] = line + b"\n"
    written.write_bytes(b"".join(lines))

    assert _error(written).startswith(f"{written}:7: not a record: {message}")


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"", ":1: not a leadersim trace"),
        (b"PK\x03\x04\xff\xff\n", ":1: not a leadersim trace"),
        (b"[]\n", ":1: not a leadersim trace"),
        (b'{"kind":"run_started"}\n', ":1: not a leadersim trace"),
        (b'{"format":"leadersim-trace","version":11}\n', ": saved by a leadersim before 7.0 (format 11)"),
        (b'{"format":"leadersim-trace","version":999}\n', ": saved by a newer leadersim (format 999)"),
        (b'{"format":"leadersim-trace"}\n', ": damaged: the number of its format is missing"),
    ],
)
def test_a_file_that_is_no_trace_or_newer_is_refused(tmp_path: Path, content: bytes, message: str) -> None:
    """One line, which says so."""
    path = tmp_path / "x.jsonl"
    path.write_bytes(content)

    assert _error(path).startswith(f"{path}{message}")


@pytest.mark.parametrize("pair", [("name",), 5])
def test_a_malformed_pair_in_a_record_is_refused(tmp_path: Path, pair: Any) -> None:
    path = tmp_path / "x.jsonl"
    write_trace(path, [SAMPLE[0], RunEnded(1, "duration", deviations=(pair,))])

    assert _error(path).startswith(f"{path}:3: not a record: run_ended.deviations.0")


def test_a_file_that_is_not_there_is_a_user_error(tmp_path: Path) -> None:
    assert "No such file" in _error(tmp_path / "trace.jsonl")


# Writing -----------------------------------------------------------------------------------------


@pytest.mark.parametrize("below", ["", "deeper"])
def test_a_directory_that_cannot_be_written_is_one_user_error(tmp_path: Path, below: str) -> None:
    """The path of the directory is taken by a file."""
    file = tmp_path / "file"
    file.write_text("I am not a directory")
    path = file / below / "trace.jsonl"

    with pytest.raises(UserError) as caught:
        write_trace(path, SAMPLE)
    assert str(caught.value).startswith(f"cannot write {path}: ")
    assert "\n" not in str(caught.value)


def test_a_target_that_is_a_directory_is_one_user_error(tmp_path: Path) -> None:
    """The error leaves no temporary file behind."""
    (tmp_path / "trace.jsonl").mkdir()

    with pytest.raises(UserError, match="cannot write"):
        write_trace(tmp_path / "trace.jsonl", SAMPLE)
    assert [entry.name for entry in tmp_path.iterdir()] == ["trace.jsonl"]
