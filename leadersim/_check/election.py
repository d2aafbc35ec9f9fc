"""What the readers of configuration files return: elections, their settings, and measured latencies.

The keys of `ConfiguredElection.settings` are the parameter names of the protocol that simulates the
system, and durations are nanoseconds. An election with the status `ok` has all the keys of its system:

| system | protocol | keys | variant |
|---|---|---|---|
| kubernetes | kubernetes | lease_duration, renew_deadline, retry_period | a preset, or empty |
| etcd | etcd-cluster | heartbeat_interval, election_timeout, pre_vote | a preset, such as etcd-3.5 |
| zookeeper | zookeeper | tick_time, init_limit, sync_limit, min_session_timeout, max_session_timeout | |
| consul | consul-cluster | raft_multiplier | |
| nomad | nomad-cluster | raft_multiplier | |
| vault | vault-cluster | performance_multiplier | |
| vault (on Consul) | consul-lock | session_ttl, lock_wait_time | vault |
| patroni | patroni | the dynamic configuration, and watchdog | the section of the DCS, or empty |
| sentinel | redis-sentinel | quorum, its timers, min_replicas_to_write and _max_lag, persistence | |

Kubernetes also has `release_on_cancel`, which overrides the preset.
Consul also has `raft_prevote_disabled` if a file sets it, and likewise Vault on Consul `raft_multiplier`.
Vault also has `setup_time`, or on Consul `grace_period`, if the user states it.

No field contains text from a file other than the names of objects, hosts and settings.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Literal

from analysis.render import Finding
from protocols.api import MS, SECOND
from sim.escaping import escape
from sim.rng.distributions import Histogram

Origin = Literal["written", "stated", "default", "guessed"]
"""Where a value comes from: a file, an option, or the source of a known program. Any other is a guess."""

Status = Literal["ok", "unresolved", "disabled", "invalid", "unsupported", "skipped"]
"""`unresolved`: a value is not in the files. `disabled`: there is no election. `invalid`: the program would
not start. `unsupported`: the system or one of its settings cannot be simulated. `skipped`: a workload may
elect a leader, but the files do not show it."""

CODES: dict[Status, tuple[str, ...]] = {
    "invalid": ("would-not-start",),
    "unresolved": ("value-unresolved",),
    "unsupported": ("not-supported", "cluster-paused"),
    "skipped": ("workload-skipped",),
    "disabled": ("no-election", "election-off"),
}
"""The codes of the findings that give an election each status. The first of each is the general one."""

Unit = Literal["duration", "ms", "s", "count", "flag"]
"""How a file writes a value: as a Go duration (1m30s), in bare milliseconds or seconds, or as it is."""
SCALES = {"ms": MS, "s": SECOND, "count": 1}
"""The factor from a bare number in a file to the value of a setting."""


@dataclass(frozen=True, slots=True)
class Location:
    """A file as the user named it, and a line counted from 1. The line is 0 for the file as a whole."""

    file: str
    line: int = 0

    def __str__(self) -> str:
        file = escape(self.file)
        return f"{file}:{self.line}" if self.line else file

    def below(self, lines: int) -> Location:
        """Return the location this many lines further down."""
        return Location(self.file, self.line + lines)

    def short_name(self, election: str) -> str:
        """Return the name of an election as it is shown beside this location.

        An election without a name of its own is called `path` or `path:keys`. That path is not repeated.
        """
        path, _, keys = election.partition(":")
        return keys if Path(self.file).as_posix() == path else election

    def with_name(self, election: str) -> str:
        """Return this location, followed by the `short_name` of an election if it has one."""
        return f"{self}: {self.short_name(election)}".removesuffix(": ")


@dataclass(frozen=True, kw_only=True)
class FileFinding(Finding):
    """A finding whose `place` is a line in the user's files.

    Attributes:
        location: The line to change.
        election: The name of the election, or "" if the finding is about a whole file.
        missing: The keys of `--set` that would answer it.
        shows_election: Whether the name of the election is printed with it.
    """

    location: Location
    election: str = ""
    missing: tuple[str, ...] = ()
    shows_election: bool = True

    def __post_init__(self) -> None:
        object.__setattr__(
            self, "place", self.location.with_name(self.election if self.shows_election else "")
        )

    def as_dict(self) -> dict[str, Any]:
        """Add the file, the line and the election."""
        where = {"file": self.location.file, "line": self.location.line, "election": self.election}
        return super().as_dict() | where


ACCEPT = "accept="
"""The start of a setting that is about the model, as `accept:` in a scenario, and not about an election."""


@dataclass(frozen=True, slots=True)
class Options:
    """What the user states beside the files; see `leadersim.check`. Durations are nanoseconds."""

    settings: tuple[str, ...] = ()
    rtt: int | None = None
    fsync: int | None = None
    session_timeout: int | None = None
    health_check: int | None = None
    require: tuple[str, ...] = ()

    @property
    def accepted(self) -> list[str]:
        """The known deviations of the model despite which a requirement may be met."""
        lists = (text.removeprefix(ACCEPT) for text in self.settings if text.startswith(ACCEPT))
        return [name.strip() for names in lists for name in names.strip("[]").split(",")]


@dataclass(frozen=True, slots=True)
class FileSetting:
    """One setting of an election.

    Attributes:
        name: Its name in the user's file, such as `--election-timeout` or `ETCD_ELECTION_TIMEOUT`. If it is
            not written, this is the name that it would have there. It is empty if that is not known.
        value: The configured value, which is what the protocol takes. Durations are nanoseconds.
        unit: How the file writes it.
        template: The syntax of the file, with `{name}` and `{value}`.
        origin: Where the value comes from.
        location: Where it is written, if it is.
        adjusted: The value that the program uses instead, if it rounds the configured one.
        words: For a choice, the word that the file has for each value.
    """

    name: str
    value: int
    unit: Unit
    template: str = "{name}={value}"
    origin: Origin = "default"
    location: Location | None = None
    adjusted: int | None = None
    words: tuple[str, ...] = ()

    @property
    def is_chosen(self) -> bool:
        """Whether a file or an option gives the value."""
        return self.origin in ("written", "stated")

    def as_guess(self, is_guess: bool = True) -> FileSetting:
        """Return this default marked as a guess if `is_guess` is true, and otherwise unchanged."""
        return replace(self, origin="guessed") if is_guess else self

    def text(self, value: int | None = None) -> str:
        """Return this or another value in the unit of the file, such as `15s`, `1000` or `true`."""
        value = self.value if value is None else value
        if self.words:
            return self.words[value]
        if self.unit == "flag":
            return "true" if value else "false"
        if self.unit == "duration":
            return f"{value / MS:.12g}ms" if value % SECOND else f"{value // SECOND}s"
        return f"{value / SCALES[self.unit]:.12g}"

    def spelled(self, value: int | None = None) -> str:
        """Return the setting with this or another value, ready to paste: `--election-timeout=2000`."""
        return self.template.format(name=self.name, value=self.text(value))

    @property
    def source(self) -> str:
        """The origin in words, such as `default` or `line 4, adjusted to 1500`."""
        origin = f"line {self.location.line}" if self.location else self.origin
        return origin if self.adjusted is None else f"{origin}, adjusted to {self.text(self.adjusted)}"


def translated(text: str, settings: Mapping[str, FileSetting]) -> str:
    """Return a message of the simulator with the names that the user's file has for the settings."""
    names = {key: setting.name for key, setting in settings.items() if setting.name}
    return re.sub(r"\w+", lambda word: names.get(word[0], word[0]), text)


