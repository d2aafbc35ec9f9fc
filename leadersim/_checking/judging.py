"""Completes each election with options and usual values, and judges it."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from analysis.formatting import format_duration
from leadersim._checking.assessment import Assessment, trade_off
from leadersim._checking.databases.assessment import DatabaseAssessment
from leadersim._checking.databases.grid import CLIENTS, WRITES_PER_SECOND
from leadersim._checking.election import Configuration, Election, Metrics
from leadersim._checking.measurements import Measurements
from leadersim._checking.readers import read
from leadersim._checking.requirements import PERIODS_MAX, Requirement, neighbours
from leadersim._checking.systems import PROGRAMS, SYSTEMS
from leadersim._checking.systems.base import System
from leadersim._checking.systems.database import Database
from protocols.api import SECOND
from sim.errors import ScenarioError, UserError
from sim.schema.base import nearest
from sim.schema.quantities import positive_duration

MEMBERS_MAX = 15
USUAL_REPLICAS = 2
LATENCY_MAX_NS = 10 * SECOND


class Options(NamedTuple):
    """What the files lack; see `leadersim.check`."""

    members: int | None = None
    rtt: str | None = None
    fsync: str | None = None
    session_timeout: str | None = None
    replicas: int | None = None
    health_check: str | None = None


def _completed(
    election: Election, metrics: Sequence[Metrics], options: Options, measured: Measurements
) -> Assessment:
    """Return an election with the configuration to simulate, or with the reason why there is none."""
    product = PROGRAMS.get(election.program, SYSTEMS[election.system])
    kind = DatabaseAssessment if issubclass(product, Database) else Assessment
    found = kind(election, measured, election.status, election.reason, dict(election.settings))
    found.notes += election.notes
    if election.status != "ok":
        return found
    for key, usual in product.client_settings.items():
        given = getattr(options, key)
        found.settings[key] = (
            replace(usual, value=positive_duration(given), origin="written") if given else usual
        )
        if not given:
            found.assumed.append(f"clients ask for {usual.spelled()} (--{key.replace('_', '-')})")
    metrics = metrics if election.system == "etcd" else ()
    members = options.members or election.members or max((each.members or 0 for each in metrics), default=0)
    if not members:
        members = max(product.usual_members, election.members_at_least)
        found.assumed.append(f"{product.counted(members)} (--members)")
    if members > MEMBERS_MAX:
        found.notes.append(f"only {MEMBERS_MAX} of the {product.counted(members)} are simulated")
    values = tuple((key, setting.value) for key, setting in found.settings.items())
    system = product(values, election.variant, min(members, MEMBERS_MAX))
    system = _database(system, options, found) if isinstance(system, Database) else system
    found.system = _placed(system, metrics, options, found)
    return _examined(found)


def _database(system: Database, options: Options, found: Assessment) -> Database:
    """Return the configuration with its clients and, if its members are sentinels, its replicas."""
    if found.election.system == "sentinel":
        replicas = options.replicas or found.election.replicas
        system = system.changed(
            {"replicas": USUAL_REPLICAS if replicas is None else min(replicas, MEMBERS_MAX)}
        )
        found.assumed += [f"{USUAL_REPLICAS} replicas (--replicas)"] * (replicas is None)
    found.assumed.append(f"{CLIENTS} clients that write {WRITES_PER_SECOND // CLIENTS} times a second each")
    interval_ns = positive_duration(options.health_check) if options.health_check else 0
    return replace(system, health_check_ns=interval_ns, config=found.election.config)


def _examined(found: Assessment) -> Assessment:
    """Add the protocol's remarks on the configuration, or the reason why it cannot be simulated."""
    system = found.system
    if obstacle := system.obstacle():
        found.status, found.obstacle = "no_failover", obstacle
        return found
    if lack := system.unavailable():
        found.status, found.obstacle = "unsupported", lack
        return found
    try:
        found.notes += map(found.translated, system.spec.notices(system.parameters))
    except ScenarioError as error:
        found.status, found.obstacle = "unsupported", found.translated(error.problems[0].message)
        return found
    found.assumed += system.assumptions()
    if system.timeout_ns > PERIODS_MAX * system.period_ns:
        found.status = "unsupported"
        found.obstacle = (
            f"a timeout of over {PERIODS_MAX:,} heartbeats takes too long to check; write a scenario"
        )
    return found


