"""The rules of the verdict on simulated runs: in every way to run them, and with their advice."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest

import leadersim
from leadersim._cli.program import status
from sim.scenario import loading
from tests.support.short_scenarios import lease_scenario, write_lease_scenario

RAFT = "protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}"
IDLE = "workload: {name: external-store, rate: 2/s}"
BUSY = "workload: {name: external-store, rate: 2/s, work: 490ms}"
FENCED = "workload: {name: external-store, rate: 2/s, fenced: true}"
PAUSE = "faults: [{at: 5s..7s, pause: leader, for: 8s}]"
CRASH = "faults: [{at: 5s, crash: leader, for: 10s}]"
EXIT_CODES = {"pass": 0, "unsafe_as_expected": 0, "fail": 1, "inconclusive": 3}


CASES = {
    "a pause that ends in the extension": ("fail", BUSY, "faults: [{at: 5s..7s, pause: leader, for: 30s}]"),
    "a pause of an hour": ("inconclusive", BUSY, "faults: [{at: 5s, pause: leader, for: 1h}]"),
    "a pause between two writes": ("inconclusive", IDLE, PAUSE),
    "a pause with fencing": ("pass", FENCED, PAUSE),
    "a pause shorter than the lease": ("pass", IDLE, "faults: [{at: 5s, pause: leader, for: 1s}]"),
    "random pauses with fencing": ("pass", FENCED, "faults: [{rate: 20/min, pause: leader, for: 6s}]"),
    "an isolation that ends in the extension": (
        "fail",
        BUSY,
        "faults: [{at: 5s, isolate: leader, for: 30s}]",
    ),
    "a partition of no link in use": ("inconclusive", BUSY, "faults: [{at: 5s, partition: [n1, n2]}]"),
}


@pytest.mark.parametrize("case", CASES)
def test_every_way_to_run_gives_one_verdict_even_if_the_default_is_stated(case: str, tmp_path: Path) -> None:
    expected, *lines = CASES[case]
    path = write_lease_scenario(tmp_path, *lines)
    result = leadersim.run(path, seed=0)
    result.write(tmp_path / "saved")
    sweep = leadersim.sweep(path, seeds=1, jobs=1)

    assert {result.status, sweep.status, *sweep.runs["verdict"]} == {expected}
    assert leadersim.read(tmp_path / "saved").checks.equals(result.checks)
    assert sweep.checks[result.checks.columns].equals(result.checks)
    assert list(result.as_dict()["checks"][0]) == list(result.checks.columns)
    assert status(["run", path, "--set", "expect.stale_writes=0"]) == EXIT_CODES[expected]
    assert (
        status(["compare", path, "--vary", "nodes=3,4", "--seeds", "1", "--jobs", "1"])
        == EXIT_CODES[expected]
    )


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        ("{at: 2s, crash: a follower}", "pass"),
        ("{at: 2s, crash: leader}", "fail"),
        ("{at: 2s, stop: leader}", "inconclusive"),  # a handover has no election time
        ("", "inconclusive"),
    ],
)
def test_a_limit_on_election_time_is_met_if_the_leader_survives_a_fault(fault: str, expected: str) -> None:
    for name in ("election_time", "election_time.p50"):
        assert (
            leadersim.run(lease_scenario(f"faults: [{fault}]", f"expect: {{{name}: < 1s}}")).status
            == expected
        )


@pytest.mark.parametrize(
    ("expected", "lines"),
    [
        ("pass", ["faults: [{rate: 2/min, crash: leader, for: 1s}]"]),
        (
            "unsafe_as_expected",
            [
                RAFT,
                "faults: [{at: 1s..5s, partition: [leader, others], for: 12s}]",
                IDLE,
                "expect: {stale_writes: '>= 1', split_brain_incidents: '>= 1'}",
            ],
        ),
    ],
)
def test_one_seed_shows_a_random_fault_or_demanded_harm(
    expected: str, lines: list[str], tmp_path: Path
) -> None:
    path = write_lease_scenario(tmp_path, *lines)
    sweep = leadersim.sweep(path, seeds=8, jobs=1)

    assert set(sweep.runs["verdict"]) > {expected}
    assert (sweep.status, sweep.summary.not_passed) == (expected, [])
    assert status(["run", path, "--seeds", "8", "--jobs", "1"]) == 0


def test_a_harmless_seed_cancels_no_unknown_one() -> None:
    sweep = leadersim.sweep(
        lease_scenario(IDLE, "faults: [{rate: 6/min, pause: n1, for: 6s}]"), seeds=8, jobs=1
    )

    assert set(sweep.runs["verdict"]) == {"pass", "inconclusive"}
    assert sweep.status == "inconclusive"


def test_a_percentile_of_a_time_that_was_still_growing_is_unknown() -> None:
    lines = (
        "protocol: raft",
        "faults: [{at: 15s, isolate: leader}]",
        "expect: {stale_leader_time.p50: < 1min}",
    )

    assert leadersim.sweep(lease_scenario(*lines), seeds=2, jobs=1).status == "inconclusive"


@pytest.mark.parametrize(
    ("expected", "lines"),
    [
        ("fail", [BUSY, PAUSE, "expect: {violations.stale_write: <= 9}"]),
        ("fail", [BUSY, PAUSE, "expect: {stale_writes.p50: '>= 0'}"]),
        ("unsafe_as_expected", [BUSY, PAUSE, "expect: {stale_writes: <= 9}"]),
        ("inconclusive", ["faults: [{rate: 1/year, crash: leader}]", "expect: {missed_faults: < 1}"]),
        ("inconclusive", ["network: {loss: 0.001%}", "expect: {election_time: < 1ms}"]),
    ],
)
def test_an_entry_of_expect_covers_only_what_it_measures(expected: str, lines: list[str]) -> None:
    assert leadersim.run(lease_scenario(*lines)).status == expected


def test_the_extension_adds_the_leader_changes_of_a_fault_but_no_writes() -> None:
    """Without Pre-Vote, the follower deposes the leader when it returns, 5 s after the duration."""
    faults = "faults: [{at: 10s, isolate: a follower, for: 15s}]"
    metrics = leadersim.run(lease_scenario("protocol: {name: raft, timeout: 1s}", FENCED, faults)).metrics

    assert (metrics["leader_changes"], metrics["outages"], metrics["downtime"]) == (1, 1, 0)
    assert metrics["accepted_writes"] == 2 * 20


ADVICE: dict[str, tuple[int, *tuple[str, ...]]] = {
    "spared": (1, IDLE, PAUSE),
    "paused for good": (1, IDLE, "faults: [{at: 5s, pause: leader, for: 1h}]"),
    "isolated for good": (1, BUSY, "faults: [{at: 1s..5s, isolate: leader}]"),
    "isolated from ZooKeeper": (
        1,
        "protocol: {name: zookeeper, timeout: 4s}",
        IDLE,
        "faults: [{at: 5s, isolate: leader}]",
    ),
    "no quorum": (0, RAFT, "faults: [{at: 5s, crash: majority, restart_after: 200s}]"),
    "no quorum for good": (1, RAFT, "faults: [{at: 5s, crash: majority}]"),
    "long outage": (1, "faults: [{at: 15s, crash: servers}]", "expect: {longest_outage: < 100s}"),
    "growing harm": (
        1,
        "protocol: raft",
        IDLE,
        "faults: [{at: 15s, partition: [leader, others]}]",
        "expect: {stale_writes: <= 50, split_brain_time: '>= 0'}",
    ),
    "spared database": (1, "workload: {name: database-primary, rate: 5/s}", PAUSE),
    "spared jobs": (
        1,
        "workload: job-scheduler",
        PAUSE,
        "expect: {stale_writes: '>= 0', anomalies.jobs_run_twice: 0}",
    ),
    "slow network": (1, "network: {latency: 200ms}", "duration: 5s", "expect: {availability: '>= 99%'}"),
    "loss and a deviation": (0, "network: {loss: 5%}", "duration: 5s", "expect: {availability: '>= 50%'}"),
    "rare fault": (0, "faults: [{rate: 1/year, crash: leader, for: 1s}]"),
    "no fault": (1, "expect: {election_time: < 1s}"),
    "no store": (0, CRASH, "expect: {stale_writes: 0}"),
    "jobs after the end": (
        1,
        "workload: {name: job-scheduler, catch_up: 5s}",
        "faults: [{at: 19s, crash: contenders, for: 15s}]",
        "expect: {anomalies.jobs_missed: <= 5}",
    ),
    "unfinished outage": (1, "faults: [{at: 19s, crash: leader}]", "expect: {downtime: < 2s}"),
}


@pytest.mark.parametrize("case", ADVICE)
def test_the_suggested_line_decides(case: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    exit_code, *lines = ADVICE[case]
    command = ["run", write_lease_scenario(tmp_path, *lines), "--seeds", "2", "--jobs", "1"]

    assert status([*command, "--json"]) == 3
    advice = json.loads(capsys.readouterr().out)["text"]["steps"][0]["command"]
    assert status([*command, *shlex.split(advice)]) == exit_code


def test_the_expectations_of_an_example_apply_only_to_its_own_protocol() -> None:
    own = leadersim.load("ring-crash")
    limited = leadersim.load(own, {"expect.downtime": "< 1s"})
    restated = leadersim.load("ring-crash", {"expect.election_time": "< 1s"}, "raft")

    for other in (leadersim.load(own, protocol="raft"), leadersim.load("ring-crash", {"protocol": "raft"})):
        assert (len(other.expect), len(other.preconditions)) == (0, 1)
        assert any("`expect:`" in notice for notice in other.notices)
    assert leadersim.load("ring-crash", protocol="ring").expect == own.expect
    assert [each.name for each in leadersim.load(limited, protocol="raft").expect] == ["downtime"]
    assert [each.name for each in leadersim.load(restated, {"seed": 3}).expect] == ["election_time"]


def test_a_users_file_among_the_examples_keeps_its_limits(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(loading, "folder", lambda: tmp_path)
    (tmp_path / "README.md").write_text("[other](other.yaml)")

    assert leadersim.load(write_lease_scenario(tmp_path, "expect: {downtime: < 1s}"), protocol="raft").expect
