"""An election together with what its files leave open: its size, its network and its clients."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from analysis.formatting import format_count, format_duration
from leadersim._check.election import (
    ConfiguredElection,
    Count,
    EtcdMetrics,
    FileFinding,
    FileSetting,
    ParsedFiles,
    translated,
)
from leadersim._check.systems.base import LIMITS, MACHINE_FAILURES, PERIODS_MAX, FigureName, System
from leadersim._check.systems.coordination import OF_ENSEMBLE
from leadersim._check.systems.database import DatabaseSystem
from leadersim._check.systems.kubernetes import Kubernetes
from leadersim._check.systems.registry import system_of
from leadersim._check.systems.zookeeper import ZooKeeperClients
from protocols.api import Remark
from sim.errors import ScenarioError
from sim.interface import Argument

MEMBERS_MAX = 15
_NOT_SIMULATED = ("members-on-one-machine", "single-endpoint", "duplicate-member")
"""The findings about the members that the simulation does not reproduce."""
_BEHIND_MACHINE_FAILURES = ("members", "replicas", "servers", "shared_machines", "min_replicas_to_write")
"""The keys that can be guessed, and decide how many machines may fail."""


@dataclass(frozen=True)
class Deployment:
    """An election that could be read, completed with usual values so that it can be simulated.

    Attributes:
        election: The election as it was read.
        system: The configuration that is simulated.
        settings: The election's settings, and those of its clients.
        guessed: The keys of the settings that are guessed, and of the `numbers` of the election that are.
        assumed: The other assumptions of the simulation, in words.
        notes: What else the user should know.
        skip_reason: Why it cannot be simulated, or "".
    """

    election: ConfiguredElection
    system: System
    settings: Mapping[str, FileSetting]
    guessed: tuple[str, ...]
    assumed: tuple[str, ...]
    notes: tuple[str, ...]
    skip_reason: str = ""

    @property
    def is_simulated(self) -> bool:
        """Whether the election is simulated, so that it has figures."""
        return self.system.can_fail_over and not self.skip_reason

    @property
    def size_text(self) -> str:
        """The number of members in the product's words. The simulation has at most `MEMBERS_MAX`."""
        return format_count(self.election.size.known.number, self.system.member_noun)

    @property
    def is_whole(self) -> bool:
        """Whether `system` has exactly the members that run and may lead, as counting failures needs."""
        election = self.election
        is_capped = any(count.number > MEMBERS_MAX for count in election.numbers.values())
        has_absent = election.size.absent or (election.servers and election.servers.absent)
        is_misplaced = any(finding.code in _NOT_SIMULATED for finding in election.findings)
        is_misplaced |= len(set(election.voter_hosts)) < len(election.voter_hosts)
        return not (is_capped or has_absent or election.barred or is_misplaced)

    def guesses_behind(self, *figures: FigureName) -> tuple[str, ...]:
        """Return the guessed keys on which some figures depend."""
        timed = [figure for figure in figures if figure.group != MACHINE_FAILURES]
        keys = {key for figure in timed for key in self.system.settings_behind(figure)}
        if len(timed) < len(figures):
            keys.update(_BEHIND_MACHINE_FAILURES)
        if not all(figure.group in LIMITS for figure in figures):
            keys.add("members")  # with too few, there is no failover at all
        if FigureName("outage", "any") in figures or any(figure.subject in OF_ENSEMBLE for figure in figures):
            keys.add("servers")
        return tuple(key for key in self.guessed if key in keys)

    def is_unknown(self, figure: FigureName) -> bool:
        """Return whether a figure depends only on guessed timers, while another timer is known.

        The usual values are then unlikely to apply, so the figure is not shown. Nor is the number of machines
        that may fail, if only some of them are simulated.
        """
        if figure.group == MACHINE_FAILURES and not self.is_whole:
            return True
        is_guessed = set(self.system.settings_behind(figure)) <= set(self.guessed)
        return is_guessed and not set(self.system.timers) <= set(self.guessed)

    def finding(self, code: str, *at: str, missing: tuple[str, ...] = (), **fields: Any) -> FileFinding:
        """Return a finding at the line of the first written setting among `at`, or else of the election."""
        written = (self.settings[key].location for key in at if key in self.settings)
        location = next(filter(None, written), self.election.location)
        return FileFinding(code, fields, location=location, election=self.election.name, missing=missing)

    def changes(self, other: System) -> list[str]:
        """Return the settings that turn this configuration into another, in the syntax of the user's file."""
        keys = {key for key, value in other.settings if value != self.system.values[key]}
        if keys.intersection(other.timers):  # they fit the guessed timers, which may not be the real ones
            keys.update(key for key in other.timers if key in self.guessed)
        keys.difference_update(other.derived)
        return [self.settings[key].spelled(value) for key, value in other.settings if key in keys]


def deployments_of(files: ParsedFiles) -> list[Deployment | None]:
    """Return the deployment of each election in the files, or None where the status is not `ok`."""
    return [
        deployment_of(election, files.metrics) if election.status == "ok" else None
        for election in files.elections
    ]


