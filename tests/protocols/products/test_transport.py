"""The cluster products use TCP in every scenario, so a later fault cannot change what happens before it."""

from dataclasses import replace
from typing import Any

import pytest

import leadersim
from leadersim import protocol
from protocols.api import SECOND, Process
from sim.trace.records import Message
from tests.support.runs import make_scenario, run

PRODUCTS = ["etcd-cluster", "hashicorp-raft", "consul-cluster", "nomad-cluster", "vault-cluster"]


@pytest.mark.parametrize("product", PRODUCTS)
def test_servers_connect_to_each_other_without_any_fault(product: str) -> None:
    result = leadersim.run(make_scenario({"name": product, "timeout": "1s"}, "4s"), trace="full")

    assert any(type(record) is Message and record.type == "Opened" for record in result.details)


def test_a_later_isolation_does_not_change_an_earlier_outage() -> None:
    """The leader backs off while its followers are down, which only the calls over TCP do."""
    outage = {"at": "5s", "power_off": "followers", "for": "20s"}
    later = {"at": "55s", "isolate": "a follower", "for": "100ms"}

    def list_earlier_records(*faults: dict[str, Any]) -> list[object]:
        records = run("consul-cluster", "60s", *faults).records[1:]  # the first describes the scenario
        return [record for record in records if record.at_ns < 55 * SECOND]

    assert list_earlier_records(outage) == list_earlier_records(outage, later)


def test_a_replaced_create_is_used_in_a_scenario_without_packet_loss() -> None:
    etcd = protocol.get("etcd-cluster")
    (role,) = etcd.roles
    created = set()

    def create(host: protocol.Host, *arguments: Any) -> Process:
        created.add(host.id)
        return role.create(host, *arguments)

    mine = replace(etcd, name="mine", roles=(replace(role, create=create),))
    leadersim.run(leadersim.Scenario(duration="1s", protocol=mine))

    assert created == {"n1", "n2", "n3"}
