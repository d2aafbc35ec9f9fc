"""Measures what a mitigation costs: slower failovers, more downtime, or a leader that is deposed sooner."""

from dataclasses import replace

from analysis.formatting import format_duration, format_seconds
from analysis.render.downtime import NOTABLE
from analysis.result import Result
from leadersim._explain.mitigations import UNKNOWN_COST, Mitigation
from leadersim._run.loading import load
from leadersim._run.single import run_as_written
from leadersim._run.trials import deposing_ns, median_failover_s
from protocols.api import SECOND
from sim.scenario import Scenario


def measure_costs(mitigation: Mitigation, scenario: Scenario) -> Mitigation:
    """Return a mitigation with the harm that it leaves in the scenario's run, and with its measured costs."""
    changed = load(scenario, mitigation.settings)
    mitigation = _with_cost_of_timeouts(mitigation, scenario, changed)
    try:
        before = run_as_written(scenario, seed=scenario.seed)
        after = run_as_written(changed, seed=scenario.seed)
    except Exception:  # the protocol raises, so there is no whole run to compare with
        return mitigation
    remaining = tuple(finding.title for finding in after.findings if finding.verdict == "fail")
    cost = mitigation.cost
    before_s = _measure_whole_downtime_s(before)
    after_s = _measure_whole_downtime_s(after)
    if after_s > NOTABLE * before_s + 1:
        others = "other costs are not known" if cost == UNKNOWN_COST else cost
        cost = f"the downtime of this run is {_contrast(after_s, before_s)}; {others}"
    return replace(mitigation, cost=cost, remaining=remaining, outage_s=after.metrics["longest_outage"] or 0)


def _measure_whole_downtime_s(result: Result) -> float:
    """Return the downtime, including any that a longer timeout has pushed beyond the `duration`."""
    return (result.metrics["downtime"] or 0) + result.metrics.facts.downtime_after_end_ns / SECOND


def _with_cost_of_timeouts(mitigation: Mitigation, scenario: Scenario, changed: Scenario) -> Mitigation:
    """Return a mitigation with what trials show its longer or shorter timeouts to cost."""
    if mitigation.delays_failover:
        before_s = median_failover_s(scenario)
        after_s = median_failover_s(changed)
        if before_s is not None and after_s is not None:
            cost = f"the median failover after a machine failure takes {_contrast(after_s, before_s)}"
            return replace(mitigation, cost=cost, failover_s=(before_s, after_s))
    elif mitigation.hastens_failover and not scenario.protocol.spec.is_hosted:  # its trials take too long
        before_ns = deposing_ns(scenario, {"pause": "leader"})
        after_ns = deposing_ns(changed, {"pause": "leader"})
        if before_ns is not None and after_ns is not None and after_ns < before_ns:
            times = f"{format_duration(after_ns)} instead of {format_duration(before_ns)}"
            return replace(mitigation, cost=f"a pause of about {times} is enough to depose a leader")
    return mitigation


def _contrast(after_s: float, before_s: float) -> str:
    return f"{format_seconds(after_s)} instead of {format_seconds(before_s)}"
