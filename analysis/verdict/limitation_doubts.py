"""What the known limitations of a model could hide, and how much of it."""

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence

from analysis.formatting import format_seconds
from analysis.measures.election_time import TIMES
from analysis.measures.facts import Facts
from analysis.measures.metrics import METRICS, Metrics
from analysis.measures.timeline import unite
from analysis.verdict.doubt import Doubt, read_value, without_bound
from analysis.verdict.fixes import Fix
from analysis.verdict.problems import list_metrics_of_service, problem_of
from protocols.api import SECOND
from sim.trace.expectation import Expectation
from sim.trace.records import Delay, HiddenProblem, MetLimitation

HARM_NOT_SIMULATED = "harm-not-simulated"
_PROLONGED_BY_HANDOVERS = ("election_time", "handover_time", "downtime", "longest_outage", "availability")
_OF_ELECTIONS = ("leader_changes", "leadership_lost", "leaderships", "highest_term", "split_votes")
_FAILING_BY_DEFAULT = ("any problem", "split brain", "stale reads", "a lasting outage")


def find_limitations(metrics: Metrics) -> Iterator[Doubt]:
    """The run met a known limitation of the model that could hide a problem."""
    end = metrics.facts.end
    for limitation in end.deviations:
        if limitation.hides is None:
            continue
        name = limitation.name
        fields = {"name": name, "notice": limitation.warning, "hides": limitation.hides, "advice": ""}
        # To accept a limitation with a remedy would pass a scenario that has tested nothing.
        fix: Fix = dict(limitation.remedy or ())
        if limitation.remedy is None:
            fields["advice"] = " If you accept this limitation, the verdict applies only to the model."
            fix = {"accept": [*end.accepted, name]}
        if limitation.hides in _FAILING_BY_DEFAULT and not limitation.metrics:
            yield Doubt({}, f"model.{name}", fields, fix)
        yield Doubt(_find_worst(metrics, limitation), fields=fields, fix=fix)


def would_matter(hidden: HiddenProblem | None, metric: str) -> bool:
    """Return whether a problem that a model omits could turn a pass into a failure, if a metric is limited.

    >>> would_matter("stale reads", "downtime"), would_matter("a delay", "leader_changes")
    (True, False)
    """
    return hidden is not None and (hidden in _FAILING_BY_DEFAULT or metric in _list_hidden_metrics(hidden))


def _list_hidden_metrics(hidden: HiddenProblem) -> Iterable[str]:
    """Return the metrics that a problem would make worse."""
    match hidden:
        case "a slow handover":
            return _PROLONGED_BY_HANDOVERS
        case "a delay":
            return (name for name in list_metrics_of_service() if name not in _OF_ELECTIONS)
        case "outages" | "a lasting outage":
            return list_metrics_of_service()
        case "split brain":
            return (name for name in METRICS if name.startswith(("split_brain", "stale_writes")))
        case "stale reads":
            return (name for name in METRICS if problem_of(name) == "stale_reads")
        case "any problem":
            return METRICS


# The size of a delay --------------------------------------------------------------------------------


def _find_worst(metrics: Metrics, limitation: MetLimitation) -> dict[str, float]:
    assert limitation.hides is not None
    worst = without_bound(limitation.metrics or _list_hidden_metrics(limitation.hides))
    delayed = _add_delays(metrics, limitation.delays) if limitation.delays else {}
    return {name: delayed.get(name, value) for name, value in worst.items()}


def _add_delays(metrics: Metrics, delays: Sequence[Delay]) -> dict[str, float]:
    """Return the worst values of the metrics that some delays bound."""
    total_s = sum(delay.length_ns for delay in delays) / SECOND
    longest_s = _find_longest_chain_ns(metrics.facts, delays) / SECOND
    worst = {name: max(longest_s, read_value(metrics, name)) for name in (*TIMES, "longest_outage")}
    worst["downtime"] = read_value(metrics, "downtime") + total_s
    if period_s := metrics.facts.availability.period_ns / SECOND:
        worst["availability"] = max(0, read_value(metrics, "availability") - total_s / period_s)
    return worst


def _find_longest_chain_ns(facts: Facts, delays: Sequence[Delay]) -> int:
    """Return the longest outage that includes a delay. A delay and all that begins before it is over add up.

    Two delays of 30 s, each after a handover of 1 s, make 62 s if they are 20 s apart, and 31 s if 40 s.
    """
    spans = [(outage.from_ns, outage.to_ns) for outage in facts.outages]
    spans += [(change.from_ns, change.to_ns) for change in facts.leader_changes]
    parts = [(delay.from_ns, delay.length_ns, True) for delay in delays]
    parts += [(from_ns, to_ns - from_ns, False) for from_ns, to_ns in unite(spans)]
    longest_ns = begun_ns = over_ns = 0
    is_delayed = False
    for from_ns, length_ns, is_delay in sorted(parts):
        if from_ns > over_ns:
            begun_ns = over_ns = from_ns
            is_delayed = False
        over_ns += length_ns
        is_delayed |= is_delay
        if is_delayed:
            longest_ns = max(longest_ns, over_ns - begun_ns)
    return longest_ns


def offer_shorter_grace(metrics: Metrics, doubt: Doubt, limit: Expectation) -> Doubt:
    """Return the doubt of a limitation with the longest `grace_period` that meets a limit, if any does."""
    fields = doubt.fields or {}
    delays = next(each.delays for each in metrics.facts.end.deviations if each.name == fields["name"])
    longest_ns = max((delay.grace_ns for delay in delays), default=0)

    def misses_limit(grace_s: int) -> bool:
        shortened = [delay.with_grace(min(delay.grace_ns, grace_s * SECOND)) for delay in delays]
        worst = _add_delays(metrics, shortened).get(limit.metric)
        return worst is None or not limit.holds(worst)

    grace_s = bisect_left(range(1, longest_ns // SECOND + 1), True, key=misses_limit)
    if not grace_s or grace_s * SECOND == longest_ns:
        return doubt
    advice = (
        f" The process is killed after its grace_period of {format_seconds(longest_ns / SECOND)}. A shorter "
        "one meets the limit, if your supervisor waits no longer than that."
    )
    fix = {
        f"faults.{each.fault}.grace_period": grace_s for each in delays if each.grace_ns > grace_s * SECOND
    }
    return doubt._replace(fields={**fields, "advice": advice}, fix=fix)
