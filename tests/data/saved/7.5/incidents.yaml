schema: 3
duration: 5s
protocol: {name: lease, nodes: 2, timeout: 2s}
workload: {name: external-store, rate: 2/s, fenced: true}
incidents:
  pause:
    occurs: 4/year
    faults: [{at: 3s, pause: leader, for: {lognormal: {median: 500ms, p99: 4s}}}]
  server:
    occurs: 0.5/year
    lasts: 1h
    faults: [{at: 3s, power_off: s1}]
