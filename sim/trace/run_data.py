"""What is left of one run: its records, and sums over what was not recorded. Nothing of the engine."""

from __future__ import annotations

from dataclasses import dataclass, field

from sim.trace.client_stats import Costs, OperationTally
from sim.trace.records import Record


@dataclass(eq=False)
class Run:
    """One run that is over.

    `records` are the milestones, kept at every trace level: `RunStarted` first, `RunEnded` last. `details`
    are the rest, at levels `summary` and `full`.
    """

    records: list[Record]
    details: list[Record]
    tally: OperationTally
    costs: Costs
    effects_accepted: int
    digest: str = ""  # "" at trace level `off`
    level: str = "digest"
    drawn: dict[str, str] = field(default_factory=dict)
