"""A run watches every fault, and does not end in the middle of a failover, unless its end is explicit."""

import math
from typing import Any

import pytest

import leadersim
from protocols import registry
from protocols.api import SECOND
from sim.cluster.end_of_run import RECOVERY_TIMERS, longest_timer
from sim.trace.records import ClientFailed, FaultStarted, get_start
from tests.support.runs import run, run_without_warm_up

SENTINEL = {"name": "redis-sentinel", "down_after_milliseconds": "5s"}
CUT_OFF = {"partition": [["leader"], ["others"]]}
WATCH_S = 4
"""Twice the longest election timeout of the Raft in `ended`."""


def ended(*faults: dict[str, Any], **more: Any) -> tuple[str, float, leadersim.Result]:
    """Return why and when a run of five seconds ended, and its result."""
    described = {
        "warm_up": "0s",
        "name": "ending",
        "description": "The leader is lost shortly before the end.",
        "duration": "5s",
        "protocol": {"name": "raft", "nodes": 3, "election_timeout": ["1s", "2s"]},
        "network": {"latency": "1ms"},
        "faults": list(faults),
    } | more
    result = leadersim.run(described, seed=1)
    last: Any = result.records[-1]
    return last.reason, last.at_ns / SECOND, result


def test_with_an_effective_leader_a_run_ends_when_it_should() -> None:
    assert ended()[:2] == ("duration", 5.0)


@pytest.mark.parametrize(
    ("faults", "at_s"),
    [
        ([{"at": "1s", "crash": "n1"}], 1.5),
        ([{"at": "1s", "pause": "n1", "for": "2s"}, {"at": "2s", "crash": "n2"}], 3.5),
        ([{"every": "1s", "first": "1s", "until": "2500ms", "pause": "n1", "for": "250ms"}], 2.75),
        ([{"at": "1s", "crash": "n1"}, {"when": {"event": "crashed"}, "delay": "1s", "restart": "n1"}], 2.5),
        ([], 0.5),
    ],
)
def test_a_run_can_stop_after_its_last_fault(faults: list[dict[str, Any]], at_s: float) -> None:
    assert ended(*faults, stop_after_faults="500ms")[:2] == ("stop_after_faults", at_s)


@pytest.mark.parametrize(
    ("fault", "at_s"),
    [
        pytest.param({"at": "500ms"}, 5, id="early"),
        pytest.param({"at": "4s"}, 4 + WATCH_S, id="a late start"),
        pytest.param({"at": "1s", "for": "3s"}, 4 + WATCH_S, id="a late end"),
        pytest.param({"at": "1s", "for": "29s"}, 30 + WATCH_S, id="an end that is awaited"),
        pytest.param({"at": "1s", "for": "30s"}, 5, id="an end beyond another duration and the extension"),
    ],
)
def test_a_run_watches_the_start_and_the_end_of_a_fault(fault: dict[str, str], at_s: float) -> None:
    """The fault is harmless. The run waits for ends until 2 * 5 s + 10 * 2 s."""
    assert ended({"latency": "2ms", **fault})[:2] == ("duration", at_s)


@pytest.mark.parametrize(
    ("protocol", "watch_s"),
    [
        ({"name": "lease", "timeout": "4s"}, 4 + 4),
        ({"name": "zookeeper", "session_timeout": "10s"}, 10 + 20),  # initLimit is ten ticks of 2 s
        ({"name": "raft", "election_timeout": ["150ms", "300ms"]}, 1),  # the client timeout is longer
    ],
    ids=str,
)
def test_a_watch_lasts_a_timeout_and_the_longest_timer(protocol: dict[str, object], watch_s: float) -> None:
    assert get_start(run(protocol, "1ms").records).watch_ns == watch_s * SECOND


def test_a_follower_that_returns_after_rafts_short_deadline_still_deposes_the_leader() -> None:
    """The recovery deadline is 3 s, and the isolation ends 5 s after the duration."""
    isolation = {"at": "9s", "isolate": "a follower", "for": "6s"}

    assert run("raft", "10s", isolation, expect={"leader_changes": 0}).status == "fail"


