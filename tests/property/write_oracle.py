"""Estimates downtime as a client would, from which of its writes succeeded.

This module imports nothing from leadersim, so that it cannot share a mistake with the definitions it checks.
"""

from collections.abc import Iterable
from typing import NamedTuple


class Write(NamedTuple):
    """When a write began, and when it was confirmed (None if it never was), in seconds."""

    began_s: float
    confirmed_s: float | None


class Observed(NamedTuple):
    """The downtime that a client saw, and the number of interruptions, however short."""

    downtime_s: float
    interruptions: int


def observe(
    writes: Iterable[Write], interval_s: float, timeout_s: float, until_s: float, up_s: float = float("inf")
) -> Observed | None:
    """Return what a client saw between its first confirmation and `until_s`; None if it got none.

    The client begins a write every `interval_s`. Each write that is not confirmed within `timeout_s` stands
    for one interval of downtime. An interruption is a series of writes that each took more than an interval.
    If the cluster is known to have been up before that confirmation, at `up_s`, the count begins then.
    """
    ordered = sorted((write for write in writes if write.began_s < until_s), key=lambda write: write.began_s)
    confirmations = [write.confirmed_s for write in ordered if write.confirmed_s is not None]
    if not confirmations:
        return None
    first_s = min(up_s, *confirmations)
    failed, interruptions, was_late = 0, 0, False
    for began_s, confirmed_s in ordered:
        if began_s >= first_s:
            latency_s = float("inf") if confirmed_s is None else confirmed_s - began_s
            failed += latency_s > timeout_s
            interruptions += latency_s > interval_s and not was_late
            was_late = latency_s > interval_s
    return Observed(failed * interval_s, interruptions)
