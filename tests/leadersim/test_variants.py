"""A variant changes one rule of Raft, the lease or the ZooKeeper recipe, and works where its parent does."""

import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

import leadersim
from leadersim._cli import status
from leadersim._cli.commands.show import show
from leadersim._run.loading import warn_of_shared_timing
from leadersim.errors import ScenarioError, UserError
from leadersim.examples import raft as example_raft
from leadersim.protocol import MS, SECOND, parameter, register
from leadersim.variants import (
    LeaseContender,
    LeaseParameters,
    RaftParameters,
    RaftServer,
    ZooKeeperRecipe,
    variant,
)
from protocols.common.script import Script
from protocols.products.etcd.raft import EtcdRaft
from protocols.raft.messages import PreVote, PreVoteReply, RequestVote, RequestVoteReply
from protocols.raft.timers import Role
from protocols.zookeeper import recipes
from sim.trace.records import BecameLeader
from tests.support.raft import RaftBench, append, effects_of, election_due, leader, sent, server, tell, vote

CRASH = {"warm_up": "0s", "duration": "20s", "faults": [{"at": "8s", "crash": "leader"}]}
UNCHANGED = pytest.mark.filterwarnings("ignore:.* overrides no method")


@pytest.fixture(autouse=True)
def forget_specs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("protocols.registry._registered", {})


@dataclass(frozen=True)
class Settings(RaftParameters):
    """Raft's settings, and one more."""

    wait: int = parameter(200 * MS, "duration", "The timeout of n1.")


class FixedWait(RaftServer):
    """Each server waits 100 ms longer than the one before it.

    The timeouts are not random.
    """

    parameters: Settings

    def election_timeout(self) -> int:
        return self.parameters.wait + self.members.index(self.id) * 100 * MS


FIXED_WAIT = variant(FixedWait, Settings)


def leaderships(protocol: Any, **changes: Any) -> list[BecameLeader]:
    result = leadersim.run({**CRASH, "protocol": protocol, **changes})
    return [record for record in result.records if isinstance(record, BecameLeader)]


# The rules of Raft ------------------------------------------------------------------------------


def test_the_timeout_is_chosen_in_the_new_role() -> None:
    class Impatient(RaftServer):
        def election_timeout(self) -> int:
            return 20 * MS if self.role == "candidate" else 500 * MS

    raft, host = server(spec=variant(Impatient))
    host.timers["election"].fire()
    assert election_due(host) == 20 * MS
    tell(raft, "n2", append(9, (0, 0)))

    assert election_due(host) == 500 * MS


def test_every_change_of_role_is_reported_once() -> None:
    changes = []

    class Watched(RaftServer):
        def on_role_change(self, previous: Role) -> None:
            changes.append((previous, self.role))

    raft, host = server(spec=variant(Watched), nodes=3, pre_vote=True)
    host.timers["election"].fire()
    tell(raft, "n2", PreVoteReply(1, True))
    for voter in ("n1", "n2"):
        tell(raft, voter, RequestVoteReply(1, True))
    tell(raft, "n2", append(2, (0, 0)))

    assert changes == [
        ("follower", "pre_candidate"),
        ("pre_candidate", "candidate"),
        ("candidate", "leader"),
        ("leader", "follower"),
    ]


def test_a_pre_vote_counts_although_the_next_term_differs_at_each_call() -> None:
    """A variant may choose its terms at random."""
    steps = iter((5, 7))

    class Jumping(RaftServer):
        def next_term(self) -> int:
            return self.current_term + next(steps)

    raft, host = server(spec=variant(Jumping), nodes=3, pre_vote=True)
    host.timers["election"].fire()
    assert [request.term for _, request in sent(host.take(), PreVote)] == [5, 5]
    tell(raft, "n2", PreVoteReply(5, True))

    assert (raft.role, raft.current_term) == ("candidate", 7)


def test_a_voter_can_refuse_a_candidate_but_adopts_its_term() -> None:
    class Choosy(RaftServer):
        def may_vote_for(self, request: RequestVote) -> bool:
            return request.candidate != "n2"

    raft, host = server(spec=variant(Choosy))
    refusal = sent(effects_of(raft, host, "n2", vote(1)), RequestVoteReply)
    grant = sent(effects_of(raft, host, "n3", vote(1, candidate="n3")), RequestVoteReply)

    assert refusal == [("n2", RequestVoteReply(1, False))]
    assert grant == [("n3", RequestVoteReply(1, True))]


