"""The fuzzer finds a bug in a protocol that it was not tuned on, and shrinks the counterexample."""

import json
from collections.abc import Container
from dataclasses import replace
from itertools import islice
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._cases.complexity import complexity
from leadersim._cases.editing import put, walk, without, without_faults
from leadersim._cases.oracle import (
    STEPS,
    CaseFinding,
    LimitedCase,
    check_case,
    judge,
    run_trial,
    step_budget,
    with_extended_deadline,
)
from leadersim._cases.shrink import shrink
from leadersim._cli import status
from leadersim._fuzz import families, fuzzer, search
from leadersim._fuzz.random_parameters import timeouts_of
from leadersim._fuzz.scenarios.generate import GROUP_SIZE, CaseGenerator
from leadersim._fuzz.scenarios.probe import probe
from leadersim._run.loading import from_dict
from leadersim.examples import raft
from protocols import registry
from protocols.raft import make_spec
from protocols.raft.server import Raft
from sim.errors import UserError
from sim.rng.streams import Seed
from sim.syntax.quantities import duration
from sim.trace.records import Crashed
from tests.mutants.coincidences import COINCIDENCES
from tests.support.faults import scenario
from tests.support.faulty_locks import MUTANT, NOT_FINISHED
from tests.support.paths import ROOT
from validation.corpus import alarms
from validation.corpus.alarms import FIRST, fuzz_further
from validation.corpus.mutants import corpus


