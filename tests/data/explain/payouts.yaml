# An incident with four outages, and a split brain of 10 s, in a run of 20 minutes.
schema: 3
warm_up: 0s
title: INC-4417 Payouts sent twice, 12 March
description: During a node pool upgrade, the payout scheduler ran on two pods at once.
start: "09:40:00"
duration: 20min
names: {n1: payouts-0, n2: payouts-1, n3: payouts-2, s1: kube-apiserver, r1: bank-gateway}
protocol: {name: kubernetes, preset: controller-runtime, nodes: 3}
network: {latency: {uniform: [1ms, 4ms]}}
workload: {name: job-scheduler, interval: 5s, work: 2s}
faults:
  - {at: "09:42:10", stop: leader, for: 90s, description: node drained for the upgrade}
  - {at: "09:45:30", degrade: {from: kube-apiserver, latency: 6s}, for: 45s, description: API server overloaded by a LIST storm}
  - {at: "09:49:05", freeze: leader, for: 28s, description: VM live migration}
  - {at: "09:52:00", crash: kube-apiserver, for: 40s, description: API server OOM-killed}
  - {at: "09:55:15", isolate: payouts-2, for: 2min, description: bad network policy rolled out}
