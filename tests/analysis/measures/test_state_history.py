"""The states of the nodes that timelines draw."""

import pytest

from analysis.measures.state_history import state_spans
from sim.trace.records import (
    BecameServerLeader,
    Campaigned,
    LeaderKnown,
    LostServerLeadership,
    Paused,
    Record,
    Resumed,
)
from tests.support.cli_fakes import S
from tests.support.synthetic_runs import crash, elected
from tests.support.synthetic_summaries import ten_seconds


@pytest.mark.parametrize(("heard", "end_ns"), [([LeaderKnown(7 * S, "n3", "n2", 2)], 7 * S), ([], 6 * S)])
def test_a_candidacy_ends_with_the_news_of_a_leader_or_else_with_its_election(
    heard: list[Record], end_ns: int
) -> None:
    result = ten_seconds(*crash(4 * S, "n1", 1), Campaigned(5 * S, "n3", 2), *elected(6 * S, "n2", 2), *heard)
    spans = state_spans(result.records)

    assert [(span.from_ns, span.to_ns) for span in spans if span.state == "candidate"] == [(5 * S, end_ns)]


@pytest.mark.parametrize(
    ("state", "begin", "end"),
    [
        ("paused", Paused(4 * S, "n3"), Resumed(6 * S, "n3")),
        ("service leader", BecameServerLeader(4 * S, "n3", 1), LostServerLeadership(6 * S, "n3", 1, "")),
    ],
)
def test_a_state_begins_and_ends_with_its_own_events(state: str, begin: Record, end: Record) -> None:
    spans = state_spans(ten_seconds(begin, end).records)

    assert [(span.from_ns, span.to_ns) for span in spans if span.state == state] == [(4 * S, 6 * S)]
