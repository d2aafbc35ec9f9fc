schema: 2
name: lock-released-on-purpose
duration: 60s
protocol: {name: etcd}
network: {latency: 2ms}
workload: {name: distributed-lock}
