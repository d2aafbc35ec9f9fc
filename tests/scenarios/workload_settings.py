"""Settings with which every workload shows its anomalies within a few seconds."""

from typing import Any

QUICK: dict[str, dict[str, Any]] = {
    "consul-cluster": {"raft_multiplier": 1},
    "lease": {"ttl": "2s", "renew_interval": "500ms", "poll_interval": "100ms"},
    "kubernetes": {"lease_duration": "2s", "renew_deadline": "1s", "retry_period": "200ms"},
    "lock-server": {"ttl": "2s", "poll_interval": "100ms"},
    "vault-cluster": {"performance_multiplier": 1},
}
"""Protocols that are slow by default, made quick enough for a run of a few seconds."""


WORK: dict[str, dict[str, Any]] = {
    "config-updates": {"interval": "100ms", "work": "90ms"},
    "database-primary": {"external": True, "rate": "30/s", "work": "200ms"},
    "distributed-lock": {"hold": ["90ms", "90ms"], "gap": "10ms", "resign": False},
    "external-store": {"rate": "10/s", "work": "90ms"},
    "job-scheduler": {"interval": "100ms", "work": "90ms"},
    "rate-limiter": {"limit": 60, "window": "5s", "rate": "40/s", "work": "200ms"},
}
"""Each leader is at work most of the time, so that a pause falls between its check and its effect."""