def test_a_run_goes_on_until_a_leader_works() -> None:
    """The election needs the second node, which is back at 8 s. No fault begins meanwhile."""
    crash = {"at": "4900ms", "crash": "majority with the leader", "for": "3100ms"}
    later = {"when": {"event": "restarted"}, "delay": "100ms", "pause": "all", "for": "9s"}
    reason, at_s, result = ended(crash, later)
    (loss,) = result.metrics.facts.outages

    assert (reason, at_s) == ("duration", 8 + WATCH_S)
    assert loss.recovered
    assert 3.1 < loss.duration_ns / SECOND < at_s - 4.9
    assert [record.action for record in result.records if type(record) is FaultStarted] == ["crash"]


def test_a_run_waits_for_ten_of_the_longest_timers_after_the_watch() -> None:
    """No majority is left, so nobody leads again."""
    reason, at_s, result = ended({"at": "4s", "crash": ["n1", "n2"]})

    assert reason == "no leader"
    assert at_s == 4 + WATCH_S + RECOVERY_TIMERS * 2
    assert result.metrics["failover_time"] is None
    assert result.metrics.at_least("failover_time") == at_s - 4


WITH_STORE = {"name": "external-store"}


def test_a_run_goes_on_while_its_effective_leader_is_impaired() -> None:
    """The holder still writes to its store when the watch ends at 9 s, since the server's clock is slow."""
    slow = {"at": "1s", "drift": "-75%", "node": "servers"}
    cut = {"at": "1s", "partition": [["leader"], ["servers"]]}
    slow_leader = {"at": "1s", "drift": "-75%", "node": "leader"}
    lease = {"name": "lease", "timeout": "4s"}
    reason, at_s, result = ended(slow, slow_leader, cut, protocol=lease, workload=WITH_STORE)
    (elected_at_s,) = result.leader_changes["elected_at"]

    assert reason == "duration"
    assert at_s == math.ceil(elected_at_s)
    assert elected_at_s > 9
    assert result.metrics["availability"] == 1


def test_a_leader_that_stays_impaired_and_effective_is_not_the_lack_of_a_leader() -> None:
    """The leader has lost its followers, but still reaches the store."""
    reason, at_s, _ = ended(
        {"at": "4s", "crash": "followers"}, protocol={"name": "raft"}, workload=WITH_STORE
    )

    assert reason == "duration"
    assert at_s == 5 + RECOVERY_TIMERS * 0.3


def test_impaired_rivals_do_not_extend_their_split_brain() -> None:
    """Every node leads its own side of the partition, and reaches the store."""
    apart = {"at": "4s", "partition": [["n1"], ["n2"], ["n3"]]}
    reason, at_s, _ = ended(apart, protocol={"name": "bully", "nodes": 3}, workload=WITH_STORE)

    assert reason == "duration"
    assert at_s == 5


def test_a_longer_lease_gives_a_longer_overlap() -> None:
    """The old leader's clock runs at half speed, so it leads for about twice as long as its lease."""
    for lease_s in (4, 8, 16, 30):
        overrides = {"timeout": f"{lease_s}s"}
        metrics = leadersim.run("partitioned-with-drift", protocol="lease", overrides=overrides).metrics

        assert metrics.at_least("split_brain_time") is None
        # Its last renewal was up to a third of the lease before the fault, while its clock was still right.
        assert 0.6 * lease_s < (metrics["split_brain_time"] or 0) <= lease_s


def test_a_rival_is_watched_on_its_own_clock() -> None:
    """At a tenth of the speed, the old leader needs at least 27 s for a lease of 4 s. The watch lasts 8 s."""
    slow = {"at": "1s", "drift": "-90%", "node": "leader"}
    cut = {"at": "1s", "partition": ["leader", "others"]}
    metrics = run({"name": "lease", "timeout": "4s"}, "5s", slow, cut).metrics

    assert metrics.at_least("split_brain_time") is None
    assert (metrics["split_brain_time"] or 0) > 27 - 5


