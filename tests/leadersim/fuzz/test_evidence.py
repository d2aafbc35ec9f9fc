"""A pass states only what its test cases have shown, and a diagram keeps the cause of a failure."""

from dataclasses import replace
from typing import Any
from unittest.mock import patch

import pytest

import leadersim
from leadersim._fuzz.evidence import Evidence, collect_evidence
from leadersim._fuzz.families import FuzzTarget
from leadersim._fuzz.passed import describe_pass
from leadersim._fuzz.search import FuzzStats
from leadersim.protocol import SECOND
from protocols.raft import make_spec
from protocols.raft.server import Raft
from sim.run import simulate

RAFT, LEASE = "leadersim.examples.raft:SPEC", "leadersim.examples.lease:SPEC"
HEALED = {"liveness": {"heal_at": "5s", "within": "2s"}}


@pytest.mark.parametrize(
    ("fault", "keys", "expected"),
    [
        ({"crash": "a follower", "for": "2s"}, HEALED, Evidence(frozenset({"crash"}), 2 * SECOND)),
        ({"crash": "leader", "for": "2s"}, {}, Evidence(frozenset({"crash"}), 0, has_rivals=True)),
        (
            {"isolate": "leader", "for": "1h"},
            HEALED,
            Evidence(frozenset({"partition"}), 4 * SECOND, has_rivals=True, has_overlap=True),
        ),
    ],
    ids=["no failover", "recovery not checked", "cut short by healing"],
)
def test_evidence_is_what_a_run_recorded(
    fault: dict[str, str], keys: dict[str, Any], expected: Evidence
) -> None:
    scenario = leadersim.from_dict(
        {"protocol": RAFT, "warm_up": "0s", "duration": "8s", "faults": [{"at": "1s", **fault}], **keys}
    )
    evidence = collect_evidence(simulate(scenario, 0).records)

    assert replace(evidence, longest_leadership_ns=0) == expected
    elected_s = 1 if expected.has_rivals else 0  # or up to a timeout or two later
    assert 7.4 < elected_s + evidence.longest_leadership_ns / SECOND < 8


def test_an_ignored_guarantee_is_not_said_to_have_held() -> None:
    stats = FuzzStats(checked={"exclusive_leadership", "convergence"})
    ignoring = FuzzTarget(LEASE, ignore=("exclusive_leadership", "convergence"))
    held = dict(describe_pass(FuzzTarget(LEASE), stats, None))
    ignored = dict(describe_pass(ignoring, stats, None))

    assert "one leader at a time" in held["Held"]
    assert "Allowed" not in held
    assert "Held" not in ignored
    assert "two leaders" in ignored["Allowed"]


def test_a_pass_states_its_slowest_recovery() -> None:
    evidence = Evidence(slowest_recovery_ns=42 * SECOND) | Evidence(slowest_recovery_ns=SECOND)
    stats = FuzzStats(checked={"progress"}, evidence=evidence)

    assert "42.0 s" in dict(describe_pass(FuzzTarget(LEASE), stats, None))["Recovery"]


def draw(mutant: str, *steps: dict[str, Any]) -> str:
    replay = leadersim.replay(
        {"protocol": {"name": f"tests.mutants.short:{mutant}", "nodes": 2}, "steps": steps}
    )
    assert replay.status == "fail"
    return str(replay)


def test_a_diagram_keeps_the_lost_retry_of_a_leader() -> None:
    """The reply to the `create` of n1 arrives after its session has expired."""

    def round_trip(node: str) -> list[dict[str, str]]:
        return [
            {"node": "s1", "receive": "Request", "from": node},
            {"node": node, "receive": "Reply", "from": "s1"},
        ]

    ask, answer = round_trip("n1")
    diagram = draw("COUNTS_FROM_RETRY", ask, answer, ask, {"wait": "13500ms"}, *round_trip("n2") * 2, answer)

    assert "n1 sends 'create' to s1" in diagram
    assert "last 13 messages" in diagram  # one retry in each second


def test_an_abridged_recovery_keeps_what_a_stuck_node_last_sent() -> None:
    granted = [{"node": "n1", "timer": "request"}, {"node": "s1", "receive": "Acquire", "from": "n1"}]
    faults = [{"node": "s1", "do": "crash"}, {"node": "s1", "do": "restart"}, {"node": "n1", "do": "crash"}]
    diagram = draw("IMMORTAL", *granted, *faults, {"do": "recover"})

    assert "s1 sends 'denied' to n2" in diagram.partition("more events")[2]


def test_a_diagram_does_not_blame_a_timer_that_has_done_its_work() -> None:
    """The timer fires once, as it should. The cluster is stuck because no restarted node campaigns."""

    class Passive(Raft):
        def start(self) -> None:
            self.host.timer("once", lambda: None).set(SECOND)
            if self.current_term == 0:
                super().start()

    restart = [{"node": node, "do": action} for node in ("n1", "n2", "n3") for action in ("crash", "restart")]
    steps = [{"do": "recover"}, *restart, {"do": "recover"}]
    with patch("protocols.registry.get", return_value=make_spec("passive", process=Passive)):
        replay = leadersim.replay({"protocol": {"name": "raft", "nodes": 3}, "steps": steps})

    assert replay.status == "fail"
    assert "fires again" not in str(replay)
