"""`slow-disk` applies from the syncs at which real servers did worse in the calibration."""

import pytest

import leadersim

CONSUL = {"name": "consul-cluster", "raft_multiplier": 1}
WRITES = {"name": "database-primary", "rate": "2/s"}
LOOSE = {"downtime": "< 1min"}
CRASH = {"at": "3s", "crash": "leader"}


def slow(sync, of="all", **keys):
    return {"at": "2s", "disk": {"of": of, "fsync": sync}, **keys}


def is_doubted(protocol, *faults, **keys):
    scenario = {"duration": "12s", "protocol": protocol, "workload": WRITES, "faults": list(faults), **keys}
    result = leadersim.run(scenario, seed=1)
    accepted = leadersim.run(scenario | {"accept": "slow-disk"}, seed=1)
    assert accepted.status == "pass"
    return result.status == "inconclusive"


@pytest.mark.parametrize(
    ("protocol", "harmless", "harmful", "keys"),
    [
        ("etcd-cluster", "125ms", "126ms", {}),
        ("etcd-cluster", "50ms", "51ms", {"client_timeout": "400ms"}),
        ("etcd-cluster", "125ms", "126ms", {"client_timeout": "10s"}),
        (CONSUL, "50ms", "51ms", {}),
        ("nomad-cluster", "50ms", "51ms", {}),
    ],
)
def test_syncs_are_doubted_if_a_real_write_could_be_late(protocol, harmless, harmful, keys):
    assert not is_doubted(protocol, slow(harmless), expect=LOOSE, **keys)
    assert is_doubted(protocol, slow(harmful), expect=LOOSE, **keys)
    assert not is_doubted(protocol, disk={"fsync": harmless}, expect=LOOSE, **keys)
    assert is_doubted(protocol, disk={"fsync": harmful}, expect=LOOSE, **keys)
    assert is_doubted(protocol, disk={"fsync": {"n1": harmless, "n2": harmful}}, expect=LOOSE, **keys)


@pytest.mark.parametrize("protocol", ["etcd-cluster", CONSUL], ids=["etcd", "consul"])
def test_shorter_syncs_still_delay_an_election_and_each_write(protocol):
    assert is_doubted(protocol, slow("40ms"), CRASH, expect=LOOSE)
    assert is_doubted(protocol, slow("40ms"), expect={"latency.p50": "< 1s"})


def test_a_recovery_is_doubted_if_real_servers_could_not_store_a_vote_in_time():
    """Twelve syncs of 83 ms just fit into the election timeout of 1 s."""
    assert not is_doubted(CONSUL, slow("83ms"), CRASH)
    assert is_doubted(CONSUL, slow("84ms"), CRASH)
    assert is_doubted(CONSUL, CRASH, disk={"fsync": "84ms"})
    assert not is_doubted(CONSUL, slow("84ms", of="leader"), CRASH)
    assert not is_doubted(CONSUL, slow("84ms", **{"for": "8s"}), CRASH)
    assert not is_doubted("etcd-cluster", slow("84ms"), CRASH)
