"""The doubts whether the simulation could have shown a problem at all."""

from collections.abc import Iterable, Iterator

from analysis.measures.metrics import Metrics
from analysis.verdict.doubt import Doubt, without_bound
from analysis.verdict.fixes import Fix
from analysis.verdict.problems import list_metrics_of_service
from protocols.api import SECOND
from sim.trace.expectation import VIOLATION_PREFIX
from sim.trace.records import HiddenProblem, ReadsChecked

HARM_NOT_SIMULATED = "harm-not-simulated"
_PROLONGED_BY_HANDOVERS = ("election_time", "handover_time", "downtime", "longest_outage", "availability")


def find_overload(metrics: Metrics) -> Iterator[Doubt]:
    """The workload overloaded a node, although no fault had slowed it down."""
    if overload := metrics.facts.overload:
        yield Doubt({}, "overload", {"node": overload.node, "since": overload.since_ns / SECOND})


def find_unwatched_invariants(metrics: Metrics) -> Iterator[Doubt]:
    """The trace level is `off`, so no invariant was checked."""
    if metrics.facts.run.level == "off":
        yield Doubt({}, "invariants", {})


def find_unobserved_guarantees(metrics: Metrics) -> Iterator[Doubt]:
    """The protocol declares a guarantee, but does not report what is needed to check it."""
    for name, lack in metrics.facts.end.unobserved:
        yield Doubt({}, VIOLATION_PREFIX + name, {"property": name, "needed": lack})


def find_skipped_liveness(metrics: Metrics) -> Iterator[Doubt]:
    """The scenario has `liveness:`, but the run did not get to check it."""
    skipped = metrics.facts.end.skipped
    for name in skipped:
        yield Doubt({}, VIOLATION_PREFIX + name, {"properties": ", ".join(skipped)})


def find_limitations(metrics: Metrics) -> Iterator[Doubt]:
    """The run met a known limitation of the model that could hide a problem."""
    end = metrics.facts.end
    for limitation in end.deviations:
        if limitation.hides is None:
            continue
        name = limitation.name
        # To accept a limitation with a remedy would pass a scenario that has tested nothing.
        if limitation.remedy is None:
            advice = " If you accept this limitation, the verdict applies only to the model."
            fix: Fix = {"accept": [*end.accepted, name]}
        else:
            advice = ""  # the warning says what to change
            fix = dict(limitation.remedy)
        fields = {"name": name, "notice": limitation.warning, "hides": limitation.hides, "advice": advice}
        yield Doubt(without_bound(_list_hidden_metrics(limitation.hides)), f"model.{name}", fields, fix)


def _list_hidden_metrics(hidden: HiddenProblem) -> Iterable[str]:
    """Return the metrics that a problem would make worse, or none if it fails a run by default."""
    if hidden == "a slow handover":
        return _PROLONGED_BY_HANDOVERS
    return list_metrics_of_service() if hidden == "outages" else ()


def would_matter(hidden: HiddenProblem | None, limited: Iterable[str]) -> bool:
    """Return whether a problem that a model omits could turn a pass into a failure, given some limits.

    >>> would_matter("stale reads", []), would_matter("outages", []), would_matter("outages", ["downtime"])
    (True, False, True)
    """
    if hidden is None:
        return False
    names = set(_list_hidden_metrics(hidden))
    return not names or not names.isdisjoint(limited)


def find_unused_latency(metrics: Metrics) -> Iterator[Doubt]:
    """`network.latency` reaches no link, and could be longer than the latency between regions."""
    if latency := metrics.facts.start.unused_latency:
        fix = {"network.latency": "0s", "network.regions.jitter": latency} if latency != "..." else {}
        yield Doubt({}, "network.latency", {"value": latency}, fix)


def find_unchecked_reads(metrics: Metrics) -> Iterator[Doubt]:
    """The reads could not be checked for staleness."""
    for reads in metrics.facts.of(ReadsChecked):
        if reads.obstacle:
            yield Doubt(without_bound(["stale_reads"]), fields={"reason": reads.obstacle})
