"""The figures that the table of symptoms quotes are those of the simulator.

The rules that it quotes in words, such as "twice failover-timeout", are tested in tests/protocols.
"""

import re
from typing import Any

import numpy as np
import pytest

import leadersim
from leadersim._addons.check.battery import Trials
from leadersim._addons.check.symptoms import symptoms
from leadersim._addons.check.systems.kubernetes import SILENT_CONNECTION, Kubernetes
from protocols import registry
from protocols.api import SECOND
from protocols.products.sentinel.parameters import TILT_PERIOD
from protocols.products.sentinel.sentinel import TILT_TRIGGER
from sim.run import build
from sim.trace.records import LostLeadership
from tests.support.lease import phase, takeover_s, world_of

SYMPTOMS = {symptom.name: symptom for symptom in symptoms()}
TIMER_ROWS = [" ".join(row) for row in SYMPTOMS["lease-lost"].table[1:]]
NETWORK = {"latency": "1ms"}
SEEDS = 20


def seconds(text: str) -> list[float]:
    """Return the durations that a text quotes."""
    return [float(number) for number in re.findall(r"([\d.]+) s\b", text)]


def timers(lease: float, deadline: float, retry: float) -> dict[str, Any]:
    """Return the settings of a Kubernetes election."""
    return {"lease_duration": f"{lease}s", "renew_deadline": f"{deadline}s", "retry_period": f"{retry}s"}


def losses_s(protocol: str, fault: dict[str, Any], duration: str = "60s", **blocks: Any) -> list[float]:
    """Return when the first leader stopped leading, for each seed with which it did."""
    world = world_of(protocol, faults=[fault], duration=duration, network=NETWORK, **blocks)
    times = []
    for seed in range(SEEDS):
        cluster = build(world, seed, "off")
        cluster.run()
        times += [record.at_ns / SECOND for record in cluster.trace.events if type(record) is LostLeadership][
            :1
        ]
    return times


@pytest.mark.slow
@pytest.mark.parametrize("row", TIMER_ROWS)
def test_the_stall_that_a_lease_survives(row: str) -> None:
    lease, deadline, retry, stall, _ = seconds(row)
    settings, pause = timers(lease, deadline, retry), {"at": "10s..12s", "pause": "servers"}

    assert not losses_s("kubernetes", pause | {"for": f"{stall - 0.1}s"}, settings=settings)
    assert losses_s("kubernetes", pause | {"for": f"{stall + 0.5}s"}, settings=settings)


@pytest.mark.soak
@pytest.mark.parametrize("row", TIMER_ROWS)
def test_the_failover_to_one_standby(row: str) -> None:
    lease, deadline, retry, _, p99 = seconds(row)
    settings = timers(lease, deadline, retry) | {"nodes": 2}
    world = world_of(
        "kubernetes", settings=settings, network=NETWORK, faults=[{"at": "1s", "crash": "leader"}]
    )
    times = [takeover_s(world, seed, int((20 + 10 * phase(seed)) * SECOND)) for seed in range(1000)]

    assert round(np.quantile(np.array(times), 0.99)) == p99


@pytest.mark.slow
def test_the_refused_connections_that_a_lease_survives() -> None:
    deadline, retry, outage = seconds(SYMPTOMS["lease-unreachable"].remedy)
    settings, crash = timers(15, deadline, retry), {"at": "10s..12s", "crash": "servers"}

    assert not losses_s("kubernetes", crash | {"for": f"{outage - 0.1}s"}, settings=settings)
    assert losses_s("kubernetes", crash | {"for": f"{outage + 0.5}s"}, settings=settings)


def test_the_failover_of_check_after_a_silent_connection_is_that_of_real_kubernetes() -> None:
    """Five trials of Kubernetes 1.34.3 with these timers took 68.7 to 72.8 s."""
    silence, lease, quoted = seconds(SYMPTOMS["lease-timeout"].causes[-1])
    settings = {
        "lease_duration": int(lease) * SECOND,
        "renew_deadline": 20 * SECOND,
        "retry_period": 2 * SECOND,
    }
    system = Kubernetes(tuple(settings.items()), "kube-controller-manager", members=2)
    runs = Trials(system, SILENT_CONNECTION, range(SEEDS)).run()
    times = [run.failover.value for run in runs if run.failover]
    # As in the real trials, these standbys had missed the last renewal, and so waited for another lease.
    slow = [time for time in times if time > silence + lease / 2]

    assert np.median(slow) == pytest.approx(quoted, abs=4.4)  # a standby polls up to 4.4 s apart
    assert 68.7 <= quoted <= 72.8


@pytest.mark.slow
def test_the_disk_stall_that_deposes_the_leader_of_etcd() -> None:
    [timeout] = seconds(SYMPTOMS["etcd-slow-fsync"].remedy)
    stall = {"at": "5s..6s", "disk": {"of": "leader", "stall": True}}
    writes = {"name": "database-primary", "rate": "10/s"}

    assert not losses_s("etcd-cluster", stall | {"for": f"{0.75 * timeout}s"}, "9s", workload=writes)
    assert losses_s("etcd-cluster", stall | {"for": f"{1.25 * timeout}s"}, "9s", workload=writes)


@pytest.mark.slow
@pytest.mark.parametrize("multiplier", [1, 2])
def test_the_lease_of_the_leader_of_consul(multiplier: int) -> None:
    """The lease runs from the last reply, which may precede the partition by a heartbeat."""
    [lease] = seconds(SYMPTOMS["raft-quorum-lost"].meaning)
    fault = {"at": "10s", "isolate": "leader"}
    times = losses_s("consul-cluster", fault, "12s", settings={"raft_multiplier": multiplier})

    assert max(times) - 10 == pytest.approx(lease * multiplier, abs=0.05)


@pytest.mark.parametrize(("preset", "is_deposed"), [("etcd-3.4", True), ("etcd-3.5", False)])
def test_a_returning_follower_deposes_the_leader_of_etcd_only_without_pre_vote(
    preset: str, is_deposed: bool
) -> None:
    """The symptom etcd-higher-term says so, and the warning no-pre-vote rests on it."""
    scenario = {
        "duration": "12s",
        "protocol": {"name": "etcd-cluster", "preset": preset},
        "faults": [{"at": "1s", "isolate": "a follower", "for": "5s"}],
    }

    assert bool(leadersim.run(scenario).metrics["leadership_lost"]) == is_deposed


def test_defaults_and_constants() -> None:
    deadline_ns = registry.get("kubernetes").parameters().renew_deadline
    lag = registry.get("patroni").parameters().maximum_lag_on_failover

    assert seconds(SYMPTOMS["lease-lost"].meaning) == [deadline_ns / SECOND]
    assert seconds(SYMPTOMS["sentinel-tilt"].meaning) == [TILT_TRIGGER / SECOND, TILT_PERIOD / SECOND]
    assert f"({lag / 2**20:g} MiB by default)" in SYMPTOMS["patroni-lag"].meaning
