"""A timer that a manifest sets, or may set, is read or asked for. A default never replaces it."""

from __future__ import annotations

from pathlib import Path

import pytest

from leadersim._addons.check.readers.programs import identify_program
from tests.addons.check.test_readers import pod, summary, told, written


def operator(args: str = "", rest: str = "", **variables: str) -> str:
    env = ", ".join(f"{{name: {name}, value: '{value}'}}" for name, value in variables.items())
    return pod(f"name: b, image: a, env: [{env}], args: [--leader-elect, {args}], {rest}")


ASKED, STOCK = "kubernetes (1) ? ? ?", "kubernetes (1) (15000) (10000) (2000)"
LEASE = "--leader-elect-lease-duration"
BLOCK = "kind: Config\nleaderElection:\n leaderElect: true\n "
SCHEDULER = "kind: KubeSchedulerConfiguration\nleaderElection: "
FROM_MAP = "envFrom: [{configMapRef: {name: c}}]"
MAP = "\n---\nkind: ConfigMap\nmetadata: {name: c}\ndata: "
ROLE = """
---
kind: Role
metadata: {name: r}
rules: [{resources: [leases], verbs: [update]}]
---
kind: RoleBinding
roleRef: {kind: Role, name: r}
subjects: [{name: default}]
"""
CASES = {
    "only the switch": (operator(), ASKED),
    "milliseconds": (operator(A_LEADER_ELECTION_LEASE_DURATION_MS="60000"), "kubernetes (1) 60000 ? ?"),
    "any prefix": (
        operator(OP_LEASE_DURATION="60s", OP_RENEW_DEADLINE_SECS="40"),
        "kubernetes (1) 60000 40000 ?",
    ),
    "a prefix alone": (operator(OP_LEASE_DURATION="60s"), ASKED),
    "two prefixes": (operator(A_RENEW_DEADLINE="5s", B_RENEW_DEADLINE="6s"), ASKED),
    "unknown unit": (operator(f"{LEASE}-minutes=1"), ASKED),
    "no unit": (operator(f"{LEASE}=60"), ASKED),
    "no unit for a known program": (pod(f"image: kube-scheduler, args: [{LEASE}=30]"), "kubernetes invalid"),
    "another lease": (pod("image: kube-scheduler, args: [--node-lease-duration=9s]"), STOCK),
    "not the program's": (pod("image: kube-scheduler, env: [{name: LEASE_DURATION, value: 60s}]"), STOCK),
    "variable as replicas": (operator().replace("spec: {", "spec: {replicas: $N, "), "kubernetes ? ? ? ?"),
    "on each node": (pod("image: a/cloud-provider-x:v1", "DaemonSet"), "kubernetes ? (15000) (10000) (2000)"),
    "no election": (pod("name: b, image: c"), "error"),
    # Known programs
    "flux": (
        pod("image: ghcr.io/fluxcd/helm-controller:v1, args: [--enable-leader-election]"),
        "kubernetes (1) (35000) (30000) (5000)",
    ),
    "a known release": (
        pod("image: a/cert-manager-controller:v1.17.0"),
        "kubernetes (1) (60000) (40000) (15000)",
    ),
    "an unknown release": (pod("image: a/cert-manager-controller:v9.0.0"), ASKED),
    "a release that may elect by default": (pod("image: a/keda:1.0.0"), "kubernetes unresolved"),
    "an old release": (
        pod("image: ingress-nginx/controller:v1.4.0"),
        "kubernetes (1) (30000) (15000) (7500)",
    ),
    "a digest": (pod("image: kube-scheduler@sha256:abc"), ASKED),
    "proportional timers": (
        pod("image: a/kyverno, args: [--leaderElectionRetryPeriod=3s]"),
        "kubernetes (1) (18000) (15000) 3000",
    ),
    "a subcommand": (pod("image: a/crossplane, args: [rbac, start, --leader-election]"), STOCK),
    "a subcommand without an election": (pod("image: a/external-secrets, args: [webhook]"), "error"),
    # What may give the program other values
    "a variable after the flags": (operator(f"{LEASE}=60s, $(MORE)"), ASKED),
    "a variable as another value": (pod("image: kube-scheduler, args: [--v=$(V)]"), STOCK),
    "a variable as the switch": (pod("image: kube-scheduler, args: [--leader-elect=$(ON)]"), ASKED),
    "a variable after any switch": (pod("image: kube-scheduler, args: [--profiling, $(MORE)]"), ASKED),
    "a variable as the tag": (pod("image: 'kube-scheduler:${TAG}'"), ASKED),
    "off behind a wrapper": (pod("command: [tini, --, b, --leader-elect=false]"), "kubernetes disabled"),
    "a scheduler in a script": (pod("command: [sh, -c, 'kube-scheduler --config=x']"), ASKED),
    "only a lease": (pod("args: [--lease-duration=5s]"), "kubernetes (1) 5000 ? ?"),
    "a shell": (pod("image: a, command: [sh, -c, 'b --leader-elect']"), ASKED),
    "a script": (pod(f"image: kube-scheduler, command: [/start.sh, {LEASE}=60s]"), ASKED),
    "the end of the flags": (operator(f"--, {LEASE}=60s"), ASKED),
    "a file": (pod("image: kube-scheduler, args: [--config=/c.yaml]"), ASKED),
    "variables that it reads": (pod(f"image: keda, args: [--leader-elect], {FROM_MAP}"), ASKED),
    "variables that it ignores": (pod(f"image: kube-scheduler, {FROM_MAP}"), STOCK),
    # Signs of an election
    "a role": (pod("image: a") + ROLE, ASKED),
    "a role that only reads": (pod("image: a") + ROLE.replace("update", "get"), "error"),
    "a ConfigMap alone": (MAP + "{lease-duration: 90s}", "kubernetes ? ? ? ?"),
    # The file of a component
    "a block": (SCHEDULER + "{leaseDuration: 24500ms}", "kubernetes ? 24500>24000 (10000) (2000)"),
    "no block": ("kind: KubeSchedulerConfiguration", "kubernetes ? (15000) (10000) (2000)"),
    "a variable as the block": (SCHEDULER + "${A}", "kubernetes ? ? ? ?"),
    "a nested block": (
        "kind: KubeControllerManagerConfiguration\ngeneric: {leaderElection: {leaseDuration: 60s}}",
        "kubernetes ? ? ? ?",
    ),
    "an unknown component": (BLOCK + "leaseDuration: 60s", "kubernetes ? 60000 ? ?"),
    "mapping as a value": (BLOCK + "leaseDuration: {valueFrom: x}", "kubernetes ? ? ? ?"),
    "unknown merge": (BLOCK + "<<: *timers", "error"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_timer_is_read_or_asked_for(case: str, tmp_path: Path) -> None:
    text, expected = CASES[case]
    assert summary(written(tmp_path, text)) == [expected]


@pytest.mark.parametrize(
    ("case", "said"), [("another lease", "is not read"), ("not the program's", "has no effect")]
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
    assert "assumed to be on" in told(written(tmp_path, CASES[case][0]))
