"""An election together with what its files leave open: its size, its network and its clients."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from analysis.answers import say
from analysis.formatting import format_duration
from leadersim._checking.election import Election, Location, Metrics, Setting
from leadersim._checking.measurements import LIMITS
from leadersim._checking.systems import PROGRAMS, SYSTEMS
from leadersim._checking.systems.base import PERIODS_MAX, System
from leadersim._checking.systems.database import Database
from leadersim._checking.systems.kubernetes import Kubernetes
from protocols.api import Hazard, Remark
from sim.errors import ScenarioError

MEMBERS_MAX = 15


@dataclass(frozen=True)
class Deployment:
    """An election that could be read, and the configuration that stands for it.

    Attributes:
        election: The election as it was read.
        system: The configuration.
        settings: The election's settings, and those of its clients.
        guessed: The keys of the settings that are guessed, and "members" and "replicas" if their number is.
        assumed: What else the simulation takes for granted.
        notes: What else the user should know.
        obstacle: Why it cannot be simulated, or "".
    """

    election: Election
    system: System
    settings: Mapping[str, Setting]
    guessed: tuple[str, ...]
    assumed: tuple[str, ...]
    notes: tuple[str, ...]
    obstacle: str = ""

    @property
    def is_simulated(self) -> bool:
        """Whether it has figures."""
        return self.system.can_fail_over and not self.obstacle

    def guesses_behind(self, *figures: str) -> tuple[str, ...]:
        """Return the guessed keys on which some figures depend."""
        keys = {key for figure in figures for key in self.system.settings_behind(figure)}
        if not all(figure.startswith(LIMITS) for figure in figures):
            keys.add("members")  # with too few, there is no failover at all
        return tuple(key for key in self.guessed if key in keys)

    def is_unknown(self, figure: str) -> bool:
        """Return whether a figure rests only on usual values, although the program has other timers set."""
        is_guessed = set(self.system.settings_behind(figure)) <= set(self.guessed)
        return is_guessed and not set(self.system.timers) <= set(self.guessed)

    def location(self, *keys: str) -> Location:
        """Return the line of the first of some settings that is written, or else that of the election."""
        written = (self.settings[key].location for key in keys if key in self.settings)
        return next(filter(None, written), self.election.location)

    def changes(self, other: System) -> list[str]:
        """Return the settings that turn this configuration into another, in the syntax of the user's file."""
        return [
            self.settings[key].spelled(new)
            for key, new in other.settings
            if new != self.system.values[key] and key not in other.derived
        ]

    def translated(self, text: str) -> str:
        """Return a text of the simulator with the names that the user's file has for the settings."""
        names = {key: setting.name for key, setting in self.settings.items() if setting.name}
        return re.sub(r"\w+", lambda word: names.get(word[0], word[0]), text)


def deployment_of(election: Election, metrics: Sequence[Metrics]) -> Deployment:
    """Complete an election of the status `ok` with its options, etcd's metrics, and usual values."""
    product, options = PROGRAMS.get(election.program, SYSTEMS[election.system]), election.options
    metrics = metrics if election.system == "etcd" else ()
    settings, notes = dict(election.settings), [*election.notes, *(n for m in metrics for n in m.notes)]
    for key, usual in product.client_settings.items():
        given = getattr(options, key)
        settings[key] = replace(usual, value=given, origin="written") if given else usual
    values = {key: setting.value for key, setting in settings.items()}
    guessed = [key for key, setting in settings.items() if setting.origin == "guessed"]
    members = election.members or max((each.members or 0 for each in metrics), default=0)
    if not members:
        members = election.likely_members
        guessed.append("members")
    if members > MEMBERS_MAX:
        notes.append(f"only {MEMBERS_MAX} of the {members} members are simulated")
    system = product(tuple(values.items()), election.variant, min(members, MEMBERS_MAX))
    system, assumed = _on_its_network(system, election, metrics)
    if isinstance(system, Kubernetes):
        system = replace(system, only_timer=election.only_timer)
    if isinstance(system, Database):
        system = replace(system, health_check_ns=options.health_check or 0, config=election.config)
    if election.system == "sentinel":
        replicas = min(election.likely_replicas, MEMBERS_MAX)
        system = system.changed({"replicas": replicas})
        if election.replicas is None:
            guessed.append("replicas")
        assumed.append(say("check-replicas", count=replicas))
    return _validated(Deployment(election, system, settings, tuple(guessed), tuple(assumed), tuple(notes)))


def _on_its_network(
    system: System, election: Election, metrics: Iterable[Metrics]
) -> tuple[System, list[str]]:
    """Return a configuration with the user's network and disks, and both in words. The slowest counts."""
    options = election.options
    trips = [(rtt_ns, str(each.location)) for each in metrics for rtt_ns in each.round_trip_ns.values()]
    rtt_ns, source = max(trips) if trips and not options.rtt else (options.rtt or system.rtt_ns, "--rtt")
    network = f"a round trip of {format_duration(rtt_ns)} ({source})"
    disks = [(each.fsync, each.location) for each in metrics if each.fsync]
    if disks and not options.fsync:
        histogram, file = max(disks, key=lambda disk: disk[0].edges[disk[0].counts.index(disk[0].counts[-1])])
        return replace(system, rtt_ns=rtt_ns, fsync=histogram), [network, f"the fsync times of {file}"]
    p99_ns = options.fsync or system.fsync
    assert isinstance(p99_ns, int)
    disk = f"an fsync p99 of {format_duration(p99_ns)} (--fsync)"
    return replace(system, rtt_ns=rtt_ns, fsync=p99_ns), [network, disk]


def _validated(deployment: Deployment) -> Deployment:
    """Add the protocol's notices, or the reason why it cannot simulate this configuration."""
    system = deployment.system
    if not system.can_fail_over:
        return deployment
    if lack := system.unavailable():
        return replace(deployment, obstacle=lack)
    try:
        notices = list(system.spec.notices(system.parameters))
    except ScenarioError as error:
        return replace(deployment, obstacle=deployment.translated(error.problems[0].message))
    if system.timeout_ns > PERIODS_MAX * system.period_ns:
        return replace(deployment, obstacle=say("check-too-many-heartbeats", count=PERIODS_MAX))
    # The rules make findings of the hazards, with a line and a fix.
    notes = [deployment.translated(each) for each in notices if not isinstance(each, Hazard | Remark)]
    assumed = (*deployment.assumed, *system.assumptions())
    return replace(deployment, notes=(*deployment.notes, *notes), assumed=assumed)
