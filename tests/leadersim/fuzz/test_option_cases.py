"""The test cases that try each flag, each choice and the smallest cluster once, without faults."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import pytest

import leadersim
from leadersim._fuzz.families import FuzzTarget, run_family
from leadersim._fuzz.passed import describe_pass
from leadersim._fuzz.random_parameters import ParameterSampler, timeouts_of
from leadersim._fuzz.scenarios.generate import GROUP_SIZE
from leadersim._fuzz.search import FuzzSearch, FuzzStats
from leadersim.examples import lease, raft
from leadersim.protocol import SECOND, NodeId, parameter
from protocols import registry
from tests.mutants.short import with_process
from validation.corpus.alarms import PROTOCOLS
from validation.corpus.mutants import corpus


@dataclass(frozen=True)
class Parameters(lease.Parameters):
    checksums: bool = parameter(False, "flag", "Check each reply.")


@dataclass(frozen=True)
class ResigningParameters(Parameters):
    hold: int = parameter(60 * SECOND, "duration", "Time until a leader resigns.", kind="hold_time")


@dataclass(frozen=True)
class BatchingParameters(lease.Parameters):
    batch: int = parameter(0, "count", "Replies that are checked together; 0 is off.", minimum=0)
    checksums: bool = parameter(False, "flag", "Check each reply.", requires="batch")


@dataclass(frozen=True)
class LingeringParameters(lease.Parameters):
    batching: bool = parameter(False, "flag", "Check several replies together.")
    linger: int = parameter(0, "duration", "Wait for more replies; 0 is off.", minimum=0, requires="batching")
    checksums: bool = parameter(False, "flag", "Check each reply.", requires="linger")


@dataclass(frozen=True)
class SigningParameters(Parameters):
    keys: bool = parameter(False, "flag", "Exchange keys.")
    signatures: bool = parameter(False, "flag", "Sign each reply.")


def check_signing(parameters: SigningParameters) -> Iterator[str]:
    if parameters.checksums and not (parameters.keys and parameters.signatures):
        yield "checksums need keys and signatures"


def check_ttl(parameters: Parameters) -> Iterator[str]:
    if parameters.checksums and parameters.ttl <= Parameters().ttl:
        yield "checksums need a longer ttl"


class StartsLate(lease.Contender):
    parameters: Parameters

    def start(self) -> None:
        delay_ns = 10 * self.parameters.ttl if self.parameters.checksums else 0
        self.host.timer("verify", super().start).set(delay_ns)


class RejectsEveryGrant(lease.Contender):
    parameters: Parameters

    def on_granted(self, server: NodeId, reply: lease.Granted) -> None:
        if not self.parameters.checksums:
            super().on_granted(server, reply)


class WaitsForAPeer(raft.Server):
    def become_leader(self) -> None:
        if self.votes != {self.host.id}:
            super().become_leader()


class SleepsAfterRestart(raft.Server):
    def start(self) -> None:
        if len(self.servers) > 1 or self.current_term == 0:
            super().start()


class SulksAfterExpiry(lease.Contender):
    def on_expiry(self) -> None:
        super().on_expiry()
        if self.parameters.nodes == 1:
            self.request_timer.cancel()


SULKS_ALONE = with_process(lease.SPEC, SulksAfterExpiry)
SLEEPS_ALONE = with_process(raft.SPEC, SleepsAfterRestart)
NEEDS_A_PEER = with_process(raft.SPEC, WaitsForAPeer)
REFUSES_ONE_NODE = replace(NEEDS_A_PEER, check=lambda parameters: ["too few"] * (parameters.nodes < 2))
DEAD_OPTION = replace(with_process(lease.SPEC, RejectsEveryGrant), parameters=Parameters)
RESIGNING = replace(DEAD_OPTION, parameters=ResigningParameters)
NEEDS_COUNT = replace(DEAD_OPTION, parameters=BatchingParameters)
NEEDS_DURATION = replace(DEAD_OPTION, parameters=LingeringParameters)
NEEDS_TWO_FLAGS = replace(DEAD_OPTION, parameters=SigningParameters, check=check_signing)
NEEDS_LONGER_TTL = replace(DEAD_OPTION, check=check_ttl)
SLOW_OPTION = replace(with_process(lease.SPEC, StartsLate), parameters=Parameters)


def list_raft_options(*keep: str) -> list[dict[str, object]]:
    sampler = ParameterSampler(registry.get("raft"), keep)
    return [sampler.to_settings(option) for option in sampler.list_options()]


def list_violations(protocol: str) -> list[str]:
    """Run the option cases that a search plans, and return the properties that they violate."""
    violated = []
    for family in FuzzSearch(FuzzTarget(protocol), 0, FuzzStats())._plan_option_cases():
        violated += [each.finding.property for each in run_family(family).outcomes if each.finding]
    return violated


@pytest.mark.slow
def test_an_option_with_which_nobody_leads_fails_the_search(monkeypatch: pytest.MonkeyPatch) -> None:
    """It fails right after the opening cases, and its counterexample passes once the option works."""
    found = leadersim.fuzz(f"{__name__}:DEAD_OPTION", cases=GROUP_SIZE + 1, seed=7)

    assert found.findings[0].fields["property"] == "convergence"
    assert found.scenario["protocol"]["checksums"] is True
    assert "changes `checksums`" in " ".join(str(found).split())
    monkeypatch.delattr(RejectsEveryGrant, "on_granted")
    assert leadersim.run(found.scenario).verdict.ok


def test_a_dead_option_fails_even_if_leaders_resign_on_purpose() -> None:
    assert list_violations(f"{__name__}:RESIGNING") == ["convergence"]


@pytest.mark.parametrize("spec", ["NEEDS_COUNT", "NEEDS_DURATION", "NEEDS_TWO_FLAGS", "NEEDS_LONGER_TTL"])
def test_a_dead_option_fails_even_if_it_needs_other_settings(spec: str) -> None:
    assert list_violations(f"{__name__}:{spec}") == ["convergence"]


def test_the_smallest_cluster_must_elect_a_leader_unless_it_is_refused() -> None:
    assert list_violations(f"{__name__}:NEEDS_A_PEER") == ["convergence"]
    assert list_violations(f"{__name__}:REFUSES_ONE_NODE") == []


@pytest.mark.slow
@pytest.mark.parametrize("spec", ["SLEEPS_ALONE", "SULKS_ALONE"])
def test_the_smallest_cluster_must_also_recover_from_faults(spec: str) -> None:
    """The first bug needs a restart, and a restart would hide the second."""
    found = leadersim.fuzz(f"{__name__}:{spec}", cases=200)

    assert found.status == "fail"
    assert found.scenario["protocol"]["nodes"] == 1


def test_the_smallest_cluster_has_the_fewest_valid_nodes_in_each_role() -> None:
    """A single sentinel could not reach the default quorum of two."""
    smallest = ParameterSampler(registry.get("redis-sentinel")).list_options()[-1]

    assert (smallest.sentinels, smallest.replicas) == (2, 1)


def test_a_pass_names_the_option_that_had_no_valid_settings() -> None:
    target = FuzzTarget(f"{__name__}:NEEDS_TWO_FLAGS", keep=("keys",))

    assert "`checksums: true`" in dict(describe_pass(target, FuzzStats(), None))["Not tried"]


@pytest.mark.slow
def test_an_option_that_only_delays_the_first_leader_passes() -> None:
    assert list_violations(f"{__name__}:SLOW_OPTION") == []


@pytest.mark.slow
def test_a_pre_vote_that_elects_nobody_fails() -> None:
    """The search of this mutant has many options, of which only `pre_vote` is broken."""
    assert list_violations(corpus()["X18"].protocol) == ["convergence"]


@pytest.mark.parametrize(
    "option",
    [
        {"overlap_own_vote": False},
        {"reads": "read_index"},
        {"reads": "lease", "voter_stickiness": True},  # it is invalid alone
        {"on_stop": "exit", "leadership_transfer": True},  # it has no effect alone
        {"membership": "joint", "voter_stickiness": True},  # no leader is guaranteed with it alone
    ],
)
def test_an_option_comes_with_only_the_setting_that_it_needs(option: dict[str, object]) -> None:
    assert option in list_raft_options()


def test_a_setting_that_is_kept_is_in_no_option() -> None:
    """Nor are lease reads tried then, because they need this setting."""
    for option in list_raft_options("voter_stickiness"):
        assert "voter_stickiness" not in option
        assert option.get("reads") != "lease"


@pytest.mark.soak
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_option_cases_raise_no_false_alarm(protocol: str) -> None:
    assert list_violations(protocol) == []


def test_latencies_are_chosen_for_the_shorter_timers_that_a_multiplier_hides() -> None:
    """Nomad's leader lease lasts for 500 ms. The search blamed Nomad for a network that was slower."""
    spec = registry.get("nomad-cluster")

    assert min(timeouts_of(spec, spec.parameters())) <= SECOND // 2
