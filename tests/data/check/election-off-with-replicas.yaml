# Three replicas of billing run with the election off, so all three act at once. That is an error.
apiVersion: apps/v1
kind: Deployment
metadata: {name: billing}
spec:
  replicas: 3
  template:
    spec:
      containers: [{name: manager, image: example/billing:1, args: [--leader-elect=false]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  template:
    spec:
      containers: [{name: manager, image: example/web:1, args: [--leader-elect]}]
