"""How many members an election has."""

from pathlib import Path

import pytest

import leadersim
from leadersim._addons.check.deployment import deployments_of
from leadersim._addons.check.election import Options
from leadersim._addons.check.readers import read
from tests.addons.check.reader_forms import ZOO
from tests.addons.check.support import Files, check, list_codes
from tests.support.files import write


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def peers(*hosts: str) -> str:
    return ",".join(f"m{number}=http://{host}:238{number}" for number, host in enumerate(hosts))


def etcd(*hosts: str) -> Files:
    return {"etcd.yml": f"initial-cluster: {peers(*hosts)}"}


def sentinel(known: int, quorum: int = 2) -> Files:
    lines = [f"sentinel monitor m 192.0.2.1 6379 {quorum}", "sentinel known-replica m 192.0.2.2 6379"]
    lines += [f"sentinel known-sentinel m 192.0.2.1{number} 26379 id{number}" for number in range(known - 1)]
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
    "each may elect itself": (
        {"a.hcl": "bootstrap_expect = 1"},
        "members=3",
        3,
        ["setting-beyond-model"],
    ),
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
    "a standalone ZooKeeper": ({"zoo.cfg": ZOO}, "members=3", 1, ["option-overridden", "no-standby"]),
    "localhost": (etcd("localhost", "localhost", "localhost"), "", 3, []),
    "two servers": ({"a.yml": PATRONI}, "members=2 servers=2", 2, ["two-voters"]),
    "one server": ({"a.yml": PATRONI}, "members=2 servers=1", 2, ["single-server"]),
    "one server, failsafe": (
        {"a.yml": PATRONI},
        "members=2 servers=1 failsafe_mode=true",
        2,
        ["single-server-with-failsafe"],
    ),
    "one server, no standby": ({"a.yml": PATRONI}, "members=1 servers=1", 1, ["no-standby"]),
    "the only standby is barred": (BARRED, "members=2 servers=3", 2, ["no-candidate"]),
    "one of two standbys is barred": (BARRED, "members=3 servers=3", 3, []),
}


@pytest.mark.parametrize("case", MEMBERS)
@pytest.mark.slow  # `check` needs Patroni for its files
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
    assert "assumes that all of them are running" not in " ".join(repr(result).split())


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

    assert "forms a cluster of its own" in election["text"]["notes"][0]


SENTINEL = "sentinel monitor m 192.0.2.1 6379 2\nbind {host}\n"
ETCD = "listen-peer-urls: http://{host}:2380\n"
SERVER = 'server = true\nbootstrap_expect = 3\nbind_addr = "{host}"\n'
VAULT = 'api_addr = "http://{host}:8200"\n'
MEMBER = "scope: s\netcd3:\n  host: e\nbootstrap:\n  dcs:\n    ttl: 30\nrestapi:\n  listen: {host}:8008\n"
IDENTITIES = {
    "sentinel myid": ("s.conf", SENTINEL + "sentinel myid {value}"),
    "sentinel myid, loopback first": (
        "s.conf",
        SENTINEL.replace("bind", "bind 127.0.0.1") + "sentinel myid {value}",
    ),
    "etcd name": ("e.yml", ETCD + "name: {value}"),
    "etcd address": ("e.yml", ETCD + "initial-advertise-peer-urls: http://{value}:2380"),
    "consul name": ("c.hcl", SERVER + 'node_name = "{value}"'),
    "consul id": ("c.hcl", SERVER + 'node_id = "{value}"'),
    "nomad name": ("n.hcl", 'name = "{value}"\nbind_addr = "{host}"\nserver {{ enabled = true }}'),
    "vault id": ("v.hcl", VAULT + 'storage "raft" {{ node_id = "{value}" }}'),
    "vault address": ("v.hcl", VAULT + 'cluster_addr = "http://{value}:8201"\nstorage "raft" {{}}'),
    "patroni name": ("p.yml", MEMBER + "name: {value}"),
    "patroni API": ("p.yml", MEMBER + "  connect_address: {value}:8008"),
    "patroni database": ("p.yml", MEMBER + "postgresql:\n  connect_address: {value}:5432"),
}
HOSTS = ("192.0.2.11", "192.0.2.12", "192.0.2.13")


