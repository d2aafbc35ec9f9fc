"""Faults at single requests, the check of progress, and what a service guarantees."""

from types import SimpleNamespace
from typing import Any

import pytest

import leadersim
from leadersim import servers, service
from leadersim._addons.hosted.requests import PendingRequests
from leadersim._run.loading import from_dict
from sim.errors import UserError
from sim.trace.records import BecameLeader, LinksCut, LinksHealed
from tests.addons.hosted import planted
from tests.addons.hosted.support import PAUSE, planted_scenario
from tests.support.verdicts import list_failed_properties

SECOND_COUNT = {"event": "request_sent", "request": "INCR c*t", "nth": 2}


@pytest.mark.parametrize(("lose", "executed"), [("request", 2), ("reply", 3)])
def test_only_a_request_whose_reply_is_lost_is_executed(lose: str, executed: int) -> None:
    run = leadersim.run(planted_scenario("COUNTING", {"when": SECOND_COUNT, "lose": lose}, nodes=1))

    assert [record.term for record in run.records if type(record) is BecameLeader] == [executed]
    (reported,) = (each for each in run.verdict.findings if each.code == "exception-reported")
    assert (reported.fields["exception"], reported.fields["count"]) == ("ConnectionResetError", 1)
    assert run.verdict.ok


def test_the_isolation_follows_the_loss_and_ends() -> None:
    fault = {"when": SECOND_COUNT, "lose": "reply", "isolate_for": "200ms"}
    run = leadersim.run(planted_scenario("COUNTING", fault, nodes=1))

    cut, healed = (record.at_ns for record in run.records if type(record) in (LinksCut, LinksHealed))
    assert healed - cut == 200_000_000


def test_zookeeper_s_pipelined_requests_are_apart_and_a_notification_is_no_reply() -> None:
    def frame(xid: int, operation: int) -> bytes:
        body = xid.to_bytes(4, signed=True) + operation.to_bytes(4) + b"\0\0\0\2/a"
        return len(body).to_bytes(4) + body

    sent: list[Any] = []
    node: Any = SimpleNamespace(
        name="n1", now=5, trace=SimpleNamespace(emit=lambda *event: sent.append(event[2]))
    )
    pending = PendingRequests(node, node)
    for data in frame(1, 3), frame(2, 2), b"the rest of it":
        pending.sending(data)
    for xid in -1, 1:
        pending.receives(frame(xid, 0))

    assert [(each.text, each.answered_ns) for each in sent] == [("exists /a", 5), ("delete /a", None)]


@pytest.mark.parametrize(
    ("fault", "protocol", "key"),
    [
        ({"at": "1s", "lose": "reply"}, None, "lose"),
        ({"when": SECOND_COUNT, "delay": "1s", "lose": "reply"}, None, "lose"),
        ({"when": SECOND_COUNT, "lose": "reply", "for": "1s"}, None, "for"),
        ({"when": {"event": "crashed", "request": "SET"}, "crash": "n1"}, None, "request"),
        ({"when": SECOND_COUNT, "lose": "reply"}, "raft", "event"),
    ],
)
def test_a_fault_without_a_request_is_rejected(fault: dict[str, Any], protocol: str | None, key: str) -> None:
    case = planted_scenario("CORRECT", fault)
    with pytest.raises(leadersim.errors.ScenarioError) as raised:
        from_dict(case | {"protocol": protocol or case["protocol"]})

    assert [problem.path.rpartition(".")[2] for problem in raised.value.problems] == [key]


@pytest.mark.parametrize(("name", "stuck"), [("CORRECT", 0), ("WITHOUT_EXPIRY", 2)])
def test_each_copy_must_lead_after_the_one_before_was_killed(name: str, stuck: int) -> None:
    liveness = {"heal_at": "500ms", "within": "8s", "each_must_lead": True}
    run = leadersim.run(planted_scenario(name, nodes=3, liveness=liveness))

    assert len({record.node for record in run.records if type(record) is BecameLeader}) == 3 - stuck
    assert [(each.property, len(each.nodes)) for each in run.violations] == [("progress", stuck)] * bool(
        stuck
    )
    assert run.verdict.ok == (not stuck)


def test_a_wait_on_a_half_open_connection_does_not_count() -> None:
    fault = {"at": "1s", "power_off": "s1", "for": "1s"}
    liveness = {"heal_at": "3s", "within": "6s", "each_must_lead": True}
    run = leadersim.run(planted_scenario("WAITING", fault, nodes=1, liveness=liveness))

    assert [each.property for each in run.violations] == ["progress"]
    assert run.verdict.ok is True


def test_a_half_open_connection_that_only_redis_keeps_breaks_no_assumption() -> None:
    fault = {"at": "1s", "power_off": "n1", "for": "1s"}
    liveness = {"heal_at": "3s", "within": "6s", "each_must_lead": True}
    run = leadersim.run(planted_scenario("CONNECTED", fault, liveness=liveness))

    assert set(list_failed_properties(run.verdict)) == {"progress"}


RESTART = {"at": "300ms", "crash": "s1", "for": "1ms"}


@pytest.mark.parametrize(("name", "is_guaranteed"), [("WITHOUT_DEADLINE", False), ("BOASTFUL", True)])
def test_two_leaders_after_a_pause_fail_only_if_the_service_guarantees_one(
    name: str, is_guaranteed: bool
) -> None:
    run = leadersim.run(planted_scenario(name, PAUSE))

    assert {each.property for each in run.violations} == {"exclusive_leadership"}
    assert run.verdict.ok != is_guaranteed


@pytest.mark.parametrize(("name", "is_guaranteed"), [("ADVISORY", False), ("NOT_ADVISORY", True)])
def test_a_deadline_guarantees_to_outlast_a_reset_unless_the_lock_is_advisory(
    name: str, is_guaranteed: bool
) -> None:
    run = leadersim.run(planted_scenario(name, {"at": "1s", "reset_connections": "n1"}))

    assert {each.property for each in run.violations} == {"exclusive_leadership"}
    assert run.verdict.ok != is_guaranteed


@pytest.mark.parametrize(("name", "is_guaranteed"), [("CORRECT", False), ("FORGETFUL", True)])
def test_redis_is_not_assumed_to_keep_a_lock_through_a_restart(name: str, is_guaranteed: bool) -> None:
    """With the deadline, the service tolerates the partition that a restart includes."""
    run = leadersim.run(planted_scenario(name, RESTART))

    assert {each.property for each in run.violations} == {"exclusive_leadership"}
    assert run.verdict.ok != is_guaranteed


def test_the_default_guarantees_follow_from_the_servers_of_the_election() -> None:
    def tolerated(*names: str, writes: tuple[str, ...] = ()) -> set[str]:
        return set(
            service(
                planted.correct, {name: getattr(servers, name) for name in names}, writes=writes
            ).tolerates
        )

    assert tolerated("postgres") == set()
    assert tolerated("redis") == tolerated("redis", "etcd") == {"reset"}
    assert (
        tolerated("kubernetes")
        == tolerated("zookeeper", "postgres", writes=("postgres",))
        == {"reset", "restart"}
    )


@pytest.mark.parametrize(
    "guarantee", [{"lease": 0}, {"lease": "10s"}, {"tolerates": ["fire"]}, {"tolerates": "reset"}]
)
def test_a_wrong_guarantee_is_rejected(guarantee: dict[str, Any]) -> None:
    with pytest.raises(UserError, match=next(iter(guarantee))):
        service(planted.correct, planted.REDIS, **guarantee)
