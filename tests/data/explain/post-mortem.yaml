schema: 3
warm_up: 0s
title: INC-2291 duplicate invoices
description: etcd disk stall, then a switch reboot and a GC pause overlap; two billing workers wrote invoices.
start: 14:00:00
duration: 6min
protocol: {name: etcd, nodes: 3, servers: 3, ttl: 15s}
network: {latency: {uniform: [1ms, 3ms]}}
workload: {name: job-scheduler, interval: 2s, work: 1500ms, catch_up: 5min, fenced: true}
faults:
  - {at: "14:01:00", disk: {of: service leader, stall: true}, for: 40s, description: EBS volume stalls}
  - {at: "14:01:20", degrade: {loss: 20%}, for: 2min, description: top-of-rack switch drops packets}
  - {at: "14:02:05", pause: leader, for: 35s, description: full GC}
  - {at: "14:02:20", crash: s2, for: 90s, description: on-call restarts the wrong etcd}
  - {at: "14:03:00", isolate: s3, for: 45s, description: switch reboot}
