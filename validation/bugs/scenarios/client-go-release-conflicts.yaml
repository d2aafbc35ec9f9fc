schema: 3
warm_up: 0s
duration: 35s
protocol:
  name: validation.conformance.libraries:clientgo
  version: v0.33.13
  release_on_cancel: true
network: {latency: {uniform: [1ms, 3ms]}}
disk: {fsync: 500ms}  # with a slow API server, a renewal is often in flight
faults:
  - {at: 8s..12s, stop: leader}
expect: {handover_time: < 10s}
