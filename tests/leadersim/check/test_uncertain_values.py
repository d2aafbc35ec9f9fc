"""A value that a file sets, or may set, is read or reported. A default never replaces it silently."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.leadersim.check.test_readers import SECRET, pod, summary, told, written

ETCD = "etcd --election-timeout $T"
REFUSED, GUESSED = "etcd - unresolved", "etcd - 500? 5000? 1?"
COMPOSE = "services:\n  a:\n    image: etcd\n    "
MANAGER = "image: kube-controller-manager, env: [{name: X, valueFrom: {configMapKeyRef: {name: m, key: k}}}]"
KUBEADM = "kind: ClusterConfiguration\netcd:\n  local:\n    "
MEMBER = "bin/etcd --initial-cluster 'a=http://a:1,b=http://b:1'"
CASES = {
    "kubeadm's variables": (
        KUBEADM + "extraEnvs: [{name: ETCD_ELECTION_TIMEOUT, value: '5000'}]", "etcd - (100) 5000 1?", ""
    ),
    "kubeadm's arguments in a variable": (KUBEADM + "extraArgs: ${more}", REFUSED, "by a variable"),
    "array": ('A=(--election-timeout=5000 --heartbeat-interval=500)\netcd "${A[@]}"', REFUSED, ""),
    "array on several lines": (
        'A=(\n--election-timeout=5000 # slow\n)\nA+=(--heartbeat-interval 500)\netcd "${A[@]}"', REFUSED, ""
    ),
    "the caller's arguments": ('etcd --name a "$@"', REFUSED, "write the flags out"),
    "variable after a switch": (
        pod(f"{MANAGER}, args: [--leader-elect, $(X)]"), "kubernetes 1 unresolved", "ConfigMap m"
    ),
    "options after any flag": (COMPOSE + "command: etcd --new ${MORE_ARGS:-}", REFUSED, "compose config"),
    "block in a variable": ("server = true\nperformance = ${p}", "consul - unresolved", "line 2"),
    "lines in a variable": ("tickTime=2000\n${more}", "zookeeper - unresolved", "by a variable"),
    "null in Compose": (COMPOSE + "environment:\n      ETCD_ELECTION_TIMEOUT:", "etcd 1 unresolved", ":5:"),
    "empty in Compose": (COMPOSE + "environment: {ETCD_ELECTION_TIMEOUT: ''}", "etcd 1 (100) (1000) 1?", ""),
    "if": (f"T=1000\nif a; then\nT=5000\nfi\n{ETCD}", REFUSED, "logic of a script"),
    "else": (f"if a; then T=5000; else T=1000; fi; {ETCD}", REFUSED, "logic of a script"),
    "case": (f"T=1000\ncase $A in\nb) T=5000;;\nesac\n{ETCD}", REFUSED, "logic of a script"),
    "and": (f"T=1000\n[ -f a ] && T=5000\n{ETCD}", REFUSED, "logic of a script"),
    "the same branch": (f"T=1000\nif a; then T=5000; {ETCD}; fi", REFUSED, ""),
    "plain assignment": (f"T=5000\n{ETCD}", "etcd - (100) 5000 1?", ""),
    "function": (f"T=1000\nslow() {{ T=5000; }}\nslow\n{ETCD}", REFUSED, ""),
    "source after an assignment": (
        f"T=1000\n. /a\n{ETCD} --heartbeat-interval 9", "etcd - 9? 1000>999? 1?", ""
    ),
    "read": (f"T=1000\nread T\n{ETCD}", REFUSED, ""),
    "two ways to start": (
        pod("image: a, command: [sh, -c, 'if b; then c --leader-elect=false; else c --leader-elect; fi']"),
        "kubernetes 1 unresolved", "several ways",
    ),
    "EnvironmentFile overrides": (
        "[Service]\nEnvironmentFile=/e\nEnvironment=ETCD_ELECTION_TIMEOUT=5000 ETCD_HEARTBEAT_INTERVAL=500\n"
        "ExecStart=etcd", GUESSED, "may be set in /e; pass that file too, under the same name",
    ),
    "Nomad's count": ("server {\nenabled = true\nbootstrap_expect = N\n}", "nomad - (1)", ""),
    "Consul's count": ("server = true\nbootstrap_expect = ${n}", "consul - (5)", ""),
    "etcd's count": ("ETCD_INITIAL_CLUSTER=${PEERS}", "etcd - (100) (1000) 1?", ""),
    "ZooKeeper's count": (
        "tickTime=2000\ninitLimit=9\nsyncLimit=4\nserver.${n}=a:1:2",
        "zookeeper - 2000 9 4 (4000) (40000)", "",
    ),
    "Bank-Vaults": ("kind: Vault\nspec: {size: 5, config: {storage: {raft: {path: a}}}}", "vault 5 (5)", ""),
    "Procfile": (f"a: {MEMBER}\nb: {MEMBER}", "etcd 2 (100) (1000) 1?", ""),
    "path in a script": (f"P={SECRET}\netcd --config-file /$P/e.yml", REFUSED, "file of --config"),
    "path of source": (f"P={SECRET}\n. ${{P}}\netcd", REFUSED, "by a script"),
    "path among options": (f"O='--config-file {SECRET}'\netcd $O", REFUSED, "file of --config"),
    "path in a pod": (
        pod(f"image: kube-scheduler, args: [--config, $(P)], env: [{{name: P, value: {SECRET}}}]"),
        "kubernetes 1 unresolved", "file of --config",
    ),
    "open string": ('server = true\na = "b\nc = 1\n', "error", "file0:2:"),
    "open attribute": ("server = true\n${more}\n", "error", "file0:2:"),
}  # fmt: skip


@pytest.mark.parametrize("case", CASES)
def test_a_value_is_read_or_reported(case: str, tmp_path: Path) -> None:
    text, expected, said = CASES[case]
    found = written(tmp_path, text)
    assert summary(found)[-1] == expected
    assert said in told(found)


def test_the_file_of_one_consul_agent_is_not_applied_to_another(tmp_path: Path) -> None:
    services = (
        f"  {n}: {{image: consul, command: agent, volumes: ['./{n}.json:/c/{n}.json']}}" for n in "ab"
    )
    found = written(tmp_path, "\n".join(["services:", *services]), a_json='{"server": true}')
    assert [election.name for election in found.elections] == ["a"]
