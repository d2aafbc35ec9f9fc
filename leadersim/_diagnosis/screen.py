"""The `Answer` of an explanation: what happened, which faults are needed, and what prevents it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any

from analysis.answers import (
    Answer,
    Block,
    Code,
    Column,
    Conclusion,
    Finding,
    Lanes,
    Paragraph,
    Section,
    Severity,
    Step,
    Table,
    say,
)
from analysis.formatting import format_instant
from analysis.result import Result
from analysis.summary.findings import UNTESTED
from leadersim._diagnosis.ablation import Ablation, Diagnosis
from leadersim._diagnosis.blame import Blame
from leadersim._diagnosis.injected import InjectedFault
from leadersim._diagnosis.mitigations import tolerated_findings
from leadersim._diagnosis.step import ChainStep
from leadersim._diagnosis.story import Story
from leadersim._replay_command import quoted
from protocols.api import SECOND
from sim.invariants import PROPERTIES

CHECKING_SEEDS = 300
"""With how many seeds the user is advised to try a mitigation."""
_BLAMES = {
    Blame.BUG: "blame-bug",
    Blame.ASSUMPTION: "blame-assumption",
    Blame.EXTENSION: "blame-extension",
    Blame.UNSAFE_SETTINGS: "blame-unsafe-settings",
    Blame.DEADLINE: "blame-deadline",
    Blame.SETTINGS_OR_BUG: "blame-settings-or-bug",
}


@dataclass(frozen=True, slots=True)
class Explained:
    """Everything that `explain` has found out about one finding.

    Attributes:
        replay: The command that repeats the run.
        command: The arguments of the command with which to try a setting, without a seed.
    """

    finding: Finding
    story: Story
    faults: Sequence[InjectedFault]
    diagnosis: Diagnosis
    blame: Blame | None
    replay: str
    command: Sequence[str]

    def as_dict(self) -> dict[str, Any]:
        """Return the part of the JSON output that needs a finding."""
        diagnosis = self.diagnosis
        return {
            "finding": self.finding.as_dict(),
            "blame": self.blame and self.blame.value,
            "runs": diagnosis.runs,
            "failures": diagnosis.failures,
            "significant": diagnosis.significant,
            "faults": [
                {
                    "faults": list(ablation.faults),
                    "names": [self.faults[index].name for index in ablation.faults],
                    "failures_without": ablation.failures_without,
                    "necessary": ablation.necessary,
                    "irrelevant": ablation.irrelevant,
                }
                for ablation in diagnosis.ablations
            ],
            "fault_classes": [
                {"name": fault_class.name, "runs": runs, "text": fault_class.instead}
                for fault_class, runs in diagnosis.fault_classes.items()
            ],
            "untested_fault_classes": list(diagnosis.untested_classes),
            "mitigations": [
                {"set": mitigation.setting, "runs": runs, "cost": {"text": mitigation.cost}}
                for mitigation, runs in diagnosis.mitigations.items()
            ],
            "minimal": self.story.minimal,
            "chain": [
                {
                    "at_s": step.at_ns / SECOND,
                    "key": step.key,
                    "fields": dict(step.fields),
                    "raw": step.is_raw,
                    "text": step.text,
                }
                for step in self.story.steps
            ],
        }


def nothing_to_explain(incident: Result) -> Answer:
    """Return the answer for a run without an outage or a finding that has a cause."""
    own = incident.summary._answer()
    conclusion = Conclusion("inconclusive", say("nothing-to-explain-label"), say("nothing-to-explain"))
    shown = [finding for finding in own.findings if finding.is_serious or finding in incident.notices]
    return Answer(own.title, own.subject, own.figures, (), shown, conclusion)


def answer(incident: Result, explained: Explained, verbose: bool = False) -> Answer:
    """Return the answer for a run that has something to explain. `verbose` adds the raw steps."""
    own = incident.summary._answer()
    happened = Section(say("heading-events"), list(_what_happened(incident, explained, verbose)))
    blocks = [*_faults(explained), *_conditions(explained.diagnosis), *_prevention(explained)]
    relevant = (f for f in own.findings if f.is_serious or f.code == "writes-not-replicated")
    others = [
        finding for finding in relevant if finding != explained.finding and finding.code not in UNTESTED
    ]
    others += [notice for notice in incident.notices if not notice.is_serious]
    conclusion = _conclusion(incident, explained)
    return Answer(own.title, own.subject, [happened], blocks, others, conclusion, list(_steps(explained)))


def as_page(incident: Result, explained: Explained) -> Answer:
    """Return the answer with the lanes and the raw steps."""
    shown, story = answer(incident, explained), explained.story
    blocks = list(shown.blocks)
    if story.traced is not None:
        blocks.append(Section(say("heading-lanes"), [Lanes(story.traced)]))
    if any(step.is_raw for step in story.steps):
        blocks.append(Section(say("heading-raw-steps"), [_chain(incident, story.steps)], folded=True))
    return replace(shown, blocks=blocks)


# What happened --------------------------------------------------------------------------------------


def _what_happened(incident: Result, explained: Explained, verbose: bool) -> Iterator[Block]:
    finding, story = explained.finding, explained.story
    sentences = [finding.text]
    if incident.verdict.ok and finding.severity in (Severity.UNSAFE, Severity.ERROR):
        sentences.append(say("allowed-by-scenario"))
    violated = explained.diagnosis.signature.name
    if explained.blame is Blame.BUG and violated in PROPERTIES:
        sentences.append(say("violated-property", meaning=PROPERTIES[violated]))
    yield Paragraph(" ".join(sentences))
    if steps := [step for step in story.steps if verbose or not step.is_raw]:
        yield _chain(incident, steps)
    if explained.blame is Blame.BUG and len(steps) < len(story.steps):
        yield Paragraph(say("see-raw-steps"), minor=True)
    if story.problem:
        yield Paragraph(say("chain-unavailable", problem=story.problem), minor=True)
    if finding.detail:
        yield Code(finding.detail.rstrip())


def _chain(incident: Result, steps: Sequence[ChainStep]) -> Table:
    """Return the steps as a table. It has milliseconds if tenths of a second would blur the story."""
    gaps = [later.at_ns - earlier.at_ns for earlier, later in pairwise(steps)]
    is_quick = sum(gaps[1:]) < 5 * SECOND  # the first step often only says who had been leading
    decimals = 3 if is_quick or any(step.is_raw for step in steps) else 1
    time_of_day_ns = incident.metrics.facts.start.time_of_day_ns
    rows = [[format_instant(step.at_ns, time_of_day_ns, decimals), step.text] for step in steps]
    return Table([Column(kind="number"), Column()], rows)


# What is needed, and what prevents it ---------------------------------------------------------------


def _faults(explained: Explained) -> Iterator[Block]:
    diagnosis, finding = explained.diagnosis, explained.finding
    counts = {"runs": diagnosis.runs, "failures": diagnosis.failures}
    if finding.metric == "longest_outage":
        reruns = Paragraph(say("reruns-outage", threshold=finding.fields["threshold"], **counts))
    else:
        reruns = Paragraph(say("reruns", **counts))
    if diagnosis.shift_ns:
        reruns = Paragraph(f"{reruns.text} {say('reruns-shifted', shift=diagnosis.shift_ns / SECOND)}")
    if not explained.faults:
        yield reruns
        return
    rows = [
        [
            *_label(explained.faults, ablation),
            say("count-of-runs", count=ablation.failures_without, runs=diagnosis.runs),
            say(_role(diagnosis, ablation)),
        ]
        for ablation in diagnosis.ablations
    ]
    columns = [
        Column(kind="number"),
        Column(say("column-fault")),
        Column(say("column-without"), "number"),
        Column(),
    ]
    yield Section(say("heading-faults"), [reruns, Table(columns, rows)])


def _label(faults: Sequence[InjectedFault], ablation: Ablation) -> tuple[str, str]:
    """Return the number and the name of a row."""
    numbers = [str(index + 1) for index in ablation.faults]
    if len(numbers) > 1:
        return "", say("fault-group-row", numbers=numbers)
    fault = faults[ablation.faults[0]]
    return numbers[0], say("fault-row", name=fault.name, timing=fault.timing)


def _role(diagnosis: Diagnosis, ablation: Ablation) -> str:
    """Return the key of the words for the part that a fault, or a group of faults, has played."""
    if ablation.necessary and not diagnosis.significant:
        return "fault-perhaps-needed"
    if ablation.necessary:
        return "fault-needed" if len(ablation.faults) == 1 else "fault-group-needed"
    if any(ablation.faults[0] in group.faults for group in diagnosis.necessary):
        return "fault-in-group"
    return "fault-not-needed" if ablation.irrelevant else "fault-undecided"


def _conditions(diagnosis: Diagnosis) -> Iterator[Section]:
    blocks: list[Block] = []
    if diagnosis.fault_classes:
        rows = [
            [fault_class.instead, say("count-of-runs", count=0, runs=runs)]
            for fault_class, runs in diagnosis.fault_classes.items()
        ]
        blocks.append(Table([Column(say("column-change")), Column(say("column-happens"), "number")], rows))
    elif diagnosis.other_classes:
        blocks.append(Paragraph(say("classes-not-needed", names=diagnosis.other_classes)))
    if diagnosis.untested_classes and len(diagnosis.fault_classes) < 2:
        key = "classes-no-time" if diagnosis.significant else "classes-too-rare"
        blocks.append(Paragraph(say(key, names=diagnosis.untested_classes)))
    if blocks:
        yield Section(say("heading-conditions"), blocks)


def _prevention(explained: Explained) -> Iterator[Section]:
    diagnosis, is_bug = explained.diagnosis, explained.blame is Blame.BUG
    if diagnosis.mitigations:
        rows = [
            [mitigation.setting, say("count-of-runs", count=0, runs=runs), mitigation.cost]
            for mitigation, runs in diagnosis.mitigations.items()
        ]
        columns = [
            Column(say("column-setting")),
            Column(say("column-happens"), "number"),
            Column(say("column-cost")),
        ]
        yield Section(say("heading-hiding" if is_bug else "heading-prevention"), [Table(columns, rows)])
    elif not is_bug:
        sentences = [
            say("no-mitigation" if diagnosis.tried else "no-mitigation-tried", tried=diagnosis.tried)
        ]
        if diagnosis.untried:
            sentences.append(say("mitigations-untried", untried=diagnosis.untried))
        yield Section(say("heading-prevention"), [Paragraph(" ".join(sentences))])


# The conclusion -------------------------------------------------------------------------------------


def _conclusion(incident: Result, explained: Explained) -> Conclusion:
    """Return a paragraph that can stand alone, at the top of a page or in a post-mortem."""
    diagnosis, summary = explained.diagnosis, incident.summary
    sentences = [explained.finding.text, *_causes(explained)]
    label = say("conclusion-label")
    if diagnosis.necessary and not diagnosis.significant:
        label = say("tentative-label")
        sentences.append(say("may-be-chance", failures=diagnosis.failures, runs=diagnosis.runs))
    if explained.blame is not None:
        sentences.append(say(_BLAMES[explained.blame], protocol=summary.protocol))
    if setting := _advice(explained):
        fields = explained.finding.fields
        if explained.finding.metric == "longest_outage":
            sentences.append(say("shortened-by", setting=setting, threshold=fields["threshold"]))
        else:
            sentences.append(say("prevented-by", setting=setting))
        if titles := _remaining(incident, explained):
            sentences.append(say("still-has", titles=titles))
    return Conclusion(summary.status, label, " ".join(sentences))


def _remaining(incident: Result, explained: Explained) -> list[str]:
    """Return the titles of the other harms that a mitigation was allowed to leave."""
    tolerated = tolerated_findings(incident, explained.finding.metric)
    others = (
        f for f in incident.summary.findings if f.code != explained.finding.code and f.code in tolerated
    )
    return [finding.title for finding in others if finding.severity in (Severity.UNSAFE, Severity.ERROR)]


def _causes(explained: Explained) -> Iterator[str]:
    """Yield the sentences that name the necessary faults."""
    necessary = explained.diagnosis.necessary
    if not necessary:
        if fault := explained.finding.fields.get("fault"):
            yield say("began-with", fault=fault)
        yield _without_cause(explained)
        return
    singles = _named(explained, [each.faults[0] for each in necessary if len(each.faults) == 1])
    groups = [each for each in necessary if len(each.faults) > 1]
    # Otherwise a fault that is not needed by itself may have a share in it.
    is_complete = len(singles) + len(explained.diagnosis.irrelevant) == len(explained.faults)
    if len(singles) == 1:
        yield say("caused-by-one" if is_complete else "needs-one", faults=singles)
    elif singles:
        yield say("caused-by-all" if is_complete else "needs-all", faults=singles)
    for index, group in enumerate(groups):
        key = "also-needs-some" if singles or index else "needs-some"
        yield say("caused-by-any" if group.any_is_enough else key, faults=_named(explained, group.faults))


def _without_cause(explained: Explained) -> str:
    if not explained.faults:
        return say("has-no-faults")
    for ablation in explained.diagnosis.ablations:
        if len(ablation.faults) == len(explained.faults):
            return say(
                "happens-without-faults", count=ablation.failures_without, runs=explained.diagnosis.runs
            )
    return say("no-fault-singled-out")


def _named(explained: Explained, indexes: Sequence[int]) -> list[str]:
    return [say("fault-numbered", name=explained.faults[index].name, number=index + 1) for index in indexes]


def _advice(explained: Explained) -> str:
    """Return the best setting that prevents the failure, or "". No setting fixes a bug."""
    if explained.blame is Blame.BUG:
        return ""
    return next((mitigation.setting for mitigation in explained.diagnosis.mitigations), "")


def _steps(explained: Explained) -> Iterator[Step]:
    if setting := _advice(explained):
        yield Step(
            "try", command=quoted([*explained.command, "--set", setting, "--seeds", str(CHECKING_SEEDS)])
        )
    else:
        yield Step("replay", command=explained.replay)
