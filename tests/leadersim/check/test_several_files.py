"""A deployment gets the same answer however it is spread over files and hosts."""

from __future__ import annotations

from pathlib import Path

import pytest

from leadersim._check.election import ConfiguredElection
from leadersim._check.readers import read
from protocols.api import SECOND
from tests.leadersim.check.test_database_readers import MONITOR
from tests.leadersim.check.test_doubts import check, find_doubts, list_codes
from tests.leadersim.check.test_members import compose, peers
from tests.leadersim.check.test_named_files import DOWN, TIMEOUT, UNIT, ZOO
from tests.leadersim.check.test_statements import write

CONSUL = "server = true\nbootstrap_expect = 3"
ACL = "acl { enabled = true }"
PATRONI = "scope: s\nrestapi: {listen: 'localhost:1'}\netcd3: {host: e}\n"
BOOTSTRAP = "bootstrap: {dcs: {loop_wait: 5}}\n"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def read_one(files: dict[str, str]) -> ConfiguredElection:
    write(files)
    (election,) = read(files).elections
    return election


def copy_to_hosts(name: str, text: str) -> dict[str, str]:
    return {f"{host}/{name}": text for host in "abc"}


@pytest.mark.parametrize("hosts", ["ab", "abc", "abcde"])
def test_members_of_etcd_that_joined_one_by_one_are_one_cluster(hosts: str) -> None:
    files = {
        f"{host}.yml": f"initial-cluster: {peers(*hosts[: index + 1])}\n"
        f"initial-cluster-state: {'existing' if index else 'new'}"
        for index, host in enumerate(hosts)
    }
    assert read_one(files).members == len(hosts)


def test_a_member_of_etcd_that_replaced_another_does_not_enlarge_the_cluster() -> None:
    files = {f"{host}.yml": f"initial-cluster: {peers(*'abc')}" for host in "ab"}
    files["d.yml"] = f"initial-cluster: {peers(*'abd')}\ninitial-cluster-state: existing"
    assert read_one(files).members == 3


@pytest.mark.parametrize(
    "text",
    [
        f"initial-cluster: {peers(*'ab')},c=http://HOST:2380",
        "initLimit=5\nsyncLimit=2\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=HOST:1:2",
    ],
)
def test_founders_that_list_different_voters_are_one_cluster_of_uncertain_size(text: str) -> None:
    files = {"a": text.replace("HOST", "c"), "b": text.replace("HOST", "d")}
    assert read_one(files).size.known.is_guess
    assert find_doubts(check(files)) == {"members"}


@pytest.mark.parametrize(
    "line",
    ["sentinel quorum m 4", "sentinel failover-timeout m", "sentinel auth-pass x y", "failover-timeout m 4"],
)
def test_a_line_with_which_sentinel_does_not_start_is_an_error(line: str) -> None:
    assert read_one({"s.conf": f"{MONITOR}include b.conf", "b.conf": line}).status == "invalid"


@pytest.mark.parametrize(
    "line",
    [
        "sentinel",
        'SENTINEL announce-ip ""',
        "sentinel auth-pass m 'a b'",
        "sentinel auth-pass m a\\",
        "sentinel rename-command m a b",
        "rename-command CONFIG b",
    ],
)
def test_a_line_with_which_sentinel_starts_is_no_error(line: str) -> None:
    assert read_one({"s.conf": MONITOR + line}).status == "ok"


def test_a_misspelled_flag_of_etcd_is_an_error() -> None:
    assert read_one({"e.sh": "etcd --election-timout=5000"}).status == "invalid"


def test_a_file_that_begins_with_an_include_contributes() -> None:
    assert (
        check({"s.conf": f"include b.conf\n{MONITOR}", "b.conf": DOWN.format(9000)}, "members=3").status
        == "pass"
    )


@pytest.mark.parametrize(
    ("command", "name", "text"),
    [
        ("patroni", "p.yml", PATRONI + BOOTSTRAP),
        ("redis-sentinel", "s.conf", MONITOR),
        ("zkServer.sh start", "zoo.cfg", ZOO),
    ],
)
def test_a_shared_unit_that_adds_no_setting_serves_every_host(command: str, name: str, text: str) -> None:
    files = {"a.service": f"ExecStart={command} /etc/{name}"} | copy_to_hosts(name, text)
    assert check(files, "members=3").status == "pass"


