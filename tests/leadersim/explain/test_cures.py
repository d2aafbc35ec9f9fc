"""`explain` advises the cure of the cause first, on one screen. Each cure was written down beforehand."""

import pytest

import leadersim
from leadersim._explain.failure import finding_to_explain
from tests.support.paths import ROOT

pytestmark = pytest.mark.slow

FOLDER = ROOT / "tests" / "data" / "explain"
CURES = {
    "3-raft-deploy": "protocol.leadership_transfer=true",
    "4-lease-poll": "protocol.poll_interval=",
    "5-k8s-isleader": "protocol.is_leader=callbacks",
    "lease-deploy": "protocol.release_on_stop=true",
    "lease-slow-ttl": "protocol.ttl=",
    "raft-returns": "protocol.pre_vote=true",
    "zk-deploy": "protocol.close_on_stop=true",
}
FURTHER_CURES = {
    "02-hosts-return": "protocol.sentinels=5",
    "k8s-gc": "workload.fenced=true",
    "k8s-release": "protocol.release_on_cancel=false",
    "lock-restart": "protocol.restart_wait=true",
    "raft-deaf": "protocol.check_quorum=true",
    "raft-slow-timeout": "protocol.election_timeout=",
    "zk-quorum": "protocol.servers=5",
}


def find_advice(name):
    explanation = leadersim.explain(FOLDER / f"{name}.yaml")
    (setting,) = explanation.as_dict()["settings"][1]["set"]
    assert setting in " ".join(str(explanation).partition("CONCLUSION")[2].split())
    return explanation, setting


@pytest.mark.parametrize("name", CURES)
def test_the_cure_of_two_faults_comes_first_on_one_screen(name, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    explanation, setting = find_advice(name)

    assert setting.startswith(CURES[name])
    assert len(str(explanation).splitlines()) <= 45


@pytest.mark.soak
@pytest.mark.parametrize("name", FURTHER_CURES)
def test_the_cure_of_a_longer_incident_comes_first(name):
    assert find_advice(name)[1].startswith(FURTHER_CURES[name])


@pytest.mark.usefixtures("hasty")
def test_the_run_with_the_worst_damage_is_explained():
    explanation = leadersim.explain(FOLDER / "job-ran-twice.yaml")

    assert explanation.incident.metrics["anomalies.jobs_run_twice"]
    assert "already started" in " ".join(str(explanation).partition("Which faults")[0].split())


@pytest.mark.usefixtures("hasty")
def test_release_on_cancel_is_not_tried_and_the_note_says_why():
    deploy = {"duration": "10s", "protocol": "kubernetes", "faults": [{"at": "2s", "stop": "leader"}]}
    explained = leadersim.explain(deploy, seed=1).as_dict()

    assert ["protocol.release_on_cancel=true"] not in [each["set"] for each in explained["settings"]]
    assert "two leaders under a partition" in " ".join(str(leadersim.run(deploy)).split())


SPARED = {
    "duration": "10s",
    "protocol": {"name": "lease", "nodes": 2, "timeout": "2s"},
    "workload": {"name": "external-store", "rate": "5/s"},
    "faults": [{"at": "3s", "pause": "leader", "for": "5s"}],
}


def test_a_store_that_only_timing_has_spared_is_advised_to_fence():
    explanation = leadersim.explain(SPARED)

    assert explanation.mitigations[0] == "workload.fenced=true"
    assert "could have written late" in " ".join(str(explanation).split())


def test_no_quicker_failover_is_advised_while_a_late_write_is_in_doubt():
    explanation = leadersim.explain(SPARED, seed=1)

    assert explanation.status == "inconclusive"
    assert explanation.as_dict()["improvements"] == []


def test_a_limit_on_lost_writes_is_explained_before_the_split_brain():
    scenario = {
        "duration": "12s",
        "protocol": {"name": "redis-sentinel", "down_after_milliseconds": "2s"},
        "workload": {"name": "database-primary", "rate": "2/s", "clients": 1},
        "faults": [{"at": "3s", "partition": [["leader", "c1"], ["others"]], "for": "6s"}],
        "expect": {"lost_writes": 0},
    }

    assert finding_to_explain(leadersim.run(scenario)).metric == "lost_writes"
