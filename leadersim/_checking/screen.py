"""The figures of an election as an `Answer`. Everything here has been measured already."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain

from analysis.answers import Answer, Block, Column, Paragraph, Section, Table, say
from leadersim._checking.assessment import Assessment
from leadersim._checking.deployment import Deployment
from leadersim._checking.measurements import HARMS, LIMITS, Figure, Measurement
from leadersim._checking.systems.base import Case, LimitKind
from leadersim._checking.systems.coordination import Consensus, Lease
from leadersim._checking.systems.database import WITHOUT_LAG, WRITES_PER_SECOND, Database

SAME = 0.05
"""A smaller relative change is within the sampling error."""
_COLUMNS: dict[LimitKind, str] = {"survives": "survives", "always": "always lost", "stale": "stale leader"}
_LOSSES = {
    "replication_lag": "check-loses-lag",
    "partition": "check-loses-partition",
    "patroni_paused": "check-loses-paused",
    "process_killed": "check-loses-killed",
}
_VERDICTS = {True: "met", False: "not met", None: "unknown"}


def screens(assessments: Iterable[Assessment]) -> Iterator[tuple[Answer, Assessment]]:
    """Yield each screen with its first election. Those with the same settings and results share one."""
    groups: dict[object, tuple[Answer, Assessment, list[Deployment]]] = {}
    for found in assessments:
        if deployment := found.deployment:
            answer = _results(found, deployment)
            groups.setdefault((deployment.system, repr(answer)), (answer, found, []))[2].append(deployment)
    for answer, found, group in groups.values():
        places = [
            Paragraph(each.election.location.with_name(each.election.name), minor=True) for each in group
        ]
        yield replace(answer, subject=places, blocks=[*answer.blocks, _notes(group, found)]), found


def _results(found: Assessment, deployment: Deployment) -> Answer:
    system, measured = deployment.system, found.measured
    key = "check-title-guessed" if "members" in deployment.guessed else "check-title"
    sentences, blocks = [], list[Block]()
    if measured and found.detail != "findings":
        sentences = list(_summary(found, deployment, measured))
    if measured:
        blocks = list(_tables(found, deployment, measured))
    paragraphs = [Paragraph(text.strip()) for text in (*sentences, system.prerequisites()) if text.strip()]
    return Answer(say(key, product=system.title, members=system.size_text), figures=paragraphs, blocks=blocks)


# Sentences --------------------------------------------------------------------------------------------


def _summary(found: Assessment, deployment: Deployment, measured: Measurement) -> Iterator[str]:
    """Yield paragraphs on the failover time, what the leader survives, and split brain or lost writes."""
    system = deployment.system
    yield system.doubt(system.failover_figures[0])
    yield " ".join(_failover(deployment, measured))
    yield " ".join(_tolerance(found, deployment, measured))
    for name in system.concerns:
        if name.startswith("lost_writes."):
            yield " ".join(_loss(found, deployment, measured, name))
    if isinstance(system, Consensus):
        yield say("check-no-split-brain")
    if isinstance(system, Lease) and system.has_standby:
        yield " ".join(_split_brain(deployment, system, measured))


def _proviso(deployment: Deployment, *figures: str) -> str:
    """Return the end of a sentence with figures that rest on guesses."""
    keys = deployment.guesses_behind(*figures)
    if keys == ("members",):
        return say("check-proviso-one", guess=deployment.system.size_text)
    if len(keys) == 1 and keys[0] in deployment.settings:
        return say("check-proviso-one", guess=deployment.settings[keys[0]].spelled())
    return say("check-proviso") if keys else ""


def _failover(deployment: Deployment, measured: Measurement) -> Iterator[str]:
    system = deployment.system
    median, slow = system.failover_figures
    if median not in measured.figures:
        yield say("check-failover-unknown", keys=deployment.guesses_behind(median))
        return
    key = "check-failover"
    if measured.figures[median].censored:
        key = "check-failover-never"
    elif isinstance(system, Database):
        key = "check-failover-database"
    elif isinstance(system, Lease) and not system.has_standby:
        key = "check-failover-restart"
    yield say(
        key,
        leader=system.leader_noun,
        median=measured.figures[median].text,
        statistic=slow.partition(".")[2],
        slow=measured.figures[slow].text,
        proviso=_proviso(deployment, median),
    )
    if own := measured.samples.get(Case("server_dead")):
        times = {"median": own.figure("failover", "p50").text, "slow": own.figure("failover", "p99").text}
        yield say("check-failover-own", server=system.coordinator, **times)


def _tolerance(found: Assessment, deployment: Deployment, measured: Measurement) -> Iterator[str]:
    system, figures = deployment.system, measured.figures
    faults = {name: name.partition(".")[2] for name in system.concerns if name.startswith("survives.")}
    if not faults.keys() <= figures.keys():
        yield say("check-survives-unknown", keys=deployment.guesses_behind(*faults))
        return
    limits = [
        say("check-limit", size=figures[n].text, fault=system.noun(faults[n]))
        for n in faults
        if figures[n].value
    ]
    if limits:
        yield say(
            "check-survives", leader=system.leader_noun, limits=limits, proviso=_proviso(deployment, *faults)
        )
    for name, fault in faults.items():
        _, beyond, number = measured.limits[fault, "survives"]
        case = Case(fault, beyond)
        if not figures[name].value:
            yield say(
                "check-survives-none",
                size=case.size_text,
                fault=system.noun(fault),
                leader=system.leader_noun,
            )
        elif number is not None and (sample := measured.samples.get(case)):
            demoted = sum(each.is_demoted for each in sample.outcomes)
            yield say("check-demoted", size=case.size_text, runs=demoted, total=len(sample.outcomes))
        yield system.explanation(name)
        for changes, figure in _safeguards(found, deployment, measured, name):
            yield say("check-with-survives", changes=changes, size=figure.text)


def _safeguards(
    found: Assessment, deployment: Deployment, measured: Measurement, name: str
) -> Iterator[tuple[list[str], Figure]]:
    """Yield the safeguard that is meant for a figure, with the figure that it gives, if that is better."""
    for each in deployment.system.safeguards():
        figure = found.alternatives[each.name].figures.get(name)
        if (
            figure
            and name == each.figures[0]
            and _direction(name, measured.figures[name], figure) == "better"
        ):
            yield deployment.changes(each.system), figure


def _loss(found: Assessment, deployment: Deployment, measured: Measurement, name: str) -> Iterator[str]:
    system, fault = deployment.system, name.partition(".")[2]
    case = max(case for case in system.cases() if case.fault == fault)
    lost, period = (measured.samples[case].figure(each) for each in ("lost_writes", "lost_write_period"))
    words = {"leader": system.leader_noun, "size": case.size_text, "proviso": _proviso(deployment, name)}
    yield say(_LOSSES[fault], lost=_writes(lost), **words)
    if period.value and fault != "replication_lag":
        yield say("check-loses-period", period=period.text)
    yield system.explanation(name)
    for changes, figure in _safeguards(found, deployment, measured, name):
        yield say("check-with-loses", changes=changes, lost=_writes(figure))


def _writes(lost: Figure) -> str:
    return say("check-writes", count=int(lost.value)) if lost.value else say("check-no-writes")


def _split_brain(deployment: Deployment, system: Lease, measured: Measurement) -> Iterator[str]:
    name = "no_split_brain.pause"
    if deployment.is_unknown("survives.partition"):
        return
    key = "check-guarantee" if system.margin_ns else "check-guarantee-without-pause"
    if system.margin_ns is None:
        key = "check-no-guarantee"
    yield say(key, margin=measured.figures[name].text, proviso=_proviso(deployment, name))
    yield system.explanation(name)
    _, beyond, number = measured.limits["pause", "stale"]
    if number is not None:
        yield say(
            "check-stale",
            size=Case("pause", beyond).size_text,
            proviso=_proviso(deployment, "survives.pause"),
        )


# Tables -----------------------------------------------------------------------------------------------


def _table(heading: str, titles: Iterable[str], rows: Iterable[Sequence[str]], *legend: str) -> Section:
    table = Table([Column(), *(Column(title, "number") for title in titles)], list(rows))
    return Section(heading, [table, *(Paragraph(text, minor=True) for text in legend)])


def _tables(found: Assessment, deployment: Deployment, measured: Measurement) -> Iterator[Block]:
    rows = [
        [str(each), "" if ok is None else measured.figures[each.figure].text, _VERDICTS[ok]]
        for each, ok in found.verdicts.items()
    ]
    if rows:
        yield Table([Column(), Column(kind="number"), Column()], rows)
    if found.proposal:
        heading = say("check-recommended" if found.recommended else "check-closest")
        yield _table(heading, ("now", "then", ""), _difference(deployment, measured, found.proposal))
    if found.before:
        yield _table(
            say("check-change"), ("before", "now", ""), _difference(deployment, found.before, measured)
        )
    if found.detail != "full":
        return
    if keys := deployment.guesses_behind(*measured.figures):
        yield Paragraph(say("check-tables-guessed", keys=keys))
    if isinstance(deployment.system, Database):
        yield _harms(measured)
    else:
        yield _failovers(measured)
        yield _limits(measured)
    for name, other in found.alternatives.items():
        heading = say("check-alternative", name=name)
        yield _table(heading, ("now", "then", ""), _difference(deployment, measured, other))


def _failovers(measured: Measurement) -> Section:
    system = measured.system
    first = system.cases()[0]
    rows = (
        [system.label(case), *(sample.figure("failover", name).text for name in system.statistics(first))]
        for case, sample in measured.samples.items()
    )
    return _table(say("check-failovers", runs=system.runs(first)), system.statistics(first), rows)


def _limits(measured: Measurement) -> Section:
    system = measured.system
    faults, kinds = dict.fromkeys(fault for fault, _ in measured.limits), system.limit_kinds("pause")
    rows = (
        [system.label(Case(fault)), *(_limit(measured, fault, kind) for kind in kinds)] for fault in faults
    )
    legend = say("check-legend-limits", runs=system.runs(Case("pause")))
    return _table(say("check-limits"), (_COLUMNS[kind] for kind in kinds), rows, legend)


def _limit(measured: Measurement, fault: str, kind: LimitKind) -> str:
    if (fault, kind) not in measured.limits:
        return ""
    if kind == "survives":
        return measured.figures[f"survives.{fault}"].text
    size, beyond, number = measured.limits[fault, kind]
    if kind == "stale":
        size = 0 if number is None else beyond
    return say("check-from", size=Case(fault, size).size_text) if size else say("check-not-seen")


def _harms(measured: Measurement) -> Section:
    rows = []
    for case, sample in measured.samples.items():
        replaced = f"{sum(each.is_replaced for each in sample.outcomes)}/{len(sample.outcomes)}"
        worst = [sample.figure(measure).text for measure in HARMS]
        if case.fault in WITHOUT_LAG:
            worst[1:] = "", ""
        rows.append([measured.system.label(case), replaced, sample.figure("outage", "p50").text, *worst])
    titles = ("failovers", "outage\np50", "outage\nmax", "lost\nwrites", "their\nperiod")
    legend = say("check-legend-harms", rate=WRITES_PER_SECOND, leader=measured.system.leader_noun)
    return _table(say("check-harms"), titles, rows, legend)


def _difference(deployment: Deployment, old: Measurement, new: Measurement) -> Iterator[list[str]]:
    """Yield a row for each setting in which two configurations differ, and for each figure of both."""
    for key, setting in deployment.settings.items():
        values = [each.system.values.get(key, setting.value) for each in (old, new)]
        if values[0] != values[1] and key not in new.system.derived:
            yield [setting.name or key, *map(setting.text, values), ""]
    if old.system.members != new.system.members:
        yield [f"{new.system.member_noun}s", str(old.system.members), str(new.system.members), ""]
    if not (old.is_stable and new.is_stable):
        yield ["stable leader", *("yes" if each.is_stable else "no" for each in (old, new)), ""]
    for name, figure in new.figures.items():
        if earlier := old.figures.get(name):
            label = say("check-guessed", figure=name) if deployment.guesses_behind(name) else name
            yield [label, earlier.text, figure.text, _direction(name, earlier, figure)]


def _direction(name: str, old: Figure, new: Figure) -> str:
    """Return "better", "worse" or "same", or "" if a lower bound leaves that open."""
    if min(old, new).censored:
        return ""
    if not max(old, new).censored and abs(new.value - old.value) <= SAME * old.value:
        return "same"
    return "better" if (new > old) == name.startswith(LIMITS) else "worse"


# What the figures rest on -----------------------------------------------------------------------------


def _attributed(group: Sequence[Deployment], lines: Sequence[Sequence[str]]) -> Iterator[str]:
    """Yield the lines of each election once. Those that apply only to some begin with their names."""
    for line in dict.fromkeys(chain(*lines)):
        names = [each.election.name for each, own in zip(group, lines, strict=True) if line in own]
        yield line if len(names) == len(group) else f"{', '.join(names)}: {line}"


def _notes(group: Sequence[Deployment], found: Assessment) -> Table:
    files = {each.election.location.file for each in group}
    sources: dict[str, dict[str, None]] = {}
    for setting in chain(*(each.settings.values() for each in group)):
        source = setting.source
        if setting.location and {setting.location.file} != files:
            source = f"{setting.location.file}, {source}"
        sources.setdefault(setting.spelled(), {})[source] = None
    parts = {
        "Settings": [f"{spelled} ({'; '.join(places)})" for spelled, places in sources.items()],
        "Notes": list(_attributed(group, [each.notes for each in group])),
    }
    if found.measured and found.measured.figures:
        parts["Assumed"] = ["; ".join(_attributed(group, [each.assumed for each in group]))]
    rows = [["" if n else label, line] for label, lines in parts.items() for n, line in enumerate(lines)]
    return Table([Column(), Column()], rows)
