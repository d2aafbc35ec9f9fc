"""The sentences of a `Summary`, in order of severity."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from statistics import fmean, median
from typing import Any, Literal, Protocol

from analysis.formatting import format_duration, format_value
from analysis.measures.columns import Row
from analysis.measures.distribution import Distribution, Observed
from analysis.measures.metrics import anomaly_metric
from analysis.measures.verdict import Outcome
from sim.trace.expectation import VIOLATION_PREFIX

Kind = Literal[
    "violation", "anomaly", "split_brain", "no_leader", "clients", "untested", "expectation", "outage",
    "availability", "margin",
]  # fmt: skip

_NOUNS = {
    "updates_lost": "lost write{s}",
    "stale_writes": "stale write{s}",
    "updates_overwritten": "overwritten update{s}",
    "two_in_critical_section": "overlapping critical section{s}",
    "jobs_run_twice": "duplicate job{s}",
    "jobs_missed": "missed job{s}",
    "missed_notifications": "overlong wait{s} for the lock",
    "duplicate_numbers": "reused configuration number{s}",
    "older_after_newer": "configuration{s} applied out of order",
    "admitted_over_limit": "request{s} over the limit",
    "late_starts": "late job{s}",
    "refused_below_limit": "request{s} refused below the limit",
}
ANOMALY_NOUNS = {
    anomaly_metric(name): (noun.format(s=""), noun.format(s="s")) for name, noun in _NOUNS.items()
}
"""The metrics that count anomalies, the most severe first, with their nouns in singular and plural."""
_DELAYS = tuple(map(anomaly_metric, ("missed_notifications", "late_starts", "refused_below_limit")))
"""Anomalies that merely reflect an outage. They are reported with the availability."""
_UNEXPLAINED = 0.05
"""From this fraction of failed requests beyond the outages on, downtime does not describe the service."""
_STUCK = ("convergence", "lasting_split")
"""The liveness properties that a hosted program violates by waiting forever."""
_OVERLAPS = {"shedlock": "The job ran on several nodes at once."}
"""What split brain means for the protocols whose leader is the node that runs a job. It is reported first."""
_BOUNDS = {"clock_rate": "clock drift", "clock_error": "clock error", "delay": "message delay"}


@dataclass(frozen=True, slots=True)
class Finding:
    """One conclusion of a `Summary`.

    Attributes:
        kind: In order of severity: "violation", "anomaly", "split_brain", "no_leader", "clients" (they were
            not served although there was a leader), "untested" (the faults did not test what they were meant
            to), "expectation" (one of the scenario's is not met), "outage", "availability" or "margin".
        text: The conclusion, in one or two sentences.
        seed: The seed of the run that shows it best, or None.
        disqualifies: Whether it keeps a configuration from being ranked or recommended.
        topics: For a serious finding, its subjects in a few words each, such as "stale writes".
        detail: Further lines, such as a traceback, or where a stuck program waits.
        metric: For a serious finding, the metric that is above zero in the runs that have it, if any.
    """

    kind: Kind
    text: str
    seed: int | None = None
    disqualifies: bool = False
    topics: tuple[str, ...] = ()
    detail: str = ""
    metric: str = ""

    @property
    def is_serious(self) -> bool:
        """Whether it is more than an outage that ended, or a remark."""
        return self.kind not in ("outage", "availability", "margin")


class _Runs(Protocol):
    """The part of `Summary` from which the findings are derived."""

    protocol: str

    @property
    def runs(self) -> int: ...
    @property
    def by_fault(self) -> list[Distribution]: ...
    def rows(self, table: str) -> Sequence[Row]: ...
    def values(self, metric: str) -> dict[int, Any]: ...
    def runs_with(self, metric: str) -> int | None: ...


def findings(summary: _Runs, unmet: Sequence[Outcome]) -> list[Finding]:
    """Return at least one finding about some runs. `unmet` are the percentiles that are not as expected."""
    writer = _Writer(summary)
    serious = [*writer.violations(), *writer.anomalies(), *writer.split_brain(), *writer.no_leader()]
    if summary.protocol in _OVERLAPS:
        serious.sort(key=lambda finding: finding.kind not in ("violation", "split_brain"))
    serious += [*writer.clients(), *writer.untested(), *writer.unfinished()]
    serious += writer.expectations(unmet, any(finding.disqualifies for finding in serious))
    if not summary.values("period_s"):
        return serious or [Finding("untested", "No run has finished.", disqualifies=True)]
    outages = [*writer.leader_changes(), *writer.untimed_changes(), *writer.outages()]
    if not summary.rows("leader_changes") and not summary.rows("outages"):
        outages += writer.no_outage(may_reassure=not serious)
    return [*serious, *outages, *writer.availability(), *writer.writes(not serious), *writer.margins()]


def missed_in_every_run(summary: _Runs) -> list[Row]:
    """Return a row of `faults` for each random fault that never hit a node in a sweep. One run has none."""
    if summary.runs < 2:
        return []
    hit = {row["fault"] for row in summary.rows("faults") if row["hits"]}
    missed = {
        row["fault"]: row for row in summary.rows("faults") if row["random"] and row["fault"] not in hit
    }
    return list(missed.values())


def outage_durations(summary: _Runs, fault: int | None, cause: str = "") -> Distribution:
    """Return the durations of the outages that no leader change accounts for, and that have one cause.

    That is the index of a `fault` or, if this is None, the `cause` "none" or "unknown".
    """
    if fault is None:
        label = "outage without a fault" if cause == "none" else "outage of unknown cause"
    else:
        label = "outage after " + next(row["name"] for row in summary.rows("faults") if row["fault"] == fault)
    durations = Distribution(label, "seconds", fault=fault)
    for row in summary.rows("outages"):
        if (
            not row["leader_change"]
            and row["fault"] == fault
            and (fault is not None or row["cause"] == cause)
        ):
            durations.add(row["seed"], Observed(row["duration_s"], not row["recovered"]))
    return durations


def _seconds(value: float) -> str:
    return format_duration(value * 1e9)


def _count(number: float, singular: str, plural: str = "") -> str:
    return f"{number:,.0f} {singular if number == 1 else plural or singular + 's'}"


def _sentence(text: str) -> str:
    return text[:1].upper() + text[1:].rstrip(".") + "."


def _highest(values: Mapping[int, Any]) -> int | None:
    return max(values, key=values.__getitem__, default=None)


def _grouped(rows: Iterable[Row], *columns: str) -> list[list[Row]]:
    groups: dict[tuple[Any, ...], list[Row]] = {}
    for row in rows:
        groups.setdefault(tuple(row[column] for column in columns), []).append(row)
    return list(groups.values())


def _longest_completed(row: Distribution) -> dict[int, float]:
    completed = {seed: [o.value for o in of_run if not o.censored] for seed, of_run in row.by_seed.items()}
    return {seed: max(values) for seed, values in completed.items() if values}


def _slowest(rows: Iterable[Distribution]) -> Distribution | None:
    """Return the distribution with the longest observation that is not censored, if there is any."""
    completed = [row for row in rows if _longest_completed(row)]
    return max(completed, key=lambda row: max(_longest_completed(row).values()), default=None)


class _Writer:
    """Words the findings. The sentences differ between one run and many."""

    def __init__(self, summary: _Runs) -> None:
        self._summary = summary
        self._is_one = summary.runs == 1
        self._fencing = next(iter(summary.values("fencing").values()), "")
        timeout = _seconds(next(iter(summary.values("timeout_s").values()), 0))
        lost = ", were lost" * bool(self._above_zero("lost_writes"))
        self._failed = f"failed{lost} or took over {timeout} (client_timeout)"
        self._split_brain = self._above_zero("split_brain_time")
        self._rejected = _count(sum(self._above_zero("detail.writes.refused").values()), "write")
        outages, availability = summary.values("outages"), summary.values("availability")
        self._never = {seed for seed, value in availability.items() if not value and not outages[seed]}
        faults = _grouped(summary.rows("faults"), "fault")
        self._unstruck = [rows[0]["name"] for rows in faults if not any(row["occurrences"] for row in rows)]
        self._is_random = all(any(row["random"] for row in rows) for rows in faults) and bool(faults)
        self._none_struck = bool(faults) and len(self._unstruck) == len(faults)

    def _above_zero(self, metric: str) -> dict[int, Any]:
        return {seed: value for seed, value in self._summary.values(metric).items() if value}

    def _in(self, seeds: Iterable[int]) -> str:
        return "" if self._is_one else f" in {len(set(seeds)):,} of {self._summary.runs:,} runs"

    def _in_rows(self, rows: Sequence[Row]) -> str:
        return self._in(row["seed"] for row in rows)

    def _up_to(self, durations: Mapping[int, float]) -> str:
        return ("" if self._is_one else "up to ") + _seconds(max(durations.values()))

    def _counted(self, metric: str) -> str:
        """Return "3 stale writes", or "stale writes in 9 of 10 runs (up to 3 in a run)"."""
        values, (singular, plural) = self._above_zero(metric), ANOMALY_NOUNS[metric]
        if self._is_one:
            return _count(max(values.values()), singular, plural)
        return f"{plural}{self._in(values)} (up to {max(values.values()):,} in a run)"

    def violations(self) -> Iterator[Finding]:
        if errors := [run for run in self._summary.rows("runs") if run["error"]]:
            last_line = errors[0]["error"].strip().rpartition("\n")[2]
            text = f"An exception ended the simulation{self._in_rows(errors)}: {last_line}"
            yield Finding("violation", text, errors[0]["seed"], True, ("exceptions",))
        yield from self._exceptions(fatal=True)
        # Other findings show these: as stale writes, as an exception, and as split brain or a stale leader.
        rows = [
            row
            for row in self._summary.rows("violations")
            if row["property"] not in ("stale_write", "uncaught_exception")
            and not (row["property"] == "exclusive_leadership" and row["broken_assumption"])
        ]
        if rows:
            # A violation that `expect:` allows must not hide the one for which a run fails.
            failed = {str(run["reason"]).partition(" ")[0] for run in self._summary.rows("runs")}
            first = min(rows, key=lambda row: (bool(row["broken_assumption"]), row["property"] not in failed))
            name, assumption = first["property"], first["broken_assumption"]
            where = self._in(r["seed"] for r in rows if r["property"] == name) or f" at {first['at_s']:.1f} s"
            text = f"Invariant {name} violated{where}"
            if name == "exception":  # added by `explain` to a run that an exception ended
                text = f"An exception ended the simulation{where}"
            text += ", beyond the protocol's assumptions." if assumption else f": {first['evidence']}."
            if others := [other for other in dict.fromkeys(row["property"] for row in rows) if other != name]:
                text += f" Also violated: {', '.join(others)}."
            detail = f"{first['evidence']}\nBroken assumption: {assumption}" if assumption else ""
            if name in _STUCK and not any(self.no_leader()):  # that finding has the same lines
                detail = "\n".join(filter(None, (detail, self._waiting(first["seed"]))))
            topics, metric = ("violated invariants",), VIOLATION_PREFIX + name
            yield Finding("violation", text, first["seed"], not assumption, topics, detail, metric)

    def _exceptions(self, fatal: bool) -> Iterator[Finding]:
        kind: Kind = "violation" if fatal else "margin"
        rows = (row for row in self._summary.rows("exceptions") if row["fatal"] == fatal)
        for group in _grouped(rows, "exception", "traceback"):
            first, times = group[0], _count(sum(row["count"] for row in group), "time")
            what = "Exit" if first["exception"] == "SystemExit" else f"Uncaught {first['exception']}"
            message = first["message"].partition("\n")[0]
            text = f"{what} on {first['node']}, {times}{self._in_rows(group)}{message and ': '}{message}"
            topics, metric = ("exceptions",) * fatal, f"{VIOLATION_PREFIX}uncaught_exception" * fatal
            yield Finding(kind, text, first["seed"], fatal, topics, first["traceback"], metric)

    def anomalies(self) -> Iterator[Finding]:
        present = [metric for metric in ANOMALY_NOUNS if self._above_zero(metric)]
        if serious := [metric for metric in present if metric not in _DELAYS]:
            text = _sentence((", " if self._is_one else "; ").join(map(self._counted, serious)))
            if "stale_writes" in serious and self._fencing == "unfenced":
                text += " The store does not check fencing tokens."
            if periods := self._above_zero("lost_write_period"):
                text += (
                    f" They were confirmed during {self._up_to(periods)} (RPO); the final primary lacks them."
                )
            fails, topics = serious[0].endswith("_writes"), tuple(ANOMALY_NOUNS[name][1] for name in serious)
            yield Finding(
                "anomaly", text, _highest(self._above_zero(serious[0])), fails, topics, metric=serious[0]
            )
        elif not present and (values := self._above_zero("detail.anomalies")):
            text = f"The workload counted anomalies{self._in(values)}."
            yield Finding("anomaly", text, _highest(values), topics=("anomalies",), metric="detail.anomalies")

    def split_brain(self) -> Iterator[Finding]:
        if not (times := self._split_brain):
            return
        text = f"Split brain{self._in(times)}, for {self._up_to(times)} in a run."
        if self._is_one:
            (incidents,) = self._above_zero("split_brain_incidents").values()
            text = f"Split brain for {self._up_to(times)}{f' in {incidents:,} incidents' * (incidents > 1)}."
        if ongoing := self._above_zero("detail.at_end.split_brain"):
            text += f" It was still going on at the end{self._in(ongoing)}."
        text = f"{_OVERLAPS.get(self._summary.protocol, '')} {text}".lstrip()
        if is_fenced := self._fencing == "fenced":
            in_all = "" if self._is_one else " in all"
            text += f" The store checks fencing tokens, and rejected {self._rejected}{in_all}."
        topic = "fenced split brain" if is_fenced else "split brain"
        yield Finding(
            "split_brain", text, _highest(times), not is_fenced, (topic,), metric="split_brain_incidents"
        )

    def no_leader(self) -> Iterator[Finding]:
        summary, never = self._summary, self._never
        lost, timeouts = self._above_zero("not_recovered"), self._above_zero("recovery_timeouts")
        sentences: dict[str, str] = {}  # by topic
        obstacles = {seed: text for seed, text in self._above_zero("obstacle").items() if seed in lost}
        # A run with split brain has had leaders, although they may have been of no use.
        late = never & summary.values("startup_time").keys()
        useless = (never - late) & self._above_zero("detail.leaderships").keys()
        for topic, seeds, sentence in (
            ("never had a leader", never - late - useless, "The cluster never had a leader{}."),
            ("no leader served", useless, "No leader ever served{}, although at least one was elected."),
            ("no leader in time", late, "No leader served before the end of the scenario's duration{}."),
        ):
            if seeds:
                sentences[topic] = sentence.format(self._in(seeds))
        if rows := [row for row in summary.rows("outages") if not row["recovered"] and row["seed"] in lost]:
            since = f": no effective leader from {rows[0]['from_s']:.1f} s to the end" * self._is_one
            text = f"The cluster did not recover{self._from(rows)}{self._in_rows(rows)}{since}."
            for obstacle, runs in Counter(obstacles.values()).most_common(1):
                text += f" {f'In {runs:,} of them: ' * (runs < len(rows))}{obstacle}"
            sentences["did not recover"] = text
        elif later := lost.keys() - never:
            text = f"The cluster did not recover{self._in(later)} from an outage that began after `duration`."
            sentences["did not recover"] = text
        if late_runs := timeouts.keys() - lost.keys():
            sentences["recovered too late"] = f"No leader within the recovery bound{self._in(late_runs)}."
        if sentences:
            text = " ".join(sentences.values())
            if unexplained := timeouts.keys() - obstacles.keys():
                is_all = unexplained >= lost.keys()
                text += f" No fault prevented a leader{'' if is_all else self._in(unexplained)}."
            worst = max(timeouts or lost or sorted(never), key=lambda s: summary.values("downtime").get(s, 0))
            metric = "not_recovered" if lost else "recovery_timeouts" if timeouts else ""
            yield Finding("no_leader", text, worst, True, (*sentences,), self._waiting(worst), metric)

    def _waiting(self, seed: int) -> str:
        """Return the lines at which the threads and tasks of a stuck program wait."""
        places = self._summary.values("waiting").get(seed)
        run = "the run" if self._is_one else f"the run with seed {seed}"
        return f"Where the program waits at the end of {run}\n{places}" if places else ""

    def _from(self, outages: Sequence[Row]) -> str:
        """Name the faults that began the outages, or struck during them and may be why they did not end."""
        by_seed = {outage["seed"]: outage for outage in outages}
        names = dict.fromkeys(
            row["name"]
            for row in self._summary.rows("faults")
            if row["hits"] and (outage := by_seed.get(row["seed"]))
            if row["fault"] == outage["fault"] or row["last_s"] >= outage["from_s"]
        )
        return f" from {' and '.join(names)}" if 0 < len(names) <= 2 else ""

    def clients(self) -> Iterator[Finding]:
        summary, metric = self._summary, "detail.operations.unexplained"
        if worst := {seed: value for seed, value in summary.values(metric).items() if value >= _UNEXPLAINED}:
            failed = format_value(fmean(summary.values("failed_writes")[seed] for seed in worst), "fraction")
            text = f"{failed} of the clients' requests {self._failed}{self._in(worst)}"
            text += ", more than the outages explain."
            yield Finding("clients", text, _highest(worst), topics=("failed requests",), metric=metric)
        down, longest = summary.values("downtime"), summary.values("longest_outage")  # not if it is censored
        stale = summary.values("detail.anomalies.staleness.max")
        if waits := {s: t for s, t in stale.items() if s in longest and t > max(down[s], longest[s]) + 2}:
            text = (
                f"A subscriber waited {self._up_to(waits)} too long for a new configuration{self._in(waits)}."
            )
            yield Finding("clients", text, _highest(waits), topics=("outdated subscribers",))

    def unfinished(self) -> Iterator[Finding]:
        if not (seeds := self._above_zero("detail.at_end.paused_leaders")):
            return
        state = "an old leader was still paused, so split brain may follow"
        if self._is_random and not self._is_one:  # some runs end like this, however long they are
            yield Finding("untested", f"At the end{self._in(seeds)}, {state}.", min(seeds))
        else:
            text = f"The scenario ended too early{self._in(seeds)}: {state}. Lengthen its duration."
            yield Finding("untested", text, min(seeds), True, ("ended too early",))

    def expectations(self, unmet: Sequence[Outcome], is_explained: bool) -> Iterator[Finding]:
        """Yield what keeps the runs from passing, unless a more serious finding `is_explained` already."""
        runs = [run for run in self._summary.rows("runs") if run["verdict"] != "pass"]
        topics = ("expectations not met",)
        if runs and not is_explained:
            first = min(runs, key=lambda run: run["verdict"] != "fail")
            where = self._in_rows([run for run in runs if run["verdict"] == first["verdict"]])
            text = f"{'Failed' if first['verdict'] == 'fail' else 'Inconclusive'}{where}: {first['reason']}."
            yield Finding("expectation", text, first["seed"], True, topics)
        for outcome in unmet:
            text = f"{'Inconclusive' if outcome.ok is None else 'Failed'}: {outcome}."
            yield Finding("expectation", text, None, True, topics)

    def untested(self) -> Iterator[Finding]:
        summary = self._summary
        never_hit = {row["fault"] for row in missed_in_every_run(summary)}
        missed = [
            row
            for row in summary.rows("faults")
            if row["occurrences"] and not row["hits"] and (not row["random"] or row["fault"] in never_hit)
        ]
        sentences = [
            f"The {g[0]['name']} hit no node{self._in_rows(g)}." for g in _grouped(missed, "fault")[:2]
        ]
        sentences += ["No fault struck."] * self._none_struck
        periods, early = summary.values("period_s"), self._above_zero("detail.early_faults")
        slow = {
            seed: startup
            for seed, startup in summary.values("startup_time").items()
            if (seed in early or startup > periods[seed] / 2 > 0) and seed not in self._never
        }
        if slow:
            sentences.append(
                f"The first leader came{' after a fault, and' * bool(slow.keys() & early)} only after "
                f"{self._up_to(slow)}{self._in(slow)}. That time does not count as downtime."
            )
        if sentences:
            # One run in twenty may be unlucky enough to have no leader yet when a fault strikes.
            # Random faults often strike that early, and matter only if they delay the leader for long.
            late = [seed for seed in slow if not self._is_random or slow[seed] > periods[seed] / 2]
            is_void = bool(missed) or self._none_struck or len(late) > summary.runs // 20
            seed = missed[0]["seed"] if missed else _highest(slow)
            topic = "faults tested nothing" if missed or self._none_struck else "late first leader"
            yield Finding("untested", " ".join(sentences), seed, is_void, (topic,) * is_void)

    def _spread(self, row: Distribution) -> str:
        """Return "0.2 s" for a single observation, and otherwise "median 0.2 s, maximum 0.3 s"."""
        p50, most = (row.format(row.percentile(name)) for name in ("p50", "max"))
        return most if len(row.observations) == 1 else f"median {p50}, maximum {most}"

    def _how_often(self, row: Distribution) -> str:
        count = len(row.observations)
        if self._is_one:
            return f", {count:,} times" if count > 1 else ""
        if count >= 1.5 * row.runs:
            return f"{self._in(row.by_seed)}, {count / row.runs:.0f} times per run"
        return self._in(row.by_seed)

    def leader_changes(self) -> Iterator[Finding]:
        """Yield the times after the fault with the slowest failover, and those of the slowest handover."""
        rows = self._summary.by_fault
        # The election counts too, because a run may have been stopped before the new leader was effective.
        slowest = _slowest(row for row in rows if row.metric in ("election_time", "failover_time"))
        if slowest is not None:
            times = {row.metric: row for row in rows if row.fault == slowest.fault}
            election, failover = times["election_time"], times["failover_time"]
            text = _sentence(f"{election.label}{self._how_often(election)}: {self._spread(election)}")
            if _longest_completed(failover):
                text += f" Failover time: {self._spread(failover)}."
            text += self._blocked(election)
            if others := sum(row.metric == "election_time" for row in rows) - 1:
                text += f" {_count(others, 'other fault')} also caused a failover."
            yield Finding("outage", text, _highest(_longest_completed(slowest)))
        handover = _slowest(row for row in rows if row.metric == "handover_time")
        if handover is not None:
            text = _sentence(f"{handover.label}{self._how_often(handover)}: {self._spread(handover)}")
            yield Finding("outage", text, _highest(_longest_completed(handover)))

    def _blocked(self, election: Distribution) -> str:
        changes = (r for r in self._summary.rows("leader_changes") if r["fault"] == election.fault)
        blocked = [row["blocked_s"] for row in changes if row["blocked_s"] and not row["planned"]]
        if not blocked:
            return ""
        most = _seconds(max(blocked))
        if len(blocked) > 1:
            most = f"up to {most}"
        return f" Nobody could be elected for {most}, which only the failover time includes."

    def untimed_changes(self) -> Iterator[Finding]:
        rows = [row for row in self._summary.rows("leader_changes") if row["onset_s"] is None]
        if not rows:
            return
        worst = max(rows, key=lambda row: row["downtime_s"])
        most = _seconds(worst["downtime_s"])
        if len(rows) > 1 and worst["downtime_s"]:
            most = f"up to {most} each"
        text = (
            f"No election time for {_count(len(rows), 'leader change')}{self._in_rows(rows)}, which no fault "
            f"is known to have begun; downtime {most}."
        )
        yield Finding("outage", text, worst["seed"])

    def outages(self) -> Iterator[Finding]:
        """Yield the longest outages that a leader change does not account for."""
        summary, lost = self._summary, self._above_zero("not_recovered")
        rows = [
            row
            for row in summary.rows("outages")
            if not row["leader_change"] and (row["recovered"] or row["seed"] not in lost)
        ]
        if rows:
            worst = max(rows, key=lambda row: row["duration_s"])
            durations = outage_durations(summary, worst["fault"], worst["cause"])
            text = f"{durations.label}{self._how_often(durations)}: {self._spread(durations)}"
            if worst["unserved"] < 1:
                text += f", for {format_value(worst['unserved'], 'fraction')} of the clients"
            yield Finding("outage", _sentence(text), worst["seed"])
        elif not lost and any(row["new_leader"] is None for row in summary.rows("leader_changes")):
            due = [row for row in summary.rows("leader_changes") if row["new_leader"] is None]
            text = f"The run ended before a new leader was elected{self._in_rows(due)}."
            yield Finding("outage", text, due[0]["seed"])

    def no_outage(self, may_reassure: bool) -> Iterator[Finding]:
        summary = self._summary
        if not may_reassure or self._above_zero("failed_writes"):
            return
        if waits := summary.values("acquire_time"):
            wait = _seconds(max(waits.values()))
            text = f"No outage. The lock was released on purpose, and acquired again within {wait}."
            yield Finding("outage", text, _highest(waits))
        elif summary.values("startup_time"):
            runs = "" if self._is_one else f" in {summary.runs:,} runs"
            yield Finding("outage", f"No outage{runs}: the cluster never lost its leader.")
        else:
            yield Finding("outage", "The run was stopped before there was a leader.")

    def availability(self) -> Iterator[Finding]:
        summary, sentences = self._summary, []
        down, failed = self._above_zero("downtime"), self._above_zero("failed_writes")
        if summary.values("availability"):
            downtime, period, fraction = (
                fmean(summary.values(name).values()) for name in ("downtime", "period_s", "availability")
            )
            sentences.append(
                f"Downtime {_seconds(downtime)} {'in' if self._is_one else 'per run of'} {_seconds(period)} "
                f"(availability {format_value(fraction, 'fraction')}"
                f"{', which counts split brain as available' * bool(self._split_brain)})."
            )
        if failed and not any(self.clients()):
            percentage = format_value(fmean(summary.values("failed_writes").values()), "fraction")
            sentences.insert(1 if down else 0, f"{percentage} of the clients' requests {self._failed}.")
        if sentences:
            yield Finding("availability", " ".join(sentences), _highest(down or failed))

    def writes(self, may_reassure: bool) -> Iterator[Finding]:
        summary = self._summary
        sentences = [_sentence(self._counted(metric)) for metric in _DELAYS if self._above_zero(metric)]
        if summary.values("detail.latency.p50"):
            p50, p99 = (
                _seconds(median(summary.values(f"detail.latency.{p}").values())) for p in ("p50", "p99")
            )
            sentences.append(f"Write latency: median {p50}, p99 {p99}.")
        if self._above_zero("detail.writes.refused") and not self._split_brain:
            sentences.append(f"Fencing rejected {self._rejected} of replaced leaders.")
        absent = [word for word in ("stale", "lost") if summary.runs_with(f"{word}_writes") == 0]
        if absent and (may_reassure or (self._split_brain and self._fencing == "fenced")):
            sentences.append(f"No {' or '.join(absent)} writes.")
        if sentences:
            yield Finding("availability", " ".join(sentences))

    def margins(self) -> Iterator[Finding]:
        summary, stale, used = self._summary, self._summary.values("stale_leader_time"), []
        if max(stale.values()) >= 1 and not self._split_brain:
            text = (
                f"A replaced leader still considered itself leader for {self._up_to(stale)} (stale leader)."
            )
            yield Finding("margin", text, _highest(stale))
        if self._unstruck and not self._none_struck:
            yield Finding("margin", f"Never struck: {'; '.join(self._unstruck)}.")
        rows = (row for row in summary.rows("assumptions") if row["assumed"] is not None and row["measured"])
        for group in _grouped(rows, "bound"):
            worst = max(group, key=lambda row: row["measured"])
            name, assumed = _BOUNDS.get(worst["bound"], worst["bound"]), worst["assumed"]
            limit, measured = (
                _seconds(value) if worst["unit"] == "s" else format_value(float(f"{value:.3g}"), "ppm")
                for value in (assumed, worst["measured"])
            )
            if worst["exceeded_by"]:
                tolerated = f"a {name} of at most {limit}" if assumed else f"no {name}"
                largest = f"the largest was {measured} ({worst['worst_of']})"
                # The assumptions are sufficient for safety, but exceeding one need not do harm.
                text = f"The safety guarantee of {summary.protocol} assumes {tolerated}; {largest}."
                yield Finding("margin", text, worst["seed"])
            elif worst["bound"] != "delay" or worst["measured"] >= assumed / 10:  # every run has some delay
                used.append(f"{name} {measured} (limit {limit})")
        if used:
            yield Finding("margin", f"Safety margins used: {', '.join(used)}.")
        yield from self._exceptions(fatal=False)
