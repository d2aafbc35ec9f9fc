"""The summaries of a sweep as text: one configuration by fault, or a table of several configurations."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from analysis.confidence import Estimate
from analysis.formatting import format_duration, three_digits
from analysis.measures.failovers import FailoverGroup
from analysis.measures.metrics import format_metric
from leadersim.cli.output.console import columns, current_look
from leadersim.cli.output.wording import after, when, wrapped
from leadersim.sweeps.grid import Configuration
from leadersim.sweeps.summary import DAMAGE, EARLY, Summary
from protocols.api import SECOND


def configuration_summary(summary: Summary) -> str:
    """Return the conclusions about one configuration, and a table with a row per fault."""
    answer = [
        f"{name.replace('_', ' ').capitalize()} in {summary.affected[name]} of {summary.runs} runs."
        for name in DAMAGE
        if summary.affected[name]
    ]
    failovers, handovers = summary.failovers(), summary.failovers(planned=True)
    if failovers:
        times = f"{_median(failovers)}, at worst in {_longest(failovers)}"
        cause = after(failovers.cause, summary.configuration.load().faults)
        answer.append(f"After {cause} the cluster is back in {times}.")
    if handovers:
        answer.append(f"A planned handover takes {_median(handovers)}, at worst {_longest(handovers)}.")
    if not failovers and not handovers:
        answer.append(f"The cluster never lost its leader in {summary.runs} runs.")
    if failovers and failovers.not_recovered:
        answer.append(f"No leader again in {failovers.not_recovered} of {summary.runs} runs.")
    text = "".join(f"{wrapped(line)}\n" for line in answer)
    faults = summary.configuration.load().written.get("faults", ())
    causes = Counter(group.cause for group in summary.by_fault if not group.planned)
    rows = [
        (
            (group.cause or "none")
            + (", planned" if group.planned else "")
            + (
                f" {when(faults[group.fault])}" if group.fault is not None and causes[group.cause] > 1 else ""
            ),
            _median(group),
            interval(group.median) or "unknown",
            _longest(group),
            f"{len(group.durations)} of {summary.runs}",
        )
        for group in summary.by_fault
    ]
    head = ("fault", "median", "95 % confidence interval", "worst", "runs affected")
    return text + ("\n" + columns(head, rows, current_look()) if rows else "")


def _median(group: FailoverGroup) -> str:
    return format_duration(group.median.value * SECOND)


def _longest(group: FailoverGroup) -> str:
    return ("> " if group.not_recovered else "") + format_duration(group.worst * SECOND)


def interval(estimate: Estimate) -> str:
    """Return the confidence interval of a duration, such as `0.18 s to 0.20 s`, or "" if it has none."""
    if estimate.low is None or estimate.high is None:
        return ""
    return f"{format_duration(estimate.low * SECOND)} to {format_duration(estimate.high * SECOND)}"


def comparison_table(summaries: Sequence[Summary], marks: Mapping[int, str] | None = None) -> str:
    """Return a table with a row per configuration. `marks` maps row numbers to annotations."""
    names, labels = _labels([summary.configuration for summary in summaries])
    goal = summaries[0].goal
    head = [*names, "without a leader, per run" if goal == "downtime" else f"{goal}, mean"]
    rows = [[*label, _goal(summary)] for label, summary in zip(labels, summaries, strict=True)]

    def column(name: str, values: Iterable[str]) -> None:
        head.append(name)
        for row, value in zip(rows, values, strict=True):
            row.append(value)

    for name in DAMAGE:
        if any(summary.affected[name] for summary in summaries) or (
            marks is not None and name == "stale_writes" and summaries[0].measured[name]
        ):
            column(
                name.replace("_", " ") + " in",
                (f"{summary.affected[name]} of {summary.runs}" for summary in summaries),
            )
    # The column is redundant if every failure is a stale write.
    if any(
        summary.verdicts["pass"] + summary.affected["stale_writes"] < summary.runs for summary in summaries
    ):
        column("passed", (f"{summary.verdicts['pass']} of {summary.runs}" for summary in summaries))
    if marks:
        column("", (marks.get(number, "") for number in range(len(summaries))))
    groups = [summary.failovers() for summary in summaries]
    column("longest", ("-" if group is None else _longest(group) for group in groups))
    rates = (summary.mean("messages_per_second") for summary in summaries)
    column("messages/s", ("-" if rate is None else three_digits(rate.value) for rate in rates))
    return columns(head, rows, current_look())


def _goal(summary: Summary) -> str:
    """Return the mean of the metric to minimise; for downtime, with its confidence interval in brackets."""
    mean = summary.mean()
    if mean is None:
        return "-"
    if summary.goal != "downtime":
        return format_metric(summary.goal, mean.value)
    limits = interval(mean)
    return format_duration(mean.value * SECOND) + (f"  ({limits})" if limits else "")


def _labels(configurations: Sequence[Configuration]) -> tuple[list[str], list[list[str]]]:
    """Return the settings that differ between configurations (at least the protocol) and their values."""
    names = ["scenario", "protocol", *(path.rpartition(".")[2] for path in configurations[0].varied)]
    differ = [
        i for i in range(len(names)) if len({configuration.key[i] for configuration in configurations}) > 1
    ] or [1]
    return [names[i] for i in differ], [
        [configuration.key[i] for i in differ] for configuration in configurations
    ]


def why_not_comparable(summary: Summary, name: str) -> str:
    """Return a sentence that explains why a configuration is left out of the ranking."""
    if not summary.affected[EARLY]:
        return f"{name} cannot be compared: nothing was measured."
    return (
        f"{name} cannot be compared: no leader worked yet when the faults began, "
        f"in {summary.affected[EARLY]} of {summary.runs} runs. Let them begin later."
    )


def mean_goal(summary: Summary) -> float:
    """Return the mean of the metric to minimise. The configuration must have measured it."""
    mean = summary.mean()
    assert mean is not None, "only configurations that measured the goal are ranked"
    return mean.value


def is_slower(other: Summary, best: Summary) -> bool:
    """Return whether the confidence interval of the paired difference lies above 0."""
    difference = other.minus(best)
    return difference is None or (difference.value if difference.low is None else difference.low) > 0
