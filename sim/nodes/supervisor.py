"""The supervisor of a node, which decides when a process that has exited by itself is restarted.

Sources:

- kubelet: `doBackOff` in pkg/kubelet/kuberuntime and `Backoff` in client-go's util/flowcontrol, with the
  defaults given under "Container restarts" in the documentation of the Pod lifecycle.
- systemd: `DefaultRestartSec`, `DefaultStartLimitBurst` and `DefaultStartLimitIntervalSec` in system.conf,
  for a unit with `Restart=always`.
"""

from protocols.api import MS, SECOND, RestartPolicy

KUBELET_RELIST_NS = SECOND  # the kubelet looks for exited containers this often
KUBELET_FIRST_BACKOFF_NS = 10 * SECOND
KUBELET_MAX_BACKOFF_NS = 300 * SECOND
KUBELET_RESET_NS = 600 * SECOND
SYSTEMD_RESTART_NS = 100 * MS
SYSTEMD_START_BURST = 5
SYSTEMD_START_INTERVAL_NS = 10 * SECOND


class Supervisor:
    """Applies a restart policy to the exits of one node's process."""

    def __init__(self, policy: RestartPolicy) -> None:
        self._policy = policy
        self._backoff_ns = self._started_at_ns = 0
        self._starts = self._interval_from_ns = 0  # systemd counts starts in fixed intervals

    def on_started(self, now_ns: int, by_supervisor: bool) -> None:
        """Count a start. Any other start than a restart after an exit is a new Pod or a new unit."""
        self._started_at_ns = now_ns
        if not by_supervisor:
            self._backoff_ns = 0
        if not by_supervisor or now_ns - self._interval_from_ns > SYSTEMD_START_INTERVAL_NS:
            self._starts = 0
            self._interval_from_ns = now_ns
        self._starts += 1

    def on_exited(self, now_ns: int) -> int | None:
        """Return the time until the restart in nanoseconds, or None if the process stays down."""
        match self._policy:
            case "kubelet":
                delay_ns = 0 if now_ns - self._started_at_ns > KUBELET_RESET_NS else self._backoff_ns
                self._backoff_ns = min(2 * delay_ns, KUBELET_MAX_BACKOFF_NS) or KUBELET_FIRST_BACKOFF_NS
                return delay_ns or KUBELET_RELIST_NS
            case "systemd":
                within = now_ns + SYSTEMD_RESTART_NS - self._interval_from_ns <= SYSTEMD_START_INTERVAL_NS
                return None if within and self._starts >= SYSTEMD_START_BURST else SYSTEMD_RESTART_NS
            case "never":
                return None
        return self._policy