def check_identities(case: str, hosts: tuple[str, ...], values: tuple[str, ...]) -> leadersim.Check:
    name, text = IDENTITIES[case]
    files = {}
    for folder, host, value in zip("abc", hosts, values, strict=True):
        files[f"{folder}/{name}"] = text.format(host=host, value=value)
    sizes = {"s.conf": ["replicas=2"], "p.yml": ["servers=3"]}
    return check(files, "members=3", *sizes.get(name, []))


@pytest.mark.parametrize("case", IDENTITIES)
def test_members_with_the_same_identity_fail(case: str) -> None:
    name, _ = IDENTITIES[case]
    result = check_identities(case, HOSTS, ("x", "y", "x"))
    assert (result.status, list_codes(result)) == ("fail", ["duplicate-identity"])
    assert result.findings[0].fields["files"] == [f"a/{name}", f"c/{name}"]


@pytest.mark.parametrize("case", IDENTITIES)
@pytest.mark.parametrize("values", [("x", "y", "z"), ("${NODE}",) * 3])
@pytest.mark.slow  # `check` needs Patroni for its files
def test_different_identities_and_placeholders_pass(case: str, values: tuple[str, ...]) -> None:
    assert check_identities(case, HOSTS, values).status == "pass"


@pytest.mark.parametrize("case", IDENTITIES)
def test_identical_files_may_be_clones_or_copies(case: str) -> None:
    result = check_identities(case, ("0.0.0.0",) * 3, ("x",) * 3)
    assert (result.status, list_codes(result)) == ("inconclusive", ["identity-unclear"])


@pytest.mark.parametrize("case", IDENTITIES)
def test_a_word_in_capitals_is_compared_like_any_other(case: str) -> None:
    assert list_codes(check_identities(case, HOSTS, ("NODE1", "NODE2", "NODE1"))) == ["duplicate-identity"]


def test_an_identity_that_was_not_compared_gets_one_note() -> None:
    write(dict.fromkeys(["a.hcl", "b.hcl"], 'server = true\nnode_name = "${HOSTNAME}"'))
    (election,) = read(["a.hcl", "b.hcl"]).elections
    assert [note.split()[0] for note in election.notes] == ["node_name"]


NAMED = {
    "c.hcl": 'server = true\nnode_name = "NAME"\n',
    "n.hcl": 'name = "NAME"\nserver { enabled = true }\n',
    "v.hcl": 'storage "raft" { node_id = "NAME" }\n',
    "lock.hcl": 'storage "consul" {}\napi_addr = "http://NAME"\n',
    "s.conf": "sentinel monitor m a 1 2\nsentinel myid NAME\n",
    "e.yml": "name: NAME\npre-vote: true\n",
    "p.yml": "name: NAME\nscope: s\nbootstrap: {dcs: {}}\netcd3: {host: e}\n",
}
ADVERTISE = 'bind_addr = "0.0.0.0"\nadvertise_addr = "h"\n'
ANNOUNCE = "sentinel announce-ip h\n"
PEER_URLS = "initial-advertise-peer-urls: "


