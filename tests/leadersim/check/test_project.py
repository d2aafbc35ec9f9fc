"""The project file, the snippets that answer refusals, and the known programs."""

from __future__ import annotations

from pathlib import Path
from textwrap import dedent, indent

import pytest

from leadersim._check.election import Location, Options, ParsedFiles
from leadersim._check.project import FILE_NAME, snippet
from leadersim._check.readers import read
from leadersim._check.readers.programs import programs
from protocols.api import MS, SECOND
from protocols.lease.kubernetes import PRESETS, KubernetesParameters, check
from sim.errors import UserError
from tests.leadersim.check import test_database_readers, test_kubernetes_reader, test_uncertain_values
from tests.leadersim.check.test_readers import TEXTS, pod, summary
from tests.support.paths import ROOT

CASES = ROOT / "tests" / "data" / "check"
TIMERS = "lease_duration: 60s, renew_deadline: 40s, retry_period: 5s"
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


def with_project(text: str, project: str) -> ParsedFiles:
    write({"a.yaml": text, FILE_NAME: project})
    return read(["a.yaml"])


ALL_TEXTS = [
    *TEXTS,
    *(path.read_text("utf-8") for path in sorted(CASES.iterdir())),
    *(case[0] for case in test_database_readers.FORMS.values()),
    *(case[0] for case in test_kubernetes_reader.CASES.values()),
    *(case[0] for case in test_uncertain_values.CASES.values()),
]


@pytest.mark.slow
@pytest.mark.parametrize("path", ["a.conf", pytest.param(".", marks=pytest.mark.soak)])
def test_pasting_snippets_answers_every_refusal_and_then_every_guess(path: str) -> None:
    for text in ALL_TEXTS:
        write({"a.conf": text, FILE_NAME: "rtt: 2ms\n"})
        before = read([path])
        first = snippet([(e, each.missing) for e in before.elections for each in e.findings])
        write({FILE_NAME: f"rtt: 2ms\n{first}"})
        answered = read([path])
        faults = [e.status for e in before.elections if e.status in ("invalid", "disabled")]
        assert [e.status for e in answered.elections if e.status != "ok"] == faults, text

        wanted = [
            (e, [*(key for key, each in e.settings.items() if each.origin != "written"), "members"])
            for e in answered.elections
            if e.status == "ok"
        ]
        second = snippet(wanted)
        write({FILE_NAME: f"rtt: 2ms\n{first}{indent(second, '  ')}"})
        after = read([path])
        assert [e.values for e in after.elections] == [e.values for e in answered.elections], text
        for election in (e for e in after.elections if e.status == "ok"):
            assert election.members
            assert {each.origin for each in election.settings.values()} == {"written"}, text
        assert {"unused-entry", "entry-overridden"}.isdisjoint(codes(after)), text
        assert all(len(line) <= 78 for line in (first + second).splitlines())


@pytest.mark.parametrize(
    ("names", "expected", "found_codes"),
    [
        ("default-on-controller-is-dropped", "kubernetes 2 skipped", ["workload-skipped"]),
        ("election-off-with-replicas", "kubernetes 3 disabled", ["election-off"]),
        ("guessed-timers-pass", "kubernetes 2 (60000) (50000) (2000)", []),
        ("refusal-cannot-be-answered", f"kubernetes 2 {GUESSES}", []),
        ("refusal-cannot-be-answered timers", "kubernetes 2 15000 10000 2000", []),
        ("sentinel-chart-phantom", "sentinel - 2 5000 (180000) (1) 0? 10000? 0?", []),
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
    found = with_project(text, "")
    assert summary(found)
    assert codes(found) == expected


def test_a_written_value_wins_over_a_stated_one() -> None:
    text = deployment("--leader-elect-lease-duration=90s")
    found = with_project(text, f"---\nelections:\n  shop/*: {{{TIMERS}, members: 5}}")
    assert summary(found) == ["kubernetes 2 90000 40000 5000"]
    assert codes(found) == ["entry-overridden", "entry-overridden"]
    assert found.elections[0].settings["retry_period"].location == Location(FILE_NAME, 3)


def test_only_an_exact_name_makes_a_container_an_election() -> None:
    write({"a.yaml": deployment(""), FILE_NAME: f"elections: {{shop/manager: {{{TIMERS}}}}}"})
    assert summary(read(["."])) == ["kubernetes 2 60000 40000 5000"]
    assert not with_project(deployment(""), f"elections: {{'*': {{{TIMERS}}}}}").elections


def test_the_command_line_overrides_an_entry_and_that_the_top_level() -> None:
    with_project(
        deployment(),
        "rtt: 1ms\nfsync: 1ms\nrequire: [survives.pause>1s]\n"
        "elections: {s*: {rtt: 2ms, require: [survives.pause>2s]}}",
    )
    found = read(["a.yaml"], Options(members=4, fsync=SECOND, require=("c",)))
    assert found.elections[0].options == Options(
        4, rtt=2 * MS, fsync=SECOND, require=("survives.pause>1s", "survives.pause>2s", "c")
    )
    assert found.options.require == ("survives.pause>1s", "c")


@pytest.mark.parametrize(
    ("entry", "said"),
    [
        ("lease_duratoin: 5s", "did you mean 'lease_duration'"),
        ("lease_duration: 5", "without a unit"),
        ("ignore: [election-of]", "did you mean 'election-off'"),
        ("tick_time: 2s", "kubernetes has no such setting"),
        ("skip: true, require: [survives.pause>1s]", "remove skip or require"),
    ],
)
def test_a_wrong_entry_is_an_error_at_its_line(entry: str, said: str) -> None:
    with pytest.raises(UserError, match=f"{FILE_NAME}:4:.*{said}"):
        with_project(deployment(), f"rtt: 1ms\n---\nelections:\n  shop/manager: {{{entry}}}")


@pytest.mark.parametrize("path", ["a.yaml", "."])
@pytest.mark.parametrize(
    ("entry", "expected"),
    [
        ("shop2/manager: {require: [survives.pause>1s]}", []),
        ("gone: {require: [survives.pause>1s]}", ["required-election-missing"]),
        ("shop/manger: {members: 2}", ["unused-entry"]),
    ],
)
def test_an_entry_is_unused_only_if_no_file_of_the_project_has_it(
    path: str, entry: str, expected: list[str]
) -> None:
    write({"a.yaml": deployment(), "b.yaml": deployment(name="shop2"), FILE_NAME: f"elections: {{{entry}}}"})
    assert codes(read([path])) == expected


def test_the_project_file_is_searched_up_to_the_root_of_the_repository(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    write({FILE_NAME: "rtt: 9ms", "r/.git": "", "r/a/etcd.yml": "election-timeout: 900"})
    monkeypatch.chdir("r/a")
    found = read(["etcd.yml"])
    assert (Path(found.project), found.options.rtt) == (Path("..", FILE_NAME), None)
    write({found.project: "elections: {a/etcd.yml: {members: 5}}"})
    assert read(["etcd.yml"]).elections[0].members == 5
    assert read(["etcd.yml", f"../../{FILE_NAME}"]).options.rtt == 9 * MS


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
    assert summary(with_project(pod(container), "")) == [expected]


def test_each_known_program_is_complete_and_documented() -> None:
    page = " ".join((ROOT / "docs" / "guides" / "check-files.md").read_text("utf-8").split())
    for program in programs():
        assert len(program.values) == 4
        assert not list(check(KubernetesParameters(**program.values)))  # type: ignore[arg-type]
        assert program.preset in [preset.name for preset in PRESETS]
        assert program.source
        assert program.elects_by_default or program.switch
        assert program.name in page
