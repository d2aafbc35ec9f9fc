"""A timer that a file sets, or may set, is read, refused or marked as a guess, but never a default."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.leadersim.check.test_readers import pod, summary, told, written


def operator(args: str = "", rest: str = "", **variables: str) -> str:
    env = ", ".join(f"{{name: {name}, value: '{value}'}}" for name, value in variables.items())
    return pod(f"name: b, image: a, env: [{env}], args: [--leader-elect, {args}], {rest}")


REFUSED, GUESSED = "kubernetes 1 unresolved", "kubernetes 1 15000? 10000? 2000?"
BLOCK = "kind: Config\nleaderElection:\n leaderElect: true\n "
KNATIVE = "kind: ConfigMap\nmetadata: {name: config-leader-election, namespace: knative-serving}\ndata: "
SCHEDULER = "kind: KubeSchedulerConfiguration\nleaderElection: "
MOUNT = "volumeMounts: [{name: v}]}], volumes: [{name: v, configMap: {name: c}"
CASES = {
    "milliseconds": (
        operator(A_LEADER_ELECTION_LEASE_DURATION_MS="60000", A_LEADER_ELECTION_RENEW_DEADLINE_MS="40000"),
        "kubernetes 1 60000 40000 2000?",
        "name='RetryPeriod'",
    ),
    "any prefix": (
        operator(OP_LEASE_DURATION="60s", OP_RENEW_DEADLINE_SECS="40"),
        "kubernetes 1 60000 40000 2000?",
        "",
    ),
    "a prefix alone": (
        operator(OP_LEASE_DURATION="60s"),
        GUESSED,
        "OP_LEASE_DURATION (line 3) is not read",
    ),
    "two prefixes": (operator(A_RENEW_DEADLINE="5s", B_RENEW_DEADLINE="6s"), GUESSED, "is not read"),
    "unknown unit": (operator("--leader-elect-lease-duration-minutes=1"), GUESSED, "is not read"),
    "no unit": (
        operator("--leader-elect-lease-duration=60"),
        "kubernetes 1 60000 10000? 2000?",
        "as seconds",
    ),
    "no unit, and large": (operator("--leader-elect-lease-duration=15000"), REFUSED, "may be milliseconds"),
    "hidden variables": (operator(rest="envFrom: [{configMapRef: {name: c}}]"), GUESSED, "ConfigMap c"),
    "hidden file": (operator("--config=/c.yaml"), GUESSED, "/c.yaml; pass that file too"),
    "file without timers": (
        operator("--config=/c.yaml", MOUNT)
        + "\n---\nkind: ConfigMap\nmetadata: {name: c}\ndata: {c.yaml: a}",
        GUESSED,
        "notes=[]",
    ),
    "not the program's": (
        pod("image: kube-scheduler, env: [{name: LEASE_DURATION, value: 60s}]"),
        "kubernetes 1 (15000) (10000) (2000)",
        ":3: LEASE_DURATION has no effect",
    ),
    "mapping as a value": (BLOCK + "leaseDuration: {valueFrom: x}", "kubernetes - unresolved", "plain value"),
    "unknown key": (BLOCK + "expiry: 60s", "kubernetes - 15000? 10000? 2000?", "expiry (line 4) is not read"),
    "nested key": (BLOCK + "lease: {duration: 60s}", "kubernetes - 60000 10000? 2000?", ""),
    "nested variable": (BLOCK + "lease: {ttl: $A}", "kubernetes - 15000? 10000? 2000?", "is not read"),
    "another lease": (
        "kube-scheduler --node-lease-duration=9s",
        "kubernetes - (15000) (10000) (2000)",
        "is not read",
    ),
    "beside the switch": (
        "kind: Config\nleaderElect: true\nleaseDuration: 60s",
        "kubernetes - 60000 10000? 2000?",
        "",
    ),
    "unknown merge": (BLOCK + "<<: *timers", "error", "not in the file"),
    "variable as a block": (SCHEDULER + "${A}", "kubernetes - unresolved", ":2: leaderElection"),
    "block without timers": (SCHEDULER + "{resourceLock: leases}", "kubernetes - (15000) (10000) (2000)", ""),
    "variable as arguments": (
        "kind: ClusterConfiguration\netcd: {external: a}\n"
        "scheduler: {extraArgs: $A}\ncontrollerManager:\n extraArgs: ${B}",
        "kubernetes - unresolved",
        "may be set by",
    ),
    "variable as replicas": (
        operator().replace("spec: {", "spec: {replicas: $N, "),
        "kubernetes - 15000? 10000? 2000?",
        "",
    ),
    "flow style": ("{name: a, heartbeat-interval: 200, election-timeout: 2000}", "etcd - 200 2000 1?", ""),
    "karmada": (pod("image: a/karmada-scheduler:v1"), "kubernetes 1 (15000) (10000) (2000)", ""),
    "knative": (KNATIVE + "{_example: 'lease-duration: 9s'}", "kubernetes - (60000) (40000) (10000)", ""),
    "knative, set": (KNATIVE + "{lease-duration: 90s}", "kubernetes - 90000 (40000) (10000)", ""),
    "no election": (pod("name: b, image: c"), "error", "containers a/b; if one elects"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_timer_is_read_or_refused(case: str, tmp_path: Path) -> None:
    text, expected, said = CASES[case]
    found = written(tmp_path, text)
    assert set(summary(found)) == {expected}
    assert said in told(found) + repr(found)
