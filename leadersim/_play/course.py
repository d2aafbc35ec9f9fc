"""The lessons of `play`. Each is an example of scenarios/course, and an entry of course.yaml.

A lesson consists of two setups of its example, before and after the student's one action.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any, Literal

import yaml

from sim.scenario.loading import folder


@dataclass(frozen=True)
class Lesson:
    """What the page adds to an example.

    Attributes:
        part: The heading under which the menu lists the lesson.
        prompt: What to think about before the action.
        action: The label of the button.
        notice: What to notice after the action.
        before: How the first setup differs from the file. By default, it lacks the file's last fault.
        after: How the setup after the action differs from the file.
        protocols: The title and the `protocol:` block of each tab. The file's own has an empty block.
        magnify: The messages that the action opens: those of the last "election", or those of a "lease".
        harm: The code of the finding that the lesson is about, which becomes the headline.
        offers_fencing: Whether the page has the switch for fencing tokens.
        rows: For a table that compares the protocols: what each `needs`, and its most important `server`.
    """

    part: str
    prompt: str
    action: str
    notice: str
    before: dict[str, Any] | None = None
    after: dict[str, Any] = field(default_factory=dict)
    protocols: dict[str, tuple[str, dict[str, Any]]] = field(default_factory=lambda: {"own": ("", {})})
    magnify: Literal["", "election", "lease"] = ""
    harm: str = ""
    offers_fencing: bool = True
    rows: dict[str, dict[str, Any]] = field(default_factory=dict)

    def for_page(self, own: dict[str, Any]) -> dict[str, Any]:
        """Return `Lesson` of page/src/play/setup.ts, given the setup of the file."""
        before = {"faults": own["faults"][:-1]} if self.before is None else self.before
        return {
            "prompt": self.prompt,
            "action": self.action,
            "notice": self.notice,
            "magnify": self.magnify,
            "harm": self.harm,
            "offers_fencing": self.offers_fencing,
            "before": own | before,
            "after": own | self.after,
            "rows": [
                {
                    "protocol": key,
                    "needs": row["needs"],
                    "cells": _cells(own | {"protocol": key}, row["server"]),
                }
                for key, row in self.rows.items()
            ],
        }


def _cells(setup: dict[str, Any], server: str | None) -> dict[str, dict[str, Any] | None]:
    """Return the setup for each column of the comparison. Its fault is timed like that of the file."""

    def under(kind: str, who: str) -> dict[str, Any]:
        return setup | {"faults": [setup["faults"][0] | {"of": None, "kind": kind, "who": [who]}]}

    return {
        "Leader crashes": under("crash", "leader"),
        "Leader pauses": under("pause", "leader"),
        "Leader pauses, with fencing": under("pause", "leader") | {"fenced": True},
        "Election server crashes": under("crash", server) if server else None,
    }


@cache
def lessons() -> Mapping[Path, Lesson]:
    """Return the lessons in their order, by the files of their examples."""
    entries = yaml.safe_load(Path(__file__).with_suffix(".yaml").read_text("utf-8"))
    return {folder() / "course" / f"{name}.yaml": Lesson(**entry) for name, entry in entries.items()}


@cache
def menu() -> list[dict[str, str]]:
    """Return the name, the part and the question of each lesson."""
    return [
        {"name": path.stem, "part": lesson.part, "title": yaml.safe_load(path.read_text("utf-8"))["title"]}
        for path, lesson in lessons().items()
    ]
