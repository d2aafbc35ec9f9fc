"""Removing the evidence does not turn a verdict into PASSED, in any command or in Python."""

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._fuzz.search import CASES_MIN
from tests.support.files import write
from tests.support.nested_pytest import pytest_in
from tests.support.paths import ROOT
from tests.support.program import leadersim as command
from tests.support.verdicts import list_expected, list_reasons

RAFT = {"protocol": {"name": "raft", "nodes": 3}, "duration": "3s"}
CRASH = {"at": "1s", "crash": "leader"}
ETCD = "initial-cluster: a=http://a:2380,b=http://b:2380,c=http://c:2380\nelection-timeout: 1000\n"
REQUIREMENT = "failover_time.p50 < 100ms"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def exit_code(line: str) -> int:
    return command(*shlex.split(line), "--jobs", "1", folder=Path.cwd()).returncode


# One run ------------------------------------------------------------------------------------------


STORE = {"workload": {"name": "external-store"}}
FENCED = {"workload": {"name": "external-store", "fenced": True}}
CLIENTS = {"workload": "database-primary"}
LIVENESS = {"liveness": {"heal_at": "1s", "within": "1s", "steady": "500ms"}}


@pytest.mark.parametrize(
    ("metric", "without", "with_it"),
    [
        ("violations.majority_vote", {"protocol": "bully"}, {}),
        ("violations.fencing", STORE, FENCED),
        ("violations.stale_write", {}, STORE),
        ("violations.answer_order", {}, CLIENTS),
        ("violations.convergence", LIVENESS | {"stop_when": {"event": "leader_elected"}}, LIVENESS),
        ("violations.durable_term", {}, {"faults": [CRASH]}),
        ("operations.fail", {}, CLIENTS),
        ("rejected_writes", {}, FENCED),
    ],
)
def test_a_count_is_zero_only_if_something_was_counted(
    metric: str, without: dict[str, Any], with_it: dict[str, Any]
) -> None:
    results = [leadersim.run(RAFT | more | {"expect": {metric: "<= 9"}}) for more in (without, with_it)]

    assert [list_expected(result.verdict)[0].outcome for result in results] == ["unknown", "ok"]


def test_no_stale_write_among_no_writes_proves_nothing() -> None:
    scenario = RAFT | STORE | {"expect": {"stale_writes": 0}}
    cut_off = scenario | {"network": {"links": [{"from": "all", "to": "r1", "latency": "1h"}]}}

    assert [list_expected(leadersim.run(each).verdict)[0].outcome for each in (cut_off, scenario)] == [
        "unknown",
        "ok",
    ]


@pytest.mark.parametrize(
    ("more", "reason"),
    [
        (LIVENESS | {"stop_when": {"event": "leader_elected"}}, "liveness-not-checked"),
        (
            {"liveness": {"heal_at": "1s", "within": "1s", "crash": "majority"}, "expect": "safety"},
            "liveness-not-checked",
        ),
        ({"faults": [CRASH], "stop_when": {"event": "leader_elected"}}, "fault-missed"),
        ({"faults": [CRASH], "stop_after_faults": "10ms"}, "not-recovered"),
        ({"faults": [CRASH], "stop_when": {"event": "campaigned", "term": ">= 2"}}, "not-recovered"),
        ({"faults": [{"when": {"event": "crashed"}, "isolate": "leader"}]}, "fault-missed"),
    ],
)
def test_what_a_scenario_asks_for_must_take_place(more: dict[str, Any], reason: str) -> None:
    summary = leadersim.run(RAFT | {"warm_up": "0s"} | more)._summary

    assert summary.status == "inconclusive"
    assert (summary.main_finding and summary.main_finding.code) == reason


@pytest.mark.parametrize("metric", ["gaps.claimed.longest", "gaps.no_majority"])
def test_an_interval_that_has_not_ended_is_only_a_lower_bound(metric: str) -> None:
    expect = {"not_recovered": ">= 0", metric: "< 1h"}
    faults = [{"at": "1s", "crash": "all"}, {"at": "1s", "crash": "all", "for": "500ms"}]
    scenario = RAFT | {"warm_up": "auto", "expect": expect}
    results = [leadersim.run(scenario | {"faults": [fault]}) for fault in faults]

    assert [result.verdict.status for result in results] == ["inconclusive", "pass"]


