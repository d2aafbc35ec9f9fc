schema: 3
warm_up: 0s
name: lock-released-on-purpose
duration: 60s
protocol: {name: etcd}
network: {latency: 2ms}
workload: {name: distributed-lock}
