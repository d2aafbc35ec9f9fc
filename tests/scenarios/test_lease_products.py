"""The lease models answer operators' questions as the real products do."""

from typing import Any

import pytest

from leadersim._run.loading import from_dict
from protocols.api import SECOND
from sim.run import build
from sim.trace.records import LostLeadership, Started
from tests.support.lease import outcome, takeover_s, world_of

NETWORK = {"latency": "2ms"}
STOP = [{"at": "1s", "stop": "leader"}]


def losses(seed: int = 1, **blocks: Any) -> int:
    """Return how often a Kubernetes leader stopped leading."""
    cluster = build(world_of("kubernetes", **{"network": NETWORK, **blocks}), seed, "off")
    cluster.run()
    return sum(type(record) is LostLeadership for record in cluster.trace.events)


def notices(protocol: str, faults: Any = (), **settings: Any) -> str:
    """Return the notices of a scenario, one on each line."""
    values = {"duration": "1min", "protocol": {"name": protocol, **settings}, "faults": list(faults)}
    return "\n".join(from_dict(values).notices)


def cut(lasts: str, at: str = "20s..25s") -> dict[str, Any]:
    """Return a fault that drops the leader's packets to the servers."""
    return {"at": at, "cut": {"from": "leader", "to": "servers"}, "for": lasts}


# Kubernetes ---------------------------------------------------------------------------------------


@pytest.mark.parametrize(("timers", "kept"), [(("15s", "10s", "2s"), False), (("60s", "40s", "5s"), True)])
def test_longer_timers_help_against_a_slow_api_server(timers: tuple[str, ...], kept: bool) -> None:
    """Measured with kube-scheduler 1.34 and replies that are 12 s late."""
    settings = dict(zip(("lease_duration", "renew_deadline", "retry_period"), timers, strict=True))
    slow = {"at": "60s..62s", "degrade": {"from": "servers", "latency": "12s"}, "for": "5min"}

    assert (losses(settings={"nodes": 1, **settings}, faults=[slow], duration="10min") == 0) == kept


@pytest.mark.parametrize(
    ("preset", "shortest_s", "longest_s"), [("kube-scheduler", 0, 4.5), ("controller-runtime", 13, 23.9)]
)
def test_a_rollout_is_fast_only_with_release_on_cancel(
    preset: str, shortest_s: float, longest_s: float
) -> None:
    """A standby polls every 2 to 4.4 s; kube-scheduler was replaced in 1.4 to 3.8 s."""
    layout = world_of("kubernetes", settings={"preset": preset, "nodes": 2}, network=NETWORK, faults=STOP)

    for seed in range(10):
        assert shortest_s < (takeover_s(layout, seed, 30 * SECOND) or 0) < longest_s


def test_packet_loss_does_not_cost_the_lease() -> None:
    """TCP retransmits after 200 ms, well within the request timeout."""
    assert losses(network={**NETWORK, "loss": "5%"}, duration="20min") == 0


def test_a_short_cut_does_not_cost_the_lease() -> None:
    """The third retransmission leaves after 1.4 s, and the request timeout is 2.5 s."""
    settings = {"renew_deadline": "5s"}

    assert not any(losses(seed, settings=settings, faults=[cut("1s")], duration="40s") for seed in range(10))


@pytest.mark.parametrize(("http2", "lost"), [(True, 1), (False, 0)])
def test_http2_stays_behind_the_back_off_of_tcp(http2: bool, lost: int) -> None:
    """The renewal at 20 s is retransmitted at 26.2 s and 32.6 s. HTTP/1.1 dials at 25 s, 26 s and 28 s."""
    settings = {"nodes": 1, "http2": http2}

    assert losses(settings=settings, faults=[cut("8s", at="19s")], duration="40s") == lost


def test_a_failed_ping_ends_a_dead_connection() -> None:
    """With OpenShift's timers, TCP alone would retransmit 51 s and 102 s after the renewal at 26 s.

    The ping fails at 45 s instead, and the renewal at 104 s uses a new connection.
    """
    settings = {"preset": "openshift", "nodes": 1, "renew_deadline": "100s"}

    assert losses(settings=settings, faults=[cut("70s", at="25s")], duration="200s") == 0


