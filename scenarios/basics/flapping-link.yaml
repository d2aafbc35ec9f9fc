# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: flapping-link
description: The link between the leader and one follower comes and goes; the follower campaigns each time it is gone.
duration: 25s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, flap: {between: [leader, a follower], up: 200ms, down: 400ms}, for: 10s}
# The follower hears nothing for 400 ms and waits for 300 ms at most: it campaigns, and the leader hears of
# the higher term from the others.
preconditions: [detail.elections >= 2]
expect:
  # A majority around every server but two, all the time.
  detail.outages.no_majority: 0s
  # One link of ten: the others can elect somebody who does not need it.
  failed_writes: "<= 40%"
liveness: {heal_at: 19s, within: 5s}
