"""What a page may ask of this machine: runs of the scenario that `leadersim play` was given."""

import json
import multiprocessing
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from http.client import HTTPConnection
from pathlib import Path
from threading import Thread
from typing import Any

import pytest

from leadersim import run
from leadersim._cli import status
from leadersim._play.playground import Playground, open_source
from leadersim._play.server import PlayServer
from leadersim._run.loading import from_dict, load, loads
from protocols.api import MS
from sim.errors import UserError
from sim.excerpt import excerpt
from sim.run import simulate
from sim.scenario import find
from sim.trace.records import TimerSet

FILE = """
warm_up: 0s
name: short
description: A short run.
duration: 6s
protocol: {name: raft, nodes: 3}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 10/s}
faults:
  - {at: 1s..2s, crash: leader, for: 1s, description: why}
  - {every: 2s, first: 4s, slow: a follower, factor: 2x, for: 100ms}
"""
NEW = {"of": None, "kind": "partition", "at": 3.0, "for": 1.0, "who": ["leader"]}


@pytest.fixture
def ground(tmp_path: Path) -> Playground:
    """Return a playground of a file."""
    (tmp_path / "short.yaml").write_text(FILE, "utf-8")
    return Playground.read(tmp_path / "short.yaml")


def test_an_unchanged_setup_gives_the_run_of_the_file(ground: Playground) -> None:
    """The initial setup keeps the file's environment, clients, protocol and faults."""
    setup = ground.start()["setup"]

    assert ground.draw(setup)["digest"] == run(loads(FILE)).digest
    assert [(each["moves"], each["who"]) for each in setup["faults"]] == [(True, ["leader"]), (False, None)]


def test_a_moved_fault_keeps_the_rest_of_its_entry(ground: Playground) -> None:
    """Time, length and nodes change; what else the file says of the fault stays."""
    setup = ground.start()["setup"]
    setup["faults"][0] |= {"at": 2.5, "for": 0.5, "who": ["n2"]}
    setup["faults"].append({**NEW, "who": ["leader", "n3"]})
    found = ground.scenario(setup).written["faults"]

    assert found[0] == {"at": "2.5s", "crash": "n2", "for": "0.5s", "description": "why"}
    assert found[1] == ground.own.written["faults"][1]
    assert found[2] == {"at": "3s", "partition": (("leader", "n3"), ("others",)), "for": "1s"}


@pytest.mark.parametrize("protocol", ["raft", "check-quorum", "lease", "kubernetes", "zookeeper"])
def test_the_copied_file_has_the_digest_on_screen(ground: Playground, protocol: str) -> None:
    """The copied file repeats the run under every protocol that is offered."""
    setup = ground.start()["setup"] | {"protocol": protocol, "seed": 5, "fenced": True, "faults": [NEW]}

    assert run(loads(ground.copy(setup))).digest == ground.draw(setup)["digest"]


def test_the_conditions_of_the_file_apply_only_to_its_own_setup(ground: Playground, tmp_path: Path) -> None:
    """The default example expects no leader change, which must not hide what a crash does."""
    strict = Playground.read(tmp_path / "short.yaml", ("expect.leader_changes=0",))
    setup = strict.start()["setup"] | {"seed": 2}

    assert "expectation-failed" in [each["code"] for each in strict.draw(setup)["outcome"]["findings"]]
    assert strict.draw(setup | {"faults": [NEW | {"kind": "crash"}]})["outcome"]["findings"] == []


def test_the_page_is_told_when_the_verdict_leaves_out_conditions(tmp_path: Path) -> None:
    """The seed and the timeouts of another tab do not change the scenario."""
    (tmp_path / "strict.yaml").write_text(f"{FILE}expect: {{leader_changes: 0}}\n")
    strict = Playground.read(tmp_path / "strict.yaml")
    setup = strict.start()["setup"] | {"seed": 2, "timeouts": {"lease": {"ttl": [8]}}}
    own = strict.draw(setup)

    assert (own["answer"]["status"], own["is_changed"]) == ("fail", False)
    assert strict.draw(setup | {"protocol": "check-quorum"})["is_changed"]
    assert strict.start()["conditions"] == ["expect"]


