"""A run that did not recover says when its trouble began, and how long its last outage had lasted."""

import pytest

import leadersim
from leadersim._explain.chain import causal_chain
from leadersim._explain.subjects import subject_of
from tests.support.runs import make_scenario, run

RAFT = {"name": "raft", "nodes": 3}
LATE_START = make_scenario(
    RAFT, "2s", {"at": "1s", "crash": "leader"}, network={"latency": "400ms"}, warm_up="5s"
)
"""A vote takes longer than any election timeout, so the first election never ends."""


def find(result: leadersim.Result, code: str) -> leadersim.Finding:
    (finding,) = (each for each in result.findings if each.code == code)
    return finding


def test_a_first_election_that_misses_its_deadline_is_placed_in_the_warm_up() -> None:
    assert "first election, in the warm-up" in find(leadersim.run(LATE_START), "recovery-overdue").text


def test_a_later_missed_deadline_has_its_time() -> None:
    """After the crash, the other two need a round trip of 0.8 s, which is a setting and no fault."""
    slow = {
        "links": [
            {"from": "n2", "to": "n3", "latency": "800ms"},
            {"from": "n3", "to": "n2", "latency": "800ms"},
        ]
    }
    for seed in range(10):
        result = run(RAFT, "3s", {"at": "2s", "crash": "n1"}, network=slow, seed=seed)
        was_n1_leading = result.metrics.facts.timeline.gaps[-1][0] == 2e9
        if was_n1_leading:
            break

    assert "began at 2.0 s" in find(result, "recovery-overdue").text


@pytest.mark.parametrize("metric", ["recovery_timeouts", "startup_time"])
def test_explain_tells_the_first_election_and_not_a_later_crash(metric: str) -> None:
    """The nodes of this seed need more than 2 s, because their round trips exceed the election timeout."""
    regions = {
        "place": {"n1": "us", "n2": "us", "n3": "eu", "n4": "eu", "n5": "ap"},
        "matrix": {"us": {"eu": "80ms", "ap": "160ms"}, "eu": {"ap": "240ms"}},
        "jitter": "0ms..20ms",
    }
    protocol = RAFT | {"nodes": 5, "timeout": "100ms", "pre_vote": True, "check_quorum": True}
    network = {"regions": regions, "loss": "0.5%"}
    scenario = make_scenario(protocol, "6s", {"at": "5s", "crash": "leader"}, network=network)
    facts = leadersim.run(scenario, seed=6, trace="full").metrics.facts
    subject = subject_of(facts, metric)
    assert subject is not None
    steps = {step.key: step.at_ns for step in causal_chain(facts.run, subject)}

    assert steps["chain-wait-began"] == facts.start.at_ns
    assert steps["chain-wait-ended"] == facts.first_leader_ns
    assert max(steps.values()) < 0


def test_an_outage_at_the_end_has_its_own_length() -> None:
    """The run gives up at 13 s. The first outage, of 3 s, is not part of the last."""
    first = {"at": "1s", "crash": "contenders", "for": "3s"}
    result = run(RAFT, "10s", first, {"at": "8s", "crash": "contenders"})

    assert find(result, "not-recovered").fields["duration"] == 5


def test_repeated_short_outages_are_not_one_that_never_ended() -> None:
    """A node that can send but not receive deposes one leader after another."""
    deaf = {"at": "2s", "isolate": "leader", "direction": "in"}
    clients = {"name": "database-primary", "rate": "20/s"}
    result = run(RAFT | {"check_quorum": True}, "10s", deaf, workload=clients, seed=1)

    assert find(result, "outages-recurring").fields["duration"] < 1.5
    assert "not-recovered" not in {finding.code for finding in result.findings}
