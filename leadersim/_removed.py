"""Errors for the public Python names that version 7.0 removed, which say what to use instead."""

from __future__ import annotations

from collections.abc import Callable
from typing import NoReturn

from protocols.registry import REMOVED

_USE_A_STEP_FILE = (
    "To choose the order of events among several processes, write a step file and run it with "
    "leadersim.replay. To test a single process, use leadersim.testing.RecordingHost."
)

ADVICE = {
    "leadersim.Summary": "Print a Result or a Sweep, or use its `status`, `findings` and DataFrames.",
    "leadersim.Comparison": "Print the Sweep that `compare` returns, or use its DataFrame `configurations`.",
    "leadersim.Distribution": "Use a column of the DataFrame `Sweep.runs` or `Sweep.leader_changes`.",
    "leadersim.config.Redlock": f"{REMOVED['redlock']}.",
    "leadersim.config.Shedlock": f"{REMOVED['shedlock']}.",
    "leadersim.protocol.Gather": (
        "Yield a Call for each node in turn, or send the messages with host.send and count the replies in a "
        "message handler."
    ),
    "leadersim.protocol.IndependentServers": (
        "Subclass QuorumRules, and override is_quorum, has_quorum and is_partitioned."
    ),
    "leadersim.testing.Bench": _USE_A_STEP_FILE,
    "leadersim.testing.Envelope": _USE_A_STEP_FILE,
}
"""What to do instead, by the full name that was removed."""


def explain_missing_names(module: str) -> Callable[[str], NoReturn]:
    """Return a `__getattr__` for a public module, which explains the names that were removed from it."""

    def refuse(name: str) -> NoReturn:
        full_name = f"{module}.{name}"
        if full_name not in ADVICE:
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        # `from module import name` would discard the message of an AttributeError.
        raise ImportError(f"{full_name} was removed in version 7.0. {ADVICE[full_name]}")

    return refuse
