"""`check` does not pass what it did not simulate, and a refusal shows a command that runs."""

import re
import shlex
from pathlib import Path

import pytest

import leadersim
from leadersim._addons.check.readers import read
from leadersim._addons.check.readers.documents import USUAL_VALUES
from leadersim._cli import status
from tests.addons.hosted.patroni.support import needs_patroni

ETCD = "name: a\ninitial-cluster: a=http://a:2380,b=http://b:2380,c=http://c:2380\n"
ZOO = "tickTime=2000\ninitLimit=10\nsyncLimit=5\n" + "".join(f"server.{n}=z{n}:2888:3888\n" for n in "123")
SENTINEL = "sentinel monitor m 10.0.0.1 6379 2\n"
CONSUL_SERVER = "server = true\nbootstrap_expect = 3\n"
LISTENER = 'listener "tcp" {\naddress = "%s:8200"\n}\n'
PATRONI = """
scope: a
name: {name}
restapi: {{listen: '{name}:8008'}}
{store}: {{hosts: [e1, e2, e3]}}
bootstrap: {{dcs: {{ttl: 30}}}}
postgresql: {{listen: '{name}:5432', data_dir: /d, parameters: {{archive_mode: '{archive}'}}}}
tags: {{nofailover: {tag}}}
"""


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(files):
    for name, text in files.items():
        Path(name).write_text(text)
    return list(files)


def lint(files, *options):
    """Return the exit code of a check that simulates only what its requirements need."""
    return status(["check", *write(files), "--findings-only", "--jobs=1", *options])


def write_controller(arguments, replicas=2, image="registry.k8s.io/kube-controller-manager:v1.34.0"):
    return f"""
kind: Deployment
metadata: {{name: a}}
spec:
  replicas: {replicas}
  template: {{spec: {{containers: [{{name: a, image: '{image}', args: [{arguments}]}}]}}}}
"""


def write_member(name, store="etcd3", archive="off", tag="false"):
    return {f"{name}.yml": PATRONI.format(name=name, store=store, archive=archive, tag=tag)}


