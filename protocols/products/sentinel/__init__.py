"""Redis Sentinel 7.0: a master with asynchronous replicas, and the sentinels that fail it over.

README.md in this folder maps each rule to its source, function and test.
"""

from protocols.products.sentinel.spec import SPEC

__all__ = ["SPEC"]
