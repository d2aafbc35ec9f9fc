"""Phrases for faults, advice that several commands share, and line wrapping for the terminal."""

from __future__ import annotations

import textwrap
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    pass

WIDTH = 80
FENCE_IT = "Let the store check fencing tokens: --set workload.fenced=true"
"""Advice against stale writes."""
UNTIL_WHEN = "Let `leading` return until when it leads, or a token that the store can check."
"""Advice against stale writes for a hosted service, which has no fencing token unless it reports one."""


def wrapped(text: str, indent: str = "") -> str:
    """Wrap text into lines of at most 79 characters."""
    return textwrap.fill(
        text, WIDTH - 1, initial_indent=indent, subsequent_indent=indent, break_on_hyphens=False
    )


# Faults ---------------------------------------------------------------------------------------------

# The functions below import the fault classes late, so that `--help` starts without pydantic.


def phrase(entry: Mapping[str, Any], *remarks: str) -> str:
    """Return an entry of `faults:` in words, such as "pause of the leader (for 40s, at 60s)"."""
    from sim.faults import fault_name
    from sim.faults.wording import in_words

    duration = entry.get("for", entry.get("restart_after"))
    lasted = f"for {in_words(duration)}, " if duration else ""
    return f"{fault_name(entry)} ({lasted}{', '.join((when(entry), *remarks))})"


def when(entry: Mapping[str, Any]) -> str:
    """Return the timing of an entry of `faults:`, such as "at 60s..65s" or "24/year"."""
    if "at" in entry:
        return f"at {entry['at']}"
    if "every" in entry:
        return f"every {entry['every']}"
    rate = entry.get("rate", entry.get("seen"))
    return _event(entry["when"], (entry.get("times") or 1) > 1) if rate is None else str(rate)


def _event(trigger: Mapping[str, Any], repeats: bool) -> str:
    """Return a trigger in words, such as "on receiving ping" or "on leader elected, every 3rd time"."""
    from sim.faults.wording import in_words, selected

    event = {"received": "receiving"}.get(trigger["event"], trigger["event"])
    subject = f"{event} {trigger.get('message', trigger.get('record', ''))}".strip()
    filters = [f"at {selected(trigger['node'])}"] if "node" in trigger else []
    filters += [f"{key} {trigger[key]}" for key in ("term", "lasting") if key in trigger]
    if (nth := trigger.get("nth", 1)) > 1:
        ending = "th" if nth % 100 in (11, 12, 13) else {1: "st", 2: "nd", 3: "rd"}.get(nth % 10, "th")
        # Without `times`, only the first match triggers the fault.
        filters.append(f"every {nth}{ending} time" if repeats else f"the {nth}{ending} time")
    return ", ".join((f"on {in_words(subject)}", *filters))
