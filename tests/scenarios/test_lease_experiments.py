"""Published and measured facts about leases, reproduced: how long a take-over takes, and when two overlap.

Each has a small sample in the default run and a larger one in the soak.
"""

import csv
from collections.abc import Callable
from functools import cache, partial
from statistics import mean, median
from typing import Any

import pytest
from scipy.stats import ks_2samp

from protocols.api import SECOND
from sim.cluster.topology import Topology
from sim.run import build
from tests.support.lease import longest_overlap_s, outcome, phase, takeover_s, world_of
from tests.support.paths import ROOT

MEASURED = ROOT / "validation" / "calibration" / "failover.csv"
CRASH = [{"at": "1s", "crash": "leader"}]


def crash_after(plan: Callable[[], Topology], from_s: float, spread_s: float, number: int) -> float:
    """Return how long the take-over takes when the leader dies somewhere in that stretch of time."""
    took = takeover_s(plan(), number, int((from_s + phase(number) * spread_s) * SECOND))
    assert took is not None, f"seed {number}: nobody took over"
    return took


# A8: Kubernetes, crash of the leader ---------------------------------------------------------------

TAKEOVERS = [(1, 17.3), (2, 16.5), (4, 15.9)]


@cache
def kubernetes(standbys: int) -> Topology:
    """Return a crash of the leader under the defaults of Kubernetes, without any delay."""
    settings = {"preset": "controller-runtime", "nodes": standbys + 1}
    return world_of("kubernetes", settings=settings, faults=CRASH)


def kubernetes_takeover(standbys: int, number: int) -> float:
    """Return how long it took in the run of that number."""
    return crash_after(partial(kubernetes, standbys), 60, 60, number)


@pytest.mark.slow
@pytest.mark.parametrize(("standbys", "expected"), TAKEOVERS)
def test_kubernetes_takes_over_within_the_bounds(standbys: int, expected: float) -> None:
    """client-go: in (13.0, 23.8] s, whatever the phase; the mean of few runs within a second."""
    took = [kubernetes_takeover(standbys, number) for number in range(1, 121)]

    assert min(took) > 13.0
    assert max(took) <= 23.8
    assert mean(took) == pytest.approx(expected, abs=0.7)  # three standard errors of 120 runs


@pytest.mark.soak
@pytest.mark.parametrize(("standbys", "expected"), TAKEOVERS)
def test_kubernetes_takes_over_as_long_as_derived(standbys: int, expected: float) -> None:
    """client-go: means of 17.3, 16.5 and 15.9 s for 1, 2 and 4 standbys, within 3 %."""
    took = [kubernetes_takeover(standbys, number) for number in range(1, 501)]

    assert min(took) > 13.0
    assert max(took) <= 23.8
    assert mean(took) == pytest.approx(expected, rel=0.03)


# A9: Kubernetes, clocks that differ in rate ---------------------------------------------------------


@cache
def fast_standbys(ratio: float) -> Topology:
    """Return a leader (n1) that is partitioned, and standbys whose clocks run `ratio` times as fast."""
    drift = f"{(ratio - 1) * 100:.4f}%"
    others = [f"n{number}" for number in range(2, 10)]
    return world_of(
        "kubernetes",
        settings={"preset": "controller-runtime", "nodes": 9},
        clocks={"drift": dict.fromkeys(others, drift)},
        faults=[
            {"at": "0s", "pause": others, "for": "1s"},
            {"at": "30s", "partition": [["n1"], ["servers"]]},
        ],
        duration="60s",
    )


def overlap(ratio: float, seed: int) -> float:
    """Return the longest overlap of leaders in the run with that seed."""
    cluster = build(fast_standbys(ratio), seed, "off")
    cluster.run()
    return longest_overlap_s(cluster)


@pytest.mark.slow
@pytest.mark.parametrize(("ratio", "dual"), [(1.23, False), (1.30, True)])
def test_kubernetes_tolerates_a_ratio_of_clock_rates_below_five_quarters(ratio: float, dual: bool) -> None:
    """client-go acts until 2 + 10 s after its last success, others wait 15 s: not 1.5, as it says."""
    assert any(overlap(ratio, seed) > 0 for seed in range(1, 61)) == dual


@pytest.mark.soak
def test_kubernetes_overlaps_if_and_only_if_the_ratio_is_above_five_quarters() -> None:
    """The longest overlap of 300 runs places the threshold of 1.25 within 0.02."""
    worst = {ratio: max(overlap(ratio, seed) for seed in range(1, 301)) for ratio in (1.23, 1.27, 1.5)}

    assert worst[1.23] == 0
    assert 0 < worst[1.27] <= 12 - 15 / 1.27
    assert worst[1.5] == pytest.approx(2.0, abs=0.3)


