# The Secret cannot be read, so the timers are guesses.
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 2
  template:
    spec:
      containers:
        - {name: manager, image: example/shop:1, args: [--leader-elect], envFrom: [{secretRef: {name: cloud-credentials}}]}
