"""The fuzzer reports branch coverage, and keeps its corpus between searches."""

from __future__ import annotations

import importlib
import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

import leadersim
from leadersim._cases.oracle import Trial, judge, run_trial, with_extended_deadline
from leadersim._cli import status
from leadersim._fuzzing import search
from leadersim._fuzzing.branches import branches_of
from leadersim._fuzzing.corpus import Corpus, Seeds
from leadersim._fuzzing.generate import CaseGenerator
from sim.errors import UserError
from sim.rng.streams import Seed
from sim.schema.yaml_document import to_yaml
from sim.trace.records import Crashed
from tests.support.faults import scenario
from tests.support.scenarios import all_scenarios
from tools.corpus.alarms import PROTOCOLS

SOURCE = '''\
from dataclasses import replace

from leadersim import protocol

LOCK = protocol.get("lock-server")
CLIENT, SERVER = LOCK.roles


class Mine(CLIENT.create):
    def start(self):
        """Start."""
        if self.host.id == "n99":
            if self.host.now() > 0:
                self.forgotten()
        self.kind = (self.host.id == "n1" and "first") or "other"
        assert self.kind == ("first" if self.host.id == "n1" else "other")
        super().start()

    def forgotten(self):
        pass


class Broken(Mine):
    def _valid_until(self, sent):
        return super()._valid_until(sent) + 10**10


class Changing(Mine):
    starts = 0

    def start(self):
        Changing.starts += 1
        self.host.timer("fail", lambda: 1 / 0).set(Changing.starts)


class Interrupted(Mine):
    def start(self):
        self.wait()

    def wait(self):
        raise KeyboardInterrupt


class Idle(Mine):
    def start(self):
        if self.host.now() < 10**9:
            super().start()


SPEC = replace(LOCK, name="mine", roles=(replace(CLIENT, create=Mine), SERVER))
INTERRUPTED = replace(LOCK, name="mine", roles=(replace(CLIENT, create=Interrupted), SERVER))
IDLE = replace(LOCK, name="mine", roles=(replace(CLIENT, create=Idle), SERVER))
CHANGING = replace(LOCK, name="mine", roles=(replace(CLIENT, create=Changing), SERVER))
BROKEN = replace(LOCK, name="mine", roles=(replace(CLIENT, create=Broken), SERVER))


def variant(wrap):
    class Local(Mine):
        def forgotten(self):
            pass

    return replace(LOCK, name="mine", roles=(replace(CLIENT, create=wrap(Local)), SERVER))


LOCAL = variant(lambda cls: cls)
WRAPPED = variant(lambda cls: lambda *arguments: cls(*arguments))
'''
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


def test_the_report_names_the_outermost_branches_that_were_never_taken(mine: str) -> None:
    """The user's own code comes first, and is left as it was."""
    code = leadersim.protocol.get(f"{mine}:SPEC").roles[0].create.start.__code__  # type: ignore[attr-defined]
    result = leadersim.fuzz(f"{mine}:SPEC", cases=2)
    own = result.coverage.query("file == 'fuzzed_lock.py'").groupby("line")["cases"].min()

    assert (
        "fuzzed_lock.py:12 `self.host.id == 'n99'` is true fuzzed_lock.py:19 Mine.forgotten is called "
        "protocols/lease/"
    ) in " ".join(str(result).split())
    assert own.to_dict() == {10: 2, 12: 0, 13: 0, 15: 2, 16: 2, 19: 0}
    assert result.as_dict()["never_taken"][0]["function"] == "Mine.start"
    assert sys.modules[mine].Mine.start.__code__ is code


