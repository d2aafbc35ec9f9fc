"""What is not read is reported, and what is no election is not taken for one."""

from __future__ import annotations

from pathlib import Path

import pytest

from leadersim._check.project import FILE_NAME, snippet
from leadersim._check.readers import files, read
from leadersim._check.readers.programs import known
from sim.errors import UserError
from tests.leadersim.check.test_database_readers import MONITOR
from tests.leadersim.check.test_directories import BASE, ETCD, THREE, TURN_ON
from tests.leadersim.check.test_project import GUESSES, TIMERS, codes, deployment, with_project, write
from tests.leadersim.check.test_readers import SECRET, pod, summary, told


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


LOOP = "ExecStart=etcd \\\n{% for s in all %}\n --{{ s }}=1 \\\n{% endfor %}"
CONSUL = """
kind: Pod
spec:
  containers: [{image: consul, args: [agent, -server, -config-file=/c/server.json]}]
  volumes: [{configMap: {name: c}}]
---
kind: ConfigMap
metadata: {name: c}
data: {server.json: '{"ui": true}'}
"""
NOMAD = "server {\n  enabled = true\n  bootstrap_expect = 3\n}"
FROM_KEY = (
    deployment("", more="env: [{name: LEADER_ELECT, valueFrom: {configMapKeyRef: {name: c, key: k}}}]")
    + "---\nkind: ConfigMap\nmetadata: {name: c}\ndata: {colour: blue}"
)
STATUSES = {
    "a path in a task": ({"a.yml": "- name: election-timeout\n  creates: '{{ etcd_dir }}/etcd'"}, []),
    "a command in a task": ({"a.yml": "- shell: |\n    etcd --initial-cluster a=b\n    true"}, ["skipped"]),
    "a script": ({"start.sh": "etcd --initial-cluster a=b", "other.sh": "ls # --no-election"}, ["skipped"]),
    "a server beside another": (
        {"a.yml": "services:\n  a: {image: etcd}\n  b: {image: shop/patroni}"},
        ["ok", "skipped"],
    ),
    "values with only a size": (
        {"consul/values.yaml": "server:\n  replicas: 3", "b.yaml": "replicas: 3"},
        ["skipped"],
    ),
    "a sidecar that is off": ({"values.yaml": "a: {enabled: false, args: [--leader-elect]}"}, ["skipped"]),
    "Ansible's header": ({"a.hcl.j2": "{{ ansible_managed | comment }}\n" + NOMAD}, ["ok"]),
    "an expression before a block": ({"a.hcl.j2": "{{ more }}\n" + NOMAD}, ["skipped"]),
    "an optional key": ({"a.yml": FROM_KEY.replace("}}}", ", optional: true}}}", 1)}, []),
    "a required key": ({"a.yml": FROM_KEY}, ["skipped"]),
    "a templated unit": ({"a.service.j2": "{{ more }}\nExecStart=etcd --name a"}, ["skipped"]),
    "a template is its file": (
        {
            "a.service": "EnvironmentFile=/etc/etcd.conf\nExecStart=etcd",
            "etcd.conf.j2": "ETCD_ELECTION_TIMEOUT=900\nETCD_HEARTBEAT_INTERVAL=90",
        },
        ["ok"],
    ),
    "snapshots": ({"a.service": "ExecStart=consul snapshot agent -config-file=a.json"}, []),
    "a file without timers": ({"a.yml": CONSUL}, ["ok"]),
    "folders by kind": (
        dict(zip(("statefulsets/a.yml", "configmaps/a.yml"), CONSUL.split("---"), strict=True)),
        ["ok"],
    ),
    "kind": ({"a.yml": f"apiVersion:  'kind.x-k8s.io/v1alpha4'\n{ETCD}"}, []),
    "a mounted file": (
        {"compose.yml": "services:\n  a: {image: etcd, volumes: ['./a.yml:/b.yml']}", "a.yml": ETCD},
        ["ok"],
    ),
    "an alias": ({"a.yml": "x-a: &a {image: etcd}\nservices:\n  a: *a"}, ["ok"]),
    "no replicas": ({"a.yml": deployment(replicas=0)}, ["disabled"]),
    "a mistyped master": ({"a.conf": f"{MONITOR}sentinel failover-timeout mm 5000"}, ["invalid"]),
    "a remote base": ({"kustomization.yaml": f"resources: ['https://a:{SECRET}@b/c']"}, ["skipped"]),
    "a chart": ({"kustomization.yaml": "helmCharts: [{name: a}]"}, ["skipped"]),
    "a missing patch": (
        {"kustomization.yaml": "resources: [a.yml]\npatches: [{path: b.yml}]", "a.yml": deployment()},
        ["skipped"],
    ),
    "Flux": ({"a.yml": "kind: HelmRelease\nspec: {values: {leaderElect: true}}"}, ["skipped"]),
    "Argo CD": ({"a.yml": "kind: Application\nspec: {parameters: [{name: leaderElect}]}"}, ["skipped"]),
    "an operator": ({"a.yml": "kind: EtcdCluster\nspec: {size: 3}"}, ["skipped"]),
    "CloudNativePG": (
        {"a.yml": "apiVersion: postgresql.cnpg.io/v1\nkind: Cluster\nspec: {a: 3}"},
        ["skipped"],
    ),
    "binary files": ({"a.yml": "\0", "program": "\0"}, ["skipped"]),
    "unusual names": ({"a\u3000b/c\nd.yml": "election-timeout: 1"}, ["invalid"]),
}


@pytest.mark.parametrize("case", STATUSES)
def test_statuses(case: str) -> None:
    texts, expected = STATUSES[case]
    write(texts)
    found = read(["."])
    assert [each.status for each in found.elections] == expected
    assert "error" not in summary(found)