def deployment_of(election: ConfiguredElection, metrics: Sequence[EtcdMetrics]) -> Deployment:
    """Complete an election of the status `ok` with its options, etcd's metrics, and usual values."""
    product, options = system_of(election), election.options
    metrics = metrics if election.system == "etcd" else ()
    settings, notes = dict(election.settings), [*election.notes, *(n for m in metrics for n in m.notes)]
    if product is ZooKeeperClients and options.session_timeout:
        settings["session_timeout"] = FileSetting(
            "sessionTimeout", options.session_timeout, "ms", origin="stated"
        )
    values = {key: setting.value for key, setting in settings.items()}
    guessed = [key for key, setting in settings.items() if setting.origin == "guessed"]
    if election.members is None:
        scraped = [Count(scrape.members, "peers", scrape.location) for scrape in metrics if scrape.members]
        election = replace(election, counts=election.counts + scraped)
    guessed += [key for key, count in election.numbers.items() if count.is_guess]
    numbers = {key: min(count.number, MEMBERS_MAX) for key, count in election.numbers.items()}
    for key, count in election.numbers.items():
        if count.number > MEMBERS_MAX and key != "shared_machines":
            notes.append(f"only {MEMBERS_MAX} of the {count.number} {key} are simulated")
    placement = {key: numbers[key] for key in ("servers", "shared_machines") if key in numbers}
    system = product(tuple(values.items()), election.variant, numbers["members"], **placement)
    if election.coordinator:
        timers = ", but its timers are not simulated here" if election.system == "patroni" else ""
        notes.append(f"the coordinator is {election.coordinator}{timers}")
    system, assumed = _on_its_network(system, election, metrics)
    if isinstance(system, Kubernetes):
        system = replace(system, only_timer=election.only_timer)
    if isinstance(system, DatabaseSystem):
        system = replace(system, health_check_ns=options.health_check or 0, config=election.config)
    if election.system == "sentinel":
        system = system.changed({"replicas": numbers["replicas"]})
        replicas = format_count(election.numbers["replicas"].number, "replica")
        assumed.append(f"{replicas} of the master ({Argument.REPLICAS})")
    return _validated(Deployment(election, system, settings, tuple(guessed), tuple(assumed), tuple(notes)))


def _on_its_network(
    system: System, election: ConfiguredElection, metrics: Iterable[EtcdMetrics]
) -> tuple[System, list[str]]:
    """Return the configuration with the user's network and disks, and a description of each.

    If the metrics cover several peers or members, the slowest is used.
    """
    options = election.options
    trips = [(rtt_ns, str(scrape.location)) for scrape in metrics for rtt_ns in scrape.round_trip_ns.values()]
    rtt_ns, source = (
        max(trips) if trips and not options.rtt else (options.rtt or system.rtt_ns, str(Argument.RTT))
    )
    network = f"a round trip of {format_duration(rtt_ns)} ({source})"
    disks = [(scrape.fsync, scrape.location) for scrape in metrics if scrape.fsync]
    if disks and not options.fsync:
        histogram, file = max(disks, key=lambda disk: disk[0].edges[disk[0].counts.index(disk[0].counts[-1])])
        return replace(system, rtt_ns=rtt_ns, fsync=histogram), [network, f"the fsync times of {file}"]
    p99_ns = options.fsync or system.fsync
    assert isinstance(p99_ns, int)
    disk = f"an fsync p99 of {format_duration(p99_ns)} ({Argument.FSYNC})"
    return replace(system, rtt_ns=rtt_ns, fsync=p99_ns), [network, disk]


def _validated(deployment: Deployment) -> Deployment:
    """Add the protocol's notices, or the reason why it cannot simulate this configuration."""
    system, settings = deployment.system, deployment.settings
    election = deployment.election
    for size, whose in ((election.size, "its"), (election.servers, "its coordinator's")):
        if size and size.absent:
            return replace(deployment, skip_reason=f"some of {whose} voters do not run; start or remove them")
    if election.has_no_candidate:
        return replace(deployment, skip_reason="no standby may be promoted")
    if not system.can_fail_over:
        return deployment
    if lack := system.unavailable():
        return replace(deployment, skip_reason=lack)
    try:
        notices = list(system.spec.notices(system.parameters))
    except ScenarioError as error:
        return replace(deployment, skip_reason=translated(error.problems[0].message, settings))
    if system.timeout_ns > PERIODS_MAX * system.period_ns:
        reason = f"a timeout of over {PERIODS_MAX:,} heartbeats takes too long to check; write a scenario"
        return replace(deployment, skip_reason=reason)
    notes = [translated(notice, settings) for notice in notices if not isinstance(notice, Remark)]
    assumed = (*deployment.assumed, *system.assumptions())
    return replace(deployment, notes=(*deployment.notes, *notes), assumed=assumed)
