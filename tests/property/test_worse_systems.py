"""A longer timeout, a longer or permanent fault or a removed safeguard never turns a failure into a pass."""

import pytest

import leadersim

PROTOCOLS = {"raft": {"pre_vote": True, "check_quorum": True}, "lease": {}, "zookeeper": {}}
FAULTS: dict[str, dict[str, object]] = {
    "crash": {"crash": "leader"},
    "pause": {"pause": "leader"},
    "isolate": {"isolate": "leader"},
    "partition": {"partition": ["leader", "others"]},
    "deaf": {"cut": {"from": "others", "to": "leader"}},
    "slow": {"latency": "1500ms"},
    "servers": {"pause": "servers"},
}
WORKLOADS = {
    "none": {},
    "store": {"workload": {"name": "external-store", "rate": "2/s", "fenced": True}},
    "clients": {"workload": {"name": "database-primary", "rate": "3/s", "fenced": True}},
}
EXPECT = {
    "election_time": "< 1s",
    "failover_time": "< 1s",
    "downtime": "< 1s",
    "longest_outage": "< 1s",
    "availability": ">= 95%",
    "leader_changes": 0,
    "outages": 0,
}


def build(protocol: str, fault: dict[str, object], workload: str) -> dict[str, object]:
    return {
        "warm_up": "auto",
        "duration": "20s",
        "protocol": {"name": protocol, "nodes": 3, "timeout": "2s", **PROTOCOLS[protocol]},
        "network": {"latency": "2ms"},
        "faults": [fault],
        "expect": EXPECT,
        "accept": ["paused-quorum"] if protocol == "zookeeper" else [],
        **WORKLOADS[workload],
    }


def list_expectations(result: leadersim.Result, outcome: str) -> set[str]:
    checks = result.verdict.checks
    return {check.name for check in checks if check.kind == "expect" and check.outcome == outcome}


@pytest.mark.slow
@pytest.mark.parametrize("workload", WORKLOADS)
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_worse_system_does_not_pass(protocol: str, fault: str, workload: str) -> None:
    scenario = build(protocol, {"at": "3s", "for": "7s", **FAULTS[fault]}, workload)
    more_patient = ["timeout=20s"]
    harsher = ["faults.0.for=30s", "faults.1={at: 15s, crash: leader, for: 1s}"]
    if protocol == "raft":
        more_patient.append("protocol.check_quorum=false")
    if workload != "none":
        harsher.append("workload.fenced=false")
    failed = list_expectations(leadersim.run(scenario), "failed")
    ending = {"for": "1h"} if "pause" in FAULTS[fault] else {}  # a pause must have an end
    permanent = scenario | {"faults": [{"at": "3s", **FAULTS[fault], **ending}]}
    variants = {change: leadersim.load(scenario, [change]) for change in (*more_patient, *harsher)}
    variants["permanent"] = leadersim.load(permanent)
    if fault != "slow":  # no patience outlasts a permanent fault, unless it only delays messages
        variants["permanent, with a timeout beyond the duration"] = leadersim.load(permanent, ["timeout=40s"])

    for change, variant in variants.items():
        worse = leadersim.run(variant)
        if any(check.outcome != "ok" for check in worse.verdict.checks if check.kind != "expect"):
            continue  # it would not pass with any expectation
        excused = set()
        if change in more_patient:  # patience may really avoid the election, or keep the clients served
            were_served = "downtime" in list_expectations(worse, "ok")
            excused = set(EXPECT) if were_served else {"leader_changes"}
            # A leader that has outlasted the fault may still have to reconnect to its servers afterwards.
            if change == "timeout=20s" and (worse.outages.start >= 10).all():
                excused.add("longest_outage")

        assert failed & list_expectations(worse, "ok") <= excused, change


LATE_FAULTS: dict[str, dict[str, object]] = {
    "disk": {"disk": {"of": "servers", "stall": True}},
    "latency": {"latency": "5s"},
    "loss": {"loss": "95%"},
    "clock": {"drift": "900%", "node": "servers"},
}


@pytest.mark.slow
@pytest.mark.parametrize("workload", WORKLOADS)
@pytest.mark.parametrize("fault", LATE_FAULTS)
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_permanent_fault_that_begins_late_does_not_pass(protocol: str, fault: str, workload: str) -> None:
    """It is worse than the same fault for 7 s, and as bad as in a longer run."""
    scenario = build(protocol, {"at": "19.9s", **LATE_FAULTS[fault]}, workload)
    scenario["expect"] = EXPECT | {"split_brain_time": 0}
    permanent = leadersim.run(scenario)
    if any(check.outcome != "ok" for check in permanent.verdict.checks if check.kind != "expect"):
        return  # it would not pass with any expectation

    for change in ("faults.0.for=7s", "duration=30s"):
        failed = list_expectations(leadersim.run(scenario, overrides=[change]), "failed")
        assert failed & list_expectations(permanent, "ok") == set(), change
