"""How many members an election has."""

from __future__ import annotations

from pathlib import Path

import pytest

import leadersim
from leadersim._check.deployment import deployments_of
from leadersim._check.election import Options
from leadersim._check.readers import read
from tests.leadersim.check.test_readers import ZOO
from tests.leadersim.check.test_statements import write

Files = dict[str, str]


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def check(files: Files, *settings: str) -> leadersim.Check:
    write(files)
    return leadersim.check(list(files), settings=settings, detail="findings")


def list_codes(result: leadersim.Check) -> list[str]:
    return [finding.code for finding in result.findings]


def peers(*hosts: str) -> str:
    return ",".join(f"m{number}=http://{host}:238{number}" for number, host in enumerate(hosts))


def etcd(*hosts: str) -> Files:
    return {"etcd.yml": f"initial-cluster: {peers(*hosts)}"}


def sentinel(known: int, quorum: int = 2) -> Files:
    lines = [f"sentinel monitor m 192.0.2.1 6379 {quorum}", "sentinel known-replica m 192.0.2.2 6379"]
    lines += [f"sentinel known-sentinel m 192.0.2.1{number} 26379 id" for number in range(known - 1)]
    return {"sentinel.conf": "\n".join(lines)}


PATRONI = "scope: shop\nrestapi: {listen: ':8008'}\netcd3: {hosts: 'a:1,b:1,c:1'}\nbootstrap: {dcs: {}}\n"
CONSUL = {"a.hcl": "server = true\nbootstrap_expect = 3"}
BARRED = {"a.yml": PATRONI, "b.yml": PATRONI + "tags: {failover_priority: 0}"}
MEMBERS: dict[str, tuple[Files, str, int, list[str]]] = {
    "3 of 7 sentinels": (sentinel(7), "members=3", 7, ["too-few-voters"]),
    "4 of 7 sentinels": (sentinel(7), "members=4", 7, ["no-spare-voter"]),
    "5 of 7 sentinels": (sentinel(7), "members=5", 7, ["absent-voters"]),
    "5 of 7 sentinels, quorum 6": (sentinel(7, 6), "members=5", 7, ["too-few-voters"]),
    "more than are listed": (sentinel(3), "members=5", 3, ["option-overridden"]),
    "four sentinels": (sentinel(1), "members=4", 4, []),
    "four known sentinels": (sentinel(4), "", 4, ["even-voters"]),
    "other replicas": (sentinel(3), "replicas=2", 3, ["option-overridden"]),
    "a replica without priority": (
        sentinel(3) | {"a.conf": "appendonly no", "b.conf": "replica-priority 0"},
        "",
        3,
        ["setting-not-simulated", "no-candidate"],
    ),
    "fewer than Consul expects": (CONSUL, "members=2", 3, ["too-few-voters"]),
    "more than Consul expects": (CONSUL, "members=5", 5, []),
    "each may elect itself": ({"a.hcl": "bootstrap_expect = 1"}, "members=3", 1, ["option-overridden"]),
    "servers expect different numbers": (
        CONSUL | {"b.hcl": "server = true\nbootstrap_expect = 5"},
        "members=5",
        5,
        ["members-differ"],
    ),
    "too many to simulate": (CONSUL, "members=20", 20, ["even-voters"]),
    "only one server expects": ({"0.hcl": "server = true"} | CONSUL, "", 3, []),
    "leaving": (
        CONSUL | {"b.hcl": "leave_on_terminate = true\nautopilot { min_quorum = 3 }"},
        "",
        3,
        ["leaves-below-min-quorum"],
    ),
    "a standalone ZooKeeper": ({"zoo.cfg": ZOO}, "members=3", 1, ["option-overridden"]),
    "localhost": (etcd("localhost", "localhost", "localhost"), "", 3, []),
    "two servers": ({"a.yml": PATRONI}, "members=2 servers=2", 2, ["two-voters"]),
    "one server": ({"a.yml": PATRONI}, "members=2 servers=1", 2, ["single-server"]),
    "one server, failsafe": (
        {"a.yml": PATRONI},
        "members=2 servers=1 failsafe_mode=true",
        2,
        ["single-server-with-failsafe"],
    ),
    "one server, no standby": ({"a.yml": PATRONI}, "members=1 servers=1", 1, []),
    "the only standby is barred": (BARRED, "members=2 servers=3", 2, ["no-candidate"]),
    "one of two standbys is barred": (BARRED, "members=3 servers=3", 3, []),
}


