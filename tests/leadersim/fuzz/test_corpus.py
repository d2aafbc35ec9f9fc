"""The fuzzer starts from scenario files, and keeps its counterexamples between searches."""

import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._cases.oracle import LimitedCase, judge, run_trial, with_extended_deadline
from leadersim._cli import status
from leadersim._fuzz import search
from leadersim._fuzz.corpus import Corpus
from leadersim._fuzz.scenarios.generate import CaseGenerator
from sim.errors import UserError
from sim.rng.streams import Seed
from sim.scenario.finding import library
from sim.syntax.yaml_document import to_yaml
from sim.trace.records import Crashed
from tests.support.faults import scenario
from tests.support.scenarios import all_scenarios
from validation.corpus.alarms import PROTOCOLS

SOURCE = """\
from dataclasses import replace

from leadersim import protocol

LOCK = protocol.get("lock-server")
CLIENT, SERVER = LOCK.roles


class Broken(CLIENT.create):
    def _valid_until(self, sent):
        return super()._valid_until(sent) + 10**10


class Changing(CLIENT.create):
    starts = 0

    def start(self):
        Changing.starts += 1
        self.host.timer("fail", lambda: 1 / 0).set(Changing.starts)


class Interrupted(CLIENT.create):
    def start(self):
        self.wait()

    def wait(self):
        raise KeyboardInterrupt


class Idle(CLIENT.create):
    def start(self):
        if self.host.now() < 10**9:
            super().start()


SPEC = replace(LOCK, name="mine")
INTERRUPTED = replace(LOCK, name="mine", roles=(replace(CLIENT, create=Interrupted), SERVER))
IDLE = replace(LOCK, name="mine", roles=(replace(CLIENT, create=Idle), SERVER))
CHANGING = replace(LOCK, name="mine", roles=(replace(CLIENT, create=Changing), SERVER))
BROKEN = replace(LOCK, name="mine", roles=(replace(CLIENT, create=Broken), SERVER))
"""
CUT_OFF = "{duration: 60s, protocol: lock-server, faults: [{at: 20s, isolate: leader}]}"


@pytest.fixture(scope="module")
def mine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Return the name of a module with a user's protocols."""
    folder = tmp_path_factory.mktemp("code")
    (folder / "fuzzed_lock.py").write_text(SOURCE)
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(folder)
        yield "fuzzed_lock"
    sys.modules.pop("fuzzed_lock", None)


def test_a_longer_deadline_does_not_change_the_faults() -> None:
    """A rare liveness violation would be lost if it were confirmed in a run with other faults."""
    churn = {"every": "300ms", "jitter": "100ms", "crash": "a server", "for": "50ms"}
    case = scenario([churn], seed=1, duration="4s", liveness={"heal_at": "3s", "within": "100ms"})

    def crashes(case: dict[str, Any]) -> list[Any]:
        return [each for each in run_trial(LimitedCase(case, 9000)).run.records if type(each) is Crashed]

    assert crashes(with_extended_deadline(case)) == crashes(case)


def test_nothing_counts_once_a_case_has_left_the_fault_model(mine: str, tmp_path: Path) -> None:
    """The lock server assumes a bound on the rate of clocks."""
    file = tmp_path / "fast-clock.yaml"
    file.write_text("{duration: 60s, protocol: lock-server, clocks: {drift: 30%}}")
    result = leadersim.fuzz(f"{mine}:BROKEN", start_with=file, cases=1)

    assert result.counterexample is None
    assert result.skipped[0].startswith(f"{file}: clock_rate")


