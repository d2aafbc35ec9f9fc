"""Test doubles for unit-testing a protocol without a simulated cluster.

`RecordingHost` records what one process does. `Bench` connects several processes. Nothing happens by itself:
the test fires timers, delivers messages and completes disk writes in the order that it wants to examine.
"""

from __future__ import annotations

from protocols.testing import (
    Effect,
    Exited,
    FollowedNow,
    LedNow,
    Noted,
    RecordingHost,
    RecordingTimer,
    Saved,
    ScriptedRandom,
    Sent,
    TimerCancelled,
    TimerSet,
    barriers,
    find_unbarriered,
)
from sim.steps.bench import Bench, Envelope

__all__ = [
    "Bench",
    "Effect",
    "Envelope",
    "Exited",
    "FollowedNow",
    "LedNow",
    "Noted",
    "RecordingHost",
    "RecordingTimer",
    "Saved",
    "ScriptedRandom",
    "Sent",
    "TimerCancelled",
    "TimerSet",
    "barriers",
    "find_unbarriered",
]