@pytest.mark.parametrize(
    ("files", "options", "name"),
    [
        ({"etcd.yml": ETCD + "unsafe-no-fsync: true"}, [], "no-fsync"),
        ({"zoo.cfg": ZOO + "forceSync=no"}, [], "no-fsync"),
        (
            {"sentinel.conf": SENTINEL, "redis.conf": "repl-timeout 5\n"},
            ["--members=3", "--replicas=2"],
            "replication-timeouts",
        ),
        ({"consul.hcl": CONSUL_SERVER + 'bind_addr = "127.0.0.1"'}, [], "loopback"),
        ({"consul.hcl": CONSUL_SERVER + 'bind_addr = "::1"\nadvertise_addr = "a"'}, [], "loopback"),
        ({"consul.hcl": CONSUL_SERVER + r'bind_addr = "{{ GetInterfaceIP \"lo\" }}"'}, [], "loopback"),
        ({"zoo.cfg": ZOO.replace("z1", "localhost")}, [], "loopback"),
        ({"etcd.yml": ETCD + "initial-advertise-peer-urls: http://a:2380"}, [], "loopback"),
        (
            dict.fromkeys("abc", SENTINEL.replace("10.0", "127.0")),
            ["--members=3", "--replicas=2"],
            "loopback",
        ),
        *(
            (
                {"s.conf": SENTINEL, "redis.conf": f"appendonly no\n{line}"},
                ["--members=3", "--replicas=2"],
                "loopback",
            )
            for line in ("protected-mode yes", "replica-announce-ip 127.0.0.1", "slaveof localhost 6379")
        ),
        ({"etcd.yml": ETCD + "listen-peer-urls: http://127.0.0.1:2380"}, [], "loopback"),
        ({"v.hcl": 'storage "raft" {}\n' + LISTENER % "127.0.0.1"}, ["--members=3"], "loopback"),
        (
            {"s.conf": SENTINEL, "redis.conf": "appendonly no\nbind 127.0.0.1 -::1"},
            ["--members=3", "--replicas=2"],
            "loopback",
        ),
        ({"consul.hcl": "server = true\nbootstrap = true"}, ["--members=3"], "self-election"),
        (
            {"nomad.hcl": "server {\nenabled = true\nbootstrap_expect = 1\n}"},
            ["--members=3"],
            "self-election",
        ),
        ({"etcd.yml": ETCD.replace("//a", "//[::1]")}, [], "loopback"),
        ({"v.hcl": 'storage "raft" {}\ncluster_addr = "http://127.0.0.1:8201"'}, ["--members=3"], "loopback"),
        ({"s.conf": SENTINEL + "bind 127.0.0.1"}, ["--members=3", "--replicas=2"], "loopback"),
        ({"s.conf": SENTINEL.replace("10.0", "127.0")}, ["--members=3", "--replicas=2"], "loopback"),
        pytest.param(
            write_member("localhost"), ["--members=3", "--set=servers=3"], "loopback", marks=needs_patroni
        ),
        pytest.param(
            {"a.yml": write_member("a")["a.yml"].replace("archive_mode", "fsync")},
            ["--members=3", "--set=servers=3"],
            "dropped-settings",
            marks=needs_patroni,
        ),
        ({"a.yaml": write_controller("", replicas=1)}, ["--require=failover_time.p50 < 30s"], "no-standby"),
        pytest.param(
            write_member("a") | write_member("b", tag="true") | write_member("c", tag="true"),
            ["--members=5", "--set=servers=3"],
            "member-tags",
            marks=needs_patroni,
        ),
    ],
)
def test_it_is_inconclusive_until_the_user_accepts_it(files, options, name, capsys):
    assert lint(files, *options) == 3
    assert f"--set accept={name}" in " ".join(capsys.readouterr().out.split()).replace("'", "")
    assert lint(files, *options, f"--set=accept={name}") == 0


@pytest.mark.parametrize("line", ["repl-timeout 300", "repl-ping-replica-period 1", "replica-priority 10"])
def test_a_setting_that_cannot_make_it_worse_is_only_noted(line):
    assert (
        lint(
            {"sentinel.conf": SENTINEL, "redis.conf": f"appendonly no\n{line}"}, "--members=3", "--replicas=2"
        )
        == 0
    )


def test_one_replica_is_a_warning_beside_a_requirement_that_its_machine_does_not_concern():
    result = leadersim.check(
        write({"a.yaml": write_controller("", 1)}), require="graceful_stop.p50 < 30s", jobs=1
    )

    assert (result.status, [each.code for each in result.findings]) == ("pass", ["no-standby"])


@pytest.mark.slow
def test_no_promise_of_safety_stands_beside_a_disk_that_is_not_synced():
    result = leadersim.check(write({"zoo.cfg": ZOO + "forceSync=no"}), settings=["accept=no-fsync"])

    assert "failover takes" in str(result)
    assert "Split brain cannot occur" not in str(result)


@needs_patroni
def test_archiving_leaves_a_graceful_stop_undecided(capsys):
    options = "--members=3", "--set=servers=3", "--require=graceful_stop.max < 5min"

    assert lint(write_member("a", archive="on"), *options) == 3
    assert "accept=wal-archiving" in capsys.readouterr().out


@needs_patroni
def test_one_tagged_member_is_simulated_whichever_file_it_is_in():
    (election,) = read(write(write_member("a") | write_member("b") | write_member("c", tag="true"))).elections

    assert '"nofailover": true' in election.config


@pytest.mark.parametrize(
    ("flag", "code"),
    [
        ("--leader-elect-lease-durration=60s", 1),
        ("--leader-election-lease-duration=60s", 1),
        ("--leader-elect-leaseduration=60s", 1),
        ("--leader-elcet=true", 1),
        ("--leader_elect_lease_duration=60s", 0),
        ("--leader-elect-resource-name=x", 0),
    ],
)
def test_a_misspelt_flag_of_a_known_program_is_an_error(flag, code, capsys):
    assert lint({"a.yaml": write_controller(flag)}) == code
    assert ("but it has --leader-elect" in capsys.readouterr().out) == bool(code)


