"""What all readers do alike: parse values, apply defaults and the protocol's rules, and merge members."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from fractions import Fraction
from typing import Any

from leadersim._checking.election import Election, Location, Origin, Setting, Status, Unit
from leadersim._checking.readers.documents import RENDER, Node, printable
from leadersim._checking.readers.processes import Entry
from protocols.api import MS, SECOND

_GO_UNITS = {"ns": 1, "us": 1000, "µs": 1000, "ms": MS, "s": SECOND, "m": 60 * SECOND, "h": 3600 * SECOND}
_GO_PART = rf"([0-9]{{1,12}}(?:\.[0-9]{{0,9}})?|\.[0-9]{{1,9}})({'|'.join(_GO_UNITS)})"
_FLAGS = dict.fromkeys(("true", "t", "1", "yes", "on"), 1) | dict.fromkeys(
    ("false", "f", "0", "no", "off"), 0
)
_PLACEHOLDER = re.compile(r"[$%{<@`]|__|^[A-Z_]{4,}")
_EXPECTED = {
    "duration": "a duration above zero with a unit, such as 15s",
    "ms": "a whole number of milliseconds above zero, without a unit",
    "s": "a whole number of seconds above zero, without a unit",
    "count": "a whole number above zero",
    "flag": "true or false",
}


def value_of(entry: Entry, unit: Unit) -> int | None:
    """Return the value of a setting, or None if it is not one of this unit."""
    text = (entry.node.each or [entry.node])[-1].text.strip()
    if unit == "flag":
        return 1 if entry.is_bare else _FLAGS.get(text.lower())
    if unit != "duration":
        return (
            int(text) * {"ms": MS, "s": SECOND, "count": 1}[unit]
            if re.fullmatch("[0-9]{1,12}", text)
            else None
        )
    if not re.fullmatch(f"(?:{_GO_PART}){{1,7}}", text):
        return None
    return int(sum(Fraction(number) * _GO_UNITS[name] for number, name in re.findall(_GO_PART, text)))


def is_placeholder(node: Node) -> bool:
    """Return whether a value is a template or a variable."""
    return bool(_PLACEHOLDER.search(node.text))


def place(entry: Entry) -> Location:
    """Return the line of a setting."""
    return entry.node.place_of(entry.name)


@dataclass(slots=True)
class Draft:
    """An election while it is read. Those with the same `cluster`, unless it is None, are its members."""

    system: str
    name: str
    location: Location
    program: str = ""
    variant: str = ""
    members: int | None = None
    members_at_least: int = 0
    replicas: int | None = None
    config: str = ""
    cluster: Hashable = None
    settings: dict[str, Setting] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    status: Status = "ok"
    reason: str = ""

    @property
    def values(self) -> dict[str, Any]:
        """The values so far, as arguments for the protocol's parameters."""
        return {key: setting.value for key, setting in self.settings.items()}

    def refuse(self, status: Status, reason: str) -> Draft:
        """Record why it cannot be simulated. The first reason stands."""
        if self.status == "ok":
            self.status, self.reason = status, reason
        return self

    def parsed(self, entry: Entry, unit: Unit, may_be_zero: bool = False) -> int | None:
        """Return a written value, or record why there is none."""
        value = value_of(entry, unit)
        if value or (value is not None and (unit == "flag" or may_be_zero)):
            return value
        what = f"{printable(entry.name)} (line {place(entry).line})"
        node = (entry.node.each or [entry.node])[-1]
        if is_placeholder(node):
            problem = (
                node.problem or f"is a template or an undefined variable; write the value out, or {RENDER}"
            )
            self.refuse("unresolved", f"{what} {problem}")
        else:
            self.refuse("invalid", f"{what} must be {_EXPECTED[unit]}")
        return None

    def take(
        self, key: str, entry: Entry | None, default: Setting, elsewhere: str = "", may_be_zero: bool = False
    ) -> None:
        """Add a setting as it is written, or else its default, unless it may be set `elsewhere`."""
        if entry is None and elsewhere:
            self.refuse("unresolved", f"{default.name} {elsewhere}")
        elif entry is None:
            self.settings[key] = default
        elif (value := self.parsed(entry, default.unit, may_be_zero)) is not None:
            self.choose(key, entry, default, value)

    def choose(self, key: str, entry: Entry, default: Setting, value: int) -> None:
        """Add a written setting whose value has been parsed."""
        self.settings[key] = Setting(
            printable(entry.name),
            value,
            default.unit,
            "written",
            place(entry),
            None,
            entry.template,
            default.words,
        )

    def ignore(self, entry: Entry, why: str) -> None:
        """Note a setting that is written but not read."""
        self.notes.append(f"{printable(entry.name)} (line {place(entry).line}) has no effect, because {why}")

    def uncounted(self, source: Entry | str) -> None:
        """Note that the file sets the number of members in a way that cannot be read."""
        what = source if isinstance(source, str) else f"{printable(source.name)} (line {place(source).line})"
        self.notes.append(f"the number of members in {what} could not be read; give it with --members")

    def validate(self, check: Callable[..., Iterable[str]]) -> Draft:
        """Apply the protocol's rules to the values, and report the first broken one in the file's names."""
        for problem in check(**self.values) if self.status == "ok" else ():
            named = [setting for key, setting in self.settings.items() if key in problem]
            for key, setting in self.settings.items():
                problem = problem.replace(key, setting.name)
            if guessed := [setting.spelled() for setting in named if setting.origin == "guessed"]:
                why = f"the usual {' and '.join(guessed)} does not fit the other timers"
                return self.refuse("unresolved", f"{why}; pass a file with the real value")
            timers = named or [setting for setting in self.settings.values() if setting.unit != "flag"]
            problem = re.sub(r"^etcd requires", "it requires", re.split(", or |; ", problem)[0])
            names = " or ".join(f"{setting.name} ({setting.source})" for setting in timers)
            return self.refuse("invalid", f"{problem}; change {names}")
        return self

    def adjust(self, key: str, used: int) -> None:
        """Record the value that the program really uses."""
        if used != self.settings[key].value:
            self.settings[key] = replace(self.settings[key], adjusted=used)


def unwritten(name: str, value: int, unit: Unit, template: str, is_known: bool = True) -> Setting:
    """Return the setting that applies if the file has none."""
    origin: Origin = "default" if is_known else "guessed"
    return Setting(name, value, unit, origin, template=template)


def merged(drafts: Iterable[Draft]) -> Iterator[Election]:
    """Yield one election for each cluster, with the values of most of its members."""
    clusters: dict[Hashable, list[Draft]] = {}
    for number, draft in enumerate(drafts):
        key = number if draft.cluster is None else (draft.system, draft.cluster, draft.status)
        clusters.setdefault(key, []).append(draft)
    for members in clusters.values():
        values = [tuple(setting.value for setting in member.settings.values()) for member in members]
        usual = members[values.index(Counter(values).most_common(1)[0][0])]
        notes = list(usual.notes)
        for member in members:
            other = [s for key, s in member.settings.items() if s.value != usual.settings.get(key, s).value]
            if other:
                listed = ", ".join(f"{setting.spelled()} ({setting.source})" for setting in other)
                notes.append(f"{member.name or member.location} differs, which is not simulated: {listed}")
        names = list(dict.fromkeys(member.name for member in members if member.name))
        yield Election(
            usual.system, ", ".join(names[:5]), members[0].location, usual.program, usual.variant,
            usual.settings, usual.members, usual.members_at_least, usual.status, usual.reason, tuple(notes),
            usual.replicas, usual.config,
        )  # fmt: skip
