"""The rules of Consul's session lock, each in a small run."""

from typing import Any

import pytest

import leadersim
from leadersim._run.loading import from_dict
from leadersim.errors import ScenarioError
from protocols.products.hashicorp.consul import SPEC
from protocols.products.hashicorp.consul.messages import Done, Key, Session, Write
from protocols.products.hashicorp.consul.server import Store
from sim.run import simulate
from sim.trace.records import BecameLeader, LostLeadership
from tests.support.lease_solo import Solo

KILL = {"at": "10s", "crash": "leader"}  # 2.5 s after the renewal at 7.5 s


def changes(
    *faults: dict[str, Any], duration: str = "2min", seed: int = 1, **settings: Any
) -> tuple[list[float], ...]:
    """Return the times in seconds at which successors began to lead, and at which holders stepped down."""
    protocol = {"name": "consul-lock", "nodes": 2, **settings}
    records = simulate(
        from_dict({"warm_up": "0s", "duration": duration, "protocol": protocol, "faults": [*faults]}), seed
    ).records
    led, followed = (
        [r.at_ns / 1e9 for r in records if type(r) is kind] for kind in (BecameLeader, LostLeadership)
    )
    return led[1:], followed


def about(*seconds: float) -> Any:
    """The session is created within the first half second."""
    return pytest.approx([time + 0.25 for time in seconds], abs=0.3)


def test_a_killed_holder_costs_twice_the_ttl_and_the_lock_delay() -> None:
    assert changes(KILL)[0] == about(7.5 + 30 + 15)
    assert changes(KILL, session_ttl="16s", lock_delay="0s")[0] == about(8 + 32)


@pytest.mark.parametrize(("lock_delay", "waited_s"), [("1s", 5), ("12s", 15), ("5min", 60)])
def test_the_lock_delay_is_capped_and_rounded_up_by_the_retries(lock_delay: str, waited_s: int) -> None:
    assert changes(KILL, lock_delay=lock_delay)[0] == about(7.5 + 30 + waited_s)


def test_a_release_starts_no_lock_delay() -> None:
    assert changes({"at": "10s", "stop": "leader"})[0] == pytest.approx([10], abs=0.1)


def test_a_dead_machine_fails_its_health_check() -> None:
    dead = {"at": "10s", "power_off": "leader"}

    assert changes(dead)[0] == pytest.approx([10 + 2 + 4 + 15], abs=1.1)
    assert changes(dead, serf_health=False)[0] == about(7.5 + 30 + 15)


def test_a_pause_of_the_process_does_not_fail_the_health_check() -> None:
    assert changes({"at": "10s", "pause": "leader", "for": "20s"}) == ([], [])
    assert changes({"at": "10s", "freeze": "leader", "for": "20s"})[0]


def test_the_work_goes_on_for_the_grace_period() -> None:
    """The lock has passed on by 32 s, and the holder learns of that when the partition has healed."""
    cut = {"at": "10s", "partition": [["leader"], ["others"]], "for": "30s"}
    _, [at_once] = changes(cut, duration="80s", grace_period="0s")

    assert changes(cut, duration="80s")[1] == pytest.approx([at_once + 5])


def test_an_agent_that_another_server_reaches_stays_healthy() -> None:
    assert changes({"at": "10s", "partition": [["leader"], ["s1"]], "for": "10s"}) == ([], [])


def test_a_new_consul_leader_restarts_the_timers() -> None:
    [led], _ = changes(KILL, {"at": "30s", "crash": "service leader"}, raft_multiplier=1)

    assert 30 + 1 + 30 + 15 < led < 30 + 6 + 30 + 15


@pytest.mark.slow
def test_the_holder_has_no_deadline_of_its_own() -> None:
    """No renewal succeeds. A query that a follower has forwarded fails, but one at the old leader waits."""
    apart = {"at": "10s", "partition": [["s1"], ["s2"], ["s3"]]}
    runs = [changes(apart, duration="4min", seed=seed) for seed in range(4)]

    assert [led for led, _ in runs] == [[]] * 4
    assert max(stepped_down for _, (stepped_down,) in runs) > 5 * 60


@pytest.mark.parametrize(("preset", "retries_s"), [("consul-lock", 3 * 1), ("vault", 5 * 2)])
def test_the_holder_steps_down_after_its_retries(preset: str, retries_s: int) -> None:
    down = {"at": "10s", "crash": "servers"}

    _, stepped_down = changes(down, duration="30s", preset=preset, grace_period="0s")

    assert stepped_down == pytest.approx([10 + retries_s], abs=0.1)


def test_a_ttl_that_consul_refuses_is_refused() -> None:
    with pytest.raises(ScenarioError, match="session_ttl below 10 s"):
        changes(session_ttl="9s")


def test_each_holder_gets_a_higher_index_than_the_one_before() -> None:
    """The index is the fencing token. A session that does not get the lock leaves it unchanged."""
    store, first, second = Store(), Session("n1", (1, 1)), Session("n2", (2, 1))
    for session in (first, second):
        store.apply(Write((0, 0), "create", session))
    steps = [("acquire", first), ("acquire", second), ("destroy", first), ("acquire", second)]

    replies = [store.apply(Write((0, 0), operation, session)) for operation, session in steps]

    assert replies == [Done((0, 0), ok, index) for ok, index in ((True, 1), (False, 1), (True, 2), (True, 3))]


def test_the_holder_watches_its_lock_with_consistent_reads() -> None:
    """A deposed Consul leader could otherwise confirm a lock that has passed to another session."""
    solo = Solo(SPEC)
    solo.receive(Done(solo.only_sent().request, True))
    solo.receive(Key(solo.only_sent().request, None, 0))
    solo.receive(Done(solo.only_sent().request, True, 1))

    assert solo.process.leads() == 1
    assert solo.only_sent().consistent


def test_a_session_ends_although_it_expires_during_a_failed_transfer() -> None:
    """The session expires 22.5 to 30 s after the crash. Consul retries after 10 s, and then after 20 s."""
    faults = [
        {"at": "0s", "degrade": {"message": "timeout_now", "loss": "100%"}, "for": "60s"},
        {"at": "10s", "crash": "leader"},
        {"every": "100ms", "first": "31s", "until": "41s", "transfer": "service leader"},
    ]
    result = leadersim.run({"protocol": "consul-lock", "duration": "100s", "faults": faults})

    lock_delay_s, retry_s = 15, 5
    assert (
        22.5 + 10 + lock_delay_s <= (result.metrics["election_time"] or 0) <= 30 + 30 + lock_delay_s + retry_s
    )
