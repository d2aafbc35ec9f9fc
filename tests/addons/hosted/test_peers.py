"""Peers that state their terms guarantee one leader in each, and `fuzz` finds the classic bugs."""

from typing import Any

import pytest

import leadersim
from leadersim._addons.hosted.fuzz.cases import ServiceCases
from leadersim._fuzz.fuzzer import fuzz_target
from leadersim._run.loading import from_dict
from leadersim.errors import UserError
from protocols.api import SECOND
from sim.trace.records import BecameLeader, Message
from tests.addons.hosted import peers
from tests.support.runs import run_without_warm_up
from tests.support.verdicts import list_failed_properties

MODULE = peers.__name__
ISOLATION = {"at": "2s", "isolate": "leader", "for": "2s"}
APART = {"at": "0s", "partition": [["n1"], ["n2"]], "for": "3s"}
SLOW_VOTER = {"at": "0s", "clock": {"of": "n3", "rate": "-90%"}, "for": "3s"}
"""With `APART`, n1 and n2 both campaign in term 1, and n3 only votes."""


def run_peers(name: str, *faults: dict[str, Any], **settings: Any) -> leadersim.Result:
    """Run the service of that name in `peers.py` for 5 s."""
    protocol = {"name": f"{MODULE}:{name}", **settings}
    return run_without_warm_up(protocol, "5s", *faults, network={"latency": "2ms"}, expect="safety")


def restart_of_voter(action: str) -> dict[str, Any]:
    return {"when": {"event": "leader_elected"}, action: "n3", "for": "1ms"}


@pytest.mark.slow
def test_two_leaders_in_one_term_count_despite_partitions_and_clocks() -> None:
    assert list_failed_properties(run_peers("SPEC", APART, SLOW_VOTER, bug="double_vote").verdict) == (
        "election_safety",
    )


@pytest.mark.parametrize("tcp", [False, True])
def test_leaders_of_different_terms_may_overlap(tcp: bool) -> None:
    result = run_peers("SPEC", ISOLATION, tcp=tcp)

    assert result.metrics["split_brain_incidents"]
    assert result.verdict.violations == ()
    assert result.metrics["violations.exclusive_leadership"] is None, "it was not checked"


@pytest.mark.parametrize(
    ("name", "claim", "is_guaranteed"),
    [("SPEC", "deadline", True), ("EXCLUSIVE", "term", True), ("SPEC", "nothing", False)],
)
def test_other_peers_are_judged_like_the_clients_of_a_lock(
    name: str, claim: str, is_guaranteed: bool
) -> None:
    verdict = run_peers(name, ISOLATION, claim=claim).verdict

    assert [each.property for each in verdict.violations] == ["exclusive_leadership"]
    assert bool(list_failed_properties(verdict)) == is_guaranteed


@pytest.mark.parametrize(
    ("name", "bug", "action", "is_guaranteed"),
    [
        ("SPEC", "no_fsync", "power_off", True),
        ("SPEC", "", "wipe", False),
        ("UNSYNCED", "no_fsync", "power_off", False),
        ("UNSYNCED", "no_files", "crash", True),
        ("IN_MEMORY", "no_files", "crash", False),
    ],
)
def test_only_a_declared_loss_of_state_breaks_an_assumption(
    name: str, bug: str, action: str, is_guaranteed: bool
) -> None:
    verdict = run_peers(name, APART, SLOW_VOTER, restart_of_voter(action), bug=bug).verdict

    assert "election_safety" in {each.property for each in verdict.violations}
    assert ("election_safety" in list_failed_properties(verdict)) == is_guaranteed


def test_peers_without_state_keep_their_guarantee_until_one_restarts() -> None:
    assert list_failed_properties(run_peers("IN_MEMORY", APART, SLOW_VOTER, bug="double_vote").verdict) == (
        "election_safety",
    )


def test_late_votes_may_elect_the_leader_of_an_old_term() -> None:
    """n1 campaigns first, since the other clocks are slow, and is still a candidate when its votes arrive."""
    slow = {"at": "0s", "clock": {"of": ["n2", "n3"], "rate": "-60%"}, "for": "5s"}
    held = {"at": "0s", "cut": {"from": "all", "to": "n1"}, "mode": "hold", "for": "4s"}
    frozen = {"when": {"event": "received"}, "clock": {"of": "n1", "rate": "-99%"}, "for": "4s"}
    result = run_peers("SPEC", slow, held, frozen)

    terms = [record.term for record in result.records if type(record) is BecameLeader]
    assert terms[:2] == [2, 1]
    assert result.verdict.violations == ()


