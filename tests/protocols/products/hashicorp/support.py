"""Run servers with autopilot, and count their voters."""

from typing import Any

from leadersim._run.loading import from_dict
from sim.run import simulate
from sim.trace.records import MembersChanged, Record

FAULT_S = 30
"""When the first fault strikes. The first election is over by then."""


def records_of(
    *faults: dict[str, Any], seconds: int = 150, seed: int = 0, name: str = "consul-cluster", **settings: Any
) -> list[Record]:
    """Return the records of a run, from the first fault on."""
    values = {
        "warm_up": "0s",
        "duration": f"{seconds}s",
        "protocol": {"name": name, **settings},
        "faults": [*faults],
    }
    return [record for record in simulate(from_dict(values), seed).records if record.at_ns >= FAULT_S * 1e9]


def at(seconds: float, **fault: Any) -> dict[str, Any]:
    return {"at": f"{seconds}s", **fault}


def voter_counts(records: list[Record]) -> list[int]:
    """Return the number of voters after each change of the members."""
    return [len(record.voters) for record in records if type(record) is MembersChanged]
