"""The findings and the verdict of a year, from those of its incidents and from its estimates."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from analysis.measures.columns import Row
from analysis.render import Finding
from analysis.verdict import decide
from leadersim._year.arrivals import SEVERAL, Cause
from leadersim._year.estimator import StratumSample, Yearly

_HARMS = ("stale_writes", "stale_reads", "lost_writes", "split_brain_incidents", "outages")
"""The figures for which a year gives an upper bound if they were never seen."""
_COINCIDENCE_MIN = 0.1
"""Above this fraction of a figure, it matters that faults are assumed to be independent."""
_ERROR_TOLERANCE = 1.5
"""An interval may be this many times as wide as requested before that is pointed out."""


def of_incidents(rows: Sequence[Row], samples: Sequence[StratumSample]) -> Iterator[Finding]:
    """Yield each code that any incident has, with the field `per_year`: how often such incidents occur.

    Its other fields are those of an example. That comes from the stratum which contributes most, because the
    first incident, or the worst, may be of a kind that occurs once in a thousand years.
    """
    for kind in dict.fromkeys(_kind(finding) for row in rows for finding in row["findings"]):
        per_year: Counter[int] = Counter()
        examples: dict[int, Finding] = {}
        for row in rows:
            if finding := next((each for each in row["findings"] if _kind(each) == kind), None):
                stratum = (row["seed"] - 1) % len(samples)
                per_year[stratum] += samples[stratum].kind.per_year / samples[stratum].size
                examples.setdefault(stratum, finding)
        example = examples[max(per_year, key=per_year.__getitem__)]
        fields = {**example.fields, "per_year": per_year.total()}
        yield replace(example, fields=fields, place=f"Incident {example.seed}")


def _kind(finding: Finding) -> tuple[str, str]:
    """Return the code, and what tells apart the limits of the model and the notes on faults."""
    return finding.code, finding.fields.get("notice", "")


def of_missed_faults(rows: Sequence[Row]) -> Iterator[Finding]:
    """Yield the faults that hit no node. As in a sweep, that is inconclusive only if a fault never hits."""
    for cause in dict.fromkeys(row["cause"] for row in rows if row["missed"]):
        incidents = [row for row in rows if row["cause"] == cause]
        missed = [row["seed"] for row in incidents if row["missed"]]
        code = "fault-missed" if len(missed) == len(incidents) else "fault-sometimes-missed"
        yield Finding(code, {"fault": cause, "count": len(missed), "incidents": len(incidents)}, missed[0])


def of_estimates(
    figures: Mapping[str, Yearly], causes: Sequence[Cause], incidents: int, relative_error: float
) -> Iterator[Finding]:
    """Yield the caveats about rare events and wide intervals."""
    if never := [figures[name] for name in _HARMS if name in figures and not figures[name].hits]:
        yield _unseen("never-seen", never)
    seen = [figure for figure in figures.values() if figure.hits and not figure.censored]
    if rare := [figure for figure in seen if figure.unseen]:
        yield _unseen("rarely-seen", rare)
    errors = [(figure.high - figure.low) / 2 / figure.mean for figure in seen if not figure.by_rates]
    if errors and max(errors) > _ERROR_TOLERANCE * relative_error:
        yield Finding("imprecise-estimate", {"error": max(errors), "incidents": 4 * incidents})
    if any(figure.by_rates for figure in seen):
        yield Finding("uncertain-rates", {"faults": [cause.name for cause in causes if cause.counted]})
    share = max((figure.causes.get(SEVERAL, 0.0) for figure in seen), default=0.0)
    if share > _COINCIDENCE_MIN:
        yield Finding("coinciding-faults", {"share": share})


def _unseen(code: str, figures: Sequence[Yearly]) -> Finding:
    names = [figure.name.replace("_", " ") for figure in figures]
    return Finding(code, {"figures": names, "at_most_per_year": max(figure.unseen for figure in figures)})


def verdict(rows: Sequence[Row], findings: Sequence[Finding]) -> tuple[str, Finding | None]:
    """Return the worst verdict of any incident, and the finding that decides it.

    For a year that passes, that is its most severe warning, if any. `findings` has the most severe first.
    """
    verdicts = {(row["verdict"], row["reason"]) for row in rows}
    verdicts |= {(each.verdict, each.code) for each in findings if each.verdict == "inconclusive"}
    status = decide(status for status, _ in verdicts)
    candidates = [finding for finding in findings if finding.is_serious]
    if status != "pass":
        candidates = [finding for finding in candidates if (status, finding.code) in verdicts]
    return status, next(iter(candidates), None)