def test_a_leader_cannot_start_an_election_timer() -> None:
    """It would campaign against itself, without ever having stepped down."""
    raft, host = leader()
    raft.reset_election_timer()

    assert host.timers["election"].after_ns is None


def test_a_leader_can_hand_over_without_the_setting_for_admin_commands() -> None:
    bench = RaftBench(3)
    bench.elect("n1")
    assert bench.raft("n1").match_index("n3") == 1  # the no-op of the new term
    bench.raft("n1").transfer_leadership("n3")
    bench.fire("n1", "heartbeat")
    bench.settle()

    assert bench.led() == [("n1", 1), ("n3", 2)]


# The lease and ZooKeeper ------------------------------------------------------------------------


def test_a_lease_contender_can_wait_before_it_acquires() -> None:
    class Modest(LeaseContender):
        def acquire(self) -> Script:
            if self.host.id != "n3":
                yield from self.rest(2 * SECOND)  # longer than the random wait of up to 1 s at the start
            yield from super().acquire()

    for seed in range(3):
        assert leaderships(variant(Modest), seed=seed)[0].node == "n3"


def test_a_zookeeper_recipe_can_sleep_before_it_leads() -> None:
    class Delayed(ZooKeeperRecipe):
        def confirm(self, own: str) -> recipes.Script:
            yield from self.sleep(2 * SECOND)
            return True

    delay_ns = leaderships(variant(Delayed))[0].at_ns - leaderships("zookeeper")[0].at_ns

    assert delay_ns == 2 * SECOND


def test_a_zookeeper_recipe_does_not_wake_up_without_a_connection() -> None:
    """It would otherwise lead with a session that expires unnoticed."""

    class Delayed(ZooKeeperRecipe):
        def confirm(self, own: str) -> recipes.Script:
            yield from self.sleep(12 * SECOND)  # the client gives up on its server after 6.7 s
            return True

    protocol = {"name": variant(Delayed), "nodes": 1}

    assert leaderships(protocol, faults=[{"at": "2s", "isolate": "n1"}]) == []


@UNCHANGED
def test_the_recipe_of_a_zookeeper_variant_cannot_be_set() -> None:
    class Own(ZooKeeperRecipe):
        pass

    with pytest.raises(ScenarioError, match="its class Own"):
        leadersim.load({**CRASH, "protocol": {"name": variant(Own), "recipe": "kazoo"}})
    assert variant(Own).presets == ()  # the preset `curator` sets a recipe


# What a variant keeps ---------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("base", "parent"), [(RaftServer, "raft"), (LeaseContender, "lease"), (ZooKeeperRecipe, "zookeeper")]
)
@UNCHANGED
def test_a_variant_that_changes_nothing_runs_as_its_parent(base: type, parent: str) -> None:
    unchanged = variant(type("Unchanged", (base,), {}))
    results = [leadersim.run({**CRASH, "protocol": protocol}) for protocol in (parent, unchanged)]

    assert dict(results[0].metrics) == dict(results[1].metrics)


def test_a_variant_is_checked_against_the_invariants_of_its_parent() -> None:
    class Overconfident(LeaseContender):
        def hold(self, term: int, until_ns: int) -> None:
            super().hold(term, until_ns + 5 * SECOND)

    protocol = {"name": variant(Overconfident), "timeout": "3s"}
    result = leadersim.run({**CRASH, "protocol": protocol, "faults": [{"at": "8s", "isolate": "leader"}]})

    assert result.metrics["violations.exclusive_leadership"]


def test_a_setting_of_its_own_can_be_varied() -> None:
    """n2 replaces n1 after its own timeout, less the age of the last heartbeat, which is up to 50 ms."""
    vary = {"protocol.wait": ["200ms", "700ms"]}
    runs = leadersim.sweep({**CRASH, "duration": "10s", "protocol": FIXED_WAIT}, vary=vary, seeds=1).runs

    assert list(runs.election_time) == pytest.approx([0.3 - 0.025, 0.8 - 0.025], abs=0.035)


@pytest.mark.slow
def test_a_variant_without_a_file_runs_in_workers() -> None:
    """Neither a class in a test function nor one in a notebook can be imported."""

    @dataclass(frozen=True)
    class LocalSettings(Settings):
        pass

    class Local(FixedWait):
        pass

    scenario = {**CRASH, "duration": "10s", "protocol": variant(Local, LocalSettings)}
    here, in_workers = (leadersim.sweep(scenario, seeds=2, jobs=jobs).runs for jobs in (1, 2))

    assert list(in_workers.election_time) == list(here.election_time)


