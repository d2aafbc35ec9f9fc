"""Faults in words, and sentences that fit the terminal."""

from __future__ import annotations

import textwrap
from collections.abc import Mapping
from typing import Any

WIDTH = 80
FENCE_IT = "Let the store refuse old leaders: --set workload.fenced=true"
"""What to do about stale writes."""
UNTIL_WHEN = "Let `leading` return until when it leads, or a token that the store can check."
"""The same for a service, which has no token unless it says so."""


def wrapped(text: str, indent: str = "") -> str:
    """Return sentences as lines of at most 79 characters."""
    return textwrap.fill(
        text, WIDTH - 1, initial_indent=indent, subsequent_indent=indent, break_on_hyphens=False
    )


# Faults ---------------------------------------------------------------------------------------------

AFTER = {
    # The fault: how a sentence names it.
    "isolate": "an isolated node",
    "cut": "a cut link",
    "disk": "a disk fault",
    "clock": "a clock fault",
    "slow": "a slow node",
    "degrade": "a bad network",
    "flap": "a flapping link",
    "ring": "a partition",
    "": "a loss without a fault",
}


def after(cause: str) -> str:
    """Return a fault as a sentence names it: `a crash`."""
    return AFTER.get(cause, f"a {cause}")


_NOUNS = {"crash": "crash", "stop": "stop", "pause": "pause", "isolate": "isolation", "slow": "slowness"}


def phrase(fault: Mapping[str, Any]) -> str:
    """Return a fault in words: `pause of the leader (for 40s, at 60s)`."""
    from sim.faults import FAULTS, NAME

    kind = next(key for key in fault if key in FAULTS or key == NAME)
    length = fault.get("for", fault.get("restart_after"))
    lasted = f"for {_short(length)}, " if length else ""
    who = _short(fault[kind])
    who = f"the {who}" if who in ("leader", "service leader", "followers", "servers") else who
    noun = {"degrade": "bad network with", "partition": "partition between"}.get(kind, kind)
    if kind == "partition":
        who = " and ".join(map(_short, fault[kind])).replace(" | ", ", ")
    elif kind == "degrade" and "message" in fault[kind]:
        changes = {key: value for key, value in fault[kind].items() if key != "message"}
        who = f"{_short(changes)} for each {_short(fault[kind]['message'])}"
    named = f"{_NOUNS[kind]} of {who}" if kind in _NOUNS else who if kind == NAME else f"{noun} {who}"
    return f"{named} ({lasted}{when(fault)})"


def when(fault: Mapping[str, Any]) -> str:
    """Return when a fault strikes: `at 60s..65s`, `24/year`."""
    if "at" in fault:
        return f"at {fault['at']}"
    if "every" in fault:
        return f"every {fault['every']}"
    often = fault.get("rate", fault.get("seen"))
    return _event(fault["when"]) if often is None else str(often)


def _event(trigger: Mapping[str, Any]) -> str:
    """Return an event in words: `on receiving renew reply`, `on leader elected, 1 in 3`."""
    event = {"received": "receiving"}.get(trigger["event"], trigger["event"])
    what = f"{event} {trigger.get('message', trigger.get('record', ''))}".strip()
    only = [f"{key} {_short(trigger[key])}" for key in ("node", "term", "lasting") if key in trigger]
    if trigger.get("nth", 1) > 1:
        only.append(f"1 in {trigger['nth']}")
    return ", ".join((f"on {_short(what)}", *only))


def _short(value: Any) -> str:
    """Return a target, or what is done to it, in as few words as possible."""
    if isinstance(value, Mapping) and "uniform" in value:
        return " to ".join(map(_short, value["uniform"]))
    if isinstance(value, Mapping):
        return ", ".join(
            _short(part) if key == "of" else f"{key} {_short(part)}" for key, part in value.items()
        )
    if isinstance(value, list | tuple):
        return " | ".join(map(_short, value))
    return str(value).replace("_", " ")
