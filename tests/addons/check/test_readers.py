"""The readers of configuration files: the samples, the forms seen in public files, and bad input."""

import io
import re
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from leadersim._addons.check.readers import read
from protocols.api import MS
from tests.addons.check.reader_forms import FORMS, TEXTS
from tests.addons.check.support import CONFIGS, NOT_READ, SECRET, sample, summary, told, written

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


@pytest.mark.parametrize("name", sorted(path.name for path in CONFIGS.iterdir()))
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
    lines = (CONFIGS / name).read_text("utf-8").split("\n")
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


@pytest.mark.parametrize("form", FORMS)
def test_forms(form: str, tmp_path: Path) -> None:
    text, expected = FORMS[form]
    assert summary(written(tmp_path, text)) == [expected]


def test_files_complete_each_other(tmp_path: Path) -> None:
    found = written(tmp_path, "server = true\nbootstrap_expect = 3", "performance { raft_multiplier = 1 }")
    assert summary(found) == ["consul 3 1"]
    servers = (CONFIGS / "zoo.cfg.dynamic.200000004").read_text("utf-8")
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
    text = re.sub(r"""(?<=[=: "'])\d+(m?s)?(?=["'\s]|$)""", SECRET, (CONFIGS / name).read_text("utf-8"))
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