@pytest.mark.parametrize(
    ("script", "arguments"),
    [
        (
            "etcd --heartbeat-interval 1000 --election-timeout=6000 \\\n"
            "  --initial-cluster a=u,b=v,c=w,d=x,e=y",
            "etcd --members 5 --set heartbeat_interval=1000ms --set election_timeout=6000ms",
        ),
        ("# not for consul\nETCD_ELECTION_TIMEOUT=$SLOW etcd", "etcd --members 3"),
        ("consul agent -server -bootstrap-expect 5", "consul --members 5"),
        (
            "consul agent -hcl 'performance { raft_multiplier = 2 }'",
            "consul --members 3 --set raft_multiplier=2",
        ),
        (
            "kube-scheduler --leader-elect-lease-duration=1m",
            "kubernetes --members 2 --set lease_duration=1min",
        ),
        ("echo hello", "etcd --members 3"),
    ],
)
def test_a_script_is_refused_with_a_command_that_runs(script, arguments, capsys):
    assert lint({"start.sh": script}) == 2
    (command,) = re.findall("`leadersim check (.*?)`", capsys.readouterr().out)

    assert command == arguments
    assert status(["check", *shlex.split(command), "--findings-only"]) == 0


@pytest.mark.parametrize(
    "system", [pytest.param(s, marks=[needs_patroni] * (s == "patroni")) for s in USUAL_VALUES]
)
def test_the_examples_of_each_system_suffice(system):
    settings = [f"--set={key}={value}" for key, value in USUAL_VALUES[system].items()]

    assert status(["check", system, *settings, "--findings-only"]) == 0


def test_a_refused_script_names_the_setting_that_only_a_run_would_show(capsys):
    assert lint({"start.sh": 'etcd --heartbeat-interval "$BEAT"'}) == 2
    assert "Add the values of heartbeat_interval with --set" in capsys.readouterr().out


def write_scheduler(lease="a", placement="restartPolicy: Always"):
    return {
        "a.yaml": f"""
kind: Deployment
metadata: {{name: a}}
spec:
  replicas: 2
  template:
    metadata: {{labels: {{app: a}}}}
    spec:
      {placement}
      containers:
        - name: a
          image: registry.k8s.io/kube-scheduler:v1.34.0
          args: ['--leader-elect-resource-name={lease}', '--release-name=$(POD)']
          env:
            - {{name: POD, valueFrom: {{fieldRef: {{fieldPath: metadata.name}}}}}}
            - {{name: SPACE, valueFrom: {{fieldRef: {{fieldPath: metadata.namespace}}}}}}
"""
    }


def write_redis(renamed, known=""):
    return {"sentinel.conf": SENTINEL + known, "redis.conf": f"rename-command {renamed}\n"}


CONSUL = "server = true\nbootstrap_expect = 3\nread_replica = %s\n"
NOMAD = "server {\n enabled = true\n bootstrap_expect = 3\n non_voting_server = %s\n}\n"
VAULT = 'storage "raft" {\n retry_join_as_non_voter = %s\n}\n'
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
ON_NODES = (
    "affinity: {nodeAffinity: {" + REQUIRED + ": {nodeSelectorTerms: "
    "[{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%s]}]}]}}}"
)
BESIDE = "affinity: {%s: {" + REQUIRED + ": [{topologyKey: %s, labelSelector: {matchLabels: {app: a}}}]}}"
OF_REDIS = ["--members=3", "--replicas=2"]


