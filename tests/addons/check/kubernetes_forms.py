"""Forms of Kubernetes manifests, with what must be read from each."""

from tests.addons.check.support import pod

ASKED, STOCK = "kubernetes (1) ? ? ?", "kubernetes (1) (15000) (10000) (2000)"
LEASE = "--leader-elect-lease-duration"
BLOCK = "kind: Config\nleaderElection:\n leaderElect: true\n "
SCHEDULER = "kind: KubeSchedulerConfiguration\nleaderElection: "
FROM_MAP = "envFrom: [{configMapRef: {name: c}}]"
MAP = "\n---\nkind: ConfigMap\nmetadata: {name: c}\ndata: "


def operator(args: str = "", rest: str = "", **variables: str) -> str:
    env = ", ".join(f"{{name: {name}, value: '{value}'}}" for name, value in variables.items())
    return pod(f"name: b, image: a, env: [{env}], args: [--leader-elect, {args}], {rest}")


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
