"""Forms of configuration files that occur in public repositories, with what must be read from each."""

from tests.addons.check.support import CONFIGS

FSYNC = "etcd_disk_wal_fsync_duration_seconds_bucket"
ZOO = "tickTime=500\ninitLimit=5\nsyncLimit=2\n"
FORMS = {
    "flow style": ("{name: a, heartbeat-interval: 200, election-timeout: 2000}", "etcd ? 200 2000 (1)"),
    "an octal number": ("election-timeout: 05000", "etcd ? (100) ? (1)"),
    "etcd's peers in a variable": ("initial-cluster: ${PEERS}", "etcd ? (100) (1000) (1)"),
    "a member that joined": (
        "initial-cluster: a=x,b=y\ninitial-cluster-state: existing",
        "etcd ? (100) (1000) (1)",
    ),
    "empty metrics": (f'{FSYNC}{{le="0.1"}} 0\n{FSYNC}{{le="+Inf"}} 0', "error"),
    "cut metrics": (f'{FSYNC}{{le="0.1"}} 7', "error"),
    "no limits": ("tickTime=2000\nserver.1=a:1:2\nserver.2=b:1:2", "zookeeper invalid"),
    "no tick": ("initLimit=5\nsyncLimit=2\nminSessionTimeout=-1", "zookeeper 1 (3000) 5 2 (6000) (60000)"),
    "comment after a value": ("tickTime=2000 # ms", "zookeeper invalid"),
    "groups": ("tickTime=2000\ngroup.1=1:2:3", "zookeeper unsupported"),
    "servers in a variable": (ZOO + "server.${n}=a:1:2", "zookeeper ? 500 5 2 (1000) (10000)"),
    "lines in a variable": (ZOO + "${more}", "error"),
    "a here-document": (f"cat >> zoo.cfg <<EOF\n{ZOO}EOF", "error"),
    "a script": (f"#!/bin/sh\n{ZOO}", "error"),
    "a command line": ("kube-scheduler --leader-elect-lease-duration=30s", "error"),
    "nomad": ("server {\n enabled = true, bootstrap_expect = 3\n}", "nomad 3 (1)"),
    "multiplier too large": ('{"server": true, "performance": {"raft_multiplier": 11}}', "consul invalid"),
    "consul client": ("server = false", "consul disabled"),
    "consul in variables": ("server = true\nbootstrap_expect = ${n}\nperformance = ${p}", "consul ? ?"),
    "no least quorum": ("server = true\nautopilot { min_quorum = 0 }", "consul ? (5) 0"),
    "vault with its lock in consul": (
        'storage "s3" {}\nha_storage "consul" {\n session_ttl = "1m"\n}',
        "vault ? 60000 (15000) ?",
    ),
    "vault with a bare session_ttl": ('storage "consul" { session_ttl = "20" }', "vault ? ? (15000) ?"),
    "vault with a short session": ('storage "consul" { session_ttl = "5s" }', "vault invalid"),
    "a forced new cluster": ("initial-cluster: a=x,b=y,c=z\nforce-new-cluster: true", "etcd unsupported"),
    "vault on files": ('storage "file" {}', "vault disabled"),
}


TEXTS = [
    *(path.read_text("utf-8") for path in sorted(CONFIGS.iterdir())),
    *(text for text, _ in FORMS.values()),
]
