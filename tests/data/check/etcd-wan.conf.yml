# With --rtt 160ms, the election timeout is below ten round trips, and no shorter one may be offered.
name: fra1
data-dir: /var/lib/etcd
initial-cluster: fra1=https://10.0.1.1:2380,fra2=https://10.0.1.2:2380,iad1=https://10.1.1.1:2380,iad2=https://10.1.1.2:2380,sin1=https://10.2.1.1:2380
heartbeat-interval: 100
election-timeout: 1000
