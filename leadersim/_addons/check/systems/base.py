"""What the battery must know about a system: its faults, their scenarios, and the figures that they give."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, fields, replace
from functools import cached_property
from typing import Any, ClassVar, Literal, NamedTuple, Self

from analysis.formatting import format_count
from leadersim._run.loading import from_dict
from protocols import registry
from protocols.api import MS, SECOND, BrokenRule, Environment, ProtocolSpec, would_adjust
from sim.cluster.topology import Topology
from sim.rng.distributions import Histogram
from sim.scenario import Scenario
from sim.syntax import histograms
from sim.syntax.quantities import write_duration
from sim.trace.expectation import PERCENTILES
from sim.trace.records import MetLimitation

Values = Mapping[str, int]
"""Settings by the names of the protocol's parameters. Durations are nanoseconds."""

Deviations = tuple[MetLimitation, ...]
"""The known deviations of a model that some runs met."""

LimitKind = Literal["survives", "always", "stale"]
"""The largest fault without a loss of leadership, the smallest that always causes one, and the largest
without a stale leader."""

TIMES = ("failover_time", "graceful_stop")
"""The groups of figures that are percentiles of a failover time."""
IMPACTS = ("outage", "lost_writes", "lost_write_period")
"""The groups of figures that are the worst run of a fault."""
LIMITS = ("survives", "no_split_brain")
"""The groups of figures that are the size of a fault. Of these, more is better."""
STATISTICS = ("p50", "p99", "max")
PERIODS_MAX = 1000
"""The most messages per timeout. A check of more would take many minutes."""

_SCALES_NS = (10 * MS, 100 * MS, SECOND, 10 * SECOND)
ROUND_TIMEOUTS_NS = [step * scale for scale in _SCALES_NS for step in (10, 12, *range(15, 85, 5), 90)]
FINE_TIMEOUTS_NS = [step * scale for scale in _SCALES_NS for step in range(10, 100)]


class FaultRow(NamedTuple):
    """A row of the battery: an ordinary fault of a scenario file, and what the screen calls it.

    Attributes:
        label: The text of the row, with the slots `{leader}`, `{server}` (the coordinator) and `{size}`.
        entry: The entry of `faults:`, without its time and size.
        size_key: The key of the entry that takes the size as a duration, if there is one.
        noun: The name of the fault in a sentence, if the largest size that a leader survives is measured.
    """

    label: str
    entry: Mapping[str, Any]
    size_key: str = ""
    noun: str = ""

    def sized(self, size_ns: int) -> dict[str, Any]:
        """Return the entry for a fault of this size."""
        if self.size_key:
            return {**self.entry, self.size_key: write_duration(size_ns)}
        return dict(self.entry)


class FaultCase(NamedTuple):
    """The name of a fault, and its size if it has one: nanoseconds, or percent for a clock."""

    fault: str
    size: int = 0

    @property
    def size_text(self) -> str:
        """The size. It is not rounded, because that could move a limit to its wrong side."""
        return f"{self.size} %" if self.fault == "clock_drift" else f"{self.size / SECOND:g} s"


class FigureName(NamedTuple):
    """The name of a figure, which users write as `survives.pause` or `failover_time.p99`.

    Attributes:
        group: What is measured. It is one of `TIMES`, `IMPACTS` or `LIMITS`.
        subject: The percentile of a time, or else the fault.
    """

    group: str
    subject: str

    def __str__(self) -> str:
        return f"{self.group}.{self.subject}"


class Alternative(NamedTuple):
    """Another configuration, and the figures that show what it gains (the first) and what it costs."""

    name: str
    system: System
    figures: tuple[FigureName, ...]


