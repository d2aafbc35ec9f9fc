"""Put into words what a run recorded, and why a check is not ok. Findings decide nothing.

`analysis.summary.findings` counts them over many runs, and adds those that only all runs together can show.
"""

from collections.abc import Iterator, Sequence
from operator import attrgetter

from analysis.formatting import format_instant, format_seconds, format_value
from analysis.grouping import group_by
from analysis.measures.columns import Row
from analysis.measures.facts import Facts
from analysis.measures.late_writes import was_replaced_while_absent
from analysis.measures.metrics import METRICS, Metrics, anomaly_metric, format_metric
from analysis.measures.outage_reasons import OutageReason
from analysis.measures.outages import find_ongoing_outage_ns
from analysis.portable_paths import hide_folders
from analysis.render import Severity
from analysis.render.finding import CODE_OF_ANOMALY, MODEL_LIMIT, Finding, violation_code
from analysis.summary.excuses import find_excused_violations
from analysis.verdict.check import OUTCOMES, CheckResult, verdict_of
from analysis.verdict.doubt import Doubt
from analysis.verdict.evidence import check_doubt
from analysis.verdict.limitation_doubts import HARM_NOT_SIMULATED
from protocols.api import SECOND
from sim.trace.expectation import VIOLATION_PREFIX, split_percentile
from sim.trace.records import (
    AnomalyDetected,
    ErrorLogged,
    LinksCut,
    MetLimitation,
    ProcessRaised,
    ProcessWaiting,
    ReadsChecked,
    ReasonLogged,
    StateLost,
    Violated,
    WriteReachedStore,
)
from sim.trace.rules import LOST_COMMIT
from sim.workloads.registry import BUILT_IN

ANOMALY_CODES = {anomaly_metric(anomaly): code for anomaly, code in CODE_OF_ANOMALY.items()}
"""The metrics that count anomalies, the most severe first, each with the code of its finding."""
WRITES_CHECKED = "writes-checked"
_STUCK = ("convergence", "progress", "lasting_split")
"""The liveness properties that a hosted program violates by waiting forever."""
LOGGED_ERRORS_MAX = LOSSES_MAX = 3
_BOUNDS = {"clock_rate": "clock drift", "clock_error": "clock error", "delay": "message delay"}
_NEEDS_STORE = "It needs a workload that writes to an external store, such as external-store."
_HOW_TO_MEASURE = {
    "stale_writes": _NEEDS_STORE,
    "rejected_writes": _NEEDS_STORE,
    "lost_writes": (
        "The workloads database-primary and distributed-lock count lost writes. "
        "With any other workload, check stale_writes instead."
    ),
    "lost_write_period": (
        "It needs the workload database-primary and a protocol with replicas, such as redis-sentinel."
    ),
    "stale_reads": "It needs the workload database-primary with `reads` above 0%.",
    "anomalies.updates_overwritten": "It needs the workload database-primary with an external store.",
}
"""The metrics for which it is not enough to name one workload."""


def findings_of(metrics: Metrics, checks: Sequence[CheckResult]) -> list[Finding]:
    """Return the findings of a run, apart from those that `explain_check` adds."""
    findings = [*_find_all(metrics), *find_excused_violations(metrics.facts, checks)]
    if all(check.reason != "fault-outlasts-run" for check in checks):
        findings += _find_unseen_ends(metrics.facts)
    has_trouble = verdict_of(checks) != "pass" or any(each.severity is Severity.ERROR for each in findings)
    if has_trouble:  # healthy programs log errors too
        findings += [*_find_logged_errors(metrics.facts), *_find_lost_state(metrics.facts)]
    if verdict_of(checks) in ("pass", "unsafe_as_expected"):
        findings += _find_whether_writes_were_checked(metrics.facts)
    return findings


