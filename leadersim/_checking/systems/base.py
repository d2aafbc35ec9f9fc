"""What the battery must know about a system, and the configuration that it simulates."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from functools import cached_property
from typing import Any, ClassVar, Self

from leadersim._checking.election import Setting
from leadersim._loading import from_dict
from protocols import registry
from protocols.api import MS, ProtocolSpec
from sim.rng.distributions import Histogram
from sim.schema.quantities import written_duration

Values = Mapping[str, int]
"""Settings by the names of the protocol's parameters. Durations are nanoseconds."""


@dataclass(frozen=True)
class System(ABC):
    """One configuration of a product. Each product is a subclass, and equal instances are simulated once.

    Attributes:
        settings: The items of `values`.
        variant: The preset of the protocol, if any.
        members: The number of voters, or of candidates if the product does not vote.
        rtt_ns: The round-trip time between any two nodes.
        fsync: The 99th percentile of the duration of an fsync in nanoseconds, or measured durations.
    """

    settings: tuple[tuple[str, int], ...]
    variant: str
    members: int
    rtt_ns: int = MS
    fsync: int | Histogram = 8 * MS

    title: ClassVar[str]
    protocol: ClassVar[str]
    timers: ClassVar[tuple[str, ...]]
    """The settings that `retimed` may change."""
    derived: ClassVar[tuple[str, ...]] = ()
    """The timers that the program computes from the others, so that a user cannot set them."""
    concerns: ClassVar[tuple[str, ...]]
    """The probes that its operators ask about most."""
    coordinator: ClassVar[str] = ""
    """The name of the service that grants leases, if there is one."""
    condition: ClassVar[str] = ""
    """What the timers must satisfy for the protocol to guarantee a single leader."""
    inapplicable: ClassVar[tuple[str, ...]] = ()
    """The probes that its traits allow, but that would tell nothing."""
    slowest_failover: ClassVar[str] = ""
    """The probe that the headline reports, if it is not the death of the leader's machine."""
    split_brain_advice: ClassVar[str] = "use a fencing token"
    member_noun: ClassVar[str] = "member"
    usual_members: ClassVar[int] = 3
    client_settings: ClassVar[Mapping[str, Setting]] = {}
    """The usual values of the settings that are in the code of clients, and so in no file."""

    @classmethod
    def counted(cls, members: int) -> str:
        """Return a number of members in the product's words, such as "2 replicas"."""
        return f"{members} {cls.member_noun}{'s' * (members != 1)}"

    @property
    def values(self) -> dict[str, int]:
        """The settings by key."""
        return dict(self.settings)

    @property
    def spec(self) -> ProtocolSpec:
        """The protocol that simulates it."""
        return registry.get(self.protocol)

    @cached_property
    def parameters(self) -> Any:
        """The protocol's parameters, which know the values that the program derives."""
        return from_dict({"duration": "1s", "protocol": self.block()}).protocol.parameters

    @property
    def traits(self) -> set[str]:
        """What it has, which decides the probes that apply."""
        return {"log", "standby"}

    @property
    @abstractmethod
    def timeout_ns(self) -> int:
        """The timeout of its failure detector. Runs and the steps of searches are scaled by it."""

    @property
    def horizon_ns(self) -> int:
        """How long after its start even a short fault can cost the leader its leadership."""
        return self.timeout_ns

    @property
    @abstractmethod
    def period_ns(self) -> int:
        """The interval of its most frequent messages."""

    @property
    @abstractmethod
    def window_ns(self) -> tuple[int, int]:
        """When faults strike: after the first election, and over all phases of the timers."""

    @abstractmethod
    def retimed(self, timeout_ns: int) -> Values | None:
        """Return the timers that give another timeout, or None if the product has none for it."""

    def changed(self, values: Values) -> Self:
        """Return this configuration with other values of some settings."""
        return replace(self, settings=tuple((self.values | dict(values)).items()))

    def shapes(self) -> list[System]:
        """Return the configurations whose proportions a recommendation may keep, the preferred one first."""
        return [self]

    def unavailable(self) -> str:
        """Return what this computer lacks to simulate it, if anything."""
        return ""

    def obstacle(self) -> str:
        """Return why there can be no failover, if there cannot."""
        if "log" not in self.traits or self.members > 2:
            return ""
        return (
            f"with {self.counted(self.members)}, no majority outlives the leader, so the cluster is "
            "down until it returns; to see what three would do, add --members 3"
        )

    def doubt(self, figure: str) -> str:
        """Return why a figure of the simulation may not be that of the real system, if there is a reason."""
        return ""

    def faster_stop(self) -> str:
        """Return what shortens a graceful stop other than the timers, if anything does."""
        return ""

    def assumptions(self) -> list[str]:
        """Return what is assumed about the product beyond the files."""
        return []

    def block(self, of_service: bool = False) -> dict[str, Any]:
        """Return the `protocol:` of a scenario; with `of_service`, that of the coordinator's own election."""
        units = {field.name: field.metadata["unit"] for field in fields(self.spec.parameters)}
        forms: dict[str, Any] = {"duration": written_duration, "flag": bool, "count": int}
        preset = {"preset": self.variant} if self.variant else {}
        written = {key: forms[units[key]](value) for key, value in self.settings}
        return {"name": self.protocol, **preset, "nodes": self.members, **written}

    def start(self) -> dict[str, Any]:
        """Return the keys of a scenario that describe how the cluster starts."""
        return {}
