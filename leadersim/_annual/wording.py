"""The findings of a year, and the text that `leadersim year` prints."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Protocol

from analysis.formatting import format_value
from analysis.measures.columns import routing
from analysis.measures.metrics import anomaly_metric
from analysis.summary.findings import ANOMALY_NOUNS, Finding
from leadersim._annual.arrivals import SEVERAL, YEAR_S
from leadersim._annual.estimator import Yearly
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
        yield _split_brain(
            figure, year.figures["split_brain_time"], "split brain" not in topics, example(name)
        )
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


def _split_brain(incidents: Yearly, time: Yearly, is_fenced: bool, example: int) -> Finding:
    text = f"Split brain {often(incidents.mean)}, "
    if time.censored:
        text += f"and some of it does not end{_mostly(incidents)}."
    else:
        text += f"for {total(time)} a year in all."
    topic = "split brain"
    if is_fenced:
        text += " The store checks fencing tokens."
        topic = "fenced split brain"
    return Finding("split_brain", text, example, not is_fenced, (topic,), metric=incidents.name)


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
    if fraction < 0.99:
        return f" (main cause: {cause})"
    return f" (cause: {cause})"


def _outages(outages: Yearly, downtime: Yearly, incidents: int) -> str:
    if downtime.censored:
        text = "The downtime is unknown, since those outages did not end."
        if downtime.low:
            text += f" The others take {amount('downtime', downtime.low)} a year."
        return text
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
    """Return the findings, the table of figures, the notes and the command that shows an example."""
    seen = [figure for figure in year.figures.values() if figure.hits or figure.censored]
    head = ["in a year", "mean", "95 % confidence", "90 % of years", "mostly from"]
    table = _aligned(head, [_row(figure, year.prediction_intervals[figure.name]) for figure in seen])
    footer = [wrapped(note) for note in year.summary.notes]
    example = year.summary.findings[0].seed
    if example is not None and year.scenario._file:
        source, flags = origin(year.scenario)
        command = quoted(["leadersim", "year", source, *flags, "--show", str(example)])
        footer.append(f"An example: {command}")
    # The findings are not wrapped, so that the first three lines have every serious one.
    blocks = [year.summary.lines, table, footer]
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