@pytest.mark.parametrize("case", MEMBERS)
def test_members_and_their_findings(case: str) -> None:
    files, settings, members, findings = MEMBERS[case]
    result = check(files, *settings.split())
    (election,) = result.as_dict()["elections"]

    assert (election["members"], list_codes(result)) == (members, findings)


@pytest.mark.parametrize(
    ("files", "keys"),
    [
        ({f"{name}.yml": f"{PATRONI}name: {name}" for name in "abc"}, ["members", "servers"]),
        ({"a.yml": PATRONI.replace("etcd3", "kubernetes")}, ["members"]),
        (CONSUL | {"b.hcl": "server = true\nbootstrap_expect = 5"}, ["members"]),
        (etcd(*"abc") | {"d.yml": f"initial-cluster: {peers(*'abd')}"}, ["members"]),
        (
            etcd("a") | {"b.yml": f"initial-cluster: {peers(*'ab')}\ninitial-cluster-state: existing"},
            ["members"],
        ),
        ({host: f"{ZOO}server.1=a:1:2\nserver.2=b:1:2\nserver.3={host}:1:2" for host in "cd"}, ["members"]),
    ],
)
def test_a_size_that_is_not_literal_is_asked_for(files: Files, keys: list[str]) -> None:
    result = check(files)

    assert (result.status, result.as_dict()["set"]) == ("error", [f"--set {key}=N" for key in keys])


@pytest.mark.parametrize(
    "files",
    [
        etcd(*"ghh"),
        {"zoo.cfg": f"{ZOO}server.1=[2001:db8::1]:1:2\nserver.2=[2001:db8::1]:3:4\nserver.3=c:1:2"},
        {
            f"{port}.conf": f"bind {host}\nport {port}\nsentinel monitor m a 1 2"
            for port, host in enumerate("ghh")
        },
    ],
)
def test_voters_on_one_host_do_not_pass(files: Files) -> None:
    result = check(files, "members=3")

    assert (result.status, list_codes(result)) == ("inconclusive", ["not-supported"])


def test_no_requirement_is_met_while_voters_are_absent() -> None:
    write(sentinel(7))
    result = leadersim.check("sentinel.conf", members=3, require="failover_time.p50 < 60s")
    (election,) = result.as_dict()["elections"]

    assert (result.status, election["members"], election["running"]) == ("fail", 7, 3)
    assert election["requirements"][0]["ok"] is None
    assert "All are assumed to be running" not in " ".join(repr(result).split())


def test_an_option_is_meant_for_the_system_that_lacks_the_value() -> None:
    write(CONSUL | {"vault.hcl": 'storage "consul" {}'})
    files = read(["a.hcl", "vault.hcl"], Options(("members=2", "servers=5", "raft_multiplier=2")))
    consul, vault = (deployment.system.parameters for deployment in deployments_of(files) if deployment)

    assert (consul.nodes, consul.raft_multiplier) == (3, 5)
    assert (vault.nodes, vault.servers, vault.raft_multiplier) == (2, 5, 2)


@pytest.mark.parametrize(
    ("priorities", "status"), [([0], "inconclusive"), ([100, 0], "pass"), ([100, 0, 0], "fail")]
)
def test_one_of_two_replicas_must_be_known_to_have_a_priority(priorities: list[int], status: str) -> None:
    files = {f"{index}.conf": f"replica-priority {value}" for index, value in enumerate(priorities)}

    assert check(files | {"s.conf": "sentinel monitor m a 1 2"}, "members=3", "replicas=2").status == status


def test_a_new_member_of_etcd_without_peers_is_said_to_run_alone() -> None:
    (election,) = check({"a": "election-timeout: 1000"}, "members=3").as_dict()["elections"]

    assert "runs alone" in election["text"]["notes"][0]