def test_a_run_that_stops_at_the_election_does_not_bound_the_stale_leader() -> None:
    scenario = RAFT | {"faults": [{"at": "1s", "pause": "leader", "for": "1s"}]}
    scenario |= {"expect": {"stale_leader_time": "< 2s"}}
    stopped = scenario | {"warm_up": "0s", "stop_when": {"event": "leader_elected", "nth": 2}}

    assert [leadersim.run(each).verdict.status for each in (stopped, scenario)] == ["inconclusive", "pass"]


def test_a_verdict_is_true_only_if_it_is_ok() -> None:
    write({"etcd.yml": "election-timeout: 200"})
    failed, passed = leadersim.run(RAFT | {"expect": {"leader_changes": 9}}), leadersim.run(RAFT)

    assert all([passed, passed.verdict, passed._summary, leadersim.sweep(RAFT, seeds=2, jobs=1)])
    assert not leadersim.sweep(RAFT | {"expect": {"leader_changes": 9}}, seeds=2, jobs=1)
    assert not any([failed, failed.verdict, failed._summary, leadersim.check("etcd.yml", detail="findings")])


def test_a_run_without_invariants_does_not_pass() -> None:
    assert list_reasons(leadersim.run(RAFT, trace="off").verdict) == ("invariants-not-checked",)


# Several scenarios, and many runs -----------------------------------------------------------------


@pytest.mark.parametrize("options", ["", "--quiet", "--json", "--seeds 2", "--seeds 2 --quiet"])
def test_a_scenario_that_a_protocol_cannot_run_is_inconclusive(options: str) -> None:
    lease = RAFT | {"protocol": "kubernetes", "faults": [{"at": "1s", "crash": "s1"}]}
    write({"a.yaml": json.dumps(RAFT), "b.yaml": json.dumps(lease)})
    done = command("run", ".", "--protocol", "raft", "--jobs", "1", *options.split(), folder=Path.cwd())

    assert done.returncode == 3
    assert "b.yaml" in done.stdout + done.stderr
    assert exit_code(f"run b.yaml --protocol raft {options}") == 2


def test_a_skipped_scenario_is_in_the_report() -> None:
    lease = RAFT | {"protocol": "kubernetes", "faults": [{"at": "1s", "crash": "s1"}]}
    write({"a.yaml": json.dumps(RAFT), "b.yaml": json.dumps(lease)})

    assert exit_code("run . --protocol raft -o report.md") == 3
    assert "**INCONCLUSIVE** b.yaml" in Path("report.md").read_text()


def test_a_failing_scenario_cannot_be_hidden_in_its_folder() -> None:
    failing = json.dumps(RAFT | {"expect": {"leader_changes": 9}})
    write({"all/a.yaml": f"{json.dumps(RAFT)}\n# config: b.yaml\n", "all/b.yaml": failing})
    assert exit_code("run all") == 1

    Path("all/c.yaml").symlink_to("gone.yaml")
    assert exit_code("run all") == 2


@pytest.mark.parametrize("start", ["# a comment\n", "--- "])
@pytest.mark.parametrize(
    "hiding", ["# config: b.yaml", "title: 'config: b.yaml'", "protocol: {config: b.yaml}"]
)
def test_no_file_can_pass_a_scenario_off_as_its_configuration(start: str, hiding: str) -> None:
    write({"a.yaml": hiding, "b.yaml": start + json.dumps(RAFT)})

    assert Path("b.yaml") in leadersim.find(".")


@pytest.mark.parametrize("name", ["--set=title=marker:X .yaml", "--trust", "--help", "--", "marker:SPEC"])
def test_the_name_of_a_file_is_no_option_or_module(name: str) -> None:
    write({name: "", "a.yaml": json.dumps(RAFT)})
    done = command("run", name, "a.yaml", folder=Path.cwd())

    assert done.returncode == 2
    assert "is the name of a file" in done.stderr