def explain_check(check: CheckResult, findings: Sequence[Finding], total: int = 1) -> Finding:
    """Return why a check of `total` runs is not ok. That is one of their `findings`, if any says it."""
    for finding in findings:
        is_of_metric = not check.reason and finding.metric == check.name
        if is_of_metric or (finding.code, finding.fields) == (check.reason, check.fields):
            return finding
    fields = check.fields
    if fields is None:
        fields = {"name": check.name, "expected": check.limit, "measured": format_observation(check)}
        if check.never_recovered:
            fields["measured"] = "lower, because the outage never ended"
        if check.reason == "downtime-unfinished":
            fields["advice"] = _advise_earlier_fault(check)
        if check.reason == "expectation-undecided":
            fields["reason"] = _explain_undecided(check)
    if check.reason == HARM_NOT_SIMULATED and check.worst is not None:
        worst = format_metric(split_percentile(check.name, METRICS)[0], check.worst)
        fields = {**fields, "advice": f" At worst, {check.name} is {worst}.{fields['advice']}"}
    if total > 1 and check.seed is not None:
        fields = {**fields, "runs": check.runs, "total": total}
    return Finding(check.reason or "expectation-failed", fields, check.seed)


def explain_doubt(doubt: Doubt, metric: str) -> Finding:
    """Return the finding of a doubt about a metric that has no limit of its own."""
    check = check_doubt(doubt._replace(is_settled=False), [metric])
    return explain_check(check._replace(name=metric, limit="any limit"), ())


def _advise_earlier_fault(check: CheckResult) -> str:
    """Return a sentence if an earlier fault would decide a check, and a longer run is not suggested."""
    # A limit on the downtime can exceed the whole `duration`, and then no earlier fault reaches it.
    is_downtime = split_percentile(check.name, METRICS)[0] == "downtime"
    return "" if is_downtime or "duration" in check.fix else " Inject the fault earlier."


def _explain_undecided(check: CheckResult) -> str:
    """Return sentences on why the runs have no final value for an expectation, and what would give one."""
    if check.observed is not None:
        return f"The run ended before its final value was known ({format_observation(check)} so far)."
    metric = split_percentile(check.name, METRICS)[0]
    return f"The run did not measure it. {_describe_how_to_measure(metric)}".strip()


def _describe_how_to_measure(metric: str) -> str:
    """Return a sentence that names the workload which measures a metric, or "" if it needs none."""
    if metric in _HOW_TO_MEASURE:
        return _HOW_TO_MEASURE[metric]
    if metric == "failed_writes" or metric.startswith(("latency.", "operations")):
        return "It needs a workload whose clients send requests, such as database-primary."
    for workload, anomalies in BUILT_IN.items():
        if metric in map(anomaly_metric, anomalies):
            return f"It needs the workload {workload}."
    return ""


def find_main_reason(
    checks: Sequence[CheckResult], findings: Sequence[Finding], total: int = 1
) -> Finding | None:
    """Return the finding with which a verdict is shown, or None if all checks are ok."""
    failed = {check.name for check in checks if check.outcome == "failed" and check.kind == "harm"}
    for finding in findings:  # they begin with the gravest problem
        if finding.metric in failed:
            return finding
    worst = min(checks, key=lambda check: OUTCOMES.index(check.outcome))
    return None if worst.outcome == "ok" else explain_check(worst, findings, total)


def format_observation(check: CheckResult) -> str | None:
    """Return the observed value of a check in the notation of a scenario, or None if it has none."""
    if check.observed is None:
        return None
    if check.never_recovered:  # a percentage would depend on how long the run has waited
        return "the outage never ended"
    metric, _ = split_percentile(check.name, METRICS)
    text = format_metric(metric, check.observed)
    if check.is_lower_bound:
        text = f"> {text}"
    elif check.worst is not None:
        text += f" to {format_metric(metric, check.worst)}"
    if check.after_end_s:
        text += f", counting {format_seconds(check.after_end_s)} after the end"
    return text


