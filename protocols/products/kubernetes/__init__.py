"""Kubernetes leader election: client-go's LeaderElector on a Lease in the API server.

kube-controller-manager, kube-scheduler and most operators use it. Source: k8s.io/client-go 0.37,
tools/leaderelection/leaderelection.go and resourcelock; the names are those of that code. The presets name
their own sources.

`check_timers` has client-go's rule for the timers: lease_duration > renew_deadline > 1.2 x retry_period. That
rule alone does not prevent split brain: `rules` warns if a leader can outlast a standby's wait.
"""

from protocols.products.kubernetes.spec import SPEC

__all__ = ["SPEC"]