@pytest.mark.slow
def test_pytest_collects_listed_scenarios_in_any_subfolder() -> None:
    failing = json.dumps(RAFT | {"expect": {"leader_changes": 9}})
    write({"all/a.yaml": json.dumps(RAFT), "all/build/b.yaml": failing})
    write({"pytest.ini": "[pytest]\nleadersim_scenarios = all"})

    assert "1 failed, 1 passed" in pytest_in(Path.cwd()).stdout


@pytest.mark.parametrize("path", ["basics/", "./basics"])
def test_no_example_stands_in_for_a_folder_that_is_gone(path: str) -> None:
    assert exit_code(f"run {path}") == 2


@pytest.mark.parametrize("vary", [{}, {"protocol.nodes": [3, 5]}])
def test_a_saved_sweep_that_lacks_runs_does_not_pass(vary: dict[str, list[int]]) -> None:
    assert leadersim.sweep(RAFT, seeds=2, vary=vary, jobs=1, out="out").ok
    description = json.loads(Path("out/sweep.json").read_text())
    Path("out/sweep.json").write_text(json.dumps(description | {"planned": 9}))
    Path("out/checks.json").unlink()  # only a finished sweep has it

    assert leadersim.read("out").status == "inconclusive"


def test_a_random_fault_must_strike_in_some_run_of_a_sweep() -> None:
    faults = [{"rate": rate, "pause": "n1", "for": "1ms"} for rate in ("1/year", "2/s")]
    sweeps = [leadersim.sweep(RAFT | {"faults": [fault]}, seeds=2, jobs=1) for fault in faults]

    assert [sweep.status for sweep in sweeps] == ["inconclusive", "pass"]


# fuzz ---------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_a_search_needs_a_hundred_cases_and_all_the_files_that_it_was_given(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    assert CASES_MIN == 100
    monkeypatch.setattr("leadersim._fuzz.result.CASES_MIN", 5)
    statuses = [leadersim.fuzz("lock-server", cases=cases).status for cases in (4, 5)]
    assert statuses == ["inconclusive", "pass"]

    unusable = {
        "corpus/counterexample-1.yaml": json.dumps(RAFT),
        "mine/another-protocol.yaml": json.dumps(RAFT),
        "mine/beyond.yaml": "{duration: 60s, protocol: lock-server, clocks: {drift: 30%}}",
        "mine/damaged.yaml": "protocol: lock-server\nduration: soon",
        "mine/impossible.yaml": "protocol: lock-server\nsteps: [{node: n1, do: restart}]",
        "mine/misspelt.yaml": "protocol: lock-servr\nduration: 1s",
    }
    write(unusable)
    result = leadersim.fuzz("lock-server", cases=5, start_with="mine", corpus="corpus")
    assert result.status == "inconclusive"
    assert result.stats.missed == list(map(Path, unusable))


# check --------------------------------------------------------------------------------------------


@pytest.mark.parametrize("require", [(), REQUIREMENT])
def test_a_check_without_an_election_is_inconclusive(require: str | tuple[()]) -> None:
    write({"client.hcl": "server = false"})
    assert leadersim.check("client.hcl", require=require).status == "inconclusive"


# The end of the process ---------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("check etcd.yml --findings-only", 1),
        ("run a.yaml b.yaml --verbose", 1),  # the first passes
        ("run a.yaml", 0),
    ],
)
def test_a_closed_pipe_does_not_change_the_exit_code(line: str, code: int) -> None:
    failing = json.dumps(RAFT | {"expect": {"leader_changes": 9}})
    write({"etcd.yml": "election-timeout: 200", "a.yaml": json.dumps(RAFT), "b.yaml": failing})
    reader, writer = os.pipe()
    os.close(reader)
    arguments = [sys.executable, "-m", "leadersim", *line.split(), "--jobs", "1"]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    done = subprocess.run(arguments, stdout=writer, stderr=writer, env=environment, check=False)
    os.close(writer)

    assert done.returncode == code


def test_a_module_that_exits_with_0_does_not_pass(monkeypatch: pytest.MonkeyPatch) -> None:
    write({"leaves.py": "import sys\nsys.exit(0)\n"})
    monkeypatch.syspath_prepend(Path.cwd())

    assert exit_code("run leader-crash --protocol leaves:SPEC") == 1
