"""The limits of guarantees, as found by fuzzing. A failure beyond them is not a bug."""

from dataclasses import replace
from typing import Any

import pytest

from protocols import registry
from protocols.api import MS
from sim.trace.records import LostLeadership, Violated
from tests.support.faults import at, of, world


def guarantees_a_leader(name: str, **settings: Any) -> bool:
    spec = registry.get(name)
    return "convergence" not in spec.find_unguaranteed(replace(spec.parameters(), **settings))


@pytest.mark.parametrize(
    ("latency", "tolerated", "leaders", "unguaranteed"),
    [("8.9s", "1s", 1, False), ("28s", "1s", 2, True), ("28s", "30s", 2, False)],
)
def test_a_late_answer_lets_a_zookeeper_client_lead_too_long(
    latency: str, tolerated: str, leaders: int, unguaranteed: bool
) -> None:
    """The last ping arrives by 42 s, so the session ends by 105 s. The client waits 40 s from the answer.

    The answer to the previous ping must be late too, or the client would give up before the last answer.
    """
    faults: list[dict[str, Any]] = [
        {"at": "0s", "crash": "n2", "for": "10s"},
        {"at": "19s", "degrade": {"from": "s1", "to": "n1", "latency": "8.9s"}, "for": "15s"},
        {"at": "35s", "degrade": {"from": "s1", "to": "n1", "latency": latency}, "for": "75s"},
        {"at": "45s", "cut": {"from": "n1", "to": "s1"}},
    ]
    protocol = {"name": "zookeeper", "nodes": 2, "servers": 1, "session_timeout": "60s"}
    protocol["tick_time"] = "3s"  # servers grant at most 20 ticks
    cluster = at(
        world(faults, protocol=protocol, duration="110s", must_tolerate={"delay": tolerated}), 107_000
    )

    assert sum(cluster.leading_term(node) is not None for node in cluster.contenders) == leaders
    assert ("exclusive_leadership" in cluster.guarantees.list_unguaranteed()) == unguaranteed
    assert [bool(violation.broken_assumption) for violation in of(cluster, Violated)] == [unguaranteed] * (
        leaders - 1
    )


@pytest.mark.parametrize("isolated", [False, True])
def test_kubernetes_guarantees_one_leader_until_one_releases_while_it_leads(isolated: bool) -> None:
    """After 20 s a leader is cancelled, stops, and releases. Isolated at 1 s, it fails to renew first."""
    protocol = {"name": "kubernetes", "nodes": 2, "release_on_cancel": True, "hold_for": "20s"}
    faults = [{"at": "1s", "isolate": "leader", "for": "20s"}] if isolated else []
    cluster = at(world(faults, protocol=protocol, duration="40s"), 35_000)

    assert of(cluster, LostLeadership)[0].reason == ("renewal failed" if isolated else "cancelled")
    assert cluster.guarantees.is_guaranteed("exclusive_leadership") != isolated


def test_a_guarantee_without_a_condition_cannot_be_taken_back() -> None:
    cluster = world()
    for listener in cluster.trace.listeners["condition_broken"]:
        listener("n1", "log_matching", "gave up")

    assert cluster.guarantees.is_guaranteed("log_matching")


@pytest.mark.parametrize(("name", "size"), [("zookeeper", "servers"), ("zookeeper-ensemble", "nodes")])
def test_repeated_votes_must_leave_a_silence(name: str, size: str) -> None:
    """In 600 ms the votes of two others leave a gap of 300 ms. Those of four may leave 150 ms, not 200."""
    assert guarantees_a_leader(name, notification_max=600 * MS, **{size: 3})
    assert not guarantees_a_leader(name, notification_max=600 * MS, **{size: 5})