@pytest.mark.parametrize(
    ("name", "text", "part", "content"),
    [
        ("e.service", f"{UNIT}EnvironmentFile=/etc/env", "env", f"{TIMEOUT}=3000"),
        ("e.service", UNIT, "e.service.d/a.conf", f"[Service]\nEnvironment={TIMEOUT}=3000"),
        ("e.service", "ExecStart=etcd --config-file /e.yml", "e.yml", "election-timeout: 3000"),
        ("e.sh", ". /etc/env\netcd --name a", "env", f"export {TIMEOUT}=3000"),
        ("c.service", "ExecStart=consul agent -config-file /c.hcl", "c.hcl", CONSUL),
        ("s.conf", f"{MONITOR}include /b.conf", "b.conf", DOWN.format(9000)),
        ("zoo.cfg", f"{ZOO}dynamicConfigFile=/d", "d", "server.1=a:1:2"),
    ],
)
def test_other_shared_files_ask_for_a_copy_per_host(name: str, text: str, part: str, content: str) -> None:
    parts = copy_to_hosts(part, content)
    (finding,) = check({name: text} | parts).findings
    assert finding.code == "unreadable-file"
    assert "a copy" in finding.text
    size = ["members=3"] if MONITOR in text else []
    assert check(copy_to_hosts(name, text) | parts, *size).status == "pass"


def test_a_wildcard_includes_the_files_of_its_folder_if_all_are_named() -> None:
    files = {"s.conf": MONITOR, "r.conf": "appendonly yes\ninclude /etc/conf.d/*.conf"}
    files |= {"conf.d/2.conf": "min-replicas-max-lag 2", "conf.d/1.conf": "min-replicas-max-lag 1"}
    assert read_one(files).values["min_replicas_max_lag"] == 2 * SECOND
    assert find_doubts(check(files)) == set()
    write({"conf.d/3.conf": ""})
    assert "min_replicas_max_lag" in find_doubts(check(files))


def test_a_redis_server_in_another_folder_is_compared_too() -> None:
    files = {"s.conf": MONITOR, "r.conf": "appendonly yes", "b/r.conf": "appendonly no"}
    assert "members-differ" in list_codes(check(files))


def test_a_variable_after_the_file_of_redis_may_override_it() -> None:
    files = {"s.conf": MONITOR, "r.conf": "appendonly yes", "r.sh": 'redis-server r.conf "$@"'}
    assert "persistence" in find_doubts(check(files))


def test_a_wildcard_includes_the_files_of_its_own_host() -> None:
    files = {"s.conf": MONITOR} | copy_to_hosts("r.conf", "appendonly yes\ninclude /etc/conf.d/*.conf")
    files |= copy_to_hosts("conf.d/1.conf", "appendonly yes") | {"b/conf.d/1.conf": "appendonly no"}
    result = check(files)
    assert "members-differ" in list_codes(result)
    assert find_doubts(result) == set()


def test_a_wildcard_for_environment_files_is_named_as_the_cause_of_a_refusal() -> None:
    assert "wildcard" in check({"e.service": f"{UNIT}EnvironmentFile=/etc/*.env"}).findings[0].text


def test_the_other_files_of_an_agent_contribute() -> None:
    assert check({"c.hcl": CONSUL, "acl.hcl": ACL, "web.json": '{"service": {}}'}).status == "pass"


def test_nomad_takes_its_autopilot_from_another_file_of_its_folder() -> None:
    files = {"nomad.d/a.hcl": "server { enabled = true }", "nomad.d/b.hcl": "autopilot { min_quorum = 3 }"}
    assert read_one(files).values["min_quorum"] == 3


@pytest.mark.parametrize("text", [CONSUL, ACL])
@pytest.mark.parametrize(
    "starter",
    [
        {"c.service": "ExecStart=consul agent -server -config-dir=/etc/consul.d"},
        compose(c={"image": "consul", "command": "agent -server", "volumes": ["./consul.d:/consul/config"]}),
    ],
)
def test_consul_has_its_default_once_its_whole_folder_is_named(starter: dict[str, str], text: str) -> None:
    assert "pass all its files" in check(starter).findings[0].text
    assert check(starter | {"consul.d/a.hcl": text}).status == "pass"
    write({"consul.d/b.hcl": ""})
    assert check(starter | {"consul.d/a.hcl": text}).status == "inconclusive"


