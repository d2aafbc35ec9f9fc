schema: 3
warm_up: 0s
duration: 45s
protocol:
  name: validation.conformance.libraries:clientgo
  version: v0.37.4
  release_on_cancel: true
network: {latency: {uniform: [1ms, 3ms]}}
disk: {fsync: 1ms}
faults:  # the pause begins while the API server stores a renewal
  - {when: {event: saving, nth: 3}, pause: leader, for: {uniform: [23s, 25s]}}
expect:
  leader_changes: 1
  split_brain_time: < 15s  # in every release, the resumed leader acts for a while
