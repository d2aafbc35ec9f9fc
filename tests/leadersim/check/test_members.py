"""How many members an election has, which coordinator it uses, and where they run."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

import leadersim
from leadersim._check.deployment import Deployment, deployments_of
from leadersim._check.election import Count, Options, size_of
from leadersim._check.readers import read
from leadersim._check.readers.documents import ConfigNode
from leadersim._check.readers.draft import hosts_in
from leadersim._check.rules import lint

Files = dict[str, str]


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write(files: Files) -> None:
    for name, text in files.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)


def deployed(files: Files, system: str = "", **stated: int) -> Deployment:
    """Return the only election, or the only one of a system."""
    write(files)
    found = filter(
        None, deployments_of(read(files, Options(tuple(f"{key}={value}" for key, value in stated.items()))))
    )
    (deployment,) = (each for each in found if system in ("", each.election.system))
    return deployment


def codes(deployment: Deployment) -> list[str]:
    found = (each.code for each in deployment.election.findings + lint(deployment))
    return [code for code in found if code not in ("guessed-timers", "guessed-size", "not-simulated")]


def compose(**services: dict[str, Any]) -> Files:
    return {"compose.yml": yaml.safe_dump({"services": services})}


def workload(name: str, replicas: int, *containers: dict[str, Any], **pod: Any) -> str:
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": containers, **pod}}
    spec = {"replicas": replicas, "serviceName": name, "template": template}
    metadata = {"name": name, "namespace": "shop"}
    return yaml.safe_dump({"kind": "StatefulSet", "metadata": metadata, "spec": spec}) + "---\n"


def peers(*hosts: str) -> str:
    return ",".join(f"m{number}=http://{host}:238{number}" for number, host in enumerate(hosts))


def etcd(*hosts: str) -> dict[str, Any]:
    flags = [f"--initial-cluster={peers(*hosts)}"] if hosts else []
    return {"name": "etcd", "image": "etcd:v3.5.1", "command": ["etcd", *flags]}


def consul(*flags: str) -> dict[str, Any]:
    return {"name": "consul", "image": "consul", "command": ["consul", "agent", "-server", *flags]}


def patroni(hosts: str, name: str = "a", address: str = "0.0.0.0", dcs: str = "ttl: 30") -> str:
    member = (
        f"scope: shop\nname: {name}\nrestapi: {{listen: '{address}:8008'}}\netcd3: {{hosts: '{hosts}'}}\n"
    )
    return f"{member}bootstrap: {{dcs: {{{dcs}}}}}\n" if dcs else member


def database(hosts: str, dcs: str = "ttl: 30") -> dict[str, Any]:
    return {"image": "patroni", "environment": {"PATRONI_CONFIGURATION": patroni(hosts, dcs=dcs)}}


def pair(hosts: str, dcs: str = "ttl: 30") -> Files:
    return {f"{name}.yml": patroni(hosts, name, dcs=dcs) for name in "ab"}


def sentinel(known: int, quorum: int = 2) -> Files:
    others = (f"sentinel known-sentinel m 192.0.2.1{number} 26379 id\n" for number in range(known - 1))
    return {"sentinel.conf": f"sentinel monitor m 192.0.2.1 6379 {quorum}\n{''.join(others)}"}


VAULT = 'storage "consul" {\n  address = "localhost:8500"\n}\n'
THREE = "192.0.2.1:2379,192.0.2.2:2379,192.0.2.3:2379"
PODS = [f"etcd-{number}.etcd.shop.svc" for number in range(5)]


@pytest.mark.parametrize(
    ("said", "known", "running", "is_guess"),
    [
        ({}, 3, 3, True),
        ({"minimum": 2}, 3, 3, True),
        ({"minimum": 5}, 5, 5, True),
        ({"guess": 2}, 2, 2, True),
        ({"guess": 5, "initial": 3}, 5, 5, True),
        ({"guess": 5, "peers": 3}, 3, 3, False),
        ({"minimum": 5, "stated": 3}, 3, 3, False),
        ({"initial": 3, "workload": 5}, 5, 5, False),
        ({"initial": 3, "workload": 2}, 3, 2, False),
        ({"peers": 3, "workload": 5}, 3, 3, False),
        ({"peers": 7, "stated": 3}, 7, 3, False),
        ({"workload": 2, "stated": 3}, 2, 2, False),
    ],
)
def test_the_sources_are_reconciled(said: dict[Any, int], known: int, running: int, is_guess: bool) -> None:
    size = size_of([Count(number, source) for source, number in said.items()], usual=3)

    assert (size.known.number, size.running.number, size.known.is_guess) == (known, running, is_guess)


def test_sentinels_discover_those_that_their_file_lacks() -> None:
    assert size_of([Count(3, "peers"), Count(5, "workload")], 3, discovers_peers=True).known.number == 5


@pytest.mark.parametrize(
    ("text", "hosts"),
    [
        ("a:1, https://user:secret@B.example:2/x", ["a", "b.example"]),
        ("'a:1','b:1'", ["a", "b"]),
        ("['a:1', 'b:1']", ["a", "b"]),
        ("[2001:db8::1]:2379", ["2001:db8::1"]),
        ("${HOST}:1,db-$N:1", ["", ""]),
    ],
)
def test_hosts(text: str, hosts: list[str]) -> None:
    assert hosts_in(ConfigNode(text)) == hosts


VOTERS: dict[str, tuple[Files, dict[str, Any], int, list[str]]] = {
    "3 of 7 sentinels": (sentinel(7), {"members": 3}, 7, ["too-few-voters"]),
    "4 of 7 sentinels": (sentinel(7), {"members": 4}, 7, ["no-spare-voter"]),
    "5 of 7 sentinels": (sentinel(7), {"members": 5}, 7, ["absent-voters"]),
    "5 of 7 sentinels, quorum 6": (sentinel(7, 6), {"members": 5}, 7, ["too-few-voters"]),
    "more than are listed": (sentinel(3), {"members": 5}, 3, ["option-overridden"]),
    "four sentinels": (sentinel(1), {"members": 4}, 4, []),
    "four known sentinels": (sentinel(4), {}, 4, ["even-voters"]),
    "other replicas": (
        {"sentinel.conf": "sentinel monitor m a 1 2\nsentinel known-replica m b 1"},
        {"replicas": 2, "members": 3},
        3,
        ["option-overridden"],
    ),
    "a service is missing": (
        compose(a=etcd("a", "b", "c"), b=etcd("a", "b", "c")),
        {},
        3,
        ["no-spare-voter"],
    ),
    "a member may be on another host": (
        compose(**dict.fromkeys("ab", etcd("192.0.2.1", "192.0.2.1", "192.0.2.2"))),
        {},
        3,
        [],
    ),
    "3 pods of 5": ({"a.yaml": workload("etcd", 3, etcd(*PODS))}, {}, 5, ["no-spare-voter"]),
    "1 pod of 3": ({"a.yaml": workload("etcd", 1, etcd(*PODS[:3]))}, {}, 3, ["too-few-voters"]),
    "each pod is deployed alone": ({"a.yaml": workload("a", 1, etcd("a", "b", "c"))}, {}, 3, []),
    "another number of pods": (
        {"a.yaml": workload("etcd", 3, etcd())},
        {"members": 5},
        3,
        ["option-overridden"],
    ),
    "fewer than Consul expects": (
        {"a.yaml": workload("consul", 2, consul("-bootstrap-expect=3"))},
        {},
        3,
        ["too-few-voters"],
    ),
    "only one server expects": (compose(a=consul("-bootstrap-expect=3"), b=consul(), c=consul()), {}, 3, []),
    "a file for each server": (
        {f"{name}.yaml": workload(name, 1, consul("-bootstrap-expect=3")) for name in "abc"},
        {},
        3,
        [],
    ),
    "one host": ({"etcd.yml": f"initial-cluster: {peers('h', 'h', 'h')}"}, {}, 3, ["members-on-one-machine"]),
    "two on one host": (
        {"etcd.yml": f"initial-cluster: {peers(*'ghh')}"},
        {},
        3,
        ["quorum-needs-one-machine"],
    ),
    "two of five on one host": ({"etcd.yml": f"initial-cluster: {peers(*'efghh')}"}, {}, 5, []),
    "localhost": ({"etcd.yml": f"initial-cluster: {peers(*3 * ['localhost'])}"}, {}, 3, []),
    "one node": ({"a.yaml": workload("etcd", 3, etcd(), nodeName="n")}, {}, 3, ["members-on-one-machine"]),
    "leaving": (
        {"a.hcl": "server = true\nleave_on_terminate = true\nautopilot {\n min_quorum = 3\n}"},
        {},
        3,
        ["leaves-below-min-quorum"],
    ),
    "a file for each Patroni": ({f"{name}.yml": patroni("x", name) for name in "abcde"}, {}, 5, []),
    "only one Patroni bootstraps": (
        {
            "a.yml": patroni("x", dcs="ttl: 40"),
            **{f"{name}.yml": patroni("x", name, dcs="") for name in "bc"},
        },
        {},
        3,
        [],
    ),
}


@pytest.mark.parametrize("case", VOTERS)
def test_members_and_their_findings(case: str) -> None:
    files, options, members, findings = VOTERS[case]
    deployment = deployed(files, **options)

    assert (deployment.system.members, codes(deployment)) == (members, findings)


def test_no_requirement_is_met_while_voters_are_absent() -> None:
    write(sentinel(7))
    result = leadersim.check("sentinel.conf", members=3, require="failover_time.p50 < 60s")
    (election,) = result.as_dict()["elections"]

    assert (result.status, election["members"], election["running"]) == ("fail", 7, 3)
    assert election["requirements"][0]["ok"] is None
    assert "All are assumed to be running" not in " ".join(repr(result).split())


def test_a_cluster_that_is_too_large_to_simulate_keeps_its_size() -> None:
    write({"a.yaml": workload("etcd", 20, etcd())})
    result = leadersim.check("a.yaml", detail="findings")

    assert result.as_dict()["elections"][0]["members"] == 20
    assert [each.fields["fewer"] for each in result.findings] == [19]


SERVICE = "kind: Service\nmetadata: {name: dcs}\nspec: {selector: {app: etcd}}\n"
LINKS: dict[str, tuple[Files, str, list[str]]] = {
    # The servers and the shared machines. A guess ends in a question mark.
    "a service": (compose(s=etcd(), a=database("s:1"), b=database("s:1")), "1 0", ["single-server"]),
    "failsafe": (
        compose(s=etcd(), **dict.fromkeys("ab", database("s:1", "failsafe_mode: true"))),
        "1 0",
        ["single-server-with-failsafe"],
    ),
    "no standby is shown": (compose(s=etcd(), a=database("s:1")), "1 0", []),
    "one of two": (
        compose(s=etcd("s", "u", "v"), t=etcd() | {"container_name": "w"}, a=database("w:1")),
        "1 0",
        [],
    ),
    "on each machine": (compose(s=etcd("h1", "h2", "h3"), a=database("h1:1")), "3 3?", []),
    "a proxy": (compose(s=etcd(), p={"image": "haproxy"}, a=database("p:1")), "1 0", []),
    "another etcd": (compose(s=etcd(), a=database("s.example.com:1")), "3? 0?", []),
    "more endpoints than members": (compose(s=etcd()) | pair("s:1,t:1"), "2? 0?", []),
    "a Service": ({"k.yaml": workload("etcd", 5, etcd()) + SERVICE} | pair("dcs.shop.svc:1"), "5 0?", []),
    "another namespace": ({"k.yaml": workload("etcd", 5, etcd())} | pair("etcd.other.svc:1"), "3? 0?", []),
    "scaled to zero": ({"k.yaml": workload("etcd", 0, etcd())} | pair("etcd:1"), "3? 0?", []),
    "a folder below": (compose(s=etcd()) | {"db/a.yml": patroni("s:1")}, "1 0?", []),
    "endpoints alone": (pair(f"{THREE},192.0.2.4:2379"), "4? 0?", []),
    "an endpoint on its own address": ({"a.yml": patroni(THREE, address="192.0.2.1")}, "3? 3?", []),
    "all addresses": (
        {"etcd/etcd.yml": f"initial-cluster: {peers('h1', 'h2', 'h3')}"}
        | {f"db/{host}.yml": patroni("h1:1,h2:1,h3:1", host, host) for host in ("h1", "h2", "h9")},
        "3 2",
        [],
    ),
}  # fmt: skip


@pytest.mark.parametrize("case", LINKS)
def test_patroni_uses_the_coordinator_of_its_files(case: str) -> None:
    files, expected, findings = LINKS[case]
    deployment = deployed(files, "patroni")
    numbers = {
        "servers": deployment.system.block()["servers"],
        "shared_machines": deployment.system.shared_machines,
    }
    shown = [f"{number}?" if key in deployment.guessed else str(number) for key, number in numbers.items()]

    assert (" ".join(shown), codes(deployment)) == (expected, findings)


def test_vault_takes_the_size_and_the_timers_of_consul() -> None:
    servers = "server = true\nbootstrap_expect = 5\nperformance {\n raft_multiplier = 2\n}"
    system = deployed({"vault.hcl": VAULT, "consul.hcl": servers}, "vault").system

    assert (system.parameters.servers, system.parameters.raft_multiplier, system.shared_machines) == (5, 2, 0)


def test_an_option_is_meant_for_the_system_that_lacks_a_count() -> None:
    files = {"vault.hcl": VAULT, "consul.hcl": "server = true\nbootstrap_expect = 5"}

    assert deployed(files, "vault", members=2).system.members == 2
    assert codes(deployed(files, "consul", members=2)) == []


def test_a_sentinel_shares_the_pod_of_its_server() -> None:
    monitor = ["redis-sentinel", "--sentinel", "monitor", "m", "h", "6379", "2"]
    containers = {"image": "redis", "command": ["redis-server"]}, {"image": "redis", "command": monitor}
    deployment = deployed({"a.yaml": workload("redis", 3, *containers)})

    assert deployment.election.shared_machines == Count(3, "workload")


def test_a_guessed_size_is_listed_with_its_key() -> None:
    (finding,) = lint(deployed({"etcd.yml": "election-timeout: 1000"}))
    assert (finding.code, finding.severity, finding.missing) == ("guessed-size", "detail", ("members",))


def test_the_size_of_a_coordinator_can_be_stated_unless_the_files_give_it() -> None:
    assert codes(deployed(pair("x:1"), servers=1, shared_machines=1)) == ["single-server"]
    assert codes(deployed(compose(s=etcd(), a=database("s:1")), "patroni", servers=3)) == [
        "option-overridden"
    ]


def test_the_peers_lead_to_a_workload_whose_file_is_in_its_image() -> None:
    servers = "".join(f"server.{n}=zk-{n}.zk.shop.svc:2888:3888\n" for n in range(3))
    pods = workload("zk", 1, {"name": "main", "image": "shop/coordination"})
    assert codes(
        deployed({"zoo.cfg": f"tickTime=2000\ninitLimit=10\nsyncLimit=5\n{servers}", "zk.yaml": pods})
    ) == ["too-few-voters"]


def test_the_files_of_two_sentinels_suggest_two() -> None:
    found = deployed({f"{port}.conf": f"port {port}\nsentinel monitor m 10.0.0.1 6379 1" for port in (1, 2)})
    assert found.election.size.known == Count(2, "guess")


@pytest.mark.parametrize("tag", ["nofailover: true", "failover_priority: 0"])
@pytest.mark.parametrize(("members", "is_reported"), [(2, True), (3, False)])
def test_a_standby_that_is_never_promoted(tag: str, members: int, is_reported: bool) -> None:
    files = {"a.yml": patroni("e"), "b.yml": patroni("e", "b") + f"tags: {{{tag}}}"}
    found = deployed(files, members=members)
    assert ("no-candidate" in codes(found), found.is_whole) == (is_reported, False)


@pytest.mark.parametrize(("replicas", "is_reported"), [(1, True), (2, False)])
def test_a_replica_without_priority(replicas: int, is_reported: bool) -> None:
    server = "appendonly no\nreplica-priority 0"
    files = {"sentinel.conf": "sentinel monitor m 10.0.0.1 6379 2", "redis.conf": server}
    assert ("no-candidate" in codes(deployed(files, replicas=replicas))) == is_reported


def test_an_option_below_the_number_of_member_files_is_reported() -> None:
    assert codes(deployed({f"{name}.yml": patroni("e", name) for name in "abc"}, members=2)) == [
        "option-overridden"
    ]


def test_vault_shares_the_machines_that_its_addresses_show() -> None:
    files = {}
    for host in ("10.0.0.1", "10.0.0.2", "10.0.0.3"):
        files[f"v{host}.hcl"] = f'storage "consul" {{}}\napi_addr = "https://{host}:8200"'
        files[f"c{host}.hcl"] = f'server = true\nbootstrap_expect = 3\nbind_addr = "{host}"'
    shared = deployed(files, "vault").election.shared_machines
    assert shared == Count(3, "peers")


def test_vault_counts_itself_beside_four_servers_to_join() -> None:
    others = "retry_join {}\n" * 4
    assert deployed({"v.hcl": f'storage "raft" {{\n{others}}}'}).election.size.known == Count(5, "guess")


@pytest.mark.parametrize(("names", "expected"), [("abc", []), ("abb", ["duplicate-member"])])
def test_containers_with_one_identity(names: str, expected: list[str]) -> None:
    pairs = zip("abc", names, strict=True)
    services = {host: etcd(*"abc") | {"environment": {"ETCD_NAME": name}} for host, name in pairs}
    assert codes(deployed(compose(**services))) == expected


def test_a_container_with_another_scope_is_no_member() -> None:
    member = {"image": "patroni", "volumes": ["./p.yml:/p.yml"]}
    files = compose(a=member, b=dict(member), c=member | {"environment": {"PATRONI_SCOPE": "shopp"}})
    assert deployed(files | {"p.yml": patroni("e")}).election.members == 2


def test_replicas_that_are_bound_to_one_node() -> None:
    found = deployed({"a.yml": workload("a", 2, {"image": "a", "args": ["--leader-elect"]}, nodeName="w1")})
    assert (codes(found), found.is_whole) == (["members-on-one-machine"], False)


@pytest.mark.parametrize(("hosts", "expected"), [("aa", ["single-endpoint"]), ("ab", [])])
def test_vaults_that_all_use_one_server_of_consul(hosts: str, expected: list[str]) -> None:
    files = compose(**{name: consul("-bootstrap-expect=3") for name in "abc"})
    files |= {f"v{n}.hcl": f'storage "consul" {{ address = "{host}:8500" }}' for n, host in enumerate(hosts)}
    assert codes(deployed(files, "vault")) == expected


def test_members_without_names_are_told_apart_by_their_addresses() -> None:
    found = deployed({f"{host}.yml": patroni("e", name="", address=host) for host in "ab"})
    assert found.election.size.known == Count(2, "guess")


def test_a_redis_without_a_master_is_no_replica() -> None:
    alone = {"image": "redis", "command": "redis-server --port 6379"}
    replica = {"image": "redis", "command": "redis-server --replicaof master 6379"}
    files = compose(master=alone, cache=dict(alone), replica=replica)
    found = deployed(files | {"sentinel.conf": "sentinel monitor m master 6379 2"})
    assert found.election.numbers["replicas"] == Count(1, "workload")


def test_a_server_in_another_datacenter_does_not_complete_a_cluster() -> None:
    sites = {"a": "dc1", "b": "dc1", "c": "dc2"}
    write(compose(**{name: consul("-bootstrap-expect=3", f"-datacenter={dc}") for name, dc in sites.items()}))
    assert read(["compose.yml"]).elections[0].size.absent == 1
