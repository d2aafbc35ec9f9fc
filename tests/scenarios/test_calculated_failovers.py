"""Failovers take as long in the simulator as in a calculation that shares nothing with it.

The calculations know the timers and the network, and draw what is random. What they leave out, such as lost
races and slow disks, takes less than the tolerance.
"""

import re
from collections.abc import Sequence
from typing import Any

import numpy as np
import pytest
import yaml

import leadersim
from tests.support.paths import DOCUMENTS

PAGES = {page.stem: page for page in DOCUMENTS}
RUNS = 40
DRAWS = 50_000
Times = np.ndarray[Any, np.dtype[np.float64]]


def page(name: str, file: str) -> dict[str, Any]:
    """Return the scenario that a page shows under this file name."""
    text = PAGES[name].read_text("utf-8")
    found = re.search(rf"`{file}`:\n\n```yaml\n(.*?)```", text, re.DOTALL)
    assert found, f"docs/{name}.md shows no {file}"
    return dict(yaml.safe_load(found[1]))


def failovers(scenario: dict[str, Any], **changes: Any) -> list[Any]:
    """Return the first leader change of each run."""
    runs = (leadersim.run(scenario, seed=seed, **changes) for seed in range(RUNS))
    return [run.leader_changes.iloc[0] for run in runs]


def same(measured: Sequence[float], calculated: Times, besides: float = 0.0) -> bool:
    """Return whether the means agree within three standard errors, and `besides`."""
    error = 3 * float(np.std(calculated)) / len(measured) ** 0.5
    return bool(abs(np.mean(measured) - np.mean(calculated)) < error + besides)


def etcd(tick: float, heard: Sequence[float], trip: float) -> Times:
    """Return when the next of three members leads, after the leader died at 0.

    heard: how long a heartbeat takes to each of the other two. trip: how long a message takes between them.
    A member counts 10 to 19 ticks since the last heartbeat. Only one that counted 10 itself votes for it.
    Members that campaign within one trip take each other's vote, and count again.
    """
    rng = np.random.default_rng(1)
    last = np.array(heard)[:, None] - rng.uniform(0, tick, DRAWS)

    def counted(since: Times) -> tuple[Times, Times]:
        first = since + rng.uniform(0, tick, since.shape)
        return first + 9 * tick, first + (rng.integers(10, 20, since.shape) - 1) * tick

    willing, campaigns = counted(last)
    order = np.argsort(campaigns, axis=0)
    first, second = np.take_along_axis(campaigns, order, axis=0)
    granted = first + trip >= np.take_along_axis(willing, order, axis=0)[1]
    again = counted(np.stack([first, second]))[1].min(axis=0)
    leads = np.where(~granted, second, np.where(second - first < trip, again, first))
    return np.asarray(leads + 4 * trip)  # pre-vote and vote, there and back


@pytest.mark.slow
def test_etcd_on_one_site() -> None:
    """etcd 3.5 with three members loses its leader: how long?"""
    found = failovers(page("etcd", "etcd.yaml"))
    assert same([each["election_time"] for each in found], etcd(0.1, [0.0005, 0.0005], 0.0005), besides=0.02)


THREE_REGIONS = """
schema: 3
duration: 20s
protocol: {name: etcd-cluster, nodes: 3, heartbeat_interval: 200ms, election_timeout: 2200ms}
network:
  regions:
    place: {n1: virginia, n2: ireland, n3: tokyo}
    matrix:    # round-trip times between AWS regions, measured by cloudping.co
      virginia: {virginia: 5ms, ireland: 68ms, tokyo: 147ms}
      ireland: {virginia: 68ms, ireland: 2ms, tokyo: 202ms}
      tokyo: {virginia: 146ms, ireland: 202ms, tokyo: 4ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 12s..13s, power_off: leader}
"""


@pytest.mark.slow
def test_etcd_over_three_regions() -> None:
    """etcd with one member in each of three regions elects as calculated, whichever member led."""
    scenario = yaml.safe_load(THREE_REGIONS)
    regions = scenario["network"]["regions"]

    def trip(a: str, b: str) -> float:
        there, back = (regions["place"][node] for node in (a, b))
        both = regions["matrix"][there][back], regions["matrix"][back][there]
        return sum(float(each.removesuffix("ms")) for each in both) / 4000

    others = {"n1": ("n2", "n3"), "n2": ("n1", "n3"), "n3": ("n1", "n2")}
    calculated = {old: etcd(0.2, [trip(old, a), trip(old, b)], trip(a, b)) for old, (a, b) in others.items()}
    found = failovers(scenario)
    expected = np.concatenate([calculated[each["old_leader"]] for each in found])
    assert same([each["election_time"] for each in found], expected, besides=0.05)