WITH_CLIENTS = {"name": "database-primary", "rate": "20/s", "arrival": "steady"}


@pytest.mark.parametrize(
    ("slow_for", "at_s", "recovered"), [("4500ms", 7.5 + WATCH_S, True), ("1min", 3 + WATCH_S + 20, False)]
)
def test_a_run_goes_on_while_a_client_is_failing(slow_for: str, at_s: float, recovered: bool) -> None:
    """The leader stays. The run looks every second, for at most 20 s, and downtime stops at 5 s.

    The first request that fails is sent within 0.1 s of the fault, and only one client of two has any.
    """
    slow = {"at": "3s", "degrade": {"from": "c1", "to": "servers", "latency": "1min"}, "for": slow_for}
    reason, ended_s, result = ended(slow, workload=WITH_CLIENTS)
    (outage,) = result.metrics.facts.outages

    assert reason == "duration"
    assert ended_s == at_s
    assert outage.recovered == recovered
    assert 1.9 / 2 <= outage.downtime_ns / SECOND <= 2 / 2


# Each request takes 320 ms, so at any time one of the clients has waited for over a tenth of its timeout.
ALWAYS_SLOW: dict[str, Any] = {
    "network": {"latency": "80ms"},
    "workload": {"name": "database-primary", "clients": 30, "rate": "60/s"},
}


def test_a_run_ends_once_a_slow_request_has_succeeded_in_time() -> None:
    assert ended(**ALWAYS_SLOW)[:2] == ("duration", 6)


def test_slow_requests_after_an_outage_do_not_prolong_a_run() -> None:
    """The run ends at the first check that is two client timeouts after the last failure."""
    _, at_s, result = ended({"at": "4500ms", "crash": "leader"}, **ALWAYS_SLOW)
    recovered_s = max(record.at_ns for record in result.records if type(record) is ClientFailed) / SECOND

    assert recovered_s + 2 <= at_s < recovered_s + 3


@pytest.mark.parametrize(("arrival", "seed"), [("poisson", 1), ("poisson", 13), ("steady", 1)])
def test_a_slow_request_that_succeeds_does_not_hide_an_outage(arrival: str, seed: int) -> None:
    """Each outage has the same length as in a run that goes on for much longer."""
    lossy = {
        "protocol": {"name": "etcd-cluster", "timeout": "1s"},
        "duration": "5s",
        "workload": {"name": "database-primary", "rate": "5/s", "arrival": arrival},
        "faults": [{"at": "4s", "degrade": {"loss": "40%"}, "for": "1h"}],
    }
    outages = leadersim.run(lossy, seed=seed).metrics.facts.outages
    in_full = leadersim.run(lossy | {"duration": "40s"}, seed=seed).metrics.facts.outages

    for outage, whole in zip(outages, in_full[: len(outages)], strict=True):
        assert outage.from_ns == whole.from_ns
        assert outage.to_ns == whole.to_ns or not outage.recovered
    assert max(outage.duration_ns for outage in outages) > 3 * SECOND


def test_a_client_that_is_cut_off_does_not_extend_a_run() -> None:
    assert ended({"at": "3s", "isolate": "c1"}, workload=WITH_CLIENTS)[:2] == ("duration", 3 + WATCH_S)


AT_RANDOM = {"rate": "100/s", "until": "100ms"}


@pytest.mark.parametrize(
    ("fault", "ending"),
    [
        pytest.param(
            {"isolate": "all", "for": "8200ms"}, ("duration", pytest.approx(9.25, abs=0.05)), id="ends"
        ),
        pytest.param({"isolate": "all", "for": "1min"}, ("no leader", 8), id="ends too late"),
        pytest.param({"crash": "all"}, ("no leader", 8), id="never ends"),
    ],
)
def test_random_faults_are_awaited_like_any_other(fault: dict[str, Any], ending: tuple[str, float]) -> None:
    """The watch lasts 1 s, and the extension 3 s."""
    assert ended(AT_RANDOM | fault, protocol={"name": "raft", "nodes": 3})[:2] == ending


