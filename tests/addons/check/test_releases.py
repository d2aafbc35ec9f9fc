"""`check` keeps up with new releases, and does not pass one that is older than its model."""

import re
import shlex
from pathlib import Path

import pytest

import leadersim
from protocols.api import SECOND
from tests.addons.check.support import Run, codes, list_codes, pod, told, written

SERVER = "server = true\nbootstrap_expect = 3\n"
SENTINEL = "sentinel monitor main 127.0.0.1 6379 2\n"


@pytest.mark.parametrize(
    ("image", "is_older"),
    [
        ("consul:1.7.3", True),
        ("hashicorp/consul:1.13.3", True),
        ("hashicorp/consul:1.13.4", False),
        ("hashicorp/consul:1.13", False),
        ("hashicorp/consul:latest", False),
        ("hashicorp/nomad:1.3", True),
        ("hashicorp/vault-enterprise:1.11.4-ent", True),
        ("hashicorp/vault:2.0.1", False),
    ],
)
@pytest.mark.parametrize("form", [pod("image: 'IMAGE'"), "services: {a: {image: 'IMAGE'}}"])
def test_an_image_that_is_older_than_the_model_is_not_supported(
    tmp_path: Path, form: str, image: str, is_older: bool
) -> None:
    """Any other server in a manifest or a Compose file is an error, which asks for its own files."""
    found = written(tmp_path, a_yaml=form.replace("IMAGE", image))

    assert codes(found) == ["not-supported" if is_older else "unreadable-file"]


def test_an_old_vault_agent_is_no_server(tmp_path: Path) -> None:
    found = written(tmp_path, a_yaml=pod("image: 'vault:1.9.0', args: [agent]"))

    assert "not-supported" not in codes(found)


