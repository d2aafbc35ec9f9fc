# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: row-lease-kill
description: The holder of a lease in a database row is killed. The first contender to poll after the lease expires acquires it.
duration: 30s
protocol: {name: lease, nodes: 3, ttl: 3s, renew_interval: 1s, poll_interval: 250ms}
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  # Renewals are 1 s apart, so the jitter covers every age of the last one.
  - {when: {event: leader_elected}, delay: 5s, jitter: 3s, crash: leader}
stop_when: {event: leader_serves, nth: 2, lasting: 1ms}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # The TTL minus the age of the last renewal, plus the time until the next poll.
  election_time: "<= 3.3s"