def test_editing_the_file_of_a_sentinel_leaves_other_containers_certain() -> None:
    script = "sh -c 'sed -i s/1/2/ /s.conf; redis-sentinel /s.conf'"
    files = compose(
        s={"image": "redis", "command": script, "volumes": ["./s.conf:/s.conf"]},
        r={"image": "redis", "command": "redis-server --appendonly yes"},
    )
    doubts = find_doubts(check(files | {"s.conf": MONITOR}))
    assert "quorum" in doubts
    assert "persistence" not in doubts


def test_the_arguments_of_a_script_are_named_as_the_cause_of_a_doubt() -> None:
    assert '"$@"' in check({"e.sh": 'etcd --name a "$@"'}).findings[0].text


def test_a_member_of_patroni_that_creates_no_cluster_does_not_tell_its_timers() -> None:
    assert read_one({"p.yml": PATRONI}).settings["ttl"].origin == "guessed"


def test_the_creator_of_a_patroni_cluster_decides_even_without_a_ttl() -> None:
    files = copy_to_hosts("p.yml", PATRONI) | {"c/p.yml": PATRONI + BOOTSTRAP}
    assert read_one(files).values["loop_wait"] == 5 * SECOND


def test_one_scope_in_two_namespaces_of_the_store_is_two_clusters() -> None:
    assert len(check({"a.yml": PATRONI, "b.yml": f"{PATRONI}namespace: /b/"}).as_dict()["elections"]) == 2


def test_the_live_configuration_is_not_given_to_two_clusters_of_one_scope() -> None:
    files = {
        "a.yml": PATRONI + BOOTSTRAP,
        "b.yml": f"{PATRONI}{BOOTSTRAP}namespace: b",
        "c.yml": "loop_wait: 7",
    }
    write(files)
    assert [election.values["loop_wait"] // SECOND for election in read(files).elections] == [5, 5, 7]


def test_a_command_that_edits_the_live_configuration_makes_it_a_guess() -> None:
    files = {"p.yml": PATRONI, "live.yml": "loop_wait: 7", "a.sh": "sed -i s/7/8/ live.yml"}
    assert "loop_wait" in find_doubts(check(files))


@pytest.mark.parametrize("number", ["33_554_432", "0x100", "-1", "1e6"])
def test_a_number_that_patroni_reads_is_not_replaced_with_the_default(number: str) -> None:
    assert read_one({"p.yml": f"maximum_lag_on_failover: {number}"}).status == "unresolved"


@pytest.mark.parametrize("head", ["# A comment\n---\n", "%YAML 1.1\n---\n"])
def test_the_head_of_a_yaml_file_is_no_document(head: str) -> None:
    assert (
        check({"p.service": "ExecStart=patroni /p.yml", "p.yml": head + PATRONI + BOOTSTRAP}).status == "pass"
    )


@pytest.mark.parametrize("null", ["Null", "NULL"])
def test_every_spelling_of_null_is_no_value(null: str) -> None:
    assert read_one({"e.yml": f"election-timeout: 2000\nheartbeat-interval: {null}"}).status == "ok"


def test_a_folder_is_the_same_by_its_absolute_path(tmp_path: Path) -> None:
    files = copy_to_hosts("s.conf", f"{MONITOR}include /b.conf")
    files |= {str(tmp_path / host / "b.conf"): DOWN.format(9000) for host in "abc"}
    assert check(files, "members=3").status == "pass"


def test_a_file_of_a_config_map_with_only_the_autopilot_is_read() -> None:
    text = "kind: ConfigMap\ndata:\n  a.hcl: |\n    bootstrap_expect = 3\n"
    text += "  b.hcl: |\n    autopilot { min_quorum = 3 }\n"
    assert read_one({"c.yml": text}).values["min_quorum"] == 3


def test_a_creator_with_the_defaults_of_patroni_is_compared_too() -> None:
    files = {"a.yml": PATRONI + BOOTSTRAP, "b.yml": PATRONI + "bootstrap: {dcs: {}}"}
    assert "members-differ" in list_codes(check(files))


def test_a_sentinel_behind_an_entry_script_is_no_redis_server() -> None:
    files = compose(
        s={
            "image": "redis",
            "entrypoint": "/e.sh",
            "command": "redis-sentinel /s.conf",
            "volumes": ["./s.conf:/s.conf"],
        },
        a={"image": "redis", "command": "redis-server"},
        b={"image": "redis", "command": "redis-server --replicaof a 6379"},
    ) | {"s.conf": MONITOR}
    assert read_one(files).numbers["replicas"].number == 1
    assert "persistence" not in find_doubts(check(files))
