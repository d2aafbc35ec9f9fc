"""The readers of configuration files: the samples, the forms seen in public files, and bad input."""

from __future__ import annotations

import io
import re
import sys
from collections.abc import Callable
from pathlib import Path
from textwrap import dedent

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from leadersim._addons.check.election import ConfiguredElection, FileSetting, ParsedFiles
from leadersim._addons.check.readers import read
from protocols.api import MS
from tests.support.paths import ROOT

SAMPLES = ROOT / "tests" / "data" / "configs"
SECRET = "hunter2"


def brief(election: ConfiguredElection) -> str:
    """Return the system with its members and values, or else with a status that no option can change.

    A default is in parentheses, an assumption in brackets, and a missing value is `?`. A `>` precedes an
    adjusted value. Durations are milliseconds.
    """

    def show(setting: FileSetting) -> str:
        scale = 1 if setting.unit in ("count", "flag") else MS
        text = f"{setting.value // scale}" + (f">{setting.adjusted // scale}" if setting.adjusted else "")
        return {"default": f"({text})", "assumed": f"[{text}]", "missing": "?"}.get(setting.origin, text)

    if election.status != "ok" and not election.findings[0].missing:
        return f"{election.system} {election.status}"
    values = [show(setting) for key, setting in election.settings.items() if key != "release_on_cancel"]
    return " ".join([election.system, show(election.sizes["members"]), *values])


def summary(found: ParsedFiles) -> list[str]:
    assert SECRET not in repr(found)
    assert "\n" not in told(found)
    assert all(election.name for election in found.elections)
    return [*map(brief, found.elections), *("error" for _ in found.findings)]


def told(found: ParsedFiles) -> str:
    """Return the findings, each after its place, and the notes."""
    findings = [*found.findings, *(each for e in found.elections for each in e.findings)]
    notes = (note for election in found.elections for note in election.notes)
    return " ".join([*(f"{each.location}: {each.text}" for each in findings), *notes])


def sample(*names: str) -> ParsedFiles:
    return read(SAMPLES / name for name in names)


def written(folder: Path, *texts: str, **files: str) -> ParsedFiles:
    """Read these texts. A keyword names its file, with `_` for `.`."""
    named = {f"file{n}": text for n, text in enumerate(texts)} | files
    for name, text in named.items():
        (folder / name.replace("_", ".")).write_text(dedent(text), "utf-8")
    return read(folder / name.replace("_", ".") for name in named)


def pod(container: str, kind: str = "Deployment") -> str:
    return f"kind: {kind}\nmetadata: {{name: a}}\nspec: {{containers: [{{{container}}}]}}"


NOT_READ = (
    "ansible-vars.yml", "broken-secret.yml", "etcd-compose.yml", "etcd-static-pod.yaml", "etcd.env",
    "etcd.service", "helm-template.yaml", "helm-values.yaml", "k3s-config.yaml", "kubeadm-v1beta4.yaml",
    "zoo.cfg.dynamic.200000004",
)  # fmt: skip
EXPECTED = {
    **{name: ["error"] for name in NOT_READ},
    "consul.hcl": ["consul 5 2"],
    "etcd-metrics.txt": [],
    "etcd.conf.yml": ["etcd 3 150 1600>1500 0"],
    "k8s-csi-sidecars.yaml": [
        "kubernetes (1) ? 50000 12500",
        "kubernetes (1) (15000) (10000) (5000)",
        "kubernetes disabled",
        "kubernetes (1) ? (10000) (5000)",
    ],
    "k8s-manager-config.yaml": ["kubernetes invalid"],
    "k8s-operator-bundle.yaml": ["kubernetes 2 90000 45000 ?"],
    "k8s-scheduler-configmap.yaml": ["kubernetes ? ? ? ?", "kubernetes 3 ? ? ?"],
    "k8s-static-pod-shell.yaml": ["kubernetes ? ? ? ?"],
    "kubectl-list.json": ["kubernetes 3 9000 6000 (1000)"],
    "patroni-operators.yaml": ["error", "error"],
    "patroni.yml": ["patroni ? 15000>20000 5000>4000 8000 45000 (1048576) (0) 1 (0) 0"],
    "patronictl-show-config.txt": ["patroni ? 40000 6000>1000 25000>19000 0 4194304 1 2 (0) [1]"],
    "redis.conf": ["sentinel unresolved"],
    "sentinel.conf": [
        "sentinel 5 2 4000 25000 (1) [0] [10000] [0]",
        "sentinel ? 1 (30000) (180000) (1) [0] [10000] [0]",
    ],
    "vault-consul.json": ["vault ? 25000 20000 ?"],
    "vault-raft.hcl": ["vault ? (5)"],
    "zoo.cfg": ["zookeeper 3 1500 12 4 (3000) 45000"],
}