@pytest.mark.parametrize(
    ("name", "first", "second", "is_shared"),
    [
        ("c.hcl", ADVERTISE, ADVERTISE, True),
        ("c.hcl", ADVERTISE, ADVERTISE + "ports { server = 8300, serf_lan = 9301 }", True),
        ("c.hcl", ADVERTISE, ADVERTISE + "ports { server = 9300 }", True),
        ("c.hcl", ADVERTISE, ADVERTISE + "ports { server = 9300, serf_lan = 9301 }", False),
        ("c.hcl", ADVERTISE, 'bind_addr = "h"', True),
        ("c.hcl", 'bind_addr = "h"\nadvertise_addr = "g"', 'bind_addr = "h"', False),
        ("c.hcl", 'bind_addr = "[::]"', 'bind_addr = "[::]"', False),
        ("c.hcl", 'bind_addr = "{{ GetPrivateIP }}"', 'bind_addr = "{{ GetPrivateIP }}"', False),
        ("n.hcl", 'advertise { rpc = "h" }', 'advertise { rpc = "h:4647" }', True),
        ("n.hcl", 'advertise { serf = "2001:db8::1" }', 'advertise { serf = "[2001:db8::1]:4648" }', True),
        ("n.hcl", 'advertise { rpc = "h" }', 'advertise { rpc = "h" }\nports { rpc = 5647 }', False),
        ("v.hcl", 'cluster_addr = "https://h:8201"', 'cluster_addr = "http://H:8201/"', True),
        ("v.hcl", 'api_addr = "https://balancer"', 'api_addr = "https://balancer"', False),
        ("lock.hcl", 'cluster_addr = "https://h:8201"', 'cluster_addr = "https://h:8201"', True),
        ("s.conf", ANNOUNCE, ANNOUNCE + "port 26379", True),
        ("s.conf", ANNOUNCE, ANNOUNCE + "port 5000\nsentinel announce-port 26379", True),
        ("s.conf", ANNOUNCE, ANNOUNCE + "sentinel announce-port 0", True),
        ("s.conf", ANNOUNCE, ANNOUNCE + "port 5000", False),
        ("s.conf", "bind h", "bind h", True),
        ("s.conf", "bind 127.0.0.1 g", "bind 127.0.0.1 h", False),
        ("s.conf", "bind 127.0.0.1 -::1 h", "bind h 127.0.0.1", True),
        ("s.conf", "bind g h", "bind h g", True),
        ("s.conf", "bind bridge g", "bind bridge h", False),
        ("s.conf", "bind 0.0.0.0 # all", "bind 0.0.0.0 # all", False),
        ("e.yml", PEER_URLS + "http://g:2380,http://h:2380", PEER_URLS + "http://h:2380", True),
        ("e.yml", PEER_URLS + "http://h:2380", PEER_URLS + "http://h:2381", False),
        ("p.yml", "restapi: {listen: 'h:8008'}", "restapi: {connect_address: 'h:8008'}", True),
        ("p.yml", "restapi: {listen: ':8008'}", "restapi: {listen: ':8008'}", False),
    ],
)
def test_members_must_advertise_different_addresses(
    name: str, first: str, second: str, is_shared: bool
) -> None:
    files = {
        f"a/{name}": NAMED[name].replace("NAME", "a") + first,
        f"b/{name}": NAMED[name].replace("NAME", "b") + second,
    }
    assert ("duplicate-identity" in list_codes(check(files))) == is_shared


def test_an_address_is_found_in_a_file_of_its_own() -> None:
    files = {}
    for host in "ab":
        files[f"{host}/server.hcl"] = NAMED["c.hcl"].replace("NAME", host)
        files[f"{host}/address.hcl"] = ADVERTISE
    assert check(files, "members=3").status == "fail"
    assert check(files | {"b/ports.hcl": "ports { server = 1, serf_lan = 2 }"}, "members=3").status == "pass"


@pytest.mark.parametrize(
    "files",
    [
        {"e.yml": "initial-cluster: a=http://localhost:1,b=http://localhost:2,c=http://localhost:2"},
        {"zoo.cfg": f"{ZOO}server.1=localhost:1:2\nserver.2=localhost:3:4;5\nserver.3=localhost:3:4;6"},
    ],
)
def test_a_list_of_voters_with_a_repeated_address_does_not_pass(files: Files) -> None:
    assert list_codes(check(files)) == ["not-supported"]


def test_a_file_that_is_named_twice_is_one_member() -> None:
    write({"a.hcl": CONSUL["a.hcl"] + '\nnode_name = "x"'})
    Path("link.hcl").symlink_to("a.hcl")
    assert leadersim.check(["a.hcl", "./a.hcl", "link.hcl"], detail="findings").status == "pass"


