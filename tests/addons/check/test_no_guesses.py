"""`check` reads a file as its product does, or says that it cannot."""

from pathlib import Path

import pytest

from leadersim._addons.check.deployment import deployment_of
from leadersim._addons.check.election import Options, ParsedFiles
from leadersim._addons.check.readers import read
from protocols.api import MS, SECOND
from tests.addons.check.support import Files, Run, check, codes, deployment, list_codes, summary, told
from tests.support.files import write

CONSUL_BASE = {
    "consul.d/consul.hcl": "server = false\nperformance {\n  raft_multiplier = 1\n}\n",
    "consul.d/server.hcl": "server = true\nbootstrap_expect = 3\n",
}
VAULT = {"vault.hcl": 'storage "consul" {\n  session_ttl = "2s"\n}\n'}
ETCD = "name: a\ninitial-cluster: a=http://a:2380,b=http://b:2380,c=http://c:2380\n"
ZOO = "tickTime: 2000\ninitLimit: 10\nsyncLimit: 5\nserver.1: z1:2888:3888\nserver.2: z2:2888:3888\n"
SENTINEL = "sentinel monitor m 10.0.0.1 6379 2\n"
RELEASE_GATE = "ControllerManagerReleaseLeaderElectionLockOnExit"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def parse(files: Files, *settings: str) -> ParsedFiles:
    write(files)
    return read(files, Options(settings=settings))


def simulated(found: ParsedFiles, name: str) -> object:
    """Return a parameter with which the first election is simulated."""
    return getattr(deployment_of(found.elections[0], ()).system.parameters, name)


def manager(args: str = "", more: str = "") -> str:
    text = deployment(f"--leader-elect, {args}", replicas=3, more=more)
    return text.replace("image: a", "image: registry.k8s.io/kube-controller-manager:v1.36.0")


@pytest.mark.parametrize("flag", ["\u2013leader-elect-renew-deadline=14s", "\u201c--v=2\u201d"])
def test_a_flag_from_a_word_processor_is_not_skipped(flag: str) -> None:
    (election,) = parse({"a.yaml": manager(flag)}).elections

    assert election.status == "unresolved"


@pytest.mark.parametrize(
    ("name", "text", "cause"),
    [
        ("etcd.yml", "name: a\nelection-timeout:\xa01000\n" + ETCD, "non-breaking space"),
        ("etcd.yml", ETCD + "log:\n\tlevel: info\n", "a tab"),
        ("consul.hcl", "server = true\nperformance {\n\xa0 raft_multiplier = 1\n}\n", "non-breaking space"),
    ],
)
def test_a_blank_that_breaks_the_syntax_is_named(name: str, text: str, cause: str, run_check: Run) -> None:
    write({name: text})

    assert cause in " ".join(" ".join(map(str, run_check(name, "--findings-only"))).split())


# Folders ----------------------------------------------------------------------------------------


CONSUL = "server = true\nbootstrap_expect = 3\n"
NOMAD = "server {\n  enabled = true\n  bootstrap_expect = 3\n}\n"
FAST = "performance { raft_multiplier = 1 }\n"
SLOW = "performance { raft_multiplier = 9 }\n"
PATRONI = "scope: s\nrestapi: {listen: ':1'}\netcd3: {host: e}\nbootstrap: {dcs: {ttl: 90}}\n"


@pytest.mark.parametrize("folder", ["consul.d", "config", "."])
@pytest.mark.parametrize(
    ("texts", "expected"),
    [
        (["server = false\n" + FAST, CONSUL], ["consul 3 1"]),
        ([CONSUL, "server = false\n" + FAST], ["consul disabled"]),
        ([CONSUL, "bootstrap = true"], ["consul invalid"]),
        (["server {\n  enabled = false\n  raft_multiplier = 5\n}", NOMAD], ["nomad 3 5"]),
        ([CONSUL + SLOW, NOMAD], ["consul 3 9", "nomad 3 (1)"]),
    ],
)
def test_the_files_of_an_agent_are_merged_whatever_their_folder_is_called(folder, texts, expected):
    files = {f"{folder}/{number}.hcl": text for number, text in enumerate(texts)}

    assert summary(parse(files)) == expected


@pytest.mark.parametrize("client", ["client/a.hcl", "client.hcl"])
def test_a_client_with_its_own_name_is_another_agent(client):
    files = {client: 'server = false\nnode_name = "c"', "server.hcl": CONSUL + 'node_name = "s"'}

    assert summary(parse(files)) == ["consul disabled", "consul 3 (5)"]