@pytest.mark.slow
def test_a_shorter_timeout_breaks_lease_reads() -> None:
    """The guide warns of this."""

    class Hasty(RaftServer):
        def election_timeout(self) -> int:
            return super().election_timeout() // 2

        def hears_leader(self, candidate: str) -> bool:
            is_recent = self.host.now() - self.heard_at < self.parameters.election_timeout[0] // 2
            return self.role == "leader" or is_recent

    protocol = {"name": variant(Hasty), "reads": "lease", "voter_stickiness": True}
    workload = {"name": "database-primary", "reads": "50%", "rate": "100/s"}
    faults = [{"at": "2s..3s", "isolate": "leader", "for": "1s"}]
    scenario = {"duration": "5s", "protocol": protocol, "workload": workload, "faults": faults}

    assert leadersim.sweep(scenario, seeds=20).status == "fail"


def test_a_variant_is_not_said_to_pick_a_random_timeout() -> None:
    comparison = leadersim.compare(
        {**CRASH, "duration": "9s", "protocol": "raft"}, ["raft", FIXED_WAIT], seeds=1
    )

    assert " ".join(str(comparison).split()).count("random, 150ms to 300ms") == 1


def test_a_variant_is_not_trusted_to_vary_the_timing_of_a_fault() -> None:
    """With fixed timeouts, every seed has its heartbeats at the same times."""
    warned = []
    for protocol in ("raft", FIXED_WAIT):
        scenario = leadersim.load({**CRASH, "protocol": protocol})
        warned.append(bool(warn_of_shared_timing(scenario)))

    assert warned == [False, True]


def test_show_describes_only_what_is_true_of_a_variant() -> None:
    register(FIXED_WAIT)
    screen = " ".join(CliRunner().invoke(show, ["fixed-wait", "-v"]).output.split())

    assert "Each server waits 100 ms longer than the one before it." in screen
    assert "The timeout of n1." in screen
    assert "random" not in screen
    assert "Compared with" not in screen


@UNCHANGED
def test_a_variant_never_has_the_name_of_a_built_in_protocol() -> None:
    assert variant(type("Raft", (RaftServer,), {})).name == "raft-variant"


# Mistakes ---------------------------------------------------------------------------------------


class Undecorated(RaftParameters):
    """Settings without `@dataclass`."""

    wait: int = parameter(MS, "duration", "")


@dataclass(frozen=True)
class Undeclared(RaftParameters):
    """Settings without `parameter`."""

    wait: int = MS


@pytest.mark.parametrize(
    ("arguments", "advice"),
    [
        ((example_raft.Server,), "needs a subclass of RaftServer.*got the class Server"),
        ((EtcdRaft,), "Only raft, lease and zookeeper have variants"),
        (("raft",), "got an instance of str"),
        ((FixedWait, LeaseParameters), "subclass of leadersim.variants.RaftParameters"),
        ((FixedWait, Settings()), "got an instance of Settings"),
        ((FixedWait, Undecorated), r"write @dataclass\(frozen=True\) above the class Undecorated"),
        ((FixedWait, Undeclared), "declare Undeclared.wait"),
    ],
)
def test_a_wrong_class_is_refused(arguments: tuple[Any, ...], advice: str) -> None:
    with pytest.raises(UserError, match=advice):
        variant(*arguments)


def test_a_class_that_is_passed_instead_of_its_spec_is_refused_with_advice() -> None:
    mistake: Any = FixedWait
    with pytest.raises(UserError, match=r"variant\(FixedWait\)"):
        leadersim.run("leader-crash", protocol=mistake)
    with pytest.raises(UserError, match=r"variant\(FixedWait\)"):
        leadersim.compare("leader-crash", ["raft", mistake])


@pytest.fixture
def user_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    yield tmp_path
    sys.modules.pop("my_variant", None)


@pytest.mark.parametrize(
    ("code", "target", "advice"),
    [
        ("SPEC = variant(dict)", "SPEC", "needs a subclass of RaftServer"),
        ("class Mine(RaftServer): pass", "Mine", "SPEC = variant(Mine)"),
    ],
)
def test_a_wrong_class_ends_a_command_with_exit_code_2(
    code: str, target: str, advice: str, user_folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    source = f"from leadersim.variants import RaftServer, variant\n{code}\n"
    (user_folder / "my_variant.py").write_text(source, "utf-8")

    assert status(["run", "leader-crash", "--protocol", f"my_variant:{target}"]) == 2
    assert advice in " ".join(capsys.readouterr().err.split())