def _find_all(metrics: Metrics) -> Iterator[Finding]:
    facts = metrics.facts
    yield from _violations(metrics)
    yield from _exceptions(facts)
    yield from _anomalies(metrics)
    yield from _find_lost_commit(facts)
    yield from _find_repeated_terms(metrics)
    yield from _split_brain(metrics)
    yield from _find_avoided_late_writes(metrics)
    if facts.overload is None:  # an overload explains why a cluster does not recover
        yield from _recovery(metrics)
    yield from _find_caveats(facts)


# Safety ---------------------------------------------------------------------------------------------


def _violations(metrics: Metrics) -> Iterator[Finding]:
    """Yield a finding for each violated property. Violations within the protocol's assumptions come first."""
    ordered = sorted(metrics.facts.of(Violated), key=lambda violation: bool(violation.broken_assumption))
    for name, (violation, *_) in group_by(ordered, attrgetter("property")).items():
        code = violation_code(violation)
        metric = VIOLATION_PREFIX + name
        if code == "simulation-failed":
            yield Finding(code, {"message": hide_folders(violation.evidence)}, metric=metric)
        elif code == "stale-write":
            if not metrics["stale_writes"]:  # otherwise it is among the anomalies
                yield Finding(code, {"count": 1}, metric=metric)
        elif code and code not in ("uncaught-exception", "lost-commit"):  # those have their own functions
            fields = {
                "property": name,
                "evidence": violation.evidence,
                "assumption": violation.broken_assumption,
            }
            detail = _describe_waits(metrics.facts) if name in _STUCK else ""
            yield Finding(code, fields, metric=metric, detail=detail)


def _find_lost_commit(facts: Facts) -> Iterator[Finding]:
    """Yield one finding for all invariants of the log that were violated because state was lost."""
    for violation in facts.of(Violated):
        if violation_code(violation) == "lost-commit":
            fields = {
                "servers": list(facts.start.servers),
                "property": violation.property,
                "evidence": violation.evidence,
            }
            yield Finding("lost-commit", fields, metric=VIOLATION_PREFIX + violation.property)
            return


def _find_whether_writes_were_checked(facts: Facts) -> Iterator[Finding]:
    """Yield what a pass of peers says about their data, since correct elections do not protect it."""
    if not facts.start.has_peers:
        return
    if "state_machine_safety" not in facts.end.checked:
        yield Finding("writes-not-checked")
        return
    is_violated = any(violation.property == "state_machine_safety" for violation in facts.of(Violated))
    exception = ", apart from the violations that the scenario allows" if is_violated else ""
    yield Finding(WRITES_CHECKED, {"exception": exception})


def _find_lost_state(facts: Facts) -> Iterator[Finding]:
    """Yield the losses of stored state, if damage followed and the protocol is not to blame for it."""
    losses = facts.of(StateLost)
    if not losses or losses[0].must_be_tolerated:
        return
    if not all(violation.broken_assumption for violation in facts.of(Violated)):
        return
    if any(at_ns >= losses[0].at_ns for at_ns in _list_damage_ns(facts)):
        events = list(dict.fromkeys(loss.event for loss in losses))
        yield Finding("state-lost", {"events": events[:LOSSES_MAX]})


def _list_damage_ns(facts: Facts) -> Iterator[int]:
    """Yield the time of each problem that lost state can cause."""
    for violation in facts.of(Violated):
        if violation.property in LOST_COMMIT | {"election_safety"}:
            yield violation.at_ns
    for anomaly in facts.of(AnomalyDetected):
        if anomaly.anomaly == "updates_lost":
            yield anomaly.at_ns
    for incident in facts.split_brain:
        if incident.fault is None or incident.fault.loses_state:  # and not, say, a later pause
            yield incident.from_ns
    for outage in facts.outages:
        if not outage.recovered:
            yield outage.to_ns


