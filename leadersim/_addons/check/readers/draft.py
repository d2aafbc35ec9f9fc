"""What all readers do alike: parse values, and apply defaults and the protocol's rules."""

import difflib
import re
from collections.abc import Callable, Collection, Hashable, Iterable
from dataclasses import dataclass, field, replace
from fractions import Fraction

from leadersim._addons.check.election import (
    CODES,
    SCALES,
    ConfiguredElection,
    FileFinding,
    FileSetting,
    Location,
    Status,
    Unit,
    status_of,
    use_written_names,
)
from leadersim._addons.check.readers.documents import (
    KEYED,
    Budget,
    ConfigDocument,
    ConfigEntry,
    ConfigNode,
    printable,
)
from leadersim._addons.check.statements import Statement
from protocols.api import MS, SECOND

_GO_UNITS = {"ns": 1, "us": 1000, "µs": 1000, "ms": MS, "s": SECOND, "m": 60 * SECOND, "h": 3600 * SECOND}
_GO_PART = rf"([0-9]{{1,12}}(?:\.[0-9]{{0,9}})?|\.[0-9]{{1,9}})({'|'.join(_GO_UNITS)})"
_FLAGS = dict.fromkeys(("true", "t", "1", "yes", "on"), 1) | dict.fromkeys(
    ("false", "f", "0", "no", "off"), 0
)
_VARIABLE = re.compile(r"[$%{<@`]|__")
_CAPITALS = re.compile("[A-Z_]{4,}")
_ANY_INTERFACE = re.compile(r"(|\*|0\.0\.0\.0|\[?::\]?)(:\w+)?")
LOOPBACK = re.compile(r"localhost|127\.[\d.]+|::1")
NO_MACHINE = re.compile(rf"|{LOOPBACK.pattern}|::|0\.0\.0\.0")
"""The hosts that name no particular machine, as in a test on one computer."""
_HOST = re.compile(r"\[?((?<=\[)[0-9a-f:]+(?=\])|[a-z0-9][a-z0-9_.-]*)(?:[]:/]|$)")
_EXPECTED = {
    "duration": "a duration above zero with a unit, such as 15s",
    "ms": "a whole number of milliseconds above zero, without a unit",
    "s": "a whole number of seconds above zero, without a unit",
    "count": "a whole number above zero",
    "flag": "true or false",
}
_OTHER_NUMBER = re.compile(r"\+?[1-9][0-9_]*(\.0*|(\.[0-9]*)?[eE]\+?[0-9]+)")
_OTHER_SPELLINGS = {
    "duration": re.compile(r"(?=.*[1-9])\+?([0-9.]+(ns|[uµμ]s|ms|s|m|h))+"),
    "ms": _OTHER_NUMBER,
    "s": _OTHER_NUMBER,
    "count": _OTHER_NUMBER,
    "flag": re.compile("[yYnN]"),
}
"""What `value_of` does not read, but Go or YAML does, such as `+15s`, `2000.0` and `y`."""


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


def is_variable(node: ConfigNode) -> bool:
    """Return whether a value has the syntax of a variable or a template, such as `${HOST}` or `__HOST__`."""
    return bool(_VARIABLE.search(node.text))


def is_placeholder(node: ConfigNode) -> bool:
    """Return whether a value is a variable, or a word such as `TIMEOUT` that a script may replace."""
    return is_variable(node) or bool(_CAPITALS.match(node.text))


def parse_host(address: str) -> str:
    """Return the host of an address or a URL. That of a template or a variable is ""."""
    match = _HOST.match(address.strip().rpartition("//")[2].rpartition("@")[2].lower())
    return match[1] if match else ""


def _parse_endpoint(address: str, default_port: str) -> str:
    """Return an address or a URL as `host:port`, so that different spellings of it are equal."""
    endpoint = address.strip().lower().rpartition("//")[2].partition("/")[0]
    if endpoint.count(":") > 1 and not endpoint.startswith("["):
        endpoint = f"[{endpoint}]"  # an IPv6 address without a port
    has_port = ":" in endpoint and not endpoint.endswith("]")
    return endpoint if has_port else f"{endpoint}:{default_port}"


def letters(name: str) -> str:
    """Return a name in lower case and without separators."""
    return re.sub("[^a-z]", "", name[:100].lower())


