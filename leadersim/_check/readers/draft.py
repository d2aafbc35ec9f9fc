"""What all readers do alike: parse values, and apply defaults and the protocol's rules."""

from __future__ import annotations

import difflib
import re
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field, replace
from fractions import Fraction
from itertools import product

from leadersim._check.election import (
    CODES,
    SCALES,
    ConfiguredElection,
    Count,
    CountSource,
    FileFinding,
    FileSetting,
    Location,
    Status,
    Unit,
    status_of,
    translated,
)
from leadersim._check.readers.documents import ConfigDocument, ConfigNode, printable
from leadersim._check.readers.processes import ConfigEntry, ConfiguredProcess
from leadersim._check.statements import Statement
from protocols.api import MS, SECOND

EVERY_KEY = "*"
"""In `Draft.doubts`, all settings and the list of members."""

_GO_UNITS = {"ns": 1, "us": 1000, "µs": 1000, "ms": MS, "s": SECOND, "m": 60 * SECOND, "h": 3600 * SECOND}
_GO_PART = rf"([0-9]{{1,12}}(?:\.[0-9]{{0,9}})?|\.[0-9]{{1,9}})({'|'.join(_GO_UNITS)})"
_FLAGS = dict.fromkeys(("true", "t", "1", "yes", "on"), 1) | dict.fromkeys(
    ("false", "f", "0", "no", "off"), 0
)
_PLACEHOLDER = re.compile(r"[$%{<@`]|__|^[A-Z_]{4,}")
_HOST = re.compile(r"""\[?['"]?((?<=\[)[0-9a-f:]+(?=\])|[a-z0-9][a-z0-9_.-]*)(?:[]:/'"]|$)""")
_EXPECTED = {
    "duration": "a duration above zero with a unit, such as 15s",
    "ms": "a whole number of milliseconds above zero, without a unit",
    "s": "a whole number of seconds above zero, without a unit",
    "count": "a whole number above zero",
    "flag": "true or false",
}


def value_of(entry: ConfigEntry, unit: Unit) -> int | None:
    """Return the value of a setting, or None if it is not one of this unit."""
    text = (entry.node.as_list or [entry.node])[-1].text.strip()
    if unit == "flag":
        return 1 if entry.is_bare else _FLAGS.get(text.lower())
    if unit != "duration":
        return int(text) * SCALES[unit] if re.fullmatch("0|[1-9][0-9]{0,11}", text) else None
    if not re.fullmatch(f"(?:{_GO_PART}){{1,7}}", text):
        return None
    return int(sum(Fraction(number) * _GO_UNITS[name] for number, name in re.findall(_GO_PART, text)))


def is_placeholder(node: ConfigNode) -> bool:
    """Return whether a value is a template or a variable."""
    return bool(_PLACEHOLDER.search(node.text))


def hosts_in(*nodes: ConfigNode) -> list[str]:
    """Return the host of each address or URL in some lists. That of a template or a variable is ""."""
    words = (
        word for node in nodes for item in node.as_list for word in re.split(r"[\s,]+", item.text[:5000])
    )
    addresses = (
        word.strip("'\"").rpartition("//")[2].rpartition("@")[2] for word in words if word.strip("[]")
    )
    found = (_HOST.match(address.lower()) for address in addresses)
    return [match[1] if match else "" for match in found]


def letters(name: str) -> str:
    """Return a name in lower case and without separators."""
    return re.sub("[^a-z]", "", name[:100].lower())


