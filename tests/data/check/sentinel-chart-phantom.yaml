# This is one election: the start script only edits sentinel.conf. Bitnami's rendered chart has this shape.
apiVersion: v1
kind: ConfigMap
metadata: {name: cache-config}
data:
  sentinel.conf: |
    port 26379
    sentinel monitor cache cache-0.cache 6379 2
    sentinel down-after-milliseconds cache 5000
---
apiVersion: v1
kind: ConfigMap
metadata: {name: cache-scripts}
data:
  start.sh: |
    #!/bin/bash
    echo "sentinel known-sentinel cache $peer 26379 $id" >> /conf/sentinel.conf
    echo "sentinel known-replica cache $peer 6379" >> /conf/sentinel.conf
    sed -i "s/^sentinel monitor .*/sentinel monitor cache $primary 6379 2/" /conf/sentinel.conf
    exec redis-server /conf/sentinel.conf --sentinel
