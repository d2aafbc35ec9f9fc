# leadersim run year-unknown.yaml --seeds 3 --jobs 1
# Right: PASSED, with the warning that the year is unknown, since n1 leads in none of these seeds.
schema: 3
occurs: 4/year
duration: 30s
protocol: {name: lease, nodes: 3, timeout: 4s}
faults:
  - {at: 5s..8s, crash: n1, for: 10s}
