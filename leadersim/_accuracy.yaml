# What each protocol and preset was compared with. `leadersim show NAME` prints this, and
# `python -m tools.conformance.page` writes it to docs/accuracy.md.
#
#   compared_with  any of "real processes", "real code" and "a paper"; omitted if it was compared with nothing
#   agreement      what was compared, and how well it agrees
#   deviations     how the model is known to differ from the real system
#   presets        `compared_with` and `agreement` of each preset; a preset has the deviations of its protocol
#
# Protocols whose names share a key have the same entry.

kubernetes:
  compared_with: [real code]
  agreement: It agrees with client-go 0.37.4 in 33 of 33 combinations of settings and faults.
  deviations:
    - The API server is one process with a durable Lease. There is no load balancer, no etcd behind it, and no
      rate limiting. It executes a request that the client has already cancelled, so after a short partition
      the late renewal of a leader that has exited delays the failover. kube-apiserver 1.34 did that in 26 of 26
      trials on a direct connection, but in none of 6 when it acknowledged at once on a link without latency.
    - There is no TLS handshake, and a read is not retried within the same attempt after a connection reset.
    - A controller starts and stops in no time. It does not synchronise its caches before it leads, does not drain
      its reconcilers before it releases the Lease, and has no liveness probe.
    - Coordinated leader election is not modelled, nor is the recovery mode of client-go 0.38.
    - By default a replaced leader can release its successor's Lease, as in client-go 0.34 to 0.37;
      `release_checks_holder` gives the fix of 0.38. Releases before 0.34 do not have that bug, but their release
      fails after SIGTERM during a renewal, and those before 0.37 do not retry it after a conflict. The model
      has neither of these two delays.
  presets:
    controller-runtime kube-controller-manager kube-scheduler:
      compared_with: [real code]
      agreement: client-go was run with these settings, which were read in the program's source code.
    client-go openshift openshift-single-node:
      agreement: Read in source code. client-go was not run with this rule for the request timeout.

etcd-cluster:
  compared_with: [real processes, real code]
  agreement: Median failover times are within 14 % of etcd 3.4.23. It agrees with etcd's Raft library
    3.7.0 in 26 of 26 combinations of settings and faults. Under heavy packet loss it is too optimistic, by a
    factor of two to three.
  deviations:
    - The simulated TCP has neither fast retransmission nor congestion control, on which the effect of heavy packet
      loss depends. In four minutes with 20 % loss, etcd 3.4.23 had 6, 6 and 7 elections with CUBIC, which is Linux's
      default, and 2, 3 and 5 with BBR. In ten runs the model had 1 to 6, and 2.3 on average.
    - The members use TCP only in scenarios with packet loss, resets, freezes, pauses of over 3.3 s, or partitions that
      heal or are one-way, which run two to three times slower. Otherwise they exchange datagrams, so latency alone
      never makes a stream time out. etcd's second stream, for log entries, is not modelled.
    - A starting member does not advance its election ticks, so the first election is up to one timeout late.
    - On SIGTERM, etcd first drains its client connections, which can take 5 s and two election timeouts. The
      model transfers its leadership at once.
    - Only the fsync of the write-ahead log is modelled, and not the backend commit, compaction or
      defragmentation. A leader's timers keep running during a slow fsync; in etcd they wait.
    - The workload's clients repeat a write until it is acknowledged. etcd's Go client does not, and a write that was
      forwarded to a dead leader can wait for 5 s and two election timeouts, so more real requests may fail.
    - One AppendEntries is in flight for each follower, instead of up to 512. A membership change takes effect
      when it is appended, and not when it is applied.
  presets:
    etcd-3.4:
      compared_with: [real processes, real code]
      agreement: Median failover times are within 14 % of etcd 3.4.23, when its leader is killed, paused or stopped.
        The time for which a returning member with a stale log prevents an election agrees with 30 trials.
    etcd-3.5 etcd-3.6:
      compared_with: [real code]
      agreement: etcd's Raft library was run with these settings. No server of this release was measured.

etcd-election:
  compared_with: [real processes]
  agreement: With the mutex recipe, the median failover time after a kill is within 3 % of etcd 3.4.23. The default
    recipe, election, and other faults were not measured.
  deviations:
    - &etcd-members The members of etcd have the deviations of `etcd-cluster`, and always exchange datagrams among
      themselves. Under heavy packet loss they keep their leader more often than real ones.
    - Requests time out after `request_timeout`, as in etcdctl. clientv3 has no timeout unless its caller sets one.
    - On SIGTERM a contender revokes its lease. For a program without a signal handler, use the `crash` fault.
    - A contender whose session ends competes again in the same process, whereas etcdctl exits.
  presets:
    etcd-3.4:
      compared_with: [real processes]
      agreement: This is the release that was measured.
    etcd-3.5 etcd-3.6: &read
      agreement: The settings were read in source code.

