"""A run warns of the known deviations that it meets, and has notes only on faults that did what they say."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

import leadersim
from analysis.compare.comparison import Comparison
from analysis.result import Result
from leadersim._hosted.patroni import SPEC as PATRONI


def run(protocol: str, keys: str) -> Result:
    """Run a scenario whose keys are written as in a file."""
    return leadersim.run(yaml.safe_load(f"{{duration: 6s, protocol: {protocol}, {keys}}}"))


def fields_of(result: Any, code: str, field: str) -> list[Any]:
    return [each.fields[field] for each in result.summary.findings if each.code == code]


def fault(text: str, duration: str = "") -> str:
    """Return the keys of a scenario with one fault, at 3 s."""
    return f"faults: [{{at: 3s, {text}}}]" + (duration and f", duration: {duration}")


ETCD = "etcd-cluster"
CLIENTS = "workload: {name: database-primary, rate: 2/s}"
STORE = "workload: {name: external-store, rate: 1/s}"
STALL = "disk: {of: leader, stall: true}, for: 1s"
ROLLING = (
    CLIENTS + ", duration: 20s, faults: [{at: 4s, crash: a follower, restart_after: 1s}, {at: %s, stop: n1}]"
)
ZOOKEEPER = "{name: zookeeper, session_timeout: 4s, recipe: %s}"


@pytest.mark.parametrize(
    ("protocol", "keys", "names"),
    [
        (ETCD, "network: {loss: 20%}", ["packet-loss"]),
        (ETCD, fault("degrade: {loss: 5%}, for: 1s"), ["packet-loss"]),
        (ETCD, fault("degrade: {loss: 100%}, for: 100ms"), []),
        (ETCD, fault("degrade: {from: c1, loss: 20%}, for: 1s") + ", " + CLIENTS, []),
        (ETCD, "faults: [{when: {event: leader_elected, term: '>= 9'}, degrade: {loss: 20%}, for: 1s}]", []),
        (ETCD, fault("crash: leader") + ", network: {loss: 1%}", []),
        # A single lost heartbeat outlasts this timeout.
        ("{name: raft, election_timeout: [60ms, 90ms]}", "network: {loss: 4%}", ["packet-loss"]),
        ("consul-lock", fault("crash: servers, restart_after: 6s", "60s"), ["monitor-retries"]),
        ("consul-lock", "faults: [{at: 3s, crash: leader}, {at: 5s, crash: s3}], duration: 60s", []),
        (ETCD, fault("stop: leader"), ["instant-stop"]),
        (ETCD, fault("stop: followers"), []),
        (ETCD, fault("crash: all, restart_after: 1s"), ["late-first-election"]),
        (ETCD, fault("crash: leader, restart_after: 2500ms"), []),
        (ETCD, fault(STALL), ["slow-disk"]),
        (ETCD, fault("disk: {of: leader, torn: true}, for: 1s"), []),
        (ETCD, "network: {latency: 30ms}, " + CLIENTS, ["no-pipelining"]),
        (ETCD, "network: {latency: 30ms}", []),
        # The leader exits after 10 to 12 s, and its Lease expires after 15 s.
        ("kubernetes", fault("isolate: leader, for: 12500ms", "50s"), ["late-renewal"]),
        ("kubernetes", fault("isolate: leader, for: 30s", "50s"), []),
        ("kubernetes", fault("isolate: leader, for: 2s", "50s"), []),
        ("{name: kubernetes, release_on_cancel: true}", fault("stop: leader"), ["instant-stop"]),
        ("kubernetes", fault("stop: leader"), []),
        (
            "{name: etcd, ttl: 5s}",
            fault("power_off: servers, restart_after: 8s", "60s"),
            ["half-open-connection"],
        ),
        ("hashicorp-raft", ROLLING % "6s", ["no-back-off"]),
        ("hashicorp-raft", ROLLING % "16s", []),
        (ZOOKEEPER % "curator", fault("crash: servers, restart_after: 5s", "15s"), ["session-given-up"]),
        (ZOOKEEPER % "curator", fault("crash: servers, restart_after: 3s", "15s"), []),
        (ZOOKEEPER % "kazoo", fault("crash: servers, restart_after: 5s", "15s"), []),
        ("{name: raft, preset: pysyncobj-0.3, election_timeout: [400ms, 500ms]}", "", ["polled-timers"]),
        ("{name: raft, preset: pysyncobj-0.3}", "", []),
    ],
)
def test_a_deviation_is_reported_only_if_the_run_meets_it(protocol: str, keys: str, names: list[str]) -> None:
    assert fields_of(run(protocol, keys), "model-limit", "name") == names


@pytest.mark.parametrize(("section", "store"), [("consul", "consul"), ("etcd", "etcd"), ("etcd3", "etcd3")])
def test_patroni_remembers_the_dcs_of_its_file(section: str, store: str) -> None:
    """`store` replaces it in the simulation, and the warning depends on it."""
    assert PATRONI.read_config is not None
    values = PATRONI.read_config({"scope": "a", section: {}}, ["store"])

    assert PATRONI.parameters(**values).configured_store == store


@pytest.mark.parametrize(
    ("protocol", "keys", "phrase"),
    [
        ("kubernetes", fault("slow: servers, factor: 1000x, for: 1s"), "10ms per message"),
        ("kubernetes", fault("slow: servers, factor: 2x, for: 1s") + ", nodes: {service_time: 1ms}", ""),
        (ETCD, fault(STALL), "no client wrote"),
        (ETCD, fault(STALL) + ", " + STORE, "no client wrote"),
        (ETCD, fault(STALL) + ", " + CLIENTS, ""),
        ("kubernetes", fault(STALL), "writes nothing"),
        ("kubernetes", fault("disk: {of: all, stall: true}, for: 1s"), ""),
        ("kubernetes", fault("crash: leader") + ", nodes: {restart: kubelet}", "stayed down"),
        ("kubernetes", fault("crash: leader, restart_after: 1s") + ", nodes: {restart: kubelet}", ""),
        ("kubernetes", fault("stop: leader"), "release_on_cancel"),
        ("kubernetes", fault("stop: followers"), ""),
        ("lock-server", fault("isolate: leader, for: 60s", "2min") + ", " + STORE, "shorter isolation"),
        ("lock-server", fault("isolate: followers, for: 60s", "2min") + ", " + STORE, ""),
        ("lock-server", fault("isolate: leader, for: 5s", "20s") + ", " + STORE, ""),
        ("lock-server", fault("freeze: r1, for: 1s") + ", " + STORE, "frozen store"),
        ("lock-server", fault("freeze: leader, for: 1s") + ", " + STORE, ""),
    ],
)
def test_a_note_is_about_what_a_fault_hit(protocol: str, keys: str, phrase: str) -> None:
    notes = fields_of(run(protocol, keys), "fault-effect", "notice")

    assert [phrase in note for note in notes] == ([True] if phrase else [])


def test_only_the_assumption_that_explains_the_split_brain_is_named() -> None:
    """The slow replies exceed a limit too, but the two leaders come from the freeze."""
    slow = "{at: 3s, degrade: {from: s1, latency: 6s}, for: 20s}"
    result = run("kubernetes", f"duration: 150s, faults: [{slow}, {{at: 90s, freeze: leader, for: 28s}}]")

    assert result.assumptions["exceeded_by"].count() == 2
    assert fields_of(result, "assumption-exceeded", "bound") == ["pause"]


def test_the_note_on_unseen_harm_names_the_faults_that_can_cause_it() -> None:
    slow = "{at: 1s, degrade: {latency: 5ms}, for: 1s, description: slow switch}"
    result = run("raft", f"faults: [{slow}, {{at: 3s, crash: leader}}]")

    assert fields_of(result, "only-leadership-measured", "causes") == [["slow switch"]]


def test_a_trace_keeps_the_warning_without_its_scenario(tmp_path: Path) -> None:
    run(ETCD, fault("stop: leader")).write(tmp_path)
    (tmp_path / "result.json").unlink()

    assert fields_of(leadersim.read(tmp_path), "model-limit", "name") == ["instant-stop"]


def test_a_limit_of_the_model_qualifies_a_tie_and_does_not_break_it() -> None:
    """Neither protocol has any downtime, and only etcd's model has a limit here."""
    scenario = yaml.safe_load(
        f"{{duration: 5s, protocol: raft, {fault('disk: {of: all, fsync: 1ms}, for: 1s')}}}"
    )
    comparison = leadersim.compare(
        scenario | {"workload": "external-store"}, ["raft", ETCD], seeds=2, jobs=1
    ).summary

    assert isinstance(comparison, Comparison)
    assert [each.place for each in comparison.findings if each.code == "model-limit"] == [ETCD]
    assert [summary.protocol for summary in comparison.best] == ["raft", ETCD]
    documents = [comparison.as_dict(), *(summary.as_dict() for summary in comparison.summaries)]
    conclusions = [document["text"]["conclusion"]["text"] for document in documents]
    assert ["limit of the model" in text for text in conclusions] == [True, False, True]


@pytest.mark.slow
def test_a_year_keeps_each_limit_and_each_note() -> None:
    faults = f"[{{rate: 5/year, stop: leader, restart_after: 1s}}, {{rate: 5/year, {STALL}}}]"
    year = leadersim.year(
        yaml.safe_load(f"{{duration: 5s, protocol: {ETCD}, faults: {faults}}}"), max_incidents=42, jobs=1
    )

    assert {each.fields["name"] for each in year.findings if each.code == "model-limit"} >= {
        "instant-stop",
        "slow-disk",
    }
    assert "fault-effect" in [each.code for each in year.findings]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("requirement", "names"), [("graceful_stop.p50 < 1s", ["instant-stop"]), ("failover_time.p50 < 5s", [])]
)
def test_check_warns_of_the_limits_behind_a_requirement(
    requirement: str, names: list[str], tmp_path: Path
) -> None:
    members = ",".join(f"{name}=http://{name}:2380" for name in "abc")
    (tmp_path / "etcd.yaml").write_text(f"name: a\nelection-timeout: 1000\ninitial-cluster: {members}\n")

    found = leadersim.check(tmp_path / "etcd.yaml", require=[requirement], jobs=1).findings

    assert [each.fields["name"] for each in found if each.code == "model-limit"] == names
