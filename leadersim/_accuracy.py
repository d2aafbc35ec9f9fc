"""What each protocol and preset was compared with, and how well it agrees, from `_accuracy.yaml`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import yaml


@dataclass(frozen=True, slots=True)
class Accuracy:
    """The evidence for one or several protocols, or presets, which `names` lists."""

    names: tuple[str, ...]
    compared_with: tuple[str, ...]
    agreement: str
    deviations: tuple[str, ...]
    presets: Mapping[str, Accuracy]

    @property
    def evidence(self) -> str:
        """What it was compared with, such as "real processes and real code", or "nothing"."""
        return " and ".join(self.compared_with) or "nothing"

    def __str__(self) -> str:
        """Return the line that `leadersim show` prints."""
        return f"Compared with {self.evidence}. {self.agreement}"


def _by_name(entries: Mapping[str, Any]) -> dict[str, Accuracy]:
    return {
        name: Accuracy(
            tuple(names.split()),
            tuple(entry.get("compared_with", ())),
            entry["agreement"],
            tuple(entry.get("deviations", ())),
            _by_name(entry.get("presets", {})),
        )
        for names, entry in entries.items()
        for name in names.split()
    }


@cache
def of_protocols() -> Mapping[str, Accuracy]:
    """Return the accuracy of each built-in protocol, by its name."""
    return _by_name(yaml.safe_load(Path(__file__).with_suffix(".yaml").read_text("utf-8")))
