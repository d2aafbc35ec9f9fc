"""Protocols that declare less than the examples do get neither a false alarm nor an empty pass."""

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._fuzz import result
from leadersim.errors import UserError
from leadersim.examples import lease, raft
from leadersim.protocol import MS, SECOND, Assumptions, NodeId, ProtocolSpec, Role, parameter
from sim.steps import fair_run
from tests.mutants.short import PreVoteDeadlock, with_process


@dataclass(frozen=True)
class Unrelated:
    nodes: int = parameter(3, "count", "Number of contenders.", minimum=1)
    request_timeout: int = parameter(20 * MS, "duration", "Far shorter than the lease.", minimum=MS)


def hard_code(role: Role) -> Role:
    return replace(
        role,
        create=lambda host, group, _, disk: role.create(
            host, group, lease.Parameters(poll_interval=200 * MS), disk
        ),
    )


class WithoutTerms(lease.Contender):
    def on_granted(self, server: NodeId, reply: lease.Granted) -> None:
        self.token = reply.token
        super().on_granted(server, reply)
        if self.expires_at > self.host.now():
            self.host.lead()


class Impatient(lease.Contender):
    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.handlers[lease.Denied] = lambda server, reply: self.ask()


class CleansUpHourly(PreVoteDeadlock):
    def start(self) -> None:
        super().start()
        self.host.timer("clean up", lambda: None).set(3600 * SECOND)


CLEANS_UP_HOURLY = with_process(raft.SPEC, CleansUpHourly)
CONSTANTS = replace(lease.SPEC, parameters=Unrelated, roles=tuple(map(hard_code, lease.SPEC.roles)))
GUARANTEES_NOTHING = replace(with_process(lease.SPEC, WithoutTerms), exclusive_leadership=False)
TOLERATES_PAUSES = replace(lease.SPEC, assumptions=Assumptions())
IMPATIENT = with_process(lease.SPEC, Impatient)


@pytest.fixture(autouse=True)
def few_cases_suffice(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(result, "CASES_MIN", 1)


def test_a_run_waits_for_a_lease_that_is_a_constant() -> None:
    crash = {"at": "20s", "crash": "leader"}
    assert leadersim.run({"duration": "90s", "protocol": f"{__name__}:CONSTANTS", "faults": [crash]})


def test_a_search_waits_for_a_lease_that_is_a_constant() -> None:
    """The holder dies before it has set a timer for its lease."""
    granted = [{"node": "n1", "timer": "request"}, {"node": "s1", "receive": "Acquire", "from": "n1"}]
    steps = [*granted, {"node": "n1", "do": "crash"}, {"do": "recover"}]
    assert leadersim.replay({"protocol": f"{__name__}:CONSTANTS", "steps": steps})


@pytest.mark.slow
def test_an_unrelated_long_timer_does_not_hide_a_deadlock() -> None:
    assert leadersim.fuzz(CLEANS_UP_HOURLY, cases=100).status == "fail"


@pytest.mark.slow
def test_a_deadlock_that_cannot_be_confirmed_does_not_pass(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fair_run, "EVENTS_MAX", 200)
    assert leadersim.fuzz(CLEANS_UP_HOURLY, cases=100).status == "inconclusive"


@pytest.mark.slow
def test_a_release_that_is_declared_must_exist() -> None:
    with pytest.raises(UserError, match="no method `resign`"):
        leadersim.fuzz(replace(lease.SPEC, releases_lock=True), cases=10)


@pytest.mark.slow
def test_a_counterexample_that_needs_a_pause_says_so() -> None:
    assert "pause_ns=0" in str(leadersim.fuzz(TOLERATES_PAUSES, cases=50))


def test_time_passes_in_a_recovery_whose_nodes_retry_without_a_pause() -> None:
    assert leadersim.replay({"protocol": f"{__name__}:IMPATIENT", "steps": [{"do": "recover"}]})


def test_a_search_that_could_not_see_two_leaders_is_inconclusive() -> None:
    assert leadersim.fuzz(GUARANTEES_NOTHING, cases=2).status == "inconclusive"
    assert leadersim.fuzz(GUARANTEES_NOTHING, cases=2, ignore=["election_safety"])


@pytest.mark.parametrize(("duration", "status"), [("100ms", "inconclusive"), ("2s", "pass")])
def test_a_given_fault_must_hit_a_node(duration: str, status: str, tmp_path: Path) -> None:
    """No leader is elected within 150 ms."""
    (tmp_path / "crash.yaml").write_text(
        f"protocol: raft\nwarm_up: 0s\nduration: {duration}\nfaults: [{{at: 0s, crash: leader}}]"
    )
    assert leadersim.fuzz("raft", start_with=tmp_path, cases=2).status == status


def test_a_spec_must_say_whether_its_leaders_may_overlap() -> None:
    with pytest.raises(TypeError, match="exclusive_leadership"):
        ProtocolSpec("mine", "A lease.", lease.Parameters, lease.SPEC.roles)  # type: ignore[call-arg]


def test_a_search_with_one_contender_is_inconclusive() -> None:
    contender, server = lease.SPEC.roles
    alone = leadersim.fuzz(
        replace(lease.SPEC, roles=(replace(contender, count=lambda _: 1), server)), cases=5
    )

    assert alone.stats.elections
    assert alone.status == "inconclusive"