@dataclass(kw_only=True)
class Draft(ConfiguredElection):
    """One member of an election while it is read.

    Attributes:
        source: The document or process that it is read from.
        parts: The other documents that it is read from.
        cluster: Drafts with the same value, unless it is None, are the members of one election.
        optional: The settings that it has only if they are written.
        refusals: Why it cannot be simulated. `--set` answers one by stating its missing keys.
        verify: Applies the program's rules, once `--set` has completed the settings.
        site: The datacenter or region of its cluster, if that is written.
        member_name: The name that tells this member from the others, if it is written.
        processes: The processes that run the members of its cluster.
        addresses: The hosts of the members, or for Sentinel of the Redis servers, as far as they are written.
        listens_on: The host and the port of a sentinel, if its file names a particular machine.
        peers: The host of each voter that it lists, or tries to join.
        listed_voters: Its list of voters as written, each with the scope in which the address is unique.
        has_joined: Whether that list is only the state of the cluster on the day on which it joined.
        endpoints: The hosts at which it reaches its coordinator.
        uses: A member of its coordinator, if the same deployment describes that.
        switch: The setting that turns the election on, if several replicas need it.
        is_latent: Whether it is a container that shows no election, and counts only if `--set` states
            one of its timers.
        doubts: Why the program may get other values than were read, by the key of each.
        independent_keys: The settings of another program, which a doubt about `EVERY_KEY` leaves out.
        written: The settings that the files write, as they were before any doubt or statement.
        statements: What `--set` says about it, by key.
    """

    source: ConfigDocument | ConfiguredProcess
    parts: list[ConfigDocument] = field(default_factory=list)
    cluster: Hashable = None
    optional: dict[str, FileSetting] = field(default_factory=dict)
    refusals: list[FileFinding] = field(default_factory=list)
    verify: Callable[[Draft], None] | None = None
    site: str = ""
    member_name: str = ""
    processes: list[ConfiguredProcess] = field(default_factory=list)
    addresses: list[str] = field(default_factory=list)
    listens_on: tuple[str, str] | None = None
    peers: list[str] = field(default_factory=list)
    listed_voters: frozenset[tuple[str, str]] = frozenset()
    has_joined: bool = False
    endpoints: list[str] = field(default_factory=list)
    uses: Draft | None = None
    switch: str = ""
    is_latent: bool = False
    doubts: dict[str, str] = field(default_factory=dict)
    independent_keys: set[str] = field(default_factory=set)
    written: dict[str, FileSetting] = field(default_factory=dict)
    statements: dict[str, Statement] = field(default_factory=dict)

    @classmethod
    def of(
        cls,
        system: str,
        source: ConfigDocument | ConfiguredProcess,
        name: str | None = None,
        at: Location | None = None,
    ) -> Draft:
        """Return an empty draft, by default with the name and the location of its source."""
        if name is None:
            name = source.name if isinstance(source, ConfiguredProcess) else source.label()
        draft = cls(system, name, at or source.location, source=source)
        draft.doubt(draft.document.doubt)
        for document in draft.process.environment_files if draft.process else ():
            draft.use(document)
        return draft

    @property
    def process(self) -> ConfiguredProcess | None:
        """The process that it is read from, if it is not read from a document."""
        return self.source if isinstance(self.source, ConfiguredProcess) else None

    @property
    def document(self) -> ConfigDocument:
        """The document that it is in."""
        return self.source.document if isinstance(self.source, ConfiguredProcess) else self.source

    @property
    def status(self) -> Status:
        """The status so far, which is that of the first refusal."""
        return status_of(self.refusals)

    def count(self, number: int | None, source: CountSource, at: Location | None = None) -> None:
        """Record what a source says about the number of members, unless that is None."""
        if number is not None:
            self.counts.append(Count(number, source, at or self.location))

    def doubt(self, reason: str, keys: Iterable[str] = (EVERY_KEY,)) -> None:
        """Record why some values are only guesses, unless the reason is empty."""
        if reason:
            self.doubts = dict.fromkeys(keys, reason) | self.doubts

    def use(self, document: ConfigDocument) -> None:
        """Record that another document is part of this configuration."""
        document.used = True
        self.parts.append(document)
        self.doubt(document.doubt)

    def refuse(
        self, status: Status, reason: str, at: Location | None = None, missing: Iterable[str] = ()
    ) -> Draft:
        """Record why it cannot be simulated, and the keys of `--set` that would answer that."""
        keys = () if status in ("invalid", "disabled") else tuple(missing)
        self.refusals.append(
            FileFinding(CODES[status][0], {"reason": reason}, location=at or self.location, missing=keys)
        )
        return self

    def parse(
        self, entry: ConfigEntry, unit: Unit, keys: Iterable[str], may_be_zero: bool = False
    ) -> int | None:
        """Return a written value, or None after recording why it cannot be used.

        `keys` are the keys of `--set` that can replace a value that is not known.
        """
        value = value_of(entry, unit)
        if value or (value is not None and (unit == "flag" or may_be_zero)):
            return value
        name, node = printable(entry.name), (entry.node.as_list or [entry.node])[-1]
        if is_placeholder(node):
            problem = node.problem or "is a template or an undefined variable; write it out"
            self.refuse("unresolved", f"{name} {problem}", entry.location, keys)
        elif re.fullmatch(r"(\+|0[xob]?|[0-9]+[_e])[0-9a-f_]+", node.text):  # to Go, 0100 is 64
            reason = f"programs differ in how they read a number like that of {name}; write a plain decimal"
            self.refuse("unresolved", reason, entry.location, keys)
        elif "#" in node.text:
            reason = f"the comment after {name} is read as part of its value; move it to a line of its own"
            self.refuse("invalid", reason, entry.location)
        else:
            self.refuse("invalid", f"{name} must be {_EXPECTED[unit]}", entry.location)
        return None

    def take(
        self,
        key: str,
        entry: ConfigEntry | None,
        default: FileSetting,
        elsewhere: str = "",
        may_be_zero: bool = False,
    ) -> None:
        """Add a setting as it is written, or else with its default.

        `elsewhere` says where else it may be set. If there is such a place, the default is only a guess.
        """
        if entry is None and elsewhere:
            self.settings[key] = default.as_guess()
            self.refuse("unresolved", f"{default.name} {elsewhere}", missing=[key])
        elif entry is None:
            self.settings[key] = default
        elif (value := self.parse(entry, default.unit, [key], may_be_zero)) is not None:
            self.choose(key, entry, default, value)
        else:
            self.settings[key] = replace(
                default, name=printable(entry.name), origin="guessed", template=entry.template
            )

    def choose(self, key: str, entry: ConfigEntry, default: FileSetting, value: int) -> None:
        """Add a written setting whose value has been parsed."""
        if entry.node.problem:
            self.doubt(f"{printable(entry.name)} {entry.node.problem}", [key])
        self.settings[key] = FileSetting(
            printable(entry.name),
            value,
            default.unit,
            entry.template,
            "written",
            entry.location,
            words=default.words,
        )

    def ignore(self, entry: ConfigEntry, why: str) -> None:
        """Report a setting that is written but not read."""
        self.report("setting-without-effect", entry.location, setting=printable(entry.name), reason=why)

    def ignore_misspelled(self, entries: Iterable[ConfigEntry], names: Iterable[str]) -> list[ConfigEntry]:
        """Report and return the entries that have almost one of these names."""
        known, found = {letters(name): name for name in names}, []
        for entry in entries:
            close = difflib.get_close_matches(letters(entry.name), known, cutoff=0.9)
            if close and entry.name not in known.values():
                self.ignore(entry, f"the setting is spelled {known[close[0]]}")
                found.append(entry)
        return found

    def validate(self, check: Callable[..., Iterable[str]]) -> None:
        """Apply the protocol's rules to the values, and report the first broken one in the file's names."""
        problem = next(iter(check(**self.values)), None)
        if problem is None:
            return
        timers = [key for key, setting in self.settings.items() if setting.unit != "flag"]
        guessed = [key for key in timers if self.settings[key].origin == "guessed"]
        durations = [key for key in guessed if self.settings[key].unit != "count"]
        if fitting := self._find_fitting_values([key for key in durations if key not in self.written], check):
            self.settings |= {key: replace(self.settings[key], value=value) for key, value in fitting.items()}
            reason = "the program would reject the timers as they are guessed; give the real ones"
            self.refuse("unresolved", reason, missing=guessed)
            return
        doubted = [key for key in durations if key in self.doubts]
        if doubted and self._find_fitting_values(durations, check):
            rejection = f"the program would reject what is written ({translated(problem, self.settings)})"
            self.refuse("unresolved", f"{rejection}, but {self.doubts[doubted[0]]}", missing=guessed)
            return
        culprits = [
            self.settings[key]
            for key in [k for k in timers if self._find_fitting_values([k], check)] or timers
        ]
        location = next((culprit.location for culprit in culprits if culprit.location), None)
        self.refuse("invalid", translated(problem, self.settings), location)

    def _find_fitting_values(self, keys: list[str], check: Callable[..., Iterable[str]]) -> dict[str, int]:
        """Return other values for these settings with which all rules hold, if some multiples do."""
        for percentages in product((100, 50, 200, 20, 500, 10, 1000, 1, 10_000), repeat=len(keys)):
            values = {}
            for key, percentage in zip(keys, percentages, strict=True):
                step = SCALES.get(self.settings[key].unit, MS)
                values[key] = max(1, self.settings[key].value * percentage // 100 // step) * step
            if not any(check(**self.values | values)):
                return values
        return {}

    def adjust(self, key: str, used: int) -> None:
        """Record the value that the program really uses."""
        if used != self.settings[key].value:
            self.settings[key] = replace(self.settings[key], adjusted=used)
