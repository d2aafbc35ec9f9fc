"""`Comparison`: the summaries of several configurations side by side, ranked where that is justified."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cached_property
from pathlib import Path
from typing import Any, Literal

from analysis.confidence import FEWEST_FOR_A_MEAN, Estimate, is_mostly_positive
from analysis.formatting import format_duration
from analysis.measures.metrics import METRICS, format_metric, headlines
from analysis.summary.findings import ANOMALY_NOUNS
from analysis.summary.summary import LABELS, SUMMARY_METRICS, Summary, aligned, estimate_as_dict
from analysis.summary.templates import template

Purpose = Literal["sweep", "compare", "tune"]
_OUTLASTING = "Caution: some outages outlast `duration`, and downtime counts only until then. Lengthen it."
_GOALS = {"downtime": "downtime per run", "failed_writes": "fraction of failed requests"}
_TIMER = re.compile(r"protocol\.(\w*(tick|multiplier|limit).*|.*=.*\d\s*(us|ms|s|min|h)\b.*)")


class Comparison:
    """The summaries of several configurations that ran with the same seeds. `print` shows it as a table.

    Every configuration is shown. Only those without a `Summary.objection` are ranked or recommended, so none
    that had split brain without fencing, lost a write or did not recover in any run. Configurations whose
    difference is not significant are tied. From 100 runs on, that is judged by the 95 % confidence interval
    of the mean paired difference, and with fewer by a one-sided sign test at the 5 % level. With under five
    runs, which no test can decide, a configuration wins if it is better in each.

    Use the `summary` of what `leadersim.sweep`, `compare` or `tune` returns rather than creating one.

    Args:
        summaries: One summary for each configuration.
        purpose: "sweep" ranks nothing. "compare" ranks the protocols for each scenario and combination of
            varied settings. "tune" ranks all configurations, and recommends one given at least 100 runs.
        goal: The metric whose mean is minimised. "downtime" is replaced by "failed_writes" if clients were
            not served although there was a leader.

    Example:
        >>> import leadersim
        >>> comparison = leadersim.compare("answer-leader-crash", ["raft", "kubernetes"], seeds=5).summary
        >>> [summary.protocol for summary in comparison.best]
        ['raft']
    """

    def __init__(
        self, summaries: Sequence[Summary], purpose: Purpose = "sweep", goal: str = "downtime"
    ) -> None:
        self.summaries, self.purpose, self.goal = list(summaries), purpose, goal
        if goal == "downtime" and any("failed requests" in _topics(summary) for summary in summaries):
            self.goal = "failed_writes"
        keys = [{"scenario": s.scenario, "protocol": s.protocol, **s.varied} for s in self.summaries]
        self._differing = [path for path in keys[0] if len({key[path] for key in keys}) > 1] or ["protocol"]
        if purpose == "tune":
            self._differing = [
                *dict.fromkeys([*(p for p in self._differing if len(keys) > 1), *summaries[0].varied])
            ]
        self._cells = {s: [key[p] for p in self._differing] for s, key in zip(summaries, keys, strict=True)}

    def name(self, summary: Summary) -> str:
        """Return what distinguishes a configuration from the others, such as "raft" or "fenced=true".

        Args:
            summary: One of `summaries`.
        """
        cells = zip(self._differing, self._cells[summary], strict=True)
        return " ".join(
            f"{p.rpartition('.')[2]}={cell}" if p in summary.varied else cell for p, cell in cells
        )

    # Ranking ------------------------------------------------------------------------------------

    @cached_property
    def _groups(self) -> list[list[Summary]]:
        groups: dict[tuple[str, ...], list[Summary]] = {}
        for summary in self.summaries:
            key = (summary.scenario, *summary.varied.values()) if self.purpose == "compare" else ()
            groups.setdefault(key, []).append(summary)
        return list(groups.values())

    def objection(self, summary: Summary) -> str:
        """Return why a configuration is not ranked, or "" if it is.

        Args:
            summary: One of `summaries`.
        """
        return summary.objection or ("" if summary.mean(self.goal) else f"{self.goal} was not measured.")

    def _mean(self, summary: Summary, metric: str) -> float:
        return (summary.mean(metric) or Estimate(0.0)).value

    def _is_worse(self, summary: Summary, other: Summary, metric: str) -> bool:
        difference = summary.minus(other, metric)
        if difference is None or difference.low is not None:
            return difference is not None and (difference.low or 0) > 0
        theirs = other.values(metric)
        differences = [
            value - theirs[seed] for seed, value in summary.values(metric).items() if seed in theirs
        ]
        return min(differences) > 0 or is_mostly_positive(differences)

    def _best_of(self, group: Sequence[Summary]) -> list[Summary]:
        best = [summary for summary in group if not self.objection(summary)]
        # Downtime stops at the scenario's duration, so it cannot tell outages apart that both outlast it.
        for metric in (self.goal, *["longest_outage"] * (self.goal == "downtime" and self._outlasts)):
            best.sort(key=lambda summary: self._mean(summary, metric))
            best = [summary for summary in best if not self._is_worse(summary, best[0], metric)]
        # Of two that tie, one with further findings, such as missed jobs, is the worse.
        return [s for s in best if not any({*_topics(other)} < {*_topics(s)} for other in best)]

    @cached_property
    def _outlasts(self) -> bool:
        for summary in self.summaries:
            startup, period = summary.values("startup_time"), summary.values("period_s")
            for row in summary.rows("outages"):
                # The period of the availability ends at `duration`.
                if row["recovered"] and row["to_s"] > round(startup[row["seed"]] + period[row["seed"]], 9):
                    return True
        return False

    @cached_property
    def best(self) -> list[Summary]:
        """The configurations that no other beats, in each group that is ranked. Several mean a tie.

        It is empty for a plain sweep, and for `tune` with too few runs or with settings that have no effect.
        """
        if self.purpose == "sweep" or (self.purpose == "tune" and (self._is_too_few or self._is_identical)):
            return []
        return [summary for group in self._groups for summary in self._best_of(group)]

    @property
    def _runs(self) -> int:
        return min(summary.runs for summary in self.summaries)

    @property
    def _is_too_few(self) -> bool:
        return self._runs < FEWEST_FOR_A_MEAN

    @cached_property
    def _is_identical(self) -> bool:
        first, *others = self.summaries
        names = [
            name
            for name in (*SUMMARY_METRICS, self.goal)
            if name != "messages_per_second" or name == self.goal
        ]
        return bool(others) and all(s.values(name) == first.values(name) for s in others for name in names)

    @property
    def status(self) -> str:
        """The verdict. A sweep has the worst of its summaries. Otherwise it is "pass" if there is a ranking.

        `compare` also fails if a protocol violated one of its own guarantees.
        """
        statuses = {summary.status for summary in self.summaries}
        if self.purpose == "sweep" or "crashed" in statuses:
            return next(status for status in LABELS if status in statuses)
        findings = (finding for summary in self.summaries for finding in summary.findings)
        if self.purpose == "compare" and any(f.kind == "violation" and f.disqualifies for f in findings):
            return "fail"
        unranked = [summary for group in self._groups if not self._best_of(group) for summary in group]
        if unranked:
            return "fail" if any(summary.status == "fail" for summary in unranked) else "inconclusive"
        return "inconclusive" if self.purpose == "tune" and self._is_too_few else "pass"

    # Sentences ----------------------------------------------------------------------------------

    @property
    def headline(self) -> str:
        """The first of `lines`."""
        return self.lines[0]

    @cached_property
    def lines(self) -> list[str]:
        """The conclusions. The first three name every serious finding of any configuration."""
        affected: dict[str, list[str]] = {}
        for summary in self.summaries:
            for topic in _topics(summary):
                affected.setdefault(topic, []).append(self.name(summary))
        by_names: dict[str, list[str]] = {}
        for topic, names in affected.items():
            listed = (
                ", ".join(names)
                if len(names) <= 4
                else f"{len(names)} of {len(self.summaries)} configurations"
            )
            by_names.setdefault(
                "every configuration" if len(names) == len(self.summaries) > 1 else listed, []
            ).append(topic)
        problems = " ".join(f"{_and(topics).capitalize()}: {names}." for names, topics in by_names.items())
        if self.purpose == "sweep":
            return [*filter(None, [problems]), self._range()]
        conclusions = [self._conclusion(group) for group in self._groups]
        outlasting = [_OUTLASTING] * (self._outlasts and bool(self.best) and self.goal == "downtime")
        ordered = [problems, *conclusions] if len(conclusions) > 1 else [*conclusions, problems]
        return [line for line in (*ordered, *outlasting, *self._trade_off()) if line]

    def _range(self) -> str:
        measured = sorted(
            (s for s in self.summaries if s.mean("downtime")), key=lambda s: self._mean(s, "downtime")
        )
        if not measured:
            return "Downtime was not measured."
        low, high = (_format("downtime", self._mean(s, "downtime")) for s in (measured[0], measured[-1]))
        if low == high:
            return f"Downtime per run is {low} in each configuration."
        least, most = self.name(measured[0]), self.name(measured[-1])
        return f"Downtime per run ranges from {low} ({least}) to {high} ({most})."

    def _conclusion(self, group: Sequence[Summary]) -> str:
        best, is_tune = self._best_of(group), self.purpose == "tune"
        if not best:
            where = f" in {' '.join([group[0].scenario, *group[0].varied.values()])}" * (
                len(self._groups) > 1
            )
            what = "No recommendation: no setting" if is_tune else f"No ranking{where}: no protocol"
            return f"{what} passes and recovers in every run."
        names = [self.name(summary) for summary in best]
        goal = _GOALS.get(self.goal, f"mean {self.goal}")
        value = " to ".join(
            dict.fromkeys(_format(self.goal, self._mean(s, self.goal)) for s in (best[0], best[-1]))
        )
        others = [summary for summary in group if summary not in best and not self.objection(summary)]
        among = "" if len(best) + len(others) == len(group) else " among those that pass"
        if is_tune and self._is_identical:
            return "No recommendation: these settings make no difference in this scenario."
        if is_tune and self._is_too_few:
            return f"No recommendation from {self._runs} runs; it needs {FEWEST_FOR_A_MEAN} (--seeds)."
        if len(best) > 1:
            runs = f" over only {self._runs} runs" * self._is_too_few
            return f"{_and(names)} tie{among}: no significant difference{runs} in {goal} ({value})."
        equals = [other for other in others if not self._is_worse(other, best[0], self.goal)]
        avoided = [t for other in equals for t in _topics(other) if t not in _topics(best[0])]
        if not others and any(summary.status == "pass" for summary in group if summary not in best):
            why = f"is the only one that can be ranked; {goal} {value} in {self._runs:,} runs"
        elif not others:
            why = f"is the only one that passes and recovers in all {self._runs:,} runs; {goal} {value}"
        elif avoided and not (self.goal == "failed_writes" and avoided == ["failed requests"]):
            why = f"ties in {goal} ({value}), but has no {avoided[0]}"
        else:
            why = f"has the lowest {goal}{among}: {value}" + f", in only {self._runs} runs" * self._is_too_few
        return f"Use {names[0]}: it {why}." if is_tune else f"{names[0]} {why}."

    def _trade_off(self) -> Iterator[str]:
        """Yield what a short timeout costs, or that the scenario cannot show it."""
        if self.purpose != "tune" or not self.best:
            return
        best = self.best[0]
        most_stable = min(
            (s for s in self.summaries if not self.objection(s)),
            key=lambda summary: self._mean(summary, "leadership_lost"),
        )
        if self._is_worse(best, most_stable, "leadership_lost"):
            ours, theirs = (
                f"{self._mean(summary, 'leadership_lost'):.3g}" for summary in (best, most_stable)
            )
            yield f"It loses its leader {ours} times per run, against {theirs} with {self.name(most_stable)}."
        elif any(_TIMER.fullmatch(f"{path}={value}") for path, value in best.varied.items()) and not any(
            self._is_worse(summary, most_stable, "leadership_lost") or self.objection(summary)
            for summary in self.summaries
        ):
            yield (
                "Caution: this scenario has nothing that a short timeout would suffer from. Add the jitter, "
                "pauses or disk stalls that cause needless failovers before you shorten one."
            )

    # Forms for display --------------------------------------------------------------------------

    @property
    def runs(self) -> int:
        """The number of runs of all configurations together."""
        return sum(summary.runs for summary in self.summaries)

    @property
    def table(self) -> list[list[str]]:
        """A header and a row of text for each configuration. The last column marks the ranking."""
        summaries = self.summaries
        columns = {"downtime/run": [self._estimate(summary, "downtime") for summary in summaries]}
        if any(summary.runs_with("failed_writes") for summary in summaries):
            columns["failed requests"] = [self._estimate(summary, "failed_writes") for summary in summaries]
        if self.goal not in _GOALS:
            columns = {self.goal: [self._estimate(summary, self.goal) for summary in summaries]} | columns
        longest = [summary.distribution("longest_outage") for summary in summaries]
        columns["max outage"] = [row.format(row.percentile("max")) for row in longest]
        if self.purpose == "tune":
            columns["leaders lost/run"] = [f"{self._mean(s, 'leadership_lost'):.3g}" for s in summaries]
        counted = {"split_brain_incidents": "split brain", "not_recovered": "no recovery"}
        for metric, label in (counted | {m: nouns[1] for m, nouns in ANOMALY_NOUNS.items()}).items():
            counts = [summary.runs_with(metric) for summary in summaries]
            if any(counts) or metric == "split_brain_incidents":
                columns[label] = [
                    "-" if n is None else f"{n}/{s.runs}" for n, s in zip(counts, summaries, strict=True)
                ]
        columns["passed"] = [f"{summary.verdicts['pass']}/{summary.runs}" for summary in summaries]
        rows = zip(map(self.name, summaries), *columns.values(), map(self._mark, summaries), strict=True)
        return [["", *columns, ""], *map(list, rows)]

    def _estimate(self, summary: Summary, metric: str) -> str:
        mean = summary.mean(metric)
        if mean is None:
            return "-"
        limits = [_format(metric, limit) for limit in (mean.low, mean.high) if limit is not None]
        return _format(metric, mean.value) + (f" [{', '.join(limits)}]" if len(set(limits)) > 1 else "")

    def _mark(self, summary: Summary) -> str:
        if summary in self.best:
            group = next(group for group in self._groups if summary in group)
            return "tie" if sum(other in self.best for other in group) > 1 else "best"
        return "not ranked" if self.purpose != "sweep" and self.objection(summary) else ""

    @property
    def verdict_line(self) -> str:
        """For a sweep, the verdict and how many runs have it. Otherwise, how the configurations were run."""
        each = f"{len(self.summaries)} configurations with the same faults and {self.summaries[0].seeds}"
        if self.purpose != "sweep":
            return f"{each}."
        verdicts = sum((summary.verdicts for summary in self.summaries), Counter[str]())
        unmet = [f"{self.name(s)}: {o}" for s in self.summaries for o in s.expectations if not o.ok]
        counted = [f"{verdicts[self.status]:,} of {self.runs:,} runs"] * bool(verdicts[self.status])
        return (
            f"{LABELS[self.status]}  {'; '.join(counted + unmet)}. {each.replace('the same faults and ', '')}"
        )

    @property
    def not_passed(self) -> list[dict[str, Any]]:
        """For each configuration, the first of `Summary.not_passed`."""
        return [run for summary in self.summaries for run in summary.not_passed[:1]]

    @property
    def notes(self) -> list[str]:
        """What is wrong with each configuration that is not ranked, what was simulated, and the limits."""
        summaries, notes = self.summaries, []
        if self.purpose != "sweep":
            notes += [
                f"{self.name(s)} is not ranked. {self.objection(s)}" for s in summaries if self.objection(s)
            ]
        systems = {summary.protocol: summary.system for summary in reversed(summaries)}
        if summaries[0].varied and self.best:
            systems[self.best[0].protocol] = self.best[0].system
        # With several protocols each needs its line, because they may give the workload different stores.
        if not summaries[0].varied or self.best or len(systems) > 1:
            notes += [f"Simulated: {system}." for system in reversed(systems.values())]
        if any("[" in cell for row in self.table for cell in row[1:]):
            notes.append("In brackets: the 95 % confidence interval of the mean.")
        if self.purpose == "tune" and self.best:
            best = self.best[0]
            faults = "; ".join(dict.fromkeys(row["name"] for row in best.rows("faults"))) or "no faults"
            rate = 1 - 0.05 ** (1 / best.runs)  # the one-sided 95 % bound, about 3 / runs
            notes.append(
                f"This holds only for the scenario's faults ({faults}). No failure in {best.runs:,} runs "
                f"still allows a failure rate of {100 * rate:.2g} %."
            )
            if "unfenced" in best.values("fencing").values():
                notes.append(
                    "Longer faults can still cause stale writes: the store checks no fencing tokens."
                )
        routings = {routing for s in summaries for routing in s.values("routing").values() if routing}
        if len(routings) == 1:  # otherwise the table names the health check of each row
            notes.append(f"Clients {routings.pop()} (workload.health_check).")
        return notes + [note for note in summaries[0].notes if note.startswith("No workload")]

    def as_dict(self) -> dict[str, Any]:
        """Return the comparison as JSON values.

        Returns:
            A dict with the attributes of the same names. `configurations` has `Summary.as_dict` of each, with
            its `objection`. `best` lists the `scenario`, `protocol` and `vary` of the best ones.
            `differences` has each configuration's mean paired differences from the first of its group.
        """

        def key(summary: Summary) -> dict[str, Any]:
            return {"scenario": summary.scenario, "protocol": summary.protocol, "vary": summary.varied}

        return {
            "status": self.status,
            "headline": self.headline,
            "lines": self.lines,
            "goal": self.goal,
            "best": [*map(key, self.best)],
            "configurations": [
                s.as_dict() | {"objection": self.objection(s) or None} for s in self.summaries
            ],
            "differences": [
                key(summary)
                | {
                    "to": key(first),
                    "means": {m: estimate_as_dict(summary.minus(first, m)) for m in headlines()},
                }
                for first, *others in self._groups
                for summary in others
            ],
            "notes": self.notes,
        }

    def __str__(self) -> str:
        return "\n\n".join(
            map("\n".join, [self.lines, aligned(self.table), [self.verdict_line, *self.notes]])
        )

    def __repr__(self) -> str:
        return str(self)

    def _repr_html_(self) -> str:
        return template(Path(__file__).with_name("summary.html")).render(summary=self)


def _topics(summary: Summary) -> list[str]:
    return list(dict.fromkeys(topic for finding in summary.findings for topic in finding.topics))


def _format(metric: str, value: float) -> str:
    return format_duration(value * 1e9) if METRICS[metric].unit == "seconds" else format_metric(metric, value)


def _and(words: Sequence[str]) -> str:
    return f"{', '.join(words[:-1])} and {words[-1]}" if len(words) > 1 else words[0]
