"""A node's lane shows it as a candidate for exactly as long as it collects votes or pre-votes."""

import pytest

import leadersim
from analysis.render.lanes import NOBODY, parts
from analysis.render.lanes.text import plain_picture
from sim.trace.records import Noted

PRE_VOTE = {"name": "raft", "nodes": 5, "pre_vote": True}


def find_part(segments, node, at_ns):
    return next(part for part in segments if part.node == node and part.from_ns <= at_ns < part.to_ns)


@pytest.mark.parametrize(
    ("protocol", "fault"),
    [
        (PRE_VOTE, {"crash": "leader"}),
        (PRE_VOTE, {"isolate": "a follower", "for": "1s"}),
        ({"name": "etcd", "timeout": "2s"}, {"crash": "service leader"}),
    ],
    ids=["election", "partitioned", "servers"],
)
def test_a_node_that_counts_its_first_vote_is_a_candidate(protocol, fault):
    scenario = {"duration": "5s", "protocol": protocol, "faults": [{"at": "1s", **fault}]}
    notes = [record for record in leadersim.run(scenario, trace="full").details if type(record) is Noted]
    counts = [note for note in notes if note.note.endswith("votes_counted") and note.at_ns > 0]
    segments = parts(leadersim.run(scenario).records)
    roles = [find_part(segments, note.node, note.at_ns).role for note in counts if note.values["votes"] == 1]

    assert set(roles) == {"campaigns"}
    assert "campaigns" not in {find_part(segments, note.node, 4_900_000_000).role for note in counts}


def test_a_voter_no_longer_follows_the_dead_leader():
    result = leadersim.run(
        {"duration": "2s", "protocol": "raft", "faults": [{"at": "1s", "crash": "leader"}]}, trace="full"
    )
    notes = [record for record in result.details if type(record) is Noted and record.at_ns > 0]
    votes = [note for note in notes if note.note == "vote_granted" and note.values["candidate"] != note.node]
    segments = parts(result.records)

    assert find_part(segments, votes[0].node, votes[0].at_ns).leadership == NOBODY
    assert {find_part(segments, vote.node, 1_900_000_000).leadership for vote in votes} == {1}


def test_the_terminal_shows_survivors_that_ask_for_pre_votes():
    faults = [{"at": "1s", "crash": "leader"}, {"at": "1s", "crash": ["n1", "n2", "n3"]}]
    result = leadersim.run({"duration": "3s", "protocol": PRE_VOTE, "faults": faults})

    assert "? candidate" in plain_picture(result.metrics.facts)