def test_a_fault_of_the_file_is_not_rounded(tmp_path: Path) -> None:
    (tmp_path / "exact.yaml").write_text(FILE.replace("1s..2s", "1000400us"))
    ground = Playground.read(tmp_path / "exact.yaml")

    assert ground.scenario(ground.start()["setup"]).faults[0].fixed_at == 1_000_400_000


def test_the_first_valid_setup_is_chosen(ground: Playground) -> None:
    """A second partition may begin only when the first one, from 3 s to 4 s, has ended."""
    setups = [ground.start()["setup"] | {"faults": [NEW, NEW | {"at": at}]} for at in (3.5, 4.5, 1)]

    assert ground.choose(setups) == 1
    assert ground.choose(setups[:1]) is None


def test_an_error_gives_no_advice_that_needs_a_file(ground: Playground) -> None:
    setup = ground.start()["setup"] | {"timeouts": {"raft": {"heartbeat_interval": [0.5]}}}
    with pytest.raises(UserError, match="heartbeat") as raised:
        ground.draw(setup)

    assert "unsafe" not in str(raised.value)


def test_close_ups_do_not_repeat_the_run_on_screen(
    ground: Playground, monkeypatch: pytest.MonkeyPatch
) -> None:
    setup = ground.start()["setup"]
    ground.draw(setup)
    monkeypatch.delattr("leadersim._play.playground.run_as_written")

    assert ground.look(setup, 3_000_000, 3_200_000)["messages"]
    assert ground.watch(setup, 0)["messages"]


def test_patroni_is_refused_in_one_line() -> None:
    with pytest.raises(UserError, match="too slow for play"):
        open_source("patroni-partition").start()
    with pytest.raises(UserError, match="too slow for play"):
        Playground.read(find(["patroni-partition"])[0]).start()


def test_the_tabs_of_raft_differ_only_in_what_their_titles_say() -> None:
    settings = ("protocol.election_timeout=1s..2s", "protocol.check_quorum=true")
    ground = Playground.read(find("free-play")[0], settings)
    page = ground.start()
    tabs = {}
    for key, title in page["protocols"].items():
        protocol = ground.scenario(page["setup"] | {"protocol": key}).protocol
        if protocol.name == "raft":
            tabs.setdefault(title, protocol.parameters)
    plain = tabs["Raft"]

    assert (plain.election_timeout, plain.pre_vote, plain.check_quorum) == (
        (1000 * MS, 2000 * MS),
        False,
        False,
    )
    assert tabs == {
        "Raft": plain,
        "Raft + CheckQuorum": replace(plain, check_quorum=True),
        "Raft + PreVote + CheckQuorum": replace(plain, pre_vote=True, check_quorum=True),
    }


def test_a_stored_link_to_the_tab_check_quorum_keeps_the_default_timeouts():
    ground = Playground.read(find("free-play")[0], ["protocol.election_timeout=1s..2s"])
    scenario = ground.scenario(ground.start()["setup"] | {"protocol": "check-quorum"})

    assert scenario.protocol.parameters.election_timeout == (150 * MS, 300 * MS)


@pytest.mark.parametrize(
    ("name", "reasons"),
    [
        ("free-play", []),
        ("sentinel-no-majority", ["Raft or Raft + PreVote + CheckQuorum: the scenario names s1, but"]),
        ("cut-off-leader-unsafe-lease", ["Raft: reads: unsafe_lease needs check_quorum"]),
    ],
)
def test_each_missing_tab_has_a_reason(name: str, reasons: list[str]) -> None:
    sentences = open_source(name).start()["missing_tabs"]

    for sentence, reason in zip(sentences, reasons, strict=True):
        assert sentence.startswith(f"No tab for {reason}")