@pytest.mark.slow
def test_a_past_counterexample_is_run_first(mine: str, tmp_path: Path) -> None:
    """The counterexample comes from a scenario of lock-server, from which the user's protocol derives."""
    (tmp_path / "cut-off.yaml").write_text(CUT_OFF)
    corpus = tmp_path / "corpus"
    found = leadersim.fuzz(f"{mine}:BROKEN", start_with=tmp_path / "cut-off.yaml", corpus=corpus, cases=1)
    (saved,) = corpus.iterdir()
    (corpus / "a.yaml").write_text("{duration: 1s, protocol: lock-server}")
    again = leadersim.fuzz(f"{mine}:BROKEN", corpus=corpus, cases=1, seed=9)

    for result, source in ((found, tmp_path / "cut-off.yaml"), (again, saved)):
        assert result.findings[0].fields["property"] == "exclusive_leadership"
        assert str(source) in str(result)
    assert sorted(corpus.iterdir()) == [corpus / "a.yaml", saved]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("{duration: [", "expected"),
        ("{duration: 1s, protocol: {name: bully, gone: 1}}", "unknown key"),
        ("{duration: 1s, protocol: raft}", "not a scenario of bully"),
        ("{duration: 1s, protocol: 'this:s'}", "not a scenario of bully"),
        ("{duration: 1s, protocol: bully, faults: [{name: 'this:s', at: 0s}]}", "trust"),
        ("{duration: 1s, protocol: bully, disk: {fsync: {empirical: /etc/hosts}}}", "trust"),
        ("{duration: 1s, protocol: {name: bully, nodes: 9}}", "it changes nodes"),
    ],
)
def test_an_unusable_file_is_reported_and_left_alone(text: str, reason: str, tmp_path: Path) -> None:
    file = tmp_path / "stored.yaml"
    file.write_text(text)
    result = leadersim.fuzz("bully", corpus=tmp_path, cases=1, keep=["nodes"])
    (line,) = result.skipped

    assert reason in line
    assert f"{file}:" in str(result)
    assert result.stats.cases == 1
    assert file.read_text() == text
    assert "this" not in sys.modules


def test_a_store_without_fencing_is_no_counterexample() -> None:
    """The scenario shows that such a store accepts a stale write, although Raft is correct."""
    result = leadersim.fuzz("raft", start_with="external-store-unfenced", cases=1)

    assert result.counterexample is None
    assert "only its workload" in result.skipped[0]


def test_faults_that_share_a_trigger_can_be_read_back(tmp_path: Path) -> None:
    timing = {"when": {"event": "leader_elected"}}
    faults = [timing | {"crash": "leader"}, timing | {"isolate": "a follower"}]
    corpus = Corpus("bully", folder=tmp_path)
    corpus.save({"warm_up": "0s", "duration": "1s", "protocol": "bully", "faults": faults})

    assert [list(trial.case["faults"]) for trial in corpus.own()] == [faults]


