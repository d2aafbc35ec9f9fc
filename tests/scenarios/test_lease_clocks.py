"""With holder, server or standby clocks off by 0.1% to 25%, the overlap matches the calculated one.

The holder of a lease of 5 s is partitioned from the lock server; its successor asks every 10 ms.
"""

from typing import Any

import pytest

from leadersim import run
from protocols.api import SECOND
from protocols.lease.settings import shorten_for_drift

TTL_S = 5
BOUND = 0.01
RATES = (-0.25, -0.05, -0.01, -0.001, 0.001, 0.01, 0.05, 0.25)


def with_wrong_clock(of: str, rate: float) -> dict[str, Any]:
    """Return a run in which the clocks of `of` are off by `rate`, from before the last renewals."""
    return {
        "warm_up": "0s",
        "name": "clocks",
        "description": "One clock is wrong.",
        "duration": "13s",
        "protocol": {
            "name": "lock-server",
            "ttl": f"{TTL_S}s",
            "poll_interval": "10ms",
            "rate_bound": f"{BOUND:.0%}",
        },
        "network": {"latency": "1ms"},
        "faults": [
            {"at": "1s", "clock": {"of": of, "rate": f"{rate * 100:g}%"}},
            {"at": "5s", "isolate": "leader", "for": "7500ms"},
        ],
    }


def overlap_s(of: str, rate: float) -> float:
    """Return how long the holder counts on the lease after the server gave it up; negative: before."""
    holder, server = (rate if of == "leader" else 0), (rate if of == "s1" else 0)
    counted = shorten_for_drift(TTL_S * SECOND, BOUND) / SECOND
    # Counted from the send, 1 ms before the server grants it.
    return counted / (1 + holder) - (TTL_S / (1 + server) + 0.001)


@pytest.mark.slow
@pytest.mark.parametrize("rate", RATES)
@pytest.mark.parametrize("of", ["leader", "s1", "followers"])
def test_overlap_is_the_difference_of_the_clocks(of: str, rate: float) -> None:
    """Less the time in which the next one asks and is answered: 1 ms to 13 ms.

    A violation is outside the envelope if and only if the clock is off by more than the bound.
    """
    result = run(with_wrong_clock(of, rate), seed=4)
    expected = overlap_s(of, rate)
    measured = result.metrics["stale_leader_time"]

    assert result.metrics["leader_changes"] == 1
    assert measured is not None
    assert max(0, expected - 0.014) <= measured <= max(0, expected)
    assert result.metrics["violations"] == 0
    assert (result.metrics["violations.assumptions_broken"] == 1) == (measured > 0)
    assert not measured or abs(rate) > BOUND