def status_of(findings: Iterable[FileFinding]) -> Status:
    """Return the status that the first refusal among some findings gives, or `ok` if there is none."""
    return next(
        (status for finding in findings for status, codes in CODES.items() if finding.code in codes), "ok"
    )


CountSource = Literal["peers", "initial", "workload", "stated", "minimum", "guess"]
"""`peers`: the configuration lists its voters. `initial`: it starts with so many, and more may be added.
`workload`: so many pods or Compose services run. `stated`: an option says how many run.
`minimum`: a list that is usually incomplete. `guess`: a list that is usually complete, or the usual number.
"""


@dataclass(frozen=True, slots=True)
class Count:
    """What one source says about a number of processes. An option and a usual number have no location."""

    number: int
    source: CountSource
    location: Location | None = field(default=None, compare=False)

    @property
    def is_guess(self) -> bool:
        """Whether the real number may be another."""
        return self.source in ("minimum", "guess")


@dataclass(frozen=True, slots=True)
class Size:
    """The members that a cluster knows, of which a quorum is a majority, and those of them that run."""

    known: Count
    running: Count

    @property
    def absent(self) -> int:
        """The number of members that are known, but do not run."""
        return self.known.number - self.running.number


def size_of(counts: Iterable[Count], usual: int, discovers_peers: bool = False) -> Size:
    """Reconcile all that is said about one number of processes. Files win over a stated number.

    Args:
        counts: What the sources say. Of several of one kind, the largest applies.
        usual: The guess if they say nothing.
        discovers_peers: Whether a process becomes a member although the others do not list it.
    """
    said = {count.source: count for count in sorted(counts, key=lambda count: count.number)}
    running = said.get("workload") or said.get("stated")
    configured = said.get("peers") or said.get("initial")
    hints = [count.number for count in said.values() if count.is_guess]
    if configured and running:
        if running.number < configured.number:
            return Size(configured, running)
        may_grow = configured.source == "initial" or (discovers_peers and running.source == "workload")
        count = running if may_grow else configured
    elif running:
        count = running
    elif configured and (configured.source == "peers" or configured.number >= max(hints, default=0)):
        count = configured
    else:
        count = Count(max(hints if "guess" in said else [usual, *hints]), "guess")
    return Size(count, count)