@dataclass(frozen=True)
class System(ABC):
    """One configuration of a product. Each product is a subclass, and equal instances are simulated once.

    Attributes:
        settings: The items of `values`.
        variant: The preset of the protocol, if any.
        members: The number of voters, or of candidates if the product does not vote.
        rtt_ns: The round-trip time between any two nodes.
        fsync: The 99th percentile of the duration of an fsync in nanoseconds, or measured durations.
        servers: The number of servers of the coordinator, if the members use one.
    """

    settings: tuple[tuple[str, int], ...]
    variant: str
    members: int
    rtt_ns: int = MS
    fsync: int | Histogram = 8 * MS
    servers: int = 3

    title: ClassVar[str]
    protocol: ClassVar[str]
    timers: ClassVar[tuple[str, ...]]
    """The settings that `retimed` may change. The first sets the timeout."""
    concerns: ClassVar[tuple[FigureName, ...]]
    """The figures that its operators ask about most, after the failover time."""
    coordinator: ClassVar[str] = ""
    """The name of the service that chooses the leader, if there is one."""
    leader_noun: ClassVar[str] = "leader"
    member_noun: ClassVar[str] = "member"
    members_vote: ClassVar[bool] = False
    """Whether a failover needs a majority of the members."""

    # The configuration --------------------------------------------------------------------------------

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

    @cached_property
    def unchecked(self) -> Scenario:
        """A scenario without faults, which loads even if the protocol refuses this combination of values."""
        return from_dict(
            {"duration": "1s", **self.environment(), "protocol": self.block() | {"unsafe": True}}
        )

    @cached_property
    def _environment(self) -> Environment:
        return Topology(self.unchecked).environment

    def broken_rules(self, parameters: Any) -> list[BrokenRule]:
        """Return the rules of the protocol that some parameters break on this network and these disks."""
        return list(self.spec.rules(parameters, self._environment))

    @property
    def derived(self) -> tuple[str, ...]:
        """The timers that the program computes from the others, so that a user cannot set them."""
        return ()

    @property
    def size_text(self) -> str:
        """The number of members in the product's words, such as "2 replicas"."""
        return format_count(self.members, self.member_noun)

    @property
    def quorum(self) -> int | None:
        """The number of members whose votes a failover needs, or None if they do not vote."""
        return self.members // 2 + 1 if self.members_vote else None

    @property
    def spare(self) -> int:
        """The number of members that may be down during a failover."""
        return self.members - (self.quorum or 1)

    @property
    def can_fail_over(self) -> bool:
        """Whether there are enough members to replace a leader that has died."""
        return self.spare > 0

    @abstractmethod
    def prerequisites(self) -> str:
        """Return why there is no failover, or else what one needs that the figures do not show."""

    @abstractmethod
    def assumptions(self) -> list[str]:
        """Return what is assumed about the product beyond the files."""

    def unavailable(self) -> str:
        """Return why this computer cannot simulate the system, or "" if it can."""
        return ""

    # Scenarios ----------------------------------------------------------------------------------------

    @property
    def timeout_ns(self) -> int:
        """The timeout of its failure detector. Runs and the steps of searches are scaled by it.

        It is the first of `timers`, unless the program derives it from that setting.
        """
        return self.values[self.timers[0]]

    @property
    @abstractmethod
    def period_ns(self) -> int:
        """The interval of its most frequent messages."""

    @property
    @abstractmethod
    def window_ns(self) -> tuple[int, int]:
        """The period in which faults strike: after the first election, and over all phases of timers."""

    @property
    @abstractmethod
    def faults(self) -> Mapping[str, FaultRow]:
        """The faults that apply to it, by their names in requirements and files."""

    @abstractmethod
    def cases(self) -> list[FaultCase]:
        """Return the faults of fixed size. The first is the `main_case`."""

    @property
    def main_case(self) -> FaultCase:
        """The failure that `failover_time` is about."""
        return self.cases()[0]

    def summary_cases(self) -> list[FaultCase]:
        """Return the cases that the summary describes although no figure is named after them."""
        return []

    @abstractmethod
    def runs(self, case: FaultCase) -> int:
        """Return the number of runs of a case."""

    @abstractmethod
    def scenario(self, case: FaultCase, number: int) -> dict[str, Any]:
        """Return one run of a case, without its seed."""

    def seed(self, number: int) -> int:
        """Return the seed of one run of a case."""
        return number

    def early_end(self, case: FaultCase) -> dict[str, Any]:
        """Return the keys that end a scenario as soon as its outcome is known. A replay goes on."""
        return {}

    def environment(self) -> dict[str, Any]:
        """Return the keys of a scenario that describe the cluster, its network and its disks."""
        if isinstance(self.fsync, int):
            median = write_duration(max(1, self.fsync // 8))
            p99 = write_duration(self.fsync)
            fsync: dict[str, Any] = {"lognormal": {"median": median, "p99": p99}}
        else:
            fsync = histograms.write(self.fsync)
        latency = {"uniform": [write_duration(self.rtt_ns * percent // 100) for percent in (45, 55)]}
        return {"protocol": self.block(), "network": {"latency": latency}, "disk": {"fsync": fsync}}

    def block(self) -> dict[str, Any]:
        """Return the `protocol:` of a scenario."""
        units = {field.name: field.metadata["unit"] for field in fields(self.spec.parameters)}
        forms: dict[str, Any] = {"duration": write_duration, "flag": bool, "count": int}
        preset = {"preset": self.variant} if self.variant else {}
        written = {key: forms[units[key]](value) for key, value in self.settings}
        return {"name": self.protocol, **preset, "nodes": self.members, **written}

    def label(self, case: FaultCase) -> str:
        """Return a case as the row of a table."""
        label = self.faults[case.fault].label
        return label.format(leader=self.leader_noun, server=self.coordinator, size=case.size_text)

    def noun(self, fault: str) -> str:
        """Return the name of a fault in a sentence."""
        return self.faults[fault].noun.format(server=self.coordinator)

    # Figures ------------------------------------------------------------------------------------------

    def statistics(self, case: FaultCase) -> list[str]:
        """Return the percentiles that the runs of a case support."""
        return [name for name in STATISTICS if self.runs(case) >= PERCENTILES[name][1]]

    def measure_of(self, case: FaultCase) -> str:
        """Return the measure of a run that counts as the failover time of a case."""
        return "failover"

    def limit_kinds(self, fault: str) -> tuple[LimitKind, ...]:
        """Return the limits that a fault has."""
        return ("survives",) if self.faults[fault].noun else ()

    def figure_names(self) -> list[FigureName]:
        """Return the figures that requirements and comparisons can name, such as `survives.pause`."""
        names = [FigureName("failover_time", name) for name in self.statistics(self.main_case)]
        names += [FigureName("graceful_stop", name) for name in self.statistics(FaultCase("graceful_stop"))]
        names += [FigureName("survives", fault) for fault in self.survivable_faults]
        return names

    @property
    def survivable_faults(self) -> list[str]:
        """The faults of which the largest size that a leader survives is measured."""
        return [fault for fault in self.faults if "survives" in self.limit_kinds(fault)]

    @property
    def failover_figures(self) -> list[FigureName]:
        """The names of the typical failover time and of a slow one."""
        return [FigureName("failover_time", name) for name in self.statistics(self.main_case)[:2]]

    def inconclusive_reason(self, figure: FigureName) -> str:
        """Return a sentence on why a figure may not be that of the real system, if there is a reason."""
        return ""

    def switches_behind(self, figure: FigureName) -> list[str]:
        """Return the settings on which a figure depends, of those that the main file may not show."""
        return []

    def explanation(self, figure: FigureName) -> str:
        """Return a sentence that explains a figure, or what improves it, if that is not obvious."""
        return ""

    # Other configurations -----------------------------------------------------------------------------

    @abstractmethod
    def retimed(self, timeout_ns: int) -> Values | None:
        """Return the timers that give another timeout, or None if the product has none for it."""

    def changed(self, values: Values) -> Self:
        """Return this configuration with other values of some settings."""
        return replace(self, settings=tuple((self.values | dict(values)).items()))

    def safeguards(self) -> list[Alternative]:
        """Return, for each safeguard that is off, the configuration in which it is on."""
        return []

    def candidates(self, margin_ns: int) -> Iterator[list[System]]:
        """Yield series of configurations with ascending timeouts to recommend, the preferred one first.

        Where the timers decide it, a single leader stays guaranteed under a pause of `margin_ns`.
        """
        for timeouts_ns in (ROUND_TIMEOUTS_NS, FINE_TIMEOUTS_NS):
            yield self.recommendable(map(self.retimed, timeouts_ns))

    def recommendable(self, timers: Iterable[Values | None]) -> list[System]:
        """Return a configuration for each set of timers that is valid, used as given, and breaks no rule."""
        found: dict[int, System] = {}
        for values in filter(None, timers):
            parameters = replace(self.parameters, **values)
            breaks_rule = any(values.keys() & rule.parameters for rule in self.broken_rules(parameters))
            if breaks_rule or any(self.spec.check(parameters)) or would_adjust(self.parameters, values):
                continue
            other = self.changed(values)
            if other.timeout_ns <= PERIODS_MAX * other.period_ns:
                found.setdefault(other.timeout_ns, other)
        return list(found.values())
