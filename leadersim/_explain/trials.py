"""A setting that is tried against a failure, and what each of its runs says for and against it."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from math import inf
from statistics import fmean
from typing import NamedTuple

from analysis.confidence import Estimate
from analysis.render import Severity
from analysis.render.downtime import NOTABLE
from analysis.results.result import Result
from analysis.verdict.doubts import list_doubts
from analysis.verdict.phase_doubts import SHARED_TIMING, UNTESTED_PHASE
from leadersim._cases.editing import Case, put
from leadersim._explain.failure import FailureSignature
from leadersim._explain.mitigations import Mitigation
from leadersim._run.single import run_as_written
from protocols.api import SECOND
from sim.attempt import EXCEPTION
from sim.syntax.yaml_document import Document, parse_value
from sim.trace.expectation import HIGHER_IS_BETTER, Expectation

UNCHANGED = Mitigation((), "")
UNSAFE_SETTINGS = ("unsafe-settings", "stale-leader-after-partition", "no-safety-margin")
"""The broken rules with which settings are not recommended, even if no run shows harm."""
AT_RISK = "safety-not-guaranteed"
"""The finding that only the length of a timeout keeps a run safe. It must then not be traded for speed."""
UNMET = ("expectation-failed", "nothing-to-time", "precondition-failed")
"""The findings that a run does not meet the scenario's `expect:` or `preconditions:`."""


class Efficacy(StrEnum):
    """What a setting does, from the best to the worst."""

    CURE = "cure"  # no run had the failure
    SHORTENS = "shortens"  # it saves a large part of the downtime, but the outage may still occur
    STOPGAP = "stopgap"  # either of these, but only because a timeout outlasts these faults
    IMPROVEMENT = "improvement"  # it clearly helps, but less; never said of a breach of safety
    UNCONFIRMED = "unconfirmed"  # it looks better in the table, but further runs have not shown that
    NO_HELP = "no-help"
    REJECTED = "rejected"  # a run had another problem


_INSTANT_S = 0.01
CONFIRMED = (Efficacy.CURE, Efficacy.SHORTENS, Efficacy.STOPGAP)


class Rerun(NamedTuple):
    """What happened in one run. The times are None if an exception ended it."""

    has_failed: bool  # if an outage is explained, whether the run, unlike the user's, never recovered
    harm: float  # the downtime if an outage is explained, and else the amount, or 0 if it has not failed
    amount: float | None = None  # the value of the metric that is explained
    downtime_s: float | None = None
    split_brain_s: float | None = None
    objection: str = ""  # the code of a finding that speaks against the settings
    has_outage: bool = False  # whether any outage is about as long as the one that is explained
    lacks_trouble: bool = False  # whether a precondition asks for trouble that the run did not have
    doubt: str = ""  # the code of a finding with which the run is inconclusive, whatever the setting


@dataclass(frozen=True, slots=True)
class Trial:
    """A setting, and what came of it.

    Attributes:
        table: Its outcomes with the seeds of the table.
        confirming: Those of the whole scenario, with the user's seed and then with further ones.
        saved: By how much it reduced the mean harm with these further seeds, if they were compared.
        stretch: For a stopgap, how many times as long the faults must be for it to stop helping, at most.
        failover_s: The median failover time after a machine failure, without and with a longer timeout.
        is_cut: Whether the runs of the table cover only the incident, and not the whole scenario.
    """

    change: Mitigation
    table: Sequence[Rerun] = ()
    confirming: Sequence[Rerun] = ()
    verdict: Efficacy = Efficacy.NO_HELP
    saved: float | None = None
    stretch: int | None = None
    failover_s: tuple[Estimate, Estimate] | None = None
    is_cut: bool = False

    @property
    def objection(self) -> str:
        """The code of the first finding that speaks against it, or ""."""
        return next((each.objection for each in (*self.table, *self.confirming) if each.objection), "")

    @property
    def failures(self) -> int:
        """How many runs of the table have the failure."""
        return sum(outcome.has_failed for outcome in self.table)

    @property
    def has_relapsed(self) -> bool:
        """Whether a run of the whole scenario has the failure."""
        return any(outcome.has_failed for outcome in self.confirming)

    @property
    def has_split_brain(self) -> bool:
        """Whether two leaders overlap in the table, for more than the instant at the end of a pause."""
        return inf > self.mean("split_brain_s") >= _INSTANT_S

    def mean(self, name: str) -> float:
        """Return the mean of an attribute of the outcomes in the table, or infinity if none has it."""
        values = [value for outcome in self.table if (value := getattr(outcome, name)) is not None]
        return fmean(values) if values else inf


def adds_downtime(trial: Trial, present: Trial) -> bool:
    """Return whether a setting has notably more downtime in the table than the unchanged scenario."""
    return inf > trial.mean("downtime_s") > NOTABLE * present.mean("downtime_s") + 1


