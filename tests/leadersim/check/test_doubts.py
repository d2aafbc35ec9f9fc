"""What was not read never passes, so only the values that it can change are in doubt."""

from __future__ import annotations

from pathlib import Path

import pytest

import leadersim
from leadersim._check.results import Check
from tests.leadersim.check.test_database_readers import MONITOR
from tests.leadersim.check.test_members import compose
from tests.leadersim.check.test_named_files import DOWN, TIMEOUT, UNIT, ZOO
from tests.leadersim.check.test_statements import deployment, write


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def check(files: dict[str, str], *settings: str) -> Check:
    write(files)
    return leadersim.check(list(files), settings=settings, detail="findings")


def list_codes(result: Check) -> list[str]:
    return [finding.code for finding in result.findings]


def find_doubts(result: Check) -> set[str]:
    return {
        key for finding in result.findings if finding.code == "value-uncertain" for key in finding.missing
    }


def test_an_unread_include_is_inconclusive_until_its_values_are_stated() -> None:
    files = {"s.conf": f"{MONITOR}{DOWN.format(3000)}include b.conf"}
    result = check(files)
    assert result.status == "inconclusive"
    assert "guessed-timers" not in list_codes(result)
    assert check(files, *(option.split()[1] for option in result.as_dict()["set"])).status == "pass"


def test_an_include_overrides_neither_the_quorum_nor_a_later_line() -> None:
    result = check({"s.conf": f"{MONITOR}include b.conf\n{DOWN.format(3000)}"}, "members=3", "replicas=2")
    assert find_doubts(result) == {"failover_timeout", "parallel_syncs"}


@pytest.mark.parametrize(
    "server",
    [
        {"r.conf": "min-replicas-max-lag 5\ninclude b.conf\nmin-replicas-to-write 1"},
        {"r.service": "ExecStart=redis-server /b.conf --min-replicas-to-write 1"},
    ],
)
def test_an_unread_file_of_redis_does_not_override_what_follows_it(server: dict[str, str]) -> None:
    assert find_doubts(check({"s.conf": MONITOR} | server)) == {"min_replicas_max_lag", "persistence"}


def test_the_second_value_of_a_flag_of_redis_is_not_a_file() -> None:
    result = check({"s.conf": MONITOR, "r.service": "ExecStart=redis-server --replicaof a 6379"})
    assert find_doubts(result) == set()


def test_redis_servers_that_differ_are_a_warning_and_no_doubt() -> None:
    result = check(
        {"s.conf": MONITOR, "a.conf": "min-replicas-to-write 1", "b.conf": "replicaof a 1"}, "members=3"
    )
    assert "members-differ" in list_codes(result)
    assert result.status == "pass"


@pytest.mark.parametrize(
    ("script", "status"),
    [
        ("cp /c/a.conf /tmp/b.conf && redis-sentinel /tmp/b.conf", "fail"),
        ("cp /c/a.conf /tmp && redis-sentinel /tmp/a.conf", "fail"),
        ("cp /c/other.conf /c/a.conf && redis-sentinel /c/a.conf", "inconclusive"),
        ("cp /c/a.conf /b.conf && sed -i s/4/2/ /b.conf && redis-sentinel /b.conf", "inconclusive"),
    ],
)
def test_an_unreachable_quorum_is_followed_through_a_plain_copy(script: str, status: str) -> None:
    service = {"image": "redis", "command": ["sh", "-c", script], "volumes": ["./a.conf:/c/a.conf"]}
    files = compose(s=service) | {"a.conf": "sentinel monitor m a 6379 4"}
    assert check(files, "members=3").status == status


@pytest.mark.parametrize(
    "command",
    ["-/usr/bin/sudo /sbin/modprobe softdog", "/bin/rm -f /run/a.pid", "sh -c 'echo never > /sys/a'"],
)
def test_a_harmless_command_raises_no_doubt(command: str) -> None:
    unit = f"ExecStartPre={command}\nExecStart=zkServer.sh start /zoo.cfg"
    assert find_doubts(check({"zoo.cfg": ZOO, "z.service": unit})) == set()


SLOW = compose(a={"image": "etcd", "env_file": "e", "environment": {"ETCD_HEARTBEAT_INTERVAL": 500}})


def test_a_written_timer_is_suggested_as_it_is_even_if_the_program_rejects_it() -> None:
    assert "--set heartbeat_interval=500ms" in check(SLOW, "election_timeout=1s").as_dict()["set"]
    assert check(SLOW, "election_timeout=1s", "heartbeat_interval=500ms").status == "fail"


def test_a_statement_that_replaces_a_written_value_is_noted() -> None:
    assert "value-replaced" in list_codes(check(SLOW, "election_timeout=1s", "heartbeat_interval=100ms"))


def test_the_number_of_listed_members_is_suggested_as_it_is() -> None:
    files = {"zoo.cfg": f"{ZOO}server.1=a:1:2\nserver.2=b:1:2", "a.sh": "sed -i s/a/b/ zoo.cfg"}
    assert "--set members=2" in check(files).as_dict()["set"]


def test_no_value_is_suggested_if_the_members_write_different_ones() -> None:
    result = check({"a.conf": MONITOR, "b.conf": f"{MONITOR}{DOWN.format(90000)}include c.conf"})
    assert "down_after" not in " ".join(result.as_dict()["set"])


def test_a_unit_names_its_environment_file_by_a_specifier() -> None:
    result = check({"etcd.service": f"{UNIT}EnvironmentFile=-/etc/default/%p", "etcd": f"{TIMEOUT}=5000"})
    (election,) = result.as_dict()["elections"]
    assert election["settings"]["election_timeout"]["location"] == "etcd:1"


@pytest.mark.parametrize("image", ["etcd", "zookeeper"])
def test_services_that_lack_the_same_environment_file_are_one_election(image: str) -> None:
    files = compose(**{name: {"image": image, "env_file": "e"} for name in "abc"})
    assert len(check(files).as_dict()["elections"]) == 1


def test_an_undefined_variable_asks_for_the_source_that_was_not_read() -> None:
    text = deployment("--leader-elect-lease-duration=$(L)", more="envFrom: [{configMapRef: {name: cfg}}]")
    assert "ConfigMap cfg" in check({"a.yaml": text}).findings[0].text


def test_a_session_timeout_that_the_servers_do_not_grant_is_a_warning() -> None:
    write({"zoo.cfg": ZOO})
    assert "grant 10" in str(leadersim.check("zoo.cfg", session_timeout="60s", detail="findings"))


def test_a_guessed_size_is_listed_although_nothing_is_simulated() -> None:
    result = check({"s.conf": MONITOR, "r.conf": "min-replicas-to-write 2"}, "replicas=2")
    assert "--set members=3" in result.as_dict()["set"]


def test_a_mistake_of_one_member_does_not_name_the_file_of_another() -> None:
    member = "initial-cluster: a=http://a:1,b=http://b:1\nelection-timeout: "
    assert "a.yml" not in str(check({"a.yml": f"{member}1000", "b.yml": f"{member}400"}))


def test_a_variable_in_the_second_redis_server_is_a_doubt() -> None:
    files = {"s.conf": MONITOR, "a.conf": "min-replicas-to-write 1", "b.conf": "min-replicas-to-write ${N}"}
    assert find_doubts(check(files)) == {"min_replicas_to_write"}
