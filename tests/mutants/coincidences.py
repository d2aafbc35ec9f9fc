"""Mutants that do harm only if the settings, the clocks and a partition all work together.

The fuzzer's split cases were tuned on T01, T02 and T07. T04 and T05 were written before those cases. T06 was
written afterwards, and nothing was tuned on it.
"""

from protocols.classic.lock_server import LockServerParameters
from protocols.products.etcd.parameters import EtcdParameters
from protocols.products.sentinel.sentinel import Sentinel
from protocols.raft.reads import Reads
from protocols.zookeeper.client import ZooKeeperClient
from tests.mutants.patching import SourceMutant

COINCIDENCES = {
    "T01": SourceMutant(
        "redis-sentinel",
        "A sentinel wins the failover with `quorum` votes, without a majority.",
        Sentinel._is_elected,
        "max(self.parameters.quorum, self.parameters.sentinels // 2 + 1)",
        "self.parameters.quorum",
    ),
    "T02": SourceMutant(
        "etcd",
        "A session allows for a slow clock of its client, but not for a fast clock of the server.",
        vars(EtcdParameters)["validity"].fget,
        "shorten_for_drift(self.grant_ttl(self.ttl), self.rate_bound)",
        "int(self.grant_ttl(self.ttl) * (1 - self.rate_bound))",
    ),
    "T04": SourceMutant(
        "zookeeper",
        "A client waits for seven eighths of its session timeout, which is too long if both clocks drift.",
        vars(ZooKeeperClient)["read_timeout"].fget,
        "* 2 // 3",
        "* 7 // 8",
    ),
    "T05": SourceMutant(
        "lock-server",
        "A lease allows for a slow clock of its holder, but not for a fast clock of the server.",
        vars(LockServerParameters)["validity"].fget,
        "shorten_for_drift(self.ttl, self.rate_bound)",
        "int(self.ttl * (1 - self.rate_bound))",
    ),
    "T06": SourceMutant(
        "raft",
        "A read lease allows for a slow clock of the leader, but not for fast clocks of the voters.",
        Reads.__init__,
        "parameters.clock_drift_bound",
        "parameters.clock_drift_bound**0.5",
    ),
    "T07": SourceMutant(
        "redis-sentinel",
        "Exactly half of an even number of sentinels pass for a majority.",
        Sentinel._is_elected,
        "self.parameters.sentinels // 2 + 1",
        "(self.parameters.sentinels + 1) // 2",
    ),
}