@pytest.mark.parametrize(
    ("text", "code", "words"),
    [
        (
            "initial-cluster: a=b\nelection_timeout: 5000",
            "setting-without-effect",
            "spelled election-timeout",
        ),
        ("ticktime=2000\ninitLimit=10", "setting-without-effect", "spelled tickTime"),
        (
            "kind: KubeSchedulerConfiguration\nleaderElection: {leaseduration: 1s}",
            "setting-without-effect",
            "spelled leaseDuration",
        ),
        ("tickTime=2000 # ms", "would-not-start", "the comment after tickTime"),
        (LOOP, "value-unresolved", "may be set"),
        ("ExecStart=etcd --{{ name }}=1", "value-unresolved", "template"),
    ],
)
def test_the_cause_is_named(text: str, code: str, words: str) -> None:
    found = with_project(text, "")
    assert codes(found) == [code]
    assert words in told(found)


def test_a_large_file_is_skipped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(files, "SIZE_MAX", 10)
    write({"a.yml": ETCD})
    assert codes(read(["."])) == ["workload-skipped"]


def test_a_missing_base_is_named_once() -> None:
    write(BASE | {"p/kustomization.yaml": f"resources: [../base]\n{TURN_ON}"})
    assert codes(read(["p"])) == ["workload-skipped"]
    assert "../base" in told(read(["p"]))


def test_the_overlay_that_causes_a_finding_is_named() -> None:
    for name, text in {"a": THREE, "b": TURN_ON}.items():
        write(BASE | {f"{name}/kustomization.yaml": f"resources: [../base]\n{text}"})
    names = [each.election for election in read(["."]).elections for each in election.findings]
    assert names == ["a/kustomization.yaml:shop/manager"]


def test_a_prefix_makes_another_program_unless_it_is_that_of_a_mirror() -> None:
    for image in ("a/nfs-subdir-external-provisioner", "vm-snapshot-controller", "a/provider-keda"):
        assert not known(image).name
    for image in ("rancher/mirrored-sig-storage-csi-attacher", "a/kubernetes-csi_external-resizer"):
        assert known(image).name == "CSI sidecar"


def test_a_digest_has_no_version() -> None:
    assert summary(with_project(pod("image: kube-scheduler@sha256:abc"), "")) == [f"kubernetes 1 {GUESSES}"]


def test_old_releases_of_ingress_nginx_have_fixed_timers() -> None:
    (election,) = with_project(pod("image: ingress-nginx/controller:v1.4.0"), "").elections
    assert (election.settings["lease_duration"].origin, election.is_lease_fixed) == ("default", True)


@pytest.mark.parametrize(
    ("used", "other", "path"),
    [
        (FILE_NAME, f"a/{FILE_NAME}", "."),
        (FILE_NAME, f"a/{FILE_NAME}", "a/a.yml"),
        (f"a/{FILE_NAME}", FILE_NAME, "a"),
        ("nothing", ".leadersim.yml", "."),
    ],
)
def test_another_project_file_is_reported(used: str, other: str, path: str) -> None:
    write({"a/a.yml": ETCD, used: "", other: "rtt: 1ms"})
    assert codes(read([path])) == ["unused-project-file"]
    write({other: "require: [failover_time.p99 < 1s]"})
    assert codes(read([path])) == ["requirement-not-read"]
    assert other in told(read([path]))
    assert codes(read([path], project=other)) == []


@pytest.mark.parametrize(
    "line",
    [
        "require: [fast]",
        "ignore: [requirement-unmet]",
        "ignore: [requirement-undecided]",
        "ignore: [required-election-missing]",
        "ignore: [no-stable-leader]",
        "ignore: [unreadable-file]",
    ],
)
def test_errors_about_requirements_have_a_line(line: str) -> None:
    with pytest.raises(UserError, match=r"\.yaml:3"):
        with_project(ETCD, f"ignore: [even-voters]\n---\n{line}")


def test_an_entry_that_one_election_uses_is_not_outdated() -> None:
    write({"a.yml": deployment(), "b.yml": deployment("--leader-elect-lease-duration=90s")})
    write({FILE_NAME: f"elections: {{shop/manager: {{{TIMERS}}}}}"})
    assert codes(read(["."])) == []
    assert codes(read(["b.yml"])) == ["entry-overridden"]


def test_one_paste_suffices_and_its_guesses_are_reported_once() -> None:
    write({"zoo.cfg.j2": "tickTime={{ a }}\ninitLimit=10\nsyncLimit=5\nserver.{{ n }}=a:1:2"})
    write({FILE_NAME: snippet([(each, each.findings[0].missing) for each in read(["."]).elections])})
    found = read(["."])
    assert found.elections[0].members == 3
    assert codes(found) == ["guess-stated"]
    assert "2 in this file" in told(found)


def test_the_guessed_members_make_the_quorum_a_majority() -> None:
    (election,) = with_project("sentinel monitor m a 6379 4", "").elections
    assert "members: 7 " in snippet([(election, ["members"])])


def test_stated_timers_need_no_note_about_a_secret() -> None:
    text = deployment(more="envFrom: [{secretRef: {name: s}}]")
    assert "Secret" in told(with_project(text, ""))
    assert not told(with_project(text, f"elections: {{shop/manager: {{{TIMERS}}}}}"))


def test_files_that_may_be_empty_must_still_be_readable() -> None:
    texts = {"a.yml": "", "b.yml": "a: b", "c.yml": "a: b: c"}
    write(texts)
    assert [each.location.file for each in read(texts, may_be_empty=True).findings] == ["c.yml"]
