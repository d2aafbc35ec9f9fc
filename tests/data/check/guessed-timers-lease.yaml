# A Lease does not show the renew deadline, so the outage that its holder survives is not known.
# With the real deadline of 107 s it is 104 s.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: op-lock}
spec: {holderIdentity: op-1, leaseDurationSeconds: 137, leaseTransitions: 14}
