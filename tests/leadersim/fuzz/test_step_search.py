"""Step search: its test cases can be replayed, and its counterexamples are short."""

from collections import defaultdict
from dataclasses import replace
from math import inf
from pathlib import Path

import pytest

import leadersim
from leadersim._cases.oracle import CaseFinding
from leadersim._fuzz import budget, fuzzer, search
from leadersim._fuzz.scenarios.generate import GROUP_SIZE
from leadersim._fuzz.steps.cases import StepCases, explore
from leadersim._fuzz.steps.scheduler import StepScheduler
from leadersim._steps.replay import Replayer, load_steps
from leadersim._steps.verdict import judged
from leadersim.variants import ZooKeeperRecipe, variant
from protocols import registry
from protocols.api import MS
from protocols.raft import make_spec
from protocols.raft.parameters import RaftParameters
from protocols.raft.server import Raft
from protocols.zookeeper.recipes import WAIT, Script
from sim.errors import UserError
from sim.rng.streams import Seed
from sim.steps.execution import Execution, Setup
from sim.steps.file import takes_steps
from tests.mutants.held_out import HELD_OUT
from tests.mutants.reported import RECIPES
from tests.mutants.subtle import SUBTLE
from tests.support import program
from validation.corpus.alarms import PROTOCOLS


@pytest.mark.parametrize("protocol", [name for name in PROTOCOLS if takes_steps(registry.get(name))])
def test_a_test_case_raises_no_alarm_and_its_file_repeats_it(protocol: str) -> None:
    cases = StepCases(protocol, (), ())
    for number in (0, 5):
        ran = explore(cases.setup(number), number, turns=150)
        again = Replayer(load_steps(cases.written(ran.execution))).execution

        assert ran.finding is None
        assert (again.steps, again.now_ns) == (ran.execution.steps, ran.execution.now_ns)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "violated"),
    [
        ("PRE_VOTE_DEADLOCK", "convergence"),
        ("NO_REARM", "convergence"),
        ("MISSED_WAKEUP", "convergence"),
        ("COUNTS_FROM_NEWEST", "exclusive_leadership"),
        ("EXPIRES_BY_WALL_CLOCK", "exclusive_leadership"),
        ("HALF_MARGIN", "exclusive_leadership"),
    ],
)
def test_a_classic_bug_is_found_early_and_shown_in_few_steps(name: str, violated: str) -> None:
    found = leadersim.fuzz(f"tests.mutants.short:{name}", cases=200)

    assert [finding.fields["property"] for finding in found.findings] == [violated]
    assert len(found.scenario["steps"]) <= 20


def overtake_heartbeat_replies(number: int) -> CaseFinding | None:
    """Run a test case of Raft in which the cluster overtakes as many of these replies as it may."""
    execution = Execution(Setup(registry.get("raft"), RaftParameters(nodes=3, reads="read_index"), number))
    scheduler = StepScheduler(execution, Seed(number).stream("test"), [100 * MS])
    scheduler._overtaken = defaultdict(float, HeartbeatReply=inf)
    return judged(execution, lambda: scheduler.drive(500))


def test_a_reply_that_the_cluster_overtakes_exposes_a_stale_read() -> None:
    """N05 needs a reply to arrive after another leader has served a client, and after a second read."""
    with HELD_OUT["N05"].applied():
        failing = next(number for number in range(40) if overtake_heartbeat_replies(number))

    assert overtake_heartbeat_replies(failing) is None


class FallsThrough(ZooKeeperRecipe):
    """A leader that finds its own znode again after a reconnection becomes a follower (Pulsar 23138)."""

    confirmed = ""

    def confirm(self, own: str) -> Script:
        while own == self.confirmed:
            yield WAIT
        self.confirmed = own
        return True


FALLS_THROUGH = variant(FallsThrough)
KEEPS_GUID = variant(RECIPES["C02"])
NO_SYNC = variant(RECIPES["C03"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "violated"), [("KEEPS_GUID", "exclusive_leadership"), ("NO_SYNC", "convergence")]
)
def test_a_connection_that_breaks_during_a_write_exposes_curators_bugs(name: str, violated: str) -> None:
    cases = StepCases(f"{__name__}:{name}", (), ())
    findings = (explore(cases.setup(number), number).finding for number in range(200))

    assert next(filter(None, findings)).property == violated


