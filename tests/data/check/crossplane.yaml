# No timer is in the file, and Crossplane sets 60 s and 50 s in its code. A failover takes over a minute, so
# 'failover.p99 < 30s' must not pass.
apiVersion: apps/v1
kind: Deployment
metadata: {name: crossplane}
spec:
  replicas: 2
  template:
    spec:
      containers:
        - name: crossplane
          image: crossplane/crossplane:v2.0.0
          args: [core, start]
          env: [{name: LEADER_ELECTION, value: "true"}]
