"""What is not read is reported, and what is no election is not taken for one."""

from __future__ import annotations

from pathlib import Path

import pytest

from leadersim._check.readers import read
from leadersim._check.readers.programs import identify_program
from tests.leadersim.check.test_database_readers import MONITOR
from tests.leadersim.check.test_readers import pod, summary, told
from tests.leadersim.check.test_statements import GUESSES, TIMERS, codes, deployment, read_text, write


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


ETCD = "election-timeout: 900"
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
FROM_KEY = (
    deployment("", more="env: [{name: LEADER_ELECT, valueFrom: {configMapKeyRef: {name: c, key: k}}}]")
    + "---\nkind: ConfigMap\nmetadata: {name: c}\ndata: {colour: blue}"
)
STATUSES = {
    "a path in a task": ({"a.yml": "- name: election-timeout\n  creates: '{{ etcd_dir }}/etcd'"}, []),
    "a server beside another": (
        {"a.yml": "services:\n  a: {image: etcd}\n  b: {image: shop/patroni}"},
        ["ok", "unresolved"],
    ),
    "an optional key": ({"a.yml": FROM_KEY.replace("}}}", ", optional: true}}}", 1)}, []),
    "a required key": ({"a.yml": FROM_KEY}, ["unresolved"]),
    "snapshots": ({"a.service": "ExecStart=consul snapshot agent -config-file=a.json"}, []),
    "a file without timers": ({"a.yml": CONSUL}, ["ok"]),
    "folders by kind": (
        dict(zip(("statefulsets/a.yml", "configmaps/a.yml"), CONSUL.split("---"), strict=True)),
        ["ok"],
    ),
    "a mounted file": (
        {"compose.yml": "services:\n  a: {image: etcd, volumes: ['./a.yml:/b.yml']}", "a.yml": ETCD},
        ["ok"],
    ),
    "an alias": ({"a.yml": "x-a: &a {image: etcd}\nservices:\n  a: *a"}, ["ok"]),
    "no replicas": ({"a.yml": deployment(replicas=0)}, ["disabled"]),
    "a mistyped master": ({"a.conf": f"{MONITOR}sentinel failover-timeout mm 5000"}, ["invalid"]),
    "Flux": ({"a.yml": "kind: HelmRelease\nspec: {values: {leaderElect: true}}"}, ["skipped"]),
    "Argo CD": ({"a.yml": "kind: Application\nspec: {parameters: [{name: leaderElect}]}"}, ["skipped"]),
    "an operator": ({"a.yml": "kind: EtcdCluster\nspec: {size: 3}"}, ["skipped"]),
    "CloudNativePG": (
        {"a.yml": "apiVersion: postgresql.cnpg.io/v1\nkind: Cluster\nspec: {a: 3}"},
        ["skipped"],
    ),
    "unusual names": ({"a\u3000b/c\nd.yml": "election-timeout: 1"}, ["invalid"]),
}


@pytest.mark.parametrize("case", STATUSES)
def test_statuses(case: str) -> None:
    texts, expected = STATUSES[case]
    write(texts)
    found = read(texts)
    assert [each.status for each in found.elections] == expected
    assert bool(found.findings) == (not expected)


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
        (LOOP, "unreadable-file", "template"),
        ("ExecStart=etcd --{{ name }}=1", "unreadable-file", "template"),
    ],
)
def test_the_cause_is_named(text: str, code: str, words: str) -> None:
    found = read_text(text)
    assert codes(found) == [code]
    assert words in told(found)


def test_a_prefix_makes_another_program_unless_it_is_that_of_a_mirror() -> None:
    for image in ("a/nfs-subdir-external-provisioner", "vm-snapshot-controller", "a/provider-keda"):
        assert not identify_program(image).name
    for image in ("rancher/mirrored-sig-storage-csi-attacher", "a/kubernetes-csi_external-resizer"):
        assert identify_program(image).name == "CSI sidecar"


def test_a_digest_has_no_version() -> None:
    assert summary(read_text(pod("image: kube-scheduler@sha256:abc"))) == [f"kubernetes 1 {GUESSES}"]


def test_old_releases_of_ingress_nginx_have_fixed_timers() -> None:
    (election,) = read_text(pod("image: ingress-nginx/controller:v1.4.0")).elections
    assert (election.settings["lease_duration"].origin, election.is_lease_fixed) == ("default", True)


def test_the_guessed_members_make_the_quorum_a_majority() -> None:
    (election,) = read_text("sentinel monitor m a 6379 4").elections
    assert election.size.known.number == 7


def test_stated_timers_need_no_note_about_a_secret() -> None:
    text = deployment(more="envFrom: [{secretRef: {name: s}}]")
    assert "Secret" in told(read_text(text))
    assert not told(read_text(text, *TIMERS))


def test_earlier_files_may_be_empty_but_must_be_readable() -> None:
    texts = {"a.yml": "", "b.yml": "a: b", "c.yml": "a: b: c"}
    write(texts)
    findings = read(texts, is_earlier=True).findings
    assert [finding.location.file for finding in findings if finding.code == "unreadable-file"] == ["c.yml"]


def test_the_kind_of_a_resource_cannot_control_the_terminal() -> None:
    (election,) = read_text('kind: "Redis\\e[2J"\nspec: {sentinel: {size: 3}}').elections
    assert election.findings[0].fields["reason"].isprintable()