@pytest.mark.parametrize("name", sorted(path.name for path in SAMPLES.iterdir()))
def test_samples_give_their_values(name: str) -> None:
    assert summary(sample(name)) == EXPECTED[name]


@pytest.mark.parametrize(
    ("name", "said"),
    [
        ("broken-secret.yml", "broken-secret.yml:7: This is not valid YAML"),
        ("helm-template.yaml", "`helm template`"),
        ("k8s-manager-config.yaml", "renewDeadline (6 s) must be greater than retryPeriod x 1.2"),
        ("vault-raft.hcl", ":1: performance_multiplier has no effect"),
        ("zoo.cfg", "observers do not vote"),
    ],
)
def test_reasons_and_notes_use_the_names_of_the_file(name: str, said: str) -> None:
    assert said in told(sample(name))


@pytest.mark.parametrize("name", [name for name, found in EXPECTED.items() if re.search(r"\d\d", str(found))])
def test_a_written_setting_is_on_its_line(name: str) -> None:
    lines = (SAMPLES / name).read_text("utf-8").split("\n")
    for election in sample(name).elections:
        for setting in election.settings.values():
            assert (setting.origin == "written") == (setting.location is not None)
            if setting.location:
                line = lines[setting.location.line - 1].partition("#")[0]
                # These have a name that the line spells otherwise, such as the quorum of `sentinel monitor`.
                is_renamed = setting.name.startswith(("watchdog.", "quorum", "sentinel "))
                assert (
                    setting.text() if is_renamed else setting.name
                ) in line or line.strip() == f"value: {setting.text()}"


@pytest.mark.parametrize(
    ("name", "key", "spelled"),
    [
        ("etcd.conf.yml", "election_timeout", "election-timeout: 4000"),
        ("k8s-operator-bundle.yaml", "retry_period", "RetryPeriod: 4s"),
        ("kubectl-list.json", "retry_period", '{name: vip_retryperiod, value: "4"}'),
        ("zoo.cfg", "min_session_timeout", "minSessionTimeout=4000"),
    ],
)
def test_another_value_is_spelled_as_the_file_would(name: str, key: str, spelled: str) -> None:
    assert sample(name).elections[0].settings[key].spelled(4000 * MS) == spelled


def test_metrics() -> None:
    (metrics,) = sample("etcd-metrics.txt").metrics
    assert metrics.fsync
    counts = dict(zip(metrics.fsync.edges[:-1], metrics.fsync.counts, strict=False))
    assert metrics.fsync.counts[-1] == 2_000_000
    assert counts[2 * MS] < 1_000_000 <= counts[4 * MS]
    assert (counts[1024 * MS], counts[8192 * MS]) == (2_000_000 - 40, 2_000_000 - 3)
    assert 0.8 * MS < metrics.round_trip_ns["a1" * 8] < 1.6 * MS
    assert 25.6 * MS < metrics.round_trip_ns["b2" * 8] < 51.2 * MS