@pytest.mark.parametrize(
    ("harmful", "harmless", "options"),
    [
        (write_scheduler("$(POD)"), write_scheduler("$(SPACE)"), []),
        (write_scheduler(placement="nodeName: a"), write_scheduler(), []),
        (write_scheduler(placement=ON_NODES % "a"), write_scheduler(placement=ON_NODES % "a, b"), []),
        (
            write_scheduler(placement=BESIDE % ("podAffinity", "kubernetes.io/hostname")),
            write_scheduler(placement=BESIDE % ("podAntiAffinity", "kubernetes.io/hostname")),
            [],
        ),
        (
            {"s.conf": SENTINEL, "r.conf": "appendonly no\nprotected-mode yes\nmasterauth a"},
            {"s.conf": SENTINEL, "r.conf": "appendonly no\nprotected-mode yes\nrequirepass a"},
            OF_REDIS,
        ),
        (
            write_scheduler(placement="nodeSelector: {kubernetes.io/hostname: a}"),
            write_scheduler(placement="nodeSelector: {kubernetes.io/os: linux}"),
            [],
        ),
        (write_redis('SLAVEOF ""'), write_redis('REPLICAOF ""'), OF_REDIS),
        (write_redis('CLIENT ""'), write_redis('FLUSHALL ""'), OF_REDIS),
        (write_redis("CONFIG x"), write_redis("CONFIG x", "sentinel rename-command m config X\n"), OF_REDIS),
        ({"consul.hcl": CONSUL % "true"}, {"consul.hcl": CONSUL % "false"}, []),
        ({"nomad.hcl": NOMAD % "true"}, {"nomad.hcl": NOMAD % "false"}, []),
        ({"vault.hcl": VAULT % "true"}, {"vault.hcl": VAULT % "false"}, ["--members=3"]),
    ],
)
def test_members_that_cannot_replace_each_other_do_not_pass(harmful, harmless, options):
    assert lint(harmful, *options) == 3
    assert lint(harmless, *options) == 0


def test_consul_in_bootstrap_mode_is_a_cluster_of_one():
    """Three real servers with this setting each elected themselves."""
    files = {"consul.hcl": "server = true\nbootstrap = true\n"}

    assert lint(files, "--members=1") == 0
    assert lint(files, "--members=3") == 3


@pytest.mark.parametrize(
    ("text", "code", "finding"),
    [
        ('storage "raft" {\nperformance_multipler = 1\n}', 0, "setting-without-effect"),
        ("server = true\nperformance {\nraft_multipler = 1\n}", 1, "would-not-start"),
        ("server = true\nraft_multiplier = 1", 1, "would-not-start"),
        ("server = true\nperfomance {\nraft_multiplier = 1\n}", 1, "would-not-start"),
        ("performance {\nraft_multiplier = 1\n}\nserver {\nenabled = true\n}", 1, "would-not-start"),
        ("server = true\nleave_on_terminat = true", 1, "would-not-start"),
        ("raft_multiplier = 1\nserver {\nenabled = true\n}", 1, "would-not-start"),
        ("server {\nenabled = true\nraft_multipler = 1\n}", 1, "would-not-start"),
    ],
)
def test_a_misspelt_multiplier_is_ignored_or_refused_as_by_the_program(text, code, finding, capsys):
    assert lint({"a.hcl": text}, "--members=3") == code
    assert finding in capsys.readouterr().out


@pytest.mark.parametrize(
    ("flag", "code"), [("--leader-elct", 2), ("--leader-elect", 0), ("--leader-id=a", 0)]
)
def test_a_misspelt_switch_of_any_program_may_leave_the_election_off(flag, code):
    timers = "--lease-duration=15s, --renew-deadline=10s, --retry-period=2s"

    assert lint({"a.yaml": write_controller(f"{flag}, {timers}", image="example.com/a:1")}) == code