def measure(signature: FailureSignature, tolerated: Collection[str], case: Case) -> Rerun:
    """Run a test case, and return what speaks for and against its settings."""
    try:
        result = _for_judging(run_as_written(case, case["seed"], digest=False))
    except Exception:  # the setting is refused, or the protocol raises with it
        return Rerun(signature.name == EXCEPTION, inf, objection="simulation-failed")
    metrics = result.metrics
    downtime_s = metrics["downtime"] or 0
    if not metrics["not_recovered"]:  # how long a run waits in vain depends on the timeouts
        downtime_s += metrics.facts.downtime_after_end_ns / SECOND
    amount = metrics[signature.amount] if signature.amount else None
    if signature.period_ns is not None:
        has_failed = bool(metrics["not_recovered"]) and "not-recovered" not in tolerated
        harm = downtime_s
    else:
        has_failed = signature.find_in(result) is not None
        has_failed = has_failed or (signature.is_guaranteed and not signature.is_absent(case))
        harm = (amount or 1) if has_failed else 0
    # A run that has the failure fails its checks anyway, so only a breach of safety is news.
    objections = [each.code for each in result.findings if each.severity is Severity.UNSAFE]
    if not has_failed:
        objections += _list_objections(result, signature.amount)
    against = (code for code in objections if code not in tolerated)
    outcome = Rerun(has_failed, harm, amount, downtime_s, metrics["split_brain_time"], next(against, ""))
    limit = signature.condition if signature.period_ns else None
    trouble = filter(_asks_for_trouble, result.scenario.preconditions if result.scenario else ())
    return outcome._replace(
        has_outage=limit is not None and limit.holds(metrics["longest_outage"]) is False,
        doubt=next(_list_doubted(result), ""),
        lacks_trouble=any(not each.holds(metrics[each.metric]) for each in trouble),
    )


def _list_doubted(result: Result) -> Iterator[str]:
    """Yield the codes of the findings that leave a check of a run unknown, unless another seed decides it."""
    checks = result._summary.checks
    return (each.reason for each in checks if each.outcome == "unknown" and not each.one_seed_suffices)


def _asks_for_trouble(precondition: Expectation) -> bool:
    """Return whether a cure may well miss a precondition, such as `leader_changes >= 1`."""
    return not precondition.holds(0) and precondition.metric not in HIGHER_IS_BETTER


def _list_objections(result: Result, metric: str) -> Iterator[str]:
    """Yield the codes of the findings that speak against a run's settings, even if its scenario expects them.

    A setting that brings a doubt about, on the run or on the `metric` that is explained, may only evade the
    test. A doubt that another seed can settle says nothing about the setting.
    """
    checks = result._summary.checks
    by_chance = {check.reason for check in checks if check.outcome == "unknown" and check.one_seed_suffices}
    for finding in result.findings:
        is_bad = finding.verdict != "pass" or finding.code in (*UNSAFE_SETTINGS, AT_RISK)
        if is_bad and finding.code not in by_chance:
            yield finding.code
    for doubts in result._summary.list_doubts(metric).values():
        yield from (doubt.code for doubt in doubts if not doubt.one_seed_suffices)


def _for_judging(result: Result) -> Result:
    """Return a run with the checks by which its settings are judged.

    They lack `>= 0`, which hides what the run left unknown, and the preconditions that ask for trouble.
    """
    limits = [condition for condition in result.expect or () if not condition.allows_any]
    preconditions = [each for each in result.preconditions or () if not _asks_for_trouble(each)]
    return replace(result, expect=limits, preconditions=preconditions)


def tolerated_findings(incident: Result, explained: str) -> frozenset[str]:
    """Return the codes of the findings that do not count against a mitigation, which cannot prevent them.

    `explained` is the metric of the finding that it has to prevent.
    """
    found = _for_judging(incident).findings
    tolerated = {finding.code for finding in found if finding.severity is Severity.INCONCLUSIVE}
    codes = {finding.code for finding in found}
    tolerated |= codes & {*UNSAFE_SETTINGS}
    tolerated |= {doubt.code for doubt in list_doubts(incident.metrics) if not doubt.is_settled}
    tolerated |= {UNTESTED_PHASE, SHARED_TIMING}  # the reruns move the faults themselves
    if explained != "longest_outage":  # a write that is still on its way may be the very harm
        tolerated.discard("stale-writes-pending")
    if incident.metrics["not_recovered"]:  # the faults may have ended the cluster for good
        tolerated.update(["not-recovered", "outages-recurring"])
    if any(span.start.random for span in incident.metrics.facts.faults):  # some seeds are unlucky
        tolerated.update(["ended-too-early", "nothing-written"])
    if explained == "lost_writes" and incident.scenario and incident.scenario.protocol.spec.replication:
        # Synchronous replication saves the writes of a replaced primary, but that remains a primary.
        tolerated |= codes & {"split-brain"}
    if incident.verdict.ok and explained != "longest_outage":  # the scenario may demand the very harm
        tolerated.update(UNMET)
    return frozenset(tolerated)


def changed(case: Case, *settings: str) -> Case:
    """Return the test case with settings applied, each given as `--set` takes it."""
    for setting in settings:
        dotted, _, written = setting.partition("=")
        case = put(case, tuple(dotted.split(".")), parse_value(written, Document(setting, {})))
    return case
