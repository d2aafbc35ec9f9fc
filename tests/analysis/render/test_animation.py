"""The data of the view of the cluster, against what the scenarios of the course prescribe."""

import json
from operator import itemgetter
from typing import Any

import pytest

import leadersim
from analysis.render.lanes.animation import animation, window
from analysis.render.lanes.data import build_drawing
from protocols.api import MS
from sim.kernel.recorder import Level
from sim.trace.records import Noted

S = 1_000_000  # in µs
LATE = {"faults": [{"at": "15s", "crash": "leader"}]}
CRASH = {"duration": "21s", "faults": [{"at": "20s", "crash": "leader"}]}


def whole(result: leadersim.Result, max_messages: int = 10**6) -> dict[str, Any]:
    """Return the animation of a run with a full trace."""
    return animation(result.records, result.details, 0, result.records[-1].at_ns // 1000, max_messages)


def running(shown: dict[str, Any], at_us: int) -> dict[tuple[str, str, str], int]:
    """Return the length of each countdown that runs at a time, by its node, name and holder."""
    return {
        (node, name, holder): length
        for node, name, holder, since, to, length, _ in shown["countdowns"]
        if since <= at_us < to
    }


def run_out(shown: dict[str, Any]) -> list[tuple[str, int]]:
    """Return the holder and the time of each lease or session that reached zero on an exact clock."""
    return [
        (holder, since + length)
        for _, _, holder, since, to, length, _ in shown["countdowns"]
        if holder and since + length <= to
    ]


def test_every_follower_counts_down_and_one_timeout_starts_the_election() -> None:
    result = leadersim.run("03-raft", trace="full")
    shown = whole(result)
    old, new = result.metrics.facts.leaderships
    before, after = running(shown, 5 * S), running(shown, 6 * S)
    fired = [node for node, *_, to, _, has_fired in shown["countdowns"] if has_fired and to > 5 * S]
    votes = [
        node
        for node, what, at, value in shown["changes"]
        if (what, value) == ("vote", new.node) and at > 5 * S
    ]

    assert {node for node, _, _ in before} == set(shown["nodes"]) - {old.node}
    assert all(1 * S <= length <= 2 * S for length in (*before.values(), *after.values()))
    assert fired == [new.node]
    assert len(votes) == 4  # all but the crashed node


def tallies(shown: dict[str, Any], at_us: int) -> list[str]:
    """Return the votes that the nodes have at a time."""
    latest = {node: value for node, what, at, value in shown["changes"] if what == "tally" and at <= at_us}
    return [value for value in latest.values() if value]


@pytest.mark.parametrize(
    ("protocol", "in_the_minority"),
    [
        ({"name": "raft"}, "2 of 5 votes"),
        ({"name": "raft", "pre_vote": True}, "2 of 5 pre-votes"),
        ({"name": "leadersim.examples.raft:SPEC"}, "2 of 5 votes"),
        ({"name": "zookeeper-ensemble"}, "2 of 5 votes"),
    ],
)
def test_a_candidate_has_the_votes_of_its_side_until_it_follows(
    protocol: dict[str, object], in_the_minority: str
) -> None:
    faults = [{"at": "0s", "partition": [["n1", "n2"], ["others"]], "for": "2s"}]
    scenario = {"warm_up": "0s", "duration": "10s", "protocol": protocol | {"nodes": 5}, "faults": faults}
    shown = whole(leadersim.run(scenario, trace="full"))

    assert set(tallies(shown, 2 * S)) == {in_the_minority, "3 of 5 votes"}
    assert tallies(shown, 10 * S) == ["3 of 5 votes"]


@pytest.mark.slow
def test_a_lone_sentinel_has_its_own_vote_until_it_gives_up() -> None:
    """It misses the master after at most 2 s, and Redis ends an election after 10 s."""
    protocol = {"name": "redis-sentinel", "quorum": 1, "down_after_milliseconds": "1s"}
    faults = [{"at": "5s", "crash": ["leader", "s1", "s2"]}]
    protocol["failover_timeout"] = "15s"  # by default, the run would wait for a master for half an hour
    shown = whole(leadersim.run({"duration": "20s", "protocol": protocol, "faults": faults}, trace="full"))

    assert tallies(shown, 10 * S) == ["1 of 3 votes"]
    assert tallies(shown, 20 * S) == []


def test_the_nodes_show_the_crash_and_the_outcome_of_the_election() -> None:
    result = leadersim.run("03-raft", trace="full", overrides={"faults": [{"at": "5s", "crash": "leader"}]})
    shown = whole(result)
    old, new = result.metrics.facts.leaderships
    final = {(node, what): value for node, what, _, value in (*shown["terms"], *shown["changes"])}
    lost = [target for _, target, kind, *_ in shown["messages"] if shown["kinds"][kind][1] == "down"]

    for node in set(shown["nodes"]) - {old.node}:
        assert final[node, "term"] == f"term {new.term}"
    assert {final[node, "vote"] for node in set(shown["nodes"]) - {old.node, new.node}} == {""}
    assert final[new.node, "committed"] == 2  # the empty entry of each leader
    assert {shown["nodes"][target] for target in lost} == {old.node}


def test_only_the_messages_within_a_lock_service_and_those_of_tcp_are_minor() -> None:
    shown = whole(leadersim.run({"duration": "3s", "protocol": {"name": "zookeeper"}}, trace="full"))
    minor: dict[bool, set[bool]] = {True: set(), False: set()}
    for source, target, kind, *_ in shown["messages"]:
        is_internal = shown["nodes"][source].startswith("s") and shown["nodes"][target].startswith("s")
        minor[is_internal].add(shown["kinds"][kind][2])

    assert minor == {True: {True}, False: {True, False}}


def test_a_slow_holder_still_counts_on_a_lease_that_the_server_has_given_away() -> None:
    result = leadersim.run("08-clock-drift", trace="full")
    shown = whole(result)
    old, new = result.metrics.facts.leaderships
    both = running(shown, (new.from_ns + 100 * MS) // 1000)

    assert both["lease-db", "lease", new.node] == 3 * S
    assert ("lease-db", "lease", old.node) not in both
    assert (old.node, "lease", "") in both
    assert sum(is_stale for *_, is_stale in shown["writes"]) == result.metrics["stale_writes"]
    assert {outcome for _, outcome, _ in shown["kinds"]} == {"delivered", "cut"}


@pytest.mark.parametrize(
    ("protocol", "name", "length_s"),
    [
        ({"name": "lock-server", "ttl": "7s"}, "lease", 7),
        ({"name": "kubernetes"}, "lease", 15),
        ({"name": "zookeeper", "session_timeout": "8s"}, "session", 8),
        ({"name": "etcd", "ttl": "9s"}, "session", 9),
        ({"name": "consul-lock", "session_ttl": "10s"}, "lease", 20),  # Consul doubles the TTL
    ],
    ids=lambda value: value["name"] if isinstance(value, dict) else None,
)
def test_another_node_times_the_dead_leader(protocol: dict[str, str], name: str, length_s: int) -> None:
    """This needs the notes from before the window, such as whose session it is."""
    result = leadersim.run({**CRASH, "protocol": protocol})
    assert result.excerpt is not None
    leader = result.metrics.facts.leaderships[0].node
    shown = animation(
        result.records, result.excerpt((20_400 * MS, 20_600 * MS)), 20_400_000, 20_600_000, 1000
    )
    timed = {key: length for key, length in running(shown, 20_500_000).items() if key[1:] == (name, leader)}

    assert set(timed.values()) == {length_s * S}
    assert leader not in {node for node, _, _ in running(shown, 20_500_000)}


@pytest.mark.parametrize(
    "protocol",
    [
        {"name": "lock-server"},
        {"name": "consul-lock"},
        {"name": "zookeeper", "close_on_stop": True},
        {"name": "kubernetes", "release_on_cancel": True},
    ],
    ids=itemgetter("name"),
)
def test_a_lease_that_was_released_does_not_run_out(protocol: dict[str, Any]) -> None:
    scenario = {"duration": "45s", "protocol": protocol, "faults": [{"at": "5s", "stop": "leader"}]}

    assert run_out(whole(leadersim.run(scenario, trace="full"))) == []


def test_a_session_whose_id_is_a_list_can_expire() -> None:
    """That of Consul is one. The note is both in the full trace and before the window of the replay."""
    result = leadersim.run({**CRASH, "duration": "50s", "protocol": {"name": "consul-lock"}}, trace="full")
    assert result.excerpt is not None
    expiry = next(
        record for record in result.details if type(record) is Noted and record.note == "session_expired"
    )

    assert whole(result)["countdowns"]
    assert expiry in result.excerpt((49_000 * MS, 50_000 * MS))


def test_the_old_session_of_a_restarted_client_runs_out_beside_its_new_one() -> None:
    faults = [{"at": "5s", "crash": "leader", "for": "1s"}]
    protocol = {"name": "zookeeper", "session_timeout": "8s"}
    result = leadersim.run({"duration": "20s", "protocol": protocol, "faults": faults}, trace="full")
    old = result.metrics.facts.leaderships[0].node

    assert [holder for holder, _ in run_out(whole(result))] == [old]


def test_a_store_shows_its_last_write_before_the_window() -> None:
    result = leadersim.run("08-clock-drift", trace="full")
    assert result.excerpt is not None
    last = [write for write in whole(result)["writes"] if write[2] < 2 * S][-1]

    for details in (result.details, result.excerpt((2000 * MS, 2000 * MS))):
        assert animation(result.records, details, 2 * S, 2 * S, 100)["writes"] == [last]


def test_the_client_of_a_lock_service_has_a_token_while_it_leads() -> None:
    result = leadersim.run("02-zookeeper", trace="full", overrides={"workload": "external-store"})
    old, new = result.metrics.facts.leaderships
    terms = [(node, text) for node, _, _, text in whole(result)["terms"] if node.startswith("n")]

    assert terms == [(old.node, f"token {old.term}"), (old.node, ""), (new.node, f"token {new.term}")]


def test_a_window_is_bounded_by_its_messages() -> None:
    result = leadersim.run("03-raft", trace="full")
    from_us, to_us = window(result, 7 * S, 300)
    part, cut_short = animation(result.records, result.details, from_us, to_us, 10**6), whole(result, 100)

    assert 7 * S - from_us == pytest.approx(2 * (to_us - 7 * S), abs=3)
    assert 200 < len(part["messages"]) < 400
    assert window(result, 7 * S, 10**6) == (0, result.records[-1].at_ns // 1000)
    assert len(cut_short["messages"]) == 100
    assert cut_short["messages"][-1][3] <= cut_short["to"] < 8 * S


def test_a_window_with_too_many_messages_shrinks_around_the_time_that_was_asked_for() -> None:
    """Otherwise a report would lack its event, and the playback in `play` would wait for ever."""
    result = leadersim.run("03-raft", trace="full")
    shown = animation(result.records, result.details, 0, 16 * S, 100, at_us=12 * S)

    assert len(shown["messages"]) == 100
    assert 0 < shown["from"] < 12 * S < shown["to"] < 16 * S


@pytest.mark.slow
def test_a_replay_shows_what_a_full_trace_does() -> None:
    """A notebook's result has no messages, so a part of its run is repeated."""
    levels: tuple[Level, ...] = ("digest", "full")
    replayed, traced = (leadersim.run("06-crashes", trace=level, overrides=LATE).close_up for level in levels)

    assert replayed["animation"]["from"] > 0
    for part in ("messages", "countdowns", "terms", "writes", "changes"):
        assert sorted(map(json.dumps, replayed["animation"][part])) == sorted(
            map(json.dumps, traced["animation"][part])
        )


def test_cuts_clocks_and_a_crashed_store_are_known_for_the_whole_run() -> None:
    """They are in the drawing, so a page shows them also where it has no messages."""
    faults = [
        {"at": "2s", "clock": {"of": "n1", "rate": "-25%"}},
        {"at": "3s", "cut": {"from": "n1", "to": "n2"}, "for": "1s"},
        {"at": "5s", "crash": "r1", "for": "1s"},
    ]
    scenario = {"duration": "8s", "protocol": "raft", "workload": "external-store", "faults": faults}
    drawn = build_drawing(leadersim.run(scenario).metrics)

    assert drawn["links"] == [[3 * S, True, (("n1", "n2"),)], [4 * S, False, (("n1", "n2"),)]]
    assert [change for change in drawn["changes"] if change[2] > 0] == [
        ["n1", "rate", 2 * S, 0.75],
        ["r1", "condition", 5 * S, "down"],
        ["r1", "condition", 6 * S, ""],
    ]


def test_a_bully_that_accepts_the_same_leader_again_is_no_longer_a_candidate() -> None:
    """Lost heartbeats start elections that the old leader ends. Each takes a few timeouts at most."""
    scenario = {"duration": "20s", "protocol": {"name": "bully", "nodes": 9}, "network": {"loss": "20%"}}
    drawn = build_drawing(leadersim.run(scenario, seed=3).metrics)

    assert 0 < max(to - since for _, role, _, _, since, to in drawn["parts"] if role == "campaigns") < 3 * S


def test_a_kubernetes_leader_counts_down_to_when_it_gives_up() -> None:
    faults = [{"at": "8s", "partition": ["leader", "others"], "for": "25s"}]
    result = leadersim.run({"duration": "40s", "protocol": "kubernetes", "faults": faults}, trace="full")
    old = result.metrics.facts.leaderships[0]
    own = [
        countdown
        for countdown in whole(result)["countdowns"]
        if countdown[0] == old.node and countdown[3] < 8 * S
    ]
    *_, since_us, _, length_us, _ = own[-1]

    assert since_us + length_us == pytest.approx(old.to_ns / 1000, abs=1)
