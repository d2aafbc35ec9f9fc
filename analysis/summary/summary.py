"""`Summary`: the one value that every output renders, for one run or for many."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import asdict, replace
from functools import cached_property
from pathlib import Path
from typing import Any

from analysis.confidence import Estimate, difference, mean
from analysis.formatting import format_duration
from analysis.measures.columns import AT_LEAST, Row, Rows, observed_in
from analysis.measures.distribution import Distribution, Observed, largest
from analysis.measures.leader_changes import TIMES
from analysis.measures.metrics import METRICS, headlines
from analysis.measures.verdict import Outcome, outcome_of_percentile
from analysis.summary.findings import ANOMALY_NOUNS, Finding, findings, missed_in_every_run, outage_durations
from analysis.summary.templates import template
from sim.trace.expectation import PERCENTILES, Condition

TABLES = ("leader_changes", "outages", "faults", "violations", "exceptions", "assumptions")
"""The tables that a summary needs in addition to `runs`."""
SUMMARY_METRICS = tuple(
    dict.fromkeys((
        *headlines(), *ANOMALY_NOUNS, "detail.anomalies", "detail.early_faults", "detail.missed_faults",
        "detail.writes.refused", "detail.latency.p50", "detail.latency.p99", "detail.leaderships",
        "detail.at_end.paused_leaders", "detail.at_end.split_brain",
        "detail.operations.unexplained",
        "detail.anomalies.staleness.max",
    ))
)  # fmt: skip
"""The metrics that a summary needs of each run."""
LABELS = {"crashed": "CRASHED", "fail": "FAILED", "inconclusive": "INCONCLUSIVE", "pass": "PASSED"}
"""The word for each verdict, from the worst to the best."""
_SERIOUS_LINES = 3


class Summary:
    """What happened in one run, or in the runs of one configuration. `print` shows it as the command does.

    The terminal, JSON, notebooks, reports and pytest all render this value. Its `findings` are ordered by
    severity: violated invariants, anomalies, split brain, no leader or no recovery, leader changes and
    outages, availability and write latency, and the use of the protocol's safety margins. A duration that the
    end of a run cut short is right-censored: it stays in the percentiles, and one that it decides is
    shown as "> X".

    Use `Result.summary` or the `summary` of a sweep rather than creating one.

    Args:
        scenario: The name of the scenario.
        protocol: The name of the protocol.
        varied: The values of the settings that distinguish this configuration from others, as text by path.
        expect: The scenario's expectations. Those on percentiles are checked here, over all runs.
        replay: A function from a seed to the command that repeats its run.

    Example:
        >>> import leadersim
        >>> summary = leadersim.examples.split_brain().summary
        >>> [finding.kind for finding in summary.findings[:2]], summary.status
        (['anomaly', 'split_brain'], 'fail')
        >>> summary.lines[1]
        'Split brain for 2.8 s.'
    """

    def __init__(
        self,
        scenario: str,
        protocol: str,
        varied: Mapping[str, str] | None = None,
        expect: Iterable[Condition] = (),
        replay: Callable[[int], str] | None = None,
    ) -> None:
        self.scenario, self.protocol, self.varied = scenario, protocol, dict(varied or {})
        self._expect = [condition for condition in expect if condition.percentile]
        self._replay = replay
        self._runs: list[Row] = []
        self._values: dict[str, dict[int, Any]] = {}
        self._rows: dict[str, list[Row]] = {table: [] for table in TABLES}

    def add(self, rows: Rows) -> Summary:
        """Add more runs.

        Args:
            rows: The rows of the runs by table, as a sweep stores them.

        Returns:
            This summary.
        """
        self._runs += rows["runs"]
        for table in rows.keys() - {"runs"}:
            self._rows.setdefault(table, []).extend(rows[table])
        self._values.clear()
        for cached in ("findings", "by_fault", "_measured"):
            vars(self).pop(cached, None)
        return self

    # The runs -----------------------------------------------------------------------------------

    @property
    def runs(self) -> int:
        """The number of runs."""
        return len(self._runs)

    @cached_property
    def _measured(self) -> list[Row]:
        return [run for run in self._runs if not run["error"]]

    def rows(self, table: str) -> Sequence[Row]:
        """Return the rows that the summary is computed from, as dicts with a `seed`.

        Args:
            table: "runs", "leader_changes", "outages", "faults", "violations", "exceptions" or "assumptions".
        """
        return self._runs if table == "runs" else self._rows.get(table, ())

    def values(self, metric: str) -> dict[int, Any]:
        """Return the value of a metric in each run that measured it, by seed. Censored values are left out.

        Args:
            metric: The name of a metric, or of another column of the table of runs.
        """
        if metric not in self._values:
            self._values[metric] = {r["seed"]: r[metric] for r in self._measured if r.get(metric) is not None}
        return self._values[metric]

    def runs_with(self, metric: str) -> int | None:
        """Return the number of runs in which a metric is above zero, or None if no run measured it.

        Args:
            metric: The name of a metric, such as "split_brain_incidents".
        """
        values = self.values(metric)
        return sum(map(bool, values.values())) if values else None

    def mean(self, metric: str) -> Estimate | None:
        """Return the mean of a metric with its 95 % confidence interval, which needs 100 runs.

        It is None if no run measured the metric, or if its value is censored in any run.

        Args:
            metric: The name of a metric.
        """
        values = self.values(metric)
        return mean([*values.values()]) if values and not self.values(metric + AT_LEAST) else None

    def minus(self, other: Summary, metric: str) -> Estimate | None:
        """Return the mean difference of a metric from another summary's, paired by seed, or None as `mean`.

        Args:
            other: The summary of another configuration, run with the same seeds.
            metric: The name of a metric.
        """
        ours, theirs = self.values(metric), other.values(metric)
        seeds = [seed for seed in ours if seed in theirs]
        if not seeds or self.mean(metric) is None or other.mean(metric) is None:
            return None
        return difference([ours[seed] for seed in seeds], [theirs[seed] for seed in seeds])

    def distribution(self, metric: str, label: str = "", affected: bool = False) -> Distribution:
        """Return the distribution of a metric over the runs, including its censored values.

        For `election_time`, `failover_time` and `handover_time`, it is over the single leader changes after
        one fault: the one with the highest median. `by_fault` has them all.

        Args:
            metric: The name of a metric.
            label: The label of the distribution. The default is the name of the metric.
            affected: Whether to leave out the runs in which the metric is zero.
        """
        if metric in TIMES:
            slowest = max(
                self._times(metric), key=lambda row: row.percentile("p50") or Observed(0), default=None
            )
            if slowest is None:
                return Distribution(label or metric, "seconds", metric=metric)
            return replace(slowest, label=label or slowest.label)
        by_seed = {seed: [Observed(v)] for seed, v in self.values(metric).items() if v or not affected}
        by_seed |= {seed: [Observed(v, True)] for seed, v in self.values(metric + AT_LEAST).items()}
        if metric == "split_brain_time":
            ongoing = (seed for seed, value in self.values("detail.at_end.split_brain").items() if value)
            by_seed |= {seed: [Observed(self.values(metric)[seed], censored=True)] for seed in ongoing}
        return Distribution(label or metric, METRICS[metric].unit, by_seed)

    def percentile(self, metric: str, name: str) -> Observed | None:
        """Return the percentile that `expect:` checks, as `value` and `censored`, or None for too few runs.

        For `election_time`, `failover_time` and `handover_time`, it is over single leader changes, and the
        largest of any fault. For other metrics it is over the runs.

        Args:
            metric: The name of a metric.
            name: "p50", "p90" (needs 30 runs), "p99" (needs 300 runs) or "max".
        """
        return largest(self._times(metric) if metric in TIMES else [self.distribution(metric)], name)

    def _times(self, metric: str) -> list[Distribution]:
        return [row for row in self.by_fault if row.metric == metric]

    @cached_property
    def by_fault(self) -> list[Distribution]:
        """The times of the leader changes after each fault, and the durations of the other outages."""
        faults = {row["fault"]: row for row in self._rows["faults"] if row["hits"]}
        distributions = []
        for index, fault in sorted(faults.items()):
            changes = [row for row in self._rows["leader_changes"] if row["fault"] == index]
            rows = [_times_after(fault, metric, changes) for metric in TIMES]
            rows.append(outage_durations(self, index))
            if any(row.runs for row in rows):
                distributions += [row for row in rows if row.runs]
            elif fault["action"] not in _REPAIRS:
                distributions.append(
                    Distribution(f"timed leader change after {fault['name']}", "seconds", fault=index)
                )
        untimed = Distribution("downtime of an untimed leader change", "seconds")
        for row in self._rows["leader_changes"]:
            if row["onset_s"] is None:
                untimed.add(row["seed"], Observed(row["downtime_s"], not row["recovered"]))
        others = [outage_durations(self, None, cause) for cause in ("none", "unknown")]
        return distributions + [row for row in (untimed, *others) if row.runs]

    @property
    def distributions(self) -> list[Distribution]:
        """The rows of `table`: those `by_fault`, split brain, anomalies, downtime and write latency."""
        always = [self.distribution("split_brain_time", "split brain", affected=True)]
        always += [self.distribution("stale_writes", "stale writes", True)] * bool(
            self.values("stale_writes")
        )
        others = [
            self.distribution(m, noun[1], True) for m, noun in ANOMALY_NOUNS.items() if m != "stale_writes"
        ]
        others += [
            self.distribution("lost_write_period", "period of lost writes (RPO)", affected=True),
            self.distribution("acquire_time", "longest wait for a released lock"),
            self.distribution("downtime", "downtime per run"),
            self.distribution("failed_writes", "failed writes"),
            self.distribution("detail.latency.p99", "write latency, p99 of each run"),
        ]
        return [*self.by_fault, *always, *(row for row in others if row.runs)]

    # Conclusions --------------------------------------------------------------------------------

    @cached_property
    def findings(self) -> list[Finding]:
        """What happened, as sentences in order of severity."""
        return findings(self, [outcome for outcome in self.expectations if not outcome.ok])

    @property
    def headline(self) -> str:
        """The most severe finding."""
        return self.findings[0].text

    @property
    def lines(self) -> list[str]:
        """The findings as lines. All that are serious fit in the first three, joined if necessary."""
        return lines_of(self.findings)

    @property
    def verdicts(self) -> Counter[str]:
        """The number of runs with each verdict."""
        return Counter(run["verdict"] for run in self._runs)

    @property
    def expectations(self) -> list[Outcome]:
        """The outcomes of the expectations on percentiles, such as `failover_time.p99: < 2s`."""
        return [
            outcome_of_percentile(condition, self.percentile(condition.metric, condition.percentile))
            for condition in self._expect
        ]

    @property
    def status(self) -> str:
        """The worst verdict of any run or of `expectations`: "crashed", "fail", "inconclusive" or "pass".

        Several runs are also inconclusive if a random fault struck in them but never hit a node.
        """
        of_outcome = {True: "pass", False: "fail", None: "inconclusive"}
        verdicts = {*self.verdicts, *(of_outcome[outcome.ok] for outcome in self.expectations)}
        if missed_in_every_run(self):
            verdicts.add("inconclusive")
        return next((status for status in LABELS if status in verdicts), "inconclusive")

    @property
    def not_passed(self) -> list[dict[str, Any]]:
        """The `seed`, `verdict`, `reason` and `replay` command of up to ten runs, the worst first."""
        worst = sorted(self._runs, key=lambda run: list(LABELS).index(run["verdict"]))[:10]
        return [
            {"seed": run["seed"], "verdict": run["verdict"], "reason": run["error"].strip() or run["reason"]}
            | {"replay": self.replay(run["seed"])}
            for run in worst
            if run["verdict"] != "pass"
        ]

    @property
    def objection(self) -> str:
        """Why this configuration must not be ranked or recommended, or "" if it may be.

        Unlike the verdict, this holds even for a problem that the scenario expects.
        """
        texts = [finding.text for finding in self.findings if finding.disqualifies]
        return next(iter(texts), "")

    @property
    def worst_seed(self) -> int:
        """The seed of the run that best shows the worst finding."""
        return next((f.seed for f in self.findings if f.seed is not None), self._runs[0]["seed"])

    def replay(self, seed: int) -> str:
        """Return the command that repeats one run, or "" if the scenario did not come from a file.

        Args:
            seed: The seed of the run.
        """
        return self._replay(seed) if self._replay else ""

    # Forms for display --------------------------------------------------------------------------

    @property
    def system(self) -> str:
        """What was simulated: the protocol, its main timers and the workload."""
        return str(next(iter(self.values("system").values()), self.protocol))

    @property
    def seeds(self) -> str:
        """The seeds in words, such as "seed 3" or "seeds 0..99"."""
        seeds = [run["seed"] for run in self._runs]
        if not seeds or seeds != list(range(seeds[0], seeds[0] + len(seeds))):
            return f"{len(seeds):,} seeds"
        return f"seed {seeds[0]}" if len(seeds) == 1 else f"seeds {seeds[0]}..{seeds[-1]}"

    @property
    def verdict_line(self) -> str:
        """The verdict, the number of runs that have it, the system and the seeds."""
        status = self.status
        if self.runs == 1:
            return f"{LABELS[status]}  {self.system}, {self.seeds}"
        unmet = [str(outcome) for outcome in self.expectations if not outcome.ok]
        if missed_in_every_run(self):
            unmet.append("a random fault never hit a node")
        counted = [f"{self.verdicts[status]:,} of {self.runs:,} runs"] if self.verdicts[status] else []
        return f"{LABELS[status]}  {'; '.join(counted + unmet)}. {self.system}, {self.seeds}"

    @property
    def table(self) -> list[list[str]]:
        """The `distributions` as rows of text, after a header. The last column is a histogram."""
        rows = self.distributions
        shown = [name for name, (_, needed) in PERCENTILES.items() if any(row.runs >= needed for row in rows)]
        return [["", "runs", *shown, ""]] + [
            [row.label, f"{row.runs:,}", *(row.format(row.percentile(name)) for name in shown), row.histogram]
            for row in rows
        ]

    @property
    def notes(self) -> list[str]:
        """What was not measured, and what more runs would show."""
        notes = []
        if self._measured and not self.values("stale_writes") and not self.values("lost_writes"):
            notes.append(
                "No workload: only leadership was measured, not service, stale writes or lost writes."
            )
        elif any(not row["leader_change"] for row in self._rows["outages"]):
            timeout = format_duration(self._measured[0]["timeout_s"] * 1e9)
            notes.append(f"A leader also counts as down while a write waits over {timeout} (client_timeout).")
        if routing := next(iter(self.values("routing").values()), ""):
            notes.append(f"Clients {routing}.")
            if self._rows["leader_changes"] and not self.runs_with("lost_writes"):
                notes.append("With asynchronous replication and more lag, a failover may still lose writes.")
        fewest = min((row.runs for row in self.distributions if row.runs), default=self.runs)
        missing = [f"{name} needs {needed}" for name, (_, needed) in PERCENTILES.items() if fewest < needed]
        if missing and self.runs > 1:
            notes.append(f"{' runs and '.join(missing)} runs in its row.")
        return notes

    def as_dict(self) -> dict[str, Any]:
        """Return the summary as JSON values, with times in seconds and 95 % confidence intervals.

        Returns:
            A dict with the attributes of the same names, `means` and `runs_with` by metric, and `vary`.
        """
        counted = ("split_brain_incidents", "stale_writes", "lost_writes", "not_recovered", "outages")
        return {
            "scenario": self.scenario,
            "protocol": self.protocol,
            "vary": self.varied,
            "system": self.system,
            "status": self.status,
            "headline": self.headline,
            "findings": [asdict(finding) for finding in self.findings],
            "runs": self.runs,
            "verdicts": {status: self.verdicts[status] for status in reversed(LABELS)},
            "distributions": [row.as_dict() for row in self.distributions],
            "means": {name: estimate_as_dict(self.mean(name)) for name in headlines()},
            "runs_with": {name: self.runs_with(name) for name in counted},
            "expectations": [outcome.as_dict() for outcome in self.expectations],
            "not_passed": self.not_passed,
            "notes": self.notes,
        }

    def __str__(self) -> str:
        blocks = [self.lines, aligned(self.table) if self.runs > 1 else [], [self.verdict_line, *self.notes]]
        return "\n\n".join("\n".join(block) for block in blocks if block)

    def __repr__(self) -> str:
        return str(self)

    def _repr_html_(self) -> str:
        return template(Path(__file__).with_name("summary.html")).render(summary=self)


_REPAIRS = ("heal", "restart")


def _times_after(fault: Row, metric: str, changes: Sequence[Row]) -> Distribution:
    """Return the distribution of one of `TIMES` over the leader changes that a fault caused."""
    label = f"{metric.replace('_', ' ')} after {fault['name']}"
    times = Distribution(label, "seconds", fault=fault["fault"], metric=metric)
    for row in changes:
        if observed := observed_in(row, metric):
            times.add(row["seed"], observed)
            if row["assumed"]:
                times.label = f"{label} (onset assumed)"
    return times


def lines_of(found: Sequence[Finding]) -> list[str]:
    """Return the texts of findings, with the first ones joined so that the serious ones take three lines."""
    texts = [finding.text for finding in found]
    joined = max(1, sum(finding.is_serious for finding in found) - _SERIOUS_LINES + 1)
    return [" ".join(texts[:joined]), *texts[joined:]]


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the lines of a table whose first and last columns are text, and whose others are numbers."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return [
        "  ".join(["", row[0].ljust(widths[0]), *map(str.rjust, row[1:-1], widths[1:]), row[-1]]).rstrip()
        for row in rows
    ]


def estimate_as_dict(estimate: Estimate | None) -> dict[str, Any] | None:
    """Return an estimate as JSON values."""
    return None if estimate is None else {"value": estimate.value, "interval": [estimate.low, estimate.high]}