@pytest.mark.parametrize(
    "files",
    [{"a.hcl": SERVER, "a.yaml": pod("image: 'consul:1.7.3'")}, {"a.hcl": SERVER + "raft_protocol = 2\n"}],
)
def test_the_check_of_an_older_consul_is_inconclusive(tmp_path: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (tmp_path / name).write_text(text, "utf-8")

    result = leadersim.check([tmp_path / name for name in files], require=["failover_time.p50 < 1min"])

    assert result.status == "inconclusive"


@pytest.mark.parametrize("program", ["kube-scheduler", "kube-controller-manager"])
@pytest.mark.parametrize(("tag", "checks_holder"), [("v1.38.0", 1), ("v1.37.4", 0), ("latest", 0)])
def test_kubernetes_releases_only_its_own_lease_since_1_38(
    tmp_path: Path, program: str, tag: str, checks_holder: int
) -> None:
    (election,) = written(tmp_path, pod(f"image: 'registry.k8s.io/{program}:{tag}'")).elections

    assert election.values["lease_duration"] == 15 * SECOND
    assert election.settings["lease_duration"].origin == "default"
    assert election.values.get("release_checks_holder", 0) == checks_holder


def test_kube_controller_manager_1_38_is_simulated_although_it_releases_no_lease(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(pod("image: 'kube-controller-manager:v1.38.0'"), "utf-8")

    assert leadersim.check([tmp_path / "a.yaml"], members=3, detail="findings").status == "pass"


@pytest.mark.parametrize(
    ("line", "is_rejected"),
    [
        ("tls-verify-hostnames no", False),
        ("an-option-of-next-year main 5", False),
        ("down-after main 5000", True),
        ("failover_timeout main 5000", True),
        ("paralel-syncs main 1", True),
        ("set main down-after-milliseconds 5000", True),
    ],
)
def test_sentinel_rejects_an_unknown_option_only_if_it_resembles_an_election_setting(
    tmp_path: Path, line: str, is_rejected: bool
) -> None:
    found = written(tmp_path, f"{SENTINEL}sentinel {line}\n")

    assert ("would-not-start" in codes(found)) is is_rejected


@pytest.mark.parametrize(
    ("resource", "arguments"),
    [
        (
            "kind: RedisFailover\nspec:\n  redis: {replicas: 3}\n"
            "  sentinel: {replicas: 5, customConfig: [down-after-milliseconds 2000, auth-pass 123]}",
            "sentinel --members 5 --replicas 2 --set quorum=3 --set down_after_milliseconds=2s",
        ),
        (
            "kind: ZookeeperCluster\nspec: {replicas: 3, config: {tickTime: 500, syncLimit: 2}}",
            "zookeeper --members 3 --set tick_time=500ms --set init_limit=N --set sync_limit=2",
        ),
        (
            "kind: ClusterConfiguration\netcd: {local: {extraArgs: [{name: election-timeout, value: 2000}]}}",
            "etcd --members N --set election_timeout=2s",
        ),
        (
            "kind: postgresql\nspec: {numberOfInstances: 2, patroni: {ttl: 40, synchronous_mode: true}}",
            "patroni --members 2 --set servers=N --set ttl=40s --set synchronous_mode=true",
        ),
        ("kind: Vault\nspec: {size: 3}", "vault --members 3"),
    ],
)
def test_the_refusal_of_an_operators_resource_has_a_command_that_works(
    run_check: Run, resource: str, arguments: str
) -> None:
    Path("a.yaml").write_text(resource, "utf-8")

    code, output, errors = run_check("a.yaml")

    assert code == 2
    assert re.findall("`leadersim check (.*?)`", output + errors) == [arguments]
    code, _, _ = run_check(*shlex.split(arguments.replace("N", "3")), "--findings-only")
    assert code != 2


def test_cloudnativepg_gets_no_command_because_it_does_not_use_patroni(tmp_path: Path) -> None:
    found = written(tmp_path, "apiVersion: postgresql.cnpg.io/v1\nkind: Cluster\nspec: {instances: 3}")

    assert codes(found) == ["unreadable-file"]
    assert "patroni" not in told(found)


def test_a_requirement_on_the_stop_of_a_nomad_server_that_leaves_is_undecided(tmp_path: Path) -> None:
    path = tmp_path / "a.hcl"
    path.write_text("leave_on_terminate = true\nserver {\n enabled = true\n bootstrap_expect = 3\n}", "utf-8")

    result = leadersim.check([path], require=["graceful_stop.max < 1min"], detail="findings")

    assert "requirement-undecided" in list_codes(result)


@pytest.mark.slow
def test_a_limit_on_what_a_restart_of_redis_loses_is_beyond_the_model() -> None:
    """The simulated snapshot is less than a minute old, and a real one can be an hour old."""
    settings = ["quorum=2", "down_after_milliseconds=5s", "persistence=rdb", "min_replicas_to_write=0"]
    requirement = "lost_write_period.process_killed < 5min"

    result = leadersim.check(["sentinel"], members=3, replicas=2, settings=settings, require=[requirement])

    assert "requirement-beyond-model" in list_codes(result)


@pytest.mark.parametrize(
    ("line", "is_rejected"),
    [("sentinal down-after-milliseconds main 5000", True), ("user monitor on", False)],
)
def test_sentinel_rejects_a_misspelling_of_its_own_name(tmp_path, line, is_rejected):
    assert ("would-not-start" in codes(written(tmp_path, f"{SENTINEL}{line}\n"))) is is_rejected


PATRONI = "scope: a\nname: n1\netcd3: {host: 'e:2379'}\npostgresql: {}\nbootstrap: {dcs: {%s}}\n"


@pytest.mark.parametrize(
    ("files", "is_misspelt"),
    [
        ({"sentinel.conf": SENTINEL, "redis.conf": "min-replica-to-write 1\nappendonly yes\n"}, True),
        ({"sentinel.conf": SENTINEL, "redis.conf": "min-slaves-to-write 1\nappendonly yes\n"}, False),
        ({"patroni.yml": PATRONI % "loop_wiat: 5"}, True),
        ({"patroni.yml": PATRONI % "synchronus_mode: true"}, True),
        ({"patroni.yml": PATRONI % "primary_stop_timeout: 5, synchronous_node_count: 1"}, False),
    ],
)
def test_a_misspelt_setting_of_a_database_is_reported(tmp_path, files, is_misspelt):
    for name, text in files.items():
        (tmp_path / name).write_text(text, "utf-8")

    checked = leadersim.check([tmp_path / name for name in files], members=3, detail="findings")

    assert ("should be spelled" in " ".join(str(checked).split())) is is_misspelt
