"""The post-mortem that `explain` writes of one run, for someone who was not there.

It begins with the picture and the verdict. Four parts follow in plain words: what happened, for how long,
what damage was done, and what would have prevented it. All else is folded away, except for warnings.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter

from analysis.formatting import (
    capitalise,
    format_count,
    format_duration,
    format_instant,
    format_seconds,
    format_share,
    format_time_share,
)
from analysis.measures.facts import Facts
from analysis.measures.metrics import Metrics
from analysis.measures.outages import Outage
from analysis.render import (
    Answer,
    Block,
    Column,
    Conclusion,
    Finding,
    Lanes,
    NextStep,
    Paragraph,
    Section,
    Table,
)
from analysis.render.downtime import downtime_of, remarks_on
from analysis.render.faults import describe_accepted, name_fault
from analysis.summary.events import events_table
from analysis.summary.run_findings import ANOMALY_CODES
from analysis.summary.runs import anomaly_title
from analysis.verdict.conditions import check_zero
from analysis.verdict.doubts import list_doubts
from sim.trace.wording import join_words

_EVENTS_MAX = 12
_ALL_EVENTS_MAX = 500
_OUTAGES_MAX = 6
_HARMS = (
    *ANOMALY_CODES.values(), "anomaly", "fenced-sections-overlap", "fenced-split-brain",
    "declared-stale-read", "split-brain-at-end",
)  # fmt: skip
"""The findings that report damage, besides those that are unsafe or errors."""
_NOTES_ON_DOWNTIME = (
    "quorum-lost", "failover-impossible", "leader-never-served", "first-leader-disturbed",
    "only-leadership-measured", "rare-requests",
)  # fmt: skip
_NOTES_ON_HARM = ("asynchronous-replication",)
_SIMULATION = (
    "This is a simulation, not a record of a real system. It shows one run; with other timing, the same "
    "faults can have another outcome."
)


@dataclass(frozen=True, slots=True)
class IncidentAnalysis:
    """What `explain` has found out by simulating a run again.

    Attributes:
        finding: What it explains.
        cause: The sentences that name the faults that were needed for it.
        mechanism: The steps that led to it, as the terminal shows them.
        prevention: What would have prevented it, at which price.
        details: Folded sections with the evidence.
        steps: What the reader can do next.
        traced: The run with a full trace, from which the page takes its messages, if it could be traced.
    """

    finding: Finding
    cause: str
    mechanism: Sequence[Block]
    prevention: Sequence[Block]
    details: Sequence[Block]
    steps: Sequence[NextStep]
    traced: Metrics | None = None


def incident_page(
    picture: Lanes, answer: Answer, details: Sequence[Block], analysis: IncidentAnalysis
) -> Answer:
    """Return the post-mortem of a run.

    Args:
        picture: The lanes of the run.
        answer: What its summary says, with the steps of the run.
        details: Further folded sections.
        analysis: What `explain` has found out.
    """
    metrics = picture.metrics
    facts = metrics.facts
    findings = answer.findings
    happened = events_table(facts, _EVENTS_MAX, brief=True)
    happened = happened or [Paragraph("No fault was injected, and no leader was replaced.")]
    blocks = [
        Section("What happened", [*happened, Section("Step by step", analysis.mechanism)]),
        Section("For how long", [*_downtime(metrics), *_notes(findings, _NOTES_ON_DOWNTIME)]),
        Section(
            "What damage was done", [*_describe_damage(metrics, findings), *_notes(findings, _NOTES_ON_HARM)]
        ),
        Section("What would have prevented it", analysis.prevention),
        Section(
            "Details for engineers",
            [*_for_engineers(facts, answer), *analysis.details, *details],
            folded=True,
        ),
    ]
    subject = [
        *(paragraph for paragraph in answer.subject if not paragraph.minor),
        Paragraph(_SIMULATION, minor=True),
        *(
            Paragraph(f"replay: {step.command}", minor=True)
            for step in answer.steps
            if step.label == "replay"
        ),
    ]
    warnings = [finding for finding in answer.listed if finding.is_serious and not _reports_damage(finding)]
    conclusion = answer.conclusion and _conclusion(answer.conclusion, metrics, analysis)
    steps = [step for step in answer.steps if step.label != "replay"]
    return Answer(
        answer.title, subject, (), blocks, warnings, conclusion, steps, picture=picture, files=answer.files
    )


def _conclusion(verdict: Conclusion, metrics: Metrics, analysis: IncidentAnalysis) -> Conclusion:
    """Return what was explained, in the user's names, and its cause. What else the verdict says follows."""
    deciding = verdict.finding
    problem = _in_own_names(deciding, metrics) if deciding else ""
    if deciding and analysis.finding.code == deciding.code:
        sentences = [problem, analysis.cause, verdict.text]
    else:
        sentences = [_subject(analysis.finding, metrics), analysis.cause, problem, verdict.text]
    # An incident that is worth explaining is nothing that one passes.
    label = "CONCLUSION" if verdict.status == "pass" else verdict.label
    return Conclusion(verdict.status, label, " ".join(filter(None, sentences)))


