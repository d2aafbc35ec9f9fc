schema: 3
warm_up: 0s
name: cluster
description: The leader dies. Later its successor stands still for 40 s.
duration: 4min
protocol: {name: raft, nodes: 3}                        # or etcd, kubernetes, zookeeper, lease ...
network: {latency: {uniform: [1ms, 5ms]}, loss: 0.1%}
clocks: {drift: {uniform: [-100ppm, 100ppm]}}
workload: {name: external-store, rate: 5/s, work: 10ms}  # what the leader does
faults:
  - {at: 60s..70s, crash: leader, for: 30s}    # at a time drawn from the seed
  - {at: 130s..140s, pause: leader, for: 40s}            # as a virtual machine that is moved