def test_wrong_paths_are_refused_before_the_search(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    with pytest.raises(UserError, match="cannot write"):
        leadersim.fuzz("bully", corpus=tmp_path / "file", cases=1)
    with pytest.raises(UserError, match="neither a file"):
        leadersim.fuzz("bully", start_with=[tmp_path / "missing.yaml"], cases=1)


def test_shipped_scenarios_of_the_protocol_are_seeds() -> None:
    trials = list(Corpus("ring").shipped(Seed(1).stream("test")))

    assert "ring-crash" in {trial.case["name"] for trial in trials}
    assert {trial.case["protocol"]["name"] for trial in trials} == {"ring"}


@pytest.mark.parametrize(
    "files",
    [pytest.param(library, marks=pytest.mark.slow), pytest.param(all_scenarios, marks=pytest.mark.soak)],
)
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_no_scenario_is_a_counterexample_of_a_correct_protocol(
    protocol: str, files: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A search runs the shipped scenarios. Those in tests/data stand for the files of users."""
    paths = [path for path in files() if path.is_file()]  # an incident is only a part of a file
    monkeypatch.setattr("leadersim._fuzz.corpus.library", lambda: paths)
    alarms = {}
    for trial in Corpus(protocol).shipped(Seed(1).stream("test")):
        alarms[trial.case["name"]] = judge(trial.case, steps=trial.steps)

    assert not {name: finding for name, finding in alarms.items() if finding}


def test_files_that_the_limit_leaves_out_are_named(tmp_path: Path) -> None:
    for name in "abc":
        (tmp_path / f"{name}.yaml").write_text("{duration: 1s, protocol: bully}")
    (line,) = leadersim.fuzz("bully", start_with=tmp_path, seconds=1e-9).skipped

    assert line.startswith(f"{tmp_path / 'b.yaml'} and 1 more: the search ended before")


def test_a_scenario_that_is_cut_short_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("leadersim._fuzz.corpus.STEPS_MAX", 40_000)
    (tmp_path / "long.yaml").write_text("{duration: 10h, protocol: bully}")
    (line,) = leadersim.fuzz("bully", start_with=tmp_path / "long.yaml", cases=1, jobs=1).skipped

    assert "long.yaml: everything after" in line


def test_a_counterexample_that_cannot_be_replayed_is_not_reported(mine: str, tmp_path: Path) -> None:
    with pytest.raises(UserError, match=r"CHANGING is not deterministic.*host\.random"):
        leadersim.fuzz(f"{mine}:CHANGING", cases=1, corpus=tmp_path)

    assert not list(tmp_path.iterdir())


def test_an_interruption_names_the_lines_that_were_running(
    mine: str, capsys: pytest.CaptureFixture[str]
) -> None:
    """Each of the user's lines on the stack is named, since an endless loop may be in any of them."""
    code, said = status(["fuzz", f"{mine}:INTERRUPTED", "--jobs", "1"]), capsys.readouterr()
    call = SOURCE.splitlines().index("        self.wait()") + 1

    assert code == 130
    assert f"at {mine}.py:{call + 3} in wait, called from {mine}.py:{call} in start" in said.err
    assert "[search-interrupted]" in said.out


@pytest.mark.parametrize(
    ("network", "notice"),
    [
        ({"latency": "5ms", "loss": "40%"}, "only `liveness.steady`"),
        ({"latency": "400ms"}, "only its liveness check was skipped, because it fails even without faults"),
    ],
)
def test_liveness_that_the_protocol_does_not_guarantee_is_named_and_not_judged(
    network: dict[str, str], notice: str, tmp_path: Path
) -> None:
    """Lost heartbeats cause elections, and no vote arrives within an election timeout of at most 300 ms."""
    liveness = {"heal_at": "1s", "within": "3s", "steady": "5s"}
    case = {"duration": "10s", "protocol": {"name": "raft", "nodes": 3}, "network": network}
    (tmp_path / "own.yaml").write_text(to_yaml(case | {"liveness": liveness}))
    result = leadersim.fuzz("raft", start_with=tmp_path, cases=1)

    assert result.counterexample is None
    assert f"own.yaml: {notice}" in " ".join(str(result).split())


@pytest.mark.parametrize(("edit", "is_kept"), [({}, True), ({"network": {"loss": "40%"}}, False)])
def test_a_generated_case_keeps_its_steady_phase(edit: dict[str, Any], is_kept: bool, tmp_path: Path) -> None:
    corpus = Corpus("bully", folder=tmp_path)
    corpus.save(CaseGenerator("bully").case(0) | edit)

    assert ["steady" in trial.case["liveness"] for trial in corpus.own()] == [is_kept]


@pytest.mark.slow
def test_a_counterexample_is_replayed_as_it_is_and_tests_a_fix(mine: str, tmp_path: Path) -> None:
    """The clients do nothing after a restart. The module that a file names is not imported."""
    file = tmp_path / "found.yaml"
    file.write_text(
        "{duration: 9s, protocol: {name: 'this:s', nodes: 1, ttl: 1s}, liveness: {heal_at: 3s, within: 5s},"
        " faults: [{at: 2s, crash: n1}], name: fuzz-mine}"
    )
    again = leadersim.fuzz(f"{mine}:IDLE", start_with=file, cases=1)
    fixed = leadersim.fuzz(f"{mine}:SPEC", start_with=file, cases=1)

    assert again.scenario["duration"] == "9s"
    assert again.scenario["liveness"]["within"] == "5s"
    assert fixed.counterexample is None
    assert (fixed.skipped, fixed.stats.missed) == ((), [])
    assert "this" not in sys.modules
    assert str(search.FuzzStats(1, 1)) == "1 test case with 1 election"
