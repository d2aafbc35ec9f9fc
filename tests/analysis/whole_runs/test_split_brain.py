"""When a simulated run has split brain, and how that is shown."""

from dataclasses import replace
from typing import Any

import pytest

import leadersim
from leadersim.examples import lease
from protocols.api import SECOND
from sim.trace.records import BecameLeader
from tests.support.answers import codes
from tests.support.result_cases import MEASURES
from tests.support.scenarios import scenario_file
from tests.support.short_scenarios import run_with_short_timeout
from tests.support.verdicts import list_reasons

LONG_PAUSE = "faults: [{at: 1s, pause: leader, for: 8s}]"
SHORT_LEASE = "leadersim.examples.lease:SPEC"


def test_run_does_not_stop_before_its_split_brain_is_seen() -> None:
    assert leadersim.run(MEASURES / "stop-when-hides-split-brain.yaml").metrics["split_brain_incidents"] == 1


@pytest.mark.parametrize("protocol", ["raft", "zookeeper", "etcd", "lease", "lock-server", SHORT_LEASE])
def test_split_brain_on_waking_is_had_by_the_protocols_that_then_begin_a_write(protocol: str) -> None:
    results = [
        run_with_short_timeout(protocol, LONG_PAUSE + ", workload: {name: external-store, rate: 5/s}", n)
        for n in range(6)
    ]
    begins_write = any(result.metrics["stale_writes"] for result in results)

    assert begins_write == (protocol in ("raft", "zookeeper", "etcd"))
    assert {result.metrics["split_brain_incidents"] for result in results} == {int(begins_write)}


@pytest.mark.parametrize("service_time", ["0s", "1us"])
def test_an_instant_is_shown_as_on_waking(service_time: str) -> None:
    result = run_with_short_timeout("etcd", f"{LONG_PAUSE}, nodes: {{service_time: {service_time}}}")

    assert list_reasons(result.verdict) == ("split-brain",)
    assert "(on resuming from a pause), unfenced" in str(result)


def test_a_lease_ends_on_time_although_its_timer_waits_for_a_slow_processor() -> None:
    metrics = run_with_short_timeout(
        "lease", "faults: [{at: 1s, slow: leader, factor: 300000x, for: 10s}]"
    ).metrics

    assert metrics["stale_leader_time"]
    assert metrics["split_brain_incidents"] == 0


class Revived(lease.Contender):
    """It never steps down, and counts its lease anew from any denial."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.handlers[lease.Denied] = self.on_denied

    def on_denied(self, server: str, denied: lease.Denied) -> None:
        if self.token is not None:
            self.expires_at = self.host.now() + self.parameters.ttl

    def on_expiry(self) -> None:
        pass


REVIVED = replace(lease.SPEC, roles=(replace(lease.SPEC.roles[0], create=Revived), lease.SPEC.roles[1]))


def test_split_brain_begins_when_a_reply_revives_an_expired_lease() -> None:
    (incident,) = run_with_short_timeout(
        f"{__name__}:REVIVED", LONG_PAUSE + ", network: {latency: 5ms}"
    ).metrics.facts.split_brain

    assert incident.from_ns / SECOND == pytest.approx(9 + 2 * 0.005)


def test_overlapping_leaders_are_reported_without_writes() -> None:
    """Two put their names into etcd at the same time, and lead to the end of the run."""
    found = leadersim.run(scenario_file("etcd-naive-blind-put-start"), seed=1)
    _, second, *_ = sorted(record.at_ns for record in found.records if type(record) is BecameLeader)

    assert found.metrics["split_brain_time"] == pytest.approx((found.records[-1].at_ns - second) / 1e9)
    assert "split-brain" in codes(found._summary)
