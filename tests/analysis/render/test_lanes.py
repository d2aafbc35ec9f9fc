"""The lanes of synthetic runs: who belongs to whom, what ails a node, and what a fault hit."""

import re
from pathlib import Path
from typing import Any

import pytest

from analysis.examples import split_brain, three_elections
from analysis.measures.outage_reasons import OutageReason
from analysis.render.downtime import REASONS
from analysis.render.finding import Finding
from analysis.render.lanes import (
    build_drawing,
    first_anomalies,
    list_fault_occurrences,
    outages,
    parts,
    roles,
)
from analysis.render.lanes.messages import HIDDEN, messages
from analysis.render.lanes.text import plain_picture
from analysis.saved.traces import read
from leadersim import Result, plots, run
from protocols.api import MS
from sim.trace.records import (
    AnomalyDetected,
    FsyncCompleted,
    Message,
    Record,
    SaveStarted,
    TimerFired,
    TokenSeen,
    WriteReachedStore,
)
from tests.support.paths import ROOT
from tests.support.trace_files import write_trace


def test_a_lane_has_the_colour_of_the_leader_that_a_node_knows() -> None:
    """n1 leads, and leads on while it is cut off; then it follows n2, of which it has heard by then."""
    found = [
        (part.node, part.role, part.condition, part.leadership, part.from_ns // MS)
        for part in parts(split_brain().records)
    ]

    assert [part[1:] for part in found if part[0] == "n1"] == [
        ("follows", "", -1, 0),
        ("campaigns", "", -1, 100),
        ("leads", "", 0, 150),
        ("leads", "partitioned", 0, 5000),
        ("leads", "", 0, 8000),
        ("follows", "", 1, 8010),
    ]


def test_a_cut_strikes_the_side_that_lost_the_most() -> None:
    """A partition names every node; only n1 lost its links to all others."""
    (cut,) = list_fault_occurrences(split_brain().records)

    assert (cut.noun, cut.nodes, cut.from_ns, cut.to_ns) == ("partition", ("n1",), 5000 * MS, 8000 * MS)


def test_a_drawing_has_what_happened_in_places_and_microseconds() -> None:
    """Failovers and stale writes match the analysis, and each election has an excerpt."""
    found = build_drawing(split_brain().metrics)

    assert found["leaderships"] == [[0, 150_000, 8_010_000, 1], [1, 5_250_000, 10_000_000, 2]]
    assert found["stale"] == [[0, 7_000_000, "store"]]
    assert [title for *_, title, _ in found["excerpts"]] == [
        "How n1 was elected",
        "How n2 was elected",
        "The first stale write",
    ]
    crashes = build_drawing(three_elections().metrics)
    assert [part for part in crashes["parts"] if part[2] == "down"] == [
        [0, "none", "down", -1, 10_000_000, 30_000_000],
        [1, "none", "down", -1, 25_000_000, 30_000_000],
    ]
    assert len(crashes["outages"]) == 2


def test_a_message_has_the_cause_that_its_sender_had() -> None:
    """A timer makes n1 ask; n2 saves its vote, and answers when that is durable."""
    ask = Message(3 * MS, 1 * MS, "n1", "n2", "RequestVote", "delivered", {"term": 1}, "request vote")
    answer = Message(
        9 * MS, 7 * MS, "n2", "n1", "RequestVoteReply", "delivered", {"vote_granted": True}, "yes"
    )
    request = Message(9 * MS, 9 * MS, "n1", "client", "Reply", "cut", {}, "ok")
    details: list[Record] = [
        TimerFired(1 * MS, "n1", "election"), ask, SaveStarted(3 * MS, "n2", "hard_state", {}),
        FsyncCompleted(7 * MS, "n2", 1), answer, request,
    ]  # fmt: skip
    found = messages(details, {"n1", "n2"})

    assert [(message[0], message[3], message[8]) for message in found] == [
        ("n1", "request vote", "election"),
        ("n2", "yes", 0),
    ]


def test_the_hidden_messages_exist() -> None:
    """`HIDDEN` names messages as text, so renaming one of their classes must fail this test."""
    root = ROOT
    texts = (file.read_text("utf-8") for part in ("protocols", "sim") for file in (root / part).rglob("*.py"))
    classes = {name for text in texts for name in re.findall(r"^class (\w+)", text, re.MULTILINE)}

    assert HIDDEN - classes == set()


SHORT: dict[str, Any] = {"name": "short", "duration": "4s", "protocol": {"name": "raft", "nodes": 3}}


@pytest.mark.parametrize(
    ("names", "listed"),
    [
        ({}, "n1..n3"),
        ({"n2": "paris"}, "n1, paris, n3"),
        ({"n1": "db1", "n2": "db5", "n3": "db9"}, "db1, db5, db9"),
    ],
)
def test_the_legend_has_a_range_only_for_numbered_nodes(names: dict[str, str], listed: str) -> None:
    """A range would hide a name, or suggest nodes that do not exist."""
    (contenders,) = roles(run(SHORT | {"names": names}).records)

    assert contenders.endswith(listed)


def test_a_drawing_has_the_start_and_the_descriptions_of_faults() -> None:
    """One minute past midnight is 60 million microseconds."""
    fault = {"at": "00:01:02", "pause": "n2", "for": "1s", "description": "full GC"}
    found = build_drawing(run(SHORT | {"start": "00:01:00", "faults": [fault]}).metrics)

    assert found["time_of_day"] == 60_000_000
    assert [fault[2:] for fault in found["faults"]] == [["full GC", [1], 2_000_000, 3_000_000]]


def test_an_outage_with_a_leader_says_why() -> None:
    """The leader keeps its role while no client can reach it."""
    fault = {"at": "1s", "partition": ["clients", "others"], "for": "2s"}
    (outage,) = outages(
        run(SHORT | {"workload": {"name": "database-primary"}, "faults": [fault]}).metrics.facts
    )

    assert outage.remarks.endswith(REASONS[OutageReason.UNREACHABLE].clause)


def test_only_serious_anomalies_are_marked_in_red() -> None:
    """A late job is a note, and a duplicate one is a warning."""
    start, *_ = split_brain().records
    anomalies = "late_starts", "jobs_run_twice"
    detected = [AnomalyDetected(MS, name, "r1", "n1", 1, 1, "") for name in anomalies]

    assert [mark.code for mark in first_anomalies([start, *detected])] == ["duplicate-job"]


def victims(drawn: dict[str, Any], code: str) -> list[tuple[str, int]]:
    """Return who suffered each occurrence of a harm, and when."""
    return [(victim, at_us) for at_us, title, victim in drawn["anomalies"] if title == Finding(code).title]


def test_each_lost_write_is_marked_at_its_client(tmp_path: Path) -> None:
    """Only the client beside the old master loses writes, and a saved run still says so."""
    result = run("sentinel-partition")
    write_trace(tmp_path / "trace.jsonl", result.records)
    drawn = build_drawing(result.metrics)
    lost = victims(drawn, "lost-write")

    assert {victim for victim, _ in lost} == {"c1"}
    assert len(set(lost)) == result.metrics["lost_writes"]
    assert first_anomalies(read(tmp_path / "trace.jsonl")) == first_anomalies(result.records)


def test_an_overwritten_update_harms_its_client_when_the_stale_write_arrives() -> None:
    drawn = build_drawing(run("11-database-primary").metrics)
    stale_us = {at_us for _, at_us, _ in drawn["stale"]}

    assert set(victims(drawn, "lost-write")) == {("c1", at_us) for at_us in stale_us}
    assert set(victims(drawn, "overwritten-update")) == {("storage", at_us) for at_us in stale_us}


def test_a_missed_job_is_marked_when_it_was_due() -> None:
    """Nobody leads from 2 s on, which the checker finds out only at the end of the run."""
    jobs = {"name": "job-scheduler", "interval": "500ms"}
    faults = [{"at": "1.9s", "crash": "all"}]
    drawn = build_drawing(
        run(SHORT | {"warm_up": "0s", "duration": "6s", "workload": jobs, "faults": faults}).metrics
    )

    assert victims(drawn, "missed-job")[:2] == [("r1", 2_000_000), ("r1", 2_500_000)]


def test_a_client_that_a_partition_names_is_cut_off_from_the_other_side() -> None:
    """The partition lasts from 5.5 s to 13.5 s, and leaves the backend alone."""
    drawn = build_drawing(run("15-rate-limiter").metrics)
    leader = drawn["nodes"][drawn["leaderships"][0][0]]

    assert drawn["client_cuts"] == [
        ("c1", 5_500_000, [node for node in drawn["nodes"] if node != leader]),
        ("c2", 5_500_000, [leader]),
        ("c1", 13_500_000, []),
        ("c2", 13_500_000, []),
    ]


def test_a_deposed_leader_does_not_follow_itself() -> None:
    drawn = build_drawing(run("08-clock-drift").metrics)
    followed = [(lane, number) for lane, role, _, number, *_ in drawn["parts"] if role == "follows"]

    assert followed
    assert all(drawn["leaderships"][number][0] != lane for lane, number in followed if number >= 0)


def test_the_store_shows_a_token_only_once_a_request_has_brought_it() -> None:
    """The old leader keeps its client for seconds, and so long its successor has nothing to ask the store."""
    traced = run("comparison/partitioned-with-drift", seed=13, protocol="lease", trace="full")
    untraced = run("comparison/partitioned-with-drift", seed=13, protocol="lease")
    _, successor = traced.metrics.facts.leaderships
    sent = traced.messages
    requests = sent[(sent["source"] == successor.node) & sent["type"].isin(["StoreRead", "StoreWrite"])]
    arrival_s = requests["time"].min()
    assert arrival_s > successor.from_ns / 1e9 + 3

    for result in (traced, untraced):
        first, (leadership, seen_us) = build_drawing(result.metrics)["owners"]
        assert (first, leadership) == ([0, 0], 1)
        assert arrival_s - 1e-6 <= seen_us / 1e6 < arrival_s + 0.01  # the store saves the token first


def test_the_store_also_sees_a_token_in_a_read() -> None:
    """A new scheduler first asks which jobs have run. From then on, the old one is fenced."""
    result = run("12-job-scheduler", trace="full", overrides={"workload.fenced": True})
    drawn = build_drawing(result.metrics)
    writes = [record for record in result.details if type(record) is WriteReachedStore]
    first_write_us = min(write.at_ns for write in writes if write.term == 2) // 1000
    _, (_, seen_us) = drawn["owners"]

    assert drawn["leaderships"][1][1] < seen_us < first_write_us


def test_a_trace_without_the_tokens_of_the_store_leaves_its_lane_empty() -> None:
    """A saved trace may lack `token_seen`. An election says nothing about what the store has seen."""
    example = split_brain()
    example.records = [record for record in example.records if type(record) is not TokenSeen]

    assert build_drawing(example.metrics)["owners"] == []


def crash_raft_leader(at: str, nodes: int = 3) -> Result:
    """Return a run of 10 s, whose elections take 1 to 2 s."""
    protocol = {"name": "raft", "nodes": nodes, "timeout": "1s"}
    return run({"duration": "10s", "protocol": protocol, "faults": [{"at": at, "crash": "leader"}]})


def test_a_watch_in_which_nothing_happened_is_not_drawn() -> None:
    """The lesson lasts 16 s, and its crashed node is back at 13.5 s."""
    result = run("02-zookeeper", overrides={"faults": [{"at": "5.5s", "crash": "leader", "for": "8s"}]})
    assert result.metrics.facts.duration_ns > 30_000 * MS

    drawn = build_drawing(result.metrics)
    axis, *_ = plain_picture(result.metrics.facts).splitlines()
    assert drawn["end"] == drawn["duration"] == 16_000_000
    assert "end" not in axis
    assert plots.lanes(result).get_xlim() == (0, 16)


def test_an_election_after_the_end_is_drawn_and_the_end_is_marked() -> None:
    result = crash_raft_leader("9.9s")
    (outage,) = result.metrics.facts.outages
    drawn = build_drawing(result.metrics)
    axis, lane, *_ = plain_picture(result.metrics.facts).splitlines()

    assert drawn["duration"] == 10_000_000 < outage.to_ns // 1000 < drawn["end"]
    margin = len("n1  ")
    assert axis.index("|end") - margin == (len(lane) - margin) * 10_000_000 // drawn["end"]
    ax = plots.lanes(result)
    assert "end of the scenario" in [line.get_label() for line in ax.lines]


def test_a_vain_wait_for_a_leader_is_not_drawn() -> None:
    """One of two nodes is no majority."""
    result = crash_raft_leader("5s", nodes=2)
    assert result.metrics.facts.duration_ns > 10_000 * MS

    assert build_drawing(result.metrics)["end"] == 10_000_000
