"""etcd: a replicated key-value store with revisions, leases and watches, and client elections on it.

The store is a state machine replicated by `protocols.raft`, and the contenders are its clients. README.md
maps each rule to its source, function and test.
"""

from protocols.products.etcd.spec import BLIND_PUT, KEY_PER_NODE, SPEC

__all__ = ["BLIND_PUT", "KEY_PER_NODE", "SPEC"]
