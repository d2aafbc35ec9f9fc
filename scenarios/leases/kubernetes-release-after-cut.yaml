# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: kubernetes-release-after-cut
description: A leader that releases its Lease when it fails to renew acts on while that release hangs.
duration: 50s
# Two dozen standbys, so that one of them polls soon after the lease is over.
protocol: {name: kubernetes, preset: kubernetes-defaults, nodes: 25, release_on_cancel: true}
network: {latency: 1ms}
faults:
  - {at: 30s, partition: [[leader], [servers]], for: 18s, description: its requests are lost}
preconditions: [leader_changes >= 1]
expect:
  # It stops 12 s after its last success, as without a release, and 5 s for the request of the release; others
  # may lead after 15 s. Their polls are 2 s to 4.4 s apart: with bad luck none of 24 comes in time.
  detail.overlaps: ">= 1"
  detail.overlaps.longest: < 2.1s
