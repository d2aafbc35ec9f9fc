"""ZooKeeper 3.8: an ensemble that elects its leader and replicates a tree, and election recipes on it.

README.md in this folder maps each rule to its source, function and test.
"""

from protocols.zookeeper.spec import CREATE_WATCH, ENSEMBLE, NAIVE_CREATE, SPEC, with_clients

__all__ = ["CREATE_WATCH", "ENSEMBLE", "NAIVE_CREATE", "SPEC", "with_clients"]
