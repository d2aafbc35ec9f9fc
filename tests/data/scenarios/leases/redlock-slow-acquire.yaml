# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: redlock-slow-acquire
description: Acquiring a Redlock takes most of its TTL, and the client does not subtract that time. A second client acquires the lock.
duration: 8s
protocol:
  {name: redlock, nodes: 2, ttl: 2s, node_timeout: 600ms, count_elapsed: false, renew_fraction: 0.9, unsafe: true}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 0s, degrade: {from: servers, to: n1, latency: 250ms}, for: 4s, description: slow replies}
  # n2 starts after n1 has set its last key, at 2.46 s at the latest, so that n1 holds all five.
  - {at: 0s, crash: n2, restart_after: 2.5s}
preconditions: [leader_changes >= 1]
expect:
  violations: 0
  stale_writes: "> 0"
  violations.assumptions_broken: ">= 1"
  # Times count from n1's first attempt, within 200 ms of the start. Each node takes n1 two round trips of 251 ms, for
  # the TCP handshake and for SET, so it sets the third key at 1.256 s, the fifth at 2.26 s, and leads from 2.51 s to
  # 4.51 s. n2 finds a majority free once the third key expires at 3.256 s, which leaves 1.254 s. It loses at most
  # 225 ms of that: the rest of a failed attempt, unlocking, a retry delay of up to 200 ms, and the next attempt.
  split_brain_time: [1.029s, 1.254s]
