# `fuzz` finds this bug with a clock that runs slow for a while. Fixed offsets show its cause more plainly.
schema: 3
warm_up: 0s
name: pyraftlog-clock-offset
description: The wall clocks are 2 s apart, and nothing else is wrong, yet no node is ever elected.
seed: 0
duration: 62s
protocol: {name: 'validation.bugs.found.services.pyraftlog_node:SPEC', nodes: 3}
network: {latency: 2ms}
clocks:
  offset: {n1: -2s, n2: 0s, n3: 2s}
liveness: {heal_at: 1s, within: 1min}
expect: safety