etcd-naive-blind-put etcd-naive-key-per-node:
  agreement: These unsafe recipes run on the server model of etcd-election, but were not measured themselves.
  deviations: [*etcd-members]
  presets:
    etcd-3.4 etcd-3.5 etcd-3.6: *read

hashicorp-raft:
  compared_with: [real code]
  agreement: It agrees with hashicorp/raft 1.8.0 in 27 of 28 combinations of settings and faults.
  deviations:
    - Packet loss was compared only on the simulated TCP, which has neither fast retransmission nor congestion control.
      For etcd, that TCP gives too few elections under heavy loss, so this model is probably too optimistic too.
    - The servers use TCP only in scenarios with packet loss, resets, freezes, or partitions that heal or are one-way.
      Otherwise they exchange datagrams, and the leader does not back off after failed calls, so a follower that
      restarts catches up as much as 10 s sooner.
    - Every call times out after 10 s, whereas the library allows more for a large snapshot.
    - The leader writes its log in parallel with its followers, and not before them. A server whose disk has
      stalled still runs its timers, whereas the library's main loop blocks.

consul-cluster:
  compared_with: [real processes, real code]
  agreement: With `raft_prevote_disabled`, median failover times are within 9 % of Consul 1.7.3, when its leader is
    killed or stopped. Releases with pre-vote were not measured, but their library was compared; see hashicorp-raft.
  deviations:
    - &library The deviations of `hashicorp-raft` apply.
    - &election-only Only the Raft election is modelled. Gossip, autopilot and the work of a new leader before it
      serves are not, and in Vault that work can take seconds.
    - "`leave_on_terminate` is not modelled."

consul-lock:
  compared_with: [real processes]
  agreement: Median failover times are within 15 % of Consul 1.7.3 when the holder is killed or paused, or its
    machine dies or is partitioned, at three settings of the TTL and the lock-delay. So is the time for which a
    partitioned holder goes on leading. Later releases were read (1.21), and not measured.
  deviations:
    - The servers have the deviations of `hashicorp-raft`, and always exchange datagrams among themselves. Under heavy
      packet loss they keep their leader more often than real ones. Their first election takes no time.
    - Gossip is reduced to the leader's probes of each agent, with the other servers as relays. An agent counts as
      failed after a fixed time, and as healthy as soon as it is reachable. A new leader starts counting anew.
    - Each contender has an agent on its machine, which no fault hits alone. The agent's connections end with the
      contender's process.
    - A failed query always costs the holder one of its `monitor_retries`, as in 1.7.3. Later agents repeat some
      queries themselves, so their holders ride out a longer outage of the servers.
    - An agent keeps trying servers that are dead. When the servers lose their quorum, a holder therefore uses up its
      retries a quarter sooner than a real one.
    - The holder stops at once when it learns of its loss. `consul lock` gives its child 5 s, and Vault first
      drains its requests. Vault's setup as the active node takes no time, and its storage is not modelled.
  presets:
    consul-lock:
      compared_with: [real processes]
      agreement: The command itself was measured. The time until a supervisor restarts it is an assumption.
    vault:
      compared_with: [real processes]
      agreement: Consul's Go client was measured with the options that were read in Vault's source. Vault was not run.

shedlock:
  agreement: It follows the source code of ShedLock's JDBC and Redis providers. Neither was measured.
  deviations:
    - The store is one durable process, so a Redis that loses the key in a restart or failover is not modelled.
    - Runs are due at fixed wall-clock times. `fixedDelay`, `KeepAliveLockProvider` and extending a lock are not
      modelled; for a lock that is renewed, use `database-row` or `redlock`.
    - A run that another node repeats after it has ended is not counted as an anomaly.
    - Each run has a number that can serve as a fencing token. The real lock has none.
  presets:
    redis:
      agreement: Read in the source code of ShedLock's Redis provider.

nomad-cluster vault-cluster:
  compared_with: [real code]
  agreement: Only the library was compared; see hashicorp-raft. The product's settings were read in its source
    code, and the product itself was never run.
  deviations:
    - *library
    - *election-only
    - "Nomad's `leave_on_terminate` is not modelled, nor are Vault's unsealing and its longer first election timeout."

raft:
  compared_with: [a paper, real processes]
  agreement: It reproduces the election times in Figure 16 of the Raft paper to within 5 %, with fitted disk
    latencies. Of the real programs, only PySyncObj was compared with it, by its preset.
  deviations:
    - Servers exchange datagrams, as in the paper. The real programs use TCP, and lose their leader more often under
      heavy packet loss. For etcd, use `etcd-cluster`; for the Go library, `hashicorp-raft`.
    - PySyncObj polls its timers, and its preset only adds the mean delay. If the range of election timeouts has
      only a few polls, the failover time can be off by a factor of two.
  presets:
    pysyncobj-0.3:
      compared_with: [real processes]
      agreement: The median failover time after a kill is within 7 % of PySyncObj 0.3.17.

