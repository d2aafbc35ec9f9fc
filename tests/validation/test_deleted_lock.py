"""After a deleted key or znode, the clients do what those of real etcd and ZooKeeper did."""

import csv

import pytest

import leadersim
from protocols.api import SECOND
from sim.trace.records import BecameLeader, LostLeadership
from tests.support.paths import ROOT

with (ROOT / "validation/calibration/deleted_lock.csv").open(encoding="utf-8", newline="") as file:
    TRIALS = list(csv.DictReader(file))
ETCD = {"name": "etcd", "preset": "etcd-3.4", "ttl": "6s"}
ZOOKEEPER = {"name": "zookeeper", "session_timeout": "6s"}
CLIENTS = {
    "etcdctl-elect": ETCD | {"recipe": "election"},
    "etcdctl-lock": ETCD | {"recipe": "mutex", "retry_interval": "1min"},  # it exits if its key is gone
    "kazoo": ZOOKEEPER | {"recipe": "kazoo"},
    "curator": ZOOKEEPER | {"recipe": "curator"},
}
FAULTS = {
    "leader": [{"at": "10s", "delete_lock": "n1"}],
    "all": [{"at": "10s", "delete_lock": "all"}],
    "waiter": [
        {"at": "10s", "delete_lock": "n2"},
        {"at": "10010ms", "crash": "n1"},
        {"at": "10011ms", "delete_lock": "n1"},
    ],
}


@pytest.mark.parametrize("deleted", FAULTS)
@pytest.mark.parametrize("client", CLIENTS)
def test_the_same_clients_lead_as_in_each_real_trial(client: str, deleted: str) -> None:
    """The real times are mostly those of a busy machine, so only their order of magnitude is compared."""
    trials = [trial for trial in TRIALS if (trial["client"], trial["deleted"]) == (client, deleted)]
    scenario = {
        "warm_up": "0s",
        "duration": "25s",
        "protocol": CLIENTS[client] | {"servers": 1},
        "nodes": {"start": {"n1": "3s", "n2": "4s", "n3": "5s"}},
        "faults": FAULTS[deleted],
    }
    records = leadersim.run(scenario).records
    holder, *successors = (record for record in records if type(record) is BecameLeader)
    stopped = [record.node for record in records if type(record) is LostLeadership]

    assert trials
    assert holder.node == "n1"
    for trial in trials:
        assert stopped == (["n1"] if trial["holder_stopped_s"] else [])
        assert 1 + len(successors) - len(stopped) == int(trial["leaders"])
        assert float(trial["successor_started_s"] or 0) < 0.5
    assert all(10 < led.at_ns / SECOND < 10.5 for led in successors)
