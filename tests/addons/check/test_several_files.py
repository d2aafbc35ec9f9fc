"""A deployment gets the same answer however it is spread over files and hosts."""

from pathlib import Path

import pytest

from leadersim._addons.check.election import ConfiguredElection
from leadersim._addons.check.readers import read
from protocols.api import SECOND
from tests.addons.check.database_forms import DOWN, MONITOR
from tests.addons.check.reader_forms import ZOO
from tests.addons.check.support import check, list_codes
from tests.support.files import write

CONSUL = "server = true\nbootstrap_expect = 3"
ACL = "acl { enabled = true }"
PATRONI = "scope: s\nrestapi: {listen: '0.0.0.0:1'}\netcd3: {host: e}\n"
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
    assert read_one({"s.conf": MONITOR + line}).status != "invalid"


def test_a_file_that_begins_with_an_include_contributes() -> None:
    assert (
        check(
            {"s.conf": f"include b.conf\n{MONITOR}", "b.conf": DOWN.format(9000)}, "members=3", "replicas=2"
        ).status
        == "pass"
    )


@pytest.mark.parametrize(
    ("name", "text", "part", "content"),
    [
        ("s.conf", f"{MONITOR}include /b.conf", "b.conf", DOWN.format(9000)),
        ("zoo.cfg", f"{ZOO}dynamicConfigFile=/d", "d", "server.1=a:1:2"),
    ],
)
def test_shared_files_ask_for_a_copy_per_host(name: str, text: str, part: str, content: str) -> None:
    parts = copy_to_hosts(part, content)
    (finding,) = check({name: text} | parts).findings
    assert finding.code == "unreadable-file"
    assert "a copy" in finding.text
    size = ["members=3", "replicas=2"] if MONITOR in text else []
    assert check(copy_to_hosts(name, text) | parts, *size).status == "pass"


def test_a_wildcard_includes_the_files_of_its_folder_if_all_are_named() -> None:
    files = {"s.conf": MONITOR, "r.conf": "appendonly yes\ninclude /etc/conf.d/*.conf"}
    files |= {"conf.d/2.conf": "min-replicas-max-lag 2", "conf.d/1.conf": "min-replicas-max-lag 1"}
    assert read_one(files).values["min_replicas_max_lag"] == 2 * SECOND
    assert read_one(files).has_all_settings
    write({"conf.d/3.conf": ""})
    assert "min_replicas_max_lag" in read_one(files).missing


def test_a_redis_server_in_another_folder_is_compared_too() -> None:
    files = {"s.conf": MONITOR, "r.conf": "appendonly yes", "b/r.conf": "appendonly no"}
    assert "members-differ" in list_codes(check(files))


def test_a_wildcard_includes_the_files_of_its_own_host() -> None:
    files = {"s.conf": MONITOR} | copy_to_hosts("r.conf", "appendonly yes\ninclude /etc/conf.d/*.conf")
    files |= copy_to_hosts("conf.d/1.conf", "appendonly yes") | {"b/conf.d/1.conf": "appendonly no"}
    result = check(files)
    assert "members-differ" in list_codes(result)
    assert read_one(files).has_all_settings


def test_the_other_files_of_an_agent_contribute() -> None:
    assert check({"c.hcl": CONSUL, "acl.hcl": ACL, "web.json": '{"service": {}}'}).status == "pass"


def test_nomad_takes_its_autopilot_from_another_file_of_its_folder() -> None:
    files = {"nomad.d/a.hcl": "server { enabled = true }", "nomad.d/b.hcl": "autopilot { min_quorum = 3 }"}
    assert read_one(files).values["min_quorum"] == 3


def test_consul_has_its_default_once_its_whole_folder_is_named() -> None:
    assert check({"consul.d/a.hcl": CONSUL}).status == "pass"
    write({"consul.d/b.hcl": ""})
    assert check({"consul.d/a.hcl": CONSUL}).status == "error"


def test_a_mistake_of_one_member_does_not_name_the_file_of_another() -> None:
    member = "initial-cluster: a=http://a:1,b=http://b:1\nelection-timeout: "
    assert "a.yml" not in str(check({"a.yml": f"{member}1000", "b.yml": f"{member}400"}))


def test_a_member_of_patroni_that_creates_no_cluster_does_not_tell_its_timers() -> None:
    assert read_one({"p.yml": PATRONI}).settings["ttl"].origin == "missing"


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


@pytest.mark.parametrize("number", ["33_554_432", "0x100", "-1", "1e6"])
def test_a_number_that_patroni_reads_is_not_replaced_with_the_default(number: str) -> None:
    assert "maximum_lag_on_failover" in read_one({"p.yml": f"maximum_lag_on_failover: {number}"}).missing


@pytest.mark.parametrize("head", ["# A comment\n---\n", "%YAML 1.1\n---\n"])
@pytest.mark.slow  # `check` needs Patroni for its files
def test_the_head_of_a_yaml_file_is_no_document(head: str) -> None:
    assert check({"p.yml": head + PATRONI + BOOTSTRAP}, "members=3", "servers=3").status == "pass"


@pytest.mark.parametrize("null", ["Null", "NULL"])
def test_every_spelling_of_null_is_no_value(null: str) -> None:
    assert read_one({"e.yml": f"election-timeout: 2000\nheartbeat-interval: {null}"}).has_all_settings


def test_a_folder_is_the_same_by_its_absolute_path(tmp_path: Path) -> None:
    files = copy_to_hosts("s.conf", f"{MONITOR}include /b.conf")
    files |= {str(tmp_path / host / "b.conf"): DOWN.format(9000) for host in "abc"}
    assert check(files, "members=3", "replicas=2").status == "pass"


def test_a_creator_with_the_defaults_of_patroni_is_compared_too() -> None:
    files = {"a.yml": PATRONI + BOOTSTRAP, "b.yml": PATRONI + "bootstrap: {dcs: {}}"}
    assert "members-differ" in list_codes(check(files))


def test_a_variable_in_another_file_of_consul_is_not_replaced_with_the_default() -> None:
    assert read_one({"a.hcl": CONSUL, "b.hcl": 'performance = "${P}"'}).missing == ["raft_multiplier"]
