"""A leader gets ten writes while its followers are down, and stalls. They move on, and send it a snapshot."""

import os
from tempfile import TemporaryDirectory

from pysyncobj import FAIL_REASON

from validation.bugs.found.real.pysyncobj_cluster import Cluster

OLD_KEYS = [f"old {number}" for number in range(10)]
NEW_WRITES = 6000
"""The log is compacted at 5,000 entries."""


def shows_bug() -> bool:
    results: list[int] = []
    with TemporaryDirectory() as folder:
        cluster = Cluster(folder)
        old = cluster.elect(cluster.names)
        others = cluster.others(old)
        cluster.stop(others)
        for key in OLD_KEYS:
            cluster.stores[old].set(key, 1, callback=lambda _, result: results.append(result))
        cluster.run([old], 0.5)
        cluster.start(others)
        new = cluster.elect(others)
        for number in range(NEW_WRITES):
            cluster.stores[new].set(number, os.urandom(300))  # so that the snapshot has several parts
        cluster.run(others, 3)
        cluster.run(cluster.names, 15, lambda: len(cluster.stores[old]) >= NEW_WRITES)
        cluster.run(cluster.names, 1)
    acknowledged = results.count(FAIL_REASON.SUCCESS)
    kept = sum(key in cluster.stores[new] for key in OLD_KEYS)
    print(f"{acknowledged} of the old leader's writes were acknowledged, and the new leader has {kept}")
    return kept < acknowledged
