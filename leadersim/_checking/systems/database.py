"""What the grid of faults must know about a primary with replicas."""

from __future__ import annotations

from abc import abstractmethod
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

from leadersim._checking.systems.base import System, Values
from protocols.api import SECOND


class Case(NamedTuple):
    """A fault of `grid.FAULTS`, and its duration if it has one."""

    name: str
    size_ns: int = 0


LAGGING = Case("replication_lag", SECOND)


class Alternative(NamedTuple):
    """Another configuration, and the faults that show what it gains and costs."""

    name: str
    system: Database
    cases: tuple[Case, ...]


@dataclass(frozen=True)
class Database(System):
    """A primary with replicas.

    Attributes:
        health_check_ns: The interval at which clients ask for the primary, or 0 if they do not.
        config: See `Election.config`.
    """

    health_check_ns: int = 0
    config: str = ""

    primary_noun: ClassVar[str]
    own_faults: ClassVar[dict[str, tuple[str, dict[str, Any]]]]
    """The entries that it adds to `grid.FAULTS`, or replaces there."""

    @property
    def traits(self) -> set[str]:
        """None of the probes of the battery applies."""
        return set()

    @property
    def runs(self) -> int:
        """The number of runs of each fault."""
        return 5

    @property
    def failover_runs(self) -> int:
        """The number of runs in which the primary's machine dies: enough for a p99, if that is affordable."""
        return 300 if self.timeout_ns <= 60 * SECOND else 30

    @property
    def long_ns(self) -> int:
        """The duration of a fault that outlasts a failover."""
        return max(60 * SECOND, round(2 * self.timeout_ns, -9))

    @property
    @abstractmethod
    def settling_ns(self) -> int:
        """How long after the end of a fault a replaced primary may still confirm writes."""

    @property
    @abstractmethod
    def is_synchronous(self) -> bool:
        """Whether a write is confirmed only when a replica has it."""

    def seed(self, number: int) -> int:
        """Return the seed of one run of a fault."""
        return number

    @abstractmethod
    def cases(self) -> list[Case]:
        """Return the grid. The first is the death of the primary's machine."""

    @abstractmethod
    def alternatives(self) -> list[Alternative]:
        """Return each safeguard switched on or off, and other timers."""

    def caveat(self) -> str:
        """Return a sentence about a major part of the user's system that is simulated by another."""
        return ""

    def cause(self, name: str) -> str:
        """Return a sentence that explains what the fault `name` does, if that is not obvious."""
        return ""

    def with_values(self, name: str, values: Values, *cases: Case) -> Alternative:
        """Return the alternative that changes these settings."""
        return Alternative(name, self.changed(values), cases)
