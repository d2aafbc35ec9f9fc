"""The table that stands first in every answer: election time, split brain and downtime, and then the rest."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from statistics import fmean

from analysis.answers import Block, Column, Paragraph, Table, say
from analysis.measures.columns import Row, observed_in
from analysis.measures.distribution import Distribution, Observed
from analysis.measures.timeline import Hindrance
from analysis.summary.runs import ANOMALY_CODES, Runs, anomaly_title
from sim.trace.expectation import DETAIL, PERCENTILES

_LISTED_MAX = 4
"""Up to this many times of one run are listed one by one."""
_NOTABLE = 1.1
"""A failover that takes this many times as long as its election is shown too."""
_HINDRANCES = {
    Hindrance.NO_QUORUM: "no-quorum",
    Hindrance.NO_ELECTION: "no-election",
    Hindrance.UNREACHABLE: "leader-unreachable",
    Hindrance.NO_STORE: "store-unreachable",
    Hindrance.STALLED: "leader-stalled",
    Hindrance.FAILING: "requests-failed",
}
_SECONDS = Distribution("", "seconds")


def figures(runs: Runs) -> list[Block]:
    """Return the main results of one run or of many. There are none if no run has finished."""
    if not runs.values("period_s"):
        return []
    return [_of_one_run(runs)] if runs.runs == 1 else _of_many_runs(runs)


def has_slow_failover(runs: Runs) -> bool:
    """Return whether a failover took notably longer than its election, so that both times must be shown."""
    for election, failover in zip(runs.times("election_time"), runs.times("failover_time"), strict=True):
        elected, served = election.percentile("p50"), failover.percentile("p50")
        if elected is not None and served is not None and served.value > _NOTABLE * elected.value:
            return True
    return False


def has_partial_outages(runs: Runs) -> bool:
    """Return whether some clients were served during an outage of others, for a notable part of it."""
    return any(_NOTABLE * row["unserved"] < 1 for row in runs.rows("outages"))


def _hindered(runs: Runs) -> dict[str, Distribution]:
    """Return the downtime in each run that each notable hindrance accounts for, by the key of its phrase."""
    total = sum(runs.values("downtime").values())
    hindered = {}
    for hindrance, key in _HINDRANCES.items():
        by_seed: Counter[int] = Counter()
        for row in runs.rows("outages"):
            if row["hindrance"] == hindrance and row["hindered_s"]:
                by_seed[row["seed"]] += row["hindered_s"]
        if sum(by_seed.values()) > total / 20:
            hindered[key] = Distribution(key, "seconds", {seed: [Observed(t)] for seed, t in by_seed.items()})
    return hindered


# One run --------------------------------------------------------------------------------------------


def _of_one_run(runs: Runs) -> Table:
    (run,) = runs.rows("runs")
    changes = runs.rows("leader_changes")
    cells = {
        "election time": list(_elections(run, changes, runs)),
        "split brain": [_split_brain(run)],
        "downtime": list(_downtime(run, runs)),
        "failover time": list(_listed(changes, "failover_time")) if has_slow_failover(runs) else [],
        "writes": list(_writes(run)),
        "workload": list(_anomalies(run)),
    }
    rows = [
        ["" if number else label, line] for label, lines in cells.items() for number, line in enumerate(lines)
    ]
    return Table([Column(), Column()], rows)


def _listed(changes: Sequence[Row], metric: str) -> Iterator[str]:
    """Yield one of `TIMES` for each change, or else their median and maximum. Yield nothing without any."""
    times = [observed for row in changes if (observed := observed_in(row, metric))]
    if len(times) > _LISTED_MAX:
        all_of_them = replace(_SECONDS, by_seed={0: times})
        median, longest = (_SECONDS.format(all_of_them.percentile(name)) for name in ("p50", "max"))
        yield say("many-times", count=len(times), median=median, longest=longest)
    elif times:
        yield ", ".join(map(_SECONDS.format, times))


def _elections(run: Row, changes: Sequence[Row], runs: Runs) -> Iterator[str]:
    elected = [row for row in changes if row["new_leader"] is not None]
    hindrances = {row["hindrance"] for row in runs.rows("outages")}
    yield from _listed([row for row in elected if not row["blocked_s"]], "election_time")
    delayed = [row for row in elected if row["blocked_s"] and not row["planned"]]
    lacked_quorum = Hindrance.NO_QUORUM in hindrances and Hindrance.NO_ELECTION not in hindrances
    for times in _listed(delayed, "election_time"):
        key = "election-after-no-quorum" if lacked_quorum else "election-after-blocked"
        yield say(key, times=times, blocked=sum(row["blocked_s"] for row in delayed))
    for times in _listed(elected, "handover_time"):
        yield say("handovers", times=times)
    if len(elected) < len(changes):
        yield say("no-successor")
    if not run["detail.leaderships"]:
        yield say("never-elected")
    elif not changes and run["acquire_time"] is not None:
        yield say("only-releases", wait=run["acquire_time"])
    elif not changes and run["startup_time"] is not None:
        yield say("only-first-election", startup=run["startup_time"])
    elif not changes:
        yield say("no-leader-change")


def _split_brain(run: Row) -> str:
    if run["split_brain_time"]:
        duration = _SECONDS.format(Observed(run["split_brain_time"], bool(run["detail.at_end.split_brain"])))
        if run["fencing"] == "fenced":
            return say("split-brain-fenced", duration=duration, rejected=run["detail.writes.refused"])
        return say("split-brain-unfenced", duration=duration)
    if not run["stale_leader_time"]:
        return say("none")
    if run["stale_writes"]:
        return say("stale-and-wrote")
    return say(
        "stale-and-paused" if run["acts_alone"] else "stale-without-quorum", duration=run["stale_leader_time"]
    )


def _downtime(run: Row, runs: Runs) -> Iterator[str]:
    if run["availability"] is None:
        yield say("not-measured")
        return
    key = "downtime" if run["has_workload"] else "downtime-of-leadership"
    yield say(key, downtime=run["downtime"], period=run["period_s"], availability=run["availability"])
    for key, hindered in _hindered(runs).items():
        (observed,) = hindered.observations
        is_nearly_all = _NOTABLE * observed.value >= run["downtime"]
        yield say(f"downtime-{key}", part=say("nearly-all") if is_nearly_all else _SECONDS.format(observed))
    outages = runs.rows("outages")
    longest = max(outages, key=lambda row: row["duration_s"], default=None)
    # A run that `stop_when` ends at an election is not known to have had a lasting outage.
    if outages and not outages[-1]["recovered"] and (run["not_recovered"] or run["ends_with_leader"]):
        key = "downtime-extended" if run["not_recovered"] else "downtime-ongoing"
        yield say(key, duration=outages[-1]["duration_s"])
    elif longest is not None and longest["duration_s"] > _NOTABLE * longest["downtime_s"]:
        key = "downtime-some-clients" if _NOTABLE * longest["unserved"] < 1 else "downtime-beyond-duration"
        yield say(key, duration=longest["duration_s"])
    if run["split_brain_time"]:
        yield say("leader-shares", **_shares(runs))


def _shares(runs: Runs) -> dict[str, float]:
    """Return the mean shares of the time with no leader, with one, and with several."""
    metrics = {"none": "no_leader_share", "one": "one_leader_share", "several": "split_brain_share"}
    return {name: fmean(runs.values(metric).values()) for name, metric in metrics.items()}


def _writes(run: Row) -> Iterator[str]:
    stale, lost = run["stale_writes"], run["lost_writes"]
    if stale == 0 and not lost and run["same_term"]:
        yield say("stale-unknown")
    elif stale is not None and lost is not None:
        yield say("stale-and-lost" if stale or lost else "none-stale-or-lost", stale=stale, lost=lost)
    elif stale is not None:
        yield say("some-stale" if stale else "none-stale", stale=stale)
    elif lost is not None:
        yield say("some-lost" if lost else "none-lost", lost=lost)
    else:
        yield say("writes-not-checked")
    if run["lost_write_period"]:
        yield say("lost-write-period", duration=run["lost_write_period"])
    if run["detail.writes.refused"] and not run["split_brain_time"]:
        yield say("writes-rejected", rejected=run["detail.writes.refused"])
    if run["failed_writes"]:
        key = "writes-failed-or-lost" if lost else "writes-failed"
        yield say(key, share=run["failed_writes"], timeout=run["timeout_s"])
    if run["detail.latency.p50"] is not None:
        key = "latency-of-the-rest" if run["failed_writes"] else "write-latency"
        yield say(key, median=run["detail.latency.p50"], p99=run["detail.latency.p99"])


def _anomalies(run: Row) -> Iterator[str]:
    """Yield what the workload checks in addition to writes. That it found nothing is a result too."""
    for metric in ANOMALY_CODES:
        if metric.startswith(DETAIL) and run[metric] is not None:
            key = "anomaly-count" if run[metric] else "no-anomalies"
            yield say(key, title=anomaly_title(metric), count=run[metric])


# Many runs ------------------------------------------------------------------------------------------

_Line = tuple[str, Distribution | str]
"""The label of a row, and its distribution or else the text of its first cell."""


def _of_many_runs(runs: Runs) -> list[Block]:
    lines = [*_election_lines(runs), *_split_brain_lines(runs), *_downtime_lines(runs)]
    if has_slow_failover(runs):
        lines += _by_cause(runs.times("failover_time"))
    if max(runs.values("leader_changes").values()) > 1:
        lines.append((say("changes-label"), runs.distribution("leader_changes")))
    lines += _by_cause([row for row in runs.by_fault if not row.metric])
    lines += [(row.label, row) for row in runs.client_distributions]
    if runs.runs_with("stale_writes") == 0:
        lines.append(("stale writes", say("stale-unknown-cell" if runs.runs_with("same_term") else "none")))
    if runs.runs_with("lost_writes") == 0:
        lines.append(("lost writes", say("none")))

    counts = [row.runs for _, row in lines if isinstance(row, Distribution)]
    shown = [name for name, (_, needed) in PERCENTILES.items() if max(counts, default=0) >= needed]
    rows = []
    for label, row in lines:
        if isinstance(row, Distribution):
            rows.append(
                [label, f"{row.runs:,}", *(row.format(row.percentile(p)) for p in shown), row.histogram]
            )
        else:
            rows.append([label, row, *("" for _ in shown), ""])
    columns = [Column(), *(Column(title, "number") for title in ("runs", *shown)), Column(kind="bars")]
    legend = " ".join(_legend(runs, counts))
    return [Table(columns, rows), Paragraph(legend, minor=True)] if legend else [Table(columns, rows)]


def _legend(runs: Runs, counts: Sequence[int]) -> Iterator[str]:
    if runs.runs_with("downtime"):
        yield say("legend-mean", downtime=fmean(runs.values("downtime").values()))
    if has_partial_outages(runs):
        yield say("legend-some-clients")
    if any(count < runs.runs for count in counts):
        yield say("legend-runs", total=runs.runs)
    if any(row["blocked_s"] for row in runs.rows("leader_changes")):
        yield say("legend-blocked")
    if any(observed.censored for row in runs.distributions for observed in row.observations):
        yield say("legend-censored")
    if runs.runs_with("split_brain_time") and runs.setting("fencing") != "fenced":
        yield say("legend-split-brain")
    if not runs.checks_writes:
        yield say("legend-no-writes")
    if runs.runs < PERCENTILES["p99"][1]:
        yield say("legend-p99", needed=PERCENTILES["p99"][1])


def _by_cause(distributions: Sequence[Distribution]) -> Iterator[_Line]:
    """Yield each label once, with a row for each cause below it."""
    for label in dict.fromkeys(row.label for row in distributions):
        yield label, ""
        yield from ((f"  {row.cause}", row) for row in distributions if row.label == label)


def _election_lines(runs: Runs) -> Iterator[_Line]:
    elections = runs.times("election_time")
    yield from _by_cause(elections)
    if elections and all(
        row.fault is not None for row in elections
    ):  # otherwise any fault may have had a part in those
        yield from (
            ("  " + say("no-election-after", fault=name), "") for name in runs.faults_without_election
        )
    elif not elections:
        yield "election time", ""
        key = "only-planned-changes" if runs.rows("leader_changes") else "no-leader-change"
        if not runs.runs_with("detail.leaderships"):
            key = "never-elected"
        yield f"  {say(key)}", ""
    yield from _by_cause(runs.times("handover_time"))


def _split_brain_lines(runs: Runs) -> Iterator[_Line]:
    times = runs.distribution("split_brain_time", affected=True)
    if times.runs:
        yield say("fenced-label" if runs.setting("fencing") == "fenced" else "unfenced-label"), times
    else:
        yield "split brain", say("none")
        stale = runs.distribution("stale_leader_time", affected=True)
        if stale.runs:
            yield f"  {say('stale-leader-label')}", stale


def _downtime_lines(runs: Runs) -> Iterator[_Line]:
    if not runs.values("availability"):
        yield "downtime", say("not-measured")
        return
    yield say("downtime-label", period=fmean(runs.values("period_s").values())), runs.distribution("downtime")
    for key, hindered in _hindered(runs).items():
        yield f"  {say(f'{key}-label')}", hindered
    key = "availability-label" if runs.setting("has_workload") else "time-with-leader-label"
    yield say(key, availability=fmean(runs.values("availability").values())), ""
    if runs.runs_with("split_brain_time"):
        for name, share in _shares(runs).items():
            yield "  " + say(f"share-{name}-label", share=share), ""