def _exceptions(facts: Facts) -> Iterator[Finding]:
    """Yield a finding for each distinct exception that a hosted program did not catch, or has reported."""
    distinct = group_by(facts.of(ProcessRaised), attrgetter("exception", "traceback"))
    for (exception, traceback), records in distinct.items():
        first = records[0]
        message = ": ".join(filter(None, (exception, first.message.partition("\n")[0])))
        fields = {"exception": exception, "node": first.node, "count": len(records), "message": message}
        if first.fatal:
            metric = VIOLATION_PREFIX + "uncaught_exception"
            code = "programming-error" if first.caught else "uncaught-exception"
            yield Finding(code, fields, metric=metric, detail=traceback)
        else:
            yield Finding(
                "exception-reported" if first.caught else "program-exited", fields, detail=traceback
            )


def _find_logged_errors(facts: Facts) -> Iterator[Finding]:
    """Yield a few distinct errors that hosted programs have logged, unless `_exceptions` reports them."""
    reported = {(record.exception, record.place) for record in facts.of(ProcessRaised)}
    logged = (record for record in facts.of(ErrorLogged) if (record.pattern, record.place) not in reported)
    distinct = list(group_by(logged, attrgetter("pattern", "place")).values())
    # A fault causes many errors of the network, which must not crowd out a programming error.
    distinct.sort(key=lambda records: not records[0].fatal)
    for records in distinct[:LOGGED_ERRORS_MAX]:
        first = records[0]
        nodes = sorted({record.node for record in records})
        fields = {"nodes": nodes, "message": first.message, "line": first.place, "pattern": first.pattern}
        yield Finding("error-logged", fields)


def _anomalies(metrics: Metrics) -> Iterator[Finding]:
    """Yield the harm that the terms of the leaders and the workload show."""
    facts = metrics.facts
    counts = {metric: count for metric in ANOMALY_CODES if (count := metrics[metric])}
    for metric, count in counts.items():
        code = ANOMALY_CODES[metric]
        fields = {"count": count}
        if code == "late-job":
            fields["delay"] = metrics["anomalies.late_start.max"] or 0
        elif code == "early-job":
            fields["advance"] = metrics["anomalies.early_start.max"] or 0
        if metric == "stale_reads" and any(reads.may_be_stale for reads in facts.of(ReadsChecked)):
            yield Finding("declared-stale-read", fields, metric=metric)
        elif code == "critical-sections-overlap" and facts.start.fenced:
            yield Finding("fenced-sections-overlap", fields, metric=metric)
        else:
            yield Finding(code, fields, metric=metric)
    if not counts and (count := metrics["anomalies"]):
        yield Finding("anomaly", {"count": count}, metric="anomalies")


def _find_repeated_terms(metrics: Metrics) -> Iterator[Finding]:
    """Yield a term with two leaders, and a token that a store rejects because it has been used before."""
    if count := metrics["same_term"]:
        yield Finding("same-term", {"count": count}, metric="same_term")
    if write := next((write for write in metrics.facts.of(WriteReachedStore) if write.is_locked_out), None):
        yield Finding("tokens-started-again", {"node": write.node, "token": write.term})


def _split_brain(metrics: Metrics) -> Iterator[Finding]:
    incidents = metrics.facts.split_brain
    start = metrics.facts.start
    if not incidents:
        return
    fields = {"duration": metrics["split_brain_time"], "incidents": len(incidents)}
    if start.has_fenced_store:
        fields = {"rejected": metrics["rejected_writes"], **fields}
        yield Finding("fenced-split-brain", fields, metric="split_brain_incidents")
    else:
        yield Finding("split-brain", fields, metric="split_brain_incidents")
    if not incidents[-1].recovered:
        yield Finding("split-brain-at-end")


def _find_avoided_late_writes(metrics: Metrics) -> Iterator[Finding]:
    """Yield why a store that got no write from a former leader may still need fencing."""
    facts = metrics.facts
    if not facts.start.resources or metrics["stale_writes"] or metrics["rejected_writes"]:
        return
    if facts.start.fenced and was_replaced_while_absent(facts):
        yield Finding("fencing-needed")


