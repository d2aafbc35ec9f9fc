"""`--set`, the options that answer refusals, and the known programs."""

from __future__ import annotations

import shlex
from pathlib import Path
from textwrap import dedent

import pytest

import leadersim
from leadersim._check.election import Options, ParsedFiles
from leadersim._check.readers import read
from leadersim._check.readers.programs import programs
from protocols.lease.kubernetes import PRESETS, KubernetesParameters, check
from sim.errors import UserError
from tests.leadersim.check import test_database_readers, test_kubernetes_reader, test_uncertain_values
from tests.leadersim.check.test_readers import TEXTS, pod, summary
from tests.support.paths import ROOT

CASES = ROOT / "tests" / "data" / "check"
TIMERS = ("lease_duration=60s", "renew_deadline=40s", "retry_period=5s")
GUESSES = "15000? 10000? 2000?"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write(files: dict[str, str]) -> None:
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(dedent(text), "utf-8")


def deployment(args: str = "--leader-elect", replicas: int = 2, name: str = "shop", more: str = "") -> str:
    return (
        f"kind: Deployment\nmetadata: {{name: {name}}}\nspec:\n  replicas: {replicas}\n"
        f"  template: {{spec: {{containers: [{{name: manager, image: a, args: [{args}], {more}}}]}}}}\n"
    )


def codes(found: ParsedFiles) -> list[str]:
    return [each.code for part in (found.findings, *(e.findings for e in found.elections)) for each in part]


def read_text(text: str, *settings: str) -> ParsedFiles:
    write({"a.yaml": text})
    return read(["a.yaml"], Options(settings))


ALL_TEXTS = [
    *TEXTS,
    *(path.read_text("utf-8") for path in sorted(CASES.iterdir())),
    *(case[0] for case in test_database_readers.FORMS.values()),
    *(case[0] for case in test_kubernetes_reader.CASES.values()),
    *(case[0] for case in test_uncertain_values.CASES.values()),
]


@pytest.mark.slow
def test_the_suggested_options_answer_every_finding_that_asks_for_them() -> None:
    for text in ALL_TEXTS:
        if read_text(text).metrics:
            continue
        settings: list[str] = []
        for _ in ("refusals", "guesses", "nothing"):
            result = leadersim.check("a.yaml", settings=settings, detail="findings")
            settings += [shlex.split(option)[1] for option in result.as_dict()["set"]]
        assert result.as_dict()["set"] == [], text
        assert "option-overridden" not in [finding.code for finding in result.findings], text


@pytest.mark.parametrize(
    ("names", "expected", "found_codes"),
    [
        ("default-on-controller-is-dropped", "kubernetes 2 skipped", ["workload-skipped"]),
        ("election-off-with-replicas", "kubernetes 3 disabled", ["election-off"]),
        ("guessed-timers-pass", "kubernetes 2 (60000) (50000) (2000)", []),
        ("refusal-cannot-be-answered", f"kubernetes 2 {GUESSES}", []),
        ("sentinel-chart-phantom", "sentinel - 2? 5000? 180000? 1? 0? 10000? 0?", ["value-uncertain"]),
        ("vault-two-replicas", "vault 2 (5)", []),
    ],
)
def test_cases(names: str, expected: str, found_codes: list[str]) -> None:
    found = read(CASES / f"{name}.yaml" for name in names.split())
    assert (summary(found)[0], codes(found)) == (expected, found_codes)


ARCHIVE = (CASES / "patroni-archive.yml").read_text("utf-8")
OFF = deployment("--leader-elect=false", 1)
SCALER = "---\nkind: HorizontalPodAutoscaler\n"
SCALER += "spec: {maxReplicas: 3, scaleTargetRef: {kind: Deployment, name: shop}}"
FINDINGS = {
    "archiving": (ARCHIVE, ["wal-archiving"]),
    "archiving with room": (ARCHIVE.replace("1048576", "33554432"), []),
    "paused": ("loop_wait: 10\npause: true", ["cluster-paused"]),
    "tag": (test_database_readers.MEMBER + "tags: {nofailover: true}", ["member-tagged"]),
    "unit": (test_database_readers.MONITOR + "sentinel down-after-milliseconds m 5s", ["unit-ignored"]),
    "off with one replica": (OFF, ["no-election"]),
    "off with an autoscaler": (OFF + SCALER, ["election-off"]),
    "sidecar on each node": (pod("image: csi-provisioner", "DaemonSet"), ["no-election"]),
    "scheduler on each node": (
        pod("image: kube-scheduler, args: [--leader-elect=0]", "DaemonSet"),
        ["election-off"],
    ),
    "invalid whatever the guess is": (
        deployment("--leader-elect-lease-duration=9s, --leader-elect-renew-deadline=9s"),
        ["would-not-start"],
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
    assert (
        leadersim.check("a.yaml", settings={"lease_duration": "60s"}, detail="findings").status
        == "inconclusive"
    )


def test_only_an_exact_name_makes_a_container_an_election() -> None:
    found = read_text(deployment(""), *(f"shop/manager.{timer}" for timer in TIMERS))
    assert summary(found) == ["kubernetes 2 60000 40000 5000"]
    assert not read_text(deployment(""), *TIMERS).elections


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


@pytest.mark.parametrize(
    ("container", "expected"),
    [
        ("image: a/cert-manager-controller:v1.17.0", "kubernetes 1 (60000) (40000) (15000)"),
        ("image: a/cert-manager-controller:v9.0.0", "kubernetes 1 60000? 40000? 15000?"),
        ("image: a/kyverno, args: [--leaderElectionRetryPeriod=3s]", "kubernetes 1 (18000) (15000) 3000"),
        (
            "image: a/crossplane, args: [rbac, start, --leader-election]",
            "kubernetes 1 (15000) (10000) (2000)",
        ),
        ("image: a/external-secrets, args: [webhook]", "error"),
        ("image: a/keda:1.0.0", "error"),  # whether that release elects by default is not known
    ],
)
def test_a_program_is_known_by_image_subcommand_and_version(container: str, expected: str) -> None:
    assert summary(read_text(pod(container))) == [expected]


def test_each_known_program_is_complete_and_documented() -> None:
    page = " ".join((ROOT / "docs" / "guides" / "check-files.md").read_text("utf-8").split())
    for program in programs():
        assert len(program.values) == 4
        assert not list(check(KubernetesParameters(**program.values)))  # type: ignore[arg-type]
        assert program.preset in [preset.name for preset in PRESETS]
        assert program.source
        assert program.elects_by_default or program.switch
        assert program.name in page