FSYNC = "etcd_disk_wal_fsync_duration_seconds_bucket"
ZOO = "tickTime=500\ninitLimit=5\nsyncLimit=2\n"
FORMS = {
    "flow style": ("{name: a, heartbeat-interval: 200, election-timeout: 2000}", "etcd ? 200 2000 (1)"),
    "an octal number": ("election-timeout: 05000", "etcd ? (100) ? (1)"),
    "etcd's peers in a variable": ("initial-cluster: ${PEERS}", "etcd ? (100) (1000) (1)"),
    "a member that joined": (
        "initial-cluster: a=x,b=y\ninitial-cluster-state: existing",
        "etcd ? (100) (1000) (1)",
    ),
    "empty metrics": (f'{FSYNC}{{le="0.1"}} 0\n{FSYNC}{{le="+Inf"}} 0', "error"),
    "cut metrics": (f'{FSYNC}{{le="0.1"}} 7', "error"),
    "no limits": ("tickTime=2000\nserver.1=a:1:2\nserver.2=b:1:2", "zookeeper invalid"),
    "no tick": ("initLimit=5\nsyncLimit=2\nminSessionTimeout=-1", "zookeeper 1 (3000) 5 2 (6000) (60000)"),
    "comment after a value": ("tickTime=2000 # ms", "zookeeper invalid"),
    "groups": ("tickTime=2000\ngroup.1=1:2:3", "zookeeper unsupported"),
    "servers in a variable": (ZOO + "server.${n}=a:1:2", "zookeeper ? 500 5 2 (1000) (10000)"),
    "lines in a variable": (ZOO + "${more}", "error"),
    "a here-document": (f"cat >> zoo.cfg <<EOF\n{ZOO}EOF", "error"),
    "a script": (f"#!/bin/sh\n{ZOO}", "error"),
    "a command line": ("kube-scheduler --leader-elect-lease-duration=30s", "error"),
    "nomad": ("server {\n enabled = true, bootstrap_expect = 3\n}", "nomad 3 (1)"),
    "multiplier too large": ('{"server": true, "performance": {"raft_multiplier": 11}}', "consul invalid"),
    "consul client": ("server = false", "consul disabled"),
    "consul in variables": ("server = true\nbootstrap_expect = ${n}\nperformance = ${p}", "consul ? ?"),
    "no least quorum": ("server = true\nautopilot { min_quorum = 0 }", "consul ? (5) 0"),
    "vault with its lock in consul": (
        'storage "s3" {}\nha_storage "consul" {\n session_ttl = "1m"\n}',
        "vault ? 60000 (15000) ?",
    ),
    "vault with a bare session_ttl": ('storage "consul" { session_ttl = "20" }', "vault invalid"),
    "vault with a short session": ('storage "consul" { session_ttl = "5s" }', "vault invalid"),
    "a forced new cluster": ("initial-cluster: a=x,b=y,c=z\nforce-new-cluster: true", "etcd unsupported"),
    "vault on files": ('storage "file" {}', "vault disabled"),
}


@pytest.mark.parametrize("form", FORMS)
def test_forms(form: str, tmp_path: Path) -> None:
    text, expected = FORMS[form]
    assert summary(written(tmp_path, text)) == [expected]


def test_files_complete_each_other(tmp_path: Path) -> None:
    found = written(tmp_path, "server = true\nbootstrap_expect = 3", "performance { raft_multiplier = 1 }")
    assert summary(found) == ["consul 3 1"]
    servers = (SAMPLES / "zoo.cfg.dynamic.200000004").read_text("utf-8")
    found = written(tmp_path, "initLimit=5\nsyncLimit=2\ndynamicConfigFile=/a/b", b=servers)
    assert summary(found) == ["zookeeper 4 (3000) 5 2 (6000) (60000)"]


def test_a_broken_document_does_not_hide_the_others(tmp_path: Path) -> None:
    text = f"a: b: {SECRET}\n---\nelection-timeout: 2000"
    assert summary(written(tmp_path, text)) == ["etcd ? (100) 2000 (1)", "error"]


def test_standard_input(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO("server = true\r\n".encode("utf-16"))))
    assert str(read(["-"]).elections[0].location) == "<stdin>:1"


def _doubling(line: str) -> str:
    return "\n".join(line.format(new=n + 1, old=n) for n in range(60))