def test_the_extension_starts_after_the_watch_of_the_last_fault() -> None:
    """The fault ends between 6.5 and 6.6 s, and the extension of 3 s starts 1 s later."""
    isolation = {**AT_RANDOM, "isolate": "n3", "for": "6500ms"}
    no_majority = {"at": "4s", "crash": ["n1", "n2"]}

    reason, at_s, _ = ended(isolation, no_majority, protocol={"name": "raft", "nodes": 3})

    assert reason == "no leader"
    assert 10.5 <= at_s <= 10.6


def test_a_run_with_stop_when_is_not_extended() -> None:
    """A run with `stop_when` is not extended, even if it has no leader."""
    reason, at_s, _ = ended({"at": "3s", "crash": "leader"}, stop_when={"event": "crashed"})

    assert reason == "stop_when"
    assert at_s == 3.0


@pytest.mark.parametrize(
    ("protocol", "settings", "longest_s"),
    [
        ("kubernetes", {}, 15),
        ("raft", {}, 0.3),
        ("etcd-cluster", {}, 2),  # up to twice ten ticks
        ("zookeeper", {"notification_max": 1_000_000_000}, 20),  # initLimit: ten ticks of 2 s
    ],
)
def test_the_longest_timer_follows_from_the_settings(
    protocol: str, settings: dict[str, Any], longest_s: float
) -> None:
    """The longest timer is the longest time for which the protocol can wait."""
    assert longest_timer(registry.get(protocol).parameters(**settings)) == longest_s * SECOND


def test_a_successor_that_no_client_uses_does_not_extend_the_run() -> None:
    """The clients stay with the old master. The watch lasts twice Sentinel's TILT period of 30 s."""
    result = run_without_warm_up(SENTINEL, "60s", {"at": "20s", **CUT_OFF}, workload="database-primary")

    assert result.records[-1].at_ns == 80e9
    assert result.metrics["split_brain_time"] == pytest.approx(80 - result.leader_changes.elected_at[0])


def test_a_clock_that_was_fast_earlier_does_not_shorten_the_watch_of_a_rival() -> None:
    fast = {"at": "0s", "drift": "50%", "node": "contenders", "for": "38s"}
    slow = {"at": "39s", "drift": "-80%", "node": "leader"}
    cut = {"at": "39s", "partition": ["leader", "others"]}
    result = run({"name": "lease", "timeout": "4s"}, "40s", fast, slow, cut)

    assert result.metrics["split_brain_time"]
    assert result.metrics.at_least("split_brain_time") is None


@pytest.mark.slow
def test_a_lock_that_stays_free_after_a_release_in_the_watch_is_not_healthy() -> None:
    """With this seed, the lock is released at 137 s, and its next holder needs half a minute."""
    outage = {"at": "55s", "power_off": "majority", "for": "60s"}
    lock = {"name": "distributed-lock", "fenced": True}
    result = run({"name": "etcd", "ttl": "15s"}, "60s", outage, workload=lock, seed=2)

    assert result.metrics["not_recovered"] == 0


@pytest.mark.parametrize(("ending", "count"), [({"for": "10s"}, 0), ({"for": "1h"}, 1), ({}, 0)], ids=str)
def test_a_note_names_a_fault_whose_end_the_run_did_not_see(ending: dict[str, str], count: int) -> None:
    _, _, result = ended({"at": "1s", "crash": "a follower", **ending})

    assert [finding.code for finding in result.findings].count("fault-effect") == count


def test_messages_are_not_counted_during_the_extension() -> None:
    _, at_s, watched = ended({"at": "4999ms", "latency": "1ms"}, warm_up="0s")

    assert at_s > 5
    assert watched.metrics["messages"] == ended()[2].metrics["messages"]
