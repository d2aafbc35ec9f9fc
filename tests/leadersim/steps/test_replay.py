"""Step files: their verdicts, their mistakes, and `leadersim run`."""

import json
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from leadersim import replay
from leadersim._steps.replay import Replayer, load_steps
from protocols.raft import make_spec
from protocols.raft.server import Raft
from sim.errors import ScenarioError, UserError
from tests.mutants.subtle import SUBTLE
from tests.support.paths import ROOT
from tests.support.program import leadersim

FILES = ROOT / "tests" / "mutants" / "steps"
CAMPAIGN = {"node": "n1", "timer": "election"}
ASK = {"node": "n2", "receive": "RequestVote", "from": "n1"}


@pytest.mark.parametrize(
    ("number", "violated"),
    [
        ("S01", "majority_vote"),
        ("S02", "durable_acknowledgement"),
        ("S03", "leader_completeness"),
        ("S04", "leader_completeness"),
    ],
)
def test_a_regression_test_fails_only_with_its_bug(number: str, violated: str) -> None:
    assert replay(FILES / f"{number}.yaml").status == "pass"
    with SUBTLE[number].applied():
        result = replay(FILES / f"{number}.yaml")

    assert result.status == "fail"
    assert violated in str(result.findings[0])
    assert max(map(len, str(result).splitlines()[1:])) <= 80


