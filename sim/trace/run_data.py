"""The data of a finished run: its records and totals."""

from dataclasses import dataclass, field

from sim.trace.client_stats import Costs, OperationTally
from sim.trace.records import Record


@dataclass(eq=False)
class Run:
    """A finished run.

    Attributes:
        records: The trace events, which are kept at every trace level, from `RunStarted` to `RunEnded`.
        details: The other records, at the levels "summary" and "full".
        tally: The counts and latencies of client operations.
        costs: The numbers of messages, bytes and fsyncs.
        writes_accepted: The number of writes that external resources accepted.
        digest: The hash of the run's events. It is empty if none was computed, as at the level "off".
        level: The trace level.
        drawn: Initial conditions that were drawn at random, such as clock drifts, as text by name.
    """

    records: list[Record]
    details: list[Record]
    tally: OperationTally
    costs: Costs
    writes_accepted: int
    digest: str = ""
    level: str = "digest"
    drawn: dict[str, str] = field(default_factory=dict)