@pytest.mark.parametrize(
    "files",
    [
        {"a.hcl": 'server = false\nnode_name = "c"\n' + FAST, "b.hcl": CONSUL + 'node_name = "s"'},
        {"a.hcl": CONSUL + FAST, "a.hcl.bak": SLOW},
        {"host/a.hcl": CONSUL + FAST, "common/b.hcl": SLOW},
        {"a.hcl": 'storage "raft" {}', "b.hcl": "performance_multiplier = 1"},
        {"a.yml": PATRONI, "b.yml": "bootstrap: {dcs: {loop_wait: 20}}"},
        {"a.yml": PATRONI, "b.yml": "loop_wait: 20"},
    ],
)
@pytest.mark.slow  # `check` needs Patroni for its files
def test_a_setting_that_may_apply_is_not_dropped(files):
    sizes = ["members=3", "servers=3"] if "a.yml" in files else ["members=3"]
    result = check(files, *sizes)

    assert (result.status, list_codes(result)[-1:]) == ("error", ["value-unresolved"])


@pytest.mark.parametrize(
    ("first", "second", "sizes"),
    [
        (CONSUL, "server = true\n" + FAST, []),
        ('storage "raft" {}', 'storage "raft" { performance_multiplier = 1 }', ["members=3"]),
        (ETCD, "election-timeout: 5000", []),
        (SENTINEL, SENTINEL + "sentinel down-after-milliseconds m 9000", ["members=3", "replicas=2"]),
    ],
)
def test_members_with_different_settings_do_not_pass(first, second, sizes):
    result = check({"a": first, "b": second}, *sizes)

    assert (result.status, list_codes(result)) == ("inconclusive", ["members-differ"])


def test_a_redis_server_that_saves_nothing_is_not_hidden_by_one_that_does():
    files = {"s.conf": SENTINEL, "a.conf": "save 900 1", "b.conf": 'save ""'}

    assert "members-differ" in list_codes(check(files, "members=3", "replicas=2"))


@pytest.mark.slow
def test_a_consul_folder_with_short_timers_does_not_survive_a_long_pause(run_check: Run) -> None:
    write(CONSUL_BASE)
    code, out, _ = run_check(*CONSUL_BASE, "--require", "survives.pause >= 1500ms")

    assert code == 1
    assert "requirement-unmet" in out


def test_json_and_hcl_are_merged_in_the_order_of_their_names() -> None:
    files = {"consul.d/d.json": '{"performance": {"raft_multiplier": 7}}'} | CONSUL_BASE

    assert summary(parse(files)) == ["consul 3 7"]
    assert summary(parse(files | {"consul.d/z.json": '{"server": false}'})) == ["consul disabled"]


def test_the_datacenter_may_be_in_a_file_of_its_own() -> None:
    files = {}
    for site, servers in (("east", 3), ("west", 5)):
        files[f"{site}/consul.d/consul.hcl"] = f'datacenter = "{site}"\n'
        files[f"{site}/consul.d/server.hcl"] = f"server = true\nbootstrap_expect = {servers}\n"

    assert summary(parse(files)) == ["consul 3 (5)", "consul 5 (5)"]


def test_a_nomad_folder_is_one_agent_whose_server_stays_enabled() -> None:
    files = {
        "nomad.d/nomad.hcl": "server {\n  enabled = true\n  bootstrap_expect = 1\n}\n",
        "nomad.d/server.hcl": "server {\n  enabled=true\n  bootstrap_expect = 3\n  raft_multiplier = 5\n}\n",
        "nomad.d/z.hcl": "server {\n  enabled = false\n  bootstrap_expect = 0\n}\n",
    }
    found = parse(files, "members=3")

    assert summary(found) == ["nomad 3 5"]
    assert codes(found) == []


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("z.conf", "performance { raft_multiplier = 9 }"),
        ("z.json", "performance { raft_multiplier = 9 }"),
        ("z.hcl", "datacenter = {"),
    ],
)
def test_a_file_that_is_not_parsed_is_not_used(name: str, text: str) -> None:
    found = parse(CONSUL_BASE | {f"consul.d/{name}": text})

    assert [finding.location.file for finding in found.findings] == [f"consul.d/{name}"]
    assert found.elections[0].values["raft_multiplier"] == 1


def test_the_one_file_of_vault_may_have_any_suffix() -> None:
    assert summary(parse({"vault.d/server.conf": 'storage "raft" {}'}, "members=3")) == ["vault 3 (5)"]


# Vault on Consul --------------------------------------------------------------------------------


def test_consul_may_lower_the_limit_of_a_session() -> None:
    consul = {"consul.hcl": 'server = true\nbootstrap_expect = 3\nsession_ttl_min = "2s"\n'}
    found = parse(VAULT | consul, "vault.members=2", "servers=3")

    assert codes(found) == []
    assert simulated(found, "session_ttl") == 2 * SECOND


def test_the_limit_of_a_session_is_assumed_unless_it_is_stated() -> None:
    assumed = parse(VAULT)
    sizes = "members=2", "servers=3", "raft_multiplier=1"

    assert codes(assumed) == ["session-refused"]
    assert "assumed" in told(assumed)
    assert codes(parse(VAULT, *sizes, "session_ttl_min=2s")) == []
    assert codes(parse(VAULT, *sizes, "session_ttl_min=3s")) == ["session-refused"]


