"""With a server that never leads, the logs decide whether an election is possible."""

from dataclasses import replace

import leadersim
from protocols.quorum_rules import QuorumRules
from protocols.raft import SPEC
from sim.monitors.assessment import QuorumAssessor
from tests.support.runs import make_scenario

WITNESS = make_scenario(
    {"name": "raft", "nodes": 3, "priorities": "1 1 0"},
    "2s",
    workload={"name": "database-primary", "rate": "50/s"},
)


def test_the_writes_of_a_healthy_leader_are_not_assessed(monkeypatch):
    times = []
    changes = QuorumAssessor.changes
    monkeypatch.setattr(
        QuorumAssessor, "changes", lambda self, at_ns: times.append(at_ns) or changes(self, at_ns)
    )
    result = leadersim.run(WITNESS)
    assert result.metrics["operations.ok"] > 50
    assert len(times) < 10


def test_rules_of_a_users_own_see_every_entry():
    seen = set()

    class Watching(QuorumRules):
        def election_blocked(self, view):
            seen.update(index for _, index in view.log_ends.values())
            return super().election_blocked(view)

    spec = replace(SPEC, name="watching", quorum_rules=lambda _: Watching(never_elected=("n3",)))
    leadersim.run(WITNESS, protocol=spec)
    assert seen >= set(range(1, 50))
