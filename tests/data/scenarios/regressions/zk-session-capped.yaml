# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-session-capped
description: >-
  Clients ask for a session of 90 s, but the servers grant only 20 ticks, which is 40 s. A pause of 60 s therefore ends the leader's session.
duration: 4min
protocol: {name: zookeeper, recipe: curator, session_timeout: 90s}
faults:
  - {at: 60s..70s, pause: leader, for: 60s}
preconditions: [leader_changes >= 1]
expect:
  # The session ends 40 s after the last ping, which was at most 13.3 s before the pause. A follower may
  # report that ping a second late, and the end is rounded up to a tick of 2 s.
  failover_time: 26s..43.1s
  split_brain_time: "< 34s"
