"""The workload is not the bottleneck, and a run in which it is says so."""

import pytest

import leadersim
from analysis.compare.comparison import Comparison
from leadersim.errors import ScenarioError
from sim.workloads.registry import BUILT_IN
from tests.support.verdicts import list_reasons

pytestmark = pytest.mark.slow
LEASE = {"name": "lock-server", "ttl": "3s"}
DATABASE = {"name": "database-primary"}


def run_workload(protocol: object = LEASE, workload: object = DATABASE, **keys: object) -> leadersim.Result:
    """Run a scenario of five seconds."""
    scenario = {"warm_up": "0s", "duration": "5s", "protocol": protocol, "workload": workload}
    return leadersim.run(scenario | keys, seed=1)


@pytest.mark.parametrize("latency", ["25ms", "100ms"])
@pytest.mark.parametrize("workload", BUILT_IN)
@pytest.mark.parametrize("protocol", ["lock-server", "redis-sentinel", "etcd-cluster"])
def test_latency_alone_causes_no_downtime(protocol: str, workload: str, latency: str) -> None:
    """The longest command takes four round trips: the client's, a handshake, the read and the write."""
    size = {"replicas": 4} if protocol == "redis-sentinel" else {"nodes": 5}
    result = run_workload({"name": protocol, **size}, workload, network={"latency": latency})

    assert result.metrics["availability"] == 1
    assert result.verdict.status == "pass"


def test_clients_allow_for_the_latency_or_the_run_says_that_they_cannot() -> None:
    """At 150 ms a write to the log takes up to 0.9 s, and one to a store 1.2 s. Clients wait for 1 s."""
    keys = {"network": {"latency": "150ms"}, "warm_up": "auto"}
    workload = DATABASE | {"rate": "5/s"}

    assert run_workload({"name": "raft", "timeout": "4s"}, workload, **keys).metrics["availability"] == 1
    assert "impatient-clients" in [finding.code for finding in run_workload(LEASE, workload, **keys).findings]
    assert (
        run_workload(LEASE, workload | {"deadline": "2s"}, client_timeout="2s", **keys).metrics[
            "availability"
        ]
        == 1
    )


def test_a_new_leader_whose_handshakes_take_too_long_gets_advice_that_helps() -> None:
    """At 300 ms a write takes 0.6 s, but 1.2 s on a new connection."""
    crash = {"at": "1s", "crash": "leader"}
    keys = {"network": {"latency": "300ms"}, "warm_up": "auto", "duration": "20s", "faults": [crash]}
    impatient = run_workload({"name": "lease", "timeout": "4s"}, "external-store", **keys)
    (advice,) = (each for each in impatient.findings if each.code == "impatient-clients")
    assert impatient.scenario is not None

    patient = leadersim.run(impatient.scenario, seed=1, overrides=advice.fields["set"])

    assert patient.metrics["downtime"] == pytest.approx(patient.metrics["election_time"])
    (outage,), (change,) = impatient.metrics.facts.outages, impatient.metrics.facts.leader_changes
    assert outage.duration_ns / 1e9 >= change.election.value + 1.2


def test_clients_stay_with_a_leader_that_becomes_slower_than_their_attempt_timeout() -> None:
    slower = {"at": "2s", "degrade": {"from": "leader", "to": "r1", "latency": "200ms"}, "for": "2s"}

    assert (
        run_workload(LEASE | {"nodes": 7}, faults=[slower], network={"latency": "30ms"}).metrics["downtime"]
        == 0
    )


def test_a_leaders_commands_on_one_key_neither_wait_for_nor_overwrite_each_other() -> None:
    result = run_workload(workload=DATABASE | {"keys": 1, "work": "200ms"})

    assert result.metrics["availability"] == 1
    assert result.metrics["anomalies.updates_overwritten"] == 0


def test_an_outage_of_the_store_leaves_no_backlog() -> None:
    """After the store's return, a command takes at most four round trips of 30 ms."""
    cut = {"at": "1s", "isolate": "r1", "for": "4s"}
    result = run_workload(duration="8s", faults=[cut], network={"latency": "15ms"})

    assert result.metrics["downtime"] == pytest.approx(4, abs=0.25)


def test_latency_that_exceeds_the_deadline_is_a_result() -> None:
    """Three round trips take 1.2 s."""
    result = run_workload(LEASE | {"ttl": "2s"}, DATABASE | {"rate": "10/s"}, network={"latency": "200ms"})

    assert result.metrics["availability"] == pytest.approx(0, abs=0.15)
    assert "workload-overloaded" not in list_reasons(result.verdict)


@pytest.mark.parametrize("protocol", ["bully", "raft"])
def test_a_workload_that_overloads_a_node_makes_the_run_inconclusive(protocol: object) -> None:
    """Each of 100 commands a second costs the leader at least three messages of 5 ms."""
    result = run_workload(protocol, nodes={"service_time": "5ms"})

    assert result.verdict.status == "inconclusive"
    assert list_reasons(result.verdict) == ("workload-overloaded",)


@pytest.mark.parametrize("fault", [{"slow": "leader", "factor": "20x"}, {"pause": "leader"}], ids=str)
def test_a_backlog_that_a_fault_builds_up_is_a_result(fault: dict[str, str]) -> None:
    faults = [{"at": "1s", "for": "3s", **fault}]
    result = run_workload(LEASE | {"ttl": "15s"}, nodes={"service_time": "1ms"}, faults=faults)

    assert result.metrics["downtime"]
    assert result.verdict.status == "pass"


def test_under_latency_downtime_meets_a_limit_only_with_a_workload() -> None:
    slower = {"at": "1s", "degrade": {"from": "leader", "to": "all", "latency": "2s"}, "for": "2s"}
    scenario = {"warm_up": "0s", "duration": "8s", "protocol": "raft", "faults": [slower]}
    scenario["expect"] = {"downtime": "< 8s"}
    writes = {"workload": {"name": "external-store", "fenced": True}}
    without, with_writes = (
        leadersim.compare(scenario | keys, ["raft", "lock-server"], seeds=2, jobs=1)._summary
        for keys in ({}, writes)
    )

    assert isinstance(without, Comparison)
    assert without.status == "inconclusive"
    assert "needs-workload" in [finding.code for finding in without.findings]
    assert with_writes.status == "pass"


def test_work_that_no_write_can_survive_is_refused() -> None:
    with pytest.raises(ScenarioError, match="deadline"):
        run_workload(workload=DATABASE | {"work": "1s"})


def test_a_patient_client_is_served_although_a_handshake_takes_over_a_second() -> None:
    workload = DATABASE | {"rate": "20/s", "deadline": "10s", "attempt_timeout": "5s"}
    slower = {"at": "2s", "degrade": {"latency": "600ms"}, "for": "15s"}
    result = run_workload("kubernetes", workload, duration="20s", faults=[slower], client_timeout="10s")

    assert result.metrics["downtime"] == 0
