"""Where the real system can be worse than the figures of a check, which then does not pass."""

from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from analysis.formatting import format_seconds
from analysis.grouping import group_by
from analysis.render.finding import MODEL_LIMIT
from analysis.verdict.limitation_doubts import would_matter
from leadersim._addons.check.deployment import Deployment
from leadersim._addons.check.election import FileFinding, write_accept
from leadersim._addons.check.measurements import Measurement
from leadersim._addons.check.requirements import Requirement
from leadersim._addons.check.systems.base import TIMES, FigureName
from leadersim._addons.check.systems.coordination import LeaseSystem
from protocols.api import SECOND
from sim import accuracy
from sim.trace.records import MetLimitation

_METRICS = {
    "graceful_stop": "handover_time",
    "survives": "leadership_lost",
    "no_split_brain": "split_brain_time",
    "lost_writes": "lost_writes",
    "lost_write_period": "lost_write_period",
}
"""The metric of a run that a group of figures is about. All other groups are about downtime."""


def report_deviation(
    deployment: Deployment, met: MetLimitation, figures: Iterable[FigureName]
) -> FileFinding:
    """Return the finding of a limitation that the runs behind these figures have met.

    It is inconclusive if the figures are those of another failover than the user's files describe.
    """
    fields: dict[str, Any] = {"name": met.name, "notice": met.warning}
    needs_dcs = met.name == "other-dcs" and any(map(deployment.system.inconclusive_reason, figures))
    if (needs_dcs or met.name == "blocking-scripts") and met.name not in deployment.election.options.accepted:
        return deployment.finding("setting-beyond-model", **fields, accept=write_accept(met.name))
    return deployment.finding(MODEL_LIMIT, **fields, hides=met.hides)


def apply_accept(finding: FileFinding, accepted: Container[object]) -> FileFinding:
    """Return a finding about a setting as a mere warning, if the user has accepted it."""
    if "accept" not in finding.fields or finding.fields["name"] not in accepted:
        return finding
    notice = finding.fields.get("notice") or "The results assume that the members sync their logs."
    return replace(finding, code=MODEL_LIMIT, fields={"name": finding.fields["name"], "notice": notice})


def explain_uncovered(deployment: Deployment, figure: FigureName) -> str:
    """Return why the runs leave out a part of what a figure stands for, unless the user has accepted that."""
    system = deployment.system
    election = deployment.election
    covers_stop = "graceful_stop" in figure or figure == ("outage", "any")
    if figure.group == "failover_time" and isinstance(system, LeaseSystem) and not system.has_standby:
        name, reason = "no-standby", "With one replica, nobody takes over if the machine dies. Run two"
    elif covers_stop and any(finding.code == "wal-archiving" for finding in election.findings):
        name, reason = "wal-archiving", "WAL archiving can prevent this failover. Raise the limit on the lag"
    else:
        return ""
    return "" if name in election.options.accepted else f"{reason}, or pass {write_accept(name)}."


def doubt_requirement(deployment: Deployment, met: Requirement, behind: Measurement) -> Iterator[FileFinding]:
    """Yield a finding for each limitation that could hide that the real system misses a requirement."""
    metric = _METRICS.get(met.figure.group, "downtime")
    figure = behind.figures[met.figure]
    grace_s = deployment.election.grace_s
    for name, of_runs in group_by(behind.deviations, lambda each: each.name).items():
        # The runs have no `expect:`, so they have not met the conditions that ask for a limit.
        hides = of_runs[0].hides or accuracy.find_hidden(deployment.system.spec.deviations_of, name, metric)
        if not would_matter(hides, metric) or name in deployment.election.options.accepted:
            continue
        size = ""
        if of_runs[0].delays and grace_s is not None and met.figure.group in (*TIMES, "outage"):
            worst_s = figure.value + _measure_longest_delay_s(of_runs, grace_s)
            if met.is_met_by(figure._replace(value=worst_s)):
                continue
            size = f" At worst, it is {format_seconds(worst_s)}."
            if any(delay.grace_ns for delay in of_runs[0].delays):
                size += f" That includes {grace_s}s until the process is killed."
        accept = write_accept(name)
        yield deployment.finding(
            "requirement-beyond-model", requirement=str(met), name=name, hides=hides, size=size, accept=accept
        )


def _measure_longest_delay_s(of_runs: Sequence[MetLimitation], grace_s: int) -> float:
    totals_ns = (sum(delay.with_grace(grace_s * SECOND).length_ns for delay in run.delays) for run in of_runs)
    return max(totals_ns) / SECOND
