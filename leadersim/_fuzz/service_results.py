"""The types of `FuzzResult.failures` and `FuzzResult.coverage`, which only the search of a service fills in.

That search is an add-on, in `leadersim._addons.hosted.fuzz`. Its results are public, so their types are here.
"""

from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from analysis.render import Finding
from protocols.api.spec import Peers
from sim.faults.triggers import RecordedRequest
from sim.trace.records import BecameLeader, FaultStarted, Message, Started, Violated

Event = FaultStarted | Started | Message | BecameLeader


@dataclass(frozen=True, slots=True)
class Cause:
    """What failures must have in common to count as one.

    Attributes:
        property: The violated property.
        places: The exception and its line, or the lines at which the stuck processes wait.
        command: The request that the fault has struck, or "". Two bugs may end at the same line.
    """

    property: str
    places: tuple[str, ...] = ()
    command: str = ""

    def ends_like(self, other: Cause) -> bool:
        """Return whether two failures violate the same property at the same place."""
        if self.property == other.property == "progress":  # further processes may wait behind a stuck one
            return self.places == other.places or not set(self.places).isdisjoint(other.places)
        return (self.property, self.places) == (other.property, other.places)


@dataclass(slots=True)
class Failure:
    """The test cases that fail for one cause. `FuzzResult.failures` has these.

    Attributes:
        cause: The violated `property`, the `places` in the code, and the `command` that the fault struck.
        violation: The record of the violation in `scenario`.
        number: The number of the first of these test cases.
        scenario: That test case without the faults that it does not need, as a mapping for `leadersim.run`.
        findings: Those findings of its run that report the violation, then its exceptions and logged errors.
        requests: The requests of the same node around the one that the fault struck.
        struck: That request, or None.
        source: The file from which the test case was read, or None.
        events: For peers, the records of what led to two leaders: faults, restarts, elections, and the last
            messages that each of the two received before it led.
        cases: The number of these test cases.
        file: The file to which `scenario` was written, or None.
    """

    cause: Cause
    violation: Violated
    number: int
    scenario: dict[str, Any]
    findings: tuple[Finding, ...]
    requests: tuple[RecordedRequest, ...] = ()
    struck: RecordedRequest | None = None
    source: Path | None = None
    events: tuple[Event, ...] = ()
    cases: int = 1
    file: Path | None = None


@dataclass(slots=True)
class Coverage:
    """What the search of a service has tried, and what it saw that is no failure.

    Attributes:
        lease_s: The lease by which the faults were scaled, in seconds.
        is_lease_measured: Whether that is the longest wait for a leader, and not the declared lease.
        peers: What the service declares if its copies elect among themselves, and otherwise None.
        has_terms: Whether they are peers that state their terms, and so guarantee one leader in each.
        tolerated: The kinds of fault under which the service has guaranteed at most one leader.
        requests: The number of distinct requests, or None if the search ended before it had recorded them.
        planned: The number of faults at these requests.
        tried: How many of them were run and judged.
        has_tested_recovery: Whether all recovery cases were run and judged.
        random: The number of random scenarios that were run and judged.
        unguaranteed: The number of test cases by a violated property and the reason why it did not count.
        examples: The first of these test cases, by the same keys, as a mapping for `leadersim.run`.
        files: The files to which the `examples` were written, by the same keys.
        exceptions: The number of test cases by the class of an exception that is no programming error.
    """

    lease_s: float = 0.0
    is_lease_measured: bool = False
    peers: Peers | None = None
    has_terms: bool = False
    tolerated: tuple[str, ...] = ()
    requests: int | None = None
    planned: int = 0
    tried: int = 0
    has_tested_recovery: bool = False
    random: int = 0
    unguaranteed: Counter[tuple[str, str]] = field(default_factory=Counter)
    examples: dict[tuple[str, str], dict[str, Any]] = field(default_factory=dict)
    files: dict[tuple[str, str], Path] = field(default_factory=dict)
    exceptions: Counter[str] = field(default_factory=Counter)

    @property
    def needs_random_cases(self) -> bool:
        """Whether the faults at requests are too few for a pass. None of them makes peers compete."""
        return self.peers is not None or not self.planned
