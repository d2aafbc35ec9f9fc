"""Known log messages and their causes, from `symptoms.yaml`.

A log is only searched, and never drives a simulation: real causes, such as a CPU limit, may do no harm in
a model, which would then seem to rule them out. Messages are plain phrases instead of regular expressions,
so the search takes linear time on any input. No part of a log is returned, because it may hold secrets.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import yaml

_NOT_LOGS = (".yaml", ".yml", ".tpl", ".tf", ".go", ".java", ".py", ".sh", ".md")
"""Alert rules, programs and manuals quote messages outside of comments."""
_COMMENT = re.compile(
    r"""
      ^[ \t]* (?: \{\{-?[ ]? )? /\* (?s:.*?) (?: \*/ | \Z )
    | ^[ \t]* <!-- (?s:.*?) (?: --> | \Z )
    | ^[ \t]* (?: \# | // | ; ) .*
    | [ \t] (?<! :\d\d\.\d{3}[ ] ) (?: \#(?!\d) | // ) .*  # after a time, Redis marks a warning this way
    """,
    re.MULTILINE | re.VERBOSE,
)


@dataclass(frozen=True, slots=True)
class Symptom:
    """Log messages that mean the same, and what causes them.

    Attributes:
        name: Its name for `leadersim show`.
        system: The products that log it.
        summary: What happened, in a few words.
        messages: Phrases of which a line must contain one, in upper or lower case.
        meaning: What the message proves.
        context: Phrases of which the line must also contain one, if any program could log the messages.
        unless: Phrases that the line must not contain.
        causes: The possible causes, the likeliest first, each with a way to test it.
        remedy: What to do about it.
        table: Figures for the remedy. The first row has the headings.
        see: The names of related symptoms.
        example: The name of an example scenario that shows it.
        check: The arguments of `leadersim check` that test the user's own timers.
    """

    name: str
    system: str
    summary: str
    messages: Sequence[str]
    meaning: str
    context: Sequence[str] = ()
    unless: Sequence[str] = ()
    causes: Sequence[str] = ()
    remedy: str = ""
    table: Sequence[Sequence[str]] = ()
    see: Sequence[str] = ()
    example: str = ""
    check: str = ""

    def applies_to(self, line: str) -> bool:
        """Return whether a line in lower case, which has one of the messages, is about this symptom."""
        if any(phrase.lower() in line for phrase in self.unless):
            return False
        return not self.context or any(phrase.lower() in line for phrase in self.context)


@cache
def symptoms() -> Sequence[Symptom]:
    """Return all symptoms, in the order of the file."""
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    systems = yaml.load(Path(__file__).with_suffix(".yaml").read_text("utf-8"), loader)
    return [Symptom(name, system, **entry) for system in systems for name, entry in systems[system].items()]


@dataclass(frozen=True, slots=True)
class Occurrence:
    """A symptom in a log, with the numbers of the lines that have it, from 1 and in ascending order."""

    symptom: Symptom
    lines: Sequence[int]


def find_symptoms(text: str) -> list[Occurrence]:
    """Return the symptoms in a text, in the order in which they first occur, since causes precede effects."""
    text = text.lower()
    lines = text.split("\n")
    found = []
    for symptom in symptoms():
        messages = [message for message in map(str.lower, symptom.messages) if message in text]
        numbers = {
            number
            for message in messages
            for number, line in enumerate(lines, 1)
            if message in line and symptom.applies_to(line)
        }
        if numbers:
            found.append(Occurrence(symptom, sorted(numbers)))
    return sorted(found, key=lambda occurrence: occurrence.lines[0])


def symptoms_in_file(name: str, text: str) -> list[Occurrence]:
    """Return the symptoms outside of the comments of a file, and none if its name shows that it is no log."""
    if name.endswith(_NOT_LOGS):
        return []
    return find_symptoms(_COMMENT.sub(lambda comment: "\n" * comment[0].count("\n"), text))
