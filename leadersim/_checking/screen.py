"""The screen of an election, as an `Answer`."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain

from analysis.answers import Answer, Block, Code, Column, Paragraph, Section, Table
from analysis.formatting import format_duration
from leadersim._checking import battery
from leadersim._checking.assessment import Assessment, trade_off
from leadersim._checking.battery import FAILOVER_RUNS, LIMIT_RUNS, PROBES, Kind, Probe
from leadersim._checking.databases import screen as database_screen
from leadersim._checking.databases.assessment import DatabaseAssessment
from leadersim._checking.measurements import LIMITS, STATISTICS, Figure, size_text
from leadersim._checking.requirements import neighbours
from leadersim._checking.systems import PROGRAMS, SYSTEMS
from leadersim._checking.systems.base import System

SAME = 0.05
"""A smaller relative change is within the sampling error."""
_OBSTACLES = {
    "invalid": "This would not start",
    "disabled": "There is no election",
    "no_failover": "There is no failover",
    "unstable": "There is no stable leader",
}
_OBSERVED = (
    f"Each held in {LIMIT_RUNS} runs, so up to 3 % may not. A leader that survives keeps its role, but "
    "may not serve during the fault."
)
_COLUMNS: dict[Kind, str] = {"survives": "survives", "always": "always lost", "stale": "stale leader"}


def _lines(lines: Iterable[str]) -> list[Paragraph]:
    return [Paragraph(line) for line in lines]


def _code(lines: Sequence[str]) -> list[Block]:
    return [Code("\n".join(f"  {line}" for line in lines))] if lines else []


def _table(rows: Sequence[Sequence[str]]) -> Section:
    """Return a table of figures from its header and its rows. The first cell of the header is its heading."""
    (heading, *titles), *body = rows
    return Section(heading, [Table([Column(), *(Column(title, "number") for title in titles)], body)])


def _text(figure: Figure | None) -> str:
    return figure.text if figure else "unstable"


def headline(found: Assessment) -> list[str]:
    """Return the answers: the failover time, what the leader survives, and what risks split brain."""
    if found.obstacle:
        return [f"{_OBSTACLES.get(found.status, 'This cannot be checked')}: {found.obstacle}."]
    if isinstance(found, DatabaseAssessment):
        return database_screen.headline(found)
    system, figures = found.system, found.figures()
    times = f"{figures['failover_time.p50'].text} (p99 {figures['failover_time.p99'].text})"
    limits = {
        PROBES[name].noun.format(system.coordinator): figures[f"survives.{name}"] for name in system.concerns
    }
    survived = " and ".join(f"{limit.text} of {noun}" for noun, limit in limits.items() if limit.value)
    fatal = " or ".join(noun for noun, limit in limits.items() if not limit.value)
    tolerance = [f"The leader survives {survived}."] if survived else []
    if fatal:
        tolerance.append(f"Any {fatal} can cost the leader its role.")
    lines = [f"When the leader dies, failover takes {times}.", " ".join(tolerance)]
    for key in system.client_settings:
        setting = found.settings[key]
        assumed = "an assumed " if setting.origin == "guessed" else ""
        lines[0] = f"When the elected client dies, failover takes {times}, with {assumed}{setting.spelled()}."
    if PROBES["server_dead"] in battery.probes(system):
        own = found.measured.failover(system, "server_dead")
        median, tail = (own.format(own.percentile(name)) for name in ("p50", "p99"))
        lines[0] += f" {system.coordinator}'s own failover takes {median} (p99 {tail})."
    if "standby" not in system.traits:
        lines[0] = f"When the only replica is killed, it leads again after {times}."
        return [
            *lines,
            "If its machine dies, nobody leads until it is rescheduled. Split brain needs a second "
            "replica, as in a rollout: add --members 2.",
        ]
    if "lease" not in system.traits:
        return [*lines, "There is no split brain: a stale leader cannot commit without a majority."]
    stale = [
        (limit.beyond, probe)
        for probe in battery.probes(system)
        if probe.noun
        and not probe.is_drift
        and (limit := found.measured.limit(system, probe.name, "stale")).seed is not None
    ]
    if not stale:
        unseen = "With accurate clocks, no stale leader was seen. A longer pause can leave one"
        return [*lines, f"{unseen}, which risks split brain: use a fencing token."]
    risks = [
        f"{size_text(probe.name, size)} of {probe.noun.format(system.coordinator)}"
        for size, probe in sorted(stale, key=lambda risk: risk[0])[:2]
    ]
    risk = f"A stale leader, which risks split brain, can follow {' or '.join(risks)}"
    return [*lines, f"{risk}: {system.split_brain_advice}."]


def _failovers(found: Assessment) -> Block:
    rows = [[f"Failover time ({FAILOVER_RUNS} runs)", *STATISTICS]]
    for probe in battery.probes(found.system):
        if not probe.noun:
            times = found.measured.failover(found.system, probe.name)
            rows.append([times.label, *(times.format(times.percentile(name)) for name in STATISTICS)])
    return _table(rows)


def _cell(found: Assessment, probe: Probe, kind: Kind) -> str:
    if kind not in battery.kinds(found.system, probe):
        return ""
    size, beyond, seed = found.measured.limit(found.system, probe.name, kind)
    text = size_text(probe.name, size)
    if kind == "stale":
        return "not seen" if seed is None else f"from {size_text(probe.name, beyond)}"
    if kind == "always":
        return f"from {text}" if size else "not seen"
    if seed is None:
        return f"at least {text}"
    return f"up to {text}" if size else "none"


def _limits(found: Assessment) -> Block:
    system = found.system
    probes = [probe for probe in battery.probes(system) if battery.kinds(system, probe)]
    kinds = battery.kinds(system, probes[0])
    rows = [[p.label.format(system.coordinator), *(_cell(found, p, kind) for kind in kinds)] for p in probes]
    return _table([["Fault", *(_COLUMNS[kind] for kind in kinds)], *rows])


def _timer_rows(found: Assessment, systems: Sequence[System]) -> list[list[str]]:
    """Return a row for each setting in which the configurations differ."""
    return [
        [setting.name or key, *(setting.text(system.values[key]) for system in systems)]
        for key, setting in found.settings.items()
        if len({system.values.get(key, setting.value) for system in systems}) > 1
        and all(key in system.values and key not in system.derived for system in systems)
    ]


def _side_by_side(found: Assessment, title: str, columns: dict[str, System]) -> Block:
    """Return the timers, the requirements and the trade-off of several configurations."""
    systems, measured = [*columns.values()], found.measured
    rows = [[title, *columns], *_timer_rows(found, systems)]
    for requirement in found.decidable:
        judged = [found.judge(requirement, system) for system in systems]
        cells = [_text(figure) if ok else f"FAIL {_text(figure)}" for ok, figure in judged]
        rows.append([str(requirement), *cells])
    for name in () if isinstance(found, DatabaseAssessment) else trade_off(found.system):
        if all(requirement.name != name for requirement in found.requirements):
            rows.append([name, *(_text(measured.figure(system, name)) for system in systems)])
    return _table(rows)


def _verdict(found: Assessment) -> Iterator[Block]:
    rows = []
    for each, ok, figure in found.outcomes():
        if ok is None:
            rows.append(["INCONCLUSIVE", f"{each}: {found.doubt(each)}"])
        else:
            value = figure.text if figure else "not defined"
            text = f"{each.name} is {value}, required {each.operator} {each.bound}"
            rows.append(["PASSED" if ok else "FAILED", text])
    if rows:
        yield Table([Column(), Column()], rows)
    if found.advice is None:
        return
    wanted = "all requirements"
    if found.decidable != found.requirements:
        wanted = "all requirements that can be judged"
    if recommended := found.advice.recommended:
        yield Paragraph(f"These values meet {wanted}:")
        yield from _code(found.changes(recommended))
        yield from _lines([
            f"{setting.name} is set in the code of the clients."
            for key, setting in recommended.client_settings.items()
            if recommended.values[key] != found.system.values[key]
        ])  # fmt: skip
        if recommended.condition and not _is_exclusive(recommended):
            yield Paragraph(_guarantee(found, recommended))
    else:
        yield Paragraph(f"None of the values that were tried meets {wanted}.")
    if any(ok is False and each.name.startswith("graceful_stop") for each, ok, _ in found.outcomes()):
        yield from _lines(filter(None, [found.system.faster_stop()]))
    others = {
        name: system for name, system in found.advice._asdict().items() if system not in (None, found.system)
    }
    if others:
        yield _side_by_side(found, "Trade-off", {"now": found.system, **others})


def _comparison(found: Assessment, before: Assessment) -> Block:
    if before.obstacle:
        return Paragraph(f"Before: {headline(before)[0]}")
    rows = [[*row, ""] for row in _timer_rows(found, [before.system, found.system])]
    if before.system.members != found.system.members:
        rows.append(
            [f"{found.system.member_noun}s", str(before.system.members), str(found.system.members), ""]
        )
    earlier = before.figures()
    for name, new in found.figures().items():
        old = earlier.get(name)
        is_noise = name.endswith(".max") and name.replace(".max", ".p99") in earlier
        if old is None or is_noise or (old.censored and new.censored) or not (old.value or new.value):
            continue
        change = "better" if (new.value > old.value) == name.startswith((*LIMITS,)) else "worse"
        if old.censored or new.censored:  # a lower bound decides only if it exceeds the other value
            change = change if (new.value > old.value) == new.censored else ""
        elif abs(new.value - old.value) <= SAME * old.value:
            change = "same"
        rows.append([name, old.text, new.text, change])
    return _table([["Change", "before", "now", ""], *rows])


def _is_exclusive(system: System) -> bool:
    return "exclusive_leadership" in system.spec.guarantees_for(system.parameters)


def _guarantee(found: Assessment, system: System) -> str:
    """Return the condition under which the protocol is proved to have one leader at a time."""
    condition = found.translated(system.condition)
    if not _is_exclusive(system):
        return f"These timers do not guarantee a single leader, even without pauses. That needs {condition}."
    parts = (
        system.spec.assumed(system.parameters),
        system.spec.conditions(system.parameters)["exclusive_leadership"],
    )
    bounds = ["no process pauses"]
    for part in filter(None, parts):
        bounds += (
            [f"clock rates are within {part.clock_rate_ppm // 1000 / 10:g} %"] if part.clock_rate_ppm else []
        )
        bounds += [f"no reply is more than {format_duration(part.delay_ns)} late"] if part.delay_ns else []
    return f"A single leader is guaranteed only if {', '.join(bounds)}, and {condition} (true here)."


def _attributed(group: Sequence[Assessment], lines: Sequence[Sequence[str]]) -> Iterator[str]:
    """Yield the lines of each election once. Those that apply only to some begin with their names."""
    for line in dict.fromkeys(chain(*lines)):
        names = [e.election.name or e.where for e, own in zip(group, lines, strict=True) if line in own]
        yield line if len(names) == len(group) else f"{', '.join(names)}: {line}"


def _notes(group: Sequence[Assessment]) -> Block:
    found, files = group[0], {each.election.location.file for each in group}
    sources: dict[str, dict[str, None]] = {}
    for setting in chain(*(each.settings.values() for each in group)):
        source, file = setting.source.replace("written", "option"), setting.location and setting.location.file
        elsewhere = f"{file}, " if file is not None and {file} != files else ""
        sources.setdefault(setting.spelled(), {})[elsewhere + source] = None
    rows = [["Read", f"{spelled} ({'; '.join(places)})"] for spelled, places in sources.items()]
    rows += [["Note", note] for note in _attributed(group, [each.notes for each in group])]
    if found.status in ("ok", "unstable"):
        rows.append(["Assumed", "; ".join(_attributed(group, [each.assumed for each in group]))])
    if isinstance(found, DatabaseAssessment) and not found.obstacle:
        rows += [["Limits", line] for line in database_screen.limits(found)]
    elif not found.obstacle:
        rows.append(["Limits", _OBSERVED])
        if found.system.condition:
            rows.append(["Limits", _guarantee(found, found.system)])
    return Table(
        [Column(), Column()],
        [["" if i and rows[i - 1][0] == label else label, text] for i, (label, text) in enumerate(rows)],
    )


def _results(found: Assessment) -> Answer:
    """Return the screen of one election, the answer first, without its place and its notes."""
    product = PROGRAMS.get(found.election.program, SYSTEMS[found.election.system])
    size = "" if found.obstacle else f", {product.counted(found.system.members)}"
    screen = list(_verdict(found))
    if found.before and not found.obstacle:
        screen.append(_comparison(found, found.before))
    if isinstance(found, DatabaseAssessment) and not found.obstacle:
        screen += [_table(rows) for rows in database_screen.tables(found)]
    elif not found.obstacle:
        system = found.system
        screen += [_failovers(found), _limits(found)]
        if not (found.requirements or found.before):
            names = {-1: "shorter", 0: "now", 1: "longer"}
            columns = {
                names[(s.timeout_ns > system.timeout_ns) - (s.timeout_ns < system.timeout_ns)]: s
                for s in neighbours(system)
            }
            screen.append(_side_by_side(found, "Other timeouts", columns))
    title, lines = f"{product.title}{size}", _lines(headline(found))
    if isinstance(found, DatabaseAssessment):  # its answers are long, and need space between them
        return Answer(title, blocks=[*lines, *screen])
    return Answer(title, lines, blocks=screen)


def screens(assessments: Sequence[Assessment]) -> Iterator[Answer]:
    """Yield the screens. Elections with the same settings and results share one, which lists their places."""
    groups: dict[Hashable, tuple[Answer, list[Assessment]]] = {}
    for each in assessments:
        results = _results(each)
        key = each.obstacle or each.system, repr(results)
        groups.setdefault(key, (results, []))[1].append(each)
    for results, group in groups.values():
        places = [each.where for each in group]
        where = f"{len(group)} elections with the same settings" if places[1:] else places[0]
        blocks = [*_code(places if places[1:] else []), *results.blocks, _notes(group)]
        yield replace(results, title=f"{results.title}: {where}", blocks=blocks)


def answers(assessments: Sequence[Assessment], problems: Sequence[str]) -> list[Answer]:
    """Return the screens, followed by what could not be checked."""
    unchecked = [Answer("Not checked", _lines(problems))] if problems else []
    return [*screens(assessments), *unchecked]
