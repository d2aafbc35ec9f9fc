"""The sentences of a `Summary`, in order of severity. No other module words a conclusion about runs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from statistics import fmean, median
from typing import TYPE_CHECKING, Any, Literal

from analysis.formatting import format_duration, format_value
from analysis.measures.columns import Row

if TYPE_CHECKING:
    from analysis.summary.summary import Summary

Kind = Literal[
    "violation", "anomaly", "split_brain", "no_leader", "untested", "outage", "availability", "margin"
]

ANOMALY_NOUNS = {
    "lost_writes": ("lost write", "lost writes"),
    "stale_writes": ("stale write", "stale writes"),
    "detail.anomalies.updates_overwritten": ("overwritten update", "overwritten updates"),
    "detail.anomalies.two_in_critical_section": ("overlapping critical section", "overlapping critical sections"),
    "detail.anomalies.jobs_run_twice": ("duplicate job", "duplicate jobs"),
    "detail.anomalies.jobs_missed": ("missed job", "missed jobs"),
    "detail.anomalies.waiters_never_told": ("overlong wait for the lock", "overlong waits for the lock"),
    "detail.anomalies.duplicate_numbers": ("reused configuration number", "reused configuration numbers"),
    "detail.anomalies.older_after_newer": ("configuration applied out of order", "configurations applied out of order"),
    "detail.anomalies.admitted_over_limit": ("request over the limit", "requests over the limit"),
    "detail.anomalies.late_starts": ("late job", "late jobs"),
    "detail.anomalies.refused_below_limit": ("request refused below the limit", "requests refused below the limit"),
}  # fmt: skip
"""The metrics that count anomalies, the most severe first, with their nouns in singular and plural."""
_DELAYS = ("detail.anomalies.late_starts", "detail.anomalies.refused_below_limit")
"""Anomalies that any election causes, including the first. They are reported with the availability."""
_BOUNDS = {
    "clock_rate": "clock drift",
    "clock_error": "clock error",
    "pause": "pause",
    "delay": "message delay",
}


@dataclass(frozen=True, slots=True)
class Finding:
    """One conclusion of a `Summary`.

    Attributes:
        kind: In order of severity: "violation", "anomaly", "split_brain", "no_leader", "untested" (the faults
            did not test what they were meant to), "outage", "availability" or "margin".
        text: The conclusion, in one or two sentences.
        seed: The seed of the run that shows it best, or None.
        disqualifies: Whether it keeps a configuration from being ranked or recommended.
        topics: For a serious finding, its subjects in a word or two each, such as "stale writes".
        detail: Further lines, such as a traceback.
    """

    kind: Kind
    text: str
    seed: int | None = None
    disqualifies: bool = False
    topics: tuple[str, ...] = ()
    detail: str = ""

    @property
    def is_serious(self) -> bool:
        """Whether it is more than an outage that ended, or a remark."""
        return self.kind not in ("outage", "availability", "margin")


def findings(summary: Summary) -> Iterator[Finding]:
    """Yield the findings about the runs of a summary. There is at least one."""
    writer = _Writer(summary)
    serious = [*writer.violations(), *writer.anomalies(), *writer.split_brain(), *writer.no_leader()]
    serious += writer.untested()
    yield from serious
    if summary.values("period_s"):
        yield from writer.outages(may_reassure=not serious)
        yield from writer.availability(may_reassure=not serious)
        yield from writer.margins()
    elif not serious:
        yield Finding("untested", "No run has finished.", disqualifies=True)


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


class _Writer:
    """Words the findings. The sentences differ between one run and many."""

    def __init__(self, summary: Summary) -> None:
        self._summary = summary
        self._is_one = summary.runs == 1
        self._fencing = next(iter(summary.values("fencing").values()), "")
        outages = summary.values("outages")
        self._never = {
            s for s, value in summary.values("availability").items() if not value and not outages[s]
        }
        faults = _grouped(summary.rows("faults"), "fault")
        self._unstruck = [rows[0]["name"] for rows in faults if not any(row["occurrences"] for row in rows)]
        self._none_struck = bool(faults) and len(self._unstruck) == len(faults)

    def _above_zero(self, metric: str) -> dict[int, Any]:
        return {seed: value for seed, value in self._summary.values(metric).items() if value}

    def _in(self, seeds: Iterable[int]) -> str:
        return "" if self._is_one else f" in {len(set(seeds)):,} of {self._summary.runs:,} runs"

    def _in_rows(self, rows: Sequence[Row]) -> str:
        return self._in(row["seed"] for row in rows)

    def _counted(self, metric: str) -> str:
        """Return "3 stale writes", or "stale writes in 9 of 10 runs (up to 3)", or "" if there are none."""
        values, (singular, plural) = self._above_zero(metric), ANOMALY_NOUNS[metric]
        if not values or self._is_one:
            return _count(max(values.values()), singular, plural) if values else ""
        return f"{plural}{self._in(values)} (up to {max(values.values()):,} in a run)"

    def violations(self) -> Iterator[Finding]:
        summary = self._summary
        if errors := [run for run in summary.rows("runs") if run["error"]]:
            last_line = errors[0]["error"].strip().rpartition("\n")[2]
            text = f"An exception ended the simulation{self._in_rows(errors)}: {last_line}"
            yield Finding("violation", text, errors[0]["seed"], True, ("exceptions",))
        yield from self._exceptions(fatal=True)
        # Other findings show these: as stale writes, as an exception, and as split brain or a stale leader.
        rows = [
            row
            for row in summary.rows("violations")
            if row["property"] not in ("stale_write", "uncaught_exception")
            and not (row["property"] == "exclusive_leadership" and row["broken_assumption"])
        ]
        if rows:
            first = min(rows, key=lambda row: bool(row["broken_assumption"]))
            name, assumption = first["property"], first["broken_assumption"]
            where = self._in(r["seed"] for r in rows if r["property"] == name) or f" at {first['at_s']:.1f} s"
            text = f"Invariant {name} violated{where}"
            text += ", beyond the protocol's assumptions." if assumption else f": {first['evidence']}."
            if others := [other for other in dict.fromkeys(row["property"] for row in rows) if other != name]:
                text += f" Also violated: {', '.join(others)}."
            detail = f"{first['evidence']}\nBroken assumption: {assumption}" if assumption else ""
            yield Finding("violation", text, first["seed"], not assumption, ("violated invariants",), detail)

    def _exceptions(self, fatal: bool) -> Iterator[Finding]:
        rows = (row for row in self._summary.rows("exceptions") if row["fatal"] == fatal)
        for group in _grouped(rows, "exception", "traceback"):
            first, times = group[0], _count(sum(row["count"] for row in group), "time")
            what = "Exit" if first["exception"] == "SystemExit" else f"Uncaught {first['exception']}"
            message = first["message"].partition("\n")[0]
            text = f"{what} on {first['node']}, {times}{self._in_rows(group)}{message and ': '}{message}"
            yield Finding(
                "violation" if fatal else "margin",
                text,
                first["seed"],
                fatal,
                ("exceptions",) * fatal,
                first["traceback"],
            )

    def anomalies(self) -> Iterator[Finding]:
        present = [metric for metric in ANOMALY_NOUNS if self._above_zero(metric)]
        if serious := [metric for metric in present if metric not in _DELAYS]:
            text = _sentence(("; " if not self._is_one else ", ").join(map(self._counted, serious)))
            if "stale_writes" in serious and self._fencing == "unfenced":
                text += " The store does not check fencing tokens."
            seed = _highest(self._above_zero(serious[0]))
            yield Finding(
                "anomaly",
                text,
                seed,
                serious[0] in ("lost_writes", "stale_writes"),
                tuple(ANOMALY_NOUNS[m][1] for m in serious),
            )
        elif not present and (values := self._above_zero("detail.anomalies")):
            yield Finding(
                "anomaly",
                f"The workload counted anomalies{self._in(values)}.",
                _highest(values),
                topics=("anomalies",),
            )

    def split_brain(self) -> Iterator[Finding]:
        if not (times := self._above_zero("split_brain_time")):
            return
        longest, incidents = (
            _seconds(max(times.values())),
            sum(self._above_zero("split_brain_incidents").values()),
        )
        text = f"Split brain{self._in(times)}, for up to {longest} in a run."
        if self._is_one:
            text = f"Split brain for {longest}{f' in {incidents:,} incidents' if incidents > 1 else ''}."
        if self._fencing == "fenced":
            rejected = _count(sum(self._above_zero("detail.writes.refused").values()), "write")
            text += f" The store checks fencing tokens, and rejected {rejected}{'' if self._is_one else ' in all'}."
        yield Finding(
            "split_brain",
            text,
            _highest(times),
            self._fencing != "fenced",
            (f"split brain{' (fenced)' * (self._fencing == 'fenced')}",),
        )

    def no_leader(self) -> Iterator[Finding]:
        summary, sentences = self._summary, []
        lost, timeouts = self._above_zero("not_recovered"), self._above_zero("recovery_timeouts")
        never, startups = self._never, summary.values("startup_time")
        if never:
            late = " The first came only after the end." if all(seed in startups for seed in never) else ""
            sentences.append(f"The cluster never had a leader{self._in(never)}.{late}")
        if rows := [row for row in summary.rows("outages") if not row["recovered"] and row["seed"] in lost]:
            causes = {self._cause(row) for row in rows}
            cause = f" {causes.pop()}" if len(causes) == 1 else ""
            since = f": no leader from {rows[0]['from_s']:.1f} s to the end" if self._is_one else ""
            sentences.append(f"The cluster did not recover{cause}{self._in_rows(rows)}{since}.")
        if timeouts and timeouts.keys() <= lost.keys():
            sentences.append(
                "No fault prevented a leader"
                + ("." if timeouts.keys() == lost.keys() else f"{self._in(timeouts)}.")
            )
        elif timeouts:
            sentences.append(
                f"No leader within the recovery bound{self._in(timeouts)}, although no fault prevented one."
            )
        if sentences:
            cases = {
                "never had a leader": never,
                "did not recover": rows,
                "recovered too late": timeouts.keys() - lost.keys(),
            }
            topics = tuple(topic for topic, applies in cases.items() if applies)
            yield Finding("no_leader", " ".join(sentences), min({*never, *lost, *timeouts}), True, topics)

    def _cause(self, outage: Row) -> str:
        if outage["fault"] is None:
            return "from an outage" + (" without a fault" if outage["cause"] == "none" else "")
        return next(
            f"from {r['name']}" for r in self._summary.rows("faults") if r["fault"] == outage["fault"]
        )

    def untested(self) -> Iterator[Finding]:
        summary, sentences = self._summary, []
        rows = summary.rows("faults")
        missed = [row for row in rows if row["occurrences"] and not row["hits"]]
        for group in _grouped(missed, "fault")[:2]:
            sentences.append(f"The {group[0]['name']} hit no node{self._in_rows(group)}.")
        if self._none_struck:
            sentences.append("No fault struck.")
        startups, periods = summary.values("startup_time"), summary.values("period_s")
        early = self._above_zero("detail.early_faults")
        slow = {s: t for s, t in startups.items() if (s in early or t > periods[s]) and s not in self._never}
        if slow:
            after = f"{'' if self._is_one else 'up to '}{_seconds(max(slow.values()))}"
            sentences.append(
                f"The first leader came{' after a fault and' if slow.keys() & early else ''} only after {after}"
                f"{self._in(slow)}; that time does not count as downtime."
            )
        if sentences:
            seed = missed[0]["seed"] if missed else _highest(slow)
            is_void = bool(missed) or self._none_struck or len(slow) > summary.runs // 20
            yield Finding(
                "untested", " ".join(sentences), seed, is_void, ("faults tested nothing",) * is_void
            )

    def outages(self, may_reassure: bool) -> Iterator[Finding]:
        summary = self._summary
        lost = self._above_zero("leadership_lost")
        ended = [row for row in summary.by_fault if any(not o.censored for o in row.observations)]
        if ended:
            worst = max(
                ended, key=lambda row: max(value for value, censored in row.observations if not censored)
            )
            done = {s: [v for v, censored in of_run if not censored] for s, of_run in worst.by_seed.items()}
            longest = {seed: max(values) for seed, values in done.items() if values}
            count = sum(row["recovered"] for row in summary.rows("outages"))
            if not self._is_one:
                p50, most = (worst.format(worst.percentile(name)) for name in ("p50", "max"))
                text = f"{worst.label}{self._in(worst.by_seed)}: median {p50}, maximum {most}"
                if (per_run := len(worst.observations) / worst.runs) >= 1.5:
                    text += f", {per_run:.0f} times per run"
            elif count == 1:
                is_same = worst.label.startswith("outage")
                text = f"{worst.label}: {_seconds(max(longest.values()))}"
                text += ", then the same leader resumed" if is_same else " without a leader"
            else:
                text = f"{count:,} outages; the longest, {worst.label.partition(' ')[2]}, lasted "
                text += _seconds(max(longest.values()))
            yield Finding("outage", _sentence(text), _highest(longest))
        elif rows := summary.rows("outages"):
            if not self._above_zero("not_recovered"):
                yield Finding("outage", f"stop_when ended the run during an outage{self._in_rows(rows)}.")
        elif lost and not self._above_zero("split_brain_time"):
            yield Finding(
                "outage", f"The leadership changed without an outage{self._in(lost)}.", _highest(lost)
            )
        elif waits := summary.values("acquire_time"):
            longest_wait = _seconds(max(waits.values()))
            text = f"No outage. The lock was released on purpose, and acquired again within {longest_wait}."
            yield Finding("outage", text, _highest(waits))
        elif not summary.values("startup_time"):
            if may_reassure:
                yield Finding("outage", "stop_when ended the run before there was a leader.")
        elif may_reassure and not self._above_zero("failed_writes"):
            runs = "" if self._is_one else f" in {summary.runs:,} runs"
            yield Finding("outage", f"No outage{runs}: the cluster never lost its leader.")

    def availability(self, may_reassure: bool) -> Iterator[Finding]:
        summary, sentences = self._summary, []
        if failed := self._above_zero("failed_writes"):
            fraction = format_value(fmean(summary.values("failed_writes").values()), "fraction")
            sentences.append(f"{fraction} of the clients' requests failed or timed out.")
        if available := summary.values("availability"):
            down, period = (
                _seconds(fmean(summary.values(name).values())) for name in ("downtime", "period_s")
            )
            fraction = format_value(fmean(available.values()), "fraction")
            text = f"Downtime {down} {'in' if self._is_one else 'per run of'} {period} (availability {fraction})."
            sentences.insert(0 if self._above_zero("downtime") else len(sentences), text)
        if sentences:
            seed = _highest(self._above_zero("downtime") or failed)
            yield Finding("availability", " ".join(sentences), seed)
        remarks = [_sentence(text) for metric in _DELAYS if (text := self._counted(metric))]
        if latencies := summary.values("detail.latency.p50"):
            p50, p99 = median(latencies.values()), median(summary.values("detail.latency.p99").values())
            remarks.append(f"Write latency: median {_seconds(p50)}, p99 {_seconds(p99)}.")
        rejected = sum(self._above_zero("detail.writes.refused").values())
        if rejected and not self._above_zero("split_brain_time"):
            remarks.append(f"Fencing rejected {_count(rejected, 'write')} of replaced leaders.")
        absent = [word for word in ("stale", "lost") if summary.runs_with(f"{word}_writes") == 0]
        if absent and (may_reassure or self._above_zero("split_brain_time")):
            remarks.append(f"No {' or '.join(absent)} writes.")
        if remarks:
            yield Finding("availability", " ".join(remarks))

    def margins(self) -> Iterator[Finding]:
        summary = self._summary
        stale = summary.values("stale_leader_time")
        if max(stale.values()) >= 1 and not self._above_zero("split_brain_time"):
            lasted = f"{'' if self._is_one else 'up to '}{_seconds(max(stale.values()))}"
            text = f"A replaced leader still considered itself leader for {lasted} (stale leader)."
            yield Finding("margin", text, _highest(stale))
        if self._unstruck and not self._none_struck:
            yield Finding("margin", f"Never struck: {'; '.join(self._unstruck)}.")
        rows = (row for row in summary.rows("assumptions") if row["assumed"] is not None and row["measured"])
        used = []
        for group in _grouped(rows, "bound"):
            worst = max(group, key=lambda row: row["measured"])
            name, assumed = _BOUNDS[worst["bound"]], worst["assumed"]
            limit, measured = (
                _seconds(value) if worst["unit"] == "s" else format_value(float(f"{value:.3g}"), "ppm")
                for value in (assumed, worst["measured"])
            )
            if worst["exceeded_by"]:
                tolerated = f"a {name} of at most {limit}" if assumed else f"no {name}"
                text = (
                    f"{summary.protocol} assumes {tolerated}; the worst was {measured} ({worst['worst_of']})."
                )
                yield Finding("margin", text, worst["seed"])
            elif worst["bound"] != "delay" or worst["measured"] >= assumed / 10:  # every run has some delay
                used.append(f"{name} {measured} of {limit}")
        if used:
            yield Finding("margin", f"Safety margins used: {', '.join(used)}.")
        yield from self._exceptions(fatal=False)