def _placed(system: System, metrics: Sequence[Metrics], options: Options, found: Assessment) -> System:
    """Return the configuration on the user's network and disks. Of several scrapes, the slowest counts."""
    trips = [(ns, each.location) for each in metrics for ns in each.round_trip_ns.values()]
    rtt_ns, source = max(trips, key=lambda trip: trip[0], default=(system.rtt_ns, "--rtt"))
    rtt_ns, source = (positive_duration(options.rtt), "--rtt") if options.rtt else (rtt_ns, source)
    found.assumed.append(f"a round trip of {format_duration(rtt_ns)} ({source})")
    found.notes += [note for each in metrics for note in each.notes]
    disks = [(each.fsync, each.location) for each in metrics if each.fsync]
    if disks and not options.fsync:
        histogram, file = max(disks, key=lambda disk: disk[0].edges[disk[0].counts.index(disk[0].counts[-1])])
        found.assumed.append(f"the fsync times of {file}")
        return replace(system, rtt_ns=rtt_ns, fsync=histogram)
    p99_ns = positive_duration(options.fsync or "8ms")
    found.assumed.append(f"an fsync p99 of {format_duration(p99_ns)} (--fsync)")
    return replace(system, rtt_ns=rtt_ns, fsync=p99_ns)


def _unused(now: Configuration, options: Options) -> Iterable[str]:
    """Yield an error for each input that no election would use."""
    systems = {election.system for election in now.elections}
    for option, value in (("rtt", options.rtt), ("fsync", options.fsync)):
        if value and not 1000 <= positive_duration(value) <= LATENCY_MAX_NS:
            yield f"--{option}: found {value}, expected 1us to 10s"
    if now.metrics and "etcd" not in systems and not now.errors:
        yield f"{now.metrics[0].location}: these are metrics of etcd; pass its configuration too"
    if options.session_timeout and systems and "zookeeper" not in systems:
        yield "--session-timeout applies only to ZooKeeper, which the files do not configure"
    if options.replicas and systems and "sentinel" not in systems:
        yield "--replicas applies only to Redis Sentinel; for other systems, use --members"
    if options.health_check and systems and not any(issubclass(SYSTEMS[name], Database) for name in systems):
        yield "--health-check applies only to Patroni and Redis Sentinel, which the files do not configure"


def _assign(requirements: Sequence[Requirement], found: Sequence[Assessment]) -> None:
    """Give each election the requirements that apply to it. Raise UserError for one that applies to none."""
    readable = [each for each in found if each.status in ("ok", "no_failover")]
    for requirement in requirements:
        known: dict[str, None] = {}
        for each in readable:
            known |= dict.fromkeys(names := each.figure_names())
            if requirement.name in names:
                each.requirements.append(requirement)
            else:
                each.notes.append(f"the requirement {requirement} does not apply to this election")
        if requirement.name not in known and all(
            each in readable or each.status == "disabled" for each in found
        ):
            hint = nearest(requirement.name, known) if known else ", because leader election is off"
            raise UserError(f"no election in the files has {requirement.name}{hint}")


def _pair(found: Sequence[Assessment], earlier: Sequence[Assessment]) -> None:
    """Find each election in the earlier files: by its name, or as the only one of its system."""
    for each in found:
        old, new = (
            [e for e in side if e.election.system == each.election.system] for side in (earlier, found)
        )
        if max(len(old), len(new)) > 1:
            old, new = ([e for e in side if e.election.name == each.election.name] for side in (old, new))
        if len(old) == len(new):
            each.before = old[[id(e) for e in new].index(id(each))]
            each.before.after = each
        else:
            each.notes.append("the earlier files have no election that corresponds to this one")


def assess(
    files: Iterable[str | Path],
    before: Iterable[str | Path],
    require: Iterable[str],
    options: Options,
    measured: Measurements,
) -> tuple[list[Assessment], list[str]]:
    """Return the assessment of each election in the files, and the errors of the files that have none."""
    requirements = [Requirement.parse(text) for text in require]
    now, old = read(files), read(before)
    for error in _unused(now, options):
        raise UserError(error)
    found, earlier = (
        [_completed(election, side.metrics or now.metrics, options, measured) for election in side.elections]
        for side in (now, old)
    )
    if found:
        _assign(requirements, found)
    if earlier:
        _pair(found, earlier)
    simulated = [each for each in (*found, *(each.before for each in found)) if each and not each.obstacle]
    searched = [each for each in simulated if not isinstance(each, DatabaseAssessment)]
    plain = [each.system for each in searched if not (each.requirements or each.before or each.after)]
    measured.prepare(
        [each.system for each in searched],
        [(other, name) for system in plain for other in neighbours(system) for name in trade_off(system)],
    )
    for each in simulated:
        if not each.is_stable():
            each.status = "unstable"
            each.obstacle = (
                "even without a fault, over a tenth of the runs kept no leader; raise the timeouts"
            )
        elif isinstance(each, DatabaseAssessment):
            each.measure()
    for each in found:
        if each.fails and not each.obstacle:
            each.advice = each.advise()
    return found, [*now.errors, *old.errors]
