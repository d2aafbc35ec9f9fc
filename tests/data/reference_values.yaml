# The figures that these scenarios must give, for tests/analysis/whole_runs/test_reference_values.py. They
# were computed from the traces by a separate implementation of the definitions. Never replace one by what
# leadersim prints.
#
# Times are seconds, and every figure is the p50 over `seeds` (10 unless stated), to three digits. `changes` has
# one entry for each fault that caused any; `fault: null` stands for the changes without a known cause. A scenario
# without `network` has a latency of 1 to 3 ms. `split_brain` is 0 unless stated.

# A fault that the leader survives causes no leader change.
api-blip:
  scenario:
    duration: 60s
    protocol: kubernetes
    faults:
      - {at: 20s..25s, crash: s1, for: 3s}
  changes: []
  per_run: {downtime: 0, availability_percent: 100.0}

# The crash of a leader that is already impaired does not restart the clock.
api-down-then-crash:
  scenario:
    duration: 200s
    protocol: kubernetes
    faults:
      - {at: 20s, crash: servers, for: 90s}
      - {at: 29s, crash: leader, for: 1s}
  changes: [{fault: 0, count: 10, election: 91.3, blocked: 90, failover: 91.3}]
  per_run: {downtime: 82.3, availability_percent: 58.8}

# The crash is the cause in every run. The 30 s in which nobody can be elected are blocked time.
api-down-with-decoy:
  scenario:
    duration: 90s
    protocol: kubernetes
    workload: {name: external-store, rate: 2/s}
    faults:
      - {at: 30s..40s, crash: s1, for: 30s}
      - {every: 5s, degrade: {latency: 10ms}, for: 1s}
  changes: [{fault: 0, count: 10, election: 33.1, blocked: 30, failover: 33.1}]
  per_run: {downtime: 22.1, availability_percent: 75.1}

# The 90 s in which nobody can be elected count in the failover, but not in the election.
api-down:
  scenario:
    duration: 200s
    protocol: kubernetes
    faults:
      - {at: 20s, crash: servers, for: 90s}
  changes: [{fault: 0, count: 10, election: 91.3, blocked: 90, failover: 91.3}]
  per_run: {downtime: 81.3, availability_percent: 59.4}

# Four of five clients are not served for 30 s, which is one outage with 24 s of downtime.
clients-isolated:
  scenario:
    duration: 40s
    protocol: {name: raft, nodes: 3}
    workload: {name: database-primary, rate: 10/s, clients: 5}
    faults:
      - {at: 5s, isolate: [c1, c2, c3, c4], for: 30s}
  changes: []
  per_run: {downtime: 24.1, availability_percent: 39.4}

# The new leader reaches no client until the partition heals.
clients-with-old-leader:
  scenario:
    duration: 20s
    protocol: {name: raft, nodes: 3}
    workload: {name: database-primary, rate: 10/s}
    faults:
      - {at: 5s, partition: [[leader, clients], [others]], for: 10s}
  changes: [{fault: 0, count: 10, election: 0.183, failover: 10}]
  per_run: {downtime: 10.1, availability_percent: 49.2, stale_leader: 9.8}

# Each fault has its own line, so the graceful restart does not move the times after a crash.
# In two runs a crashed member is still down when the stopped one exits, so the successor loses its quorum.
crashes-and-deploy:
  scenario:
    duration: 60s
    protocol: etcd-cluster
    faults:
      - {rate: 20/h, from: 5s, crash: leader, for: 5s}
      - {at: 30s, stop: leader, for: 2s}
  seeds: 40
  changes:
    - {fault: 0, count: 22, election: 1.23, failover: 1.24}
    - {fault: 1, count: 2, election: 1.99, blocked: 1.44, failover: 2}
    - {fault: 1, count: 40, planned: true, election: 0.00605, failover: 0.00988}
  per_run: {downtime: 0.00676, availability_percent: 100.0}

