"""The figures of an election as an `Answer`. Everything here has been measured already."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain

from analysis.formatting import format_count
from analysis.render import Answer, Block, Column, Paragraph, Section, Table
from analysis.render.finding import MODEL_LIMIT
from leadersim._check.assessment import Assessment
from leadersim._check.deployment import MEMBERS_MAX, Deployment
from leadersim._check.machine_failures import Tolerance
from leadersim._check.measurements import MeasuredFigure, Measurement
from leadersim._check.systems.base import HARMS, LIMITS, MACHINE_FIGURES, FaultCase, FigureName, LimitKind
from leadersim._check.systems.coordination import ConsensusSystem, LeaseSystem
from leadersim._check.systems.database import WITHOUT_LAG, WRITES_PER_SECOND, DatabaseSystem
from sim.trace.wording import join_words

SAME = 0.05
"""A smaller relative change is within the sampling error."""
_COLUMNS: dict[LimitKind, str] = {"survives": "survives", "always": "always lost", "stale": "stale leader"}
_VERDICTS = {True: "met", False: "not met", None: "unknown"}


def screens(assessments: Iterable[Assessment], with_charts: bool) -> Iterator[Answer]:
    """Yield a screen for each election. Elections with the same settings and results share one."""
    groups: dict[object, tuple[Answer, Assessment, list[Deployment]]] = {}
    for found in assessments:
        if deployment := found.deployment:
            answer = _results(found, deployment)
            groups.setdefault((deployment.system, repr(answer)), (answer, found, []))[2].append(deployment)
    for answer, found, group in groups.values():
        places = [
            Paragraph(deployment.election.location.with_name(deployment.election.name), minor=True)
            for deployment in group
        ]
        if with_charts:
            from leadersim._check.chart import charts  # imported late: it needs matplotlib

            answer = replace(answer, figures=[*answer.figures, *charts(found)])
        yield replace(answer, subject=places, blocks=[*answer.blocks, _notes(group, found)])


def _results(found: Assessment, deployment: Deployment) -> Answer:
    system, measured = deployment.system, found.measured
    title = f"{system.title}, {deployment.size_text}"
    if "members" in deployment.guessed:
        title += " (guessed)"
    if deployment.election.size.absent:
        title += f", {deployment.election.size.running.number} running"
    sentences, blocks = [], list[Block]()
    if measured and found.detail != "findings":
        sentences = list(_summary(found, deployment, measured))
    if measured:
        blocks = list(_tables(found, deployment, measured))
    if deployment.is_whole:
        sentences.append(system.prerequisites())
    paragraphs = [Paragraph(text.strip()) for text in sentences if text.strip()]
    return Answer(title, figures=paragraphs, blocks=blocks)


# Sentences --------------------------------------------------------------------------------------------


def _summary(found: Assessment, deployment: Deployment, measured: Measurement) -> Iterator[str]:
    """Yield paragraphs on the failover time, what the leader survives, and split brain or lost writes."""
    system = deployment.system
    yield " ".join(_failover(deployment, measured))
    yield " ".join(_tolerance(found, deployment, measured))
    for name in system.concerns:
        if name.group == "lost_writes":
            yield " ".join(_loss(found, deployment, measured, name))
    if isinstance(system, ConsensusSystem):
        yield "There is no split brain: a stale leader cannot commit without a majority."
    if isinstance(system, LeaseSystem) and system.has_standby:
        yield " ".join(_split_brain(deployment, system, measured))
    is_alone = isinstance(system, LeaseSystem) and not system.has_standby
    if measured.tolerance and not is_alone:
        yield " ".join(_machine_failures(deployment, measured.tolerance))


def _proviso(deployment: Deployment, *figures: FigureName) -> str:
    """Return the end of a sentence with figures that rest on guesses."""
    keys = deployment.guesses_behind(*figures)
    if keys == ("members",):
        return f", assuming {deployment.size_text} (a guess)"
    if len(keys) == 1 and keys[0] in deployment.settings:
        return f", assuming {deployment.settings[keys[0]].spelled()} (a guess)"
    return ", if the guessed values are right" if keys else ""


def _failover(deployment: Deployment, measured: Measurement) -> Iterator[str]:
    system = deployment.system
    typical, slow = system.failover_figures
    if typical not in measured.figures:
        yield f"The failover time is unknown without {join_words(deployment.guesses_behind(typical))}."
        return
    leader, median, proviso = system.leader_noun, measured.figures[typical], _proviso(deployment, typical)
    tail = f"{slow.subject} {measured.figures[slow].text}"
    if median.censored:
        yield (
            f"When the {leader}'s machine dies, service does not resume: "
            f"the outage is {median.text}{proviso}."
        )
    elif isinstance(system, DatabaseSystem):
        yield f"When the {leader}'s machine dies, writes resume after {median.text} (RTO; {tail}){proviso}."
    elif isinstance(system, LeaseSystem) and not system.has_standby:
        yield f"When the only replica is killed, it leads again after {median.text} ({tail}){proviso}."
    else:
        yield f"When the {leader} dies, failover takes {median.text} ({tail}){proviso}."


def _tolerance(found: Assessment, deployment: Deployment, measured: Measurement) -> Iterator[str]:
    system, leader, figures = deployment.system, deployment.system.leader_noun, measured.figures
    names = [name for name in system.concerns if name.group == "survives"]
    if not set(names) <= figures.keys():
        yield f"What the leader survives is unknown without {join_words(deployment.guesses_behind(*names))}."
        return
    survived = [name for name in names if figures[name].value]
    if limits := [f"{figures[name].text} of {system.noun(name.subject)}" for name in survived]:
        yield f"The {leader} survives {join_words(limits)}{_proviso(deployment, *names)}."
    for name in names:
        _, beyond, number, _ = measured.limits[name.subject, "survives"]
        case = FaultCase(name.subject, beyond)
        if not figures[name].value:
            yield f"Even {case.size_text} of {system.noun(case.fault)} can cost the {leader} its role."
        elif number is not None and (sample := measured.samples.get(case)):
            demoted = sum(outcome.is_demoted for outcome in sample.outcomes)
            yield f"At {case.size_text}, it lost its role in {demoted} of {len(sample.outcomes)} runs."
        yield system.explanation(name)
        for changes, figure in _safeguards(found, deployment, measured, name):
            yield f"With {join_words(changes)}, it survives {figure.text}."


def _safeguards(
    found: Assessment, deployment: Deployment, measured: Measurement, name: FigureName
) -> Iterator[tuple[list[str], MeasuredFigure]]:
    """Yield the settings of each safeguard that is meant for a figure and improves it, and the new figure."""
    for safeguard in deployment.system.safeguards():
        figure = found.alternatives[safeguard.name].figures.get(name)
        if (
            figure
            and name == safeguard.figures[0]
            and _direction(name, measured.figures[name], figure) == "better"
        ):
            yield deployment.changes(safeguard.system), figure


def _loss(
    found: Assessment, deployment: Deployment, measured: Measurement, name: FigureName
) -> Iterator[str]:
    system, fault = deployment.system, name.subject
    case = max(case for case in system.cases() if case.fault == fault)
    sample, leader, size = measured.samples[case], system.leader_noun, case.size_text
    lost, proviso = _writes(sample.figure("lost_writes")), _proviso(deployment, name)
    yield {
        "replication_lag": f"A failover to replicas that are {size} behind loses {lost}{proviso}.",
        "partition": f"A partition of {size} that leaves a client with the {leader} loses {lost}{proviso}.",
        "patroni_paused": f"A Patroni that hangs for {size} while PostgreSQL runs loses {lost}{proviso}.",
        "process_killed": f"A {leader} that is killed and restarts after {size} loses {lost}{proviso}.",
    }[fault]
    period = sample.figure("lost_write_period")
    if period.value and fault != "replication_lag":
        yield f"They span {period.text} (RPO)."
    yield system.explanation(name)
    for changes, figure in _safeguards(found, deployment, measured, name):
        yield f"With {join_words(changes)}, it loses {_writes(figure)}."


def _writes(lost: MeasuredFigure) -> str:
    return f"up to {format_count(int(lost.value), 'confirmed write')}" if lost.value else "no confirmed write"


def _split_brain(deployment: Deployment, system: LeaseSystem, measured: Measurement) -> Iterator[str]:
    if deployment.is_unknown(FigureName("survives", "partition")):
        return
    name = FigureName("no_split_brain", "pause")
    proviso = _proviso(deployment, name)
    if system.margin_ns is None:
        yield f"A single leader is not guaranteed, even without a pause{proviso}."
    elif system.margin_ns:
        yield (
            "A partitioned leader stops before its successor starts, unless pauses, late replies and clock "
            f"drift add up to more than {measured.figures[name].text}{proviso}."
        )
    else:
        yield (
            "A partitioned leader stops before its successor starts, unless it is paused, a reply is late "
            f"or its clock is slow{proviso}."
        )
    yield system.explanation(name)
    stale = measured.limits["pause", "stale"]
    if stale.number is not None:
        proviso = _proviso(deployment, FigureName("survives", "pause"))
        yield (
            f"A pause of {FaultCase('pause', stale.beyond).size_text} left a stale leader in some runs"
            f"{proviso}. Only a fencing token makes that harmless."
        )


def _machine_failures(deployment: Deployment, tolerance: Tolerance) -> Iterator[str]:
    system, proviso = deployment.system, _proviso(deployment, *MACHINE_FIGURES)
    at_once, one_by_one = tolerance.count("at_once"), tolerance.count("one_by_one")
    machines = sum(map(len, system.failing_nodes)) - system.shared_machines
    if not at_once:
        yield f"The failure of a single machine can be too much{proviso}."
    elif at_once == one_by_one:
        yield f"Any {at_once} of the {machines} machines may fail{proviso}."
    else:
        yield (
            f"Any {at_once} of the {machines} machines may fail at once, and {one_by_one} one after the "
            f"other{proviso}."
        )
    outcomes = tolerance.outcomes
    if at_once != one_by_one:
        yield outcomes["at_once"].sentence(system)
    yield outcomes.get("despite_return", outcomes["one_by_one"]).sentence(system)


# Tables -----------------------------------------------------------------------------------------------


def _table(heading: str, titles: Iterable[str], rows: Iterable[Sequence[str]], *legend: str) -> Section:
    table = Table([Column(), *(Column(title, "number") for title in titles)], list(rows))
    return Section(heading, [table, *(Paragraph(text, minor=True) for text in legend)])


def _tables(found: Assessment, deployment: Deployment, measured: Measurement) -> Iterator[Block]:
    rows = [
        [str(requirement), "" if ok is None else measured.figures[requirement.figure].text, _VERDICTS[ok]]
        for requirement, ok in found.verdicts.items()
    ]
    if rows:
        yield Table([Column(), Column(kind="number"), Column()], rows)
    if found.proposal:
        heading = "Settings that meet only some of the requirements"
        if found.recommended:
            heading = "Settings that meet the requirements"
        yield _table(heading, ("now", "then", ""), _difference(deployment, measured, found.proposal))
    if found.before:
        yield _table(
            "Change since the earlier files",
            ("before", "now", ""),
            _difference(deployment, found.before, measured),
        )
    if found.detail != "full":
        return
    if keys := deployment.guesses_behind(*measured.figures):
        yield Paragraph(f"Some of the following figures rest on guesses for {join_words(keys)}.")
    if isinstance(deployment.system, DatabaseSystem):
        yield _harms(measured)
    else:
        yield _failovers(measured)
        yield _limits(measured)
    for name, other in found.alternatives.items():
        yield _table(f"Other settings: {name}", ("now", "then", ""), _difference(deployment, measured, other))


def _failovers(measured: Measurement) -> Section:
    system = measured.system
    first = system.cases()[0]
    rows = (
        [system.label(case), *(sample.figure("failover", name).text for name in system.statistics(first))]
        for case, sample in measured.samples.items()
    )
    return _table(f"Failover time ({system.runs(first)} runs)", system.statistics(first), rows)


def _limits(measured: Measurement) -> Section:
    system = measured.system
    faults, kinds = dict.fromkeys(fault for fault, _ in measured.limits), system.limit_kinds("pause")
    rows = (
        [system.label(FaultCase(fault)), *(_limit(measured, fault, kind) for kind in kinds)]
        for fault in faults
    )
    legend = (
        f"Each limit held in {system.runs(FaultCase('pause'))} runs, so up to 3 % may not. "
        "A leader that survives keeps its role, but may not serve during the fault."
    )
    return _table("Limits", (_COLUMNS[kind] for kind in kinds), rows, legend)


def _limit(measured: Measurement, fault: str, kind: LimitKind) -> str:
    if (fault, kind) not in measured.limits:
        return ""
    if kind == "survives":
        return measured.figures[FigureName("survives", fault)].text
    size, beyond, number, _ = measured.limits[fault, kind]
    if kind == "stale":
        size = 0 if number is None else beyond
    return f"from {FaultCase(fault, size).size_text}" if size else "not seen"


def _harms(measured: Measurement) -> Section:
    rows = []
    for case, sample in measured.samples.items():
        replaced = f"{sum(outcome.is_replaced for outcome in sample.outcomes)}/{len(sample.outcomes)}"
        worst = [sample.figure(measure).text for measure in HARMS]
        if case.fault in WITHOUT_LAG:
            worst[1:] = "", ""
        rows.append([measured.system.label(case), replaced, sample.figure("outage", "p50").text, *worst])
    titles = ("failovers", "outage\np50", "outage\nmax", "lost\nwrites", "their\nperiod")
    legend = (
        f"Lost writes are those of the worst run, at {WRITES_PER_SECOND} a second; a rarer case can be "
        "worse. An outage lasts as long as any client cannot write. If a partition leads to a failover, it "
        f"is the failover time, although one client stays with the old {measured.system.leader_noun}."
    )
    return _table("Outage (RTO) and lost writes (RPO)", titles, rows, legend)


def _difference(deployment: Deployment, old: Measurement, new: Measurement) -> Iterator[list[str]]:
    """Yield a row for each setting in which two configurations differ, and for each figure of both."""
    for key, setting in deployment.settings.items():
        values = [measured.system.values.get(key, setting.value) for measured in (old, new)]
        if values[0] != values[1] and key not in new.system.derived:
            yield [setting.name or key, *map(setting.text, values), ""]
    if old.system.members != new.system.members:
        before = f"{MEMBERS_MAX} or more" if old.system.members == MEMBERS_MAX else str(old.system.members)
        yield [f"{new.system.member_noun}s", before, str(deployment.election.size.known.number), ""]
    if not (old.is_stable and new.is_stable):
        yield ["stable leader", *("yes" if measured.is_stable else "no" for measured in (old, new)), ""]
    for name, figure in new.figures.items():
        if earlier := old.figures.get(name):
            label = f"{name} (guessed)" if deployment.guesses_behind(name) else str(name)
            yield [label, earlier.text, figure.text, _direction(name, earlier, figure)]


def _direction(name: FigureName, old: MeasuredFigure, new: MeasuredFigure) -> str:
    """Return "better", "worse" or "same", or "" if a lower bound leaves that open."""
    if min(old, new).censored:
        return ""
    if not max(old, new).censored and abs(new.value - old.value) <= SAME * old.value:
        return "same"
    return "better" if (new > old) == (name.group in LIMITS) else "worse"


# What the figures rest on -----------------------------------------------------------------------------


def _attributed(group: Sequence[Deployment], lines: Sequence[Sequence[str]]) -> Iterator[str]:
    """Yield the lines of each election once. Those that apply only to some begin with their names."""
    for line in dict.fromkeys(chain(*lines)):
        names = [
            deployment.election.name for deployment, own in zip(group, lines, strict=True) if line in own
        ]
        yield line if len(names) == len(group) else f"{', '.join(names)}: {line}"


def _notes(group: Sequence[Deployment], found: Assessment) -> Table:
    files = {deployment.election.location.file for deployment in group}
    sources: dict[str, dict[str, None]] = {}
    for setting in chain(*(deployment.settings.values() for deployment in group)):
        source = setting.source
        if setting.location and {setting.location.file} != files:
            source = f"{setting.location.file}, {source}"
        sources.setdefault(setting.spelled(), {})[source] = None
    parts = {
        "Settings": [f"{spelled} ({'; '.join(places)})" for spelled, places in sources.items()],
        "Notes": list(_attributed(group, [deployment.notes for deployment in group])),
    }
    if found.measured and found.measured.figures:
        reported = [
            finding.fields["name"] for finding in found.election.findings if finding.code == MODEL_LIMIT
        ]
        parts["Limits"] = [each.warning for each in found.measured.deviations if each.name not in reported]
        parts["Assumed"] = ["; ".join(_attributed(group, [deployment.assumed for deployment in group]))]
    rows = [["" if n else label, line] for label, lines in parts.items() for n, line in enumerate(lines)]
    return Table([Column(), Column()], rows)