def test_a_controller_that_loses_its_lease_is_restarted_with_back_off() -> None:
    """The kubelet restarts a container at once the first time, and then after 10 s and 20 s."""
    faults = [cut("14s", at=f"{at}s") for at in (20, 100, 180)]
    cluster = build(world_of("kubernetes", settings={"nodes": 1}, network=NETWORK, faults=faults), 1, "off")
    cluster.run()
    events = cluster.trace.events
    exits = [record.at_ns for record in events if type(record) is LostLeadership]
    starts = [record.at_ns for record in events if type(record) is Started and record.incarnation]

    delays = [(start - end) / SECOND for end, start in zip(exits, starts, strict=True)]
    assert delays == pytest.approx([0, 10, 20], abs=1.1)


def test_a_short_lease_has_split_brain_because_of_whole_seconds() -> None:
    """Real client-go had split brain in 8 of 30 runs."""
    settings = {"lease_duration": "2s", "renew_deadline": "1500ms", "retry_period": "250ms"}
    layout = world_of(
        "kubernetes", settings=settings, network=NETWORK, faults=[cut("5s", "3s..6s")], duration="12s"
    )

    assert 3 <= sum(outcome(layout, seed).overlap_s > 0 for seed in range(30)) <= 15


@pytest.mark.parametrize("timeout", ["60s", "5s"])
def test_a_late_renewal_is_not_taken_for_a_bug(timeout: str) -> None:
    """The renewal at 20 s succeeds at 26.2 s, so the leader outlasts its Lease by 3.2 s.

    Either its reply is retransmitted, or it times out and is repeated with the same renewal time.
    """
    faults = [
        {"at": "19s", "cut": {"from": "servers", "to": "leader"}, "for": "6s"},
        {"at": "27s", "isolate": "leader"},
    ]
    settings = {"nodes": 25, "request_timeout": timeout}
    found = outcome(world_of("kubernetes", settings=settings, network=NETWORK, faults=faults, duration="45s"))

    assert found.overlap_s > 0
    assert found.violated == frozenset()


def test_an_acquisition_that_is_confirmed_after_its_expiry_is_not_taken_for_a_bug() -> None:
    """The fuzzer found this: the reply is retransmitted after 25 s, when another contender leads."""
    faults = [
        {"at": "5s", "crash": "leader"},
        {"when": {"event": "campaigned"}, "times": 1, "cut": {"from": "s1", "to": "that node"}, "for": "20s"},
    ]
    settings = {"timeout_rule": "none"}
    found = outcome(world_of("kubernetes", settings=settings, network=NETWORK, faults=faults, duration="60s"))

    assert found.overlap_s > 0
    assert found.violated == frozenset()


@pytest.mark.parametrize(
    ("settings", "line"),
    [
        ({"renew_deadline": "7s"}, "request_timeout is 3.5 s"),
        ({"preset": "openshift"}, "request_timeout is 107 s"),
        ({"lease_duration": "15900ms"}, "rounded down to 15 s"),
    ],
)
def test_derived_and_rounded_values_get_a_notice(settings: dict[str, Any], line: str) -> None:
    """client-go accepts all of these, so none needs `unsafe`."""
    assert line in notices("kubernetes", **settings)
    assert notices("kubernetes", request_timeout="5s") == ""


# The other protocols ------------------------------------------------------------------------------

OVER_TCP = ("lock-server", "lease")


@pytest.mark.parametrize("protocol", OVER_TCP)
@pytest.mark.parametrize("releases", [True, False])
def test_stop_hands_over_if_the_lease_is_released(protocol: str, releases: bool) -> None:
    """Standbys poll at least once a second, and every lease has more than 4 s left."""
    layout = world_of(protocol, settings={"release_on_stop": releases}, network=NETWORK, faults=STOP)
    took = takeover_s(layout, 1, 3 * SECOND)

    assert took is not None
    assert took < 1.1 if releases else took > 4


@pytest.mark.parametrize("protocol", OVER_TCP)
def test_a_lost_request_is_retransmitted(protocol: str) -> None:
    """The holder would not ask again before its request timeout, which here outlasts the lease."""
    settings, lost = {"nodes": 1, "request_timeout": "40s"}, cut("11s", at="4s")
    found = outcome(world_of(protocol, settings=settings, network=NETWORK, faults=[lost], duration="40s"))

    assert found.gap_s == 0
    assert found.leader_at_end is True
