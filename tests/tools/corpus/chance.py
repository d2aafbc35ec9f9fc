"""A baseline for the fuzzer: purely random test cases, without its heuristics.

Settings and faults still stay within the fault model and scale with the protocol's timeouts. The baseline has
no measured failover time, no preference for settings with more guarantees, no tiny logs and batches, no
event-triggered faults, no opening or quiescent cases, no long message delays and no partial partitions.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, fields, replace
from typing import Any

from leadersim.fuzzing.generate import CaseGenerator, SampledConfig
from leadersim.fuzzing.random_parameters import ParameterSampler
from leadersim.fuzzing.search import FuzzTarget
from sim.rng.streams import Seed, Stream


class PlainSampler(ParameterSampler):
    """Samples settings without regard to the guarantees that they give."""

    def with_most_guarantees(self, current: Any) -> Any:
        """Return the settings unchanged."""
        return current

    def with_more_conditions(self, current: Any) -> list[Any]:
        """Return no variants."""
        return []


class PlainGenerator(CaseGenerator):
    """Generates only random cases."""

    max_attempts = 1

    def __init__(self, name: str, keep: Collection[str] = ()) -> None:
        """Keep all count settings at their defaults, except the numbers of nodes."""
        super().__init__(name)
        counts = [field.name for field in fields(self.spec.parameters) if field.metadata["unit"] == "count"]
        kept = [name for name in counts if name not in self.sampler.sizes]
        self.sampler = PlainSampler(self.spec, [*keep, *kept])

    def sample_config(self, rng: Stream, quiescent: bool, recovers: bool, is_opening: bool) -> SampledConfig:
        """Return a configuration without the failover time of its probe run."""
        config = super().sample_config(rng, quiescent, recovers, is_opening)
        return replace(config, probed=replace(config.probed, failover_ns=0))

    def case(self, number: int) -> dict[str, Any]:
        """Return test case `number` without late messages and partial partitions."""
        case = self.random_case(Seed(number).stream(self.stream_name), number)
        network = case["network"].items()
        case["network"] = {name: value for name, value in network if name not in ("duplicate", "reorder")}
        case["faults"] = [_complete_partition(fault) for fault in case["faults"] if not _is_special(fault)]
        return case


def _is_special(fault: dict[str, Any]) -> bool:
    """Return whether a fault delays messages or is a partial partition."""
    return "ring" in fault or "bridge" in fault or "loss" not in fault.get("degrade", {"loss": ""})


def _complete_partition(fault: dict[str, Any]) -> dict[str, Any]:
    """Return the fault with held messages dropped instead, and any partition made complete."""
    plain = {name: value for name, value in fault.items() if name != "mode"}
    return plain | ({"partition": [fault["partition"][0], ["others"]]} if "partition" in fault else {})


@dataclass(frozen=True, slots=True)
class RandomTarget(FuzzTarget):
    """A target that is fuzzed with the baseline generator."""

    def generator(self) -> CaseGenerator:
        """Return the baseline generator."""
        return PlainGenerator(self.protocol, self.keep)