@dataclass
class ConfiguredElection:
    """One election that the files configure. The members of a cluster are one election.

    Attributes:
        system: A system of the table above, or "" for something that was skipped and may be any.
        name: Its name for `--set`, such as `namespace/deployment/container` or the path of its file.
        location: Where its configuration begins.
        variant: The preset of the protocol that describes the program. It is empty if there is none.
        settings: The settings by key. Unless the status is `ok`, some may be missing.
        counts: What the files and the options say about the number of voters or candidates.
        notes: Background that asks for no action.
        replica_counts: For Sentinel, whose members are the sentinels, what they say about the replicas.
        servers: The size of the coordinator, if the members use one that has a configuration of its own.
        coordinator: The name of the coordinator's own election, if the files describe it.
        shared_machines: See `System.shared_machines`. It is None if there is only one kind of process.
        config: For Patroni, the other settings that the simulation uses, as JSON. All are numbers, flags or
            words that the reader knows.
        findings: All that was found about it. If the status is not `ok`, the first gives the reason.
        options: The options of the command.
        only_timer: The key of the timer to which the program keeps the others in proportion, if it does.
        is_lease_fixed: Whether the program is known to have no setting for its lease duration.
        voter_hosts: The machine of each voter, as far as the files name it.
        barred: How many of the database servers are known never to be promoted.
        disputed: The keys for which some member writes another value than `settings` has.
    """

    system: str
    name: str
    location: Location
    variant: str = ""
    settings: dict[str, FileSetting] = field(default_factory=dict)
    counts: list[Count] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    replica_counts: list[Count] = field(default_factory=list)
    servers: Size | None = None
    coordinator: str = ""
    shared_machines: Count | None = None
    config: str = ""
    findings: list[FileFinding] = field(default_factory=list)
    options: Options = Options()
    barred: int = 0
    voter_hosts: list[str] = field(default_factory=list)
    only_timer: str = ""
    is_lease_fixed: bool = False
    disputed: set[str] = field(default_factory=set)

    @property
    def status(self) -> Status:
        """The status that its findings give it. Only an election that is `ok` can be simulated."""
        return status_of(self.findings)

    @property
    def values(self) -> dict[str, Any]:
        """The configured values by key, which are arguments for the protocol's parameters."""
        return {key: setting.value for key, setting in self.settings.items()}

    def report(self, code: str, at: Location | None = None, **fields: Any) -> None:
        """Add a finding at a line, by default the first of the election."""
        self.findings.append(FileFinding(code, fields, location=at or self.location, election=self.name))

    @property
    def size(self) -> Size:
        """The number of voters or candidates. A guess is large enough for Sentinel's quorum."""
        usual = 2 if self.system == "kubernetes" else max(3, 2 * self.values.get("quorum", 0) - 1)
        return size_of(self.counts, usual, discovers_peers=self.system == "sentinel")

    @property
    def members(self) -> int | None:
        """The number of voters or candidates, or None if it is only a guess."""
        return None if self.size.known.is_guess else self.size.known.number

    @property
    def is_replicated(self) -> bool:
        """Whether the files or the options show several members, even if they do not show how many."""
        return self.size.running.number > 1 and any(count.number > 1 for count in self.counts)

    @property
    def has_no_candidate(self) -> bool:
        """Whether there are standbys, but at most one of all database servers may be promoted."""
        count = self.numbers.get("replicas", self.size.running)
        servers = count.number + 1 if self.system == "sentinel" else count.number
        return not count.is_guess and servers > 1 and servers - self.barred <= 1

    @property
    def numbers(self) -> dict[str, Count]:
        """The numbers of processes and machines that it has, by their keys for `--set`."""
        found = {"members": self.size.known}
        if self.system == "sentinel":  # the guess is a number with which a new master can write
            usual = max(2, self.values.get("min_replicas_to_write", 0) + 1)
            found["replicas"] = size_of(self.replica_counts, usual, discovers_peers=True).running
        if self.servers:
            found["servers"] = self.servers.known
        if self.shared_machines:
            found["shared_machines"] = self.shared_machines
        return found


@dataclass(frozen=True, slots=True)
class EtcdMetrics:
    """The latencies in a scrape of etcd's `/metrics`.

    Attributes:
        location: The file.
        fsync: The durations of fsyncs of the write-ahead log, if any were observed.
        round_trip_ns: The round-trip time to each peer, by member ID. It is the lower quartile, because etcd
            mixes two probes in one histogram. Half of it is the one-way delay; it says nothing of the tail.
        members: The number of members, if peers are listed.
        notes: Lines that the user should see.
    """

    location: Location
    fsync: Histogram | None = None
    round_trip_ns: Mapping[str, int] = field(default_factory=dict)
    members: int | None = None
    notes: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class ParsedFiles:
    """All that was read from the files of one call.

    Attributes:
        elections: The elections of every status, in the order of the files.
        metrics: One entry for each file of etcd's metrics.
        findings: The findings about whole files.
        options: The options of the command.
    """

    elections: tuple[ConfiguredElection, ...] = ()
    metrics: tuple[EtcdMetrics, ...] = ()
    findings: tuple[FileFinding, ...] = ()
    options: Options = Options()
