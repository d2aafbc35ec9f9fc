"""The quorum rules know when Patroni is right to promote nobody. The real Patroni is their oracle."""

from typing import Any

import pytest

from leadersim import Result, run
from leadersim._addons.hosted.patroni.parameters import PatroniConfig, PatroniParameters
from leadersim._addons.hosted.patroni.quorum_rules import quorum_rules
from protocols.quorum_rules import ClusterView, SynchronousStandbys
from sim.trace.records import ElectionAssessed
from tests.addons.hosted.patroni.support import SHORT, needs_patroni, primaries
from tests.support.answers import codes, finding_of

MEMBERS = ("n1", "n2", "n3", "n4")


def incident(*faults: dict[str, Any], **settings: Any) -> Result:
    """Run until well after the lock has expired. n1 starts first, and so is the first primary."""
    later = dict.fromkeys(MEMBERS[1 : settings.get("nodes", 3)], "4s")
    return run(
        {
            "warm_up": "0s",
            "duration": "70s",
            "protocol": {"name": "patroni", **SHORT, **settings},
            "nodes": {"start": {"n1": "0s", **later}},
            "workload": {"name": "database-primary", "rate": "2/s", "clients": 1},
            "faults": list(faults),
        }
    )


def at(seconds: int, **fault: Any) -> dict[str, Any]:
    return {"at": f"{seconds}s", **fault}


LAGGING = [at(20, cut={"from": "n1", "to": ["n2", "n3"]}), at(35, power_off="n1")]
MISSED_PROMOTION = [
    at(20, power_off="n3", **{"for": "40s"}), at(21, stop="n1"), at(59, power_off="n2"),
]  # fmt: skip
LONG_AWAY = [at(20, power_off="n2", **{"for": "45s"}), at(60, power_off="n1")]
QUORUM = {"nodes": 4, "synchronous_mode": "quorum"}
SYNCHRONOUS = {"nodes": 3, "synchronous_mode": True}
# n3 is away while the synchronous standby is chosen.
WITH_STANDBY = [at(5, crash="n3", **{"for": "15s"}), at(40, power_off=["n1", "n2"])]


@needs_patroni
@pytest.mark.slow
@pytest.mark.parametrize(
    ("faults", "settings", "named", "cure"),
    [
        (WITH_STANDBY, SYNCHRONOUS, "synchronous_node_count to 2", {"synchronous_node_count": 2}),
        (WITH_STANDBY, SYNCHRONOUS | {"store": "zookeeper"}, "only synchronous standby, n2", None),
        (WITH_STANDBY, QUORUM, "needs 3 of", {"synchronous_node_count": 2}),
        (LONG_AWAY, {"nodes": 2, "synchronous_mode": True}, "had no synchronous standby", None),
        (LAGGING, {"maximum_lag_on_failover": 1}, "maximum_lag", {"maximum_lag_on_failover": "1MiB"}),
        (MISSED_PROMOTION, {"config": {"check_timeline": True}}, "check_timeline", {"config": {"ttl": 20}}),
        (LONG_AWAY, {"nodes": 2, "failsafe_mode": True}, "failsafe_mode", {"failsafe_mode": False}),
        ([], {"config": {"watchdog": {"mode": "required", "safety_margin": 16}}}, "watchdog", None),
    ],
    ids=["synchronous", "zookeeper", "quorum", "alone", "lag", "timeline", "failsafe", "watchdog"],
)
def test_a_right_refusal_is_explained_and_is_no_failure(
    faults: list[dict[str, Any]], settings: dict[str, Any], named: str, cure: dict[str, Any] | None
) -> None:
    refused = incident(*faults, **settings)

    assert refused.status == "inconclusive"
    assert named in finding_of(refused._summary, "failover-impossible").fields["reason"]
    assert "recovery-overdue" not in codes(refused._summary)
    if cure:
        cured = incident(*faults, **settings | cure)
        assessed = [record for record in cured.records if type(record) is ElectionAssessed]
        assert len(primaries(cured)) == len(primaries(refused)) + 1
        assert not assessed or assessed[-1].blocked is None


@needs_patroni
@pytest.mark.slow
@pytest.mark.parametrize("mode", ["false", "true"])
def test_only_an_asynchronous_failover_gets_the_note_on_lost_writes(mode: str) -> None:
    result = incident(at(30, power_off="n1"), synchronous_mode=mode)

    assert ("asynchronous-replication" in codes(result._summary)) == (mode == "false")


@pytest.mark.parametrize(
    ("mode", "standbys", "quorum", "running", "must_recover"),
    [
        ("true", ("n2",), 0, "n2", True),
        ("true", ("n2",), 0, "n3 n4", False),
        ("true", ("n2",), 0, "n1", True),
        ("quorum", ("n2", "n3", "n4"), 2, "n2 n3 n4", True),
        ("quorum", ("n2", "n3", "n4"), 2, "n3 n4", False),
        ("quorum", ("n2", "n3", "n4"), 2, "n1", True),
        ("quorum", ("n2",), 0, "n3", False),
    ],
)
def test_a_leader_is_still_owed_while_an_eligible_member_runs(
    mode: str, standbys: tuple[str, ...], quorum: int, running: str, must_recover: bool
) -> None:
    rules = quorum_rules(PatroniParameters(nodes=4, synchronous_mode=mode))
    synchronous = SynchronousStandbys("n1", standbys, quorum)
    view = ClusterView(MEMBERS, ("s1",), [{"s1"}], {"s1", *running.split()}, synchronous=synchronous)

    assert rules.must_recover(view) == must_recover


@pytest.mark.parametrize(
    ("settings", "without_daemon", "named"),
    [
        ({"config": PatroniConfig({"tags": {"nosync": True}})}, (), "tag nosync keeps n2"),
        ({"config": PatroniConfig({"tags": {"sync_priority": 0}})}, (), "tag sync_priority 0 keeps n2"),
        ({}, (), "by hand"),
        ({}, (), "synchronous_mode_strict"),
        ({}, ("n2",), "down or paused on n2"),
    ],
)
def test_the_only_standby_is_refused_with_a_reason(
    settings: dict[str, Any], without_daemon: tuple[str, ...], named: str
) -> None:
    rules = quorum_rules(PatroniParameters(nodes=2, synchronous_mode="true", **settings))
    view = ClusterView(MEMBERS[:2], ("s1",), [{"s1"}], {"s1", "n2"}, without_daemon=without_daemon)
    view.synchronous = SynchronousStandbys("n1", (), 0)
    blocked = rules.election_blocked(view)

    assert blocked is not None
    assert named in blocked.explanation