@pytest.mark.parametrize(
    ("step", "prevented", "status"),
    [
        (ASK, [], "inconclusive"),
        (ASK, [2], "inconclusive"),
        (ASK, [1], "pass"),
        (ASK | {"receive": "RequestBallot"}, [1], "inconclusive"),
        ({"node": "n1", "timer": "heartbeat"}, [1], "pass"),
        ({"node": "n1", "members": {"voters": ["n1"]}}, [1], "inconclusive"),  # the membership is fixed
        ({"node": "n1", "timer": "heart"}, [1], "inconclusive"),
        ({"node": "n1", "timer": "async heartbeat n2"}, [1], "pass"),  # only a leader creates it
    ],
)
def test_an_impossible_step_passes_only_if_it_is_prevented_and_well_named(
    step: dict[str, str], prevented: list[int], status: str
) -> None:
    protocol = {"name": "hashicorp-raft"}
    result = replay({"protocol": protocol, "steps": [step, CAMPAIGN], "prevented": prevented})

    assert result.status == status
    assert list(result.impossible) == [1]


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"steps": [CAMPAIGN | {"node": "n9"}]}, "no node 'n9'"),
        ({"steps": [CAMPAIGN | {"do": "crash"}]}, "exactly one"),
        ({"steps": [{"node": "n1", "timer": None}]}, "steps"),
        ({"steps": [{"node": "n2", "receive": "RequestVote"}]}, "together"),
        ({"steps": [CAMPAIGN | {"nth": 1}]}, "belongs to"),
        ({"prevented": [2]}, "no step 2"),
        ({"ignore": ["majority_votes"]}, "did you mean"),
        ({"protocol": "patroni"}, "use a scenario"),
        ({"protocol": "lock-server", "drift": {"n1": "50%"}}, "assumes a drift"),
    ],
)
def test_a_mistake_is_refused(values: dict[str, Any], message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        replay({"protocol": "raft", "steps": [CAMPAIGN]} | values)


def test_run_exits_with_the_verdict() -> None:
    file = FILES / "S01.yaml"
    with SUBTLE["S01"].applied():
        failed = leadersim("run", file)
        among_others = leadersim("run", FILES, "leader-crash", "--seed", "2")
    vacuous = leadersim("run", file, "--set", "protocol.pre_vote=false", "--json")

    assert leadersim("run", FILES).returncode == 0
    assert failed.returncode == 1
    assert among_others.returncode == 1
    assert vacuous.returncode == 3
    assert "in on_pre_vote_reply" in failed.stdout
    assert "--seed: used only for the scenarios" in among_others.stderr
    assert [each["step"] for each in json.loads(vacuous.stdout)["impossible"]] == [2, 3, 4, 5]


@pytest.mark.parametrize("arguments", ["run --seeds 5", "run --vary protocol.nodes=3,5", "explain"])
def test_what_needs_a_scenario_refuses_a_step_file(arguments: str) -> None:
    done = leadersim(*arguments.split(), FILES / "S01.yaml")

    assert done.returncode == 2
    assert "step file" in done.stderr


@pytest.mark.parametrize("name", ["report.html", "report.md"])
def test_a_report_has_the_diagram(name: str, tmp_path: Path) -> None:
    leadersim("run", FILES / "S01.yaml", "-o", tmp_path / name)

    assert "n2 campaigns in term 1" in (tmp_path / name).read_text("utf-8")


class _Cancels(Raft):
    def start(self) -> None:
        second = self.host.timer("second", self.become_candidate)
        second.set(2000)
        self.host.timer("first", second.cancel).set(1000)


class _Spins(Raft):
    def start(self) -> None:
        self.host.timer("second", self.become_candidate).set(2000)
        self.host.timer("first", self.start).set(0)


class _Echoes(Raft):
    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.handlers[str] = self.host.send

    def start(self) -> None:
        self.host.send(self.id, "again")


@pytest.mark.parametrize(
    ("process", "status"), [(_Cancels, "inconclusive"), (_Spins, "fail"), (_Echoes, "fail")]
)
def test_a_timer_that_never_fires_does_not_pass(process: type[Raft], status: str) -> None:
    spec = make_spec("never-fires", process=process)
    with patch("protocols.registry.get", return_value=spec):
        steps = [{"node": "n1", "timer": "second"}, {"wait": "1s"}]
        assert replay({"protocol": "raft", "steps": steps}).status == status


@pytest.mark.parametrize(
    ("steps", "prevented"),
    [([], []), ([ASK], [1]), ([{"node": "n2", "do": "crash"}, ASK | {"receive": "RequestBallot"}], [2])],
)
def test_a_file_that_tests_nothing_does_not_pass(steps: list[dict[str, str]], prevented: list[int]) -> None:
    assert replay({"protocol": "raft", "steps": steps, "prevented": prevented}).status == "inconclusive"


def test_the_diagram_shows_snapshots_epochs_and_discarded_messages() -> None:
    steps = [{"node": "n1", "do": "crash"}, {"node": "n1", "receive": "Notification", "from": "n2"}]

    assert "has saved Snapshot" in str(replay(FILES / "S02.yaml"))
    assert "has saved CurrentEpoch" in str(replay(FILES / "S04.yaml"))
    assert "n1 discards it" in str(replay({"protocol": "zookeeper-ensemble", "steps": steps}))


def test_replay_refuses_a_bare_list_of_steps() -> None:
    with pytest.raises(UserError, match="expected a step file or a mapping"):
        replay([{"node": "n1", "timer": "election"}])  # type: ignore[arg-type]


HEARTBEAT = [{"node": "n1", "timer": "heartbeat"}, {"node": "n2", "receive": "Heartbeat", "from": "n1"}]
ELECTION = [CAMPAIGN, ASK, {"node": "n1", "receive": "Vote", "from": "n2"}]


def draw_example_raft(steps: list[dict[str, Any]], verbose: bool = False) -> str:
    file = load_steps({"protocol": {"name": "leadersim.examples.raft:SPEC", "nodes": 3}, "steps": steps})
    return str(Replayer(file, verbose).result())


def test_repeated_heartbeats_are_folded_except_the_first_and_the_last() -> None:
    steps = ELECTION + 10 * HEARTBEAT

    assert draw_example_raft(steps).count("heartbeat: term=1") == 2
    assert draw_example_raft(steps, verbose=True).count("heartbeat: term=1") == 10


def test_the_first_heartbeat_after_a_change_is_not_folded() -> None:
    """The same message may mean something else to a node that has restarted."""
    restart = [{"node": "n2", "do": "crash"}, {"node": "n2", "do": "restart"}]

    drawn = draw_example_raft([*ELECTION, *5 * HEARTBEAT, *restart, *5 * HEARTBEAT])

    assert drawn.count("heartbeat: term=1") == 3  # the first, the one after the restart, and the last


def test_a_duplicate_among_heartbeats_is_not_folded() -> None:
    duplicate = HEARTBEAT[1] | {"nth": 2}

    assert "duplicate" in draw_example_raft([*ELECTION, *5 * HEARTBEAT, duplicate, *5 * HEARTBEAT])