def test_an_identity_is_found_in_another_file_of_the_agent() -> None:
    files = {}
    for host in HOSTS:
        files[f"{host}/server.hcl"] = SERVER.format(host=host)
        files[f"{host}/node.hcl"] = 'node_name = "x"'
    (finding,) = check(files).findings
    assert finding.code == "duplicate-identity"
    assert finding.fields["files"] == [f"{host}/node.hcl" for host in HOSTS[:2]]


def test_a_file_beside_several_agents_names_none_of_them() -> None:
    files = {f"{host}.hcl": SERVER.format(host=host) for host in HOSTS}
    assert check(files | {"client.hcl": 'node_name = "x"'}).status == "pass"


def test_sentinel_does_not_start_if_two_known_sentinels_have_the_same_id() -> None:
    text = sentinel(3)["sentinel.conf"].replace("id1", "id0")
    assert list_codes(check({"sentinel.conf": text})) == ["would-not-start"]


def test_a_number_that_zookeeper_gives_to_two_servers_is_reported() -> None:
    servers = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nserver.3=d:1:2\n"
    (finding,) = check({"zoo.cfg": servers + "initLimit=10\nsyncLimit=5"}).findings
    assert (finding.code, finding.as_dict()["line"]) == ("setting-without-effect", 3)


@pytest.mark.parametrize(("last", "names"), [("d:1", ["c"]), ("c:2", [])])
def test_a_name_that_etcd_gives_to_two_hosts_is_reported(last: str, names: list[str]) -> None:
    result = check({"e.yml": f"initial-cluster: a=http://a:1,c=http://c:1,b=http://b:1,c=http://{last}"})
    assert result.status == "pass"
    assert [each.fields["name"] for each in result.findings if each.code == "repeated-member-name"] == names


def check_replicas(replicas: int, flag: str, variables: str = "") -> leadersim.Check:
    container = f"{{name: c, image: web, args: [--leader-elect, '{flag}'], env: [{variables}]}}"
    spec = f"{{replicas: {replicas}, template: {{spec: {{containers: [{container}]}}}}}}"
    files = {"d.yaml": f"kind: Deployment\nmetadata: {{name: web}}\nspec: {spec}"}
    return check(files, "lease_duration=15s", "renew_deadline=10s", "retry_period=2s")


@pytest.mark.parametrize(
    ("replicas", "flag", "is_shared"),
    [
        (2, "--leader-election-identity=web", True),
        (2, "--leader-election-identity=POD_NAME", True),
        (1, "--leader-election-identity=web", False),
        (2, "--leader-election-identity=$(POD_NAME)", True),  # Kubernetes leaves an undefined one as it is
        (2, "--leader-election-id=web", False),
    ],
)
def test_replicas_must_not_share_a_fixed_identity(replicas: int, flag: str, is_shared: bool) -> None:
    assert check_replicas(replicas, flag).status == ("inconclusive" if is_shared else "pass")


@pytest.mark.parametrize(
    ("source", "is_shared"),
    [
        ("value: web", True),
        ("value: 'web-$(POD)'", False),
        ("valueFrom: {fieldRef: {fieldPath: metadata.name}}", False),
        ("valueFrom: {fieldRef: {fieldPath: metadata.namespace}}", True),
        ("valueFrom: {configMapKeyRef: {name: web, key: id}}", True),
    ],
)
@pytest.mark.parametrize(
    ("flag", "name"), [("--leader-election-identity=$(ID)", "ID"), ("--debug", "LEADER_ELECTION_IDENTITY")]
)
def test_a_variable_differs_between_replicas_only_if_it_comes_from_the_pod(
    flag: str, name: str, source: str, is_shared: bool
) -> None:
    pod = "{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}"
    result = check_replicas(2, flag, f"{pod}, {{name: {name}, {source}}}")
    assert result.status == ("inconclusive" if is_shared else "pass")