def _subject(finding: Finding, metrics: Metrics) -> str:
    """Return the sentence that says what `explain` has explained, or "" if there is only one candidate."""
    facts = metrics.facts
    if finding.metric != "longest_outage":
        return _in_own_names(finding, metrics)
    if len(facts.outages) == 1:
        return ""
    longest = max(facts.outages, key=attrgetter("duration_ns"))
    return f"The longest outage began at {_time(longest.from_ns, facts)}."


def _time(at_ns: int, facts: Facts) -> str:
    return format_instant(at_ns, facts.start.time_of_day_ns)


def _notes(findings: Sequence[Finding], codes: Sequence[str]) -> list[Paragraph]:
    return [Paragraph(str(finding), minor=True) for finding in findings if finding.code in codes]


# For how long ---------------------------------------------------------------------------------------


def _downtime(metrics: Metrics) -> Iterator[Block]:
    facts = metrics.facts
    outages = facts.outages
    if metrics["availability"] is None:
        yield Paragraph("The downtime was not measured.")
        return
    yield Paragraph(_describe_period(facts, metrics["availability"]))
    if facts.downtime_after_end_ns:
        later = format_duration(facts.downtime_after_end_ns)
        if facts.ends_in_outage:
            later = f"at least {later}"
        yield Paragraph(f"The downtime after that was {later}.")
    if not outages:
        return
    longest = sorted(outages, key=attrgetter("downtime_ns"), reverse=True)[:_OUTAGES_MAX]
    rows = []
    for outage in sorted(longest, key=attrgetter("from_ns")):
        cause = "; ".join([_cause(outage), *remarks_on(outage)])
        rows.append([_time(outage.from_ns, facts), downtime_of(outage), cause])
    yield Table([Column("from", "number"), Column("downtime", "number"), Column("cause")], rows)
    if len(rows) < len(outages):
        yield Paragraph(f"These are the {len(rows)} outages with the most downtime.", minor=True)
    if any(outage.is_partial for outage in longest):
        yield Paragraph(
            "Downtime is averaged over all clients, so it is shorter than an outage that affects only some.",
            minor=True,
        )


def _describe_period(facts: Facts, availability: float) -> str:
    """Return the sentences on the downtime and the availability within the scenario's `duration`."""
    measured = facts.availability
    period = f"from {_time(measured.from_ns, facts)} to {_time(measured.to_ns, facts)}"
    if not measured.downtime_ns:
        return f"There was no downtime {period}."
    downtime = format_duration(measured.downtime_ns)
    total = f"The downtime was {downtime}"
    if facts.outages:
        if facts.ends_in_outage:
            total = f"The downtime was at least {downtime}"
        total += f", in {format_count(len(facts.outages), 'outage')}"
    share = format_time_share(availability)
    if facts.has_workload:
        return f"{total}. The service was available {share} of the time {period}."
    return f"{total}. There was a leader {share} of the time {period}."