def test_a_fault_that_is_moved_back_leaves_the_scenario_unchanged() -> None:
    ground = open_source("leader-crash")
    setup = ground.start()["setup"]
    faults = [fault | {"isPicked": True} for fault in setup["faults"]]

    assert not ground.draw(setup | {"faults": faults})["is_changed"]


def test_a_protocol_says_that_it_lacks_the_node_of_a_fault(ground: Playground) -> None:
    setup = ground.start()["setup"] | {"faults": [NEW | {"kind": "cut", "who": ["leader", "s1"]}]}
    ground.scenario(setup | {"protocol": "lease"})

    with pytest.raises(UserError, match=r"^this protocol has no s1\. Remove"):
        ground.scenario(setup)


def test_an_unknown_end_of_a_link_is_reported_once(ground: Playground) -> None:
    setup = ground.start()["setup"] | {"faults": [NEW | {"kind": "cut", "who": ["leader", "n9"]}]}

    with pytest.raises(UserError) as error:
        ground.scenario(setup)
    assert str(error.value).count("n9") == 1


def test_a_timeout_changes_only_its_own_protocol(ground: Playground) -> None:
    timeouts = {"raft": {"election_timeout": [0.5, 0.75]}, "kubernetes": {"lease_duration": [20]}}
    setup = ground.start()["setup"] | {"timeouts": timeouts}
    raft, other, lease = (
        loads(ground.copy(setup | {"protocol": key})).protocol.parameters
        for key in ("raft", "check-quorum", "kubernetes")
    )

    assert raft.election_timeout == (500 * MS, 750 * MS)
    assert other.election_timeout == (150 * MS, 300 * MS)
    assert lease.lease_duration == 20_000 * MS


@pytest.mark.parametrize("protocol", ["raft", "check-quorum"])
def test_a_magnified_election_has_its_timeout_and_its_terms(ground: Playground, protocol: str) -> None:
    """Raft §5.2: a follower times out and increments its term; granting a vote restarts the voter's timer."""
    setup = ground.start()["setup"] | {"protocol": protocol, "faults": [NEW | {"kind": "crash"}]}
    drawn = ground.draw(setup)
    lane, _, from_us, to_us, *_ = drawn["excerpts"][1]
    winner, found = drawn["nodes"][lane], ground.look(setup, from_us, to_us)
    voter = next(m[0] for m in found["messages"] if m[2] == "RequestVoteReply" and m[7]["vote_granted"])
    asked_us = next(m[6] for m in found["messages"] if (m[1], m[2]) == (voter, "RequestVote"))
    expired_us = next(to for node, *_, to, _, has_fired in found["timers"] if node == winner and has_fired)
    old, new = (term for node, _, _, term in found["terms"] if node == winner)

    assert found["from"] < expired_us <= next(m[5] for m in found["messages"] if m[0] == winner)
    assert new == f"term {int(old.split()[1]) + 1}"
    assert (voter, "term", asked_us, new) in found["terms"]
    restarts = {at: length for node, _, _, at, _, length, _ in found["timers"] if node == voter}
    assert 150_000 <= restarts[asked_us] <= 300_000


@pytest.mark.parametrize("change", ["step: -1s", "freeze: true"])
def test_a_clock_that_is_not_slow_can_be_played(tmp_path: Path, change: str) -> None:
    file = tmp_path / "clock.yaml"
    file.write_text(f"{FILE}  - {{at: 3s, clock: {{of: n1, {change}}}}}\n", "utf-8")
    ground = Playground.read(file)

    assert ground.draw(ground.start()["setup"])["digest"] == run(file).digest