# A handover is timed from SIGTERM. It has its own line, and does not count in election_time or failover_time.
etcd-stop:
  scenario:
    duration: 15s
    protocol: etcd-cluster
    faults:
      - {at: 8s..10s, stop: leader}
  changes: [{fault: 0, count: 10, planned: true, election: 0.00549, failover: 0.00955}]
  per_run: {downtime: 0.00514, availability_percent: 100.0}

# The successor reaches the store but no client, so it writes nothing and fences nobody out.
fenced-old-leader-has-clients:
  scenario:
    duration: 30s
    protocol: {name: raft, nodes: 3}
    workload: {name: database-primary, rate: 10/s, external: true, fenced: true}
    faults:
      - {at: 5s, partition: [[leader, clients], [others]], for: 15s}
  changes: [{fault: 0, count: 10, election: 0.184, failover: 15}]
  per_run: {downtime: 0, availability_percent: 100.0, split_brain: 14.9, rejected_writes: 0}

# The old leader is not fenced out until its successor reaches the store.
fenced-old-leader-has-store:
  scenario:
    duration: 20s
    protocol: {name: raft, nodes: 3}
    workload: {name: external-store, rate: 10/s, fenced: true}
    faults:
      - {at: 5s, partition: [[leader, resources], [others]], for: 10s}
  changes: [{fault: 0, count: 10, election: 0.184, failover: 10.1}]
  per_run: {downtime: 0.0565, availability_percent: 99.7, split_brain: 9.85, rejected_writes: 0}

# The leader was never impaired and the fault is over, so the change is timed from its last contact.
follower-returns:
  scenario:
    duration: 20s
    protocol: {name: raft, nodes: 3}
    faults:
      - {at: 5s, isolate: a follower, for: 10s}
  changes: [{fault: 0, count: 10, from_last_contact: true, election: 0.0295, failover: 0.0322}]
  per_run: {downtime: 0.0239, availability_percent: 99.7}

# The holder serves until it steps down, but the clock starts at the cut.
holder-cut-from-api:
  scenario:
    duration: 80s
    protocol: kubernetes
    faults:
      - {at: 20s..25s, partition: [[leader], [servers]], for: 40s}
  changes: [{fault: 0, count: 10, election: 16.3, failover: 16.3}]
  per_run: {downtime: 5.67, availability_percent: 92.9}

# A leader that reaches nobody is down, and the clock starts at the isolation.
holder-isolated:
  scenario:
    duration: 80s
    protocol: kubernetes
    faults:
      - {at: 20s..25s, isolate: leader, for: 40s}
  changes: [{fault: 0, count: 10, election: 16.3, failover: 16.3}]
  per_run: {downtime: 16.3, availability_percent: 79.5}

# Some leader serves all the time. The split brain stands beside the availability, and fails the run.
holder-slow-clock:
  scenario:
    duration: 30s
    protocol: {name: lock-server, ttl: 6s}
    workload: {name: external-store, rate: 2/s}
    faults:
      - {at: 4s, clock: {of: leader, rate: -50%}}
      - {at: 8s..11s, partition: [[leader], [others]], for: 14s}
  changes: [{fault: 1, count: 10, election: 5.43, failover: 5.43}]
  per_run: {downtime: 0, availability_percent: 100.0, split_brain: 5.44, stale_writes: 5}

# A slow link does not impair the holder, but the clock starts no earlier than the fault.
holder-slow-link:
  scenario:
    duration: 40s
    protocol: {name: lock-server, ttl: 6s}
    faults:
      - {at: 8s..11s, degrade: {from: leader, latency: 20s}, for: 20s}
  changes: [{fault: 0, count: 10, election: 5.18, failover: 5.18}]
  per_run: {downtime: 0.661, availability_percent: 98.1}

# Releases are not leader changes, and a free lock is available.
lock-without-faults:
  scenario:
    duration: 20s
    protocol: lease
    workload: distributed-lock
  changes: []
  per_run: {downtime: 0, availability_percent: 100.0}

# The change is right-censored at the end of the extension, and nobody could be elected until then.
majority-never-returns:
  scenario:
    duration: 20s
    protocol: etcd-cluster
    faults:
      - {at: 10s, crash: followers}
  changes: [{fault: 0, count: 10, election_at_least: 30, blocked: 30, failover_at_least: 30}]
  per_run: {downtime: 10, availability_percent: 46.9}

