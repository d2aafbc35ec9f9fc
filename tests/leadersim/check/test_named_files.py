"""The named files are one deployment. An unread include or a rewrite makes a value a guess."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import leadersim
from leadersim._check.readers import read
from leadersim._check.systems.sentinel import RedisSentinel
from tests.leadersim.check.test_database_readers import MEMBER, MONITOR
from tests.leadersim.check.test_members import compose, workload
from tests.leadersim.check.test_readers import told
from tests.leadersim.check.test_statements import codes, deployment, write


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def config_map(name: str, data: dict[str, str]) -> str:
    return json.dumps({"kind": "ConfigMap", "metadata": {"name": name}, "data": data})


def zookeeper_after(script: str) -> dict[str, str]:
    """Return a pod whose init container runs a script."""
    mounts = [{"name": "conf", "mountPath": "/conf"}]
    first = {"name": "init", "image": "busybox", "command": ["sh", "-c", script], "volumeMounts": mounts}
    server = {"name": "zookeeper", "image": "zookeeper:3.9", "volumeMounts": mounts}
    volumes = [{"name": "source", "configMap": {"name": "zk"}}, {"name": "conf", "emptyDir": {}}]
    return {
        "zk.yaml": workload("zk", 3, server, initContainers=[first], volumes=volumes),
        "map.json": config_map("zk", {"zoo.cfg": ZOO}),
    }


DOWN = "sentinel down-after-milliseconds m {}\n"
INCLUDING = {
    "sentinel.conf": f"{MONITOR}{DOWN.format(3000)}include local.conf",
    "local.conf": DOWN.format(60000),
}
ZOO = "tickTime=500\ninitLimit=5\nsyncLimit=2\n"
TIMEOUT = "ETCD_ELECTION_TIMEOUT"
UNIT = f"[Service]\nEnvironment={TIMEOUT}=2000 ETCD_HEARTBEAT_INTERVAL=100\nExecStart=/bin/etcd $MORE\n"
MULTIPLIER = "performance {{ raft_multiplier = {} }}\n"
FROM_MAPS = deployment(more="envFrom: [{configMapRef: {name: a}}, {configMapRef: {name: b}}]")
LAST_FILE_DECIDES = {
    "Redis's include": (INCLUDING, "down_after_milliseconds", "60000"),
    "an include in redis.conf": (
        {"s.conf": MONITOR, "redis.conf": "appendonly yes\ninclude /etc/b.conf", "b.conf": "appendonly no"},
        "persistence", "no",
    ),
    "the file of a Redis server": (
        {"s.conf": MONITOR, "r.service": "ExecStart=redis-server /etc/r.conf", "r.conf": "appendonly yes"},
        "persistence", "yes",
    ),
    "EnvironmentFile": (
        {"etcd.service": f"{UNIT}EnvironmentFile=-/etc/default/etcd", "etcd": f"{TIMEOUT}=5000"},
        "election_timeout", "5000",
    ),
    "a drop-in": (
        {"etcd.service": UNIT, "etcd.service.d/slow.conf": f"[Service]\nEnvironment={TIMEOUT}=5000"},
        "election_timeout", "5000",
    ),
    "source": (
        {"a.sh": "T=2000\nsource /etc/b\netcd --election-timeout $T", "b": "T=5000"},
        "election_timeout", "5000",
    ),
    "etcd's file": (
        {"a.sh": "etcd --election-timeout 2000 --config-file /e.yml", "e.yml": "election-timeout: 5000"},
        "election_timeout", "5000",
    ),
    "a file that is mounted under another name": (
        compose(a={"image": "etcd", "command": "etcd --config-file /b.yml", "volumes": ["./a.yml:/b.yml"]})
        | {"a.yml": "election-timeout: 5000"},
        "election_timeout", "5000",
    ),
    "env_file": (
        compose(a={"image": "etcd", "env_file": ["base/.env", "prod/.env"]})
        | {"base/.env": f"{TIMEOUT}=2000", "prod/.env": f"{TIMEOUT}=5000"},
        "election_timeout", "5000",
    ),
    "envFrom": (
        {"d.yaml": FROM_MAPS, "a.json": config_map("a", {"LEASE_DURATION": "20s"}),
         "b.json": config_map("b", {"LEASE_DURATION": "60s"})},
        "lease_duration", "60s",
    ),
    "Consul's second file": (
        {"c.service": "ExecStart=consul agent -server -config-file=/b.hcl -config-file=/a.hcl",
         "b.hcl": MULTIPLIER.format(1), "a.hcl": MULTIPLIER.format(8)},
        "raft_multiplier", "8",
    ),
    "Consul's folder": (
        {"c.service": "ExecStart=consul agent -config-dir=/etc/consul.d",
         "consul.d/a.hcl": f"{MULTIPLIER.format(1)}server = true", "consul.d/acl.hcl": "acl {}",
         "consul.d/b.hcl": MULTIPLIER.format(8)},
        "raft_multiplier", "8",
    ),
    "Nomad's second file": (
        {"n.service": "ExecStart=nomad agent -config /a.hcl -config /b.hcl",
         "a.hcl": "server { enabled = true }", "b.hcl": "server { raft_multiplier = 8 }"},
        "raft_multiplier", "8",
    ),
    "a copy of a ConfigMap": (zookeeper_after("cp /source/zoo.cfg /conf/zoo.cfg"), "tick_time", "500"),
}  # fmt: skip


@pytest.mark.parametrize("case", LAST_FILE_DECIDES)
@pytest.mark.parametrize("order", [1, -1])
def test_an_included_file_counts_if_it_is_named(case: str, order: int) -> None:
    files, key, value = LAST_FILE_DECIDES[case]
    write(files)
    found = read(list(files)[::order])
    (election,) = found.elections
    assert found.findings == ()
    assert election.settings[key].origin == "written"
    assert election.settings[key].text() == value


@pytest.mark.parametrize("case", LAST_FILE_DECIDES)
def test_an_included_file_that_is_not_named_makes_the_value_a_guess(case: str) -> None:
    files, key, _ = LAST_FILE_DECIDES[case]
    write(files)
    (election,) = read(list(files)[:-1]).elections
    assert election.settings[key].origin == "guessed"


OVERRIDDEN = {
    "sed": ({"zoo.cfg": ZOO, "a.sh": "F=/conf/zoo.cfg\nsed -i s/500/900/ $F"}, "tick_time"),
    "an init container": (zookeeper_after("render /source /conf"), "tick_time"),
    "a here-document": ({"a.sh": f"cat >> zoo.cfg <<EOF\n{ZOO}EOF"}, "tick_time"),
    "the script of a container": (
        compose(a={"image": "zookeeper", "command": "sh /start.sh", "volumes": ["./zoo.cfg:/conf/zoo.cfg"]})
        | {"zoo.cfg": ZOO},
        "tick_time",
    ),
    "ExecStartPre": (
        {"p.yml": MEMBER, "p.service": "ExecStartPre=/bin/render\nExecStart=/bin/patroni /etc/p.yml"}, "ttl"
    ),
    "another file than the server's": ({"p.yml": MEMBER, "p.service": "ExecStart=patroni /q.yml"}, "ttl"),
    "the flags of a sentinel": (
        {"s.conf": MONITOR, "s.service": f"[Service]\nExecStart=redis-sentinel s.conf --{DOWN.format(9000)}"},
        "down_after_milliseconds",
    ),
    "further flags": ({"a.sh": 'kube-scheduler --leader-elect-lease-duration=20s "$@"'}, "lease_duration"),
    "one of the sentinels": (
        {"a.conf": MONITOR, "b.conf": MONITOR, "c.conf": f"{MONITOR}include d.conf"}, "failover_timeout"
    ),
    "a line that systemd ignores": (
        {"etcd.service": f"{UNIT}EnvironmentFile=/e", "e": f"export {TIMEOUT}=5000"}, "election_timeout"
    ),
    "a mounted entry point": (
        compose(a={"image": "zookeeper", "entrypoint": "/go", "volumes": ["./zoo.cfg:/zoo.cfg", "./go:/go"]})
        | {"zoo.cfg": ZOO},
        "tick_time",
    ),
    "a sourced file that is edited": (
        {"a.sh": "sed -i s/2/9/ b\n. ./b\netcd --election-timeout $T", "b": "T=2000"}, "election_timeout"
    ),
    "a quoted include": ({"s.conf": f'{MONITOR}"include" b.conf'}, "failover_timeout"),
    "the variables of Consul's image": (
        compose(a={"image": "consul", "command": "agent -server", "env_file": "e"}), "raft_multiplier"
    ),
    "the end of the flags": ({"a.sh": "kube-scheduler -- --leader-elect-retry-period=3s"}, "retry_period"),
    "an octal number": ({"a.sh": "etcd --election-timeout 05000"}, "election_timeout"),
}  # fmt: skip


@pytest.mark.parametrize("case", OVERRIDDEN)
def test_a_value_that_the_program_may_not_get_is_a_guess(case: str) -> None:
    files, key = OVERRIDDEN[case]
    write(files)
    found = read(files)
    (election,) = found.elections
    assert election.settings[key].origin == "guessed"
    assert set(codes(found)) in ({"value-uncertain"}, {"value-unresolved"})


@pytest.mark.slow
def test_a_requirement_does_not_pass_on_a_timer_that_an_include_may_override(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("LEADERSIM_CACHE_DIR", "cache")
    monkeypatch.setattr(RedisSentinel, "runs", lambda *_: 5)
    write(INCLUDING | {"redis.conf": "appendonly yes\nmin-replicas-to-write 1"})
    result = leadersim.check(
        ["sentinel.conf", "redis.conf"], members=3, replicas=2, jobs=1, require="failover_time.p50 < 10s"
    )
    assert result.status == "inconclusive"


def test_a_requirement_does_not_pass_on_the_timers_of_most_members() -> None:
    files = {"a.conf": MONITOR, "b.conf": MONITOR, "c.conf": MONITOR + DOWN.format(90000)}
    write(files)
    assert leadersim.check(list(files), members=3, require="failover_time.p50 < 60s").status == "inconclusive"


def test_the_files_of_four_sentinels_are_one_election_that_depends_on_a_shared_host() -> None:
    addresses = [(1, 26379), (2, 26379), (3, 26379), (3, 26380)]
    files = {
        f"{host}-{port}/sentinel.conf": f"bind 10.0.0.{host}\nport {port}\n{MONITOR}"
        for host, port in addresses
    }
    write(files)
    result = leadersim.check(list(files), detail="findings")
    (finding,) = (finding for finding in result.findings if finding.is_serious)
    assert [election["members"] for election in result.as_dict()["elections"]] == [4]
    assert (finding.code, finding.fields["host"]) == ("quorum-needs-one-machine", "10.0.0.3")
    assert result.status == "fail"


def test_a_variable_of_patroni_can_choose_another_store_than_its_file() -> None:
    unit = "Environment=PATRONI_CONSUL_HOST=a\nExecStart=patroni /p.yml"
    write({"p.yml": f"{MEMBER}etcd3: {{host: a}}", "p.service": unit})
    assert read(["p.yml", "p.service"]).elections[0].variant == "consul"


SERVICE = "services: {a: {image: etcd}}"
UNRENDERED = {
    "my app/kustomization.yaml": "resources: [a.yaml]\nreplicas: [{name: shop, count: 3}]",
    "my app/a.yaml": "apiVersion: apps/v1\n" + deployment("--leader-elect=false", replicas=1),
    "chart/Chart.yaml": "name: a",
    "chart/values.yaml": "leaderElection: {leaseDuration: 20s}",
    "chart/templates/a.yaml": deployment(),
    "etcd.yml.j2": "election-timeout: 2000",
    "zoo.cfg": f"{ZOO}{{% include 'more' %}}",
    "compose.yml": SERVICE,
    "compose.override.yml": "",
    "base.yml": SERVICE,
    "prod.yml": "services: {a: {command: etcd --election-timeout 5000}}",
    "extends.yml": "services: {b: {extends: {file: base.yml, service: a}}}",
    "include.yml": f"include: [other.yml]\n{SERVICE}",
}


@pytest.mark.parametrize(
    ("names", "advice"),
    [
        (".", "name the files"),
        ("my app", "kubectl kustomize 'my app' |"),
        ("my app/kustomization.yaml", "kubectl kustomize 'my app' |"),
        ("chart", "helm template chart |"),
        ("chart/templates/a.yaml", "helm template chart |"),
        ("chart/values.yaml", "helm template chart -f chart/values.yaml |"),
        ("etcd.yml.j2", "the file that is deployed"),
        ("zoo.cfg", "the file that is deployed"),
        ("compose.yml", "docker compose -f compose.yml -f compose.override.yml config |"),
        ("base.yml,prod.yml", "docker compose -f base.yml -f prod.yml config |"),
        ("extends.yml", "docker compose -f extends.yml config |"),
        ("include.yml", "docker compose -f include.yml config |"),
    ],
)
def test_what_needs_rendering_is_refused_with_the_command(names: str, advice: str) -> None:
    write(UNRENDERED)
    found = read(names.split(","))
    assert found.elections == ()
    assert set(codes(found)) == {"unreadable-file"}
    assert advice in told(found)


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("kubectl"), reason="needs kubectl")
def test_the_command_for_a_kustomization_works_as_printed() -> None:
    write(UNRENDERED)
    (command,) = re.findall("`(.*)`", told(read(["my app"])))
    command = command.replace("leadersim", f"{sys.executable} -m leadersim")
    assert "[election-off]" in subprocess.run(command, shell=True, capture_output=True, text=True).stdout


@pytest.mark.parametrize(
    "text",
    [
        "",
        "leaderElection: {leaseDuration: 20s}",
        "etcd_election_timeout: 5000\npatroni_ttl: 40\nsynchronous_mode: true",
        'server:\n  config: |\n    storage "raft" {}',
        "kind: HelmRelease\nspec: {values: {leaderElection: {leaseDuration: 20s}}}",
        "kind: EtcdCluster\nspec: {size: 3}",
    ],
)
def test_a_file_that_was_not_read_keeps_the_others_from_passing(text: str) -> None:
    write({"a.yaml": deployment(), "b.yaml": text})
    assert leadersim.check(["a.yaml", "b.yaml"], detail="findings").status == "inconclusive"


def test_a_patch_is_refused_beside_its_base() -> None:
    write({"a.yaml": deployment(), "b.yaml": "kind: Deployment\nmetadata: {name: shop}\nspec: {replicas: 1}"})
    assert codes(read(["a.yaml", "b.yaml"])) == ["unreadable-file"]


@pytest.mark.parametrize(
    ("service", "text"),
    [
        ({"env_file": "prod/e.conf"}, f"{TIMEOUT}=3000"),
        ({"command": "etcd --config-file /c/e.conf", "volumes": ["./prod:/c"]}, "election-timeout: 3000"),
    ],
)
def test_a_file_of_the_same_name_in_another_folder_is_not_taken(
    service: dict[str, object], text: str
) -> None:
    files = compose(a={"image": "etcd"} | service) | {"dev/e.conf": text}
    write(files)
    assert read(files).elections[0].status == "unresolved"
