"""Raft: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", USENIX ATC 2014.

`server.py` has elections and log replication, in the order of Figure 2. README.md maps each rule to
its section, function and test.
"""

from protocols.raft.spec import SPEC, make_spec, product_spec, server_role

__all__ = ["SPEC", "make_spec", "product_spec", "server_role"]