# The 60 s without a majority count in the failover, but not in the election.
majority-returns:
  scenario:
    duration: 90s
    protocol: etcd-cluster
    faults:
      - {at: 10s, crash: followers, for: 60s}
  changes: [{fault: 0, count: 10, election: 60.3, blocked: 60, failover: 60.3}]
  per_run: {downtime: 60.3, availability_percent: 32.0}

# The new leader serves one client of five until the partition heals.
most-clients-with-old-leader:
  scenario:
    duration: 30s
    protocol: {name: raft, nodes: 3}
    workload: {name: database-primary, rate: 10/s, clients: 5}
    faults:
      - {at: 5s, partition: [[leader, c1, c2, c3, c4], [others, c5]], for: 20s}
  changes: [{fault: 0, count: 10, election: 0.19, failover: 0.195}]
  per_run: {downtime: 16.1, availability_percent: 45.9, stale_leader: 19.8}

# A leader survives packet loss for a random time, so the start of the loss is not an onset.
packet-loss:
  scenario:
    duration: 120s
    protocol: {name: raft, nodes: 3}
    faults:
      - {at: 5s, degrade: {loss: 20%}, for: 110s}
  changes: [{fault: 0, count: 116, from_last_contact: true, election: 0.0347, failover: 0.0482}]
  per_run: {downtime: 0.354, availability_percent: 99.7, stale_leader: 0.0161}

# The primary reaches all members, so the cut does not impair it and the clock starts at its crash.
patroni-failsafe-cut-then-crash:
  scenario:
    duration: 200s
    protocol: {name: patroni, failsafe_mode: true}
    faults:
      - {at: 20s, partition: [[leader], [servers]], for: 150s}
      - {at: 100s, crash: leader}
  seeds: 1
  changes: [{fault: 1, count: 1, election: 34.1, failover: 34.1}]
  per_run: {downtime: 34.1, availability_percent: 82.7}

# In failsafe mode the primary does not need etcd, so the clock starts at its crash.
patroni-failsafe-then-crash:
  scenario:
    duration: 150s
    protocol: {name: patroni, failsafe_mode: true}
    faults:
      - {at: 20s, crash: servers, for: 100s}
      - {at: 100s, crash: leader}
  seeds: 1
  changes: [{fault: 1, count: 1, election: 52.6, blocked: 20, failover: 52.6}]
  per_run: {downtime: 50, availability_percent: 66.0}

# The paused holder keeps its lease, so there is downtime but no leader change.
pause-shorter-than-lease:
  scenario:
    duration: 120s
    protocol: {name: lock-server, ttl: 60s}
    faults:
      - {at: 20s, pause: leader, for: 30s}
  changes: []
  per_run: {downtime: 30, availability_percent: 74.9}

# A ready leader is effective before a client calls.
quiet-database:
  scenario:
    duration: 3min
    protocol: kubernetes
    workload: {name: database-primary, rate: 2/min}
    faults:
      - {at: 60s..65s, crash: leader}
  changes: [{fault: 0, count: 10, election: 16.1, failover: 16.1}]
  per_run: {downtime: 16.1, availability_percent: 90.9}

# The old leader serves until it is replaced, and is then fenced out.
# The failover ends with the election, since the successor writes to the store without waiting for a commit.
raft-store-fenced:
  scenario:
    duration: 20s
    protocol: {name: raft, nodes: 3}
    workload: {name: external-store, rate: 2/s, fenced: true}
    faults:
      - {at: 4s..6s, partition: [[leader], [others]], for: 10s}
  changes: [{fault: 0, count: 10, election: 0.165, failover: 0.165}]
  per_run: {downtime: 0, availability_percent: 100.0, split_brain: 9.85, rejected_writes: 20}

