"""An election together with what its files leave open: its network, its disks and its clients."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from analysis.formatting import format_count, format_duration
from leadersim._addons.check.election import (
    ConfiguredElection,
    EtcdMetrics,
    FileFinding,
    FileSetting,
    ParsedFiles,
    use_written_names,
)
from leadersim._addons.check.systems.base import PERIODS_MAX, FigureName, System
from leadersim._addons.check.systems.database import DatabaseSystem
from leadersim._addons.check.systems.kubernetes import Kubernetes
from leadersim._addons.check.systems.registry import system_of
from leadersim._addons.check.systems.sentinel import RedisSentinel
from leadersim._addons.check.systems.zookeeper import ZooKeeperClients
from protocols.api import Remark
from sim.errors import ScenarioError
from sim.interface import Argument
from sim.rng.distributions import Histogram

MEMBERS_MAX = 15


@dataclass(frozen=True)
class Deployment:
    """An election that could be read, with all that its simulation needs.

    Attributes:
        election: The election as it was read.
        system: The configuration that is simulated.
        settings: The election's settings, and those of its clients.
        assumed: The assumptions of the simulation, in words.
        notes: What else the user should know.
        skip_reason: Why it cannot be simulated, or "".
    """

    election: ConfiguredElection
    system: System
    settings: Mapping[str, FileSetting]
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
        return format_count(self.election.members, self.system.member_noun)

    def assumed_behind(self, figure: FigureName) -> tuple[str, ...]:
        """Return the keys of the settings on which a figure depends, although they are only assumed."""
        return tuple(
            key for key in self.system.switches_behind(figure) if self.settings[key].origin == "assumed"
        )

    def finding(self, code: str, *at: str, missing: tuple[str, ...] = (), **fields: Any) -> FileFinding:
        """Return a finding at the line of the first written setting among `at`, or else of the election."""
        written = (self.settings[key].location for key in at if key in self.settings)
        location = next(filter(None, written), self.election.location)
        return FileFinding(code, fields, location=location, election=self.election.name, missing=missing)

    def changes(self, other: System) -> list[str]:
        """Return the settings that turn this configuration into another, in the syntax of the user's file."""
        changes = []
        for key, value in other.settings:
            if value != self.system.values[key] and key not in other.derived:
                changes.append(self.settings[key].spelled(value))
        return changes


def deployments_of(files: ParsedFiles) -> list[Deployment | None]:
    """Return the deployment of each election in the files, or None where the status is not `ok`."""
    return [
        deployment_of(election, files.metrics) if election.status == "ok" else None
        for election in files.elections
    ]


def deployment_of(election: ConfiguredElection, metrics: Sequence[EtcdMetrics]) -> Deployment:
    """Complete an election of the status `ok` with its options and etcd's metrics."""
    product = system_of(election)
    options = election.options
    metrics = metrics if election.system == "etcd" else ()
    settings = dict(election.settings)
    notes = list(election.notes)
    for scrape in metrics:
        notes += scrape.notes
    if product is ZooKeeperClients and options.session_timeout:
        settings["session_timeout"] = FileSetting(
            "sessionTimeout", options.session_timeout, "ms", origin="stated"
        )
    values = tuple((key, setting.value) for key, setting in settings.items())
    numbers = {}
    for key, size in election.sizes.items():
        numbers[key] = min(size.value, MEMBERS_MAX)
        if size.value > MEMBERS_MAX:
            notes.append(f"only {MEMBERS_MAX} of the {size.value} {size.name} are simulated")
    system = product(values, election.variant, numbers["members"])
    if "servers" in numbers:
        system = replace(system, servers=numbers["servers"])
    system, assumed = _on_its_network(system, election, metrics)
    if isinstance(system, Kubernetes):
        system = replace(system, only_timer=election.only_timer)
    if isinstance(system, DatabaseSystem):
        system = replace(system, health_check_ns=options.health_check or 0, config=election.config)
    if election.system == "sentinel":
        system = system.changed({"replicas": numbers["replicas"]})
    assumed.append("each process has its own machine and identity")
    if election.location.line:
        assumed.append("nothing overrides the settings in the files")
    return _check_simulable(Deployment(election, system, settings, tuple(assumed), tuple(notes)))


def _on_its_network(
    system: System, election: ConfiguredElection, metrics: Iterable[EtcdMetrics]
) -> tuple[System, list[str]]:
    """Return the configuration with the user's network and disks, and a description of each.

    If the metrics cover several peers or members, the slowest is used.
    """
    options = election.options
    trips = [(rtt_ns, str(scrape.location)) for scrape in metrics for rtt_ns in scrape.round_trip_ns.values()]
    if trips and not options.rtt:
        rtt_ns, source = max(trips)
    else:
        rtt_ns = options.rtt or system.rtt_ns
        source = str(Argument.RTT)
    network = f"a round trip of {format_duration(rtt_ns)} ({source})"
    disks = [(scrape.fsync, scrape.location) for scrape in metrics if scrape.fsync]
    if disks and not options.fsync:
        histogram, file = max(disks, key=lambda disk: _slowest_ns(disk[0]))
        return replace(system, rtt_ns=rtt_ns, fsync=histogram), [network, f"the fsync times of {file}"]
    p99_ns = options.fsync or system.fsync
    assert isinstance(p99_ns, int)
    disk = f"an fsync p99 of {format_duration(p99_ns)} ({Argument.FSYNC})"
    return replace(system, rtt_ns=rtt_ns, fsync=p99_ns), [network, disk]


def _slowest_ns(histogram: Histogram) -> float:
    """Return the upper edge of the last bucket that has a sample. The counts are cumulative."""
    return histogram.edges[histogram.counts.index(histogram.counts[-1])]


def _check_simulable(deployment: Deployment) -> Deployment:
    """Add the protocol's notices, or the reason why it cannot simulate this configuration."""
    system = deployment.system
    settings = deployment.settings
    election = deployment.election
    if election.absent:
        return replace(deployment, skip_reason="some of its voters are not running; start or remove them")
    if election.has_no_candidate:
        return replace(deployment, skip_reason="no standby is eligible for promotion")
    if isinstance(system, RedisSentinel) and system.values["replicas"] <= system.replicas_to_write:
        return replace(deployment, skip_reason="a new master would accept no writes")
    if not system.can_fail_over:
        return deployment
    if lack := system.unavailable():
        return replace(deployment, skip_reason=lack)
    try:
        notices = list(system.spec.notices(system.parameters))
    except ScenarioError as error:
        return replace(deployment, skip_reason=use_written_names(error.problems[0].message, settings))
    if system.timeout_ns > PERIODS_MAX * system.period_ns:
        reason = f"a timeout of over {PERIODS_MAX:,} heartbeats takes too long to check; write a scenario"
        return replace(deployment, skip_reason=reason)
    notes = [use_written_names(notice, settings) for notice in notices if not isinstance(notice, Remark)]
    assumed = (*deployment.assumed, *system.assumptions())
    return replace(deployment, notes=(*deployment.notes, *notes), assumed=assumed)