def kubernetes(lease: float) -> Times:
    """Return how long nobody holds a Lease whose holder falls silent at 0.

    The holder renews every 2 s. A standby looks every 2 to 4.4 s. It waits a lease from when it saw the last
    renewal, and takes over when it looks again.
    """
    rng = np.random.default_rng(1)
    looks = np.cumsum(rng.uniform(2, 4.4, (40, DRAWS)), axis=0) - rng.uniform(20, 30, DRAWS)
    renewed = -rng.uniform(0, 2, DRAWS)
    seen = np.where(looks >= renewed, looks, np.inf).min(axis=0)
    return np.asarray(np.where(looks > seen + lease, looks, np.inf).min(axis=0))


@pytest.mark.slow
def test_kubernetes_frozen_for_20_s() -> None:
    """The lease runs out, another one takes over, and the old leader goes on when it wakes up.

    It then tries to renew for 10 s, its renew deadline, and writes meanwhile.
    """
    scenario = page("kubernetes", "freeze.yaml")
    runs = [leadersim.run(scenario, seed=seed) for seed in range(RUNS)]
    calculated = kubernetes(15)
    early = float(np.mean(calculated < 20))  # replaced before it woke up

    assert same([run.outages.iloc[0]["length"] for run in runs], np.minimum(calculated, 20), besides=0.2)
    split_brain_times = [
        float(run.metrics["split_brain_time"] or 0) for run in runs if run.metrics["stale_writes"]
    ]
    assert len(split_brain_times) == pytest.approx(early * RUNS, abs=3 * (RUNS * early * (1 - early)) ** 0.5)
    assert np.median(split_brain_times) == pytest.approx(10, abs=0.5)


@pytest.mark.slow
def test_best_of_three_leases() -> None:
    """A lease that outlives the freeze is safe, and costs the freeze; a longer one gains nothing."""
    scenario = page("kubernetes", "freeze.yaml")
    assert kubernetes(30).min() > 20
    for lease in ("30s", "45s"):
        overrides = {"protocol.lease_duration": lease}
        runs = [leadersim.run(scenario, seed=seed, overrides=overrides).metrics for seed in range(5)]

        assert {(each["leader_changes"], each["split_brain_time"]) for each in runs} == {(0, 0)}, lease
        assert np.median([each["downtime"] or 0 for each in runs]) == pytest.approx(20, abs=0.3), lease


@pytest.mark.parametrize("protocol", ["raft", "zookeeper", "kubernetes"])
@pytest.mark.slow
def test_the_failover_of_each_protocol_takes_the_calculated_time(protocol: str) -> None:
    """Raft is back first, then a recipe on ZooKeeper, then Kubernetes."""
    rng = np.random.default_rng(1)
    heard = rng.uniform(0, 0.05, DRAWS)
    pinged, rounded = rng.uniform(0, 10 / 3 - 1, DRAWS), rng.uniform(0, 2, DRAWS)
    calculated = {
        # The first of four timeouts from 150 to 300 ms, since the last heartbeat.
        "raft": rng.uniform(0.15, 0.30, (4, DRAWS)).min(axis=0) - heard,
        # A session of 10 s since the last ping, rounded up to ticks of 2 s. Clients ping after a third of the
        # session less 1 s (ClientCnxn.java, SendThread.run).
        "zookeeper": 10 - pinged + rounded,
        "kubernetes": kubernetes(15),
    }
    # The crash meets every phase of the timers, and a run goes on until its failover is complete.
    at, duration = ("2s..3s", "4s") if protocol == "raft" else ("20s..30s", "31s")
    scenario = {
        "warm_up": "0s", "name": "crash", "duration": duration, "network": {"latency": "1ms"},
        "protocol": {"name": protocol, "nodes": 5 if protocol == "raft" else 2},
        "faults": [{"at": at, "crash": "leader"}],
    }  # fmt: skip
    found = failovers(scenario)
    assert same([each["failover_time"] for each in found], calculated[protocol], besides=0.02)


def test_a_session_of_the_lesson_expires_within_a_tick_of_its_timeout() -> None:
    """That is 4 s after the last ping, rounded up to a tick of 2 s, wherever the crash falls."""
    overrides = {"faults.0.at": "5s..6.4s", "expect.election_time": "[2.6s, 6.1s]"}
    assert leadersim.sweep("02-zookeeper", seeds=30, overrides=overrides)
