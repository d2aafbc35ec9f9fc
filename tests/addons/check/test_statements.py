"""`--set`, the options that give missing values, systems without a file, and the known programs."""

import shlex
from pathlib import Path

import pytest

import leadersim
from leadersim._addons.check.election import Options, ParsedFiles
from leadersim._addons.check.readers import read
from leadersim._addons.check.readers.programs import programs
from protocols.products.kubernetes.parameters import KubernetesParameters, check
from protocols.products.kubernetes.spec import PRESETS
from sim.errors import UserError
from tests.addons.check import database_forms, kubernetes_forms
from tests.addons.check.reader_forms import TEXTS
from tests.addons.check.support import CASES, codes, deployment, pod, summary
from tests.support.files import write
from tests.support.paths import ROOT

TIMERS = ("lease_duration=60s", "renew_deadline=40s", "retry_period=5s")


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def read_text(text: str, *settings: str) -> ParsedFiles:
    write({"a.yaml": text})
    return read(["a.yaml"], Options(settings))


ALL_TEXTS = [
    *TEXTS,
    *(path.read_text("utf-8") for path in sorted(CASES.iterdir())),
    *(case[0] for case in database_forms.FORMS.values()),
    *(case[0] for case in kubernetes_forms.CASES.values()),
]


@pytest.mark.slow
def test_the_suggested_options_answer_every_finding_that_asks_for_them() -> None:
    for text in ALL_TEXTS:
        if read_text(text).metrics:
            continue
        options = leadersim.check("a.yaml", detail="findings").as_dict()["set"]
        forms = dict(shlex.split(option)[1].split("=") for option in options)
        examples = {"N": "3", "TIME": "20s"}
        settings = [f"{key}={examples.get(form, form.split('|')[0])}" for key, form in forms.items()]
        result = leadersim.check("a.yaml", settings=settings, detail="findings")
        assert result.as_dict()["set"] == [], text
        assert "option-overridden" not in [finding.code for finding in result.findings], text


ARCHIVE = (CASES / "patroni-archive.yml").read_text("utf-8")
OFF = deployment("--leader-elect=false", 1)
SCALER = "---\nkind: HorizontalPodAutoscaler\n"
SCALER += "spec: {maxReplicas: 3, scaleTargetRef: {kind: Deployment, name: shop}}"
FINDINGS = {
    "archiving": (ARCHIVE, ["value-unresolved", "wal-archiving"]),
    "archiving with room": (ARCHIVE.replace("1048576", "33554432"), ["value-unresolved"]),
    "paused": ("loop_wait: 10\npause: true", ["cluster-paused"]),
    "tag": (
        database_forms.MEMBER + "tags: {nofailover: true}\nbootstrap: {}",
        ["value-unresolved", "member-tagged"],
    ),
    "unit": (
        database_forms.MONITOR + "sentinel down-after-milliseconds m 5s",
        ["value-unresolved", "unit-ignored"],
    ),
    "no replicas": (deployment(replicas=0), ["no-election"]),
    "off with one replica": (OFF, ["no-election"]),
    "off with an autoscaler": (OFF + SCALER, ["election-off"]),
    "sidecar on each node": (pod("image: csi-provisioner", "DaemonSet"), ["no-election"]),
    "scheduler on each node": (
        pod("image: kube-scheduler, args: [--leader-elect=0]", "DaemonSet"),
        ["value-unresolved"],
    ),
}


@pytest.mark.parametrize("case", FINDINGS)
def test_findings(case: str) -> None:
    text, expected = FINDINGS[case]
    found = read_text(text)
    assert summary(found)
    assert codes(found) == expected


def test_a_statement_that_a_file_contradicts_is_not_used_and_does_not_pass() -> None:
    found = read_text(deployment("--leader-elect-lease-duration=90s"), *TIMERS, "members=5")
    assert summary(found) == ["kubernetes 2 90000 40000 5000"]
    assert codes(found) == ["option-overridden", "option-overridden"]
    assert leadersim.check("a.yaml", settings=TIMERS, detail="findings").status == "inconclusive"


def test_a_statement_without_a_name_is_for_the_elections_that_lack_the_value() -> None:
    text = "---\n".join([deployment(), deployment(name="web"), pod("image: kube-scheduler")])
    found = read_text(text, "web.lease_duration=30s", "lease_duration=60s")
    assert [election.settings["lease_duration"].text() for election in found.elections] == [
        "60s",
        "30s",
        "15s",
    ]


@pytest.mark.parametrize(
    ("setting", "said"),
    [
        ("lease_duratoin=5s", "did you mean 'lease_duration'"),
        ("lease_duration=5", "without a unit"),
        ("lease_duration", "KEY=VALUE"),
        ("tick_time=2s", "no election here has this key"),
        ("shop/manger.members=2", "did you mean 'shop/manager'"),
        ("rtt=5ms", "`rtt`"),
    ],
)
def test_a_wrong_statement_is_refused(setting: str, said: str) -> None:
    with pytest.raises(UserError, match=said):
        read_text(deployment(), setting)


def test_each_known_program_is_complete_and_documented() -> None:
    page = " ".join((ROOT / "docs" / "reference" / "check-files.md").read_text("utf-8").split())
    for program in programs():
        assert len(program.values) == 4
        assert not list(check(KubernetesParameters(**program.values)))  # type: ignore[arg-type]
        assert program.preset in [preset.name for preset in PRESETS]
        assert program.source
        assert program.elects_by_default or program.switch
        assert program.name in page


@pytest.mark.parametrize(("storage", "key"), [("raft", "setup_time"), ("consul", "grace_period")])
@pytest.mark.parametrize("prefix", ["", "protocol."])
def test_vault_takes_the_times_that_its_file_lacks(
    tmp_path: Path, storage: str, key: str, prefix: str
) -> None:
    (path := tmp_path / "vault.hcl").write_text(f'storage "{storage}" {{\n  path = "vault"\n}}\n')

    (unstated,) = read([path], Options()).elections
    (stated,) = read([path], Options(settings=(f"{prefix}{key}=3s",))).elections

    assert key not in unstated.settings
    assert stated.settings[key].value == 3_000_000_000


@pytest.mark.parametrize(
    ("system", "settings", "expected"),
    [
        ("kubernetes", "lease_duration=15s", "(2) 15000 (10000) (2000)"),
        ("etcd", "election_timeout=2s", "? (100) 2000 (1)"),
        ("zookeeper", "members=3", "3 (3000) ? ? (6000) (60000)"),
        ("consul", "", "? (5)"),
        ("nomad", "", "? (1)"),
        ("vault", "", "? (5)"),
        ("patroni", "ttl=40s", "? 40000 (10000) (10000) (300000) (1048576) (0) (0) (0) (1)"),
        ("sentinel", "", "? ? (30000) (180000) (1) (0) (10000) (0)"),
    ],
)
def test_a_system_without_a_file_has_its_documented_defaults(
    system: str, settings: str, expected: str
) -> None:
    assert summary(read([system], Options(tuple(settings.split())))) == [f"{system} {expected}"]


def test_a_path_with_the_name_of_a_system_does_not_pass_on_the_defaults() -> None:
    write({"etcd": "ETCD_ELECTION_TIMEOUT=1", "kubernetes/a.yaml": ""})
    assert summary(read(["etcd"], Options(("members=3",)))) == ["error"]
    assert summary(read(["kubernetes"], Options(TIMERS))) == ["error"]


def test_a_system_beside_a_file_is_refused() -> None:
    with pytest.raises(UserError, match="either the name or the files"):
        read(["kubernetes", CASES / "stock-operator.yaml"])