def test_the_page_has_the_numbers_of_run(ground: Playground) -> None:
    """The headline, the band above the lanes and the label of the protocol show the same split brain."""
    setup = ground.start()["setup"] | {"faults": [NEW]}
    found, result = ground.draw(setup), run(loads(ground.copy(setup)))
    ((*_, band),) = found["split_brain"]
    told, answer = result._summary.as_dict()["text"], found["answer"]

    assert (answer["status"], answer["text"]) == ("fail", told["conclusion"]["text"])
    assert answer["figures"] == told["figures"][0]["rows"]
    assert answer["findings"][0]["code"] == "split-brain"  # the other is the conclusion
    assert ground.glance(setup) == found["outcome"]
    assert [(each["code"], each["severity"]) for each in found["outcome"]["findings"]] == [
        ("stale-write", "unsafe"),
        ("split-brain", "unsafe"),
    ]
    assert found["outcome"]["texts"][1] == band
    assert band in dict(answer["figures"])["split brain"]


def test_the_lanes_get_the_end_of_the_scenario_in_their_own_unit(ground: Playground) -> None:
    assert ground.draw(ground.start()["setup"])["duration"] == 6_000_000


def test_the_downtime_of_a_tab_includes_the_rest_of_an_outage_at_the_end() -> None:
    """The Lease lasts 15 s from a renewal, and was renewed at most 2 s before the crash."""
    ground = open_source("free-play")
    setup = ground.start()["setup"] | {"protocol": "kubernetes"}
    crash = NEW | {"kind": "crash", "at": 58.5, "for": 8.0}

    assert ground.glance(setup | {"faults": [crash]})["values"][2] > 13


def test_the_downtime_of_a_tab_is_a_lower_bound_if_the_cluster_never_recovers(tmp_path: Path) -> None:
    (tmp_path / "x.yaml").write_text("duration: 3s\nprotocol: raft\nfaults: [{at: 1s, crash: all}]", "utf-8")
    ground = Playground.read(tmp_path / "x.yaml")

    assert ground.glance(ground.start()["setup"])["texts"][2].startswith("> ")


def test_the_page_keeps_the_words_of_the_file(tmp_path: Path) -> None:
    """A fault that the file has at a time of day is still written as one after it was moved."""
    words = "title: INC-1\nstart: 23:59:58\nnames: {r1: ledger}\nfaults:"
    (tmp_path / "told.yaml").write_text(FILE.replace("1s..2s", "23:59:59").replace("faults:", words), "utf-8")
    ground = Playground.read(tmp_path / "told.yaml")
    start = ground.start()
    setup = start["setup"] | {"faults": [start["setup"]["faults"][0] | {"at": 2.5}]}

    assert start["title"] == "INC-1"
    assert "ledger" in start["notes"]["raft"]
    assert loads(ground.copy(setup)).written["faults"][0]["at"] == "00:00:00.5"


@pytest.mark.parametrize(
    "part",
    [
        {"protocol": "os:system"},
        {"protocol": None},
        {"faults": [{**NEW, "kind": "name"}]},
        {"faults": [{**NEW, "who": "mine:Flood"}]},
        {"faults": [{**NEW, "who": [{"file": "/etc/passwd"}]}]},
        {"faults": [{**NEW, "of": 7}]},
        {"faults": [{**NEW, "at": "1s, name: mine:Flood"}]},
        {"faults": [{**NEW, "at": float("nan")}]},
        {"faults": [{}]},
        {"faults": {"latency": 1}},
        {"timeouts": {"raft": {"name": ["mine:SPEC"]}}},
        {"timeouts": {"raft": {"nodes": [7]}}},
        {"timeouts": {"raft": {"heartbeat_interval": [{"file": "/etc/passwd"}]}}},
        {"timeouts": {"raft": {"heartbeat_interval": [1e-9]}}},
        {"timeouts": {"raft": {"heartbeat_interval": [float("nan")]}}},
        {"timeouts": {"raft": {"heartbeat_interval": [0.5]}}},  # longer than the election timeout
    ],
)
def test_a_page_can_name_neither_code_nor_files(ground: Playground, part: dict[str, Any]) -> None:
    """Anything but a setup is refused with a sentence."""
    with pytest.raises(UserError):
        ground.draw(ground.start()["setup"] | part)


