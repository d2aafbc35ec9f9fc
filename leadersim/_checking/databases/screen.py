"""The screen of a primary with replicas."""

from __future__ import annotations

from collections.abc import Iterator

from leadersim._checking.databases import grid
from leadersim._checking.databases.assessment import DatabaseAssessment
from leadersim._checking.databases.grid import Row, size_text
from leadersim._checking.systems.database import LAGGING, Alternative, Case, Database

Table = list[list[str]]
_SURVIVED = {"coordinator_outage": "an outage of {}", "pause": "being blocked"}


def _routing(system: Database) -> str:
    if system.health_check_ns:
        return f"follow a health check every {size_text(system.health_check_ns)}"
    return f"stay with the old {system.primary_noun}"


def _change(found: DatabaseAssessment, other: Alternative) -> str:
    return ", ".join(found.changes(other.system)) or f"clients that {_routing(other.system)}"


def _mitigation(found: DatabaseAssessment, case: Case) -> tuple[str, Row] | None:
    """Return the first change that was tried under a fault, and the runs with it."""
    other = next((each for each in found.alternatives() if case in each.cases), None)
    return other and (_change(found, other), found.row(case, other.system))


def _loss(row: Row) -> str:
    lost, period = row.figure("lost_writes"), row.figure("lost_write_period")
    if not lost.value:
        return "no confirmed write"
    return (
        f"up to {lost.text} confirmed writes, those of {period.text}" if period.value else "a confirmed write"
    )


def _tolerance(found: DatabaseAssessment, name: str) -> str:
    """Return the largest size of a fault that the primary survived, what the next one did, and why."""
    system = found.system
    rows = [found.row(case) for case in found.cases if case.name == name]
    survived, fatal = found.figure(f"survives.{name}"), next((row for row in rows if row.demoted), None)
    fault, primary = _SURVIVED[name].format(system.coordinator), system.primary_noun
    text = f"The {primary} survives {fault} for {survived.text}."
    if fatal:
        share = f"{fatal.demoted} of {len(fatal.outcomes)} runs"
        text += f" At {size_text(fatal.case.size_ns)}, it lost its role in {share}. {system.cause(name)}"
    if mitigation := _mitigation(found, rows[-1].case):
        change, row = mitigation
        outcome = (
            f"loses its role in {row.demoted} of {len(row.outcomes)} runs of" if row.demoted else "survives"
        )
        text = f"{text.strip()} With {change}, it {outcome} {size_text(row.case.size_ns)}."
    return text.strip()


def headline(found: DatabaseAssessment) -> list[str]:
    """Return the answers: the failover time, what the primary survives, and which faults lose writes."""
    system, primary = found.system, found.system.primary_noun
    longest = {case.name: case for case in found.cases}
    median, worst = found.figure("failover_time.p50"), found.figure("failover_time.max")
    lines = [
        system.caveat(),
        f"When the {primary}'s machine dies, writes resume after {median.text} "
        f"(RTO; the slowest run took {worst.text}).",
    ]
    if median.censored:
        lines[1] = f"When the {primary}'s machine dies, writes do not resume: the outage is {median.text}."
    elif found.row(longest["shared_machine_dead"]).figure("outage", "p50").censored:
        lines[1] += f" They do not resume if that machine also runs one {system.coordinator}."
    if lost := found.row(LAGGING).figure("lost_writes").value:
        lines[1] += (
            f" A failover loses what the replicas have not received: up to {lost:g} confirmed writes if "
            f"they are {size_text(LAGGING.size_ns)} behind."
        )
    for name in system.concerns:
        if name in _SURVIVED:
            lines.append(_tolerance(found, name))
            continue
        row = found.row(longest[name])
        size = size_text(row.case.size_ns)
        fault = {
            "partition": f"A partition of {size} that leaves a client with the {primary}",
            "patroni_paused": f"A Patroni that hangs for {size} while PostgreSQL runs",
            "process_killed": f"A {primary} that is killed and restarts after {size}",
        }[name]
        lines.append(
            f"{fault} loses {_loss(row)}{' (RPO)' * (name == 'partition')}. {system.cause(name)}".strip()
        )
        if mitigation := _mitigation(found, row.case):
            lines[-1] += f" With {mitigation[0]}, it loses {_loss(mitigation[1])}."
    clients = f"Clients {_routing(system)}"
    lines.append(f"{clients}{' while it confirms writes (--health-check)' * (not system.health_check_ns)}.")
    return [*filter(None, lines)]


def tables(found: DatabaseAssessment) -> Iterator[Table]:
    """Yield the outages, the lost writes, and what each change would do."""
    rows = [found.row(case) for case in found.cases]
    yield [
        ["Outage (RTO)", "failovers", "p50", "max"],
        *(
            [
                row.label,
                f"{row.replaced} of {len(row.outcomes)}",
                *(row.figure("outage", s).text for s in ("p50", "max")),
            ]
            for row in rows
        ),
    ]
    columns = ("lost_writes", "p50"), ("lost_writes", "max"), ("lost_write_period", "max")
    always = LAGGING, max(case for case in found.cases if case.name == "partition")
    yield [
        [f"Lost writes (RPO), at {grid.WRITES_PER_SECOND} a second", "p50", "max", "max period"],
        *(
            [row.label.replace("same", "machine dead"), *(row.figure(*column).text for column in columns)]
            for row in rows
            if row.case in always or row.figure("lost_writes").value
        ),
    ]
    changes: Table = []
    for other in found.alternatives():
        changes += [[change, "", ""] for change in found.changes(other.system) or [_change(found, other)]]
        for case in other.cases:
            now, then = found.row(case), found.row(case, other.system)
            cells = [
                f"{now.figure(measure).text} -> {then.figure(measure).text}" * (measure in now.measures)
                for measure in ("outage", "lost_writes")
            ]
            changes.append([f"  {now.label.replace('same', 'machine dead')}", *cells])
    if changes:
        yield [["What a change would do (max)", "outage", "lost writes"], *changes]


def limits(found: DatabaseAssessment) -> list[str]:
    """Return what the figures do not show."""
    system = found.system
    lines = [
        "A maximum is that of a few runs at different phases of the timers; a rarer case can be worse.",
        "An outage lasts as long as any client cannot write. If a partition leads to a failover, it is the "
        f"failover time, although one client stays with the old {system.primary_noun}.",
    ]
    if not system.is_synchronous:
        lines.append(
            "Replication is asynchronous. The simulated replicas keep up unless a fault delays them; under "
            "real load, any failover can lose writes."
        )
    return lines