def _cause(outage: Outage) -> str:
    if outage.fault:
        return name_fault(outage.fault)
    return "no fault" if outage.cause == "none" else outage.cause


# What damage was done -------------------------------------------------------------------------------


def _reports_damage(finding: Finding) -> bool:
    return finding.verdict == "fail" or finding.code in _HARMS


def _describe_damage(metrics: Metrics, findings: Sequence[Finding]) -> Iterator[Block]:
    facts = metrics.facts
    sentences = [_in_own_names(finding, metrics) for finding in findings if _reports_damage(finding)]
    if share := metrics["failed_writes"]:
        timeout = format_duration(facts.start.client_timeout_ns)
        failed = "failed, were lost" if metrics["lost_writes"] else "failed"
        sentences.append(f"{format_share(share)} of the writes {failed} or took over {timeout}.")
    yield from map(Paragraph, dict.fromkeys(sentences) or ["No damage was found, other than any downtime."])
    titles = {"split_brain_time": "split brain (two leaders that act at once)"} | {
        name: anomaly_title(name) for name in ANOMALY_CODES
    }
    codes = {finding.code for finding in findings}
    doubts = list_doubts(metrics)
    absent = []
    unchecked = []
    for name, title in titles.items():
        is_open = "simulation-failed" in codes or check_zero(metrics, doubts, name).outcome == "unknown"
        if name == "stale_writes" and metrics["same_term"]:  # a store cannot tell such leaders apart
            is_open = True
        if metrics[name] == 0 and not is_open:
            absent.append(title)
        elif metrics[name] == 0 or (metrics[name] is None and name in ("stale_writes", "lost_writes")):
            unchecked.append(title)
    if absent:
        yield Paragraph(f"Checked for {join_words(absent)}: none occurred in this run.")
    if unchecked:
        yield Paragraph(f"This simulation cannot tell whether there were {join_words(unchecked, 'or')}.")


def _in_own_names(finding: Finding, metrics: Metrics) -> str:
    """Return the text of a finding, with the nodes and times that the catalogue does not know."""
    facts = metrics.facts
    if finding.code == "lost-write" and (period := metrics["lost_write_period"]):
        return f"{finding} It had confirmed them over a period of {format_seconds(period)}."
    if finding.code == "stale-write" and facts.stale_writes:
        writes = facts.stale_writes
        nodes = join_words(list(dict.fromkeys(write.node for write in writes)))
        accepted = describe_accepted(writes, facts)
        return capitalise(f"{accepted} from {nodes}, which had already been replaced as leader.")
    is_overlap = finding.fields.get("property") == "exclusive_leadership"
    if facts.split_brain and (is_overlap or finding.code == "split-brain"):
        nodes = join_words(
            list(dict.fromkeys(node for incident in facts.split_brain for node in incident.nodes))
        )
        duration = format_seconds(metrics["split_brain_time"] or 0)
        return f"For {duration}, more than one node acted as leader (split brain): {nodes}."
    return str(finding)


# Details --------------------------------------------------------------------------------------------


def _for_engineers(facts: Facts, answer: Answer) -> Iterator[Section]:
    system = [paragraph for paragraph in answer.subject if paragraph.minor]
    yield Section("The system and its results", [*system, *answer.figures], folded=True, is_printed=True)
    if events := events_table(facts, _ALL_EVENTS_MAX):
        yield Section("All events", events, folded=True)
    if rows := [[finding.severity, str(finding), finding.code] for finding in answer.findings]:
        table = Table([Column(), Column(has_code=True), Column()], rows)
        yield Section("Findings and notes", [table, *answer.details], folded=True)
