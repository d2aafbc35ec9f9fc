# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-rolling-restart
description: The servers are restarted one at a time. Sessions move between servers, and the leading client stays the same.
duration: 60s
protocol: {name: zookeeper, session_timeout: 10s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 15s, crash: s1, for: 2s}
  - {at: 27s, crash: s2, for: 2s}
  - {at: 39s, crash: s3, for: 2s}
# The leader is occasionally Disconnected, and continues in the same term when it reconnects.
preconditions: [leaderships >= 2]
expect:
  stale_leader_time: 0s
  # Another client could lead only after the session had expired: 10 s after the last ping, which is at most 3.4 s old.
  longest_outage: < 6.6s