HOSTILE: dict[str, tuple[Callable[[], str], str]] = {
    "binary": (lambda: "\0\1", "binary"),
    "huge": (lambda: "a" * (17 << 20), "too large"),
    "empty": (lambda: "", "No election can be read"),
    "deep YAML": (lambda: "a: " + "[" * 500 + "]" * 500, "nested too deeply"),
    "deeper YAML": (lambda: "a: " + "[" * 100_000, "nested too deeply|not valid YAML"),
    "deep HCL": (lambda: "performance {" * 10_000, "not valid HCL"),
    "aliases": (lambda: "a0: &a0 [x]\n" + _doubling("a{new}: &a{new} [*a{old}, *a{old}]"), "too large"),
    "code": (lambda: "a: !!python/object/apply:sys.exit [1]", "No election can be read"),
    "secret in HCL": (lambda: f'server = true\nencrypt = "{SECRET}', ":2: This is not valid HCL"),
    "template": (lambda: "args:\n- --leader-elect\n{{- toYaml .Values.args }}", "helm template"),
}


@pytest.mark.parametrize("kind", HOSTILE)
def test_bad_input_is_one_line(kind: str, tmp_path: Path) -> None:
    text, said = HOSTILE[kind]
    found = written(tmp_path, text())
    assert summary(found) == ["error"]
    assert re.search(said, told(found))


def test_a_missing_file_is_one_line(tmp_path: Path) -> None:
    assert summary(read([tmp_path / "missing"])) == ["error"]


TEXTS = [
    *(path.read_text("utf-8") for path in sorted(SAMPLES.iterdir())),
    *(text for text, _ in FORMS.values()),
]
DAMAGE = ["", "0", "-1", "9" * 30, "{}", "[]", "[a]", "{a: b}", '"', "\n", "$A", "{{ a }}", "*a", "\x1b"]


@pytest.mark.slow
@settings(max_examples=300, deadline=None, derandomize=True)
@given(st.sampled_from(TEXTS), st.sampled_from(DAMAGE), st.integers(0, 10_000))
def test_damaged_files_raise_nothing_and_show_no_secret(text: str, damage: str, position: int) -> None:
    words = re.split(r"([\w.-]+)", text)
    words[position % len(words)] = damage
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO("".join(words).encode())))
        summary(read(["-"]))


@pytest.mark.parametrize("name", [name for name, found in EXPECTED.items() if re.search(r"\d\d", str(found))])
def test_a_secret_in_place_of_a_value_is_not_shown(name: str, tmp_path: Path) -> None:
    text = re.sub(r"""(?<=[=: "'])\d+(m?s)?(?=["'\s]|$)""", SECRET, (SAMPLES / name).read_text("utf-8"))
    summary(written(tmp_path, text))


def test_consul_passes_on_the_settings_that_affect_its_voters(tmp_path: Path) -> None:
    """They may be in other files of the folder."""
    server = "server = true\nbootstrap_expect = 3\nleave_on_terminate = true"
    files = {
        "a_hcl": server,
        "b_hcl": "raft_prevote_disabled = true",
        "c_hcl": "autopilot { min_quorum = 3 }",
    }
    (election,) = written(tmp_path, **files).elections

    assert {name: setting.value for name, setting in election.settings.items()} == {
        "raft_multiplier": 5,
        "raft_prevote_disabled": True,
        "leave_on_terminate": True,
        "min_quorum": 3,
    }
    assert not election.findings


def test_nomad_reports_that_leave_on_terminate_is_not_simulated(tmp_path: Path) -> None:
    (election,) = written(
        tmp_path, a_hcl="server { enabled = true, bootstrap_expect = 3 }\nleave_on_terminate = true"
    ).elections

    assert [(each.code, each.location.line) for each in election.findings] == [("leaves-on-terminate", 2)]


@pytest.mark.parametrize(
    ("text", "name"),
    [
        ("initial-cluster: a=b\nelection_timeout: 5000", "election-timeout"),
        ("ticktime=2000\ninitLimit=10", "tickTime"),
        ("kind: KubeSchedulerConfiguration\nleaderElection: {leaseduration: 1s}", "leaseDuration"),
    ],
)
def test_a_misspelled_setting_is_reported(text: str, name: str, tmp_path: Path) -> None:
    assert f"spelled {name}" in told(written(tmp_path, text))
