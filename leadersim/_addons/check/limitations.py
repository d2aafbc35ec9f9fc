"""Whether the known limitations of a model leave a requirement undecided that its figures meet."""

from collections.abc import Iterator, Sequence

from analysis.formatting import format_seconds
from analysis.grouping import group_by
from analysis.verdict.limitation_doubts import would_matter
from leadersim._addons.check.deployment import Deployment
from leadersim._addons.check.election import ACCEPT, FileFinding
from leadersim._addons.check.measurements import Measurement
from leadersim._addons.check.requirements import Requirement
from leadersim._addons.check.systems.base import TIMES
from protocols.api import SECOND
from sim import accuracy
from sim.interface import Argument
from sim.trace.records import MetLimitation

_METRICS = {
    "graceful_stop": "handover_time",
    "survives": "leadership_lost",
    "no_split_brain": "split_brain_time",
    "lost_writes": "lost_writes",
    "lost_write_period": "lost_write_period",
}
"""The metric of a run that a group of figures is about. All other groups are about downtime."""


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
        accept = Argument.SETTINGS.given(ACCEPT + name)
        yield deployment.finding(
            "requirement-beyond-model", requirement=str(met), name=name, hides=hides, size=size, accept=accept
        )


def _measure_longest_delay_s(of_runs: Sequence[MetLimitation], grace_s: int) -> float:
    totals_ns = (sum(delay.with_grace(grace_s * SECOND).length_ns for delay in run.delays) for run in of_runs)
    return max(totals_ns) / SECOND