def test_a_function_that_differs_from_its_source_is_not_called_unreached(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It cannot be measured. After a reload it can."""
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "edited_lock.py").write_text(SOURCE)
    module = importlib.import_module("edited_lock")
    (tmp_path / "edited_lock.py").write_text(SOURCE.replace("n99", "n100"))

    assert "Mine.start" not in set(leadersim.fuzz("edited_lock:SPEC", cases=1).coverage["function"])
    importlib.reload(module)
    assert "'n100'` is true" in str(leadersim.fuzz("edited_lock:SPEC", cases=1))


@pytest.mark.parametrize("protocol", ["raft", "etcd-election", "zookeeper-election", "kubernetes"])
def test_counting_branches_does_not_change_a_run(protocol: str) -> None:
    case = {"duration": "20s", "protocol": protocol, "faults": [{"at": "8s", "crash": "service leader"}]}
    branches = branches_of(protocol)
    with branches.measured():
        branches.reset()
        counted = leadersim.run(case).digest

    assert len(branches.hits()) > 50
    assert counted == leadersim.run(case).digest


def test_the_corpus_keeps_the_cheapest_case_for_a_branch() -> None:
    corpus = Corpus()
    for name, events in (("costly", 900), ("cheap", 100), ("latest", 500)):
        corpus.add(Trial({"name": name}, 1), {1: 1}, events)

    assert corpus.cases() == [{"name": "cheap"}]


def test_a_longer_deadline_does_not_change_the_faults() -> None:
    """Otherwise a rare liveness violation would be confirmed in a different run, and be lost."""
    churn = {"every": "300ms", "jitter": "100ms", "crash": "a server", "restart_after": "50ms"}
    case = scenario([churn], seed=1, duration="4s", liveness={"heal_at": "3s", "within": "100ms"})

    def crashes(case: dict[str, Any]) -> list[Any]:
        return [each for each in run_trial(Trial(case, 9000)).run.records if type(each) is Crashed]

    assert crashes(with_extended_deadline(case)) == crashes(case)


def test_nothing_counts_once_a_case_has_left_the_fault_model(mine: str, tmp_path: Path) -> None:
    """The lock server assumes a bound on the rate of clocks."""
    file = tmp_path / "fast-clock.yaml"
    file.write_text("{duration: 60s, protocol: lock-server, clocks: {drift: 30%}}")
    result = leadersim.fuzz(f"{mine}:BROKEN", start_with=file, cases=1)

    assert not result
    assert result.skipped[0].startswith(f"{file}: clock_rate")


@pytest.mark.slow
def test_workers_and_the_corpus_folder_do_not_change_the_result(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    """There are two batches. The second search starts with the files of the first."""
    cases = (search.BATCH + 5) * 5
    code = status(
        ["fuzz", "bully", "--cases", str(cases), "--jobs", "2", "--json", "--corpus", str(tmp_path / "a")]
    )
    side_by_side = json.loads(capsys.readouterr().out)
    alone = leadersim.fuzz("bully", cases=cases, corpus=tmp_path / "b")
    files = [sorted(path.name for path in (tmp_path / name).iterdir()) for name in "ab"]

    assert (code, side_by_side["cases"], side_by_side["elections"]) == (3, cases, alone.stats.elections)
    assert files[0] == files[1] != []
    again = leadersim.fuzz("bully", cases=len(files[1]), corpus=tmp_path / "b", seed=5)
    with patch.object(search, "_explore", return_value=search.Outcome(Trial({"steps": []}, 0))):
        by_scenarios = leadersim.fuzz("bully", cases=cases).stats.branches  # lists of steps are not kept
    assert (again.stats.branches.keys(), again.skipped) == (by_scenarios.keys(), ())


def test_a_past_counterexample_is_run_first(mine: str, tmp_path: Path) -> None:
    """It came from a scenario of the protocol that the user's is derived from."""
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
    file = tmp_path / "case-0123456789abcdef.yaml"
    file.write_text(text)
    result = leadersim.fuzz("bully", corpus=tmp_path, cases=1, keep=["nodes"])
    (line,) = result.skipped

    assert reason in line
    assert f"{file}:" in str(result)
    assert (result.stats.cases, file.read_text(), "this" in sys.modules) == (1, text, False)


def test_a_store_without_fencing_is_no_counterexample() -> None:
    """The scenario shows that such a store accepts a stale write, although Raft is correct."""
    result = leadersim.fuzz("raft", start_with="external-store-unfenced", cases=1)

    assert not result
    assert "only its workload" in result.skipped[0]


def test_faults_that_share_a_trigger_can_be_read_back(tmp_path: Path) -> None:
    """YAML would write the shared mapping as an anchor, which scenario files may not have."""
    timing = {"when": {"event": "leader_elected"}}
    faults = [timing | {"crash": "leader"}, timing | {"isolate": "a follower"}]
    seeds = Seeds("bully", folder=tmp_path)
    seeds.save(None, [{"duration": "1s", "protocol": "bully", "faults": faults}], [])

    assert [list(trial.case["faults"]) for trial in seeds.own()] == [faults]


def test_wrong_paths_are_refused_before_the_search(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    with pytest.raises(UserError, match="cannot write"):
        leadersim.fuzz("bully", corpus=tmp_path / "file", cases=1)
    with pytest.raises(UserError, match="neither a file"):
        leadersim.fuzz("bully", start_with=[tmp_path / "missing.yaml"], cases=1)


def test_shipped_scenarios_of_the_protocol_are_seeds() -> None:
    seeds = list(Seeds("ring").shipped(Seed(1).stream("test")))

    assert "ring-crash" in {trial.case["name"] for trial in seeds}
    assert {trial.case["protocol"]["name"] for trial in seeds} == {"ring"}


@pytest.mark.slow
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_no_scenario_is_a_counterexample_of_a_correct_protocol(
    protocol: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The scenarios in tests/data are tried as seeds too."""
    monkeypatch.setattr("leadersim._fuzzing.corpus.library", all_scenarios)
    alarms = {}
    for trial in Seeds(protocol).shipped(Seed(1).stream("test")):
        alarms[trial.case["name"]] = judge(trial.case, steps=trial.steps)

    assert not {name: finding for name, finding in alarms.items() if finding}


def test_files_that_the_limit_leaves_out_are_named(tmp_path: Path) -> None:
    for name in "abc":
        (tmp_path / f"counterexample-{name}.yaml").write_text("{duration: 1s, protocol: bully}")
    (line,) = leadersim.fuzz("bully", corpus=tmp_path, cases=1).skipped

    assert line.startswith(f"{tmp_path / 'counterexample-b.yaml'} and 1 more: the search reached its limit")


def test_a_scenario_that_is_cut_short_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("leadersim._fuzzing.corpus.DEADLINE_FACTOR", 2)
    (tmp_path / "long.yaml").write_text("{duration: 10h, protocol: bully}")
    (line,) = leadersim.fuzz("bully", start_with=tmp_path / "long.yaml", cases=1, jobs=1).skipped

    assert "long.yaml: all that follows" in line


def test_a_counterexample_that_cannot_be_replayed_is_not_reported(mine: str, tmp_path: Path) -> None:
    with pytest.raises(UserError, match=r"CHANGING is not deterministic.*host\.random"):
        leadersim.fuzz(f"{mine}:CHANGING", cases=1, corpus=tmp_path)

    assert not list(tmp_path.iterdir())


def test_an_interruption_names_the_lines_that_were_running(
    mine: str, capsys: pytest.CaptureFixture[str]
) -> None:
    """An endless loop may be in any of them."""
    code, said = status(["fuzz", f"{mine}:INTERRUPTED", "--jobs", "1"]), capsys.readouterr()
    call = SOURCE.splitlines().index("        self.wait()") + 1

    assert code == 130
    assert f"at {mine}.py:{call + 3} in wait, called from {mine}.py:{call} in start" in said.err
    assert "[search-interrupted]" in said.out


@pytest.mark.parametrize(
    ("network", "notice"),
    [
        ({"latency": "5ms", "loss": "40%"}, "only `liveness.steady`"),
        ({"latency": "400ms"}, "only its liveness check, which fails even without faults"),
    ],
)
def test_liveness_that_the_protocol_does_not_promise_is_named_and_not_judged(
    network: dict[str, str], notice: str, tmp_path: Path
) -> None:
    """Lost heartbeats cause elections, and no vote arrives within an election timeout of at most 300 ms."""
    liveness = {"heal_at": "1s", "within": "3s", "steady": "5s"}
    case = {"duration": "10s", "protocol": {"name": "raft", "nodes": 3}, "network": network}
    (tmp_path / "own.yaml").write_text(to_yaml(case | {"liveness": liveness}))
    result = leadersim.fuzz("raft", start_with=tmp_path, cases=1)

    assert not result
    assert f"own.yaml: {notice}" in " ".join(str(result).split())


@pytest.mark.parametrize(("edit", "is_kept"), [({}, True), ({"network": {"loss": "40%"}}, False)])
def test_a_generated_case_keeps_its_steady_phase(edit: dict[str, Any], is_kept: bool, tmp_path: Path) -> None:
    seeds = Seeds("bully", folder=tmp_path)
    seeds.save(None, [CaseGenerator("bully").case(0) | edit], [])

    assert ["steady" in trial.case["liveness"] for trial in seeds.own()] == [is_kept]


def test_a_counterexample_is_replayed_as_it_is_and_tests_a_fix(mine: str, tmp_path: Path) -> None:
    """The clients do nothing after a restart. The module that a file names is not imported."""
    file = tmp_path / "found.yaml"
    file.write_text(
        "{duration: 9s, protocol: {name: 'this:s', nodes: 1, ttl: 1s}, liveness: {heal_at: 3s, within: 5s},"
        " faults: [{at: 2s, crash: n1}], description: 'convergence is violated: no leader'}"
    )
    again = leadersim.fuzz(f"{mine}:IDLE", start_with=file, cases=1)
    fixed = leadersim.fuzz(f"{mine}:SPEC", start_with=file, cases=1)

    assert (again.scenario["duration"], again.scenario["liveness"]["within"]) == ("9s", "5s")
    assert (bool(fixed), fixed.skipped, "this" in sys.modules) == (False, (), False)
    assert "1 test case with 2 elections" in str(fixed)
    assert str(search.FuzzStats(1, 1)) == "1 test case with 1 election"


@pytest.mark.parametrize("spec", ["LOCAL", "WRAPPED"])
def test_a_method_that_a_local_class_overrides_is_not_called_unreached(mine: str, spec: str) -> None:
    functions = set(leadersim.fuzz(f"{mine}:{spec}", cases=1).coverage["function"])

    assert functions & {"Mine.start", "Mine.forgotten"} == {"Mine.start"}
