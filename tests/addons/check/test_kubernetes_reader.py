"""A timer that a manifest sets, or may set, is read or asked for. A default never replaces it."""

from pathlib import Path

import pytest

from leadersim._addons.check.readers.programs import identify_program
from tests.addons.check.kubernetes_forms import (
    CASES,
    FROM_MAP,
    MAP,
    STOCK,
    operator,
)
from tests.addons.check.support import pod, summary, told, written


@pytest.mark.parametrize("case", CASES)
def test_a_timer_is_read_or_asked_for(case: str, tmp_path: Path) -> None:
    text, expected = CASES[case]
    assert summary(written(tmp_path, text)) == [expected]


@pytest.mark.parametrize(
    ("case", "said"), [("another lease", "is ignored"), ("not the program's", "has no effect")]
)
def test_a_timer_that_is_not_used_is_named(case: str, said: str, tmp_path: Path) -> None:
    assert said in told(written(tmp_path, CASES[case][0]))


@pytest.mark.parametrize(
    "other",
    [
        pod("image: 'consul:1.15', args: [agent, -server]", "StatefulSet"),
        pod("image: registry.k8s.io/etcd@sha256:abc", "Pod"),
        pod("image: own, env: [{name: PATRONI_SCOPE, value: a}]", "StatefulSet"),
        pod("image: redis, args: [/a.conf, --sentinel]", "StatefulSet"),
        MAP + "{zoo.cfg: tickTime=2000}",
        "kind: HelmRelease\nspec: {values: {leaderElect: true}}",
        "kind: EtcdCluster\nspec: {size: 3}",
        "apiVersion: postgresql.cnpg.io/v1\nkind: Cluster",
        'kind: "Redis\\e[2J"\nspec: {sentinel: {size: 3}}',
    ],
)
def test_a_server_beside_a_controller_is_reported_and_does_not_hide_it(other: str, tmp_path: Path) -> None:
    found = written(tmp_path, f"{pod('image: kube-scheduler')}\n---\n{other}")
    assert summary(found) == [STOCK, "error"]
    assert found.findings[0].fields["reason"].isprintable()


@pytest.mark.parametrize(
    "other",
    [
        pod(
            "image: web, args: [--etcd-servers=a], env: [{name: REDIS, value: redis-sentinel}]", "StatefulSet"
        ),
        "kind: Job\nspec: {restartPolicy: Never, containers: [{image: etcd}, {image: kyverno}]}",
        pod("image: hashicorp/vault, args: [agent]", "StatefulSet"),
        "kind: PrometheusRule\nspec: {expr: leader_election_master_status == 0}",
        "kind: Lease\nspec: {leaseDurationSeconds: 15}",
        "kind: Pod\nmetadata: {ownerReferences: [{kind: Deployment, name: a}]}\n"
        "spec: {containers: [{image: kube-scheduler}]}",
    ],
)
def test_what_is_no_further_election_is_left_alone(other: str, tmp_path: Path) -> None:
    assert summary(written(tmp_path, pod("image: kube-scheduler"), other)) == [STOCK]


def test_a_prefix_makes_another_program_unless_it_is_that_of_a_mirror() -> None:
    for image in ("a/nfs-subdir-external-provisioner", "vm-snapshot-controller", "a/provider-keda"):
        assert not identify_program(image).name
    for image in ("rancher/mirrored-sig-storage-csi-attacher", "a/kubernetes-csi_external-resizer"):
        assert identify_program(image).name == "CSI sidecar"


def test_a_container_with_all_timers_does_not_hide_a_config_map(tmp_path: Path) -> None:
    text = operator(rest=FROM_MAP, LEASE_DURATION="15s", RENEW_DEADLINE="9s", RETRY_PERIOD="2s")
    found = written(tmp_path, text + MAP + "{LEADER_ELECT: 'true'}")
    assert summary(found) == ["kubernetes (1) 15000 9000 2000", "kubernetes ? ? ? ?"]


@pytest.mark.parametrize("case", ["a shell", "a role", "a variable as the switch"])
def test_a_switch_that_was_not_read_is_named_as_an_assumption(case: str, tmp_path: Path) -> None:
    assert "assumed to be enabled" in told(written(tmp_path, CASES[case][0]))