def test_a_rank_is_no_term() -> None:
    """n3 leads first. After the restart, only n1 and n2 can."""
    slow = {"at": "0s", "clock": {"of": ["n1", "n2"], "rate": "-90%"}, "for": "1s"}
    restart = {"at": "2s", "crash": ["n1", "n2"], "for": "1ms"}
    verdict = run_peers("SPEC", slow, restart, {"at": "2s", "crash": "n3"}, claim="rank").verdict

    assert list_failed_properties(verdict) == ("token_order",), "it counts despite the slow clocks"


def test_a_lower_token_long_after_a_higher_one_is_no_late_election() -> None:
    """n3 leads first, since the others begin their timeouts again. They have then run for long enough."""
    late = {"at": "299ms", "crash": ["n1", "n2"], "for": "1ms"}
    verdict = run_peers("TIMED", late, {"at": "3s", "crash": "n3"}, claim="rank").verdict

    assert [each.property for each in verdict.violations] == ["token_order"]


def test_two_leaders_at_a_time_count_despite_lost_state() -> None:
    restart = {"at": "100ms", "crash": "n1", "for": "1ms"}

    assert list_failed_properties(run_peers("IN_MEMORY", restart, ISOLATION, claim="deadline").verdict) == (
        "exclusive_leadership",
    )


@pytest.mark.slow
def test_many_saves_in_one_instant_do_not_end_the_run() -> None:
    """The times of its files count as readings of the clock, after many of which a thread must sleep."""
    result = run_peers("MANY_SAVES")

    assert not result.verdict.violations


@pytest.mark.parametrize(
    "arguments", [{"storage": "disk"}, {"storage": "none", "servers": {"redis": leadersim.servers.redis}}]
)
def test_a_wrong_storage_is_refused(arguments: dict[str, Any]) -> None:
    with pytest.raises(UserError, match="storage"):
        leadersim.service(peers.configurable, **arguments)


@pytest.mark.parametrize(
    ("name", "keep", "sizes"),
    [("SPEC", (), {3, 4, 5}), ("SPEC", ("nodes",), {3}), ("DOUBLE_VOTE", (), {3})],
)
def test_random_cases_are_valid_and_vary_the_size_only_if_the_program_knows_it(
    name: str, keep: tuple[str, ...], sizes: set[int]
) -> None:
    cases = ServiceCases(fuzz_target(f"{MODULE}:{name}", keep, ()), 0, SECOND, SECOND)

    assert {from_dict(cases.random(number, [])).protocol.parameters.nodes for number in range(40)} == sizes


@pytest.mark.soak
def test_a_counterexample_shows_the_vote_that_elected_each_leader() -> None:
    result = leadersim.fuzz(f"{MODULE}:VOTE_NOT_SAVED", cases=8)

    (failure,) = result.failures
    assert 'storage="' not in str(result), "this program keeps its state, so that declaration hides its bug"
    votes = [event for event in failure.events if type(event) is Message and "vote" in event.label]
    assert failure.cause.property == "election_safety"
    assert {vote.target for vote in votes} == set(failure.violation.nodes)
    assert len({(vote.source, vote.label) for vote in votes}) < len(votes), "one peer has voted for both"
    assert len(failure.scenario["faults"]) <= 2
    assert not any("power_off" in fault for fault in failure.scenario["faults"])
    assert list_failed_properties(leadersim.run(failure.scenario).verdict) == ("election_safety",)


@pytest.mark.soak
@pytest.mark.parametrize("name", ["DOUBLE_VOTE", "NO_FSYNC", "DUPLICATE_VOTE", "STALE_VOTE", "HALF"])
def test_the_default_search_finds_a_classic_bug(name: str) -> None:
    assert "election_safety" in {each.cause.property for each in leadersim.fuzz(f"{MODULE}:{name}").failures}


@pytest.mark.soak
def test_the_default_search_passes_a_correct_election() -> None:
    result = leadersim.fuzz(f"{MODULE}:SPEC")

    assert result
    assert result.coverage is not None
    assert not result.coverage.unguaranteed