@pytest.mark.slow
def test_fuzz_finds_a_mutant_and_leaves_a_scenario_that_fails(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two clients hold the lock at once, although the lock server is correct."""
    monkeypatch.setattr("leadersim._fuzz.search.STEP_FAMILIES", 0)
    monkeypatch.setattr("leadersim._fuzz.fuzzer._as_steps", lambda found, cases: None)
    found = leadersim.fuzz("lock-mutant", cases=200, out=tmp_path / "mutant.yaml")

    assert found.status == "fail"
    assert "exclusive_leadership" in repr(found)
    assert len(found.scenario["faults"]) <= 2
    again = leadersim.run(tmp_path / "mutant.yaml")
    assert {each.property for each in again.violations} == {"exclusive_leadership"}
    assert again.verdict.status == "fail"
    assert again._summary.main_finding is not None
    assert (found.findings[0].code, found.findings[0].text) == (
        "invariant-violated",
        again._summary.main_finding.text,
    )
    assert found.as_dict()["counterexample"]["file"] in str(found)
    assert leadersim.run(found.scenario, protocol="lock-server").verdict.ok


@pytest.mark.parametrize("violated", ["exclusive_leadership", "linearizability"])
@pytest.mark.parametrize("fault", [{"pause": "leader", "for": "40s"}, {"crash": "contenders"}])
def test_counterexample_is_judged_only_by_guarantees(violated: str, fault: dict[str, Any]) -> None:
    """A counterexample passes once the bug is fixed, even with split brain or no leader at the end."""
    readers = {"name": "database-primary", "rate": "1/s", "reads": "100%"}  # a history to check
    case: dict[str, Any] = {"duration": "70s", "protocol": "kubernetes", "workload": readers}
    case["faults"] = [{"at": "20s", **fault}]
    expect = fuzzer.annotate(case, violated, "")["expect"]

    assert not leadersim.run(case).verdict.ok
    assert leadersim.run(case | {"expect": expect}).verdict.ok


def test_a_repeated_term_fails_a_counterexample_only_if_the_protocol_rules_it_out() -> None:
    """A database that has lost its disk starts the terms again, and the lease does not claim otherwise."""
    case = {
        "duration": "20s",
        "warm_up": "0s",
        "protocol": "lease",
        "workload": {"name": "external-store", "fenced": True},
        "faults": [{"at": "3s", "wipe": "s1", "for": "100ms"}],
    }
    replay = leadersim.run(fuzzer.annotate(case, "exclusive_leadership", ""))

    assert replay.metrics["same_term"]
    assert replay.verdict.status == "unsafe_as_expected"


def test_result_without_a_counterexample_says_what_was_searched(tmp_path: Path) -> None:
    result = leadersim.fuzz("bully", cases=2, first=40, ignore=["exception"], out=tmp_path / "none.yaml")

    assert result.findings == ()
    assert result.stats.cases == 2
    assert "ran only 2 test cases" in str(result)
    assert "Ignored: exception." in result._repr_html_()
    assert result.command.endswith("--from 42")
    assert not [*tmp_path.iterdir()]


@pytest.fixture(autouse=True)
def _registered(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make both known, for these tests only."""
    for spec in (MUTANT, NOT_FINISHED):
        monkeypatch.setitem(registry._registered, spec.name, spec)


def test_an_exception_in_the_protocol_is_a_counterexample(
    capsys: pytest.CaptureFixture[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`fuzz` reports the exception, and `explain` blames the protocol for it."""
    monkeypatch.chdir(tmp_path)

    assert status(["fuzz", "lock-not-finished", "--jobs", "1", "--json"]) == 1
    (finding,) = json.loads(capsys.readouterr().out)["findings"]
    assert finding["code"] == "simulation-failed"
    assert finding["fields"]["message"].startswith("ValueError: not written yet (")
    assert status(["explain", "fuzz-lock-not-finished.yaml", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["blame"] == "bug"


class NeedsEverybody(Raft):
    """A mutant: all voters must agree, and not only a majority."""

    def is_quorum(self, acks: Container[str]) -> bool:
        return all(voter in acks for voter in self.configuration.voters)


class NeedsThreeVotes(raft.Server):
    """A mutant of the short Raft, whose quorum is a majority only of four or five servers."""

    def on_vote(self, voter: str, vote: raft.Vote) -> None:
        self.observe(vote.term)
        if self.state == "candidate" and vote.term == self.current_term and vote.granted:
            self.votes.add(voter)
            if len(self.votes) >= 3:
                self.become_leader()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("ignored", "violated"), [("majority_vote", "convergence"), ("convergence", "majority_vote")]
)
def test_a_quorum_that_suits_only_the_default_size_is_found_at_once(ignored: str, violated: str) -> None:
    """Three nodes cannot elect once one has died, and seven elect with a minority."""
    spec = replace(raft.SPEC, roles=(replace(raft.SPEC.roles[0], create=NeedsThreeVotes),))

    found = leadersim.fuzz(spec, cases=5, ignore=[ignored], jobs=1)

    assert found.counterexample is not None
    assert found.counterexample.finding.property == violated


@pytest.mark.slow
def test_a_cluster_that_misses_one_server_is_found_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """The opening cases have the default settings, and up to two servers die permanently."""
    spec = make_spec("needs-everybody", process=NeedsEverybody)
    monkeypatch.setitem(registry._registered, spec.name, spec)
    monkeypatch.setattr("leadersim._fuzz.fuzzer._as_steps", lambda found, cases: None)
    found = leadersim.fuzz(spec.name, cases=3)

    assert found.counterexample is not None
    assert found.counterexample.finding.property == "convergence"
    assert found.scenario["protocol"]["nodes"] == 3  # with fewer, nobody could be missed
    assert leadersim.fuzz("raft", cases=3).counterexample is None


@pytest.mark.parametrize(
    "protocol",
    [
        "raft",
        "bully",
        *(pytest.param(name, marks=pytest.mark.slow) for name in ("kubernetes", "etcd", "zookeeper")),
    ],
)
def test_cases_are_valid_and_follow_from_their_number(protocol: str) -> None:
    """Cases have plain values, and do not depend on those that a worker has drawn before."""
    cases = json.loads(json.dumps(list(map(CaseGenerator(protocol).case, range(12)))))

    assert not any(from_dict(case).protocol.broken_rules for case in cases)
    for number in (4, 11):  # a random case, and a targeted one in the middle of its group
        assert cases[number] == CaseGenerator(protocol).case(number)
    assert cases[1] != cases[2]


@pytest.mark.slow
@pytest.mark.parametrize("number", ["T04", "T07"])
def test_a_split_case_finds_a_bug_that_needs_settings_clocks_and_a_partition(number: str) -> None:
    """One of the first split cases shows these bugs, and the correct protocol passes that case."""
    mutant = COINCIDENCES[number]
    cases = map(CaseGenerator(mutant.protocol).split_case, range(60))
    with mutant.applied():
        failing = next(case for case in cases if judge(case, steps=max(STEPS)))

    assert judge(failing, steps=max(STEPS)) is None


def test_a_search_has_split_cases_among_its_first() -> None:
    planned = search.FuzzSearch(families.FuzzTarget("lease"), 0, search.FuzzStats())._families()

    assert {family.kind for family in islice(planned, search.CASES_MIN // GROUP_SIZE)} == {
        "scenarios",
        "options",
        "splits",
        "steps",
    }


@pytest.mark.slow
def test_drift_leaves_most_cases_within_a_bound_on_the_error_of_wall_clocks() -> None:
    """A case that has left the fault model can show no bug."""
    cases = map(CaseGenerator("lease").split_case, range(20))

    assert sum(bool(run_trial(LimitedCase(case)).broken_assumption) for case in cases) < 10


@pytest.fixture(scope="module")
def raft_cases() -> list[dict[str, Any]]:
    return list(map(CaseGenerator("raft").case, range(200)))


@pytest.mark.slow
def test_only_some_cases_have_event_triggered_faults(raft_cases: list[dict[str, Any]]) -> None:
    assert 10 < sum("'when'" in str(case) for case in raft_cases[:60]) < 50


@pytest.mark.slow
def test_a_cluster_that_must_recover_has_a_network_and_disks_to_do_so(
    raft_cases: list[dict[str, Any]],
) -> None:
    """Votes are saved long before an election is given up, and commands before the next ones come."""
    recovering = [case for case in raft_cases if "liveness" in case]
    assert {case["network"].get("loss", "0%") for case in recovering} == {"0%", "1%"}
    slow = [case for case in recovering if case["disk"] and "workload" in case]
    assert len(slow) > 10
    for case in slow:
        fsync = case["disk"]["fsync"]
        fsync_ns = duration(fsync if isinstance(fsync, str) else fsync["lognormal"]["median"])
        parameters = from_dict(case).protocol.parameters
        assert fsync_ns <= 0.1 * min(timeouts_of(registry.get("raft"), parameters)) + 1000
        assert 60e9 / int(case["workload"]["rate"].removesuffix("/min")) > 4.5 * fsync_ns


@pytest.mark.slow
def test_faults_target_only_messages_that_the_settings_produce(raft_cases: list[dict[str, Any]]) -> None:
    """No pre-vote is sent if `pre_vote` is off."""
    targeted = [case for case in raft_cases if "'message': 'pre_vote" in str(case["faults"])]

    assert {case["protocol"].get("pre_vote") for case in targeted} == {True}


@pytest.mark.slow
def test_minutes_without_an_alarm_add_up_and_stop_at_one(tmp_path: Path) -> None:
    """Every test case of the protocol "lock-not-finished" raises an alarm."""
    table = tmp_path / "alarms.md"
    table.write_text("| bully | 2.0 | 70 | 0 |\n| lock-not-finished | 0.0 | 7 | 0 |\n")

    assert fuzz_further(table, "bully", 0.5, 1) == ""
    assert fuzz_further(table, "lock-not-finished", 5, 1).endswith(f"--from {FIRST + 7}")
    clean, stopped = (int(row.split("|")[3]) for row in table.read_text().splitlines())
    assert clean > 70
    assert stopped == 7


def test_a_timed_search_for_alarms_keeps_finished_turns_when_interrupted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The protocol with the fewest minutes goes first, and keeps its turn until it has caught up."""
    table, turns = tmp_path / "alarms.md", iter([True, True, False])
    table.write_text("| ring | 2.0 | 70 | 0 |\n| bully | 0.0 | 0 | 0 |\n")

    def turn(*arguments: Any) -> str:
        if not next(turns):
            raise KeyboardInterrupt
        return fuzz_further(*arguments)

    monkeypatch.setattr(alarms, "fuzz_further", turn)

    assert alarms.main(["--minutes", "0"], table) == 0
    assert alarms.main(["--minutes", "60", "--for", "0.01", "--jobs", "1"], table) == 130
    assert alarms.rows_of(table)["ring"][3] == "70"
    assert int(alarms.rows_of(table)["bully"][3]) >= 2


@pytest.mark.slow
def test_settings_that_are_kept_do_not_change() -> None:
    """Kept settings stay at their defaults, and an unknown name in `keep` is refused."""
    cases = CaseGenerator("raft", keep=("nodes", "reads"))
    drawn = [cases.case(number)["protocol"] for number in range(3, 60, GROUP_SIZE)]

    assert not any({"nodes", "reads"} & protocol.keys() for protocol in drawn)
    assert any("pre_vote" in protocol for protocol in drawn)
    with pytest.raises(UserError, match="raft has no setting 'nods'"):
        leadersim.fuzz("raft", cases=1, keep=["nods"])


@pytest.mark.slow
def test_the_continue_command_repeats_the_options(capsys: pytest.CaptureFixture[str]) -> None:
    options = ["--keep", "nodes,ttl", "--ignore", "token_order", "-o", "a.yaml", "-o", "b.yaml"]

    assert status(["fuzz", "lock-server", "--cases", "2", "--jobs", "1", "--json", *options]) == 3
    command = json.loads(capsys.readouterr().out)["continue"]
    assert command == f"leadersim fuzz lock-server {' '.join(options)} --from 2"
    assert leadersim.fuzz("bully", cases=1, out="a.yaml").command == "leadersim fuzz bully -o a.yaml --from 1"


def test_a_property_to_ignore_must_exist() -> None:
    """A misspelt property is refused before the search begins."""
    with pytest.raises(UserError, match="no property 'majorityvote'; did you mean 'majority_vote'"):
        leadersim.fuzz("raft", cases=1, ignore=["majorityvote"])
    assert leadersim.fuzz("raft", cases=1, ignore=["majority_vote", "exception"]).counterexample is None


def test_linearizability_is_checked_if_a_scenario_expects_it() -> None:
    """etcd's lease reads: a leader that is cut off answers with what others have replaced."""
    file = ROOT / "tests/data/scenarios/calibration/stale-lease-read.yaml"
    expected = "violations.linearizability"
    stale = leadersim.run(file, overrides=[f"expect={{{expected}: 0}}"])
    safe = leadersim.run(file, overrides=[f"expect={{{expected}: 0}}", "protocol.reads=log"])

    assert stale.verdict.status == "fail"
    assert safe.verdict.status == "pass"
    assert stale.metrics[expected] == 1
    assert leadersim.run(file).verdict.ok  # its settings declare that reads may be stale


# Shrinking ------------------------------------------------------------------------------------------

LARGE: dict[str, Any] = {
    "seed": 9,
    "duration": "90s",
    "protocol": {"name": "raft", "nodes": 5, "pre_vote": True, "snapshot_entries": 3},
    "network": {"latency": {"uniform": ["1234us", "5678us"]}, "loss": "5%"},
    "clocks": {"drift": "90ppm"},
    "faults": [
        {"at": "1s", "heal": "all"},
        {"at": "12345ms", "pause": "leader", "for": "2s"},
        {"every": "3s", "crash": "a follower", "for": "1s"},
    ],
}


def test_shrinking_keeps_only_what_the_failure_needs() -> None:
    """The failure needs a pause and pre-vote, and happens at 13 s."""

    def fails(case: dict[str, Any]) -> int | None:
        paused = any("pause" in fault for fault in case["faults"])
        return 13_000_000_000 if paused and case["protocol"].get("pre_vote") else None

    minimal = shrink(LARGE, fails, budget_s=5)

    assert minimal["faults"] == [{"at": "10s", "pause": "leader", "for": "2s"}]
    assert minimal["protocol"] == {"name": "raft", "nodes": 1, "pre_vote": True}
    assert minimal["network"] == {"latency": "6ms"}
    assert minimal["duration"] == "13135ms"
    assert "clocks" not in minimal


def test_many_needless_faults_are_removed_in_few_runs() -> None:
    """Removing them one at a time would take a run for each."""
    sizes = []

    def fails(case: dict[str, Any]) -> int | None:
        sizes.append(len(case["faults"]))
        return 1 if any("pause" in fault for fault in case["faults"]) else None

    needless = [LARGE["faults"][2]] * 15
    minimal = shrink({**LARGE, "faults": [*needless, LARGE["faults"][1], *needless]}, fails, budget_s=5)

    assert len(minimal["faults"]) == 1
    assert sizes.index(1) < 15


@pytest.mark.slow
def test_a_duration_that_is_off_by_default_is_tried_on_all_time_scales() -> None:
    """The timeouts of etcd range from a heartbeat of 100 ms to a lease of many seconds."""
    sampler, rng = CaseGenerator("etcd").sampler, Seed(1).stream("test")

    assert any(sampler.draw(rng).lease_checkpoint_interval > 2 * 10**9 for _ in range(300))


def test_a_rare_failure_gets_more_seeds_while_its_case_is_large() -> None:
    """With three nodes, only seed 50 shows the failure."""

    def fails(case: dict[str, Any]) -> int | None:
        nodes = case["protocol"]["nodes"]
        return 1 if nodes == 5 or (nodes, case["seed"]) == (3, 50) else None

    assert shrink(LARGE, fails, budget_s=5)["protocol"]["nodes"] == 3


def test_another_seed_may_fail_sooner_but_not_beyond_the_duration() -> None:
    """Seed 3 fails after 1 s, and the others after 13 s, as if a shorter run had been extended."""

    def fails(case: dict[str, Any]) -> int | None:
        return 1_000_000_000 if case["seed"] == 3 else 13_000_000_000

    minimal = shrink({**LARGE, "seed": 0}, fails, budget_s=5)

    assert (minimal["seed"], minimal["duration"]) == (3, "1015ms")  # 1 % and 5 ms after the failure


def test_a_counterexample_that_stays_large_is_replaced_by_a_smaller_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Every test case of this protocol fails, and here only the second one shrinks."""
    sizes = iter([30, 1])
    crash = {"at": "1s", "crash": "n1"}
    head = {"duration": "2s", "protocol": {"name": NOT_FINISHED.name}}
    monkeypatch.setattr(
        fuzzer,
        "minimize",
        lambda found, *_: head | {"seed": found.case["seed"], "faults": [crash] * next(sizes)},
    )

    assert leadersim.fuzz(NOT_FINISHED.name, cases=1, jobs=1).scenario == head | {
        "seed": 1,
        "faults": [crash],
        "name": "fuzz-lock-not-finished",
    }


@pytest.mark.parametrize(("faults", "is_reported"), [(1, False), (30, True)])
def test_a_scenario_that_shrinking_leaves_large_is_reported(
    faults: int, is_reported: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    shrunk = {"seed": 0, "duration": "2s", "protocol": {"name": NOT_FINISHED.name}}
    shrunk["faults"] = [{"at": "1s", "heal": "all"}] * faults
    monkeypatch.setattr(fuzzer, "minimize", lambda *_: shrunk)
    result = leadersim.fuzz(NOT_FINISHED.name, cases=1)

    assert (result.findings[-1].code == "large-counterexample") is is_reported
    assert ("[large-counterexample]" in str(result)) is is_reported


def test_fewer_faults_count_before_fewer_nodes_a_shorter_duration_and_fewer_values() -> None:
    small = {"duration": "1s", "protocol": {"name": "raft", "nodes": 3}, "faults": LARGE["faults"]}
    ascending = [
        without_faults(LARGE, 0),
        small,
        put(LARGE, ("protocol", "nodes"), 3) | {"duration": "1s"},
        small | {"duration": "2s"},
        put(small, ("protocol", "nodes"), 5),
    ]

    assert sorted(reversed(ascending), key=complexity) == ascending


def test_settings_that_need_more_nodes_go_with_the_nodes() -> None:
    """Priorities and voters are for five, and the failure needs them as long as there are five."""
    five = {"priorities": "1 2 2 1 2", "voters": 5}

    def fails(case: dict[str, Any]) -> int | None:
        settings = case["protocol"]
        return 1 if (settings["nodes"], five.keys() & settings) in ((5, five.keys()), (3, set())) else None

    case = put(LARGE, ("protocol",), {"name": "raft", "nodes": 5, "membership": "single", **five})

    assert shrink(case, fails, budget_s=5)["protocol"] == {"name": "raft", "nodes": 3}


def test_a_minority_that_crashes_gets_smaller_with_the_cluster() -> None:
    """Two crashed nodes of three would be outside the fault model, so only one crash stays."""

    def fails(case: dict[str, Any]) -> int | None:
        down = sum(len(fault["crash"]) for fault in case["faults"])
        return 1 if 0 < 2 * down < case["protocol"]["nodes"] else None

    minimal = shrink({**LARGE, "faults": [{"at": "1s", "crash": ["n1", "n2"]}]}, fails, budget_s=5)

    assert minimal["protocol"]["nodes"] == 3
    assert minimal["faults"][0]["crash"] == ["n1"]


def test_faults_keep_their_random_draws_when_another_is_removed() -> None:
    """A rare failure must not vanish when a fault that has no part in it is removed."""
    crash = {"rate": "5/s", "crash": "a server", "for": {"uniform": ["1ms", "900ms"]}}
    case = {**LARGE, "warm_up": "0s", "name": "a", "description": "b", "duration": "5s"}
    case["faults"] = [{"at": "1s", "heal": "all"}, {"at": "2s", "heal": "all"}, crash]

    def crashes(case: dict[str, Any]) -> list[Any]:
        return [each for each in leadersim.run(case).records if type(each) is Crashed]

    assert (
        crashes(without_faults(without_faults(case, 0), 0))
        == crashes(case)
        != crashes({**case, "faults": [crash]})
    )


def test_a_healed_cluster_without_a_leader_gets_more_steps() -> None:
    """The contenders use up the normal step budget by polling for a lease that never ends."""
    case = {
        "warm_up": "0s", "name": "busy", "description": "The leader dies, and no lease ever ends.", "seed": 1,
        "duration": "601s", "protocol": {"name": corpus()["K09"].protocol},
        "liveness": {"heal_at": "10s", "within": "590s", "crash": "leader"},
    }  # fmt: skip

    # Two contenders ask every 3.2 s on average, in five steps or six: 1,900 to 2,300 in all.
    assert getattr(check_case(case, steps=900), "property", None) == "convergence"
    assert check_case(case, steps=200) is None


def test_put_and_without_return_changed_copies() -> None:
    """The original is not mutated."""
    paths = dict(walk(LARGE))

    assert paths["faults", 1, "for"] == "2s"
    assert put(LARGE, ("faults", 1, "for"), "1s")["faults"][1]["for"] == "1s"
    assert "for" not in without(LARGE, ("faults", 1, "for"))["faults"][1]
    assert LARGE["faults"][1]["for"] == "2s"


@pytest.mark.slow
def test_a_cluster_that_never_recovers_is_found_in_a_busy_case() -> None:
    """A missed deadline is confirmed with a longer one, in a run whose step budget grows with it."""
    case = {
        "warm_up": "0s", "name": "stuck", "seed": 1,
        "description": "The leader dies, and no lease ever ends.",
        "duration": "2500s", "protocol": {"name": corpus()["K09"].protocol},
        "faults": [{"at": "20s..21s", "crash": "leader"}],
        "workload": {"name": "external-store", "rate": "60/min", "fenced": True},
        "liveness": {"heal_at": "60000000us", "within": "2400s"},
    }  # fmt: skip
    original = {**case, "protocol": {"name": "kubernetes"}}

    found = judge(case)

    assert found is not None
    assert found.property == "convergence"
    assert (
        check_case(with_extended_deadline(case), step_budget(case)) is None
    )  # a run of the usual length would not have shown it
    assert judge(original) is None


def test_a_cluster_that_waits_for_its_longest_timer_is_no_counterexample() -> None:
    """ZooKeeper: a leader whose only follower dies while it connects waits for initLimit, here 20 s."""
    case = {
        "warm_up": "0s", "name": "init-limit", "description": "A follower dies just before its leader leads.",
        "seed": 1000123, "duration": "2010000us", "protocol": {"name": "zookeeper-ensemble", "nodes": 2},
        "network": {"latency": "2ms"}, "disk": {"fsync": "7ms"},
        "faults": [{"when": {"event": "saving", "nth": 2, "record": "current_epoch"}, "times": 1,
                    "crash": "that node", "for": "300ms"}],
        "liveness": {"heal_at": "1000000us", "within": "1000000us"},
    }  # fmt: skip

    assert check_case(case) is not None
    assert judge(case) is None


@pytest.mark.slow
def test_a_client_that_waits_on_a_half_open_connection_is_no_counterexample() -> None:
    """etcd's client sends no pings. It misses that the member with its watch has lost power for a moment."""
    watched = {"when": {"event": "received", "message": "watch_create"}, "delay": "100ms"}
    case = {
        "seed": 1, "duration": "17s", "liveness": {"heal_at": "8s", "within": "9s", "crash": "leader"},
        "warm_up": "0s", "protocol": {"name": "etcd", "nodes": 2, "servers": 4, "ttl": "3s"},
        "faults": [watched | {"power_off": "that node", "for": "1ms"}],
    }  # fmt: skip

    assert check_case(with_extended_deadline(case)) is not None
    assert judge(case) is None


@pytest.mark.parametrize(("protocol", "violated"), [("raft", None), ("raft-X38", "left_behind")])
def test_a_follower_must_catch_up_without_new_entries(protocol: str, violated: str | None) -> None:
    """A follower loses a snapshot that the mutant acknowledged, and no client causes another one."""
    corpus()
    lost = {"when": {"event": "restored"}, "crash": "that node", "for": "1ms"}
    case = {
        "seed": 1, "duration": "4s", "protocol": {"name": protocol, "nodes": 3, "snapshot_entries": 30},
        "warm_up": "0s", "network": {"latency": "1ms"}, "disk": {"fsync": "1ms"},
        "workload": {"name": "database-primary", "rate": "25/s", "reads": "0%"},
        "faults": [{"at": "500ms", "crash": "a follower", "for": "1300ms"}, lost],
        "liveness": {"heal_at": "2250ms", "within": "1s", "crash": "clients"},
    }  # fmt: skip

    assert getattr(judge(case, ignore=("durable_acknowledgement",)), "property", None) == violated


def test_a_probe_run_measures_the_failover_time() -> None:
    """A failover takes as long as the lease, and a single contender has none."""
    lease = {"name": "lock-server", "ttl": "2s", "poll_interval": "100ms"}
    seen = probe(lease, 1e6, 60_000_000_000)

    # A message before and after the lease, and up to one interval of polls.
    assert 1.99e9 < seen.failover_ns < 2.11e9
    assert probe({**lease, "nodes": 1}, 1e6, 60_000_000_000).failover_ns == 0


def test_an_unconfirmed_shrink_that_does_not_fail_is_dropped(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without its fault this case only seems to fail: with a longer deadline it recovers."""
    fault, slow = {"at": "1s", "crash": "leader"}, CaseFinding("convergence", "no leader", duration("7s"))
    case = scenario([fault], seed=1, liveness={"heal_at": "3s", "within": "4s"})
    monkeypatch.setattr(fuzzer, "check_case", lambda case, steps, ignore: slow)

    def judged(case: dict[str, Any], confirm: bool, steps: int, ignore: Any) -> CaseFinding | None:
        return slow if not confirm or (case["faults"] and "liveness" in case) else None

    monkeypatch.setattr(fuzzer, "judge", judged)

    assert fuzzer.minimize(families.Counterexample(case, number=1, finding=slow))["faults"] == [fault]


def test_the_cheap_check_ignores_a_case_that_fails_without_faults() -> None:
    """No election fits into a millisecond, so the case misses its deadline even without faults."""
    case = scenario([], seed=1, liveness={"heal_at": "1ms", "within": "1ms"})

    assert check_case(case) is not None
    assert judge(case, confirm=False) is None


def test_a_first_case_that_leaves_no_seeds_for_the_next_is_refused() -> None:
    with pytest.raises(UserError, match="the first test case"):
        leadersim.fuzz("raft", first=2**64 - 1, cases=3)


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["etcd-cluster", "consul-cluster"])
def test_cluster_products_are_frozen_and_have_their_connections_reset(protocol: str) -> None:
    missing = {"freeze", "reset_connections"}
    for case in map(CaseGenerator(protocol).case, range(120)):
        missing.difference_update(*case.get("faults", ()))
        if not missing:
            break

    assert not missing
