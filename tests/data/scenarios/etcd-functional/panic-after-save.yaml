# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: panic-after-save
description: Servers crash just after a write becomes durable, before they can acknowledge it.
seed: 1  # all five crashes hit followers with a probability of about (2/3)^5, and then cause no outage
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {when: {event: saved, nth: 40}, times: 5, crash: that node, for: 500ms}
preconditions: [outages >= 1]
expect:
  same_term: 0
liveness: {heal_at: 15s, within: 5s}
