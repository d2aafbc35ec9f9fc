"""A follower stops just after it has begun a snapshot, and restarts. The leader then fails."""

import time
from tempfile import TemporaryDirectory

from pysyncobj import FAIL_REASON

from validation.bugs.found.real.pysyncobj_cluster import Cluster

KEYS = [f"key {number}" for number in range(10)]


def shows_bug() -> bool:
    results: list[int] = []
    with TemporaryDirectory() as folder:
        cluster = Cluster(folder, has_dump_files=True)
        leader = cluster.elect(cluster.names)
        follower, absent = cluster.others(leader)
        cluster.stores[leader].set("first", 1)
        cluster.run(cluster.names, 1)
        cluster.stop([absent])
        for key in KEYS:
            cluster.stores[leader].set(key, 1, callback=lambda _, result: results.append(result))
        cluster.run([leader], 0.3)
        cluster.run([follower], 0.1)  # it stores the writes, but does not learn that they are committed
        cluster.run([leader], 0.3)
        cluster.nodes[follower].forceLogCompaction()
        cluster.nodes[
            follower
        ].doTick()  # forks a child for the snapshot; a later tick would trim the journal
        cluster.stop([leader, follower])
        time.sleep(1)
        cluster.start([follower, absent])
        new = cluster.elect([follower, absent])
        cluster.run([follower, absent], 1)
    assert "first" in cluster.stores[new]
    acknowledged = results.count(FAIL_REASON.SUCCESS)
    kept = sum(key in cluster.stores[new] for key in KEYS)
    print(f"{acknowledged} writes were acknowledged, and the next leader has {kept}")
    return kept < acknowledged