@cache
def release_after_cut() -> Topology:
    """Return a leader that is partitioned, and gives the Lease up when it fails to renew; perfect clocks."""
    return world_of(
        "kubernetes",
        settings={"preset": "controller-runtime", "nodes": 9, "release_on_cancel": True},
        faults=[{"at": "30s", "partition": [["leader"], ["servers"]]}],
        duration="60s",
    )


@pytest.mark.slow
def test_release_on_cancel_takes_the_margin_of_kubernetes_away() -> None:
    """Run cancels the context after the release, whose request hangs for 5 s: it acts for 17 s of 15."""
    overlaps = []
    for seed in range(1, 21):
        cluster = build(release_after_cut(), seed, "off")
        cluster.run()
        overlaps.append(longest_overlap_s(cluster))

    assert 0 < max(overlaps) <= 2


# A12: Jepsen's etcd locks ----------------------------------------------------------------------------

PAUSES = [{"every": "10s", "pause": "leader", "for": "5s"}]
LOCK_SERVICES = ("lock-server", "lease")


@cache
def jepsen(protocol: str, fenced: bool) -> Topology:
    """Return locks of 2 s, sections of 0 to 2 s, and pauses of 5 s."""
    settings: dict[str, Any] = {"ttl": "2s", "poll_interval": "200ms"}
    if protocol == "lease":
        settings |= {"renew_interval": "700ms", "request_timeout": "500ms"}
    return world_of(
        protocol,
        settings=settings,
        workload={"name": "distributed-lock", "hold": ["0s", "2s"], "resign": False, "fenced": fenced},
        network={"latency": {"uniform": ["1ms", "5ms"]}},
        faults=PAUSES,
        duration="60s",
    )


@pytest.mark.slow
@pytest.mark.parametrize("protocol", LOCK_SERVICES)
def test_a_lock_by_a_lease_is_no_mutex_and_needs_a_guard(protocol: str) -> None:
    """Jepsen, etcd 3.4.3: the mutex and the unguarded set fail, the guarded set does not."""
    unguarded = [outcome(jepsen(protocol, False), seed) for seed in range(1, 4)]
    guarded = [outcome(jepsen(protocol, True), seed) for seed in range(1, 4)]

    assert all("exclusive_leadership" in found.violated for found in unguarded)
    assert any("stale_write" in found.violated for found in unguarded)
    assert not any({"stale_write", "fencing"} & found.violated for found in guarded)


# PostgreSQL, measured ---------------------------------------------------------------------------------


@cache
def row_on_postgres() -> Topology:
    """Return the settings that were measured, on a machine of its own."""
    return world_of(
        "lease",
        settings={"nodes": 3, "ttl": "3s", "renew_interval": "1s", "poll_interval": "250ms"},
        network={"latency": "100us"},
        disk={"fsync": "1ms"},
        faults=CRASH,
        duration="60s",
    )


@pytest.mark.slow
def test_a_row_on_postgres_takes_over_as_fast_as_measured() -> None:
    """The row lease: two-sample Kolmogorov-Smirnov against the 40 trials, and the median within 5 %."""
    with MEASURED.open() as file:
        rows = [row for row in csv.DictReader(file) if row["system"] == "postgres-row-lease"]
    measured = [float(row["leader_ms"]) / 1000 for row in rows]
    took = [crash_after(row_on_postgres, 20, 10, number) for number in range(1, 161)]

    assert ks_2samp(took, measured).pvalue > 0.01
    assert median(took) == pytest.approx(median(measured), rel=0.05)


# "A new leader within 30 seconds" ---------------------------------------------------------------------

FAILOVER_CLAIMS: dict[str, tuple[dict[str, Any], float]] = {
    "30 s": ({}, 31),
    "30 s, renewed every second": ({"renew_fraction": 0.033}, 31),
    "29 s": ({"ttl": "29s"}, 30),
    "15 s": ({"ttl": "15s"}, 16),
}
"""Settings of the lock server, and the worst answer: the lease, and the time between two polls."""
ROUND_TRIP = 0.002


@cache
def claim_topology(name: str) -> Topology:
    """Return a crash of the holder, under those settings of the lock server."""
    settings, network = FAILOVER_CLAIMS[name][0], {"latency": "1ms"}
    return world_of("lock-server", settings=settings, network=network, faults=CRASH, duration="300s")


@pytest.mark.slow
@pytest.mark.parametrize("name", FAILOVER_CLAIMS)
def test_a_new_leader_within_thirty_seconds(name: str) -> None:
    """A lease of 30 s does not meet that claim: one that was renewed just now is waited for in full."""
    took = [crash_after(partial(claim_topology, name), 40, 60, number) for number in range(1, 101)]
    worst = FAILOVER_CLAIMS[name][1]

    assert max(took) <= worst + ROUND_TRIP
    assert (max(took) > 30 + ROUND_TRIP) == (worst > 30)