def find_meant(written: str, names: Collection[str]) -> str:
    """Return the name of which `written` is a misspelling, or "" if there is none."""
    known = {letters(name): name for name in names}
    close = difflib.get_close_matches(letters(written), known, cutoff=0.9)
    close += [name for name in known if sorted(name) == sorted(letters(written))]  # swapped
    return known[close[0]] if close and written not in names else ""


@dataclass(kw_only=True)
class Draft(ConfiguredElection):
    """One member of an election while it is read.

    Attributes:
        document: The document that it is read from.
        cluster: Drafts of one system with the same value are the members of one election.
        voters: The name and the host of each voter that it lists.
        identities: The names and IDs that must differ between members, by setting. An unwritten one is empty.
        advertised: The addresses at which the other members reach it, each as `host:port`.
        listeners: The addresses on which it listens, by name. Members may share these, as with 0.0.0.0,
            but two files in which they differ belong to two members.
        contacts: The other settings with an address, or a list of them, to which the members must connect.
        self_election: The setting with which it elects itself without waiting for the others, if it has one.
        may_grow: Whether its cluster only starts with the written number of members.
        optional: The settings that it has only if they are written or stated.
        refusals: Why it cannot be simulated, whatever the options say.
        reasons: Why a value is missing, and the line that shows it, by key.
        verify: Applies the program's rules, once `--set` has completed the settings.
        verifies_early: Whether `verify` also applies while some settings are missing.
        knows_parser: Whether the program is known not to start with a value that is not of its unit.
        sources: The files that its program merges, in their order.
        max_replicas: The most replicas that an autoscaler may run.
        statements: What `--set` says about it, by key.
    """

    document: ConfigDocument
    cluster: Hashable = None
    voters: list[tuple[str, str]] = field(default_factory=list)
    identities: dict[str, ConfigNode] = field(default_factory=dict)
    advertised: list[ConfigEntry] = field(default_factory=list)
    listeners: dict[str, ConfigNode] = field(default_factory=dict)
    contacts: list[ConfigEntry] = field(default_factory=list)
    self_election: ConfigEntry | None = None
    may_grow: bool = False
    optional: dict[str, FileSetting] = field(default_factory=dict)
    refusals: list[FileFinding] = field(default_factory=list)
    reasons: dict[str, tuple[str, Location]] = field(default_factory=dict)
    verify: Callable[[Draft], None] | None = None
    verifies_early: bool = False
    knows_parser: bool = False
    sources: list[ConfigDocument] = field(default_factory=list)
    max_replicas: int = 0
    statements: dict[str, Statement] = field(default_factory=dict)

    @classmethod
    def of(cls, system: str, document: ConfigDocument, name: str = "", at: Location | None = None) -> Draft:
        """Return an empty draft, by default with the path and the location of its document."""
        name = name if name.strip("./") else document.path
        return cls(system, name, at or document.location, document=document)

    @classmethod
    def without_file(cls, system: str) -> Draft:
        """Return an empty draft for a system that is named in place of a file."""
        return cls.of(system, ConfigDocument(system, Location(system), [], Budget(system), path=system))

    @property
    def keys(self) -> list[str]:
        """The keys that `--set` can state."""
        return [*self.settings, *self.optional, *self.sizes]

    @property
    def all_settings(self) -> dict[str, FileSetting]:
        """Its settings, and the defaults of the optional ones that it does not have."""
        return self.optional | self.settings

    @property
    def may_have_several(self) -> bool:
        """Whether its cluster has more than one member, or an autoscaler may add some."""
        return max(self.members, self.max_replicas) > 1

    @property
    def status(self) -> Status:
        """The status so far, which is that of the first refusal."""
        return status_of(self.refusals)

    def lacks(self, key: str) -> bool:
        """Return whether a value is missing, or only assumed."""
        return key in self.missing or (key in self.settings and self.settings[key].origin == "assumed")

    def count(self, key: str, noun: str, number: int | None = None, at: Location | None = None) -> None:
        """Add a size. Without a number it is missing, and without a line it is the program's default."""
        size = FileSetting(noun, number or 0, "count", KEYED, "written" if at else "default", at)
        self.sizes[key] = size.as_missing() if number is None else size

    def advertise(self, entry: ConfigEntry | None, default_port: str = "") -> None:
        """Add an address that it gives to the other members.

        Most programs advertise the address on which they listen, unless another is configured. If that is
        0.0.0.0, they look up one of their machine, which the files do not show.
        """
        if entry and not _ANY_INTERFACE.fullmatch(entry.node.text):
            endpoint = entry.node.with_text(_parse_endpoint(entry.node.text, default_port))
            self.advertised.append(ConfigEntry(entry.name, endpoint))

    def refuse_repeated(self, addresses: list[ConfigNode]) -> None:
        """Refuse a list of voters in which two have the same address and port."""
        literal = [address.text for address in addresses if not is_variable(address)]
        if len(set(literal)) < len(literal):
            reason = "several voters are listed with the same address and port; give each its own"
            self.refuse("unsupported", reason, addresses[0].location)

    def require(self, keys: Iterable[str], reason: str, at: Location | None = None) -> None:
        """Drop the values of some settings or sizes, because the program may get others."""
        for key in keys:
            values = self.sizes if key in self.sizes else self.settings
            values[key] = values[key].as_missing()
            self.reasons[key] = reason, at or self.location

    def refuse(self, status: Status, reason: str, at: Location | None = None) -> Draft:
        """Record why it cannot be simulated."""
        self.refusals.append(FileFinding(CODES[status][0], {"reason": reason}, location=at or self.location))
        return self

    def take(
        self, key: str, entry: ConfigEntry | None, default: FileSetting, may_be_zero: bool = False
    ) -> None:
        """Add a setting as it is written, or else with its default."""
        if entry is None:
            self.settings[key] = default
            return
        value = value_of(entry, default.unit)
        if value is not None and (value > 0 or default.unit == "flag" or may_be_zero):
            self.choose(key, entry, default, value)
        else:
            self.settings[key] = replace(
                default.as_missing(), name=printable(entry.name), template=entry.template
            )
            self.reject(entry, default.unit, [key])

    def reject(self, entry: ConfigEntry, unit: Unit, keys: Iterable[str]) -> None:
        """Record why a written value cannot be used. `keys` can replace one that is merely unknown."""
        name = printable(entry.name)
        node = (entry.node.as_list or [entry.node])[-1]
        if is_placeholder(node) or node.keys:
            self.require(keys, f"the value of {name} is not literal", entry.location)
        elif re.fullmatch(r"(\+|0[xob]?|[0-9]+[_e])[0-9a-f_]+", node.text):  # to Go, 0100 is 64
            self.require(keys, f"the value of {name} is not a plain decimal number", entry.location)
        elif not self.knows_parser or _OTHER_SPELLINGS[unit].fullmatch(node.text):
            self.require(keys, f"we cannot read the value of {name} as {_EXPECTED[unit]}", entry.location)
        elif "#" in node.text:
            reason = f"the comment after {name} is read as part of its value; move it to a line of its own"
            self.refuse("invalid", reason, entry.location)
        else:
            self.refuse("invalid", f"{name} must be {_EXPECTED[unit]}", entry.location)

    def choose(self, key: str, entry: ConfigEntry, default: FileSetting, value: int) -> None:
        """Add a written setting whose value has been parsed."""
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
        known = list(names)
        found = []
        for entry in entries:
            if name := find_meant(entry.name, known):
                self.ignore(entry, f"it should be spelled {name}")
                found.append(entry)
        return found

    def validate(self, check: Callable[..., Iterable[str]]) -> None:
        """Apply the protocol's rules to the values, and report the first broken one in the file's names."""
        problem = next(iter(check(**self.values)), None)
        if problem is None:
            return
        timers = [key for key, setting in self.settings.items() if setting.unit != "flag"]
        culprits = [key for key in timers if self._can_repair(key, check)] or timers
        location = next(filter(None, (self.settings[key].location for key in culprits)), None)
        self.refuse("invalid", use_written_names(problem, self.settings), location)

    def _can_repair(self, key: str, check: Callable[..., Iterable[str]]) -> bool:
        """Return whether all rules hold with some multiple of one setting."""
        step = SCALES.get(self.settings[key].unit, MS)
        for percentage in (50, 200, 20, 500, 10, 1000, 1, 10_000):
            value = max(1, self.settings[key].value * percentage // 100 // step) * step
            if not any(check(**self.values | {key: value})):
                return True
        return False

    def adjust(self, key: str, used: int) -> None:
        """Record the value that the program really uses."""
        if used != self.settings[key].value:
            self.settings[key] = replace(self.settings[key], adjusted=used)