@pytest.mark.parametrize(
    ("script", "flag"),
    [
        ("etcd --unsafe-no-fsync --election-timeout 2000", "unsafe-no-fsync"),
        ("kube-scheduler --leader-elect=false", "leader-elect=false"),
        ("consul agent -server -bootstrap", "bootstrap"),
        ("consul agent -dev", "-dev"),
        ("consul agent -server -bootstrap-expect=1 -retry-join b", "bootstrap-expect=1"),
        ("consul agent -server -bind=127.0.0.1", "-bind=127.0.0.1"),
        ("etcd --initial-advertise-peer-urls=http://localhost:2380", "peer-urls"),
        ("etcd --election-timout 1000", "election-timout"),
        ("etcd --election-timeout 1000 --listen-client-urls http://localhost:2379", None),
        ("consul agent -server -bootstrap-expect 3", None),
    ],
)
def test_a_refused_script_gets_no_command_that_would_pass_without_its_flag(script, flag, capsys):
    assert lint({"start.sh": script}) == 2
    screen = capsys.readouterr().out

    assert ("`leadersim check" in screen) == (flag is None)
    assert flag is None or flag in screen


@pytest.mark.parametrize(
    ("files", "options"),
    [
        ({"a.yaml": write_controller("", replicas=1)}, {}),
        ({"etcd.yml": "name: a\ninitial-cluster: a=http://localhost:2380"}, {}),
        (
            {
                "zoo.cfg": ZOO.replace("z2:2888:3888", "z2:1:2:observer").replace(
                    "z3:2888:3888", "z3:1:2:observer"
                )
            },
            {},
        ),
        ({"consul.hcl": 'server = true\nbootstrap_expect = 1\nbind_addr = "127.0.0.1"'}, {}),
        ({"s.conf": SENTINEL.replace("6379 2", "6379 1")}, {"members": 1, "replicas": 2}),
    ],
)
def test_one_member_is_a_warning_without_any_requirement(files, options):
    result = leadersim.check(write(files), detail="findings", **options)

    assert (result.status, [each.code for each in result.findings]) == ("pass", ["no-standby"])


def test_a_test_cluster_on_one_computer_may_use_loopback():
    files = {f"{n}.hcl": CONSUL_SERVER + f'node_name = "{n}"\nbind_addr = "127.0.0.{n}"\n' for n in "123"}

    assert lint(files) == 0
    assert lint({"1.hcl": files["1.hcl"], "2.hcl": files["2.hcl"]}) == 3


@pytest.mark.parametrize("storage", ["file", "dynamodb"])
def test_loopback_is_not_reported_for_a_vault_that_is_not_checked(storage):
    files = write({"v.hcl": f'storage "{storage}" {{}}\ncluster_addr = "http://127.0.0.1:8201"'})

    assert len(leadersim.check(files, detail="findings").findings) == 1


@pytest.mark.parametrize(
    "files",
    [
        {"v.hcl": 'storage "raft" {}\n' + LISTENER % "127.0.0.1" + LISTENER % "10.0.0.1"},
        {"c.hcl": CONSUL_SERVER + 'bind_addr = "0.0.0.0"\nclient_addr = "127.0.0.1"'},
        {"etcd.yml": ETCD + "listen-peer-urls: http://127.0.0.1:2380,http://0.0.0.0:2381"},
    ],
)
def test_loopback_beside_an_address_that_others_can_reach_is_harmless(files):
    assert lint(files, "--members=3") == 0


@pytest.mark.parametrize("setting", ["bootstrap = true", "bootstrap_expect = 1"])
def test_several_servers_that_elect_themselves_never_pass(setting):
    files = {f"{name}.hcl": f'server = true\nnode_name = "{name}"\n{setting}\n' for name in "abc"}
    joining = {"a.hcl": files["a.hcl"] + 'retry_join = ["a", "b", "c"]'}

    assert lint(files) == 2
    assert lint(files, "--members=3", "--set=accept=self-election") == 1
    assert lint(joining) == 2


@needs_patroni
@pytest.mark.slow
def test_another_dcs_does_not_keep_a_figure_from_passing_in_which_it_has_no_part():
    options = "--members=3", "--set=servers=3", "--require=outage.process_killed < 90s"

    assert lint(write_member("a", store="consul"), *options) == 0
