"""Hunts by plain chance: what `leadersim fuzz` would be without all that was added to find more.

Settings, lengths and times of faults are still drawn inside what the protocol bears, and from its own times.
Left out are rehearsals, settings chosen for what they promise, tiny logs and batches, faults aimed at events,
opening and calm worlds, messages that come much later, and partitions that leave a link to both sides.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, fields, replace
from typing import Any

from leadersim.fuzzing.generate import CaseGenerator, SampledConfig
from leadersim.fuzzing.random_parameters import ParameterSampler
from leadersim.fuzzing.search import FuzzTarget
from sim.rng.streams import Seed, Stream


class PlainSettings(ParameterSampler):
    """Settings drawn whatever they promise. Counts stay as they are, but for the number of nodes."""

    def with_most_guarantees(self, now: Any) -> Any:
        """Return the settings as they are."""
        return now

    def with_more_conditions(self, now: Any) -> list[Any]:
        """Return none."""
        return []


class PlainGenerator(CaseGenerator):
    """Worlds in which all is chance."""

    max_attempts = 1

    def __init__(self, name: str, keep: Collection[str] = ()) -> None:
        """Draw for the protocol of that name."""
        super().__init__(name)
        counts = [each.name for each in fields(self.spec.parameters) if each.metadata["unit"] == "count"]
        kept = [name for name in counts if name not in self.sampler.sizes]
        self.sampler = PlainSettings(self.spec, [*keep, *kept])

    def sample_config(self, rng: Stream, quiescent: bool, recovers: bool, is_opening: bool) -> SampledConfig:
        """Return settings without what a rehearsal tells of time; what can be ordered is known."""
        config = super().sample_config(rng, quiescent, recovers, is_opening)
        return replace(config, probed=replace(config.probed, failover_ns=0))

    def case(self, number: int) -> dict[str, Any]:
        """Return the scenario of that number without late messages and partial partitions."""
        case = self.random_case(Seed(number).stream(self.stream_name), number)
        network = case["network"].items()
        case["network"] = {name: value for name, value in network if name not in ("duplicate", "reorder")}
        case["faults"] = [_whole(fault) for fault in case["faults"] if not _is_special(fault)]
        return case


def _is_special(fault: dict[str, Any]) -> bool:
    """Return whether a fault makes messages late, or leaves somebody a link to both sides."""
    return "ring" in fault or "bridge" in fault or "loss" not in fault.get("degrade", {"loss": ""})


def _whole(fault: dict[str, Any]) -> dict[str, Any]:
    """Return a fault that holds no messages back, and cuts one side from the whole other one."""
    plain = {name: value for name, value in fault.items() if name != "mode"}
    return plain | ({"partition": [fault["partition"][0], ["others"]]} if "partition" in fault else {})


@dataclass(frozen=True, slots=True)
class ByChance(FuzzTarget):
    """What is hunted by plain chance."""

    def generator(self) -> CaseGenerator:
        """Return its worlds."""
        return PlainGenerator(self.protocol, self.keep)
