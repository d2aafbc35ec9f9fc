# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-lock
description: The holder of an etcd lock is killed. Its lease expires at the lessor's first scan after the TTL has passed.
duration: 40s
protocol: {name: etcd, preset: etcd-3.4, recipe: mutex, nodes: 3, servers: 3, ttl: 5s,
           keep_alive_time: 10s, keep_alive_timeout: 6s}  # etcdctl's pings
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  # Keep-alives are sent every 2 s, so the jitter covers every age of the last one.
  - {when: {event: leader_elected}, delay: 8s, jitter: 4s, crash: leader}
stop_when: {event: leader_serves, nth: 2, lasting: 1ms}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # The TTL minus the age of the last keep-alive (at most 2 s), plus 0.5 s for the scan.
  election_time: "<= 5510ms"
