# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-stop
description: The etcd leader receives SIGTERM and transfers leadership before it exits.
duration: 40s
protocol: {name: etcd-cluster, preset: etcd-3.4, nodes: 3}
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
# The service time per message is fitted to two thirds of the measured handovers (validation/calibration). It is
# negligible compared with an election timeout.
nodes: {service_time: {lognormal: {median: 250us, p99: 830us}}}
faults:
  - {when: {event: leader_elected}, delay: 8s, jitter: 2s, stop: leader, for: 5s}
stop_when: {event: leader_serves, nth: 2, lasting: 1ms}
preconditions: [leader_changes >= 1]
# The limit is on the transfer itself, without connections to drain.
accept: [instant-stop]
expect:
  # Two round trips and two fsyncs, and not an election timeout.
  handover_time: < 10ms
