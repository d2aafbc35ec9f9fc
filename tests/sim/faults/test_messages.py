"""Faults that degrade one class of message, or are triggered by its arrival."""

from typing import Any

import pytest

from leadersim import run
from sim.errors import UserError
from sim.trace.records import Crashed, Message
from tests.support.faults import scenario


def messages(faults: list[dict[str, Any]], **parts: Any) -> list[Message]:
    result = run(scenario(faults, duration="2s", **parts), seed=1, trace="full")
    return [each for each in result.details if type(each) is Message]


def degrade(message: str, **how: str) -> dict[str, Any]:
    return {"at": "0s", "degrade": {"message": message, **how}, "for": "1s"}


def test_each_degradation_has_its_own_class_of_message() -> None:
    """Two of them on one link leave each other alone, and all other messages."""
    sent = messages([degrade("request_vote", latency="30ms"), degrade("append_entries_reply", loss="100%")])

    assert {each.type for each in sent if each.at_ns - each.sent_at_ns == 30_000_000} == {"RequestVote"}
    assert {each.type for each in sent if each.outcome == "lost"} == {"AppendEntriesReply"}


def test_a_message_is_known_inside_a_connection() -> None:
    sent = messages([degrade("notification", loss="100%")], protocol={"name": "zookeeper-ensemble"})

    assert {each.type for each in sent if each.outcome == "lost"} == {"Notification"}


def test_a_fault_begins_when_a_message_arrives() -> None:
    """At its receiver, and in the same way at every level of the trace."""
    crash = {"when": {"event": "received", "message": "append_entries"}, "crash": "that node"}
    first = next(each for each in messages([crash]) if each.type == "AppendEntries")
    records = run(scenario([crash], duration="2s"), seed=1).records

    assert [(r.at_ns, r.node) for r in records if type(r) is Crashed] == [(first.at_ns, first.target)]


def test_other_events_have_no_message() -> None:
    with pytest.raises(UserError, match="only to the event received, not to crashed"):
        messages([{"when": {"event": "crashed", "message": "ping"}, "crash": "n1"}])


@pytest.mark.parametrize(
    ("parts", "told"),
    [
        (
            {"faults": [{"at": "1s", "degrade": {"message": "requst_vote", "loss": "5%"}, "for": "1s"}]},
            "degrade.message: unknown message 'requst_vote'; did you mean 'request_vote'",
        ),
        (
            {"faults": [{"when": {"event": "saved", "record": "hardstate"}, "crash": "n1"}]},
            "when.record: unknown record 'hardstate'; did you mean 'hard_state'",
        ),
        ({"stop_when": {"event": "received", "message": "prevote"}}, "stop_when.message: unknown message"),
    ],
)
def test_a_misspelt_class_is_refused(parts: dict[str, Any], told: str) -> None:
    """A misspelt class would match nothing, and the run would pass without its fault."""
    with pytest.raises(UserError, match=told):
        run(scenario() | parts, seed=1)


def test_a_class_of_another_protocol_matches_nothing() -> None:
    """One scenario may have faults for Raft and for ZooKeeper."""
    crash = {"when": {"event": "received", "message": "quorum_ping"}, "crash": "n1"}

    assert Crashed not in map(type, run(scenario([crash], duration="2s"), seed=1).records)
