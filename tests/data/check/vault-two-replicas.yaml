# There is no failover: the StatefulSet that mounts the ConfigMap has two replicas, and Raft needs both.
# The official chart of Vault renders this shape.
apiVersion: v1
kind: ConfigMap
metadata: {name: vault-config}
data:
  server.hcl: |
    storage "raft" { path = "/vault/data" }
    listener "tcp" { address = "[::]:8200" }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: vault}
spec:
  replicas: 2
  template:
    spec:
      volumes: [{name: config, configMap: {name: vault-config}}]
      containers:
        - name: vault
          image: hashicorp/vault:1.20.1
          command: [/bin/sh, -ec]
          args: ["cp /vault/config/server.hcl /tmp/merged.hcl; /usr/local/bin/docker-entrypoint.sh vault server -config=/tmp/merged.hcl"]
          volumeMounts: [{name: config, mountPath: /vault/config}]