# Kubernetes -------------------------------------------------------------------------------------


def test_the_release_gate_sets_release_on_cancel() -> None:
    gated = parse({"a.yaml": manager(f'"--feature-gates=A=true,{RELEASE_GATE}=true"')})
    stated = parse({"a.yaml": manager()}, "release_on_cancel=true")

    assert simulated(gated, "release_on_cancel") is True
    assert gated.elections[0].values == stated.elections[0].values


@pytest.mark.parametrize(
    ("gates", "is_known"),
    [
        ("Other=true", True),
        ("CoordinatedLeaderElection=false", True),
        ("kube:CoordinatedLeaderElection=true", False),
        ("NewLeaderElection=false", False),
        ("AllAlpha=true", False),
        ("$(GATES)", False),
    ],
)
def test_an_unknown_gate_makes_the_defaults_unknown(gates: str, is_known: bool) -> None:
    (election,) = parse({"a.yaml": manager(f'"--feature-gates={gates}"')}).elections

    assert election.missing == ([] if is_known else ["lease_duration", "renew_deadline", "retry_period"])


def test_an_autoscaler_without_a_minimum_has_one_replica() -> None:
    autoscaler = "kind: HorizontalPodAutoscaler\nspec:\n  maxReplicas: 5\n"
    target = "  scaleTargetRef: {kind: Deployment, name: shop}\n"

    assert parse({"a.yaml": f"{manager()}---\n{autoscaler}{target}"}).elections[0].members == 1


def test_any_value_of_disable_http2_disables_it() -> None:
    found = parse({"a.yaml": manager(more='env: [{name: DISABLE_HTTP2, value: "false"}]')})

    assert simulated(found, "http2") is False
    assert simulated(parse({"a.yaml": manager()}), "http2") is True


# Values -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "code"),
    [
        (ETCD + 'election-timeout: "2000"', "would-not-start"),
        (ETCD + "pre-vote: 1", "would-not-start"),
        (ETCD + "election-timeout: 2000.0", "value-unresolved"),
        (ETCD + "unsafe-no-fsync: true", "no-fsync"),
        (ZOO + "oraclePath: /o", "not-supported"),
        (manager("--leader-elect-lease-duration=1d"), "would-not-start"),
        (deployment("--leader-elect, --lease-duration=1d"), "value-unresolved"),
        ('storage "consul" { lock_wait_time = "1d" }', "value-unresolved"),
    ],
)
def test_a_program_is_said_not_to_start_only_if_its_parser_is_known(text: str, code: str) -> None:
    assert set(codes(parse({"file": text}))) == {code}


@pytest.mark.parametrize(("value", "expected"), [("no", {"no-fsync"}), ("yes", set()), ("false", set())])
def test_zookeeper_skips_its_fsync_only_for_the_word_no(value, expected):
    """See `forceSync` in ZooKeeper's `FileTxnLog.java`."""
    found = parse({"zoo.cfg": f"{ZOO}server.3=z3:2888:3888\nforceSync={value}\n"})

    assert set(codes(found)) == expected


def test_zookeeper_accepts_colons() -> None:
    found = parse({"zoo.cfg": ZOO + "server.3: z3:2888:3888\n"})

    assert summary(found) == ["zookeeper 3 2000 10 5 (4000) (40000)"]


@pytest.mark.parametrize("written", ["5,000", "5.5", "5s", "5e3"])
def test_sentinel_reads_only_the_first_digits(written: str) -> None:
    text = f"{SENTINEL}sentinel down-after-milliseconds m {written}\n"
    found = parse({"sentinel.conf": text}, "members=3", "replicas=2")

    assert found.elections[0].values["down_after_milliseconds"] == 5 * MS
    assert codes(found) == ["unit-ignored"]


@pytest.mark.parametrize("word", ["master", "primary"])
def test_the_reboot_period_reaches_the_model(word: str) -> None:
    text = f"{SENTINEL}sentinel {word}-reboot-down-after-period m 7000\n"
    found = parse({"sentinel.conf": text}, "members=3", "replicas=2")

    assert simulated(found, "master_reboot_down_after_period") == 7 * SECOND


@pytest.mark.parametrize(
    ("text", "kind", "system"),
    [
        ("# etcd\nETCD_NAME=m1\nETCD_ELECTION_TIMEOUT=5000\n", "Environment files", "etcd"),
        ("services:\n  zoo1: {image: 'zookeeper:3.9'}\n", "Compose files", "zookeeper"),
    ],
)
def test_a_format_that_is_not_read_is_named_with_its_system(text: str, kind: str, system: str) -> None:
    message = told(parse({"file": text}))

    assert f"{kind} are not read".lower() in message.lower()
    assert f"check({system!r}" in message