@pytest.mark.parametrize("ties", ["fifo", "seeded"])
def test_an_excerpt_is_a_part_of_the_same_run(ties: str) -> None:
    """An excerpt has the details of a full trace between two times, after the last setting of each timer."""
    scenario = load(find(["leader-crash"])[0], ["duration=3s", "faults=[]", f"tie_break={ties}"])
    since, to = 1_000_000_000, 1_200_000_000
    whole = simulate(scenario, 3, "full").details
    part, between = (
        excerpt(scenario, 3, (since, to)),
        [each for each in whole if since <= _written_at(each) <= to],
    )
    before = [each for each in whole if type(each) is TimerSet and each.at_ns < since]
    running = {(each.node, each.name): each for each in before if each.name == "election"}

    assert len(between) > 50
    assert part[-len(between) :] == between
    assert len(running) == 5
    assert all(each in part for each in running.values())


def _written_at(record: Any) -> int:
    return int(getattr(record, "completed_at_ns", record.at_ns))


# The server --------------------------------------------------------------------------------------


@pytest.fixture
def server(ground: Playground) -> Iterator[PlayServer]:
    """Return a server that listens."""
    with PlayServer(lambda: ground, "secret") as found:
        Thread(target=found.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        yield found
        found.shutdown()


def asked(server: PlayServer, method: str, path: str, body: str = "", **headers: str) -> tuple[int, str]:
    """Return status and text of an answer."""
    connection = HTTPConnection("127.0.0.1", server.server_port, timeout=60)
    connection.request(method, path, body, headers)
    answer = connection.getresponse()
    found = answer.status, answer.read().decode()
    connection.close()
    return found


def test_calls_need_the_token_and_the_right_host(server: PlayServer) -> None:
    """A foreign page has no token, and comes under a name of its own."""
    ours = {"X-Token": "secret"}
    host = f"127.0.0.1:{server.server_port}"
    told = json.loads(asked(server, "POST", "/start", '[""]', **ours)[1])

    assert told["name"] == "short"
    assert asked(server, "POST", "/start", '[""]')[0] == 403
    assert asked(server, "POST", "/start", '[""]', **{"X-Token": "guess"})[0] == 403
    assert asked(server, "POST", "/start", '[""]', **ours, Host="evil.example")[0] == 403
    assert asked(server, "POST", "/own", "[]", **ours)[0] == 403
    assert asked(server, "GET", "/", Host="evil.example")[0] == 404
    assert asked(server, "GET", "/", Host=host)[0] == 200
    assert asked(server, "GET", "/../server.py")[0] == 404


@pytest.mark.parametrize(
    ("host", "status"),
    [
        ("localhost:8377", 200),
        ("LOCALHOST", 200),
        ("localhost.evil.example", 404),
        ("127.0.0.1.evil.example", 404),
    ],
)
def test_the_server_answers_requests_for_localhost(server: PlayServer, host: str, status: int) -> None:
    """The port may differ, as it does behind an SSH tunnel."""
    assert asked(server, "GET", "/", Host=host)[0] == status


@pytest.mark.parametrize(
    "length", ["many", "-1", "1, 2", "\xb2", "9" * 5000], ids=lambda text: ascii(text[:5])
)
def test_a_bad_header_is_a_bad_request(
    server: PlayServer, length: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert asked(server, "POST", "/start", **{"Content-Length": length})[0] == 400
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("sent", [b"", b"GET / HT"])
def test_idle_connections_are_closed(
    server: PlayServer, sent: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each occupies a thread."""
    handler: Any = server.RequestHandlerClass
    monkeypatch.setattr(handler, "timeout", handler.timeout / 1000)
    with socket.create_connection(("127.0.0.1", server.server_port), timeout=20) as connection:
        connection.sendall(sent)
        assert connection.recv(1) == b""


def test_a_client_that_hangs_up_leaves_no_traceback(
    server: PlayServer, capsys: pytest.CaptureFixture[str]
) -> None:
    try:
        raise ConnectionResetError
    except ConnectionResetError:
        server.handle_error(None, ("127.0.0.1", 1))

    assert capsys.readouterr().err == ""


@pytest.mark.slow
def test_workers_that_died_are_replaced(server: PlayServer, ground: Playground) -> None:
    """The call that notices it says so, and the next one has the same answer as before."""
    setup = ground.start()["setup"]
    before = server.answer("glance", "", setup)
    for worker in multiprocessing.active_children():
        worker.kill()
        worker.join()

    with pytest.raises(UserError, match="a worker process died"):
        server.answer("glance", "", setup)
    assert server.answer("glance", "", setup) == before


def test_a_page_can_open_examples_but_no_other_file(server: PlayServer, tmp_path: Path) -> None:
    assert server.answer("start", "03-raft")["name"] == "03-raft"
    for name in (str(tmp_path / "short.yaml"), str(tmp_path / "short"), "../course/03-raft"):
        with pytest.raises(UserError, match="not a built-in example"):
            server.answer("start", name)


def test_a_mistake_of_the_page_is_told_in_a_sentence(server: PlayServer) -> None:
    """The server answers with the error, and keeps running."""
    setup = {"protocol": "raft", "seed": 1, "fenced": False, "faults": [{**NEW, "at": 99}]}
    told = json.loads(
        asked(server, "POST", "/draw", json.dumps(["short", setup]), **{"X-Token": "secret"})[1]
    )

    assert told["error"].startswith("found ")
    assert "expected a time before 6s" in told["error"]


@pytest.mark.slow
def test_the_server_can_be_stopped_while_it_runs_seeds(ground: Playground) -> None:
    """Ctrl-C ends the workers. A page that still asks them is told so, without a traceback."""
    server, setup = PlayServer(lambda: ground, "secret"), ground.start()["setup"]
    server.answer("glance", "", setup)
    with ThreadPoolExecutor(30) as asking:
        asked = [asking.submit(server.answer, "glance", "", {**setup, "seed": seed}) for seed in range(30)]
        server.server_close()
        problems = [each.exception() for each in asked]

    assert {type(problem) for problem in problems if problem is not None} == {UserError}


def test_a_link_of_a_stranger_names_no_file(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    """Only examples can be opened by a link."""
    assert status(["play", f"http://127.0.0.1:1/#scenario={tmp_path}/short.yaml", "--no-browser"]) == 2
    assert "not a built-in example" in capsys.readouterr().err


def test_no_page_needs_what_a_mapping_cannot_say() -> None:
    """A scenario that is written and read again is the same run."""
    own = load(find(["leader-crash"])[0], ["duration=3s", "faults=[]"])

    assert simulate(from_dict(own.written), 1).digest == simulate(own, 1).digest


@pytest.mark.parametrize("line", ["expect: {leader_changes: 99}", "preconditions: [leader_changes >= 99]"])
def test_a_glance_judges_the_conditions_of_the_file(tmp_path: Path, line: str) -> None:
    (tmp_path / "unmet.yaml").write_text(FILE + line)
    ground = Playground.read(tmp_path / "unmet.yaml")
    setup = ground.start()["setup"]

    assert ground.glance(setup) == ground.draw(setup)["outcome"]


@pytest.mark.parametrize("name", ["free-play", "crashed-leader", "raft-figure-16", "05-etcd-recipe"])
def test_every_tab_gets_the_main_timeout_that_was_entered(name):
    ground = Playground.read(find(name)[0])
    page = ground.start()
    for key, (main, *_) in page["timeouts"].items():
        entered_s = 2 * main["values"][0]
        setup = page["setup"] | {"protocol": key, "timeouts": {key: {"timeout": [entered_s]}}}

        assert ground._list_changed_timeouts(setup)[key][0]["in_effect"][0] == entered_s, key
