"""The lessons of `play`. Each is an example of scenarios/course, and an entry of course.yaml.

A lesson consists of two setups of its example, before and after the student's one action. The student
predicts what the action will do, so nothing that the page shows before it may give the answer away.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any

import yaml

import protocols
import sim
from sim.scenario.finding import folder

_PACKAGES = {
    "leadersim": Path(__file__).parents[1],
    "protocols": Path(protocols.__file__).parent,
    "sim": Path(sim.__file__).parent,
}
"""The folders of the packages, by their names in a checkout. The wheel has them in other places."""


@dataclass(frozen=True)
class Lesson:
    """What the page adds to an example.

    Attributes:
        part: The heading under which the menu lists the lesson.
        prompt: The question that the student answers before the action.
        choices: Two to four short answers, by a key. The wrong ones are common misconceptions.
        answer: The key of the right one.
        action: The label of the button.
        watch: What to look at while the run is played.
        notice: Why the answer is right.
        code: The source files that implement the mechanism. The page can show these and no others.
        fenced_answer: The key of the right choice with fencing switched on, or "" if it is `answer`.
        before: How the first setup differs from the file. By default, it lacks the file's last fault.
        after: How the setup after the action differs from the file.
        protocols: The title and the `protocol:` block of each tab. The file's own has an empty block.
        harm: The code of the finding that the lesson is about, which becomes the headline.
        offers_fencing: Whether the page has the switch for fencing tokens.
        compares: A folder of examples. Each is a row of a table, which has a column for each protocol.
    """

    part: str
    prompt: str
    choices: dict[str, str]
    answer: str
    action: str
    watch: str
    notice: str
    code: list[str]
    fenced_answer: str = ""
    before: dict[str, Any] | None = None
    after: dict[str, Any] = field(default_factory=dict)
    protocols: dict[str, tuple[str, dict[str, Any]]] = field(default_factory=lambda: {"own": ("", {})})
    harm: str = ""
    offers_fencing: bool = True
    compares: str = ""

    def for_page(self, own: dict[str, Any]) -> dict[str, Any]:
        """Return `Lesson` of page/src/play/setup.ts, given the setup of the file."""
        before = {"faults": own["faults"][:-1]} if self.before is None else self.before
        return {
            "prompt": self.prompt,
            "choices": self.choices,
            "answer": self.answer,
            "fenced_answer": self.fenced_answer,
            "action": self.action,
            "watch": self.watch,
            "notice": self.notice,
            "code": [{"path": path, "text": _source(path)} for path in self.code],
            "harm": self.harm,
            "offers_fencing": self.offers_fencing,
            "before": own | before,
            "after": own | self.after,
        }


def _source(path: str) -> str:
    """Return the text of a source file, given its path in a checkout."""
    package, _, within = path.partition("/")
    return (_PACKAGES[package] / within).read_text("utf-8")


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
