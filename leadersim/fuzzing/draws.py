"""What all drawing shares: lengths of time on a logarithmic scale, as a scenario writes them."""

from __future__ import annotations

import math

from sim.rng.streams import Stream

US = 1000


def scale(dice: Stream, low: float, high: float) -> float:
    """Return a log-uniform draw: every order of magnitude is as likely as any other."""
    return low * math.exp(dice.random() * math.log(high / low))


def us(ns: float) -> str:
    """Return a length of time in whole microseconds, at least one."""
    return f"{max(1, round(ns / US))}us"
