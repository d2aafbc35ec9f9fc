"""The findings of a year, and the text that `leadersim year` prints."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Protocol

from analysis.formatting import format_value
from analysis.measures.columns import routing
from analysis.measures.metrics import anomaly_metric
from analysis.summary.findings import ANOMALY_NOUNS, Finding
from leadersim._annual.arrivals import SEVERAL, YEAR_S
from leadersim._annual.estimator import Change, Yearly
from leadersim._annual.mitigation import ELIMINATED, Trial, helpful
from leadersim._annual.strata import Incidents
from leadersim._conclusions import Conclusions
from leadersim._replay_command import origin, quoted
from leadersim._sweeps.store import Row
from leadersim._wording import wrapped
from sim.run import topology_of
from sim.scenario import Scenario

NOUNS = {
    "violations": "violated invariants",
    "split_brain_incidents": "split brains",
    "split_brain_time": "split-brain time",
    "not_recovered": "failures to recover",
    "recovery_timeouts": "late recoveries",
}
DURATIONS = ("downtime", "split_brain_time")
CAUSE_WIDTH = 14
COINCIDENCE_THRESHOLD = 0.1


class Estimate(Protocol):
    """The parts of a `Year` that the text is made from."""

    scenario: Scenario
    incidents: Incidents
    rows: list[Row]
    trials: list[Trial] | None
    relative_error: float

    @property
    def figures(self) -> dict[str, Yearly]:
        """The yearly totals by name."""

    @property
    def prediction_intervals(self) -> dict[str, tuple[float, float]]:
        """The 90 % prediction interval of each figure."""

    @property
    def summary(self) -> Conclusions:
        """The findings and notes."""

    @property
    def topics(self) -> list[str]:
        """The subjects of the serious findings."""

    @property
    def goal(self) -> str | None:
        """The figure that the trials are to reduce."""

    @property
    def recommended(self) -> Sequence[Trial]:
        """The trials whose settings are recommended."""

    def is_serious(self, anomaly: str) -> bool:
        """Return whether an anomaly is more than a delay that any election causes."""


def noun(name: str) -> str:
    """Return the name of a figure in a sentence or a table."""
    _, plural = ANOMALY_NOUNS.get(anomaly_metric(name), ("", name.replace("_", " ")))
    return NOUNS.get(name, plural)


def findings(year: Estimate) -> Iterator[Finding]:
    """Yield the findings in the order of severity of a `Summary`. A `seed` is the number of an incident."""
    seen, topics = {name: figure for name, figure in year.figures.items() if figure.hits}, year.topics
    of_incidents = [finding for row in year.rows for finding in row["findings"]]

    def example(name: str) -> int:
        return int(next(row["seed"] for row in year.rows if row[name] != 0))

    if figure := seen.get("violations"):
        first = next(finding for finding in of_incidents if finding.kind == "violation")
        text = f"An invariant is violated {often(figure.mean)}. Incident {first.seed}: {first.text}"
        yield Finding("violation", text, first.seed, True, first.topics, first.detail, "violations")
    anomalies = [name for name in year.incidents.anomalies if name in seen]
    serious = [name for name in anomalies if year.is_serious(name)]
    if serious:
        fails, nouns = serious[0].endswith("_writes"), tuple(map(noun, serious))
        text = _per_year([seen[name] for name in serious])
        yield Finding("anomaly", text, example(serious[0]), fails, nouns, metric=serious[0])
    if figure := seen.get(name := "split_brain_incidents"):
        time, is_fenced = year.figures["split_brain_time"], "split brain" not in topics
        text = f"Split brain {often(figure.mean)}, " + (
            f"and some of it does not end{_mostly(figure)}."
            if time.censored
            else f"for {total(time)} a year in all."
        )
        text += " The store checks fencing tokens." * is_fenced
        topic = "fenced split brain" if is_fenced else "split brain"
        yield Finding("split_brain", text, example(name), not is_fenced, (topic,), metric=name)
    if figure := seen.get(name := "not_recovered"):
        text = f"The cluster does not recover {often(figure.mean)}{_mostly(figure)}."
        yield Finding("no_leader", text, example(name), True, ("did not recover",), metric=name)
    elif figure := seen.get(name := "recovery_timeouts"):
        text = f"No leader within the recovery bound {often(figure.mean)}{_mostly(figure)}."
        yield Finding("no_leader", text, example(name), True, ("recovered too late",), metric=name)
    if unserved := [row for row in year.rows if any(f.kind == "clients" for f in row["findings"])]:
        first = next(finding for finding in unserved[0]["findings"] if finding.kind == "clients")
        causes = ", ".join(dict.fromkeys(row["cause"] for row in unserved))
        text = (
            f"Clients were not served although there was a leader in {len(unserved):,} of {len(year.rows):,} "
            f"incidents ({causes}). The downtime does not include that."
        )
        yield Finding("clients", text, first.seed, topics=first.topics)
    yield from _missed(year.rows, always=True)
    yield Finding("outage", _outages(year.figures["outages"], year.figures["downtime"], len(year.rows)))
    if delays := [seen[name] for name in anomalies if name not in serious]:
        yield Finding("availability", _per_year(delays))
    yield from _missed(year.rows, always=False)


def _missed(rows: Sequence[Row], always: bool) -> Iterator[Finding]:
    """Yield the faults that always or only sometimes hit no node. As in a run, the former are serious."""
    hit = {row["cause"] for row in rows if not row["missed"]}
    if not (missed := [row for row in rows if row["missed"] and (row["cause"] not in hit) == always]):
        return
    causes = ", ".join(dict.fromkeys(row["cause"] for row in missed))
    text = f"The fault hit no node in {len(missed):,} of {len(rows):,} incidents ({causes})."
    if always:
        yield Finding("untested", text, missed[0]["seed"], True, ("faults tested nothing",))
    else:
        why = "Its target did not exist then, such as a leader while a lock is free. They count as harmless."
        yield Finding("margin", f"{text} {why}", missed[0]["seed"])


def _per_year(figures: Sequence[Yearly]) -> str:
    return f"{', '.join(f'{total(figure)} {noun(figure.name)}' for figure in figures)} a year."


def _mostly(figure: Yearly) -> str:
    cause, fraction = next(iter(figure.causes.items()))
    return f" ({'main ' * (fraction < 0.99)}cause: {cause})"


def _outages(outages: Yearly, downtime: Yearly, incidents: int) -> str:
    if downtime.censored:
        others = f" The others take {amount('downtime', downtime.low)} a year." * bool(downtime.low)
        return f"The downtime is unknown, since those outages did not end.{others}"
    if not downtime.hits:
        return f"No outage in {incidents:,} simulated incidents."
    availability = format_value(max(0.0, 1 - downtime.mean / YEAR_S), "fraction")
    return (
        f"Downtime {total(downtime)} a year (availability {availability}): an outage {often(outages.mean)}."
    )


def notes(year: Estimate) -> Iterator[str]:
    """Yield what was simulated and not measured, and the caveats about rare events and wide intervals."""
    incidents, figures = len(year.rows), year.figures
    causes, start = year.incidents.arrivals.causes, topology_of(year.scenario).start_record
    faults = "; ".join(cause.name for cause in causes) or "no faults"
    yield f"Simulated {incidents:,} incidents of {start.system or start.protocol}: {faults}."
    if how := routing(start):
        yield f"Clients {how} (workload.health_check)."
    if unmeasured := [noun(name) for name in ("stale_writes", "lost_writes") if name not in figures]:
        why = "No workload, so service, " if len(unmeasured) == 2 and not year.scenario.workload else ""
        yield f"{why}{' and '.join(unmeasured)} were not measured.".capitalize()
    harms = ("stale_writes", "lost_writes", "split_brain_incidents", "outages")
    if never := [figures[name] for name in harms if name in figures and not figures[name].hits]:
        names = " or ".join(noun(figure.name) for figure in never)
        yield f"No {names} were seen: at most {often(max(figure.unseen for figure in never))}."
        if how and any(figure.name == "lost_writes" for figure in never):
            yield "With asynchronous replication and more lag, a failover may still lose writes."
    seen = [figure for figure in figures.values() if figure.hits and not figure.censored]
    if vague := [figure for figure in seen if figure.unseen]:
        names, limit = ", ".join(noun(figure.name) for figure in vague), max(f.unseen for f in vague)
        yield f"Rare: {names}. Other kinds of incident may add to them, at most {often(limit)}."
    errors = ((figure.high - figure.low) / 2 / figure.mean for figure in seen if not figure.by_rates)
    if (error := max(errors, default=0.0)) > 1.5 * year.relative_error:
        yield f"The relative error is up to {error:.0%}. For less: --max-incidents {4 * incidents}"
    if any(figure.by_rates for figure in seen):
        counted = ", ".join(f"{cause.name} ({cause.counted} seen)" for cause in causes if cause.counted)
        yield f"The confidence intervals mostly reflect the uncertain rates: {counted}."
    fraction = max((figure.causes.get(SEVERAL, 0.0) for figure in seen), default=0.0)
    if fraction > COINCIDENCE_THRESHOLD:
        yield f"Up to {fraction:.0%} comes from faults that coincide. They are taken to be independent."


def screen(year: Estimate) -> str:
    """Return the findings, the table of figures or of settings, the notes and the next command."""
    seen = [figure for figure in year.figures.values() if figure.hits or figure.censored]
    blocks = [year.summary.lines]  # not wrapped, so that the first three have every serious finding
    following: list[tuple[str, ...]]
    if year.trials is not None:
        blocks += [[*_advice(year)], _settings(year.trials, [figure.name for figure in seen])]
        blocks.append([wrapped(f"With {t.setting}, {notice}.") for t in year.trials for notice in t.notices])
        following = [("The year with it", "--set", trial.setting) for trial in year.recommended[:1]]
    else:
        head = ["in a year", "mean", "95 % confidence", "90 % of years", "mostly from"]
        blocks.append(
            _aligned(head, [_row(figure, year.prediction_intervals[figure.name]) for figure in seen])
        )
        following = [("Which setting helps", "--halve")] if seen else []
    if (first := year.summary.findings[0]).seed is not None and year.trials is None:
        following.insert(0, ("An example", "--show", str(first.seed)))
    source, flags = origin(year.scenario)
    commands = [
        f"{label}: {quoted(['leadersim', 'year', source, *flags, *more])}" for label, *more in following
    ]
    blocks.append([*map(wrapped, year.summary.notes), *(commands if year.scenario._file else ())])
    return "\n\n".join("\n".join(block) for block in blocks if block)


def _aligned(head: list[str], rows: list[list[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(head, *rows, strict=True)]
    return [f"  {'  '.join(map(str.ljust, row, widths))}".rstrip() for row in (head, *rows) if rows]


def _row(figure: Yearly, prediction: tuple[float, float]) -> list[str]:
    name, cause = figure.name, next(iter(figure.causes), "")
    if figure.censored:
        return [noun(name), total(figure), "-", "-", "-"]
    cause = cause if len(cause) <= CAUSE_WIDTH else cause[: CAUSE_WIDTH - 2].rstrip() + ".."
    return [
        noun(name),
        total(figure),
        between(name, figure.low, figure.high),
        between(name, *prediction),
        cause,
    ]


def _advice(year: Estimate) -> Iterator[str]:
    goal = year.goal
    if goal is None or not year.trials:
        yield "No setting is known to be worth trying." if goal else "Nothing was seen that could be reduced."
        return
    for trial in year.recommended:
        yield f"{trial.setting} {_does(trial, goal)}."
        worse = [f"{noun(n)} {100 * trial.effect(n):+.0f} %" for n in trial.changes if trial.effect(n) > 0]
        yield wrapped(f"It costs: {'; '.join([trial.cost, *worse])}.", "  ")
        # The cost of fencing already says that split brain remains.
        if left := [topic for topic in _left(trial) if f"{topic} remains" not in trial.cost]:
            yield wrapped(f"It leaves {' and '.join(left)}.", "  ")
    if not year.recommended:
        if all(trial.changes[goal] is None for trial in year.trials):
            yield f"No setting is recommended: the incidents are too few to compare the {noun(goal)}."
        elif helpful(year.trials, goal):
            yield "No setting is recommended: some incidents still fail with each."
        else:
            yield f"No setting is recommended: none is shown to reduce the {noun(goal)} safely."
    for trial in helpful([trial for trial in year.trials if trial.fails], goal):
        yield wrapped(
            f"Not enough: {trial.setting} {_does(trial, goal)}, but leaves {' and '.join(_left(trial))}."
        )
    yield from (wrapped(f"Avoid {t.setting}: {t.objection}.") for t in year.trials if t.objection)


def _does(trial: Trial, goal: str) -> str:
    effect = trial.effect(goal)
    return (
        f"eliminates the {noun(goal)}"
        if effect <= ELIMINATED
        else f"reduces the {noun(goal)} by {-100 * effect:.0f} %"
    )


def _left(trial: Trial) -> list[str]:
    return [*dict.fromkeys(topic.removeprefix("fenced ") for topic in trial.remaining)]


def _settings(trials: Sequence[Trial], seen: Sequence[str]) -> list[str]:
    names = [name for name in seen if name not in ("split_brain_incidents", "outages", "failovers")]
    rows = [[trial.setting, *(_changed(trial.changes[name]) for name in names)] for trial in trials]
    return _aligned(["the same incidents with", *map(noun, names)], rows)


def _changed(change: Change | None) -> str:
    if change is None:
        return "unknown"
    if abs(change.fraction) < 0.005 and change.error < 0.005:
        return "same"
    return f"{100 * change.fraction:+.0f} % +-{100 * change.error:.0f}"


def total(figure: Yearly) -> str:
    """Format the mean of a figure, or its lower bound if it is censored."""
    if not figure.censored:
        return amount(figure.name, figure.mean)
    return f"> {amount(figure.name, figure.low)}" if figure.low else "unknown"


def often(per_year: float) -> str:
    """Format a yearly rate: `16 times a year`, `once in 12 years`."""
    if per_year >= 1.5:
        return f"{count(per_year)} times a year"
    return "once a year" if per_year > 0.67 else f"once in {count(1 / max(per_year, 1e-9))} years"


def count(value: float) -> str:
    """Format a number with two significant digits, or as an integer if it is larger.

    >>> count(0.0312), count(3.14), count(15.9), count(1234.5)
    ('0.031', '3.1', '16', '1,234')
    """
    if value >= 9.95 or not value:
        return f"{value:,.0f}"
    return f"{value:.2g}" if value >= 0.001 else f"{value:.5f}".rstrip("0").rstrip(".")


def _unit(seconds: float) -> tuple[float, str]:
    return next((size, name) for size, name in ((3600, "h"), (60, "min"), (0, "s")) if seconds >= 2 * size)


def amount(name: str, value: float) -> str:
    """Format an estimate with its unit: `6.2 min`, `160`."""
    if name not in DURATIONS:
        return count(value)
    size, unit = _unit(value)
    return f"{count(value / (size or 1))} {unit}"


def between(name: str, low: float, high: float) -> str:
    """Format an interval with a common unit: `5.9 to 6.5 min`."""
    if name not in DURATIONS:
        return f"{count(low)} to {count(high)}"
    size, unit = _unit(high)
    return f"{count(low / (size or 1))} to {count(high / (size or 1))} {unit}"
