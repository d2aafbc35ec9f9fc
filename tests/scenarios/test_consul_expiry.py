"""A session that expires while the servers accept no writes."""

from __future__ import annotations

import leadersim


def test_a_session_ends_although_it_expires_during_a_failed_transfer() -> None:
    """The session expires 22.5 to 30 s after the crash. Consul retries after 10 s, and then after 20 s."""
    faults = [
        {"at": "0s", "degrade": {"message": "timeout_now", "loss": "100%"}, "for": "60s"},
        {"at": "10s", "crash": "leader"},
        {"every": "100ms", "first": "31s", "until": "41s", "transfer": "service leader"},
    ]
    result = leadersim.run({"protocol": "consul-lock", "duration": "100s", "faults": faults})

    lock_delay_s, retry_s = 15, 5
    assert (
        22.5 + 10 + lock_delay_s <= (result.metrics["election_time"] or 0) <= 30 + 30 + lock_delay_s + retry_s
    )
