# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: kubernetes-release-after-cut
description: With ReleaseOnCancel, a Kubernetes leader that fails to renew its Lease keeps acting while the release request hangs.
duration: 50s
# There are 24 standbys, so that one of them polls soon after the lease expires.
protocol: {name: kubernetes, preset: controller-runtime, nodes: 25, release_on_cancel: true}
network: {latency: 1ms}
faults:
  - {at: 30s, partition: [leader, servers], for: 18s, description: loss of all requests}
preconditions: [leader_changes >= 1]
expect:
  # The leader stops 12 s after its last renewal, as it would without a release, plus 5 s for the release request. A
  # standby may take over after 15 s. Polls are 2 s to 4.4 s apart, so with an unlucky seed none of the 24 is in
  # time.
  split_brain_incidents: ">= 1"
  split_brain_time: < 2.1s