def bound_fields(protocol: str, row: Row) -> dict[str, str]:
    """Return the fields of a finding on a row of the table `assumptions`."""

    def text(value: float) -> str:
        return format_seconds(value) if row["unit"] == "s" else format_value(float(f"{value:.3g}"), "ppm")

    where = row["worst_of"].replace(">", " to ")  # a link is named n1>s1
    if row["others"]:
        where += f"; {row['others']} also exceeded the bound"
    return {
        "protocol": protocol,
        "bound": _BOUNDS.get(row["bound"], row["bound"]),
        "assumed": text(row["assumed"]),
        "measured": text(row["measured"]),
        "where": where,
    }


# Recovery -------------------------------------------------------------------------------------------


def _recovery(metrics: Metrics) -> Iterator[Finding]:
    facts = metrics.facts
    is_down = metrics["not_recovered"]
    yield from _find_missed_deadline(facts)
    first_ns = facts.first_leader_ns
    last = facts.timeline.moments[-1]
    was_late = first_ns is not None and first_ns > facts.start.duration_ns
    yield from _find_short_warm_up(facts)
    if is_down and first_ns is None:
        yield Finding("no-leader", metric="not_recovered", detail=_describe_waits(facts))
        if facts.leaderships:
            yield Finding("leader-never-served")
    elif is_down:
        yield _report_last_outage(facts)
        if last.reason is OutageReason.NO_QUORUM:
            yield Finding("quorum-lost")
    elif 0 < last.reached < 1:
        yield Finding("clients-cut-off", {"share": 1 - last.reached})
    if is_down and last.reason in (OutageReason.FAILING, OutageReason.STALLED):
        yield Finding("requests-failing")
    if was_late or is_down:
        reason = facts.timeline.blocked_reason or _describe_missing_promotion(facts)
        if reason:
            yield Finding("failover-impossible", {"reason": reason})


def _find_missed_deadline(facts: Facts) -> Iterator[Finding]:
    if facts.longest_recovery_timeout is None:
        return
    from_ns, to_ns = facts.longest_recovery_timeout
    fields = {
        "bound": facts.start.recovery_bound_ns / SECOND,
        "duration": (to_ns - from_ns) / SECOND,
        "when": _describe_start_of_wait(facts, from_ns),
    }
    yield Finding("recovery-overdue", fields, metric="recovery_timeouts", detail=_describe_waits(facts))


def _describe_start_of_wait(facts: Facts, from_ns: int) -> str:
    """Return a sentence that says when a wait for a leader began."""
    is_first_election = facts.first_leader_ns is None or from_ns < facts.first_leader_ns
    if is_first_election and from_ns < 0:
        return "This was the first election, in the warm-up."
    if is_first_election:
        return "This was the first election."
    if from_ns < 0:
        return "The wait began in the warm-up."
    return f"The wait began at {format_instant(from_ns, facts.start.time_of_day_ns)}."


def _report_last_outage(facts: Facts) -> Finding:
    """Return the finding for a run that had a leader, but ended during an outage."""
    from_ns = find_ongoing_outage_ns(facts.start, facts.timeline)
    # A run that has ended in its warm-up has no outages.
    length_ns = 0 if from_ns is None else facts.duration_ns - from_ns
    # If the outages that count have all ended, this one is merely where the run has given up waiting.
    is_recurring = bool(facts.outages) and not facts.ends_in_outage
    code = "outages-recurring" if is_recurring else "not-recovered"
    return Finding(
        code, {"duration": length_ns / SECOND}, metric="not_recovered", detail=_describe_waits(facts)
    )


def _find_short_warm_up(facts: Facts) -> Iterator[Finding]:
    first_ns = facts.first_leader_ns
    if facts.start.warm_up_ns and first_ns is not None and first_ns > 0:
        yield Finding("warm-up-too-short", {"duration": first_ns / SECOND})