# Both leaders reach the store. The split brain stands beside the availability, and fails the run.
raft-store-unfenced:
  scenario:
    duration: 20s
    protocol: {name: raft, nodes: 3}
    workload: {name: external-store, rate: 2/s}
    faults:
      - {at: 4s..6s, partition: [[leader], [others]], for: 10s}
  changes: [{fault: 0, count: 10, election: 0.165, failover: 0.165}]
  per_run: {downtime: 0, availability_percent: 100.0, split_brain: 9.85, stale_writes: 20}

# The percentiles are over changes, so --set duration=15s gives the same median within its sampling error.
repeated-crashes:
  scenario:
    duration: 5min
    protocol: etcd-cluster
    faults:
      - {every: 10s, crash: leader, for: 3s}
  changes: [{fault: 0, count: 290, election: 1.21, failover: 1.22}]
  per_run: {downtime: 36.0, availability_percent: 87.9}

# One of the two clients is down until the promotion. The writes of the other are accepted, and lost later.
sentinel-client-on-each-side:
  scenario:
    duration: 70s
    protocol: {name: redis-sentinel, down_after_milliseconds: 5s}
    workload: {name: database-primary, rate: 10/s}
    faults:
      - {at: 10s, partition: [[n1, c1], [n2, n3, servers, c2]], for: 30s}
  changes: [{fault: 0, count: 10, election: 5.96, failover: 5.96}]
  per_run: {downtime: 3.04, availability_percent: 95.6, split_brain: 34.1, lost_writes: 207}

# The old master keeps accepting writes, so the damage is lost writes and not downtime.
sentinel-partition:
  scenario:
    duration: 70s
    protocol: {name: redis-sentinel, down_after_milliseconds: 5s}
    workload: {name: database-primary, rate: 10/s}
    faults:
      - {at: 10s, partition: [[leader], [others]], for: 30s}
  changes: [{fault: 0, count: 10, election: 5.96, failover: 5.96}]
  per_run: {downtime: 0.119, availability_percent: 99.8, split_brain: 34.1, lost_writes: 416}

# The restarted master, which no client uses, is split brain but costs no availability.
sentinel-restart:
  scenario:
    duration: 70s
    protocol: {name: redis-sentinel, down_after_milliseconds: 5s}
    workload: {name: database-primary, rate: 10/s}
    faults:
      - {at: 10s, crash: leader, for: 30s}
  changes: [{fault: 0, count: 10, election: 5.37, failover: 5.37}]
  per_run: {downtime: 5.41, availability_percent: 92.3, split_brain: 10.1}

# Neither fault impairs the master, so the change has no known cause. It is timed from the last contact.
sentinel-slow-link-with-decoy:
  scenario:
    duration: 80s
    protocol: {name: redis-sentinel, down_after_milliseconds: 5s}
    network: {latency: 1ms}
    faults:
      - {at: 1s, degrade: {latency: 1ms}, for: 60s}
      - {at: 20s, degrade: {from: leader, latency: 20s}, for: 30s}
  changes: [{fault: null, count: 10, from_last_contact: true, election: 6.33, failover: 6.33, downtime: 0}]
  per_run: {downtime: 0, availability_percent: 100.0, split_brain: 37}

# The clock starts with the latency, whatever failover_timeout is.
sentinel-slow-link:
  scenario:
    duration: 80s
    protocol: {name: redis-sentinel, down_after_milliseconds: 5s}
    faults:
      - {at: 20s, degrade: {from: leader, latency: 20s}, for: 30s}
  changes: [{fault: 0, count: 10, election: 5.74, failover: 5.74}]
  per_run: {downtime: 0, availability_percent: 100.0, split_brain: 37}

# The holder steps down just after the heal, so the isolation still starts the clock. Its last renewal arrives
# after its exit and extends the lease, as it did in 26 of 26 trials with kube-controller-manager 1.34.
short-isolation-with-decoy:
  scenario:
    duration: 60s
    protocol: kubernetes
    faults:
      - {at: 1s, degrade: {latency: 1ms}, for: 60s}
      - {at: 10s..13s, isolate: leader, for: 9s}
  changes: [{fault: 1, count: 10, election: 30.4, failover: 30.4}]
  per_run: {downtime: 28.7, availability_percent: 51.9}
