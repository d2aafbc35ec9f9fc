"""An everyday fault under loose limits gets a verdict, or a fix other than `accept:`, in every model."""

import pytest

import leadersim
from leadersim.errors import ScenarioError
from protocols import registry

pytestmark = pytest.mark.soak

SYSTEMS = [
    {"name": name, **preset}
    for name in registry.BUILT_IN
    for preset in ({}, *({"preset": each.name} for each in registry.get(name).presets))
]
UNBOUNDED = {
    # Nothing in the source limits how often an agent after Consul 1.7 retries, and split brain has no room.
    ("consul-lock", "later-agents"),
    # The servers behind the lock do not advance their timers, and an election can cost the lease.
    ("etcd", "early-campaign"),
    # Nothing limits how many confirmed writes a busy master has yet to send. Its warning advises WAIT.
    ("redis-sentinel", "replication-lag"),
    # The simulated PostgreSQL has no disk, so a slow one tests nothing.
    ("patroni", "postgres-disk"),
}


def list_faults(start, length):
    has_service = start.servers != start.contenders
    is_one_of_many = start.protocol == "redis-sentinel" or len(start.servers) == 1
    server = "a server" if is_one_of_many else "service leader"
    disk = server if has_service and not start.replication else "leader"
    for kind in ("crash", "power_off", "pause"):
        yield {kind: "leader", "for": length}, "failover_time"
    yield {"partition": ["leader", "others"], "for": length}, "failover_time"
    yield {"stop": "leader", "for": length}, "handover_time"
    yield {"power_off": "a follower", "for": length}, "downtime"
    yield {"disk": {"of": disk, "fsync": "50ms"}, "for": "20s"}, "downtime"
    if has_service:
        yield {"power_off": server, "for": "20s"}, "downtime"


@pytest.mark.parametrize("has_workload", [False, True], ids=["idle", "writes"])
@pytest.mark.parametrize("protocol", SYSTEMS, ids=lambda protocol: "/".join(protocol.values()))
def test_no_everyday_fault_can_only_be_accepted(protocol, has_workload):
    base = {"duration": "1s", "protocol": protocol}
    if has_workload:
        base["workload"] = {"name": "database-primary", "rate": "1/s"}
    start = leadersim.run(base, seed=1).metrics.facts.start
    timeout_s = start.timeout_ns / 1e9
    length_s = int(max(20, 2 * timeout_s, 3 * timeout_s if timeout_s <= 20 else 0))
    limit = f"< {max(60, 2 * length_s)}s"
    expect = {"longest_outage": limit, "downtime": limit, "leader_changes": "<= 20"}
    if has_workload:
        expect["lost_writes"] = "<= 1000"

    needed = set()
    for fault, timed in list_faults(start, f"{length_s}s"):
        scenario = base | {
            "duration": f"{15 + length_s + length_s // 2}s",
            "faults": [{"at": "5s..15s", **fault}],
            "expect": expect | {timed: limit},
        }
        try:
            checks = leadersim.run(scenario, seed=1)._summary.checks
        except ScenarioError:  # such as a fault of a disk that the protocol does not have
            assert "disk" in fault
            continue
        needed |= {(next(iter(fault)), name) for check in checks for name in check.fix.get("accept", ())}

    assert {(fault, name) for fault, name in needed if (protocol["name"], name) not in UNBOUNDED} == set()