def _describe_missing_promotion(facts: Facts) -> str:
    """Return a sentence if a run ends without a primary although a replica runs, with its reason.

    The quorum rules know of no obstacle in this case, so only the log of the program can tell.
    """
    line = facts.timeline
    is_vacant = line.ends_in(line.unclaimed) and line.ends_in(line.unobstructed)
    if not (facts.start.replication and facts.leader_changes and is_vacant):
        return ""
    since_ns = line.unclaimed[-1][0]
    old = facts.leader_changes[-1].old.node
    for logged in facts.of(ReasonLogged):
        if logged.at_ns >= since_ns and logged.node != old:
            return f'No replica was promoted; {logged.program} on {logged.node} logged "{logged.message}".'
    return "No replica was promoted."


def _describe_waits(facts: Facts) -> str:
    """Return the lines at which the threads and tasks of hosted programs wait at the end, or ""."""
    nodes: dict[str, list[str]] = {}
    for record in facts.of(ProcessWaiting):
        for place in record.places:
            nodes.setdefault(place, []).append(record.node)
    places = "\n".join(f"  {', '.join(sorted(names))}: {place}" for place, names in nodes.items())
    return places and f"Where the program waits at the end of the run with seed {facts.start.seed}:\n{places}"


# Caveats on the results -----------------------------------------------------------------------------


def _find_caveats(facts: Facts) -> Iterator[Finding]:
    """Yield the known limitations of the model, faults that did little, and outages that may go unseen."""
    yield from map(report_limitation, facts.end.deviations)
    for note in facts.end.notes:
        yield Finding("fault-effect", {"notice": note})
    if not facts.has_workload and (served_ns := _measure_partitioned_service_ns(facts)):
        yield Finding("client-assumed", {"duration": served_ns / SECOND})
    if facts.may_miss_outages and facts.has_workload:  # otherwise the figure is called "time with a leader"
        names = {fault.fault: fault.name for fault in facts.listed_faults}
        causes = [names[span.start.fault] for span in facts.unseen_faults]
        if facts.start.background_faults:
            causes.append("the scenario's lossy or slow network or machines")
        yield Finding("only-leadership-measured", {"causes": list(dict.fromkeys(causes))})


def _find_unseen_ends(facts: Facts) -> Iterator[Finding]:
    for index in facts.end.unseen_ends:
        notice = "the run ended before this fault did, so it does not show what happens when the fault ends"
        yield Finding("fault-effect", {"notice": f"{notice}: {facts.start.faults[index]}"})


def _measure_partitioned_service_ns(facts: Facts) -> int:
    """Return for how long the only effective leaders were those that a network fault had impaired."""
    timeline = facts.timeline
    on_cut_links: set[str] = set()
    for cut in facts.of(LinksCut):
        on_cut_links.update(*cut.links)

    def is_partitioned(node: str, at_ns: int) -> bool:
        impairment = timeline.impairments.latest(node, at_ns)
        if impairment is None or impairment.fault is None or not impairment.lasts_until(at_ns + 1):
            return False
        # If only its servers are partitioned from each other, any client can still reach the leader.
        is_hit = node in impairment.fault.targets or node in on_cut_links
        return is_hit and impairment.fault.category in ("partition", "degrade")

    served_ns = 0
    for moment, duration_ns in timeline.between(facts.availability.from_ns, timeline.to_ns):
        if moment.effective and all(is_partitioned(leader.node, moment.at_ns) for leader in moment.effective):
            served_ns += duration_ns
    return served_ns


def report_limitation(deviation: MetLimitation) -> Finding:
    """Return the warning of one of `RunEnded.deviations`."""
    size = f" That adds at most {format_seconds(deviation.adds_ns / SECOND)}." if deviation.delays else ""
    fields = {"name": deviation.name, "notice": deviation.warning + size, "hides": deviation.hides}
    return Finding(MODEL_LIMIT, fields)
