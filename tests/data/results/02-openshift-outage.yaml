schema: 3
warm_up: 0s
name: openshift-outage
duration: 10min
protocol: {name: kubernetes, nodes: 2, lease_duration: 137s, renew_deadline: 107s, retry_period: 26s}
faults:
  - {at: 100s..126s, crash: servers, for: 60s}
