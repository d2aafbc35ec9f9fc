schema: 2
name: inc-2291
description: etcd disk stall, then a switch reboot and a GC pause overlap; two billing workers wrote invoices.
duration: 6min
protocol: {name: etcd-election, nodes: 3, servers: 3, ttl: 15s}
network: {latency: {uniform: [1ms, 3ms]}}
workload: {name: job-scheduler, interval: 2s, work: 1500ms, fenced: true}
faults:
  - {at: 1min, disk: {of: service leader, stall: true}, for: 40s, description: EBS volume stalls}
  - {at: 80s, degrade: {loss: 20%}, for: 2min, description: top-of-rack switch drops packets}
  - {at: 125s, pause: leader, for: 35s, description: full GC}
  - {at: 140s, crash: s2, restart_after: 90s, description: on-call restarts the wrong etcd}
  - {at: 3min, isolate: s3, for: 45s, description: switch reboot}