@pytest.mark.slow
def test_a_zookeeper_counterexample_has_only_the_nodes_and_steps_that_it_needs() -> None:
    found = leadersim.fuzz(f"{__name__}:FALLS_THROUGH", cases=100)

    assert (found.scenario["protocol"]["nodes"], found.scenario["protocol"]["servers"]) == (1, 1)
    assert len(found.scenario["steps"]) <= 30


@pytest.mark.slow
def test_a_counterexample_is_short_and_is_tried_first_next_time(tmp_path: Path) -> None:
    with SUBTLE["S01"].applied():
        found = leadersim.fuzz("raft", cases=500, corpus=tmp_path)
        again = leadersim.fuzz("raft", cases=1, corpus=tmp_path)

    assert len(found.scenario["steps"]) <= 12
    assert again.scenario == found.scenario
    assert leadersim.fuzz("raft", cases=1, corpus=tmp_path).counterexample is None


@pytest.mark.slow
def test_a_list_of_steps_that_shrinking_leaves_long_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    """The shrinker is replaced by one that changes nothing."""
    monkeypatch.setattr(fuzzer, "shrink_steps", lambda execution, finding, cases, keep: keep(execution))
    found = leadersim.fuzz("tests.mutants.short:COUNTS_FROM_NEWEST", cases=200)

    assert len(found.scenario["steps"]) > 25
    assert [finding.code for finding in found.findings] == ["invariant-violated", "large-counterexample"]


@pytest.mark.slow
def test_the_number_of_workers_does_not_change_the_result(monkeypatch: pytest.MonkeyPatch) -> None:
    """The search has two batches, with both kinds of test case. Its families share groups of settings."""
    cases = (search.BATCH + 1) * GROUP_SIZE
    monkeypatch.setattr(budget, "WORK", 1)
    monkeypatch.setattr(search, "CASES_MIN", cases)
    one, two = (leadersim.fuzz("bully", first=7, jobs=jobs).stats for jobs in (1, 2))

    assert one.cases == two.cases >= cases
    assert one.work == two.work
    assert one.elections == two.elections > 0


class _Exits(Raft):
    def start(self) -> None:
        raise SystemExit(0)


EXITS = make_spec("exits", process=_Exits)
WITHOUT_LOG = replace(registry.get("bully"), name="without-log", guarantees=("log_matching",))


@pytest.mark.parametrize("rest", ["duration: 1s", "steps: [{wait: 1s}]"])
def test_a_protocol_cannot_end_the_command_with_a_pass(rest: str, tmp_path: Path) -> None:
    (tmp_path / "exits.yaml").write_text(f"protocol: '{__name__}:EXITS'\n{rest}\n")
    done = program.leadersim("run", "exits.yaml", "--trust", folder=tmp_path)

    assert done.returncode == 1
    assert "in start" in " ".join((done.stdout + done.stderr).split())


def test_an_earlier_counterexample_is_not_overwritten(tmp_path: Path) -> None:
    def files() -> list[Path]:
        assert program.leadersim("fuzz", f"{__name__}:EXITS", "--jobs", "1", folder=tmp_path).returncode == 1
        return list(tmp_path.iterdir())

    (first,) = files()
    assert files() == [first]
    first.write_text("edited")
    assert len(files()) == 2
    assert first.read_text() == "edited"


def test_an_outdated_step_file_is_refused_by_name_and_listed_in_a_folder(tmp_path: Path) -> None:
    (tmp_path / "old.yaml").write_text("{protocol: raft, steps: [{node: n1, timer: renamed}]}")
    with pytest.raises(UserError, match="inconclusive"):
        leadersim.fuzz("raft", start_with=tmp_path / "old.yaml", cases=1)

    assert "old.yaml" in leadersim.fuzz("raft", start_with=tmp_path, cases=1).skipped[0]


def test_a_guarantee_without_anything_to_check_is_inconclusive(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("leadersim._fuzz.result.CASES_MIN", 1)
    (tmp_path / "quiet.yaml").write_text("{duration: 10s, protocol: bully}")
    result = leadersim.fuzz(f"{__name__}:WITHOUT_LOG", start_with=tmp_path, cases=3, jobs=1)

    assert result.status == "inconclusive"
    assert "log_matching" in str(result)
