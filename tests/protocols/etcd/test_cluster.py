"""`etcd-cluster` is Raft with etcd's settings, and the bare name of a product is refused as ambiguous."""

from __future__ import annotations

import pickle
from dataclasses import asdict

import pytest

from leadersim import run
from leadersim.loading import from_dict
from sim.scenario import ScenarioError

CRASH = {"duration": "8s", "faults": [{"at": "4s", "crash": "leader"}]}


@pytest.mark.parametrize(("settings", "preset"), [({}, "etcd-3.5"), ({"preset": "etcd-3.4"}, "etcd-3.4")])
def test_it_behaves_as_raft_with_the_etcd_preset(settings: dict[str, str], preset: str) -> None:
    """The scenario is pickled first, as it is for a worker process."""
    cluster = from_dict({**CRASH, "protocol": {"name": "etcd-cluster", **settings}})
    raft = from_dict({**CRASH, "protocol": {"name": "raft", "preset": preset}})

    assert asdict(cluster.protocol.parameters) == asdict(raft.protocol.parameters)
    assert dict(run(pickle.loads(pickle.dumps(cluster))).metrics) == dict(run(raft).metrics)


@pytest.mark.parametrize(("product", "servers"), [("etcd", "cluster"), ("zookeeper", "ensemble")])
def test_a_bare_product_name_offers_the_servers_and_the_client_recipe(product: str, servers: str) -> None:
    """In a schema 1 file it meant the recipe; `--protocol` is not part of the file."""
    both = f"'{product}-{servers}' .* or '{product}-election'"
    with pytest.raises(ScenarioError, match=both):
        from_dict({**CRASH, "protocol": product})
    with pytest.raises(ScenarioError, match=both):
        from_dict({**CRASH, "schema": 1, "protocol": "raft"}, protocol=product)

    for written in (product, {"name": product}):
        assert from_dict({**CRASH, "schema": 1, "protocol": written}).protocol.name == f"{product}-election"
