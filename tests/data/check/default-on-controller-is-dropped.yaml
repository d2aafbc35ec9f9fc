# scaler shows no election, but its Role grants it a Lease. Its timers are asked for.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: scaler}
rules: [{apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [scaler-leader], verbs: [get, update]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: scaler}
spec:
  replicas: 2
  template:
    spec:
      serviceAccountName: scaler
      containers: [{name: controller, image: example/scaler:1}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  template:
    spec:
      containers: [{name: manager, image: example/web:1, args: [--leader-elect]}]
