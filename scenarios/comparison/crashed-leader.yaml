# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: crashed-leader
title: The leader crashes
description: >-
  The leader crashes, and does not come back. The timeout decides how soon it is replaced. Raft adds a
  random wait to it, which is a setting, whereas a lease or a session is already partly used up.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: database-primary, rate: 2/s, fenced: true}
faults:
  - {at: 1s..5s, crash: leader}