zookeeper-ensemble:
  compared_with: [real processes]
  agreement: Median failover times are within 2 % of ZooKeeper 3.8.0, when its leader is killed or paused. The time that a
    server takes to change its role was fitted to other trials. Network partitions were not measured.
  deviations:
    - A server has one thread, so a stalled disk also delays its pings.
    - The workload's reads go through the leader's log, and are linearizable. A real server answers reads from its own
      copy, which can be stale.
    - There are no observers, no reconfiguration and no local sessions.

zookeeper-election:
  compared_with: [real processes]
  agreement: With the kazoo recipe, the median failover time after a kill is within 2 % of kazoo 2.11.0. The other
    recipes, including the default, and other faults were not measured.
  deviations:
    - &zookeeper-servers The servers have the deviations of `zookeeper-ensemble`.
    - A disconnected client waits until a server tells it that its session has expired. Curator, and ZooKeeper's
      client since 3.9.3, give the session up by themselves.
  presets:
    curator-5: *read

zk-create-watch zk-naive-create:
  agreement: These recipes run on the server model of zookeeper-election, but were not measured themselves.
  deviations: [*zookeeper-servers]

database-row:
  compared_with: [real processes]
  agreement: The median failover time after a kill is within 4 % of a lease in PostgreSQL 15. A failover of the
    database was not measured.
  deviations:
    - Replication uses datagrams instead of TCP, which overstates the effect of packet loss. The standby promotes
      itself.
    - Requests time out after `request_timeout`, whereas libpq has no timeout. Stopping the database kills it.

redis-sentinel:
  compared_with: [real processes]
  agreement: In 17 combinations of settings and faults (kill, SIGTERM, pause and partition), median failover times
    are within 12 % of Redis Sentinel 7.0.15, and in 16 of them within 3 %. Median periods of lost writes are within
    14 %. After a quick restart, both lose all writes since the last snapshot. With a `down-after-milliseconds` of
    500, both now and then promote a second replica (Redis in 1 of 29 trials). No parameter was fitted.
    `WAIT`, append-only files, TILT and packet loss were read in the source code, and not
    measured.
  deviations:
    - Every process has its own machine. To fail a sentinel together with its Redis server, name both in the fault.
      `year` treats their failures as independent.
    - The sentinels know all replicas and each other from the start, and monitor one master. Addresses never change.
      There is no DNS, no script, and no manual `SENTINEL FAILOVER`.
    - Forking and transferring a snapshot take no time, and buffers are unlimited. Only `load_time` stands for the size
      of the data set.
    - A server's replies wait while it writes a snapshot or syncs its append-only file. Redis does both in the
      background, so it tolerates a slow disk better.
    - TCP has neither fast retransmission nor congestion control, and retries a connection as Linux 6.5 and later do.
      The clients' requests are datagrams, which they retry.

patroni:
  compared_with: [real processes]
  agreement: Patroni itself runs unmodified. When the primary is killed, loses power or is partitioned, or when
    Patroni or PostgreSQL alone fails, median failover times are within 15 % of Patroni 4.1.5 with PostgreSQL 15 and
    etcd 3.4, and the period of lost writes is within 20 %. This includes timers that were reserved for validation.
    The same outages of etcd demote the primary.
  deviations:
    - Computing takes almost no time. A graceful stop took 1.8 s on the real cluster, and takes 1.4 s here.
    - If only Patroni hangs or dies, WAL keeps arriving, and two standbys can each find the other ahead and wait for
      another cycle. At ten writes a second, they did so in 10 of 30 real trials and in a third of the simulated ones.
      That share depends on the rate of writes and on `status_time`, whose default comes from a busy machine.
    - PostgreSQL is a model of version 15. Its bandwidth is unlimited and it never recycles WAL. Its lag, and the
      times to promote, stop, recover and rewind, are settings. Faults of its disk have no effect.
    - The DCS runs on machines of its own, with default settings and without TLS. Patroni on ZooKeeper was not measured.
    - Callbacks, scripts, WAL archives, logical slots and cascading standbys are left out. Citus, standby clusters,
      and Consul, Kubernetes or Raft as the DCS are refused.
    - The watchdog is a model of Linux's softdog. It was compared with real Patroni on an emulated device, not on a
      kernel's.

redlock:
  agreement: It follows the Redis documentation. Neither Redis nor a Redlock library was measured.
  deviations:
    - It is the documented algorithm, and not one library. It asks the servers in turn, whereas most libraries ask
      them in parallel, and it retries without limit.
    - Redis takes no periodic snapshots, and loads its data in no time.

bully ring:
  agreement: It is an algorithm from the literature, and models no product.
  deviations:
    - Terms and heartbeats are added, because the sources assume a failure detector.
    - Messages are datagrams, so packet loss is harsher than for an implementation over TCP.

lock-server:
  agreement: It is a generic design, and models no product.
  deviations:
    - Renewals are not persisted, so after a restart of the server a lease starts again with its full duration.
