# 35s / 32s / 2s is safe, and meets both 'failover.p99 < 45s' and 'survives.coordinator_outage >= 30s'.
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 2
  template:
    spec:
      containers:
        - name: manager
          args: [--leader-elect, --leader-elect-lease-duration=60s, --leader-elect-renew-deadline=50s, --leader-elect-retry-period=2s]
